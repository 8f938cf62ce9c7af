//! Sums from the totals of past days.

use fipple_rates::Money;
use fipple_store::journal::testing::Wires;
use fipple_store::journal::{day_of, read_time, start_of};

use super::lists::made_up;
use super::nodes::join;
use super::*;

/// Calls for one cent each, of which the last ends at this time and the others an hour apart.
fn calls(count: u64, account: &str, last_ms: u64) -> Vec<Record> {
    let priced = |(record, hours): (Record, u64)| Record {
        seller: "telco".into(),
        price: Some(Money(10_000)),
        created_at_ms: last_ms - hours * 3_600_000,
        answered_at_ms: Some(last_ms - hours * 3_600_000),
        ended_at_ms: last_ms - hours * 3_600_000,
        ..record
    };
    made_up(count, account).into_iter().zip(0..).map(priced).collect()
}

/// The number of calls; none if that takes more pages of CDRs.
async fn count(records: &Records, party: &str, times: [u64; 2], pages: usize) -> Option<u64> {
    let before = Key { at_ms: times[1], id: String::new() };
    let search = Search { since_ms: times[0], before, ..Search::all(None) };
    let added = records.add_up(search, Some(party), pages).await.unwrap();
    added.next.is_none().then(|| added.subtotals.except(&[]).iter().map(|it| it.amounts.0[0]).sum())
}

#[tokio::test]
async fn a_month_in_any_time_zone_needs_no_cdr() {
    let directory = TestDirectory::new("daily-month");
    let records = join(&Arc::new(Wires::default()), &directory, 1);
    let time = |text| read_time(text, 0).unwrap();
    records.keep(calls(33 * 24, "shop", time("2026-12-02"))).await.unwrap();
    let kathmandu = ["2026-10-31T18:15", "2026-11-30T18:15"].map(time);
    assert_eq!(count(&records, "shop", kathmandu, 0).await, None);
    records.store_daily_totals().await.unwrap();
    assert_eq!(count(&records, "shop", kathmandu, 0).await, Some(30 * 24));
    assert_eq!(count(&records, "other", kathmandu, 0).await, Some(0));
    let week = ["2026-11-03T10:30", "2026-11-10T10:30"].map(time);
    assert_eq!(count(&records, "shop", week, 2).await, Some(7 * 24));
}

#[tokio::test]
async fn cdrs_that_another_member_brings_later_count_at_once() {
    let directories = ["daily-here", "daily-away"].map(TestDirectory::new);
    let (wires, today_ms) = (Arc::new(Wires::default()), start_of(day_of(NOW_MS)));
    let (here, times) = (join(&wires, &directories[0], 1), [today_ms - start_of(2), today_ms]);
    here.keep(calls(48, "shop", today_ms - 1)).await.unwrap();
    here.store_daily_totals().await.unwrap();
    assert_eq!(count(&here, "telco", times, 0).await, Some(48));

    let away = records_on(&host_at(&directories[1], NOW_MS));
    away.keep(calls(3, "branch", today_ms - 1)).await.unwrap();
    drop(away);
    let _back = join(&wires, &directories[1], 2);
    assert_eq!(count(&here, "telco", times, 1).await, Some(51));
    here.store_daily_totals().await.unwrap();
    assert_eq!(count(&here, "telco", times, 0).await, Some(51));
}
