//! Records of real calls, with nodes that die at any moment.

use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;

use fipple_base::testing::TestDirectory;
use fipple_cluster::net::Locked;
use fipple_control::switch::scripts::SpoolError;
use fipple_protocol::Inert;
use fipple_protocol::peer::Refusal;
use fipple_store::journal::testing::host_at;
use serde_json::Value;
use tokio::time::Instant;

use super::collecting::Collector;
use super::record::source;
use super::script::{Content, uuid_of};
use super::*;

#[cfg(feature = "server")]
mod daily;
mod lists;
mod lost;
mod nodes;
mod real_switch;

const TRANSFERRED_CALLER: &str = "0c35788b-c195-4cf4-ba0d-c4873bb0f06b";
const TRANSFERRING_PHONE: &str = "faf73046-0e8b-48bc-be44-958cf88232b4";
const CANCELED_PHONE: &str = "093eb9c9-5918-4fe9-91db-d3934013bfa1";
const UNANSWERED_CALLER: &str = "6d11b0e2-a0b2-40c6-a2c5-d72bd6f0bc40";
const ACCOUNT: &str = "5e0c8d3a7b1f4e2d9a6c0b8f7e5d4c3b";

/// What a real switch has written: see the README.md there.
const FILES: [(&str, &str); 4] = [
    (
        TRANSFERRED_CALLER,
        include_str!("../../../../../../tests/fixtures/freeswitch/records/transferred_caller.json"),
    ),
    (
        TRANSFERRING_PHONE,
        include_str!("../../../../../../tests/fixtures/freeswitch/records/transferring_phone.json"),
    ),
    (
        CANCELED_PHONE,
        include_str!("../../../../../../tests/fixtures/freeswitch/records/canceled_phone.json"),
    ),
    (
        UNANSWERED_CALLER,
        include_str!("../../../../../../tests/fixtures/freeswitch/records/unanswered_caller.json"),
    ),
];

/// Some minutes after these calls.
const NOW_MS: u64 = 1_797_764_400_000;

fn records_on(host: &Host) -> Records {
    Records::new(host.clone(), Log::alone(host.clone(), words::of_call))
}

/// The legs whose end was announced to their accounts.
#[derive(Default)]
struct Announced(Mutex<Vec<String>>);

#[async_trait]
impl Numbers for Announced {
    async fn account_for(&self, _: &str, _: &str) -> Result<Option<String>, Error> {
        Ok(None)
    }

    async fn user_of(&self, _: &str, _: &str) -> Option<String> {
        None
    }

    async fn ended(&self, legs: Vec<Ended>) -> Result<(), Error> {
        self.0.locked().extend(legs.into_iter().map(|leg| leg.uuid));
        Ok(())
    }

    async fn rated(&self, _: &[Record]) -> Result<(), Error> {
        Ok(())
    }
}

/// The files on a switch, handed over as `fipple_records.lua` does it.
#[derive(Default)]
struct Switch(Mutex<BTreeMap<String, String>>);

impl Switch {
    fn with(files: &[(&str, &str)]) -> Self {
        let named =
            |(uuid, content): &(&str, &str)| (format!("{uuid}.cdr.json"), (*content).to_owned());
        Self(Mutex::new(files.iter().map(named).collect()))
    }

    async fn api(&self, command: &str) -> Result<String, Refusal> {
        // A real one answers later.
        tokio::task::yield_now().await;
        let words: Vec<_> = command.split(' ').collect();
        let mut files = self.0.locked();
        let answer = match words[2] {
            "list" => files.keys().map(|name| format!("{name}\n")).collect(),
            "read" => {
                let line = |name: &&str| match files.get(*name) {
                    None => format!("{name} gone\n"),
                    Some(text) if text.ends_with('\n') => {
                        format!("{name} whole {}\n", text.trim_end())
                    }
                    Some(text) => format!("{name} part {text}\n"),
                };
                words[3..].iter().map(line).collect()
            }
            "delete" => {
                words[3..].iter().for_each(|name| drop(files.remove(*name)));
                String::new()
            }
            "pending" => "recovered\n".to_owned(),
            other => panic!("{other}"),
        };
        Ok(format!("+OK\n{answer}"))
    }
}

async fn collect(records: &Records, switch: &Switch) -> Result<bool, SpoolError> {
    let api = |command: Inert| async move { switch.api(&command).await };
    Collector { records, switch: "fs1", api, unfinished: BTreeMap::new() }.collect_once().await
}

fn everything() -> Search {
    Search::all(None)
}

