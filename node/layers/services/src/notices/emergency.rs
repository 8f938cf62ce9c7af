//! Tells an office's own admins that its emergency calls would fail, lack an address, or alert
//! nobody.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::message::Coded;
use fipple_base::{Error, message};
use fipple_callflow::number::has_emergency_numbers;
use fipple_control::switch::GatewayState;
use fipple_control::switch::scripts::{Feature, Features, Spool, SpoolError};
use fipple_model::{MailServer, User};
use fipple_pbx::accounts::reviews::{Named, Review};
use fipple_pbx::carriers::emergency::{Route, Site};
use fipple_pbx::emergency_numbers::country;
use fipple_pbx::tie_lines;
use fipple_pbx::webhook_events::EMERGENCY_CALL;
use fipple_protocol::peer::Refusal;
use fipple_rest::operator;
use fipple_store::documents::{CLUSTER_DATABASE, MAIL_SERVER};
use fipple_store::journal::{MAIL, receiver_of};
use futures_util::future::{join, join_all};

use super::trunk_faults::Faults;
use super::warnings::{about_accounts, as_notices};
use super::{Notice, Notices};
use crate::emergency::alerts::{Alert, Office, Phone, spool};

/// How the key of an account's notice about its routes begins.
pub(super) const ROUTE_KEY: &str = "emergency_route/";

/// How long a call may wait on its switch. A node normally collects it within a second.
const UNCOLLECTED_MAX_MS: u64 = 30_000;

/// What an attached switch says about emergency calls.
pub struct Surveyed {
    pub name: String,
    pub site: Site,
    /// The calls that wait for a node; none if its scripts are too old to record them.
    waiting: Option<Vec<Alert>>,
}

/// How an account's emergency calls would fare on a switch, the worst last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outlook {
    Works,
    Silent,
    Down,
    NoRoute,
}

impl Outlook {
    fn of(route: &Route) -> Self {
        match (route.is_up, route.is_silent) {
            (false, _) => Self::Down,
            (true, true) => Self::Silent,
            (true, false) => Self::Works,
        }
    }
}

impl Notices {
    /// The switches that respond, of one account or of all.
    pub async fn survey(&self, account: Option<&str>) -> Vec<Surveyed> {
        let mut names = self.attached_switches();
        names.retain(|name| account.is_none_or(|account| self.catalog.expects(name, account)));
        let asked: Vec<_> = names.into_iter().map(|name| self.survey_one(name)).collect();
        join_all(asked).await.into_iter().flatten().collect()
    }

    async fn survey_one(&self, name: String) -> Option<Surveyed> {
        let (site, waiting) = join(self.site(&name), self.waiting(&name)).await;
        Some(Surveyed { name, site: site?, waiting })
    }

    /// A switch's emergency settings and gateways, including those that it uses through other
    /// switches. None if it does not reply in time.
    pub async fn site(&self, switch: &str) -> Option<Site> {
        let mut site = Site::ask(&self.calls, switch).await?;
        for (gateway, fault) in self.trunk_faults(switch).await? {
            site.states.entry(gateway).and_modify(|state| fault.apply(state));
        }
        let mut others = BTreeMap::new();
        for (gateway, relays) in self.carriers.relayed(&self.catalog, switch).await.ok()? {
            let best = site.states.entry(gateway.clone()).or_default();
            for relay in relays {
                if best.is_up && !best.is_silent {
                    break;
                }
                if !others.contains_key(&relay) {
                    others.insert(relay.clone(), self.faults_of_relay(switch, &relay).await);
                }
                let Some(faults) = &others[&relay] else { continue };
                let mut state = GatewayState { is_up: true, ..GatewayState::default() };
                if let Some(fault) = faults.get(&gateway) {
                    fault.apply(&mut state);
                }
                if state.is_up {
                    *best = state;
                }
            }
        }
        Some(site)
    }

    /// None if a switch cannot call through that other one.
    async fn faults_of_relay(&self, switch: &str, relay: &str) -> Option<Faults> {
        let reports = self.health.reports().await;
        let tie = reports.get(switch)?.tie_faults.get(relay);
        if tie.is_some_and(|it| *it != tie_lines::Fault::Unencrypted) {
            return None;
        }
        if self.cluster.is_full(self.cluster.local()) {
            reports.get(relay).filter(|it| it.serves_calls())?;
            return self.trunk_faults(relay).await;
        }
        // An edge may not ask another site's switch. The lead reports its trunks.
        let members = self.cluster.members().borrow().clone();
        members.attachments().any(|(_, it)| it.name == relay).then(Faults::new)
    }

