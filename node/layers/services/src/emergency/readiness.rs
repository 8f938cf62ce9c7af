//! Tells an office's own admins that its emergency calls would fail, lack an address, or alert
//! nobody.

use std::collections::BTreeSet;

use async_trait::async_trait;
use fipple_base::message::Coded;
use fipple_base::{Error, message};
use fipple_callflow::number::has_emergency_numbers;
use fipple_control::switch::scripts::{Feature, Features, Spool, SpoolError};
use fipple_model::{MailServer, User};
use fipple_pbx::accounts::reviews::{Named, Review};
use fipple_pbx::carriers::emergency::Site;
use fipple_pbx::emergency_numbers::country;
use fipple_pbx::webhook_events::EMERGENCY_CALL;
use fipple_protocol::peer::Refusal;
use fipple_rest::operator;
use fipple_store::documents::{CLUSTER_DATABASE, MAIL_SERVER};
use fipple_store::journal::{MAIL, receiver_of};
use futures_util::future::{join, join_all};

use super::callbacks::{about_callbacks, about_suspensions};
use super::unalerted::about_unalerted_calls;
use crate::emergency::alerts::{Alert, Office, Phone, spool};
use crate::notices::emergency_routes::{Outlook, ROUTE_KEY};
use crate::notices::warnings::{about_accounts, as_notices};
use crate::notices::{Notice, Notices};
use crate::runtime::health::HealthCheck;

/// How long a call may wait on its switch. A node normally collects it within a second.
const UNCOLLECTED_MAX_MS: u64 = 30_000;

/// What an attached switch says about emergency calls.
pub(super) struct Surveyed {
    pub(super) name: String,
    pub(super) site: Site,
    /// The calls that wait for a node; none if its scripts are too old to record them.
    waiting: Option<Vec<Alert>>,
}

/// Checks whether accounts are ready for an emergency call. Cloning is cheap.
#[derive(Clone)]
pub(super) struct Readiness {
    pub(super) notices: Notices,
}

#[async_trait]
impl HealthCheck for Readiness {
    async fn in_depth(&self) -> Result<Vec<Notice>, Error> {
        let mut found = self.outages().await?;
        found.extend(about_unalerted_calls(&self.notices).await?);
        found.extend(about_suspensions(&self.notices).await?);
        Ok(found)
    }
}

impl Readiness {
    /// The switches that respond, of one account or of all.
    pub(super) async fn survey(&self, account: Option<&str>) -> Vec<Surveyed> {
        let mut names = self.notices.attached_switches();
        names.retain(|name| {
            account.is_none_or(|account| self.notices.catalog.expects(name, account))
        });
        let asked: Vec<_> = names.into_iter().map(|name| self.survey_one(name)).collect();
        join_all(asked).await.into_iter().flatten().collect()
    }

    async fn survey_one(&self, name: String) -> Option<Surveyed> {
        let (site, waiting) = join(self.notices.site(&name), self.waiting(&name)).await;
        Some(Surveyed { name, site: site?, waiting })
    }

    /// A switch that is only slow counts as having no calls.
    async fn waiting(&self, switch: &str) -> Option<Vec<Alert>> {
        let late = || Refusal::TimedOut { detail: String::new() };
        let run = |command| async move {
            self.notices.health.run(switch, command).await.ok_or_else(late)
        };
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
    async fn outages(&self) -> Result<Vec<Notice>, Error> {
        let (accounts, mut found) = (self.notices.accounts.with_phones(), Vec::new());
        let switches = if accounts.is_empty() { Vec::new() } else { self.survey(None).await };
        for account in accounts {
            let office = Office::read(&self.notices.documents, &account).await?;
            let own: Vec<_> = switches
                .iter()
                .filter(|it| self.notices.catalog.expects(&it.name, &account))
                .collect();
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
    pub(super) async fn problems(
        &self,
        office: &Office<'_>,
        phones: &[Phone],
        switches: &[Surveyed],
    ) -> Result<Coded<Vec<operator::Notice>>, Error> {
        if phones.is_empty() {
            return Ok(Coded::default());
        }
        self.notices.accounts.review().await?;
        let switches: Vec<_> = switches.iter().collect();
        let mut found = Vec::from_iter(self.about_routes(office, &switches).await?);
        found.extend(self.about_locations(office.id, phones));
        found.extend(about_callbacks(&self.notices, office, phones).await?);
        let review = self.notices.accounts.review_of(office.id);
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

    async fn about_routes(
        &self,
        office: &Office<'_>,
        switches: &[&Surveyed],
    ) -> Result<Option<Notice>, Error> {
        let mut outlooks = BTreeSet::new();
        for Surveyed { name, site, .. } in switches {
            outlooks.insert((self.notices.outlook(site, office.id).await?.0, name));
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
        let preference = self.notices.catalog.preference(account);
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
            || self.notices.announcer.has_hook(office.id, EMERGENCY_CALL).await?)
    }

    /// A webhook that fails has a notice of its own.
    async fn about_alerts(
        &self,
        office: &Office<'_>,
        phones: &[Phone],
        switches: &[&Surveyed],
    ) -> Result<Option<Notice>, Error> {
        // An edge does not know the mail server.
        let needs_email = self.notices.cluster.is_full(self.notices.cluster.local())
            && !office.emails(phones).await?.is_empty();
        let before_ms = self.notices.log.now_ms().saturating_sub(UNCOLLECTED_MAX_MS);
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
        } else if MailServer(&self.notices.document(CLUSTER_DATABASE, MAIL_SERVER).await)
            .server()
            .is_none()
        {
            "Ask your operator to set up a mail server.".into()
        } else {
            let progress = self.notices.log.progress(&receiver_of(office.id, MAIL)).await?;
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
