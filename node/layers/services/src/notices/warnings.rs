//! What the operator has to mend in accounts, carriers and switches.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_base::message::{Coded, Message};
use fipple_base::{Error, message};
use fipple_control::calls::Calls;
use fipple_control::switch::handwritten::{flaws, flaws_command};
use fipple_control::switch::{
    EMERGENCY_GATEWAYS, GatewayState, PROBE, emergency_problem, is_trunk, states_of_gateways,
};
use fipple_pbx::accounts::reviews::{NAMED, Named, Review};
use fipple_pbx::carriers::state::{FAILURES, resting};
use fipple_rest::operator;
use futures_util::future::join_all;
use tokio::time::timeout;

use super::{Notice, Notices};

/// How long a request waits until the accounts have been read. The first time, 50,000 phones take
/// some seconds, and the node reads on when the answer is sent.
const READING_MAX: Duration = Duration::from_secs(1);

/// How long a request waits for a switch. Its answers take milliseconds.
const SWITCH_MAX: Duration = Duration::from_secs(2);

/// Something that the operator has to mend.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Warning {
    subject: &'static str,
    message: Message,
    /// Whether a notice shows it without a capital, as it must if it begins with a name.
    keeps_case: bool,
}

impl Warning {
    pub(super) fn new(subject: &'static str, message: Message) -> Self {
        Self { subject, message, keeps_case: false }
    }

    fn keeping_case(self) -> Self {
        Self { keeps_case: true, ..self }
    }

    fn sentence(&self) -> Message {
        if self.keeps_case { self.message.clone() } else { self.message.clone().capitalized() }
    }
}

/// The gateways of a switch, as far as they matter.
#[derive(Debug, Default, PartialEq, Eq)]
struct Gateways {
    /// Whether `fipple up` runs the switch.
    is_managed: bool,
    /// Those for emergency calls, in the order in which they are tried. None on a switch without
    /// phones.
    emergency: Vec<String>,
    /// Whether all accounts have working emergency routes without these.
    needs_none: bool,
    /// The states of these and of the sites' own ones; missing if the switch does not have one.
    states: BTreeMap<String, GatewayState>,
    /// Those that the switch does not use, because the carrier does not answer or refuses it.
    down: Vec<String>,
    /// What weakens the handwritten ones among the emergency gateways.
    flaws: BTreeSet<Message>,
    /// Those whose calls keep failing.
    resting: Vec<String>,
}