    /// A switch that is only slow counts as having no calls.
    async fn waiting(&self, switch: &str) -> Option<Vec<Alert>> {
        let late = || Refusal::TimedOut { detail: String::new() };
        let run = |command| async move { self.health.run(switch, command).await.ok_or_else(late) };
        if run(Features::QUESTION.into()).await.is_ok_and(|it| !Features(it).has(Feature::ALERT)) {
            return None;
        }
        match Spool::ALERTS.list(&run).await {
            Ok(lines) => Some(spool::waiting(&lines, switch)),
            Err(SpoolError::Unanswered(_)) => Some(Vec::new()),
            Err(_) => None,
        }
    }

    /// The outages of all accounts.
    pub(super) async fn about_emergency_calls(&self) -> Result<Vec<Notice>, Error> {
        let (accounts, mut found) = (self.accounts.with_phones(), Vec::new());
        let switches = if accounts.is_empty() { Vec::new() } else { self.survey(None).await };
        for account in accounts {
            let office = Office::read(&self.documents, &account).await?;
            let own: Vec<_> =
                switches.iter().filter(|it| self.catalog.expects(&it.name, &account)).collect();
            found.extend(self.about_routes(&office, &own).await?);
            if self.names_anyone(&office, &[]).await? {
                found.extend(self.about_alerts(&office, &[], &own).await?);
            }
            // Calls share this thread.
            tokio::task::yield_now().await;
        }
        Ok(found)
    }

    /// An account's outages and missing settings at this moment. Stored notices lag by a minute,
    /// and the console must not say that all is well meanwhile.
    pub async fn emergency_problems(
        &self,
        office: &Office<'_>,
        phones: &[Phone],
        switches: &[Surveyed],
    ) -> Result<Coded<Vec<operator::Notice>>, Error> {
        if phones.is_empty() {
            return Ok(Coded::default());
        }
        self.accounts.review().await?;
        let switches: Vec<_> = switches.iter().collect();
        let mut found = Vec::from_iter(self.about_routes(office, &switches).await?);
        found.extend(self.about_locations(office.id, phones));
        found.extend(self.about_callbacks(office, phones).await?);
        let review = self.accounts.review_of(office.id);
        let mut own =
            Review { emergency_extensions: review.emergency_extensions, ..Review::default() };
        if !has_emergency_numbers(&country(&office.fields)) {
            own.without_emergency_numbers.add(|| office.account().name().to_owned());
        }
        let numbers = as_notices(&about_accounts(&own)).into_iter();
        found.extend(numbers.map(|notice| notice.of_account(office.id)));
        if self.names_anyone(office, phones).await? {
            found.extend(self.about_alerts(office, phones, &switches).await?);
        } else {
            let notice = Notice::new(
                format!("emergency_recipients/{}", office.id),
                "Nobody with a login or an email address is named for emergency alerts",
                "Only admins who have the console open learn of an emergency call.",
                "Name people on the Emergency calls page, or with `fipple emergency notify`.",
            );
            found.push(notice.of_account(office.id));
        }
        Ok(found.into_iter().map(Notice::coded).collect())
    }

    /// The gateways that a switch's phones would try in vain; none if all have a working route.
    pub(super) async fn failing_routes(&self, switch: &str) -> Result<Option<Vec<Route>>, Error> {
        let Some(site) = self.site(switch).await else { return Ok(Some(Vec::new())) };
        let mut failing = None;
        for account in self.accounts.with_phones() {
            if self.catalog.may_serve(switch, &account) {
                let (outlook, routes) = self.outlook(&site, &account).await?;
                if outlook != Outlook::Works {
                    failing.get_or_insert_with(Vec::new).extend(routes);
                }
            }
        }
        Ok(failing)
    }

    /// How the phone that is worst off would fare, and its routes.
    async fn outlook(&self, site: &Site, account: &str) -> Result<(Outlook, Vec<Route>), Error> {
        let mut worst = (Outlook::Works, Vec::new());
        let Review { gateways, phones, .. } = self.accounts.review_of(account);
        let some_have_none = gateways.values().sum::<usize>() < phones.max(1);
        let mut all: Vec<_> = gateways.into_keys().map(Some).collect();
        all.extend(some_have_none.then_some(None));
        for own in all {
            let routes = self.carriers.emergency_routes(site, account, own.as_deref()).await?;
            let best = routes.iter().map(Outlook::of).min().unwrap_or(Outlook::NoRoute);
            if best > worst.0 {
                worst = (best, routes);
            }
        }
        Ok(worst)
    }

