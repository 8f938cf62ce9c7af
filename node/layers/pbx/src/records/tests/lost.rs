//! Legs that died with their switch.

use fipple_cluster::found;
use fipple_protocol::peer::ChannelInfo;
use fipple_store::documents::Documents;

use super::*;

fn channel(uuid: &str) -> ChannelInfo {
    ChannelInfo {
        uuid: uuid.into(),
        switch: "fs1".into(),
        created_at_ms: 1_797_764_131_605,
        ..ChannelInfo::default()
    }
}

#[tokio::test]
async fn a_leg_that_died_with_the_switch_gets_a_record_unless_it_has_one() {
    let directory = TestDirectory::new("records-lost");
    let host = host_at(&directory, NOW_MS);
    let records = records_on(&host);
    // The first one ended just before the switch did, and has a file there.
    records.lost_leg(&channel(TRANSFERRED_CALLER), ACCOUNT, NOW_MS);
    records.lost_leg(&channel("lost"), ACCOUNT, NOW_MS);
    records.lost_leg(&channel("recovered"), ACCOUNT, NOW_MS);
    records.lost_leg(
        &ChannelInfo { switch: "fs2".into(), ..channel("elsewhere") },
        ACCOUNT,
        NOW_MS,
    );
    records.save_lost().await.unwrap();
    // The node dies too.
    let records = records_on(&host);
    let announced = Arc::new(Announced::default());
    records.look_in(announced.clone());
    records.recall_lost().await.unwrap();
    collect(&records, &Switch::with(&FILES[..1])).await.unwrap();
    assert_eq!(*announced.0.locked(), [TRANSFERRED_CALLER, "lost"]);
    let page = records.page(everything()).await.unwrap();
    let sources: Vec<_> =
        page.records.iter().map(|record| (record.uuid.as_str(), record.source.as_str())).collect();
    assert_eq!(sources, [("lost", source::NODE), (TRANSFERRED_CALLER, source::SWITCH)]);
    assert!(records.inner.lost.locked().0.keys().eq(["elsewhere", "recovered"]));
}

#[tokio::test]
async fn a_leg_has_one_record_however_long_the_machine_with_its_file_stays_away() {
    let (own, guess) = (source::SWITCH, source::NODE);
    for (away_ms, before, after) in
        [(60_000, vec![], vec![own]), (3_600_000, vec![guess; 2], vec![guess, own])]
    {
        let directory = TestDirectory::new("records-late");
        let records = records_on(&host_at(&directory, NOW_MS));
        for uuid in [TRANSFERRED_CALLER, "lost"] {
            records.lost_leg(&channel(uuid), ACCOUNT, NOW_MS);
        }
        records.save_lost().await.unwrap();

        let host = host_at(&directory, NOW_MS + away_ms);
        let documents = Documents::open(&host, &found(&host, "lab", "one").unwrap()).unwrap();
        let (records, catalog) = (records_on(&host), Catalog::new(documents.clone(), Vec::new()));
        let retention = Retention::new(&host, documents, records.inner.log.clone(), 90);
        catalog.list_pair("fs1");
        records.correct_with(catalog, retention.clone());
        records.recall_lost().await.unwrap();
        let sources = async |switch: Switch| {
            collect(&records, &switch).await.unwrap();
            records.settle_lost(None).await.unwrap();
            retention.refresh().await.unwrap();
            let all = records.page(everything()).await.unwrap().records;
            all.into_iter().map(|record| record.source).collect::<Vec<_>>()
        };
        assert_eq!(sources(Switch::default()).await, before);
        assert_eq!(sources(Switch::with(&FILES[..1])).await, after);
    }
}
