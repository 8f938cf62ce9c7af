//! What the operator has to mend in accounts, carriers and switches.

use std::collections::BTreeSet;
use std::time::Duration;

use fipple_base::message::{Coded, Message};
use fipple_base::{Error, message};
use fipple_control::switch::{GatewayState, emergency_problem};
use fipple_pbx::accounts::reviews::{NAMED, Named, Review};
use fipple_rest::operator;
use futures_util::future::join_all;
use tokio::time::timeout;

use super::gateways::Gateways;
use super::{Notice, Notices};

/// How long a request waits until the accounts have been read. The first time, 50,000 phones take
/// some seconds, and the node reads on when the answer is sent.
const READING_MAX: Duration = Duration::from_secs(1);

/// Something that the operator has to mend.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Warning {
    subject: &'static str,
    message: Message,
    /// Whether a notice shows it without a capital, as it must if it begins with a name.
    keeps_case: bool,
    /// The switches that have an outage, each with its cause if that is known.
    outages: Vec<(String, Option<Message>)>,
    /// Whether it makes no notice, because another warning has the same cause.
    is_symptom: bool,
    is_critical: bool,
}

impl Warning {
    pub(super) fn new(subject: &'static str, message: Message) -> Self {
        Self {
            subject,
            message,
            keeps_case: false,
            outages: Vec::new(),
            is_symptom: false,
            is_critical: subject == "emergency_calls",
        }
    }

    fn keeping_case(self) -> Self {
        Self { keeps_case: true, ..self }
    }

    fn of_outage(self, switch: &str, cause: Option<Message>) -> Self {
        Self { outages: vec![(switch.to_owned(), cause)], ..self }
    }

    fn sentence(&self) -> Message {
        if self.keeps_case { self.message.clone() } else { self.message.clone().capitalized() }
    }
}

/// A warning that lists some gateways of each switch.
struct Listing {
    subject: &'static str,
    chosen: fn(&Gateways) -> Vec<&String>,
    message: fn(&Message) -> Message,
}

const LISTINGS: [Listing; 3] = [
    Listing {
        subject: "carriers",
        chosen: |it| it.with_fault(true),
        message: |all| {
            message!(
                "carriers do not answer, or refuse the login: {0}. `fipple carriers` says why",
                all
            )
        },
    },
    Listing {
        subject: "resting_carriers",
        chosen: |it| it.with_fault(false),
        message: |all| {
            message!(
                "trunks are up, but their last calls have failed: {0}. See `fipple records`",
                all
            )
        },
    },
    Listing {
        subject: "resting_carriers",
        chosen: |it| it.resting.iter().collect(),
        message: |all| {
            message!(
                "carriers rest, because their last five calls have failed: {0}. Ask them why, with \
                 the times from `fipple records`",
                all
            )
        },
    },
];

/// The title of the notice for each subject of warnings, and what people notice.
const NOTICES: [(&str, &str, &str); 10] = [
    (
        "emergency_branch",
        "A branch has no emergency gateway of its own",
        "Its emergency calls may show another site's address, and fail while it is cut off.",
    ),
    (
        "open_loopback",
        "All accounts can reach the nodes' machines",
        "Nothing, until one misuses it.",
    ),
    ("emergency_calls", "Emergency calls may fail", "Callers may not get through."),
    ("carriers", "Carriers are down", "Calls to and from the outside fail, or use another route."),
    (
        "resting_carriers",
        "Calls through carriers keep failing",
        "Calls use another route, or fail.",
    ),
    (
        "emergency_numbers",
        "Local emergency numbers are unknown",
        "Only 911, 112, 999 and 000 are treated as emergency calls.",
    ),
    (
        "emergency_extensions",
        "Extensions are emergency numbers",
        "Callers may reach the wrong party.",
    ),
    (
        "emergency_caller_id",
        "Emergency calls show no phone number",
        "The emergency services cannot call back.",
    ),
    ("external_caller_id", "Calls show no phone number", "Many carriers refuse such calls."),
    (
        "unlimited_calls",
        "Accounts can make any number of paid calls",
        "Nothing, until a password is stolen.",
    ),
];