async fn uuids(records: &Records, search: Search) -> Vec<String> {
    let page = records.page(search).await.unwrap();
    page.records.into_iter().map(|record| record.uuid).collect()
}

/// Runs something until it has done so many steps, and ends it there.
async fn killed_after<T>(steps: usize, work: impl Future<Output = T>) -> Option<T> {
    let (mut work, mut left) = (pin!(work), steps);
    poll_fn(|context| {
        if left == 0 {
            return Poll::Ready(None);
        }
        left -= 1;
        work.as_mut().poll(context).map(Some)
    })
    .await
}

#[tokio::test]
async fn records_say_what_happened_to_each_leg() {
    let directory = TestDirectory::new("records");
    let records = records_on(&host_at(&directory, NOW_MS));
    collect(&records, &Switch::with(&FILES)).await.unwrap();
    let page = records.page(everything()).await.unwrap();
    assert_eq!((page.records.len(), page.next), (4, None));
    let of = |uuid| page.records.iter().find(|record| record.uuid == uuid).unwrap();

    let caller = of(TRANSFERRED_CALLER);
    assert_eq!((caller.account.as_str(), caller.device.as_str()), (ACCOUNT, "desk1000"));
    assert_eq!((caller.switch.as_str(), caller.direction.as_str()), ("fs1", "inbound"));
    assert_eq!(
        (caller.call.as_str(), caller.other_leg.as_str()),
        (TRANSFERRED_CALLER, TRANSFERRING_PHONE)
    );
    // Not 9196, to which it was transferred.
    assert_eq!(
        (caller.caller_id_number.as_str(), caller.destination_number.as_str()),
        ("1000", "771001")
    );
    let times = (caller.created_at_ms, caller.answered_at_ms, caller.ended_at_ms);
    assert_eq!(times, (1_797_764_131_605, Some(1_797_764_135_125), 1_797_764_145_125));
    let seconds = (caller.ringing_seconds, caller.billing_seconds, caller.duration_seconds);
    assert_eq!(seconds, (4, 10, 14));
    assert_eq!(
        (caller.hangup_cause.as_str(), caller.disposition.as_str()),
        ("NORMAL_CLEARING", "answered")
    );
    assert_eq!(caller.source, source::SWITCH);
    assert_eq!((caller.hung_up_by.as_str(), caller.sound()), ("caller", Some("clear")));
    assert_eq!(
        (caller.lost_percent, caller.jitter_ms, caller.mos),
        (Some(0.0), Some(13), Some(4.5))
    );

    let phone = of(TRANSFERRING_PHONE);
    assert_eq!((phone.call.as_str(), phone.direction.as_str()), (TRANSFERRED_CALLER, "outbound"));
    assert_eq!(
        (phone.callee_id_number.as_str(), phone.destination_number.as_str()),
        ("1001", "771001")
    );
    assert_eq!(phone.caller_id_name, "Extension 1000");
    // The switch has changed `call_uuid`. It says who called, even if the dialplan does not.
    let file = FILES[1].1.replace("\"fipple_call\"", "\"other\"");
    assert_eq!(
        cdr::read(TRANSFERRING_PHONE, &cdr::parse(&file), "fs1", NOW_MS).call,
        TRANSFERRED_CALLER
    );

    let canceled = of(CANCELED_PHONE);
    assert_eq!((canceled.disposition.as_str(), canceled.answered_at_ms), ("canceled", None));
    assert_eq!((canceled.billing_seconds, canceled.other_leg.is_empty()), (0, false));
    assert_eq!((canceled.hung_up_by.as_str(), canceled.mos), ("caller", None));
    assert_eq!(of(UNANSWERED_CALLER).disposition, "no_answer");
    assert_eq!(of(UNANSWERED_CALLER).hung_up_by, "system");
}

#[tokio::test]
async fn each_leg_has_one_record_wherever_the_node_dies() {
    for steps in 0..24 {
        let directory = TestDirectory::new("records-death");
        let (host, switch) = (host_at(&directory, NOW_MS), Switch::with(&FILES));
        let is_done = killed_after(steps, collect(&records_on(&host), &switch)).await.is_some();
        // The next node finds the disk and the switch as they are.
        let records = records_on(&host);
        collect(&records, &switch).await.unwrap();
        let found = uuids(&records, everything()).await;
        assert_eq!(found.len(), 4, "{steps}");
        assert_eq!(found.into_iter().collect::<BTreeSet<_>>().len(), 4, "{steps}");
        assert!(switch.0.locked().is_empty());
        if is_done {
            return;
        }
    }
    panic!("the collection does not end");
}

