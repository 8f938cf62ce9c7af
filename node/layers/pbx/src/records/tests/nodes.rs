//! Several nodes.

use fipple_store::journal::testing::Wires;

use super::lists::made_up;
use super::*;

pub(super) fn join(wires: &Arc<Wires>, directory: &TestDirectory, number: u8) -> Records {
    let host = host_at(directory, NOW_MS);
    let log = wires.join(host.clone(), number, words::of_call);
    Records::new(host, log)
}

#[tokio::test]
async fn two_nodes_have_copies_and_lists_show_them_once() {
    let directories = ["one", "two", "three"].map(TestDirectory::new);
    let wires = Arc::new(Wires::default());
    let first = join(&wires, &directories[0], 1);
    // Nobody else is there yet.
    collect(&first, &Switch::with(&FILES[..2])).await.unwrap();
    let second = join(&wires, &directories[1], 2);
    collect(&first, &Switch::with(&FILES[2..])).await.unwrap();
    assert_eq!(uuids(&second, everything()).await.len(), 4);
    let alone = |records: &Records| {
        let records = records.clone();
        async move { records.inner.log.own_count(everything()).await }
    };
    assert_eq!((alone(&first).await, alone(&second).await), (4, 2));
    // Upkeep makes up for what had no copy.
    first.inner.log.look_after().await;
    assert_eq!(alone(&second).await, 4);
    // A third node collects what the first one could not delete.
    let third = join(&wires, &directories[2], 3);
    collect(&third, &Switch::with(&FILES)).await.unwrap();
    for records in [&first, &second, &third] {
        assert_eq!(uuids(records, everything()).await.len(), 4);
    }
    wires.kill(1);
    wires.kill(3);
    assert_eq!(uuids(&second, everything()).await.len(), 4);
}

#[tokio::test]
async fn new_records_can_be_followed() {
    let directories = ["here", "there"].map(TestDirectory::new);
    let wires = Arc::new(Wires::default());
    let (first, second) = (join(&wires, &directories[0], 1), join(&wires, &directories[1], 2));
    first.keep(made_up(2_500, "old")).await.unwrap();
    let mut news = News { account: Some(ACCOUNT.into()), after_ms: 0 };
    let latest = second.follow(news.clone(), news.after_ms).await.unwrap();
    assert!(latest.records.is_empty());
    news.after_ms = latest.after_ms;
    collect(&first, &Switch::with(&FILES)).await.unwrap();
    let latest = second.follow(news.clone(), news.after_ms).await.unwrap();
    let uuids: BTreeSet<_> = latest.records.iter().map(|record| record.uuid.as_str()).collect();
    // The phone that only rang does not say whose it is.
    assert_eq!(uuids, BTreeSet::from([TRANSFERRED_CALLER, TRANSFERRING_PHONE, UNANSWERED_CALLER]));
    // Nothing is missing if there is more than one answer can hold.
    let (mut news, mut found) = (News { account: None, after_ms: 0 }, BTreeSet::new());
    for _ in 0..8 {
        let latest = second.follow(news.clone(), news.after_ms).await.unwrap();
        found.extend(latest.records.into_iter().map(|record| record.uuid));
        news.after_ms = latest.after_ms;
    }
    assert_eq!(found.len(), 2_504);
}

#[tokio::test]
async fn a_feed_skips_nothing_of_a_node_that_was_away() {
    let directories = ["feeds", "was-away"].map(TestDirectory::new);
    let wires = Arc::new(Wires::default());
    let reader = join(&wires, &directories[0], 1);
    let mut position = fipple_store::journal::FeedPosition::default();
    let mut drain = async || {
        let mut found = BTreeSet::new();
        loop {
            position = position.to_string().parse().unwrap();
            let (records, ..) = reader.feed(None, &mut position).await.unwrap();
            if records.is_empty() {
                return found.len();
            }
            found.extend(records.into_iter().map(|record| record.uuid));
        }
    };
    // They lie in the files of two days, and take several pages.
    reader.keep(made_up(2_500, "first")).await.unwrap();
    assert_eq!(drain().await, 2_500);
    // This one is stored in the same millisecond in which the feed was read.
    reader.keep(made_up(1, "late")).await.unwrap();
    assert_eq!(drain().await, 1);
    // Another node has stored these long ago, while it was cut off.
    let alone = Arc::new(Wires::default());
    join(&alone, &directories[1], 2).keep(made_up(3, "away")).await.unwrap();
    alone.kill(2);
    drop(alone);
    let _back = wires.join(host_at(&directories[1], NOW_MS + 1_000), 2, words::of_call);
    assert_eq!(drain().await, 3);
}
