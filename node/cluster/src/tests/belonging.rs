//! Coming in by a token, being shut out, and leaving.

use fipple_protocol::NodeId;

use super::*;
use crate::door::{Answer, Ask, Enrolment};
use crate::net::{Clock, Disk};
use crate::saved_file::SavedFile;
use crate::time::EARLIEST_UNIX_MS;
use crate::token::Tokens;

pub(super) const ADMIN_KEY: &str = "a secret of the operator";

/// A clock that is off.
struct Off {
    clock: Arc<dyn Clock>,
    by_ms: i64,
}

impl Clock for Off {
    fn unix_ms(&self) -> u64 {
        self.clock.unix_ms().saturating_add_signed(self.by_ms)
    }
}

pub(super) fn host_with_clock(directory: &TestDirectory, by_ms: i64) -> Host {
    let host = directory.host();
    Host { clock: Arc::new(Off { clock: host.clock.clone(), by_ms }), ..host }
}

pub(super) fn token(node: &Node, role: Role, uses: u32, ttl_ms: u64) -> JoinToken {
    let host = node.directory.host();
    let expires_at_ms = host.clock.unix_ms() + ttl_ms;
    issue_token(&host, Terms { role, zone: None, uses, expires_at_ms }).unwrap()
}

pub(super) async fn join(
    host: &Host,
    token: JoinToken,
    seeds: &[&Node],
    role: Option<Role>,
) -> Result<Joined, Error> {
    let seeds = seeds.iter().map(|seed| seed.cluster.address().to_string()).collect();
    join_zone(host, token, seeds, role, None).await
}

pub(super) async fn join_zone(
    host: &Host,
    token: JoinToken,
    seeds: Vec<String>,
    role: Option<Role>,
    zone: Option<&str>,
) -> Result<Joined, Error> {
    let zone = zone.map(str::to_owned);
    let newcomer = Newcomer { token, seeds, name: "newcomer".into(), role, zone };
    timeout(PATIENCE, newcomer.join(host)).await.expect("an answer")
}

pub(super) fn trust(node: &Node) -> &Trust {
    node.cluster.inner.peers.trust()
}

/// The error that a refused newcomer gets.
pub(super) async fn refused(token: JoinToken, seed: &Node, role: Option<Role>) -> String {
    let directory = TestDirectory::new("refused");
    let refused = join(&directory.host(), token, &[seed], role).await.unwrap_err();
    assert!(Identity::load(&directory.host()).unwrap().is_none(), "nothing is left of a failure");
    refused.to_string()
}

#[tokio::test]
async fn a_newcomer_joins_by_any_full_member_and_the_issuer_redeems_its_token() {
    let first = Node::first("issuer").await;
    let second = first.join("another", &first).await;
    first.sees_alive(&[&second]).await;
    second.sees_alive(&[&first]).await;
    let directory = TestDirectory::new("newcomer");
    let joined = join(&directory.host(), token(&first, Role::Full, 1, 60_000), &[&second], None)
        .await
        .unwrap();
    assert!(joined.members.contains(&first.cluster.address().to_string()), "{joined:?}");
    // The seed is gone, and the newcomer finds the others by the addresses it got when it joined.
    second.cluster.shutdown().await;
    let third = Node::start(directory, config("newcomer", &[])).await;
    assert_eq!(third.id(), joined.node);
    first.sees_alive(&[&third]).await;
    third.sees_alive(&[&first]).await;
    assert_eq!(first.cluster.registry().borrow().member(third.id()).unwrap().name, "newcomer");
}