/// The title of the notice for each subject of warnings, and what people notice.
const NOTICES: [(&str, &str, &str); 9] = [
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
        let mut switches = self.examine(review.gateways.keys().cloned().collect()).await;
        for (switch, gateways) in &mut switches {
            if let Some(Gateways { emergency, states, needs_none, .. }) = gateways
                && !emergency.is_empty()
                && emergency_problem(emergency, states).is_some()
            {
                *needs_none = self.has_routes_for_all(switch).await?;
            }
        }
        let carriers = self.named(&switches, |gateways| &gateways.down).await;
        let resting = self.named(&switches, |gateways| &gateways.resting).await;
        let mut warnings = about_calls(&review, &switches);
        for (gateway, phones) in missing_gateways(&review, &switches) {
            warnings.push(about_missing_gateway(&self.name_of_gateway(gateway).await, phones));
        }
        let catalog = self.catalog.now();
        let is_branch = |name: &str| {
            catalog.get(name).is_some_and(|it| it.edge.is_some() && it.home().is_some())
        };
        warnings.extend(about_branches(&review, &switches, is_branch));
        warnings.extend(carriers.map(|carriers| {
            Warning::new(
                "carriers",
                message!(
                    "carriers do not answer, or refuse the login: {0}. `fipple carriers` says why",
                    carriers
                ),
            )
        }));
        warnings.extend(resting.map(|resting| {
            Warning::new(
                "resting_carriers",
                message!(
                    "carriers rest, because their last five calls have failed: {0}. Ask them why, \
                     with the times from `fipple records`",
                    resting
                ),
            )
        }));
        warnings.extend(about_accounts(&review));
        #[cfg(feature = "server")]
        warnings.extend(self.about_documents().await?);
        #[cfg(feature = "server")]
        if crate::webhooks::is_loopback_open(&self.documents).await? {
            let message = "the webhooks of every account can reach each port of the nodes' own \
                           machines. Allow single addresses with `fipple account allow`, and take \
                           loopback out of the document `webhooks` in the database `cluster`";
            warnings.push(Warning::new("open_loopback", message.into()).keeping_case());
        }
        Ok(warnings)
    }

    /// Some gateways of each switch, by the names of their carriers.
    async fn named(
        &self,
        switches: &[(String, Option<Gateways>)],
        chosen: fn(&Gateways) -> &Vec<String>,
    ) -> Option<Message> {
        let (mut first, mut more) = (Vec::new(), 0);
        for (switch, gateways) in switches {
            for gateway in gateways.as_ref().map_or(&[][..], |gateways| chosen(gateways)) {
                if first.len() < NAMED {
                    let name = self.name_of_gateway(gateway).await;
                    first.push(message!("{0} on {1}", name, switch));
                } else {
                    more += 1;
                }
            }
        }
        let first = first.into_iter().reduce(|all, one| message!("{0}; {1}", all, one))?;
        Some(if more == 0 { first } else { message!("{0} and {1} more", first, more) })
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

    pub(super) async fn gateways_down(&self, switch: &str) -> Vec<String> {
        let found = self.examine(Vec::new()).await.into_iter().find(|(name, _)| name == switch);
        found.and_then(|(_, gateways)| gateways).map(|it| it.down).unwrap_or_default()
    }

    pub(super) fn attached_switches(&self) -> BTreeSet<String> {
        let members = self.cluster.members().borrow().clone();
        let catalog = self.catalog.now();
        let all = catalog.controls(&members, self.cluster.local()).into_iter();
        let attached = all.filter(|it| !it.is_foreign && it.attached().is_some());
        attached.map(|it| it.switch.name.clone()).collect()
    }

    /// The gateways of all attached switches; none of a switch that does not answer in time.
    async fn examine(&self, sites: Vec<String>) -> Vec<(String, Option<Gateways>)> {
        let (members, names) = (self.cluster.members().borrow().clone(), self.attached_switches());
        let (calls, is_cut_off) = (self.calls.clone(), !members.has_live_full_member());
        let ask = async move {
            let one = async |switch: String| {
                let found =
                    timeout(SWITCH_MAX, gateways_of(&calls, &switch, &sites, is_cut_off)).await;
                (switch, found.ok().flatten())
            };
            join_all(names.into_iter().map(one)).await
        };
        self.calls.on_control_thread(ask).await
    }
}

/// One notice for each subject.
pub(super) fn as_notices(warnings: &[Warning]) -> Vec<Notice> {
    let mut found = Vec::new();
    for (subject, title, effect) in NOTICES {
        let own = warnings.iter().filter(|warning| warning.subject == subject);
        let lines: Coded<Vec<_>> = own.map(Warning::sentence).collect();
        if !lines.is_empty() {
            let remedy = Message { value: lines.join("\n"), codes: lines.codes };
            let notice = Notice::new(subject, title, effect, remedy);
            found.push(if subject == "emergency_calls" { notice.critical() } else { notice });
        }
    }
    found
}

