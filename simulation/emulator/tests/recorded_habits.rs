//! What phones and carriers did in front of a real FreeSWITCH, done again in front of the emulated
//! one: each channel must have the same events, and the same values of the variables that scripts
//! and nodes read.
#![allow(clippy::unwrap_used, reason = "it is test code, which clippy sees only in #[test]")]

use std::collections::BTreeMap;
use std::time::Duration;

use crate::common::{Bench, Event, FIRST, fixture};
use fipple_emulator::dialplan::{Action, Dialplan, Extension};
use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::{Cause, Config, InboundCall, SofiaProfile};

/// The recordings, and until when each is played: later events come from a node's commands.
const RECORDINGS: &[(&str, f64)] = &[
    ("announcement", 3.19),
    ("carrier-out-of-order", 9.0),
    ("carrier-out-of-order-after-sound", 9.0),
    ("carrier-out-of-order-with-reason", 9.0),
    ("declined", 0.47),
    ("emergency-gateway-refuses-after-sound", 9.0),
    ("emergency-silent-gateway", 9.0),
    ("forward-by-carrier", 9.0),
    ("forward-in-group", 9.0),
    ("forward-to-colleague", 9.0),
    ("forward-to-colleague-by-transfer", 9.0),
    ("forward-to-mobile", 9.0),
    ("group-with-busy-phone", 1.21),
    ("group-with-phone-that-is-off", 9.0),
    ("phone-vanishes", 5.83),
    ("refused-by-carrier", 9.0),
    ("ringing-then-sound", 9.0),
    ("sound-then-ringing", 9.0),
    ("sound-without-answer", 5.0),
    ("transfer-after-asking", 9.0),
    ("transfer-by-caller", 9.0),
    ("transfer-to-colleague", 9.0),
    ("transfer-to-mobile", 2.9),
    ("transfer-to-ringing-mobile", 9.0),
    ("transfer-to-ringing-phone", 9.0),
    ("transfer-to-ringing-phone-without-answer", 7.7),
    ("transfer-to-sounding-mobile", 9.0),
];

/// The variables that scripts and nodes read after a `bridge`.
const VARIABLES: &[&str] = &[
    "bridge_hangup_cause",
    "endpoint_disposition",
    "last_bridge_hangup_cause",
    "originate_disposition",
    "signal_bond",
    "sip_invite_failure_status",
    "sip_redirect_contact_user_0",
    "sip_redirect_dialstring_0",
    "transfer_disposition",
];

/// What a node sets for a `bridge`, as far as the recordings have it.
const SET_BY_NODES: &[&str] = &["call_timeout", "ignore_early_media"];

const EVENTS: &[&str] = &[
    "CHANNEL_PROGRESS",
    "CHANNEL_PROGRESS_MEDIA",
    "CHANNEL_ANSWER",
    "CHANNEL_BRIDGE",
    "CHANNEL_UNBRIDGE",
    "CHANNEL_HANGUP",
    "CHANNEL_DESTROY",
];

/// The recorded switch negotiates late: an answer goes through early media, and a caller begins
/// with these dispositions. The emulated switch negotiates at once.
const LATE: &[&str] = &["DELAYED NEGOTIATION", "EARLY MEDIA", "RECEIVED"];

/// The other events that the recordings have.
const OTHER_EVENTS: &[&str] = &[
    "CHANNEL_CREATE",
    "CHANNEL_EXECUTE",
    "CHANNEL_EXECUTE_COMPLETE",
    "CHANNEL_PARK",
    "CHANNEL_UNPARK",
    "CHANNEL_HANGUP_COMPLETE",
];

/// What happened at a moment: an event, or a SIP message of a phone or a carrier.
struct Moment {
    at: Duration,
    lines: Vec<(String, String)>,
    message: String,
}

impl Moment {
    fn get(&self, name: &str) -> &str {
        self.lines.iter().find(|(key, _)| key == name).map_or("", |(_, value)| value)
    }

    fn variable(&self, name: &str) -> &str {
        self.get(&format!("variable_{name}"))
    }
}