#[tokio::test]
async fn each_wrong_token_is_refused_in_words() {
    let first = Node::first("tokens").await;
    let other = Node::first("other-cluster").await;
    let once = token(&first, Role::Edge, 1, 60_000);
    let said = refused(once.clone(), &first, Some(Role::Full)).await;
    assert!(said.contains("role edge, not full"), "{said}");
    let directory = TestDirectory::new("the-one");
    join(&directory.host(), once.clone(), &[&first], Some(Role::Edge)).await.unwrap();
    let said = refused(once, &first, None).await;
    assert!(said.contains("used up"), "{said}");
    let said = refused(token(&first, Role::Full, 1, 0), &first, None).await;
    assert!(said.contains("expired"), "{said}");
    let said = refused(token(&other, Role::Full, 1, 60_000), &first, None).await;
    assert!(said.contains("another cluster"), "{said}");
    let withdrawn = token(&first, Role::Full, 1, 60_000);
    assert!(withdraw_token(&first.directory.host(), withdrawn.id()).unwrap());
    let said = refused(withdrawn, &first, None).await;
    assert!(said.contains("withdrawn"), "{said}");
}

#[tokio::test]
async fn a_node_that_boots_in_1970_joins() {
    let first = Node::first("now").await;
    let directory = TestDirectory::new("1970");
    let now_ms = directory.host().clock.unix_ms();
    let host = host_with_clock(&directory, -i64::try_from(now_ms).unwrap());
    assert!(host.clock.unix_ms() < 10_000 && now_ms > EARLIEST_UNIX_MS);
    join(&host, token(&first, Role::Edge, 1, 60_000), &[&first], None).await.unwrap();
    let node = Node::start_on(host, directory, config("1970", &[first.cluster.address()])).await;
    first.sees_alive(&[&node]).await;
    node.sees_alive(&[&first]).await;
}

#[tokio::test]
async fn a_revoked_member_is_disconnected_everywhere_and_stays_out() {
    let first = Node::first("revoke-1").await;
    let second = first.join("revoke-2", &first).await;
    let third = first.join("revoke-3", &first).await;
    let all = [&first, &second, &third];
    for node in all {
        node.sees_alive(&all).await;
    }
    first.cluster.state_operator(ADMIN_KEY).unwrap();
    first.cluster.exclude(third.id(), Exclusion::Revoked, ADMIN_KEY).unwrap();
    let gone = |members: &Arc<Members>| !members.all.contains_key(&third.id());
    for node in [&first, &second] {
        node.sees("it gone", gone).await;
        until(|| node.cluster.inner.peers.connection(third.id()).is_none()).await;
    }
    // It hears of it too, once it asks why nobody speaks with it.
    let standing = || third.cluster.registry().borrow().standing(third.id());
    until(|| standing() == Standing::Excluded(Exclusion::Revoked)).await;
    // A member that starts again has not forgotten, though it meets nobody else first.
    first.cluster.shutdown().await;
    let second = second.restart(&third).await;
    assert_eq!(
        second.cluster.registry().borrow().standing(third.id()),
        Standing::Excluded(Exclusion::Revoked)
    );
    let refused_before = second.cluster.metrics().distrusted.get();
    third.cluster.inner.peers.dial(second.cluster.address());
    until(|| second.cluster.metrics().distrusted.get() > refused_before).await;
    assert!(second.cluster.inner.peers.connection(third.id()).is_none());
}

#[tokio::test]
async fn a_token_is_counted_once_though_its_bearer_asks_twice() {
    let first = Node::first("twice").await;
    let token = token(&first, Role::Full, 2, 60_000);
    let directory = TestDirectory::new("twice-newcomer");
    join(&directory.host(), token.clone(), &[&first, &first], None).await.unwrap();
    let host = first.directory.host();
    let left = Tokens::load(&host).unwrap().list();
    assert_eq!(left.iter().map(|token| token.terms.uses).collect::<Vec<_>>(), [1]);
}

