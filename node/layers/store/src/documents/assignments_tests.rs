//! A member that is assigned databases while it hears nothing from their holder.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::testing::TestDirectory;
use fipple_cluster::net::Host;
use fipple_cluster::{ClusterConfig, Handler, Identity, Role, found, let_in};
use fipple_protocol::peer::{CallEvent, Request, Response};
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::*;
use crate::documents::Kept;
use crate::documents::tests::write;

struct Node {
    documents: Documents,
    is_deaf: AtomicBool,
}

#[async_trait]
impl Handler for Node {
    async fn request(&self, _from: NodeId, _request: Request) -> Response {
        Response::Done
    }

    fn event(&self, _from: NodeId, _event: CallEvent) {}

    fn document(&self, from: NodeId, message: &[u8]) {
        if !self.is_deaf.load(Ordering::Relaxed) {
            self.documents.receive(from, message);
        }
    }
}

async fn start(
    host: Host,
    identity: Identity,
    kept: Kept,
    seeds: Vec<String>,
) -> (Arc<Node>, Cluster) {
    let documents = Documents::open(&host, &identity).unwrap();
    documents.keep(kept);
    let node = Arc::new(Node { documents, is_deaf: AtomicBool::new(false) });
    let name = format!("node-{}", seeds.len());
    let listen = "127.0.0.1:0".parse().unwrap();
    let config = ClusterConfig { name, listen, seeds, ..ClusterConfig::default() };
    let cluster = Cluster::start(host, config, identity, node.clone()).await.unwrap();
    node.documents.run(cluster.clone());
    (node, cluster)
}

async fn until(is_true: impl AsyncFn() -> bool) {
    let waiting = async {
        while !is_true().await {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(Duration::from_secs(120), waiting).await.unwrap();
}

#[tokio::test]
async fn a_newly_assigned_database_is_unknown_until_it_has_arrived() {
    let directories = ["assigned-head", "assigned-branch"].map(TestDirectory::new);
    let [first, second] = directories.each_ref().map(TestDirectory::host);
    let founder = found(&first, "lab", "node-0").unwrap();
    let newcomer = let_in(&first, &second, Role::Full, "node-1").unwrap();
    let (head, heads_cluster) = start(first, founder, Kept::All, Vec::new()).await;
    let seeds = vec![heads_cluster.address().to_string()];
    let (branch, cluster) = start(second, newcomer, Kept::Zone("east".to_owned()), seeds).await;
    let documents = &branch.documents;
    let is_told = |documents: &Documents, view: &Cluster| {
        let scope = documents.scope(view);
        matches!(scope.kept_by(cluster.local()), Kept::Zone(_))
    };
    until(async || is_told(&head.documents, &heads_cluster) && !documents.awaits_documents()).await;
    for database in ["notes.a", "notes.b"] {
        head.documents.write(write(database, "note", json!({ "text": "x" }))).await.unwrap();
    }
    let is_unknown =
        async |database| matches!(documents.get(database, "note").await, Err(Error::CatchingUp));

    branch.is_deaf.store(true, Ordering::Relaxed);
    documents.set_needed("notes.a", "east", true).await.unwrap();
    assert!(is_unknown("notes.a").await);
    assert!(matches!(documents.list("notes.a", None, 10).await, Err(Error::CatchingUp)));
    assert!(matches!(documents.get("notes.b", "note").await, Err(Error::NotKept { .. })));
    documents.keep(Kept::All);
    documents.settle_kept(&cluster).await.unwrap();
    assert!(is_unknown("notes.b").await);
    assert!(is_unknown("notes.c").await);
    assert!(documents.get(CLUSTER_DATABASE, "note").await.unwrap().is_none());

    branch.is_deaf.store(false, Ordering::Relaxed);
    until(async || !is_unknown("notes.c").await).await;
    for (database, exists) in [("notes.a", true), ("notes.b", true), ("notes.c", false)] {
        assert_eq!(documents.get(database, "note").await.unwrap().is_some(), exists);
    }
}