impl Notices {
    /// The warnings at this moment.
    ///
    /// # Errors
    /// If the documents cannot be read.
    pub async fn warnings(&self) -> Result<Coded<Vec<operator::Warning<'static>>>, Error> {
        let shown = |Warning { subject, message, .. }| Coded {
            value: operator::Warning { subject, message: message.value },
            codes: message.codes,
        };
        Ok(self.find_warnings().await?.into_iter().map(shown).collect())
    }

    async fn find_warnings(&self) -> Result<Vec<Warning>, Error> {
        let accounts = self.accounts.clone();
        let reading = fipple_cluster::spawn(async move { accounts.review().await });
        if let Ok(Ok(Err(error))) = timeout(READING_MAX, reading).await {
            return Err(error);
        }
        let review = self.accounts.reviewed();
        let sites: Vec<_> = review.gateways.keys().cloned().collect();
        let names = self.attached_switches();
        let asked: Vec<_> = names.iter().map(|it| self.examine(it, sites.clone())).collect();
        let examined = join_all(asked).await.into_iter().collect::<Result<Vec<_>, _>>()?;
        let switches: Vec<_> = names.iter().cloned().zip(examined).collect();
        let mut warnings = about_calls(&review, &switches);
        let (mut blamed, mut missing) = (BTreeSet::new(), missing_gateways(&review, &switches));
        // An edge has not examined the other sites' switches, which may have them.
        if !missing.is_empty() && !self.cluster.is_full(self.cluster.local()) {
            for switch in &names {
                let states = self.site(switch).await.unwrap_or_default().states;
                missing.retain(|(gateway, _)| !states.get(*gateway).is_some_and(|it| it.is_up));
            }
        }
        for (gateway, phones) in missing {
            let mut warning = about_missing_gateway(&self.name_of_gateway(gateway).await, phones);
            warning.is_symptom = self.is_out_of_reach(gateway).await;
            for (switch, gateways) in &switches {
                if let Some(cause) = gateways.as_ref().and_then(|it| it.causes.get(gateway)) {
                    warning = warning.of_outage(switch, Some(cause.clone()));
                    blamed.insert(gateway);
                }
            }
            warnings.push(warning);
        }
        let catalog = self.catalog.now();
        let is_branch = |name: &str| {
            catalog.get(name).is_some_and(|it| it.edge.is_some() && it.home().is_some())
        };
        warnings.extend(about_branches(&review, &switches, is_branch));
        for listing in &LISTINGS {
            warnings.extend(self.about_gateways(&switches, listing, &blamed).await);
        }
        warnings.extend(about_accounts(&review));
        #[cfg(feature = "server")]
        warnings.extend(self.about_documents().await?);
        #[cfg(feature = "server")]
        if crate::runtime::web_client::is_loopback_open(&self.documents).await? {
            let message = "the webhooks of every account can reach each port of the nodes' own \
                           machines. Allow single addresses with `fipple account allow`, and take \
                           loopback out of the document `webhooks` in the database `cluster`";
            warnings.push(Warning::new("open_loopback", message.into()).keeping_case());
        }
        Ok(warnings)
    }

    /// `blamed` are gateways that a warning about emergency calls names.
    async fn about_gateways(
        &self,
        switches: &[(String, Option<Gateways>)],
        listing: &Listing,
        blamed: &BTreeSet<&str>,
    ) -> Option<Warning> {
        let (mut first, mut more, mut outages) = (Vec::new(), 0, Vec::new());
        for (switch, gateways) in switches {
            let Some(gateways) = gateways else { continue };
            for gateway in (listing.chosen)(gateways) {
                let is_route =
                    gateways.failing_routes.as_ref().is_some_and(|it| it.contains(gateway));
                let cause = gateways.causes.get(gateway).cloned();
                if cause.is_none() || !is_route && !blamed.contains(gateway.as_str()) {
                    outages.push((switch.clone(), cause));
                }
                if first.len() < NAMED {
                    let name = self.name_of_gateway(gateway).await;
                    first.push(message!("{0} on {1}", name, switch));
                } else {
                    more += 1;
                }
            }
        }
        let first = first.into_iter().reduce(|all, one| message!("{0}; {1}", all, one))?;
        let all = if more == 0 { first } else { message!("{0} and {1} more", first, more) };
        let warning = Warning::new(listing.subject, (listing.message)(&all));
        let mut all = switches.iter().flat_map(|(_, gateways)| gateways);
        let is_critical = all.any(|it| it.do_all_fail && !(listing.chosen)(it).is_empty());
        Some(Warning { is_symptom: outages.is_empty(), is_critical, outages, ..warning })
    }

    /// One notice for each subject of the warnings, and one for conflicts between documents.
    pub(super) async fn about_accounts(&self) -> Result<Vec<Notice>, Error> {
        // With accounts unread, notices would be cleared that still apply.
        self.accounts.review().await?;
        let mut found = as_notices(&self.find_warnings().await?);
        let mut values = Named::default();
        self.documents.conflicts().await?.into_iter().for_each(|one| values.add(|| one.value));
        found.extend((values.count > 0).then(|| {
            Notice::new(
                "conflicts",
                message!(
                    "Sites that were cut off have given the same value away twice: {0}",
                    values.message()
                ),
                "Only the number, login or name that was given first works.",
                "`fipple docs conflicts` lists them, and `fipple docs resolve` decides.",
            )
        }));
        Ok(found)
    }
}