#[tokio::test]
async fn one_that_leaves_is_no_member_any_more_and_does_not_start_again() {
    let first = Node::first("leave-1").await;
    let second = first.join("leave-2", &first).await;
    first.sees_alive(&[&second]).await;
    second.sees_alive(&[&first]).await;
    let id: NodeId = second.id();
    second.cluster.leave().await.unwrap();
    first.sees("it gone", |members| !members.all.contains_key(&id)).await;
    second.cluster.shutdown().await;
    let Node { directory, .. } = second;
    let (host, answers) = (directory.host(), Arc::new(Answers::default()));
    let identity = Identity::load(&host).unwrap().unwrap();
    let started = Cluster::start(host, config("leave-2", &[]), identity, answers).await;
    assert!(matches!(started.err(), Some(Error::Excluded(Exclusion::Left))));
}

#[tokio::test]
async fn one_that_is_cut_off_cannot_leave_and_belongs_on() {
    let first = Node::first("cut-off-1").await;
    let second = first.join("cut-off-2", &first).await;
    first.sees_alive(&[&second]).await;
    second.sees_alive(&[&first]).await;
    second.cable_pulled.store(true, Ordering::Relaxed);
    let said = second.cluster.leave().await.unwrap_err().to_string();
    assert!(said.contains("members remove"), "{said}");
    assert_eq!(trust(&second).standing(second.id()), Standing::Enrolled(Role::Full));
    second.cable_pulled.store(false, Ordering::Relaxed);
    second.sees_alive(&[&first]).await;
    until_left(&second).await;
}

async fn until_left(node: &Node) {
    let left = async { while node.cluster.leave().await.is_err() {} };
    timeout(PATIENCE, left).await.unwrap();
}

#[tokio::test]
async fn those_whom_the_first_node_let_in_go_on_without_it_and_let_others_in() {
    let first = Node::first("founder").await;
    let second = first.join("heir", &first).await;
    let third = first.join("away", &first).await;
    for node in [&first, &second, &third] {
        node.sees_alive(&[&first, &second, &third]).await;
    }
    let void = token(&first, Role::Full, 1, 60_000);
    third.cluster.shutdown().await;
    first.cluster.leave().await.unwrap();
    first.cluster.shutdown().await;
    second.sees("it gone", |members| !members.all.contains_key(&first.id())).await;
    let said = refused(void, &second, None).await;
    assert!(said.contains("has left the cluster. Create a new one"), "{said}");
    let directory = TestDirectory::new("after-the-founder");
    join(&directory.host(), token(&second, Role::Full, 1, 60_000), &[&second], None).await.unwrap();
    // One that was away hears of it.
    let third = third.restart(&second).await;
    until(|| trust(&third).standing(first.id()) == Standing::Excluded(Exclusion::Left)).await;
    until(|| trust(&third).digest() == trust(&second).digest()).await;
}

#[tokio::test]
async fn an_operator_is_told_if_a_decision_does_not_count() {
    let first = Node::first("decide-1").await;
    let second = first.join("decide-2", &first).await;
    first.sees_alive(&[&second]).await;
    let excluded = first.cluster.exclude(second.id(), Exclusion::Revoked, "a key of nobody");
    assert!(matches!(excluded, Err(Error::NotDecided(_))), "{excluded:?}");
    let rotated = first.cluster.rotate_authority("a key of nobody");
    assert!(matches!(rotated, Err(Error::NotDecided(_))), "{rotated:?}");
    assert_eq!(trust(&first).standing(second.id()), Standing::Enrolled(Role::Full));
}

