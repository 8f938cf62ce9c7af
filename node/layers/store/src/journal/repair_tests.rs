//! Members come and go, and files are damaged.

use fipple_base::testing::TestDirectory;
use serde_json::{Map, json};

use super::testing::{Wires, host_at, id};
use super::*;

const NOW_MS: u64 = 1_797_764_400_000;

#[derive(Default)]
struct Site {
    wires: Arc<Wires>,
    directories: Vec<TestDirectory>,
}

impl Site {
    fn join(&mut self, number: u8) -> Log {
        let directory = TestDirectory::new(&format!("repair-{number}"));
        let log = self.wires.join(host_at(&directory, NOW_MS), number, |_| Vec::new());
        self.directories.push(directory);
        log
    }
}

async fn write_cdrs(log: &Log, count: usize) {
    let cdr = |number| {
        let uuid = format!("leg-{number}");
        let cdr = json!({ "uuid": uuid, "created_at_ms": NOW_MS, "ended_at_ms": NOW_MS });
        cdr.as_object().unwrap().clone()
    };
    log.append_calls((0..count).map(cdr).collect()).await.unwrap();
}

async fn cdrs(log: &Log) -> usize {
    log.own_count(Search::all(None)).await
}

#[tokio::test]
async fn a_lost_copy_goes_to_another_zone_and_to_no_full_disk() {
    let mut site = Site::default();
    let [first, second] = [1, 2].map(|number| site.join(number));
    write_cdrs(&first, 10).await;
    let [near, full, far] = [3, 4, 5].map(|number| site.join(number));
    [1, 4, 5].into_iter().for_each(|number| site.wires.move_to(number, "east"));
    site.wires.fill_disk(4);
    second.look_after().await;
    site.wires.kill(1);
    second.look_after().await;
    assert_eq!(cdrs(&far).await, 0, "it may only be restarting");
    site.wires.remove(1);
    second.look_after().await;
    assert_eq!([cdrs(&near).await, cdrs(&full).await, cdrs(&far).await], [0, 0, 10]);
}

#[tokio::test]
async fn a_handover_leaves_copies_in_two_zones() {
    let mut site = Site::default();
    let [leaving, next, near, far] = [1, 2, 3, 4].map(|number| site.join(number));
    write_cdrs(&leaving, 10).await;
    [1, 4].into_iter().for_each(|number| site.wires.move_to(number, "east"));
    assert_eq!(leaving.hand_over_all(&|_, _| ()).await.unwrap().total(), 0);
    assert_eq!([cdrs(&next).await, cdrs(&near).await, cdrs(&far).await], [10, 0, 10]);
    (2..=4).for_each(|number| site.wires.kill(number));
    assert_eq!(leaving.hand_over_all(&|_, _| ()).await.unwrap().cdrs, 10);
}

#[tokio::test]
async fn an_edges_records_reach_two_full_members_and_are_missed_while_it_is_down() {
    let mut site = Site::default();
    site.wires.make_edge(1);
    let logs = [1, 2, 3].map(|number| site.join(number));
    write_cdrs(&logs[0], 10).await;
    for log in &logs {
        log.look_after().await;
        assert_eq!(cdrs(log).await, 10);
    }
    site.wires.kill(1);
    assert_eq!(logs[1].page(Search::all(None)).await.unwrap().unanswered, [id(1)]);
    let before = Key { at_ms: NOW_MS - 3_600_000, id: String::new() };
    let earlier = logs[1].page(Search { before, ..Search::all(None) }).await.unwrap();
    assert!(earlier.unanswered.is_empty());
}

#[tokio::test]
async fn a_full_member_that_is_down_is_missed_if_its_whole_zone_is() {
    let mut site = Site::default();
    let logs = [1, 2, 3].map(|number| site.join(number));
    for log in &logs {
        log.look_after().await;
    }
    site.wires.move_to(1, "east");
    site.wires.kill(1);
    assert_eq!(logs[1].page(Search::all(None)).await.unwrap().unanswered, [id(1)]);
    site.wires.move_to(3, "east");
    assert_eq!(logs[1].page(Search::all(None)).await.unwrap().unanswered, []);
}

#[tokio::test]
async fn lines_that_were_overwritten_are_restored() {
    let mut site = Site::default();
    let [first, second] = [1, 2].map(|number| site.join(number));
    write_cdrs(&first, 10).await;
    first.look_after().await;
    second.look_after().await;
    let file = Series::Calls.lines(calendar::day_of(NOW_MS));
    second.inner.host.disk.open_storage(&file).unwrap().write(200, &[0; 300]).unwrap();
    assert!(cdrs(&second).await < 10);
    // The next scrub is due.
    *second.inner.repair.lock().await = repair::Repair::default();
    second.look_after().await;
    first.look_after().await;
    assert_eq!(cdrs(&second).await, 10);
}

#[tokio::test]
async fn one_member_sends_all_orphans_in_order_wherever_their_copies_are() {
    let mut site = Site::default();
    let logs = [1, 2, 3].map(|number| site.join(number));
    for number in 1..=6 {
        let mut entry = Entry::new("acme", Kind::Event, number.to_string(), NOW_MS, Map::new());
        (entry.node, entry.number) = (id(9).to_string(), number);
        logs[number as usize % 3].store(Series::Queue, vec![entry.fields()]).await.unwrap();
    }
    let mut sent = Vec::new();
    for log in &logs {
        log.find_orphans().await.unwrap();
        let after = [(id(9).to_string(), 1)].into();
        sent.extend(log.pending("acme", &after, 4).await.unwrap().iter().map(|it| it.number));
    }
    assert_eq!(sent, [2, 3, 4, 5]);
}