fn recording(name: &str, until: f64) -> Vec<Moment> {
    let text = String::from_utf8(fixture(&format!("habits/{name}.txt"))).unwrap();
    let blocks = text.split("\n\n").filter_map(|block| {
        let (time, rest) = block.trim().strip_prefix("# ")?.split_once(" s\n")?;
        let at = Duration::from_secs_f64(time.parse().ok()?);
        let pair = |line: &str| {
            let (name, value) = line.split_once(':').unwrap_or((line, ""));
            (name.to_owned(), value.trim_start().to_owned())
        };
        let is_event = rest.starts_with("Event-Name: ");
        let lines = if is_event { rest.lines().map(pair).collect() } else { Vec::new() };
        Some(Moment { at, lines, message: if is_event { String::new() } else { rest.into() } })
    });
    blocks.filter(|moment| moment.at.as_secs_f64() <= until).collect()
}

/// What a channel's events said, with the names of the recording for all channels.
#[derive(Default)]
struct Told {
    events: BTreeMap<String, Vec<String>>,
    values: BTreeMap<(String, &'static str), Vec<String>>,
}

impl Told {
    fn hear(
        &mut self,
        channel: &str,
        name: &str,
        cause: &str,
        value: impl Fn(&str) -> Option<String>,
    ) {
        if EVENTS.contains(&name) {
            let event = format!("{name} {cause}").trim_end().to_owned();
            let events = self.events.entry(channel.to_owned()).or_default();
            let answers = name == "CHANNEL_ANSWER";
            events.pop_if(|last| answers && last == "CHANNEL_PROGRESS_MEDIA");
            events.push(event);
        }
        for variable in VARIABLES {
            let Some(value) = value(variable) else { continue };
            let values = self.values.entry((channel.to_owned(), variable)).or_default();
            if values.last().map_or("", String::as_str) != value && !LATE.contains(&&*value) {
                values.push(value);
            }
        }
    }

    fn lines(self) -> Vec<String> {
        let events = self
            .events
            .into_iter()
            .map(|(channel, events)| format!("{channel}: {}", events.join(", ")));
        let values = self.values.into_iter().filter(|(_, values)| !values.is_empty());
        let values = values.map(|((channel, variable), values)| {
            format!("{channel} {variable}: {}", values.join(", "))
        });
        events.chain(values).collect()
    }
}

/// The applications whose events count: the others send no call anywhere.
const APPLICATIONS: &[&str] = &["", "bridge", "park", "transfer", "uuid_bridge"];

/// The emulated switch, and its channels' names in the recording.
struct Stage {
    bench: Bench,
    /// By the emulated switch's UUID.
    names: BTreeMap<String, String>,
    /// The legs that are to come, with the numbers that they call.
    legs: Vec<(String, String)>,
    told: Told,
}

impl Stage {
    fn new(legs: Vec<(String, String)>) -> Self {
        // The second park is for the party that takes over a call.
        let actions = vec![Action::new("park", ""), Action::new("park", "")];
        let config = Config {
            internal_profile: SofiaProfile::default().with("manual-redirect", "true"),
            dialplan: Dialplan { extensions: vec![Extension { destination: "*".into(), actions }] },
            external_profile: SofiaProfile::default().with("timer-T1X64", "5000"),
            ..Config::default()
        };
        let mut bench = Bench::connected(config);
        bench.say(FIRST, "auth ClueCon\n\nevent plain ALL");
        bench.take(FIRST);
        Self { bench, names: BTreeMap::new(), legs, told: Told::default() }
    }

    fn uuid(&self, name: &str) -> String {
        let found = self.names.iter().find(|(_, known)| *known == name);
        found.map(|(uuid, _)| uuid.clone()).unwrap_or_default()
    }

    fn does(&mut self, name: &str, act: Act) {
        let uuid = self.uuid(name);
        // A phone that has hung up does nothing.
        let _ = self.bench.switch.far_end_does(self.bench.now, &uuid, act);
        self.bench.collect();
    }

