//! The recordings on one node's disk.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::hex::to_hex;
use fipple_base::peer_requests::PeerResult;
use fipple_base::testing::TestDirectory;
use fipple_base::topic::Topic;
use fipple_cluster::net::Host;
use fipple_cluster::{Cluster, ClusterConfig, Handler, Identity, Role, found, let_in};
use fipple_crdt::{Edit, Write};
use fipple_protocol::NodeId;
use fipple_protocol::peer::{CallEvent, Request, Response};
use fipple_store::documents::Documents;
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};

use super::others::Answer;
use super::{SoundId, Sounds};
use crate::catalog::Catalog;

pub(super) fn sound(bytes: &[u8]) -> SoundId {
    SoundId::new("account.a", &to_hex(digest(&SHA256, bytes).as_ref())).unwrap()
}

#[test]
fn a_name_is_a_hash() {
    assert!(SoundId::new("account.a", &"0f".repeat(32)).is_some());
    for hash in ["", "0f", "../../etc", &"0F".repeat(32), &"0g".repeat(32)] {
        assert_eq!(SoundId::new("account.a", hash), None, "{hash}");
    }
}

/// The rest of a node that is alone in its cluster.
struct Alone;

#[async_trait]
impl Handler for Alone {
    async fn request(&self, _from: NodeId, _request: Request) -> Response {
        Response::Done
    }

    fn event(&self, _from: NodeId, _event: CallEvent) {}
}

/// Lets a node found a cluster.
async fn join(sounds: &Sounds, identity: Identity) {
    let (host, listen) = (sounds.inner.host.clone(), "127.0.0.1:0".parse().unwrap());
    let config = ClusterConfig { name: "one".into(), listen, ..ClusterConfig::default() };
    let cluster = Cluster::start(host, config, identity, Arc::new(Alone)).await.unwrap();
    sounds.inner.documents.run(cluster.clone());
    assert!(sounds.inner.cluster.set(cluster).is_ok());
}

/// Passes on the messages about audio, except for the next few.
struct Lossy {
    sounds: Sounds,
    to_lose: AtomicUsize,
}

#[async_trait]
impl Handler for Lossy {
    async fn request(&self, _from: NodeId, _request: Request) -> Response {
        Response::Done
    }

    fn event(&self, _from: NodeId, _event: CallEvent) {}

    fn document(&self, from: NodeId, message: &[u8]) {
        let Some((Topic::Sounds, message)) = Topic::split(message) else {
            return self.sounds.inner.documents.receive(from, message);
        };
        match self.to_lose.load(Ordering::Relaxed) {
            0 => self.sounds.receive(from, message),
            count => self.to_lose.store(count - 1, Ordering::Relaxed),
        }
    }
}

async fn start(host: Host, identity: Identity, seeds: Vec<String>) -> (Arc<Lossy>, Cluster) {
    let documents = Documents::open(&host, &identity).unwrap();
    let catalog = Catalog::new(documents.clone(), Vec::new());
    let sounds = Sounds::new(host.clone(), documents, catalog);
    let node = Arc::new(Lossy { sounds, to_lose: AtomicUsize::new(0) });
    let listen = "127.0.0.1:0".parse().unwrap();
    let name = format!("node-{}", seeds.len());
    let config = ClusterConfig { name, listen, seeds, ..ClusterConfig::default() };
    let cluster = Cluster::start(host, config, identity, node.clone()).await.unwrap();
    node.sounds.inner.documents.run(cluster.clone());
    assert!(node.sounds.inner.cluster.set(cluster.clone()).is_ok());
    (node, cluster)
}

#[tokio::test]
async fn audio_is_not_absent_while_its_holder_does_not_answer() {
    let directories = ["sounds-holder", "sounds-reader"].map(TestDirectory::new);
    let [first, second] = directories.each_ref().map(TestDirectory::host);
    let founder = found(&first, "lab", "node-0").unwrap();
    let newcomer = let_in(&first, &second, Role::Full, "node-1").unwrap();
    let (holder, holders_cluster) = start(first, founder, Vec::new()).await;
    let kept = holder.sounds.keep("account.a", b"greeting").await.unwrap();
    let (reader, cluster) =
        start(second, newcomer, vec![holders_cluster.address().to_string()]).await;
    cluster.members().wait_for(|all| all.is_alive(holders_cluster.local())).await.unwrap();
    let reader = &reader.sounds;
    // Until then, the newcomer cannot say that its own disk lacks a file.
    while reader.inner.documents.check_complete().await.is_err() {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }

    reader.inner.rpc.set_timeout(Duration::from_millis(50));
    holder.to_lose.store(2, Ordering::Relaxed);
    assert_eq!(reader.read_on_nodes(&kept).await.unwrap(), PeerResult::Unknown);
    let second_attempt = reader.read(&kept).await.unwrap();
    assert_eq!(second_attempt, PeerResult::Found(b"greeting".to_vec()));

    reader.inner.rpc.set_timeout(Duration::from_secs(600));
    assert_eq!(reader.read_on_nodes(&sound(b"other")).await.unwrap(), PeerResult::Absent);
}