#[tokio::test]
async fn an_edge_stays_one_and_in_its_zone_whatever_tokens_it_finds() {
    let first = Node::first("roles-1").await;
    let second = first.join("roles-2", &first).await;
    let seeds = vec![first.cluster.address().to_string()];
    let directory = TestDirectory::new("roles-edge");
    let host = directory.host();
    let edge = token(&first, Role::Edge, 2, 60_000);
    let joined = join_zone(&host, edge.clone(), seeds.clone(), None, Some("west")).await.unwrap();
    assert_eq!(joined.zone.as_deref(), Some("west"));
    let member = |node| first.cluster.registry().borrow().member(node).unwrap().clone();
    assert_eq!(
        member(joined.node).zone.as_deref(),
        Some("west"),
        "it may not say later that it is elsewhere"
    );
    assert_eq!(host.disk.read("ca.key").unwrap(), None);
    let elsewhere = TestDirectory::new("roles-default");
    let joined_elsewhere = join_zone(&elsewhere.host(), edge, seeds, None, None).await.unwrap();
    assert_eq!(member(joined_elsewhere.node).zone.as_deref(), Some(DEFAULT_ZONE));

    // It comes across a token of full members that is used up.
    let full = token(&first, Role::Full, 1, 60_000);
    join(&TestDirectory::new("roles-3").host(), full.clone(), &[&first], None).await.unwrap();
    let (newcomer, exporter) = (member(joined.node).key, [6; 32]);
    let proof = full.prove(&exporter, &newcomer);
    let (token, issuer, name) = (full.id(), first.id(), String::new());
    let enrolment = Enrolment {
        token,
        issuer,
        proof,
        name,
        role: None,
        zone: None,
        release: None,
        if_taken: None,
    };
    let ask = Ask::Redeem { newcomer, exporter, enrolment };
    let answered =
        second.cluster.inner.peers.knock_at(first.cluster.address(), &ask).await.unwrap().1;
    let Answer::Refused { why, for_good: true } = answered else { panic!("it got in") };
    assert!(why.contains("role full, not edge"), "{why}");
}

#[tokio::test]
async fn a_token_is_good_though_its_issuer_was_once_started_in_the_future() {
    let first = Node::first("future").await;
    first.cluster.shutdown().await;
    let first = first.restart_with_clock(&[], 30 * 86_400_000).await;
    first.cluster.shutdown().await;
    let first = first.restart_with_clock(&[], 0).await;
    let directory = TestDirectory::new("future-newcomer");
    join(&directory.host(), token(&first, Role::Full, 1, 60_000), &[&first], None).await.unwrap();
}

#[tokio::test]
async fn a_newcomer_asks_each_seed_again_whatever_becomes_of_the_others() {
    let (first, other) = (Node::first("again").await, Node::first("again-other").await);
    let directory = TestDirectory::new("again-newcomer");
    let mut host = directory.host();
    host.network = Arc::new(Cable { network: host.network, pulled: Arc::default() });
    let token = token(&first, Role::Full, 1, 600_000);
    let address = first.cluster.address();
    first.cluster.shutdown().await;
    // One name is never resolved, one seed is of another cluster, and the right one comes back only
    // now.
    let seeds = vec![
        format!("{SILENT_NAME}:7400"),
        other.cluster.address().to_string(),
        address.to_string(),
    ];
    let joining = join_zone(&host, token, seeds, None, None);
    let (joined, _first) = tokio::join!(joining, async {
        until(|| other.cluster.inner.peers.endpoint().open_connections() > 0).await;
        first.restart_with_clock(&[], 0).await
    });
    joined.unwrap();
}

#[tokio::test]
async fn a_name_that_nobody_resolves_holds_up_no_other_seed() {
    let first = Node::first("names-1").await;
    let directory = TestDirectory::new("names-2");
    let_in(&first.directory.host(), &directory.host(), Role::Full, "names-2").unwrap();
    let mut config = config("names-2", &[first.cluster.address()]);
    config.seeds.insert(0, format!("{SILENT_NAME}:7400"));
    let second = Node::start(directory, config).await;
    second.sees_alive(&[&first]).await;
}

