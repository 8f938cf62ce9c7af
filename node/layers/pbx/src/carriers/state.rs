//! The state of a carrier's gateways, and why one is down.

use std::collections::BTreeMap;

use fipple_base::message;
use fipple_base::message::{Coded, Message};
use fipple_control::switch::{GatewayState, PROBE, REASONS, states_of_gateways};
use fipple_model::{Document, Transport, Trunk};
use fipple_protocol::{Inert, inert};
use fipple_rest::account as rest;
use serde_json::{Map, Value};

use super::gateway::{GatewayPosition, problem};
use super::trunk::is_for;

/// Asks a switch for its gateways.
pub const GATEWAYS: &str = "sofia xmlstatus gateway";

/// Asks it how often they have failed: see `fipple_outside.lua`.
pub const FAILURES: &str = "hash_dump db fipple_failures";

/// Why a gateway with TLS may be missing, or down. To the switch, a refused certificate is a 503.
const NO_TLS: &str = "the switch does not have it yet. If it stays so, the switch has no TLS for \
                      trunks: see docs/office/carriers.md";
const CERTIFICATE: &str = "The switch may also have refused its certificate: test the trunk";

/// A switch with the gateways that it has, by their names.
pub type Switches = BTreeMap<String, BTreeMap<String, Running>>;

/// A gateway on a switch.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Running {
    state: GatewayState,
    /// What the carrier has answered, if the gateway is down.
    reason: String,
    is_resting: bool,
}

impl Running {
    /// Takes the switch's answer to its command from [`reason_commands`].
    pub fn explain(&mut self, answer: &str) {
        self.reason = if answer.starts_with('-') { "" } else { answer.trim() }.to_owned();
    }
}

/// The gateways in the answers to [`GATEWAYS`] and [`FAILURES`].
pub fn running(xml: &str, failures: &str) -> BTreeMap<String, Running> {
    let states = states_of_gateways(xml).into_iter().map(|(name, state)| {
        let is_resting = resting(failures).any(|one| one == name);
        (name, Running { state, reason: String::new(), is_resting })
    });
    states.collect()
}

/// The gateways that rest, in the answer to [`FAILURES`].
pub fn resting(failures: &str) -> impl Iterator<Item = &str> {
    failures.lines().filter_map(|line| {
        let (gateway, value) = line.strip_prefix("D/fipple_failures_")?.split_once('/')?;
        let (_count, until_ms) = value.split_once(' ')?;
        (until_ms != "0").then_some(gateway)
    })
}

/// The gateways that are down, each with the command that asks its switch why.
pub fn reason_commands(gateways: &mut BTreeMap<String, Running>) -> Vec<(Inert, &mut Running)> {
    let down = gateways.iter_mut().filter(|(name, one)| !one.state.is_up && !name.ends_with(PROBE));
    down.map(|(name, running)| (inert!("hash select/{}/{}", REASONS, name), running)).collect()
}

/// A row for each gateway of a carrier on each switch.
pub fn states_of_carrier(
    (account, carrier): (&str, &str),
    fields: &Map<String, Value>,
    switches: &Switches,
) -> Vec<Coded<rest::GatewayState>> {
    let name = Some(Document(fields).name()).filter(|name| !name.is_empty());
    let mut states = Vec::new();
    for settings in Trunk::new(carrier, fields).gateways() {
        let index = settings.index;
        let gateway = fipple_callflow::gateway_name(account, carrier, index);
        let port = settings.port().map(|port| format!(":{port}"));
        let server = settings.server().to_owned() + &port.unwrap_or_default();
        let row = |switch: Option<&str>, state: &str, why: Option<Message>| Coded {
            codes: why.as_ref().map(|it| it.codes.clone()).unwrap_or_default(),
            value: rest::GatewayState {
                carrier: name.map(str::to_owned),
                gateway: gateway.clone(),
                server: server.clone(),
                switch: switch.map(str::to_owned),
                state: state.to_owned(),
                why: why.map(|it| it.value),
                resource_id: None,
                is_for_emergencies: None,
                shows_forwarded_caller: fipple_callflow::shows_forwarded_caller(settings),
            },
        };
        if let Some(problem) = problem(fields, GatewayPosition { account, carrier, index }, None) {
            let state = if problem.is_intended() { "disabled" } else { "unusable" };
            states.push(row(None, state, (!problem.is_intended()).then(|| problem.message())));
            continue;
        }
        for (switch, running) in switches.iter().filter(|(name, _)| is_for(name, fields)) {
            let probe = running.get(&format!("{gateway}{PROBE}"));
            let is_silent = probe.is_some_and(|probe| !probe.state.is_up);
            let is_tls = settings.transport() == Transport::Tls;
            let (state, why) = match running.get(&gateway) {
                None if probe.is_some() => {
                    let why = "this switch gets it once the carrier has accepted a registration";
                    ("missing", Some(why.into()))
                }
                None if is_tls => ("missing", Some(NO_TLS.into())),
                found => described(found, settings.registers(), is_silent, is_tls),
            };
            states.push(row(Some(switch), state, why));
        }
    }
    states
}

