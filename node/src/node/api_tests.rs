//! A running node serves every route, protects it, and shares its capacity.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use fipple_api::{TOKEN_HEADER, operations, read_admin_key};
use fipple_base::testing::TestDirectory;
use fipple_cluster::net::{BoxStream, Host, StoreJob, StoreThread};
use fipple_services::runtime::http::capacity::{API_REQUESTS_MAX, API_WAITING_MAX};
use futures_util::future::select_all;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use crate::Node;
use crate::config::Config;

/// Serves REST on the test's runtime, whose clock the test controls.
struct OneRuntime(Arc<dyn StoreThread>);

impl StoreThread for OneRuntime {
    fn run(&self, job: StoreJob) -> Result<(), StoreJob> {
        self.0.run(job)
    }
}

/// Stops the clock, so that no timeout expires, however slow the machine is.
#[expect(clippy::disallowed_methods, reason = "a blocking task keeps a paused clock from jumping")]
async fn in_no_time<T>(work: impl Future<Output = T>) -> T {
    tokio::time::pause();
    let (_working, done) = std::sync::mpsc::channel::<()>();
    tokio::task::spawn_blocking(move || done.recv_timeout(Duration::from_secs(120)));
    let result = timeout(Duration::from_secs(1), work).await;
    tokio::time::resume();
    result.expect("it waits for no timeout")
}

async fn start(name: &str) -> (TestDirectory, Node) {
    let directory = TestDirectory::new(name);
    fipple_cluster::found(&directory.host(), name, "one").unwrap();
    let local = "127.0.0.1:0".parse().unwrap();
    let config = Config { listen: local, api: local, ..Config::default() };
    let host = directory.host();
    let store_thread = Arc::new(OneRuntime(host.store_thread.clone()));
    let node = Node::start(Host { store_thread, ..host }, config).await.unwrap();
    (directory, node)
}

/// Sends a request without a key, and returns the status.
async fn status(node: &Node, directory: &TestDirectory, method: &str, path: &str) -> u16 {
    status_of(node, directory, &format!("{method} {path} HTTP/1.1\r\n")).await
}

async fn status_of(node: &Node, directory: &TestDirectory, head: &str) -> u16 {
    read_status(&mut send(node, directory, head).await).await
}

async fn read_status(stream: &mut BoxStream) -> u16 {
    let mut response = Vec::new();
    stream.read_to_end(&mut response).await.unwrap();
    let response = String::from_utf8_lossy(&response).into_owned();
    response.split(' ').nth(1).unwrap().parse().unwrap()
}

/// Sends a request that begins like this.
async fn send(node: &Node, directory: &TestDirectory, head: &str) -> BoxStream {
    let network = directory.host().network;
    let mut stream = network.connect_tcp(node.api_address()).await.unwrap();
    let request = format!("{head}host: node\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    stream
}

#[tokio::test]
async fn requests_that_wait_leave_room_for_others() {
    let (directory, node) = start("waiting").await;
    let key = read_admin_key(&directory.host()).unwrap().unwrap();
    let request = |path: &str| format!("GET {path} HTTP/1.1\r\n{TOKEN_HEADER}: {key}\r\n");
    let change = request("/v2/databases/nothing/changes?wait_seconds=50");
    let mut waiting = Vec::new();
    in_no_time(async {
        for _ in 0..=API_WAITING_MAX {
            waiting.push(send(&node, &directory, &change).await);
        }
        let answers = waiting.iter_mut().map(|stream| Box::pin(read_status(stream)));
        assert_eq!(select_all(answers).await.0, 429);
        assert_eq!(status(&node, &directory, "GET", "/health").await, 200);
        assert_eq!(status_of(&node, &directory, &request("/v2/channels")).await, 200);
    })
    .await;
    drop(waiting);
    node.shutdown().await;
}

#[tokio::test]
async fn a_client_with_idle_connections_and_unfinished_requests_leaves_room_for_the_operator() {
    let (directory, node) = start("crowded").await;
    let key = read_admin_key(&directory.host()).unwrap().unwrap();
    let mut held = Vec::new();
    in_no_time(async {
        for _ in 0..API_REQUESTS_MAX + 44 {
            let unfinished = "PUT /v2/user_auth HTTP/1.1\r\ncontent-length: 9\r\n";
            held.push(send(&node, &directory, unfinished).await);
        }
        for _ in 0..100 {
            held.push(directory.host().network.connect_tcp(node.api_address()).await.unwrap());
        }
        let list = format!("GET /v2/channels HTTP/1.1\r\n{TOKEN_HEADER}: {key}\r\n");
        assert_eq!(status_of(&node, &directory, &list).await, 200);
    })
    .await;
    drop(held);
    node.shutdown().await;
}

#[tokio::test]
async fn the_router_has_every_route_and_protects_it() {
    let (directory, node) = start("routes").await;
    let open: BTreeSet<_> = [
        ("GET", "/openapi.json", 200),
        ("GET", "/docs", 200),
        ("GET", "/health", 200),
        ("GET", "/ready", 200),
        ("GET", "/metrics", 200),
        // It names no format.
        ("GET", "/dispatcher", 400),
        ("GET", "/v2/schemas", 200),
        // There is no such account.
        ("GET", "/provision/{account}/{key}/{file}", 404),
        ("GET", "/provision/{account}/{key}/linphone.xml", 404),
        // There is no schema of this name, and a login needs a body.
        ("GET", "/v2/schemas/{name}", 404),
        ("PUT", "/v2/schemas/{name}/validation", 404),
        ("PUT", "/v2/user_auth", 400),
        ("PUT", "/v2/api_auth", 400),
        ("PUT", "/v2/session", 400),
        ("PUT", "/v2/session/recovery", 400),
        // They say that nobody has logged in.
        ("GET", "/v2/session", 200),
        ("DELETE", "/v2/session", 200),
        ("PUT", "/v2/user_auth/recovery", 400),
        ("POST", "/v2/user_auth/recovery", 400),
        // Everybody sees the branding, and buttons on web sites have visitors.
        ("GET", "/v2/whitelabel/{domain}", 404),
        ("GET", "/v2/whitelabel/{domain}/icon", 404),
        ("GET", "/v2/whitelabel/{domain}/logo", 404),
        ("GET", "/v2/whitelabel/{domain}/welcome", 404),
        ("GET", "/v2/accounts/{account_id}/clicktocall/{id}/connect", 404),
        ("POST", "/v2/accounts/{account_id}/clicktocall/{id}/connect", 404),
        ("POST", "/v2/accounts/{account_id}/call_buttons/{id}/visit", 404),
    ]
    .into();
    for (method, path) in operations() {
        let expected = open.iter().find(|(open, at, _)| *open == method && *at == path);
        let expected = expected.map_or(401, |(_, _, status)| *status);
        let path = path.replace(['{', '}'], "");
        assert_eq!(status(&node, &directory, &method, &path).await, expected, "{method} {path}");
    }
    assert_eq!(status(&node, &directory, "GET", "/v2/nothing").await, 404);
    assert_eq!(status(&node, &directory, "PATCH", "/health").await, 405);
    assert_eq!(status(&node, &directory, "PATCH", "/v2/schemas").await, 405);
    node.shutdown().await;
}