#[tokio::test]
async fn a_node_forgets_only_what_no_document_of_an_account_that_it_knows_names() {
    let directory = TestDirectory::new("sounds-forgotten");
    let host = directory.host();
    let identity = found(&host, "lab", "one").unwrap();
    let documents = Documents::open(&host, &identity).unwrap();
    let sounds = Sounds::new(host, documents.clone(), Catalog::new(documents.clone(), Vec::new()));
    let (named, unnamed) = (sound(b"named"), sound(b"unnamed"));
    let is_forgotten = async |sound: &SoundId| sounds.is_forgotten(sound, 0).await.unwrap();
    let create = async |name: &str, fields: Value| {
        let fields = fields.as_object().unwrap().clone();
        documents.write(Write::new("account.a", name, Edit::Create(fields))).await.unwrap();
    };
    let message = json!({ "pvt_type": "message", "sound": { "hash": named.hash } });
    create("message", message).await;
    assert!(!is_forgotten(&unnamed).await, "the node has not joined its cluster");

    join(&sounds, identity).await;
    assert!(!is_forgotten(&unnamed).await, "the account is not there yet");

    create("a", json!({ "pvt_type": "account" })).await;
    assert!(is_forgotten(&unnamed).await);
    assert!(!is_forgotten(&named).await);
    let now_ms = sounds.inner.host.clock.unix_ms();
    assert!(
        !sounds.is_forgotten(&unnamed, now_ms).await.unwrap(),
        "its document may be on its way"
    );
}

#[tokio::test]
async fn a_node_that_lacks_a_message_does_not_confirm_its_recording() {
    let directory = TestDirectory::new("sounds-reported");
    let host = directory.host();
    let identity = found(&host, "lab", "one").unwrap();
    let documents = Documents::open(&host, &identity).unwrap();
    let sounds = Sounds::new(host, documents.clone(), Catalog::new(documents.clone(), Vec::new()));
    let report = async |fields: &Value, is_new| {
        sounds.reported("account.a", "message-1", &fields.to_string(), is_new).await.unwrap()
    };
    let collected = json!({ "uncollected": null, "sound": { "hash": "f00d" } });
    assert_eq!(report(&collected, false).await, Answer::Failed);

    assert_eq!(report(&json!({ "uncollected": "fs1" }), true).await, Answer::Reported);
    assert_eq!(report(&collected, false).await, Answer::Reported);
    let message = documents.get("account.a", "message-1").await.unwrap().unwrap();
    assert_eq!(message.fields()["sound"]["hash"], "f00d");

    documents.write(Write::new("account.a", "message-1", Edit::Delete)).await.unwrap();
    assert_eq!(report(&collected, false).await, Answer::Reported, "it was deleted meanwhile");
}

/// Needs `FIPPLE_TEST_S3`, as in `bucket`.
#[cfg(feature = "server")]
#[tokio::test]
#[ignore = "needs an empty bucket in FIPPLE_TEST_S3"]
async fn recordings_move_to_the_store_that_the_operator_names() {
    let store = std::env::var("FIPPLE_TEST_S3").expect("FIPPLE_TEST_S3");
    let directory = TestDirectory::new("sounds-moved");
    let host = directory.host();
    let identity = found(&host, "lab", "one").unwrap();
    let documents = Documents::open(&host, &identity).unwrap();
    let sounds = Sounds::new(host, documents.clone(), Catalog::new(documents.clone(), Vec::new()));
    join(&sounds, identity).await;
    let create = async |database: &str, name: &str, fields: Value| {
        let fields = fields.as_object().unwrap().clone();
        documents.write(Write::new(database, name, Edit::Create(fields))).await.unwrap();
    };
    let bytes: Vec<u8> = (0..super::disk::PIECE_BYTES + 10).map(|at| at as u8).collect();
    let kept = sounds.keep("account.a", &bytes).await.unwrap();
    create("account.a", "message", json!({ "sound": { "hash": kept.hash } })).await;
    let on_disk = async || sounds.on_disk(|disk| disk.page("", 10)).await.unwrap().len();
    assert_eq!(on_disk().await, 1);

    let parts: Vec<&str> = store.split(' ').collect();
    let settings = json!({
        "endpoint": parts[0], "bucket": parts[1], "access_key": parts[2], "secret": parts[3],
    });
    create("cluster", "recordings", settings).await;
    sounds.move_to_store().await.unwrap();
    assert_eq!(on_disk().await, 0);
    assert_eq!(sounds.read(&kept).await.unwrap().known().unwrap(), Some(bytes));
    sounds.store().await.unwrap().unwrap().remove(&kept).await.unwrap();
}