    fn calls(&mut self, moment: &Moment) {
        let number = moment.get("Caller-Caller-ID-Number");
        let call = InboundCall::new(number, moment.get("Caller-Destination-Number"));
        let uuid = self.bench.switch.inbound_call(self.bench.now, &call).unwrap();
        self.bench.collect();
        self.bench.ask(&format!("api uuid_setvar {uuid} continue_on_fail true"));
        self.names.insert(uuid.to_string(), moment.get("Unique-ID").to_owned());
    }

    /// Does what a node did: it sets and removes variables, and starts the `bridge`.
    fn bridges(&mut self, moment: &Moment, is_silent: bool) {
        let replies = if is_silent { vec![] } else { vec![Step::new(Duration::ZERO, Act::Tries)] };
        self.bench.switch.set_habits("*", replies);
        let uuid = self.uuid(moment.get("Unique-ID"));
        for (name, value) in &moment.lines {
            let Some(name) = name.strip_prefix("variable_") else { continue };
            if value.is_empty() || SET_BY_NODES.contains(&name) {
                self.bench.ask(&format!("api uuid_setvar {uuid} {name} {value}"));
            }
        }
        let dialled = moment.get("Application-Data");
        // fipple_legs.lua ends calls to carriers itself.
        let hangs_up = if dialled.contains("origination_uuid") { "" } else { "true" };
        self.bench.ask(&format!("api uuid_setvar {uuid} hangup_after_bridge {hangs_up}"));
        if dialled.matches("]sofia/").count() > 1 {
            let fatal = "fail_on_single_reject USER_BUSY,CALL_REJECTED";
            self.bench.ask(&format!("api uuid_setvar {uuid} {fatal}"));
        }
        self.bench.execute(&uuid, "bridge", dialled, "");
    }

    fn listen(&mut self) {
        for event in self.bench.events() {
            let uuid = event.get("Unique-ID");
            let number = event.get("Caller-Destination-Number");
            if event.name() == "CHANNEL_CREATE"
                && let Some(at) = self.legs.iter().position(|(_, called)| called == number)
                && event.get("Call-Direction") == "outbound"
            {
                self.names.insert(uuid.to_owned(), self.legs.remove(at).0);
            }
            self.hear(&event);
        }
    }

