//! Parked calls are retrieved.

use fipple_emulator::hearing::{Heard, Venue};

use crate::common::Bench;

/// Calls run `valet_park` with these arguments, a second apart.
fn lot(calls: &[(&str, &str)]) -> Bench {
    let mut bench = Bench::logged_in();
    for (uuid, argument) in calls {
        bench.park(uuid);
        bench.execute(uuid, "valet_park", &format!("lot {argument}"), "");
        bench.wait_ms(1_000);
    }
    bench
}

#[test]
fn a_call_to_an_occupied_slot_retrieves_its_caller() {
    let mut bench = lot(&[("a", "1"), ("b", "2"), ("c", "2")]);
    assert_eq!(bench.switch.hears("c"), Heard::Leg("b".into()));
    assert_eq!(bench.switch.venue("a"), Some(Venue::Slot("1")));
    assert_eq!(bench.ask("api valet_info lot").matches("<extension").count(), 1);
}

#[test]
fn auto_out_retrieves_the_longest_wait() {
    let bench = lot(&[("a", "2"), ("b", "1"), ("c", "auto out 1 9")]);
    assert_eq!(bench.switch.hears("c"), Heard::Leg("a".into()));
}

#[test]
fn auto_out_parks_the_call_in_a_slot_that_was_just_vacated() {
    let bench = lot(&[("a", "1"), ("b", "1"), ("c", "auto out 1 1")]);
    assert_eq!(bench.switch.venue("c"), Some(Venue::Slot("1")));
    assert_eq!(lot(&[("c", "auto out 1 1")]).switch.venue("c"), None);
}
