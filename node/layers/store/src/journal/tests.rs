//! Entries, what is to be sent, and nodes that die.

use fipple_base::testing::TestDirectory;
use fipple_cluster::net::Locked;
use serde_json::{Map, json};

use super::testing::{Wires, host_at, id};
use super::*;

const NOW_MS: u64 = 1_797_764_400_000;

fn no_words(_: &str) -> Vec<String> {
    Vec::new()
}

fn entry(kind: Kind, id: &str) -> Entry {
    let mut entry = Entry::new("acme", kind, id, NOW_MS, Map::new());
    entry.content.insert("text".into(), id.into());
    entry
}

fn changes() -> Search {
    Search { kind: Some("change".into()), ..Search::all(Some("acme".into())) }
}

fn ids(entries: impl IntoIterator<Item = Entry>) -> Vec<String> {
    entries.into_iter().map(|entry| entry.id).collect()
}

#[tokio::test]
async fn an_entry_is_stored_once_and_the_latest_revision_counts() {
    let directories = ["one", "two"].map(TestDirectory::new);
    let wires = Arc::new(Wires::default());
    let [first, second] = [0, 1]
        .map(|index| wires.join(host_at(&directories[index], NOW_MS), index as u8 + 1, no_words));
    let mut state = entry(Kind::Change, "state");
    first.append(&[state.clone(), entry(Kind::Change, "other")]).await.unwrap();
    first.append(&[state.clone()]).await.unwrap();
    state.revision = 1;
    state.content.insert("text".into(), "new".into());
    first.append(&[state]).await.unwrap();
    for log in [&first, &second] {
        let page = log.page(changes()).await.unwrap();
        assert_eq!(ids(page.entries()), ["state", "other"]);
        let latest = log.get("acme", Kind::Change, "state").await.unwrap();
        let PeerResult::Found(latest) = latest else { panic!("{latest:?}") };
        assert_eq!((latest.revision, &latest.content["text"]), (1, &json!("new")));
        assert_eq!(log.get("other", Kind::Change, "state").await.unwrap(), PeerResult::Absent);
        assert!(log.page(Search::all(None)).await.unwrap().lines.is_empty());
    }
    wires.kill(1);
    assert_eq!(ids(second.page(changes()).await.unwrap().entries()), ["state", "other"]);
}

#[tokio::test]
async fn an_entry_is_not_absent_while_a_running_member_does_not_answer() {
    let directories = ["one", "two"].map(TestDirectory::new);
    let wires = Arc::new(Wires::default());
    let holder = wires.join(host_at(&directories[0], NOW_MS), 1, no_words);
    holder.append(&[entry(Kind::Change, "single")]).await.unwrap();
    let asker = wires.join(host_at(&directories[1], NOW_MS), 2, no_words);
    asker.append(&[entry(Kind::Change, "own")]).await.unwrap();
    let get = async |id| asker.get("acme", Kind::Change, id).await.unwrap();
    assert!(get("single").await.is_found());
    assert_eq!(get("none").await, PeerResult::Absent);
    wires.make_unreachable(1);
    assert_eq!(get("single").await, PeerResult::Unknown);
    assert!(get("own").await.is_found());
}

#[tokio::test]
async fn a_member_that_has_timed_out_is_asked_again_once_its_path_works() {
    let directories = ["one", "two"].map(TestDirectory::new);
    let wires = Arc::new(Wires::default());
    let _other = wires.join(host_at(&directories[0], NOW_MS), 1, no_words);
    let asker = wires.join(host_at(&directories[1], NOW_MS), 2, no_words);
    let is_whole = async || asker.page(changes()).await.unwrap().unanswered.is_empty();
    wires.lossy.locked().insert(id(1));
    asker.inner.rpc.set_timeout(Duration::from_millis(10));
    assert!(!is_whole().await && !is_whole().await && asker.inner.rpc.is_silent(id(1)));
    wires.lossy.locked().clear();
    // On a busy machine, one answer may take too long.
    assert!(is_whole().await || is_whole().await || is_whole().await);
}