/// One notice for each subject.
pub(crate) fn as_notices(warnings: &[Warning]) -> Vec<Notice> {
    let mut found = Vec::new();
    for (subject, title, effect) in NOTICES {
        let own =
            warnings.iter().filter(|warning| warning.subject == subject && !warning.is_symptom);
        let lines: Coded<Vec<_>> = own.clone().map(Warning::sentence).collect();
        if !lines.is_empty() {
            let remedy = Message { value: lines.join("\n"), codes: lines.codes };
            let is_critical = own.clone().any(|warning| warning.is_critical);
            let outages = own.flat_map(|warning| &warning.outages);
            let title = match outages.clone().find_map(|(_, cause)| cause.as_ref()) {
                Some(cause) => message!("{0}: {1}", Message::from(title), cause),
                None => title.into(),
            };
            let notice = Notice::new(subject, title, effect, remedy).on(outages.map(|it| &*it.0));
            found.push(if is_critical { notice.critical() } else { notice });
        }
    }
    found
}

/// Whether the emergency calls of all phones would get through.
fn about_calls(review: &Review, switches: &[(String, Option<Gateways>)]) -> Vec<Warning> {
    let warning = |message| Warning::new("emergency_calls", message);
    let mut warnings = Vec::new();
    if review.phones == 0 {
        return warnings;
    }
    for (switch, gateways) in switches {
        let Some(gateways) = gateways else {
            warnings.push(
                warning(message!(
                    "{0} does not answer in time, so nobody knows whether emergency calls work \
                     there: check its load",
                    switch
                ))
                .keeping_case()
                .of_outage(switch, None),
            );
            continue;
        };
        let Gateways { emergency, states, flaws, faults, .. } = gateways;
        if emergency.is_empty() {
            // The switch has no phones.
            continue;
        }
        warnings.extend(about_failing_routes(switch, gateways));
        warnings.extend(flaws.iter().cloned().map(warning));
        let silent = emergency.iter().filter(|it| {
            states.get(*it).is_some_and(|it| it.is_silent) && !faults.contains_key(*it)
        });
        warnings.extend(silent.map(|name| {
            warning(message!(
                "{0}, a gateway for emergency calls on {1}, answers no OPTIONS requests: call the \
                 carrier's test number. If calls work, turn pings off (--no-ping)",
                gateways.name(name),
                switch
            ))
            .keeping_case()
        }));
    }
    warnings
}

fn about_failing_routes(switch: &str, gateways: &Gateways) -> Option<Warning> {
    let Gateways { is_managed, emergency, states, causes, .. } = gateways;
    let routes = gateways.failing_routes.as_ref()?;
    let cause = routes.iter().find_map(|it| causes.get(it)).cloned();
    let name = |it: &String| gateways.name(it).to_owned();
    let why = cause.clone().or_else(|| {
        let tried: Vec<_> = match routes.is_empty() {
            true => emergency.iter().map(name).collect(),
            false => routes.iter().take(NAMED).map(name).collect(),
        };
        // A route that the switch does not have itself is at another one.
        let relayed = routes.iter().map(|it| (name(it), GatewayState::default()));
        let own = states.iter().map(|(it, state)| (name(it), state.clone()));
        emergency_problem(&tried, &relayed.chain(own).collect())
    })?;
    let message = message!(
        "emergency calls fail on {0}: {1}. To use another gateway, run there:  fipple switch {2} \
         --emergency-gateway NAME",
        switch,
        why,
        if *is_managed { "set" } else { "install" }
    );
    let warning = Warning::new("emergency_calls", message);
    Some(if cause.is_some() || !gateways.has_profile {
        warning.of_outage(switch, cause)
    } else {
        warning
    })
}

