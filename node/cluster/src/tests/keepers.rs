//! Which members get through a keeper to its switch.

use futures_util::FutureExt;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::belonging::{ADMIN_KEY, join};
use super::*;
use crate::keeper::{KeeperLink, PASS_FILE, STANDBYS, Uplink};

/// A keeper whose switch echoes everything.
struct Keeper {
    directory: TestDirectory,
    uplink: Uplink,
    task: JoinSet<()>,
}

impl Keeper {
    async fn beside(home: &Node, others: &[&Node]) -> Self {
        home.sees_alive(others).await;
        let directory = TestDirectory::new("keeper");
        directory.host().disk.replace(PASS_FILE, &home.cluster.keeper_pass().unwrap()).unwrap();
        Self::start(directory)
    }

    fn start(directory: TestDirectory) -> Self {
        let (uplink, host, mut task) = (Uplink::default(), directory.host(), JoinSet::new());
        let echo = |_, stream| {
            let (mut from, mut to) = tokio::io::split(stream);
            async move { drop(tokio::io::copy(&mut from, &mut to).await) }.boxed()
        };
        let running = uplink.clone();
        task.spawn(async move { match running.run(&host, echo).await {} });
        Self { directory, uplink, task }
    }

    async fn restart(mut self) -> Self {
        self.task.shutdown().await;
        Self::start(self.directory)
    }
}

/// Stands by for the next keeper, and answers the question that is the node's own ID.
async fn stand_by(node: &Node) -> KeeperLink {
    let link = timeout(PATIENCE, node.cluster.accept_keeper()).await.unwrap().unwrap();
    let (serving, cluster, id) = (link.clone(), node.cluster.clone(), node.id());
    let answer = move |asked: Vec<u8>| async move { (asked == id.as_bytes()).then_some(asked) };
    tokio::spawn(async move { serving.serve(&cluster, 100, answer).await });
    assert!(echoes(&mut link.tunnel().await.unwrap()).await);
    link
}

async fn echoes(tunnel: &mut BoxStream) -> bool {
    tunnel.write_u8(7).await.is_ok() && tunnel.read_u8().await.is_ok_and(|byte| byte == 7)
}

async fn is_dialed(node: &Node) -> bool {
    timeout(Duration::from_secs(2), node.cluster.accept_keeper()).await.is_ok()
}

async fn edge(seed: &Node, zone: &str) -> Node {
    let terms =
        Terms { role: Role::Edge, zone: Some(zone.into()), uses: 1, expires_at_ms: u64::MAX };
    let (token, directory) = (issue_token(&seed.directory.host(), terms), TestDirectory::new(zone));
    join(&directory.host(), token.unwrap(), &[seed], None).await.unwrap();
    let config = ClusterConfig { zone: zone.into(), ..config(zone, &[seed.cluster.address()]) };
    Node::start(directory, config).await
}

#[tokio::test]
async fn edges_reach_only_the_switches_of_edges_in_their_zone() {
    let first = Node::first("keeper-full").await;
    let (home, near) = (edge(&first, "west").await, edge(&first, "west").await);
    let (far, local) = (edge(&first, "east").await, edge(&first, DEFAULT_ZONE).await);
    let keeper = Keeper::beside(&home, &[&first, &near, &far, &local]).await;
    for node in [&first, &near] {
        assert_eq!(stand_by(node).await.home(), home.id());
    }
    for node in [&first, &near] {
        assert_eq!(keeper.uplink.ask(node.id().as_bytes()).await.unwrap(), node.id().as_bytes());
    }
    assert_eq!(keeper.uplink.ask(b"nobody knows").await, None);
    assert!(!far.cluster.can_stand_by(far.id(), home.id()) && !is_dialed(&far).await);
    assert!(!local.cluster.can_stand_by(local.id(), first.id()), "a full member of its zone");
}

#[tokio::test]
async fn a_revoked_member_is_dropped_for_good_while_the_keepers_node_is_dead() {
    let first = Node::first("keeper-operator").await;
    first.cluster.state_operator(ADMIN_KEY).unwrap();
    let (home, thief) = (first.join("home", &first).await, first.join("thief", &first).await);
    first.sees_alive(&[&home, &thief]).await;
    let keeper = Keeper::beside(&home, &[&first, &thief]).await;
    home.cluster.shutdown().await;
    stand_by(&first).await;
    let stolen = stand_by(&thief).await;
    let mut tunnel = stolen.tunnel().await.unwrap();
    assert!(echoes(&mut tunnel).await);

    // The thief never hears of it, so only the keeper can end the connection.
    first.cluster.inner.tasks.locked().abort_all();
    let trust = first.cluster.inner.peers.trust();
    trust.exclude(thief.id(), Exclusion::Revoked, ADMIN_KEY).unwrap();
    until(|| !stolen.is_open()).await;
    assert!(!echoes(&mut tunnel).await && thief.cluster.is_full(thief.id()));

    first.cluster.shutdown().await;
    let _with_the_old_pass = keeper.restart().await;
    assert!(!is_dialed(&thief).await);
}

#[tokio::test]
async fn a_keeper_is_refused_once_its_node_is_revoked() {
    let first = Node::first("keeper-revoked").await;
    first.cluster.state_operator(ADMIN_KEY).unwrap();
    let home = first.join("home", &first).await;
    first.sees_alive(&[&home]).await;
    let _keeper = Keeper::beside(&home, &[&first]).await;
    let link = stand_by(&first).await;
    first.cluster.exclude(home.id(), Exclusion::Revoked, ADMIN_KEY).unwrap();
    until(|| !link.is_open()).await;
    assert!(!is_dialed(&first).await);
}

#[tokio::test]
async fn a_member_that_joins_later_replaces_a_standby_that_dies() {
    let home = Node::first("keeper-home").await;
    let mut standbys = Vec::new();
    for _ in 0..STANDBYS {
        standbys.push(home.join("standby", &home).await);
    }
    let _keeper = Keeper::beside(&home, &standbys.iter().collect::<Vec<_>>()).await;
    for node in &standbys {
        stand_by(node).await;
    }
    home.cluster.shutdown().await;
    let late = standbys[0].join("late", &standbys[0]).await;
    standbys[1].cluster.shutdown().await;
    assert_eq!(stand_by(&late).await.home(), home.id());
}
