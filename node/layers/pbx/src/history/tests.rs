//! Calls from the CDRs of a real switch, and from those of earlier releases.

use fipple_base::testing::TestDirectory;
use fipple_store::journal::testing::host_at;
use fipple_store::journal::{Log, Search};
use serde::Deserialize;

use super::*;
use crate::records::{Record, Records, words};

/// What `tests/calls/test_histories.py --cdrs` writes. The parties have judged `talks` by ear.
#[derive(Deserialize)]
struct Captured {
    history: String,
    talks: Vec<[String; 2]>,
    records: Vec<Record>,
}

fn captured() -> Vec<Captured> {
    let lines = include_str!("../../../../../tests/fixtures/call-histories.jsonl").lines();
    lines.map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn legs_of(history: &str) -> Vec<Record> {
    captured().into_iter().find(|one| one.history == history).unwrap().records
}

fn talks(call: &Call) -> Vec<[String; 2]> {
    let numbers = |segment: &call::Segment| {
        let mut numbers = segment.legs.map(|leg| call.legs[leg].party_number().to_owned());
        numbers.sort();
        numbers
    };
    call.conversations().map(numbers).collect()
}

/// A record without facts. It is answered unless its cause is `NO_ANSWER`.
fn old(uuid: &str, call: &str, other: &str, start_ms: u64, cause: &str) -> Record {
    let is_caller = uuid.starts_with("caller");
    Record {
        uuid: uuid.into(),
        call: call.into(),
        other_leg: other.into(),
        device: if is_caller { String::new() } else { format!("{uuid}'s phone") },
        carrier: if is_caller { "telco".into() } else { String::new() },
        direction: if is_caller { "inbound" } else { "outbound" }.into(),
        created_at_ms: start_ms,
        answered_at_ms: (cause != "NO_ANSWER").then_some(start_ms + 1),
        ended_at_ms: start_ms + 100,
        hangup_cause: cause.into(),
        ..Record::default()
    }
}

fn outline(legs: Vec<Record>) -> Vec<(String, bool)> {
    let uuids = |call: &Call| call.legs.iter().map(|it| &*it.uuid).collect::<Vec<_>>().join(" ");
    let calls = assemble(legs);
    calls.iter().filter(|call| call.has_caller()).map(|it| (uuids(it), it.is_missed())).collect()
}

#[test]
fn each_history_is_one_call_with_the_conversations_that_were_heard() {
    for Captured { history, talks: heard, records } in captured() {
        let calls = assemble(records);
        let [call] = &calls[..] else { panic!("{history}: {} calls", calls.len()) };
        assert_eq!(talks(call), heard, "{history}");
        assert!(call.missing.is_empty() && !call.is_missed(), "{history}");
        assert!(call.missed_by(&Owners::new()).is_empty(), "{history}");
    }
}

#[test]
fn neither_order_nor_duplicates_nor_other_calls_matter() {
    let all: Vec<_> = captured().into_iter().flat_map(|one| one.records).collect();
    let calls = assemble(all.iter().rev().chain(&all).cloned().collect());
    assert_eq!(calls.len(), captured().len());
    for one in captured() {
        assert!(calls.contains(&assemble(one.records)[0]), "{}", one.history);
    }
}

#[test]
fn the_clock_of_a_second_switch_does_not_matter() {
    let history = "even-remote dial:phone blind:mobile blind:phone";
    let outline = |call: &Call| {
        let mut talks = talks(call);
        talks.sort();
        (call.id().to_owned(), talks)
    };
    for skew_ms in [-60_000, 60_000] {
        let mut legs = legs_of(history);
        for leg in legs.iter_mut().filter(|leg| leg.switch == "fs2") {
            let events = leg.events.iter_mut().map(|event| &mut event.at_ms);
            let times = [&mut leg.created_at_ms, &mut leg.ended_at_ms].into_iter();
            for at_ms in times.chain(&mut leg.answered_at_ms).chain(events) {
                *at_ms = at_ms.saturating_add_signed(skew_ms);
            }
        }
        assert_eq!(outline(&assemble(legs)[0]), outline(&assemble(legs_of(history))[0]));
    }
}

#[test]
fn a_phone_at_another_switch_is_a_party_even_without_the_records_there() {
    let mut legs = legs_of("even-remote in:phone blind:mobile");
    legs.retain(|leg| leg.switch == "fs1");
    let calls = assemble(legs);
    assert!(talks(&calls[0]).concat().contains(&"102".to_owned()) && !calls[0].is_missed());
}

#[test]
fn a_click_to_call_that_reaches_only_an_ivr_is_the_phones_call() {
    let mut legs = legs_of("click:queue");
    legs.retain(|leg| leg.destination_number == "101");
    let first = legs.iter_mut().find(|leg| leg.parent().is_none()).unwrap();
    first.events.clear();
    first.other_leg.clear();
    first.queue.clear();
    let call = &assemble(legs)[0];
    let [phone] = call.parties()[..] else { panic!("{:?}", call.parties()) };
    assert_eq!(phone.party_number(), "101");
    assert!(!call.has_talked(phone) && !call.is_missed());
    assert_eq!(call.outcome(), outcome::Outcome::SelfService);
}

#[test]
fn a_call_whose_parties_still_talk_is_partial_and_not_missed() {
    let mut legs = legs_of("dial:mobile blind:phone");
    let first = legs.iter().position(|leg| !leg.is_outbound()).unwrap();
    let calls = assemble(vec![legs.swap_remove(first)]);
    assert!(calls[0].has_caller() && calls[0].missing.len() == 1 && calls[0].is_connected());
    assert!(!assemble(legs)[0].has_caller());
}

#[test]
fn an_old_call_is_missed_only_if_nobody_answers() {
    let found = outline(vec![
        old("ben", "caller1", "caller1", 30, "NORMAL_CLEARING"),
        old("ada", "caller1", "", 20, "NO_ANSWER"),
        old("caller1", "caller1", "ben", 10, "NORMAL_CLEARING"),
        // A mailbox answers this caller.
        old("caller2", "caller2", "", 40, "NORMAL_CLEARING"),
        old("cleo", "caller2", "", 50, "NO_ANSWER"),
        old("dev", "caller still talks", "", 60, "NO_ANSWER"),
    ]);
    assert_eq!(found, [("caller2 cleo".into(), true), ("caller1 ada ben".into(), false)]);
}

#[test]
fn old_queue_legs_that_name_each_other_are_one_call() {
    for agents_call in ["agent", "caller"] {
        let found = outline(vec![
            old("caller", "agent", "agent", 10, "NORMAL_CLEARING"),
            old("agent", agents_call, "caller", 30, "NORMAL_CLEARING"),
        ]);
        assert_eq!(found, [("caller agent".into(), false)]);
    }
}

#[test]
fn a_uuid_that_is_used_again_begins_another_call() {
    let found = outline(vec![
        old("caller", "caller", "ann", 10, "NORMAL_CLEARING"),
        old("ann", "caller", "caller", 20, "NORMAL_CLEARING"),
        old("caller", "caller", "", 1_000, "NO_ANSWER"),
        old("ben", "caller", "caller", 1_010, "NO_ANSWER"),
    ]);
    assert_eq!(found, [("caller ben".into(), true), ("caller ann".into(), false)]);
}

#[tokio::test]
async fn pages_list_each_call_once_and_any_leg_finds_its_call() {
    let directory = TestDirectory::new("history");
    let all: Vec<_> = captured().into_iter().flat_map(|one| one.records).collect();
    let host = host_at(&directory, all.iter().map(|leg| leg.ended_at_ms).max().unwrap());
    let log = Log::alone(host.clone(), words::of_call);
    let fields = |leg| serde_json::to_value(leg).unwrap().as_object().unwrap().clone();
    log.append_calls(all.iter().map(fields).collect()).await.unwrap();
    let records = Records::new(host, log);
    let mut expected = assemble(all.clone());
    let (history, owners) = (History(&records), Owners::new());
    let search = Search { limit: 1, ..Search::all(None) };
    let mut query =
        Some(Query { search, call: None, user: None, is_missed: false, owners, reach: None });
    let mut listed = Vec::new();
    while let Some(page) = query.take() {
        let found = history.calls(&page).await.unwrap();
        assert!(found.records.len() <= 1);
        listed.extend(found.records.iter().map(|call| (call.id().to_owned(), call.legs.len())));
        query = found.next.map(|next| page.after(next));
    }
    listed.sort();
    expected.sort_by_key(|call| call.id().to_owned());
    let outline = |call: &Call| (call.id().to_owned(), call.legs.len());
    assert_eq!(listed, expected.iter().map(outline).collect::<Vec<_>>());
    for call in &expected {
        for leg in &call.legs {
            let (found, _) = history.call(None, &leg.uuid).await.unwrap();
            assert_eq!(found.as_ref().map(outline), Some(outline(call)));
        }
    }
}