fn about_missing_gateway(name: &str, phones: usize) -> Warning {
    let message = message!(
        "the emergency gateway of {0} phones is missing or down: {1}. Their emergency calls fail, \
         or use a gateway that may report another address. Repair the trunk, or choose another \
         (`pvt_emergency_gateway`)",
        phones,
        name
    );
    Warning::new("emergency_calls", message)
}

/// The emergency gateways of phones that are up on no switch, each with its number of phones.
fn missing_gateways<'a>(
    review: &'a Review,
    switches: &[(String, Option<Gateways>)],
) -> Vec<(&'a str, usize)> {
    let examined: Vec<_> = switches.iter().filter_map(|(_, found)| found.as_ref()).collect();
    let is_up = |gateway: &str| {
        examined.iter().any(|one| one.states.get(gateway).is_some_and(|state| state.is_up))
    };
    let all = review.gateways.iter().map(|(gateway, phones)| (gateway.as_str(), *phones));
    all.filter(|(gateway, _)| !examined.is_empty() && !is_up(gateway)).collect()
}

/// Whether the emergency calls of branches would show their own street address.
fn about_branches(
    review: &Review,
    switches: &[(String, Option<Gateways>)],
    is_branch: impl Fn(&str) -> bool,
) -> Vec<Warning> {
    let examined = switches.iter().filter_map(|(name, found)| Some((name, found.as_ref()?)));
    let (branches, others): (Vec<_>, Vec<_>) = examined.partition(|(name, _)| is_branch(name));
    let warning = |message| Warning::new("emergency_calls", message);
    let mut warnings = Vec::new();
    for (switch, gateways) in branches {
        let Gateways { emergency, states, failing_routes, .. } = gateways;
        if review.phones > 0 && !emergency.iter().any(|name| states.contains_key(name)) {
            let subject =
                if failing_routes.is_some() { "emergency_calls" } else { "emergency_branch" };
            warnings.push(
                Warning::new(subject, message!(
                    "{0} is a branch, so it needs an emergency gateway of its own: a carrier that \
                     has its street address. Add one with `fipple carrier add --switch {1}`",
                    switch,
                    switch
                ))
                .keeping_case(),
            );
        }
        let borrowed = states.keys().filter(|name| {
            !emergency.contains(name) && others.iter().any(|(_, it)| it.states.contains_key(*name))
        });
        warnings.extend(borrowed.map(|gateway| {
            warning(message!(
                "emergency calls on {0} may show another site's address, because \
                 `pvt_emergency_gateway` sends them to {1}. Remove that field and give each site \
                 its own emergency gateway, or restrict the carrier with `switches`",
                switch,
                gateways.name(gateway)
            ))
        }));
    }
    warnings
}