#[tokio::test]
async fn what_a_thief_states_after_his_exclusion_is_confirmed_by_no_clock_that_is_behind() {
    let first = Node::first("thief-1").await;
    let thief = first.join("thief-2", &first).await;
    let directory = TestDirectory::new("thief-3");
    let_in(&first.directory.host(), &directory.host(), Role::Full, "thief-3").unwrap();
    let host = host_with_clock(&directory, -3_600_000);
    let behind =
        Node::start_on(host, directory, config("thief-3", &[first.cluster.address()])).await;
    for node in [&first, &thief, &behind] {
        node.sees_alive(&[&first, &thief, &behind]).await;
    }
    until(|| behind.cluster.clock_skew_ms().is_some_and(|skew_ms| skew_ms < -3_000_000)).await;
    let all = [&first, &thief, &behind];
    all.iter().for_each(|node| node.cable_pulled.store(true, Ordering::Relaxed));
    first.cluster.state_operator(ADMIN_KEY).unwrap();
    first.cluster.exclude(thief.id(), Exclusion::Revoked, ADMIN_KEY).unwrap();
    // On a busy machine the others' clocks are known to some 100 ms.
    tokio::time::sleep(Duration::from_secs(1)).await;
    // Later the attacker finds a member that has not heard of it.
    let mole = [7; 32];
    let (_, admitted) = trust(&thief).admit(mole, Role::Full, None, "mole".into()).unwrap();
    assert_eq!(trust(&behind).merge(&admitted.news).news.len(), 1);
    trust(&behind).merge(&trust(&first).statements());
    trust(&behind).confirm().unwrap();
    assert_eq!(trust(&behind).standing(node_id(&mole)), Standing::Unknown);
}

#[tokio::test]
async fn who_brings_nonsense_to_the_door_is_noted() {
    let first = Node::first("nonsense-1").await;
    let second = first.join("nonsense-2", &first).await;
    let ask = Ask::Renew { credentials: vec![vec![0; 10].into()] };
    second.cluster.inner.peers.knock_at(first.cluster.address(), &ask).await.unwrap();
    assert_eq!(first.cluster.metrics().statements_refused.get(), 1);
}

#[tokio::test]
async fn who_brings_lies_about_members_is_named_and_they_are_counted() {
    let first = Node::first("lies-1").await;
    let liar = first.join("lies-2", &first).await;
    liar.sees_alive(&[&first]).await;
    let connection = liar.cluster.inner.peers.connection(first.id()).unwrap();
    (0..3).for_each(|lie| connection.send_facts(vec![lie]).unwrap());
    until(|| first.cluster.metrics().facts_refused.get() == 3).await;
    assert!(first.cluster.inner.peers.lock().accused.contains_key(&liar.id()));
}

/// A disk that takes nothing while it is full, and nothing yet while it is stuck.
struct Full {
    disk: Arc<dyn Disk>,
    is_full: Arc<AtomicBool>,
    is_stuck: Arc<AtomicBool>,
}

impl Disk for Full {
    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        self.disk.read(name)
    }
    fn replace(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        while self.is_stuck.load(Ordering::Relaxed) {
            #[expect(clippy::disallowed_methods, reason = "whoever writes has to wait")]
            std::thread::sleep(Duration::from_millis(10));
        }
        match self.is_full.load(Ordering::Relaxed) {
            true => Err(io::ErrorKind::StorageFull.into()),
            false => self.disk.replace(name, bytes),
        }
    }
    fn rename(&self, name: &str, new_name: &str) -> io::Result<()> {
        self.disk.rename(name, new_name)
    }
    fn open_storage(&self, name: &str) -> io::Result<Box<dyn redb::StorageBackend>> {
        self.disk.open_storage(name)
    }
}