    async fn about_routes(
        &self,
        office: &Office<'_>,
        switches: &[&Surveyed],
    ) -> Result<Option<Notice>, Error> {
        let mut outlooks = BTreeSet::new();
        for Surveyed { name, site, .. } in switches {
            outlooks.insert((self.outlook(site, office.id).await?.0, name));
        }
        let check = "Check the carrier and the internet connection, or contact your operator.";
        let (title, remedy) = match outlooks.last() {
            Some((Outlook::Works, _)) => return Ok(None),
            Some((Outlook::NoRoute, switch)) => (
                message!("Emergency calls fail on {0}: no carrier takes them", switch),
                "Enable emergency calls for a trunk on the SIP trunks page, or ask your operator \
                 for a route.",
            ),
            Some((Outlook::Down, switch)) => (
                message!("Emergency calls fail on {0}: all their carriers are down", switch),
                check,
            ),
            Some((Outlook::Silent, switch)) => (
                message!("Emergency calls may fail on {0}: no carrier is known to work", switch),
                check,
            ),
            None => (
                "Emergency calls may fail: no switch responds".into(),
                "Check that the switch is running, or contact your operator.",
            ),
        };
        let name = office.account().name();
        let effect = message!("Tell everyone at {0} to use a mobile phone in an emergency.", name);
        let notice = Notice::new(format!("{ROUTE_KEY}{}", office.id), title, effect, remedy);
        Ok(Some(notice.critical().of_account(office.id)))
    }

    fn about_locations(&self, account: &str, phones: &[Phone]) -> Vec<Notice> {
        let preference = self.catalog.preference(account);
        let [mut no_number, mut no_address, mut elsewhere]: [Named; 3] = Default::default();
        for Phone { name, zone, location, .. } in phones {
            if location.callback_number.is_empty() {
                no_number.add(|| name.clone());
            } else if location.address.is_empty() {
                no_address.add(|| name.clone());
            } else if location.is_main && !preference.is_main(zone.as_deref()) {
                elsewhere.add(|| name.clone());
            }
        }
        let found = [
            (
                &no_number,
                "emergency_callback",
                message!(
                    "Phones have no emergency address or callback number: {0}",
                    no_number.message()
                ),
                "Dispatchers can neither locate the caller nor call back.",
            ),
            (
                &no_address,
                "emergency_address",
                message!("Phones have no emergency address: {0}", no_address.message()),
                "Alerts cannot say where the caller is.",
            ),
            (
                &elsewhere,
                "emergency_site",
                message!(
                    "Phones at another site use the main emergency address: {0}",
                    elsewhere.message()
                ),
                "Responders may go to the wrong building.",
            ),
        ];
        let remedy = "Enter the address on the Emergency calls page or with `fipple emergency \
                      address`, and register it with the carrier.";
        let notices = found.into_iter().filter(|(named, ..)| named.count > 0);
        let notices = notices.map(|(_, key, title, effect)| {
            Notice::new(format!("{key}/{account}"), title, effect, remedy).of_account(account)
        });
        notices.collect()
    }

    /// A person with neither a login nor an email address gets no alert.
    async fn names_anyone(&self, office: &Office<'_>, phones: &[Phone]) -> Result<bool, Error> {
        Ok(office.users().await?.iter().any(|(id, user)| User::new(id, user).username().is_some())
            || !office.emails(phones).await?.is_empty()
            || self.announcer.has_hook(office.id, EMERGENCY_CALL).await?)
    }

    /// A webhook that fails has a notice of its own.
    async fn about_alerts(
        &self,
        office: &Office<'_>,
        phones: &[Phone],
        switches: &[&Surveyed],
    ) -> Result<Option<Notice>, Error> {
        // An edge does not know the mail server.
        let needs_email =
            self.cluster.is_full(self.cluster.local()) && !office.emails(phones).await?.is_empty();
        let before_ms = self.log.now_ms().saturating_sub(UNCOLLECTED_MAX_MS);
        let is_stuck =
            |call: &Alert| call.account_id == office.id && call.started_at_ms < before_ms;
        let failing = switches
            .iter()
            .find(|it| it.waiting.as_ref().is_none_or(|all| all.iter().any(is_stuck)));
        let remedy = if let Some(switch) = failing {
            message!(
                "Ask your operator to upgrade the scripts and nodes of {0}, and to check their \
                 disk space.",
                switch.name
            )
        } else if !needs_email {
            return Ok(None);
        } else if MailServer(&self.document(CLUSTER_DATABASE, MAIL_SERVER).await).server().is_none()
        {
            "Ask your operator to set up a mail server.".into()
        } else {
            let progress = self.log.progress(&receiver_of(office.id, MAIL)).await?;
            if progress.is_none_or(|progress| progress.failing_since_ms.is_none()) {
                return Ok(None);
            }
            "The last email failed. Check the addresses, and ask your operator to check the mail \
             server."
                .into()
        };
        let notice = Notice::new(
            format!("emergency_alerts/{}", office.id),
            message!("Emergency alerts for {0} cannot be sent", office.account().name()),
            "The people you named may not learn of an emergency call.",
            remedy,
        );
        Ok(Some(notice.of_account(office.id)))
    }
}