#[tokio::test]
async fn what_is_to_be_sent_survives_its_sender_and_a_restart_of_all_nodes() {
    let directories = ["one", "two", "three"].map(TestDirectory::new);
    let wires = Arc::new(Wires::default());
    let join = |number: u8| {
        wires.join(host_at(&directories[usize::from(number) - 1], NOW_MS), number, no_words)
    };
    let mut logs = [1, 2, 3].map(join);
    let events: Vec<_> =
        (0..100).map(|number| entry(Kind::Event, &format!("{number:03}"))).collect();
    for (index, event) in events.iter().enumerate() {
        logs[index % 3].send(std::slice::from_ref(event)).await.unwrap();
    }
    let pending = |log: &Log| {
        let log = log.clone();
        async move { ids(log.pending("acme", &Position::new(), 200).await.unwrap()) }
    };
    let sender = logs.iter().position(|log| log.is_sender("acme")).unwrap();
    assert_eq!(pending(&logs[sender]).await, ids(events.clone()));
    for other in (0..3).filter(|other| *other != sender) {
        assert!(pending(&logs[other]).await.is_empty());
    }
    // The first 40 have been sent.
    let settled = logs[sender].pending("acme", &Position::new(), 40).await.unwrap();
    let last = settled.last().unwrap();
    let position = Position::from([(last.node.clone(), last.number)]);
    let progress = Progress { position, at_ms: NOW_MS, ..Progress::default() };
    logs[sender].settle(vec![("acme/hook".into(), progress)]).await.unwrap();
    wires.kill(sender as u8 + 1);
    let next = (0..3).find(|other| *other != sender && logs[*other].is_sender("acme")).unwrap();
    logs[next].find_orphans().await.unwrap();
    let position = logs[next].progress("acme/hook").await.unwrap().unwrap().position;
    let rest = logs[next].pending("acme", &position, 200).await.unwrap();
    assert_eq!(ids(rest), ids(events[40..].to_vec()));
    // All start again.
    (1..=3).for_each(|number| wires.kill(number));
    logs = [1, 2, 3].map(join);
    assert_eq!(logs[sender].all_waiting().await.unwrap(), BTreeSet::from(["acme".to_owned()]));
    let position = logs[sender].progress("acme/hook").await.unwrap().unwrap().position;
    let rest = logs[sender].pending("acme", &position, 200).await.unwrap();
    assert_eq!(ids(rest), ids(events[40..].to_vec()));
}

#[tokio::test]
async fn nodes_of_an_older_release_are_not_asked_for_what_they_do_not_know() {
    let directories = ["new", "old"].map(TestDirectory::new);
    let wires = Arc::new(Wires::default());
    let new = wires.join(host_at(&directories[0], NOW_MS), 1, no_words);
    let old = wires.join(host_at(&directories[1], NOW_MS), 2, no_words);
    wires.make_old(2);
    new.append(&[entry(Kind::Change, "a")]).await.unwrap();
    new.send(&[entry(Kind::Event, "b")]).await.unwrap();
    assert_eq!(old.own_count(changes()).await, 0);
    assert!(new.is_sender("acme"));
    // After its upgrade it gets copies.
    let wires_upgraded = Arc::new(Wires::default());
    drop(new);
    let new = wires_upgraded.join(host_at(&directories[0], NOW_MS), 1, no_words);
    let old = wires_upgraded.join(host_at(&directories[1], NOW_MS), 2, no_words);
    new.look_after().await;
    assert_eq!(old.own_count(changes()).await, 1);
}