#[tokio::test]
async fn a_uuid_that_is_used_again_gets_another_record() {
    let directory = TestDirectory::new("records-reuse");
    let records = records_on(&host_at(&directory, NOW_MS));
    let later = FILES[0].1.replace("17977641", "17977642");
    for content in [FILES[0].1, FILES[0].1, &later, &later] {
        collect(&records, &Switch::with(&[(TRANSFERRED_CALLER, content)])).await.unwrap();
    }
    assert_eq!(uuids(&records, everything()).await.len(), 2);
}

#[tokio::test]
async fn a_file_that_was_cut_off_still_makes_a_record() {
    let directory = TestDirectory::new("records-damaged");
    let records = records_on(&host_at(&directory, NOW_MS));
    let content = FILES[0].1.trim_end();
    let files = [(TRANSFERRED_CALLER, &content[..content.len() - 900]), (CANCELED_PHONE, "")];
    let switch = Switch::with(&files);
    // The switch may still be writing.
    collect(&records, &switch).await.unwrap();
    assert!(uuids(&records, everything()).await.is_empty());
    let long_ago = Instant::now().checked_sub(std::time::Duration::from_secs(61)).unwrap();
    let unfinished = switch.0.locked().keys().map(|name| (name.clone(), long_ago)).collect();
    let api = |command: Inert| {
        let switch = &switch;
        async move { switch.api(&command).await }
    };
    let mut collector = Collector { records: &records, switch: "fs1", api, unfinished };
    collector.collect_once().await.unwrap();
    let page = records.page(everything()).await.unwrap();
    let of = |uuid| page.records.iter().find(|record| record.uuid == uuid).unwrap();
    let caller = of(TRANSFERRED_CALLER);
    assert_eq!((caller.source.as_str(), caller.billing_seconds), (source::DAMAGED, 10));
    assert_eq!(of(CANCELED_PHONE).ended_at_ms, NOW_MS);
    assert!(switch.0.locked().is_empty());
    // Wherever the file ends, there is a record, and nothing breaks.
    for end in (0..content.len()).step_by(37) {
        let record = cdr::read("x", &cdr::parse(&content[..end]), "fs1", NOW_MS);
        assert!(record.uuid == "x" && record.created_at_ms <= record.ended_at_ms, "{end}");
    }
}

#[test]
fn hostile_values_stay_values() {
    fn poison(value: &mut Value, with: &Value) {
        match value {
            Value::Object(fields) => fields.values_mut().for_each(|value| poison(value, with)),
            Value::Array(values) => values.iter_mut().for_each(|value| poison(value, with)),
            other => *other = with.clone(),
        }
    }
    let texts = [
        "\n{\"account\":\"x\"}\n",
        "\",\"account\":\"x",
        "-1",
        "99999999999999999999",
        "\u{202e}\0",
    ];
    let others =
        [Value::Null, Value::from(-1), Value::from(vec![1]), Value::from("x".repeat(10_000))];
    for with in texts.into_iter().map(Value::from).chain(others) {
        let mut cdr: Value = serde_json::from_str(FILES[0].1).unwrap();
        poison(&mut cdr, &with);
        let record = cdr::read("a\nb", &cdr::parse(&cdr.to_string()), "fs1", NOW_MS);
        let line = Value::Object(record.fields()).to_string();
        assert!(!line.contains('\n') && line.len() < 10_000);
        assert_eq!(Record::read(&line), Some(record));
        let mark = "\"account\":\"x\"";
        assert!(!line.contains(mark), "{line}");
    }
    // Not even a name can be a command.
    assert_eq!(script::file("a;b whole {}"), None);
    assert!(matches!(script::file("a.cdr.json part x y"), Some((_, Content::Part("x y")))));
    assert_eq!(uuid_of("a%0Ab.cdr.json"), "a\nb");
}

#[tokio::test]
async fn a_wrong_clock_on_the_switch_hides_no_record() {
    let directory = TestDirectory::new("records-clock");
    let records = records_on(&host_at(&directory, NOW_MS));
    // 1970 and 2051.
    let files =
        [FILES[0].1.replace("17977641", "00077641"), FILES[1].1.replace("17977641", "25577641")];
    let files = [(TRANSFERRED_CALLER, files[0].as_str()), (TRANSFERRING_PHONE, files[1].as_str())];
    collect(&records, &Switch::with(&files)).await.unwrap();
    let page = records.page(everything()).await.unwrap();
    assert_eq!(page.records.len(), 2);
    for record in page.records {
        assert_eq!(record.ended_at_ms, NOW_MS);
        assert!(record.duration_seconds < 15 && NOW_MS - record.created_at_ms < 15_000);
    }
}