async fn gateways_of(
    calls: &Calls,
    switch: &str,
    sites: &[String],
    is_cut_off: bool,
) -> Option<Gateways> {
    let ask = async |command: String| {
        let answer = calls.switch_api(switch, &command).await.ok()?;
        // The switch says "-ERR no reply" instead of nothing.
        Some(
            Some(answer.trim().to_owned())
                .filter(|text| !text.starts_with('-'))
                .unwrap_or_default(),
        )
    };
    let is_managed = ask("global_getvar fipple_managed".to_owned()).await? == "true";
    let mut found = Gateways { is_managed, ..Gateways::default() };
    for variable in EMERGENCY_GATEWAYS {
        let name = ask(format!("global_getvar {variable}")).await?;
        found.emergency.extend(Some(name).filter(|name| !name.is_empty()));
    }
    // Other characters could begin another argument.
    let is_name = |name: &&String| {
        name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+@.-_".contains(&byte))
    };
    for gateway in found.emergency.iter().chain(sites).filter(is_name) {
        let xml = ask(format!("sofia xmlstatus gateway {gateway}")).await?;
        found.states.extend(states_of_gateways(&xml));
        if found.states.contains_key(gateway) {
            found.flaws.extend(flaws(switch, gateway, &ask(flaws_command(gateway)).await?));
        }
    }
    let down = ask("sofia profile external gwlist down".to_owned()).await?;
    found.down = down.split_whitespace().filter(|name| is_trunk(name)).map(str::to_owned).collect();
    // A trunk that another switch registers always counts as up here, and some carriers answer no
    // pings. But at a site that is cut off, their silence means that the trunk is gone too.
    let silent: Vec<_> =
        down.split_whitespace().filter_map(|name| name.strip_suffix(PROBE)).collect();
    for gateway in if is_cut_off { silent } else { Vec::new() } {
        let xml = ask(format!("sofia xmlstatus gateway {gateway}")).await?;
        for (name, state) in states_of_gateways(&xml) {
            if state.is_up && !state.registers() {
                found.down.push(name.clone());
                found.states.insert(name, GatewayState { is_up: false, ..state });
            }
        }
    }
    let failures = ask(FAILURES.to_owned()).await?;
    if resting(&failures).next().is_some() {
        // The switch keeps the failures of a gateway that has been removed.
        let up = ask("sofia profile external gwlist up".to_owned()).await?;
        let is_up = |name: &&str| up.split_whitespace().any(|one| one == *name);
        found.resting = resting(&failures).filter(is_up).map(str::to_owned).collect();
    }
    Some(found)
}

/// Whether the emergency calls of all phones would get through.
fn about_calls(review: &Review, switches: &[(String, Option<Gateways>)]) -> Vec<Warning> {
    let warning = |message| Warning::new("emergency_calls", message);
    let mut warnings = Vec::new();
    if review.phones == 0 {
        return warnings;
    }
    for (switch, gateways) in switches {
        let Some(Gateways { is_managed, emergency, states, needs_none, flaws, .. }) = gateways
        else {
            warnings.push(
                warning(message!(
                    "{0} does not answer in time, so nobody knows whether emergency calls work \
                     there: check its load",
                    switch
                ))
                .keeping_case(),
            );
            continue;
        };
        if emergency.is_empty() {
            // The switch has no phones.
            continue;
        }
        if let Some(why) = emergency_problem(emergency, states).filter(|_| !needs_none) {
            let verb = if *is_managed { "set" } else { "install" };
            warnings.push(warning(message!(
                "emergency calls fail on {0}: {1}. To use another gateway, run there:  fipple \
                 switch {2} --emergency-gateway NAME",
                switch,
                why,
                verb
            )));
        }
        warnings.extend(flaws.iter().cloned().map(warning));
        let silent =
            emergency.iter().filter(|name| states.get(*name).is_some_and(|one| one.is_silent));
        warnings.extend(silent.map(|name| {
            warning(message!(
                "{0}, a gateway for emergency calls on {1}, answers no OPTIONS requests: call the \
                 carrier's test number. If calls work, set \"ping\": false",
                name,
                switch
            ))
            .keeping_case()
        }));
    }
    warnings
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
    for (switch, Gateways { emergency, states, .. }) in branches {
        if review.phones > 0 && !emergency.iter().any(|name| states.contains_key(name)) {
            warnings.push(
                warning(message!(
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
                gateway
            ))
        }));
    }
    warnings
}

/// What is wrong in the accounts.
pub(super) fn about_accounts(review: &Review) -> Vec<Warning> {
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
                "emergency calls show an extension, and nobody can call back: {0}. Name a number:  \
                 fipple docs put account.ID ID '{\"caller_id\": {\"external\": {\"number\": \
                 \"+13125550100\"}}}' --merge",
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
            subject,
            message,
            keeps_case: subject == "emergency_numbers",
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
    use super::*;

    fn state(is_up: bool, is_silent: bool) -> GatewayState {
        GatewayState { word: "NOREG".to_owned(), is_up, is_silent }
    }

    fn switch(emergency: &[&str], states: &[(&str, GatewayState)]) -> (String, Option<Gateways>) {
        let emergency = emergency.iter().map(|name| (*name).to_owned()).collect();
        let states = states.iter().map(|(name, state)| ((*name).to_owned(), state.clone()));
        let gateways = Gateways { emergency, states: states.collect(), ..Gateways::default() };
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