#[tokio::test]
async fn a_full_disk_lets_nobody_in_whom_others_have_shut_out() {
    let first = Node::first("full-disk-1").await;
    let directory = TestDirectory::new("full-disk-2");
    let_in(&first.directory.host(), &directory.host(), Role::Full, "full-disk-2").unwrap();
    let is_full = Arc::new(AtomicBool::new(false));
    let host = directory.host();
    let is_stuck = Arc::default();
    let disk = Arc::new(Full { disk: host.disk.clone(), is_full: is_full.clone(), is_stuck });
    let seed = config("full-disk-2", &[first.cluster.address()]);
    let second = Node::start_on(Host { disk, ..host }, directory, seed).await;
    let third = first.join("full-disk-3", &first).await;
    let on_disk = || read_registry(&second.directory.host()).unwrap().standing(third.id());
    until(|| on_disk() == Standing::Enrolled(Role::Full)).await;
    is_full.store(true, Ordering::Relaxed);
    first.cluster.state_operator(ADMIN_KEY).unwrap();
    first.cluster.exclude(third.id(), Exclusion::Revoked, ADMIN_KEY).unwrap();
    until(|| trust(&second).standing(third.id()) == Standing::Excluded(Exclusion::Revoked)).await;
    trust(&second).keep();
    tokio::time::sleep(Duration::from_millis(100)).await;
    assert_eq!(on_disk(), Standing::Enrolled(Role::Full));
    is_full.store(false, Ordering::Relaxed);
    // The node does this regularly.
    trust(&second).keep();
    until(|| on_disk() == Standing::Excluded(Exclusion::Revoked)).await;
}

#[tokio::test]
async fn a_file_that_a_full_disk_refused_is_written_later() {
    let directory = TestDirectory::new("refused-file");
    let is_full = Arc::new(AtomicBool::new(true));
    let host = directory.host();
    let (disk, is_stuck) = (host.disk.clone(), Arc::default());
    let disk = Arc::new(Full { disk, is_full: is_full.clone(), is_stuck });
    let host = Host { disk, ..host };
    let mut file = SavedFile::new("test");
    file.save_soon(&host, b"old".to_vec());
    assert!(file.save(&host, b"new".to_vec()).is_err());
    is_full.store(false, Ordering::Relaxed);
    until(|| {
        // The node does this regularly.
        file.retry(&host);
        host.disk.read("test").unwrap().as_deref() == Some(b"new")
    })
    .await;
}

#[tokio::test]
async fn a_node_goes_on_while_its_disk_takes_a_new_member() {
    let first = Node::first("slow-disk-1").await;
    let directory = TestDirectory::new("slow-disk-2");
    let_in(&first.directory.host(), &directory.host(), Role::Full, "slow-disk-2").unwrap();
    let is_stuck = Arc::new(AtomicBool::new(false));
    let host = directory.host();
    let (is_full, stuck) = (Arc::default(), is_stuck.clone());
    let disk = Arc::new(Full { disk: host.disk.clone(), is_full, is_stuck: stuck });
    let seed = config("slow-disk-2", &[first.cluster.address()]);
    let second = Node::start_on(Host { disk, ..host }, directory, seed).await;
    second.sees_alive(&[&first]).await;
    is_stuck.store(true, Ordering::Relaxed);
    // All nodes of this test share a thread, so the test would hang if one waited for its disk.
    let third = first.join("slow-disk-3", &first).await;
    second.sees_alive(&[&first, &third]).await;
    is_stuck.store(false, Ordering::Relaxed);
    let on_disk = || read_registry(&second.directory.host()).unwrap().standing(third.id());
    until(|| on_disk() == Standing::Enrolled(Role::Full)).await;
}

#[tokio::test]
async fn a_node_runs_before_its_name_resolves_and_advertises_it_then() {
    let directory = TestDirectory::new("power-cut");
    let mut host = directory.host();
    let identity = found(&host, "lab", "first").unwrap();
    host.network = Arc::new(Cable { network: host.network, pulled: Arc::default() });
    let advertise = Some(format!("{UNKNOWN_NAME}:7400"));
    let config = ClusterConfig { advertise, ..config("power-cut", &[]) };
    let network = host.network.clone();
    let node = Cluster::start(host, config, identity, Arc::new(Answers::default())).await.unwrap();
    let known = "192.0.2.7:7400";
    crate::advertised::wait_for(known.into(), network, node.inner.publication.clone()).await;
    until(|| format!("{:?}", node.members().borrow().all[&node.local()].address).contains(known))
        .await;
}