/// The state of a gateway in a word, and what to do about it. `is_silent` says whether the server
/// answers no requests for a sign of life.
fn described(
    running: Option<&Running>,
    registers: bool,
    is_silent: bool,
    is_tls: bool,
) -> (&'static str, Option<Message>) {
    let Some(Running { state, reason, is_resting }) = running else {
        let why = "the switch does not have it yet. If it stays so, run `fipple switch install` \
                   there, and look into the log of the attached node";
        return ("missing", Some(why.into()));
    };
    if let Some(family) = state.lacks {
        return ("down", Some(family.why_lacking()));
    }
    if state.is_up && *is_resting {
        let why = "its last five calls have failed. Calls that have another carrier use that one, \
                   except for one a minute";
        return ("resting", Some(why.into()));
    }
    if registers && !state.registers() {
        let why = match is_silent {
            true => "the server answers no OPTIONS requests from this switch, so calls may fail",
            false => "this switch calls out without registering, if the carrier allows that",
        };
        return ("standby", Some(why.into()));
    }
    if state.is_up && state.is_unconfirmed && !state.is_silent {
        return (
            "unknown",
            Some("calls go there, but the server has not answered a ping yet".into()),
        );
    }
    if state.is_up {
        let why = match registers {
            true => {
                "the server answers no OPTIONS requests. If it fails, the switch may notice it two \
                 minutes later"
            }
            false => {
                "the server answers no OPTIONS requests. Emergency calls go there nevertheless. If \
                 it ignores them always, turn pings off (--no-ping)"
            }
        };
        let word = match (registers, state.is_silent) {
            (true, _) => "registered",
            (false, true) => "unknown",
            (false, false) => "up",
        };
        return (word, (is_silent || state.is_silent).then(|| why.into()));
    }
    if registers && reason.is_empty() && state.word != "FAIL_WAIT" {
        return ("registering", None);
    }
    ("down", Some(why_down(reason, registers, is_tls)))
}

/// Whether a gateway's reason leaves open that no response has arrived at all.
pub fn may_be_unanswered(reason: &str) -> bool {
    matches!(reason.split(' ').next(), Some("" | "408" | "503"))
}