    fn hear(&mut self, event: &Event) {
        let Some(name) = self.names.get(event.get("Unique-ID")) else { return };
        let is_recorded = EVENTS.contains(&event.name()) || OTHER_EVENTS.contains(&event.name());
        if !is_recorded || !APPLICATIONS.contains(&event.get("Application")) {
            return;
        }
        let value = |variable: &str| {
            let value = event.get(&format!("variable_{variable}"));
            Some(self.names.get(value).map_or(value, String::as_str).to_owned())
        };
        self.told.hear(name, event.name(), event.get("Hangup-Cause"), value);
    }
}

/// What the far end of a leg has done, if an event is due to that.
fn act_of(moment: &Moment) -> Option<Act> {
    Some(match moment.get("Event-Name") {
        "CHANNEL_PROGRESS" => Act::Rings,
        "CHANNEL_PROGRESS_MEDIA" => Act::SendsEarlyMedia,
        "CHANNEL_ANSWER" => Act::Answers,
        "CHANNEL_HANGUP" if moment.variable("sip_hangup_disposition") == "recv_refuse" => {
            let address = moment.variable("sip_redirected_to");
            if !address.is_empty() {
                return Some(Act::Redirects(address.trim_matches(['<', '>']).to_owned()));
            }
            let status = moment.variable("sip_invite_failure_status").parse().ok()?;
            let cause = Cause::named(moment.get("Hangup-Cause"));
            Act::Rejects(status, Some(cause).filter(|cause| *cause != Cause::of_status(status)))
        }
        _ => return None,
    })
}

/// Who sends a REFER, and what it asks for.
fn refers(stage: &Stage, later: &[Moment]) -> Option<(String, Act)> {
    let with =
        |value| later.iter().find(move |moment| moment.variable("transfer_disposition") == value);
    let acts = with("recv_replace")?;
    let act = match acts.variable("transfer_destination").strip_prefix("blind:") {
        Some(number) => Act::Transfers(number.to_owned()),
        None => Act::Connects(stage.uuid(with("replaced")?.get("Unique-ID"))),
    };
    Some((acts.get("Unique-ID").to_owned(), act))
}

fn play(moments: &[Moment]) -> Told {
    let is_leg = |moment: &&Moment| {
        moment.get("Event-Name") == "CHANNEL_CREATE" && moment.get("Call-Direction") == "outbound"
    };
    let of = |moment: &Moment, name| moment.get(name).to_owned();
    let legs = moments.iter().filter(is_leg);
    let legs: Vec<_> =
        legs.map(|leg| (of(leg, "Unique-ID"), of(leg, "Caller-Destination-Number"))).collect();
    let mut stage = Stage::new(legs.clone());
    let begin = stage.bench.now;
    for (index, moment) in moments.iter().enumerate() {
        let later_us = (begin + moment.at).micros_since(stage.bench.now);
        stage.bench.wait_ms(later_us / 1_000);
        stage.listen();
        let name = moment.get("Unique-ID");
        let is_leg = legs.iter().any(|(leg, _)| leg == name);
        let rest = &moments[index..];
        match moment.get("Event-Name") {
            "" if moment.message.contains(" sends REFER ") => {
                // The events may come a moment before the message.
                let around = &moments[index.saturating_sub(8)..];
                if let Some((who, act)) = refers(&stage, around) {
                    stage.does(&who, act);
                }
            }
            "CHANNEL_CREATE" if !is_leg => stage.calls(moment),
            "CHANNEL_EXECUTE" if moment.get("Application") == "bridge" => {
                let ends = rest.iter().find(|later| later.get("Event-Name") == "CHANNEL_HANGUP");
                let is_silent =
                    ends.is_some_and(|end| end.variable("sip_invite_failure_status") == "408");
                stage.bridges(moment, is_silent);
            }
            "CHANNEL_BRIDGE" if !is_leg => {
                // If the callee was asked for a key, it has pressed it.
                stage.does(moment.get("Other-Leg-Unique-ID"), Act::Presses("1".into()));
            }
            _ if is_leg => {
                if let Some(act) = act_of(moment) {
                    stage.does(name, act);
                }
            }
            _ => {}
        }
        stage.listen();
    }
    // The seconds of the two clocks begin at different moments.
    stage.bench.wait_ms(300);
    stage.listen();
    stage.told
}

/// What the real switch said.
fn recorded(moments: &[Moment]) -> Told {
    let mut told = Told::default();
    for moment in moments.iter().filter(|moment| moment.message.is_empty()) {
        let value = |variable: &str| {
            let name = format!("variable_{variable}");
            moment.lines.iter().find(|(key, _)| *key == name).map(|(_, value)| value.clone())
        };
        let cause = moment.get("Hangup-Cause");
        told.hear(moment.get("Unique-ID"), moment.get("Event-Name"), cause, value);
    }
    told
}

/// A phone that has connected two others is gone: what its own channel and the called leg say about
/// that differs, and nobody reads it.
fn is_known(difference: &str) -> bool {
    difference.starts_with("transfer-")
        && ["originate_disposition: failure", "last_bridge_hangup_cause: NORMAL_CLEARING"]
            .iter()
            .any(|known| difference.contains(known))
}

#[test]
fn phones_and_carriers_get_what_a_real_switch_gave_them() {
    let mut differences = Vec::new();
    for (name, until) in RECORDINGS {
        let moments = recording(name, *until);
        let (real, emulated) = (recorded(&moments).lines(), play(&moments).lines());
        let only = |sign: char, some: &[String], others: &[String]| -> Vec<String> {
            let lines = some.iter().filter(|line| !others.contains(line));
            lines.map(|line| format!("{name} {sign} {line}")).collect()
        };
        differences.extend(only('-', &real, &emulated));
        differences.extend(only('+', &emulated, &real));
    }
    let unknown: Vec<_> = differences.into_iter().filter(|line| !is_known(line)).collect();
    assert!(unknown.is_empty(), "{}", unknown.join("\n"));
}