/// What is wrong in the accounts.
pub(crate) fn about_accounts(review: &Review) -> Vec<Warning> {
    let Review { emergency_extensions, without_number, without_external, unlimited, .. } = review;
    let unknown = &review.without_emergency_numbers;
    let found = [
        (
            "emergency_numbers",
            unknown,
            message!(
                "local emergency numbers are unknown: {0}. Set the account's country or time zone. \
                 If it is set, ask the carrier whether 112 or 911 reaches emergency services there",
                unknown.message()
            ),
        ),
        (
            "emergency_extensions",
            emergency_extensions,
            message!(
                "extensions are emergency numbers: {0}. Callers may reach a colleague instead of \
                 the emergency services, or the other way round: give their call flows other \
                 numbers",
                emergency_extensions.message()
            ),
        ),
        (
            "emergency_caller_id",
            without_number,
            message!(
                "emergency calls show an extension, and nobody can call back: {0}. Enter an \
                 address and its callback number with `fipple emergency address`",
                without_number.message()
            ),
        ),
        (
            "external_caller_id",
            without_external,
            message!(
                "calls to the outside show an extension, and many carriers refuse them: {0}. Set \
                 `caller_id.external` of the account, user or device",
                without_external.message()
            ),
        ),
        (
            "unlimited_calls",
            unlimited,
            message!(
                "no limit on simultaneous calls through carriers: {0}. With a stolen password, \
                 somebody could make as many as the carrier takes. To set a limit:  fipple account \
                 limit ACCOUNT 10",
                unlimited.message()
            ),
        ),
    ];
    let found = found.into_iter().filter(|(_, named, _)| named.count > 0);
    let mut warnings: Vec<_> = found
        .map(|(subject, _, message)| Warning {
            keeps_case: subject == "emergency_numbers",
            ..Warning::new(subject, message)
        })
        .collect();
    if review.unread > 0 {
        let message = message!(
            "{0} accounts have not been checked yet, because there are many: ask again in a few \
             seconds",
            review.unread
        );
        warnings.push(Warning::new("unread", message));
    }
    warnings
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn state(is_up: bool, is_silent: bool) -> GatewayState {
        let word = "NOREG".to_owned();
        GatewayState { word, is_up, is_silent, is_unconfirmed: is_silent, lacks: None }
    }

    fn switch(emergency: &[&str], states: &[(&str, GatewayState)]) -> (String, Option<Gateways>) {
        let emergency = emergency.iter().map(|name| (*name).to_owned()).collect();
        let states = states.iter().map(|(name, state)| ((*name).to_owned(), state.clone()));
        let failing_routes = Some(BTreeSet::new());
        let gateways =
            Gateways { emergency, states: states.collect(), failing_routes, ..Gateways::default() };
        ("fs1".to_owned(), Some(gateways))
    }

    #[test]
    fn an_emergency_call_that_would_fail_is_named_with_the_cause() {
        let review = Review { phones: 3, ..Review::default() };
        let said = |switch: (String, Option<Gateways>)| {
            let warnings = about_calls(&review, &[switch]);
            warnings.into_iter().map(|warning| warning.message.value).collect::<Vec<_>>().join("\n")
        };
        let (up, down) = (state(true, false), state(false, false));
        assert_eq!(said(switch(&["telco"], &[("telco", up.clone())])), "");
        assert_eq!(said(switch(&["x", "telco"], &[("telco", up.clone())])), "");
        assert_eq!(said(switch(&[], &[])), "", "the switch has no phones");
        let failing = said(switch(&["x", "telco"], &[("telco", down)]));
        assert!(failing.contains("no gateway x, and the gateway telco is down"), "{failing}");
        assert!(said(switch(&["telco"], &[("telco", state(true, true))])).contains("no OPTIONS"));
        assert!(said(("fs1".to_owned(), None)).contains("does not answer"));
        let none = Review::default();
        assert_eq!(about_calls(&none, &[switch(&["x"], &[])]), []);

        let sites = BTreeMap::from([("boston".to_owned(), 2), ("denver".to_owned(), 1)]);
        let review = Review { phones: 3, gateways: sites, ..Review::default() };
        let found = switch(&["telco"], &[("telco", up.clone()), ("denver", up)]);
        let switches = [found];
        assert_eq!(about_calls(&review, &switches), []);
        assert_eq!(missing_gateways(&review, &switches), [("boston", 2)]);
        let Warning { subject, message, .. } = about_missing_gateway("boston", 2);
        assert_eq!(subject, "emergency_calls");
        assert!(message.contains("of 2 phones is missing or down: boston"), "{message:?}");
    }

    #[test]
    fn a_branch_does_not_silently_use_the_gateway_of_headquarters() {
        let said = |own: &str, has: &[&str]| {
            let states: Vec<_> = has.iter().map(|name| (*name, state(true, false))).collect();
            let hq = ("hq".to_owned(), switch(&["telco"], &[("telco", state(true, false))]).1);
            let review = Review { phones: 3, ..Review::default() };
            let found = about_branches(&review, &[hq, switch(&[own], &states)], |it| it == "fs1");
            found.into_iter().map(|warning| warning.message.value).collect::<String>()
        };
        assert!(said("emergency", &[]).contains("of its own"));
        assert!(said("local", &["local", "telco"]).contains("another site's address"));
        assert_eq!([said("local", &["local"]), said("telco", &["telco"])], ["", ""]);
    }

    #[test]
    fn one_account_is_enough_for_a_warning() {
        let mut unlimited = Named::default();
        unlimited.add(|| "Office".to_owned());
        let review = Review { unlimited, ..Review::default() };
        let [limit] = &about_accounts(&review)[..] else { panic!("one warning") };
        assert_eq!(limit.subject, "unlimited_calls");
    }

    #[test]
    fn a_long_list_is_cut_and_says_so() {
        assert_eq!(about_accounts(&Review::default()), []);
        let mut unlimited = Named::default();
        (1..=1_000).for_each(|number| unlimited.add(|| format!("Office {number}")));
        let review = Review { unlimited, unread: 7, ..Review::default() };
        let [limit, unread] = &about_accounts(&review)[..] else { panic!("two warnings") };
        assert!(limit.message.contains("Office 1, Office 2, Office 3 and 997 more"), "{limit:?}");
        assert!(unread.message.starts_with("7 accounts"), "{unread:?}");
    }
}
