use fipple_protocol::esl::Decoder;

use super::known::{Heard, KnownLegs};

const PHONE: &str = "variable_fipple_account: acme\nvariable_fipple_device: desk\n";
const TRUNK: &str = "variable_fipple_account: acme\nvariable_fipple_carrier: telco\n";
const QUESTION: &str = "Event-Subclass: fipple::digits\nDigits: 1\nvariable_fipple_account: acme\n";

#[derive(Default)]
struct Switch {
    legs: KnownLegs,
    now_ms: u64,
    has_old_scripts: bool,
}

impl Switch {
    fn fire(&mut self, name: &str, uuid: &str, headers: &str) -> Heard {
        let at = format!("Event-Date-Timestamp: {}", self.now_ms * 1_000);
        let body = format!("Event-Name: {name}\nUnique-ID: {uuid}\n{at}\n{headers}\n");
        let head = format!("Content-Length: {}\nContent-Type: text/event-plain", body.len());
        let mut decoder = Decoder::new();
        decoder.feed(format!("{head}\n\n{body}").as_bytes());
        let mut frame = decoder.next_frame().unwrap().unwrap();
        self.legs.hear(frame.event().unwrap(), || !self.has_old_scripts)
    }

    /// Whether the account sees a digit that is pressed after a while.
    fn shows_after(&mut self, pause_ms: u64, uuid: &str) -> bool {
        self.now_ms += pause_ms;
        self.fire("DTMF", uuid, "DTMF-Digit: 5\n").own.unwrap().identity.account == "acme"
    }

    fn shows(&mut self, uuid: &str) -> bool {
        self.shows_after(3_000, uuid)
    }

    fn connect(&mut self, caller: &str, callee: &str) {
        self.fire("CHANNEL_CREATE", "a", caller);
        self.fire("CHANNEL_CREATE", "b", callee);
        self.fire("CHANNEL_BRIDGE", "a", &format!("{caller}Bridge-B-Unique-ID: b\n"));
    }
}

#[test]
fn the_start_of_a_trunks_leg_follows_once_when_it_has_an_account() {
    let mut switch = Switch::default();
    for name in ["CHANNEL_CREATE", "CHANNEL_PARK"] {
        assert_eq!(switch.fire(name, "a", "").own.unwrap().identity.account, "");
    }
    let begun = "Event-Subclass: fipple::begun\nvariable_fipple_account: acme\n";
    let earlier = switch.fire("CUSTOM", "a", begun).earlier;
    let told: Vec<_> = earlier.iter().map(|it| (it.name, &*it.identity.account)).collect();
    assert_eq!(told, [("channel_create", "acme"), ("channel_park", "acme")]);
    assert!(switch.fire("CUSTOM", "a", begun).earlier.is_empty());
    assert_eq!(switch.fire("CHANNEL_HOLD", "a", "").own.unwrap().identity.account, "acme");
}

#[test]
fn a_question_shows_only_its_own_digits() {
    let mut switch = Switch::default();
    switch.fire("CUSTOM", "a", QUESTION);
    assert!(switch.shows("a"), "even of a leg from before a takeover");
    assert!(!switch.shows("a"), "it takes one digit");
    switch.fire("CUSTOM", "a", QUESTION);
    assert!(!switch.shows_after(500, "a"), "the caller is still typing something else");
    switch.fire("CUSTOM", "a", QUESTION);
    switch.fire("CUSTOM", "a", "Event-Subclass: fipple::step\n");
    assert!(!switch.shows("a"), "it has timed out");
}

#[test]
fn a_conversation_shows_the_digits_for_a_phone_unless_it_is_paused() {
    let mut switch = Switch::default();
    switch.connect(TRUNK, PHONE);
    assert!(switch.shows("a") && !switch.shows("b"));
    for (leg, is_paused) in [("a", true), ("a", false), ("b", true), ("b", false)] {
        let report = format!("Event-Subclass: fipple::digits\nPaused: {is_paused}\n");
        switch.fire("CUSTOM", leg, &report);
        assert_eq!(switch.shows("a"), !is_paused);
    }
    switch.fire("CHANNEL_UNBRIDGE", "a", "Bridge-B-Unique-ID: b\n");
    assert!(!switch.shows("a"));
}

#[test]
fn no_digit_is_shown_of_a_conversation_that_is_not_fully_known() {
    for variable in ["loopback_leg", "fipple_remote_phone", "sip_gateway_name", "recovered"] {
        let mut switch = Switch::default();
        switch.connect(TRUNK, &format!("{PHONE}variable_{variable}: x\n"));
        assert!(!switch.shows("a"), "{variable}");
    }
    let mut switch = Switch { has_old_scripts: true, ..Switch::default() };
    switch.connect(TRUNK, PHONE);
    switch.has_old_scripts = false;
    assert!(!switch.shows("a"), "it may have been paused before the upgrade");
    let verbose = Switch::default().fire("DTMF", "a", &format!("{TRUNK}DTMF-Digit: 5\n"));
    assert_eq!(verbose.own.unwrap().identity.account, "");
}