#[tokio::test]
async fn an_index_that_is_damaged_or_lags_behind_hides_nothing() {
    let directory = TestDirectory::new("index-damage");
    let host = host_at(&directory, NOW_MS);
    let log = Log::alone(host.clone(), no_words);
    let all: Vec<_> = (0..300).map(|number| entry(Kind::Change, &format!("{number:03}"))).collect();
    // Without an index, as older releases have left it.
    log.append(&all[..200]).await.unwrap();
    drop(log);
    let log = Log::alone(host.clone(), no_words);
    log.keep_indexes();
    log.append(&all[200..]).await.unwrap();
    let found = ids(log.page(changes()).await.unwrap().entries());
    assert_eq!(found.len(), 300);
    drop(log);
    let file = Series::Log.index(calendar::day_of(NOW_MS));
    let storage = host.disk.open_storage(&file).unwrap();
    for place in (0..storage.len().unwrap()).step_by(64) {
        storage.write(place, &[0xff; 16]).unwrap();
    }
    drop(storage);
    let log = Log::alone(host, no_words);
    log.keep_indexes();
    assert_eq!(ids(log.page(changes()).await.unwrap().entries()), found);
    // It is rebuilt.
    log.append(&[entry(Kind::Change, "last")]).await.unwrap();
    assert_eq!(log.page(changes()).await.unwrap().lines.len(), 301);
}

#[tokio::test]
async fn searching_many_days_writes_to_no_index() {
    let directory = TestDirectory::new("index-reading");
    let host = host_at(&directory, NOW_MS);
    let log = Log::alone(host.clone(), no_words);
    log.keep_indexes();
    let times = (0..20).map(|days| NOW_MS - days * 86_400_000);
    let of_time = |at_ms: u64| Entry { at_ms, ..entry(Kind::Change, &at_ms.to_string()) };
    log.append(&times.clone().map(of_time).collect::<Vec<_>>()).await.unwrap();
    let bytes = |at_ms| host.disk.read(&Series::Log.index(calendar::day_of(at_ms))).unwrap();
    let search = async || {
        assert_eq!(log.page(changes()).await.unwrap().lines.len(), 20);
        times.clone().map(bytes).collect::<Vec<_>>()
    };
    // The first search closes those that were open for writing.
    assert!(search().await == search().await);
}

#[tokio::test]
async fn a_search_that_spares_edges_finds_the_copies_of_their_entries() {
    let directories = ["edge", "full"].map(TestDirectory::new);
    let wires = Arc::new(Wires::default());
    wires.make_edge(1);
    let edge = wires.join(host_at(&directories[0], NOW_MS), 1, no_words);
    edge.append(&[entry(Kind::Change, "alone")]).await.unwrap();
    let full = wires.join(host_at(&directories[1], NOW_MS), 2, no_words);
    let found = async |spares_edges| {
        ids(full.page(Search { spares_edges, ..changes() }).await.unwrap().entries())
    };
    assert_eq!(found(false).await, ["alone"]);
    assert_eq!(found(true).await, [""; 0], "the edge is not asked");
    edge.look_after().await;
    assert_eq!(found(true).await, ["alone"]);
}

#[tokio::test]
async fn an_edge_drops_a_past_day_once_a_full_member_has_it() {
    let directories = ["edge", "full"].map(TestDirectory::new);
    let wires = Arc::new(Wires::default());
    wires.make_edge(1);
    let edge = wires.join(host_at(&directories[0], NOW_MS), 1, no_words);
    edge.append(&[entry(Kind::Change, "alone")]).await.unwrap();
    let day = edge.own_days().await.unwrap()[0].day;
    let days_left = async |before| {
        edge.drop_copied_days(before).await.unwrap();
        edge.own_days().await.unwrap().len()
    };
    assert_eq!(days_left(day + 1).await, 1, "nobody else has it");
    let full = wires.join(host_at(&directories[1], NOW_MS), 2, no_words);
    edge.look_after().await;
    assert_eq!(days_left(day).await, 1, "the day has not ended");
    assert_eq!(days_left(day + 1).await, 0);
    assert_eq!(full.own_count(changes()).await, 1);
}
