//! A member that sends damaged messages harms no node.

use fipple_base::testing::TestDirectory;
use fipple_crdt::{Edit, Write};
use fipple_store::journal::Search;
use serde_json::Map;

use super::*;

/// Copies of a message that are cut off, or have one wrong byte: mostly a length or a type.
fn damaged(valid: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    (1..valid.len()).flat_map(|position| {
        let wrong = [0, 1, 0x1b, 0x3b, 0x5f, 0x7f, 0x9b, 0x9f, 0xbf, 0xff];
        let changed =
            wrong.map(|byte| [&valid[..position], &[byte], &valid[position + 1..]].concat());
        changed.into_iter().chain([valid[..position].to_vec()])
    })
}

#[tokio::test]
async fn damaged_messages_of_members_harm_nothing() {
    let directory = TestDirectory::new("damaged");
    fipple_cluster::found(&directory.host(), "lab", "one").unwrap();
    let local = "127.0.0.1:0".parse().unwrap();
    let config = Config { listen: local, api: local, ..Config::default() };
    let node = Node::start(directory.host(), config).await.unwrap();
    let examples = [
        fipple_store::documents::examples(),
        fipple_pbx::events::examples(),
        fipple_store::journal::examples(),
        fipple_pbx::media::examples(),
    ];
    for (number, valid) in examples.iter().flatten().enumerate() {
        for bytes in damaged(valid) {
            node.cluster.send_document(node.id, &bytes).unwrap();
            tokio::task::yield_now().await;
        }
        let write = Write::new("notes", format!("after-{number}"), Edit::Create(Map::new()));
        node.documents().write(write).await.unwrap();
        node.pbx.records.page(Search::all(None)).await.unwrap();
    }
    node.shutdown().await;
}
