//! The gateways of trunks, and the carriers behind them.
#![allow(clippy::unwrap_used, reason = "it is test code, which clippy sees only in #[test]")]

use std::time::Duration;

use crate::common::{Bench, FIRST};
use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::hearing::Heard;
use fipple_emulator::pstn::{Carrier, address_of};
use fipple_emulator::{Config, InboundCall, SofiaProfile, Uuid};

const GATEWAYS: &str = r#"<include>
<gateway name="acme-login-1">
<param name="proxy" value="login.example"/><param name="register" value="true"/>
<param name="expire-seconds" value="120"/><param name="password" value="secret"/>
</gateway>
<gateway name="acme-plain-1">
<param name="proxy" value="192.0.2.7"/><param name="register" value="false"/>
<param name="ping" value="20"/><param name="ping-max" value="2"/>
</gateway>
</include>"#;

fn bench() -> Bench {
    let answers = [(100, Act::Rings), (400, Act::Answers)];
    let answers = answers.map(|(ms, act)| Step::new(Duration::from_millis(ms), act));
    let config = Config { external_profile: SofiaProfile::of_carriers(), ..Config::default() };
    let mut bench = Bench::connected(config.with_trunks(answers.into()));
    bench.say(FIRST, "auth ClueCon\n\nevent plain CUSTOM sofia::gateway_state");
    bench.take(FIRST);
    bench.switch.set_stored_file("fipple_gateways.acme.xml", Some(GATEWAYS.into()));
    bench.ask("api sofia profile external rescan");
    bench
}

fn set(bench: &mut Bench, server: &str, carrier: Carrier) {
    bench.switch.set_carrier(bench.now, address_of(server), carrier);
}

/// A caller dials this, and `wait_ms` go by.
fn dial(bench: &mut Bench, dial_string: &str, wait_ms: u64) -> Uuid {
    let caller = bench.switch.inbound_call(bench.now, &InboundCall::new("101", "7")).unwrap();
    bench.execute(&caller, "set", "continue_on_fail=true", "");
    bench.execute(&caller, "bridge", dial_string, "");
    bench.wait_ms(wait_ms);
    caller
}

fn result(bench: &mut Bench, dial_string: &str, wait_ms: u64) -> String {
    let caller = dial(bench, dial_string, wait_ms);
    bench.ask(&format!("api uuid_getvar {caller} originate_disposition"))
}

#[test]
fn a_registration_fails_with_its_carrier_and_is_retried() {
    let mut bench = bench();
    let registered = bench.events().remove(0);
    assert_eq!(registered.get("State"), "REGED");
    assert_eq!(registered.get("Register-Network-IP"), address_of("login.example").to_string());
    set(&mut bench, "login.example", Carrier::Silent);
    bench.ask("api sofia profile external register acme-login-1");
    bench.wait_ms(4_000);
    assert_eq!(bench.switch.is_gateway_up("acme-login-1"), Some(true));
    bench.wait_ms(2_000);
    assert_eq!(bench.events().remove(0).get("Status"), "408");
    assert_eq!(bench.ask("api sofia profile external gwlist down"), "acme-login-1 ");
    assert_eq!(result(&mut bench, "sofia/gateway/acme-login-1/100", 10), "GATEWAY_DOWN");
    assert_eq!(bench.switch.carrier_call("acme-login-1", "100", "101"), None);
    set(&mut bench, "login.example", Carrier::Up);
    bench.wait_ms(30_000);
    assert!(bench.switch.is_gateway_registered("acme-login-1"));
}

#[test]
fn a_gateway_is_down_after_two_lost_pings() {
    let mut bench = bench();
    bench.wait_ms(21_000);
    bench.switch.set_uplink(bench.now, false);
    bench.wait_ms(30_000);
    assert_eq!(bench.switch.is_gateway_up("acme-plain-1"), Some(true));
    bench.wait_ms(25_000);
    assert_eq!(bench.switch.is_gateway_up("acme-plain-1"), Some(false));
    bench.switch.set_uplink(bench.now, true);
    bench.wait_ms(20_000);
    assert_eq!(bench.switch.is_gateway_up("acme-plain-1"), Some(true));
}

#[test]
fn a_call_ends_as_its_carrier_decides() {
    let mut bench = bench();
    let leg = "{leg_progress_timeout=7,outbound_redirect_fatal=true}sofia/gateway/acme-plain-1/100";
    for (carrier, expected) in [
        (Carrier::Up, "SUCCESS"),
        (Carrier::Rejects(503), "NORMAL_TEMPORARY_FAILURE"),
        (Carrier::Stalls, "PROGRESS_TIMEOUT"),
        (Carrier::Redirects(address_of("192.0.2.8")), "REQUESTED_CHAN_UNAVAIL"),
        (Carrier::Silent, "RECOVERY_ON_TIMER_EXPIRE"),
    ] {
        set(&mut bench, "192.0.2.7", carrier.clone());
        assert_eq!(result(&mut bench, leg, 9_000), expected);
        let invites = bench.switch.take_invites();
        assert_eq!(Vec::from_iter(invites.iter().map(|it| &it.carrier)), [&carrier]);
    }
    assert_eq!(result(&mut bench, "sofia/gateway/acme-missing-1/100", 10), "INVALID_GATEWAY");
}

#[test]
fn a_leg_takes_the_place_of_a_placeholder() {
    let mut bench = bench();
    let caller = dial(&mut bench, "[mark=spare]pickup/key,sofia/gateway/acme-missing-1/1", 1_000);
    assert_eq!(bench.switch.hears(&caller), Heard::Silence);
    bench.ask(
        "bgapi originate ^^;{origination_uuid=spare}sofia/gateway/acme-plain-1/1;&pickup(key)",
    );
    bench.wait_ms(1_000);
    assert_eq!(bench.switch.hears(&caller), Heard::Leg("spare".into()));
    assert_eq!(bench.switch.channel_variable("spare", "mark"), Some("spare"));
    bench.switch.caller_hangup(bench.now, &caller).unwrap();
    assert_eq!(bench.switch.counts().channels, 0);
}
