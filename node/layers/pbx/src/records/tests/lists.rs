//! Lists, and what becomes of old records.

use super::*;

const DAY_MS: u64 = 86_400_000;

/// Some records of an account that never existed, one a minute, the last first.
pub(super) fn made_up(number: u64, account: &str) -> Vec<Record> {
    let record = |index| Record {
        uuid: format!("{account}-{index}"),
        call: format!("{account}-{}", index - index % 2),
        account: account.to_owned(),
        created_at_ms: NOW_MS - index * 60_000 - 5_000,
        ended_at_ms: NOW_MS - index * 60_000,
        ..Record::default()
    };
    (0..number).map(record).collect()
}

#[tokio::test]
async fn pages_have_every_record_once() {
    let directory = TestDirectory::new("records-pages");
    let records = records_on(&host_at(&directory, NOW_MS));
    // Three days.
    records.keep(made_up(3_000, "acme")).await.unwrap();
    records.keep(made_up(50, "other")).await.unwrap();
    let acme = Search { account: Some("acme".into()), limit: 499, ..everything() };
    let (mut search, mut found) = (acme.clone(), Vec::new());
    loop {
        let page = records.page(search.clone()).await.unwrap();
        found.extend(page.records.into_iter().map(|record| record.uuid));
        let Some(next) = page.next else { break };
        assert!(next < search.before);
        search.before = next;
    }
    assert_eq!(found, (0..3_000).map(|index| format!("acme-{index}")).collect::<Vec<_>>());
    let since_ms = NOW_MS - 10 * 60_000;
    assert_eq!(uuids(&records, Search { since_ms, ..acme.clone() }).await.len(), 11);
    assert_eq!(uuids(&records, Search { since_ms, calls_only: true, ..acme }).await.len(), 6);
    let none = Search { account: Some("acm".into()), ..everything() };
    assert!(uuids(&records, none).await.is_empty());
}

#[tokio::test]
async fn old_records_are_deleted_and_their_files_used_again() {
    let directory = TestDirectory::new("records-old");
    let records = records_on(&host_at(&directory, NOW_MS));
    records.keep(made_up(2_000, "acme")).await.unwrap();
    let left = uuids(&records, Search { limit: 1, ..everything() }).await;
    let today = (NOW_MS / DAY_MS) as u32;
    records.inner.log.expire_calls(today).await;
    let page = records.page(everything()).await.unwrap();
    assert!(page.records.iter().all(|record| record.ended_at_ms / DAY_MS == u64::from(today)));
    assert_eq!(page.records[0].uuid, left[0]);
    // The next day, another node process goes on.
    let records = records_on(&host_at(&directory, NOW_MS + DAY_MS));
    let tomorrow = made_up(3, "new").into_iter();
    let tomorrow =
        tomorrow.map(|record| Record { ended_at_ms: record.ended_at_ms + DAY_MS, ..record });
    records.keep(tomorrow.collect()).await.unwrap();
    let new = Search { account: Some("new".into()), ..everything() };
    assert_eq!(uuids(&records, new).await, ["new-0", "new-1", "new-2"]);
    assert_eq!(uuids(&records, everything()).await.len(), page.records.len() + 3);
    // Without its index, the node finds the files.
    directory.host().disk.replace("records.json", b"{").unwrap();
    let records = records_on(&host_at(&directory, NOW_MS + DAY_MS));
    assert_eq!(uuids(&records, everything()).await.len(), page.records.len() + 3);
}