/// Explains what the switch has stored about a gateway that is down, such as `403 Forbidden`.
pub fn why_down(reason: &str, registers: bool, is_tls: bool) -> Message {
    let status = reason.split(' ').next().unwrap_or_default();
    let is_unanswered = may_be_unanswered(reason);
    let why = match status {
        _ if is_unanswered && !registers => {
            let why = "the server does not answer. If calls work nevertheless, it ignores OPTIONS: \
                       turn pings off (--no-ping)";
            if reason.is_empty() {
                why.into()
            } else {
                message!("{0} ({1})", Message::from(why), reason)
            }
        }
        "" => "the registration failed. The next attempt will show why".into(),
        _ if is_unanswered => {
            message!("the server does not answer: check its name and the firewall ({0})", reason)
        }
        // Sofia-SIP makes up a 904 when its credentials are challenged again.
        "401" | "403" | "407" | "904" => {
            message!("the carrier refuses the username or the password ({0})", reason)
        }
        "404" => message!("the carrier does not know the username ({0})", reason),
        _ => message!("the carrier refuses the registration ({0})", reason),
    };
    if is_tls && is_unanswered {
        return message!("{0}. {1}", why, Message::from(CERTIFICATE));
    }
    why
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// What a real switch has answered.
    const ANSWER: &str = "\
<?xml version=\"1.0\" encoding=\"ISO-8859-1\"?>
<gateways>
  <gateway>
    <name>a1-telco-1</name>
    <profile>external</profile>
    <username>1000</username>
    <state>REGED</state>
    <status>UP</status>
  </gateway>
  <gateway>
    <name>a1-bad-1</name>
    <state>FAIL_WAIT</state>
    <status>DOWN</status>
    <retry>30s</retry>
  </gateway>
</gateways>
";

    #[test]
    fn each_gateway_has_a_state_on_each_switch_and_a_reason_if_it_is_down() {
        let mut gateways = running(ANSWER, "");
        assert_eq!(gateways.len(), 2);
        gateways.get_mut("a1-bad-1").unwrap().reason = "403 Forbidden".into();
        let switches =
            BTreeMap::from([("fs1".to_owned(), gateways), ("fs2".to_owned(), BTreeMap::new())]);
        let states = |carrier: &str, fields: Value| {
            let fields = fields.as_object().unwrap();
            let states = states_of_carrier(("a1", carrier), fields, &switches);
            let shown = states.iter().map(|one| {
                let (switch, why) = (one.switch.as_deref(), one.why.as_deref());
                format!("{} {} {}", switch.unwrap_or("-"), one.state, why.unwrap_or_default())
            });
            shown.map(|line| line.trim().to_owned()).collect::<Vec<_>>()
        };
        let login = json!({ "server": "a.example", "username": "1000", "password": "(secret)" });
        let found = states("telco", json!({ "gateways": [login] }));
        assert!(found[0] == "fs1 registered" && found[1].starts_with("fs2 missing"), "{found:?}");
        let named = json!({ "gateways": [login], "switches": ["fs1"] });
        assert_eq!(
            states("bad", named),
            ["fs1 down the carrier refuses the username or the password (403 Forbidden)"]
        );
        assert_eq!(states("x", json!({ "gateways": [login], "enabled": false })), ["- disabled"]);
        let found = states("x", json!({ "gateways": [{ "server": "192.0.2.1" }] }));
        assert!(found[0].starts_with("- unusable it does not register"), "{found:?}");
    }

    #[test]
    fn a_gateway_rests_once_the_switch_has_noted_until_when() {
        let state = |failures: &str| {
            described(running(ANSWER, failures).get("a1-telco-1"), true, false, false).0
        };
        assert_eq!(state("-ERR no reply\n"), "registered");
        assert_eq!(state("D/fipple_failures_a1-telco-1/4 0\n"), "registered");
        assert_eq!(state("D/fipple_failures_a1-telco-1/5 1798000060000\n"), "resting");
    }

    #[test]
    fn a_gateway_without_a_reason_is_only_down_if_something_failed() {
        let state = |word: &str, reason: &str, registers| {
            let state = GatewayState { word: word.to_owned(), ..GatewayState::default() };
            described(
                Some(&Running { state, reason: reason.to_owned(), is_resting: false }),
                registers,
                true,
                false,
            )
            .0
        };
        assert_eq!(state("TRYING", "", true), "registering");
        assert_eq!(state("FAIL_WAIT", "", true), "down");
        assert_eq!(state("TRYING", "403 Forbidden", true), "down");
        assert_eq!(state("NOREG", "", false), "down");
        assert_eq!(state("NOREG", "", true), "standby");
    }

    #[test]
    fn a_server_that_answers_no_requests_is_named_although_calls_go_there() {
        let state = GatewayState { is_up: true, is_silent: true, ..GatewayState::default() };
        let silent = Running { state, ..Running::default() };
        let why = |registers| described(Some(&silent), registers, false, false).1.unwrap();
        assert!(why(true).contains("no OPTIONS") && why(false).contains("Emergency"));
        let state = GatewayState { is_up: true, ..GatewayState::default() };
        let well = Running { state, ..Running::default() };
        assert_eq!(described(Some(&well), true, false, false), ("registered", None));
        assert!(described(Some(&well), true, true, false).1.is_some());
    }
}
