//! A disk changes a few bits, and what it returns still parses.

use std::time::Duration;

use fipple_base::testing::TestDirectory;
use serde_json::{Map, json};

use super::head::Head;
use super::testing::{Wires, host_at};
use super::*;

const NOW_MS: u64 = 1_797_764_400_000;

/// Two full members.
struct Site {
    wires: Arc<Wires>,
    directories: [TestDirectory; 2],
}

impl Site {
    fn new(name: &str) -> Self {
        let directories = [1, 2].map(|number| TestDirectory::new(&format!("{name}-{number}")));
        Self { wires: Arc::default(), directories }
    }

    fn start(&self, number: u8) -> Log {
        let host = host_at(&self.directories[usize::from(number) - 1], NOW_MS);
        self.wires.join(host, number, |_| Vec::new())
    }

    /// Replaces a text wherever a member's file has it.
    fn damage(&self, number: u8, name: &str, old: &str, new: &str) {
        let disk = self.directories[usize::from(number) - 1].host().disk;
        let bytes = disk.read(name).unwrap().unwrap();
        let file = disk.open_storage(name).unwrap();
        let places: Vec<_> =
            (0..bytes.len()).filter(|place| bytes[*place..].starts_with(old.as_bytes())).collect();
        assert!(!places.is_empty(), "{name} lacks {old}");
        for place in places {
            file.write(place as u64, new.as_bytes()).unwrap();
        }
    }
}

fn today(series: Series) -> String {
    series.lines(day_of(NOW_MS))
}

fn entries(kind: Kind) -> [Entry; 3] {
    ["text-1", "text-2", "text-3"].map(|id| Entry::new("acme", kind, id, NOW_MS, Map::new()))
}

fn texts() -> Search {
    Search { kind: Some("sms".into()), ..Search::all(Some("acme".into())) }
}

async fn own_ids(log: &Log, search: Search) -> Vec<String> {
    let lines = log.find(search).await.unwrap().lines;
    lines.iter().rev().map(|line| Head::read(line).unwrap().key.id).collect()
}

/// Lets a minute pass for the timers. The log's thread needs a clock that runs.
async fn wait_a_minute() {
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(60)).await;
    tokio::time::resume();
}

#[tokio::test]
async fn a_line_with_a_changed_id_is_never_listed_and_comes_back_from_its_copy() {
    let site = Site::new("changed-id");
    let [first, second] = [1, 2].map(|number| site.start(number));
    first.append(&entries(Kind::Sms)).await.unwrap();
    first.look_after().await;
    second.look_after().await;
    site.damage(1, &today(Series::Log), "text-2", "text-6");
    let listed: Vec<_> = first.page(texts()).await.unwrap().entries().map(|one| one.id).collect();
    assert_eq!(listed, ["text-3", "text-2", "text-1"]);
    assert_eq!(own_ids(&first, texts()).await, ["text-1", "text-3"]);
    second.look_after().await;
    assert_eq!(own_ids(&first, texts()).await, ["text-1", "text-2", "text-3"]);

    // The damaged line is still in the file, and must not start one repair after another.
    first.look_after().await;
    let repaired = first.own_inventory().await.unwrap();
    wait_a_minute().await;
    first.look_after().await;
    second.look_after().await;
    own_ids(&first, texts()).await;
    assert_eq!(first.own_inventory().await.unwrap(), repaired);
}

#[tokio::test]
async fn a_copy_that_nobody_reads_is_repaired_even_if_it_was_damaged_before_its_first_check() {
    let site = Site::new("unread-copy");
    let [first, second] = [1, 2].map(|number| site.start(number));
    let cdr = json!({ "uuid": "leg", "ended_at_ms": NOW_MS, "price": 1250 });
    first.append_calls(vec![cdr.as_object().unwrap().clone()]).await.unwrap();
    first.look_after().await;
    for _ in 0..2 {
        site.damage(2, &today(Series::Calls), "\"price\":1250", "\"price\":9250");
        second.look_after().await;
        first.look_after().await;
        let lines = second.find(Search::all(None)).await.unwrap().lines;
        assert!(matches!(&lines[..], [line] if line.contains("\"price\":1250")), "{lines:?}");
        wait_a_minute().await;
    }
}

#[tokio::test]
async fn an_event_whose_line_is_damaged_is_sent_in_its_turn() {
    let site = Site::new("damaged-event");
    let logs = [1, 2].map(|number| site.start(number));
    let index = logs.iter().position(|log| log.is_sender("acme")).unwrap();
    let (sender, other) = (&logs[index], &logs[1 - index]);
    sender.send(&entries(Kind::Event)).await.unwrap();
    site.damage(index as u8 + 1, &today(Series::Queue), "text-2", "text-6");
    assert!(!sender.holds_back());
    assert!(sender.pending("acme", &Position::new(), 9).await.is_err());
    assert!(sender.holds_back());
    other.look_after().await;
    wait_a_minute().await;
    assert!(!sender.holds_back());
    let pending = sender.pending("acme", &Position::new(), 9).await.unwrap();
    let ids: Vec<_> = pending.iter().map(|entry| entry.id.as_str()).collect();
    assert_eq!(ids, ["text-1", "text-2", "text-3"]);
}

#[tokio::test]
async fn an_index_with_a_changed_word_is_rebuilt() {
    let site = Site::new("changed-word");
    site.start(1).append(&entries(Kind::Sms)).await.unwrap();
    site.wires.kill(1);
    site.damage(1, &Series::Log.index(day_of(NOW_MS)), "itext-3", "itext-7");
    let log = site.start(1);
    log.look_after().await;
    assert!(log.get("acme", Kind::Sms, "text-3").await.unwrap().is_found());
}

#[tokio::test]
async fn a_listing_with_a_changed_day_hides_no_entry() {
    let site = Site::new("changed-listing");
    site.start(1).append(&entries(Kind::Sms)).await.unwrap();
    site.wires.kill(1);
    let disk = site.directories[0].host().disk;
    let name = Series::Log.listing();
    let listing = String::from_utf8(disk.read(&name).unwrap().unwrap()).unwrap();
    let day = day_of(NOW_MS);
    let changed = listing.replace(&day.to_string(), &(day ^ 1).to_string());
    disk.replace(&name, changed.as_bytes()).unwrap();
    assert_eq!(own_ids(&site.start(1), texts()).await.len(), 3);
}

#[tokio::test]
async fn a_purge_sees_a_damaged_line_and_deletes_it() {
    let site = Site::new("purged-damage");
    let log = site.start(1);
    log.append(&entries(Kind::Sms)).await.unwrap();
    site.damage(1, &today(Series::Log), "text-2", "text-6");
    let day = log.own_days().await.unwrap().remove(0);
    assert_eq!(log.own_lines(&day, 0).await.unwrap().0[1], "");
    log.rewrite(&day, Box::new(|line| Some(line.to_owned()))).await.unwrap();
    let file = log.inner.host.disk.read(&day.name).unwrap().unwrap();
    assert_eq!(String::from_utf8(file).unwrap().lines().count(), 2);
    assert_eq!(own_ids(&log, texts()).await, ["text-1", "text-3"]);
}
