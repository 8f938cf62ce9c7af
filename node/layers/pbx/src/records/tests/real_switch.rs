//! A real FreeSWITCH with `fipple_records.lua` and mod_json_cdr. Set
//! `FIPPLE_TEST_FREESWITCH=HOST:PORT:PASSWORD` to use one.

use fipple_base::testing::api;
use fipple_control::switch::scripts::Spool;
use fipple_protocol::Inert;

use super::*;

const CALLS: usize = 100;

#[tokio::test]
#[ignore = "needs FreeSWITCH: use tests/rig/with-switch"]
async fn a_real_switch_gives_one_record_for_each_leg() {
    let switch = std::env::var("FIPPLE_TEST_FREESWITCH").expect("FIPPLE_TEST_FREESWITCH");
    let directory = TestDirectory::new("records-real");
    let host = directory.host();
    let run = |command: Inert| {
        let (host, switch) = (host.clone(), switch.clone());
        async move { api(&host, &switch, &command).await }
    };
    Spool::RECORDS.list(&run).await.expect("the switch keeps call records");
    // No node is there while these calls begin and end.
    let mut callers = BTreeSet::new();
    for _ in 0..CALLS {
        let reply = run("originate {fipple_test=records}null/1 &bridge(null/2)".into()).await;
        callers.insert(reply.unwrap().strip_prefix("+OK ").unwrap().trim().to_owned());
    }
    run("hupall NORMAL_CLEARING fipple_test records".into()).await.unwrap();

    // Node after node dies while it collects.
    let collect = async |records: &Records| {
        let unfinished = BTreeMap::new();
        let mut collector = Collector { records, switch: "real", api: run, unfinished };
        collector.collect_once().await
    };
    let mut deaths = 0;
    while killed_after(7 + deaths * 5, collect(&records_on(&host))).await.is_none() {
        deaths += 1;
    }
    let records = records_on(&host);
    let legs = async || {
        collect(&records).await.unwrap();
        let mut legs = records.page(everything()).await.unwrap().records;
        legs.retain(|record| callers.contains(&record.call));
        legs
    };
    // The last calls may still be ending.
    let begun = Instant::now();
    while legs().await.len() < 2 * CALLS && begun.elapsed().as_secs() < 20 {}
    let legs = legs().await;
    let found: BTreeSet<_> = legs.iter().map(|record| record.uuid.clone()).collect();
    println!("{CALLS} calls, {deaths} nodes died, {} records", legs.len());
    assert_eq!((legs.len(), found.len()), (2 * CALLS, 2 * CALLS));
    assert!(callers.is_subset(&found));
    assert!(legs.iter().all(|record| record.source == source::SWITCH));
}
