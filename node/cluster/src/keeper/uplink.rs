//! A keeper's connections to the members that stand by for its switch.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Context, ensure};
use fipple_protocol::NodeId;
use futures_util::StreamExt;
use futures_util::future::{BoxFuture, select_ok};
use futures_util::stream::FuturesUnordered;
use quinn::{ClientConfig, IdleTimeout, VarInt};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::PROTOCOL;
use super::pass::{PASS_FILE, Pass};
use super::roster::Roster;
use crate::connection::Close;
use crate::endpoint::{client_config, dialing_endpoint, make_room, transport_config};
use crate::net::{BoxStream, Host, Locked};
use crate::newcomer::JOIN_STAGGER;
use crate::peers::{DIAL_BACKOFF_MAX, QUIC_HANDSHAKE_TIMEOUT};
use crate::registry::Role;
use crate::{boxed, encode, tls};

/// How many members stand by for a switch. Two may die together with its own node, and a hundred
/// machines need 300 connections instead of 10,000.
pub const STANDBYS: usize = 3;

/// How often the pass is read, and the standbys are chosen.
const ROUND: Duration = Duration::from_millis(500);

/// Silence after which either side gives the other up. A node may use a gate for 6 s after reading
/// it, so the connection is worthless by then.
const IDLE_TIMEOUT: Duration = Duration::from_secs(8);
const KEEP_ALIVE: Duration = Duration::from_secs(2);

/// How late a packet may be before it counts as lost. With QUIC's defaults, a link that reorders
/// packets keeps the congestion window at its minimum, and events fall seconds behind.
const REORDERED_PACKETS: u32 = 32;
const REORDERED_ROUND_TRIPS: f32 = 1.5;

/// One member's concurrent tunnels. An attached node has three, and may be replacing them.
const TUNNELS_MAX: u32 = 8;

/// The largest briefing or answer. A full registry has about a megabyte.
const MESSAGE_MAX_BYTES: usize = 4 << 20;

/// How long a member may take to answer before the next one is asked as well. A call is waiting.
const ANSWER_STAGGER: Duration = Duration::from_millis(300);

/// What the keeper has learned. Its node may have died before a revocation.
const ROSTER_FILE: &str = "keeper.roster";

/// Serves a tunnel that this member has opened.
type Serve = dyn Fn(NodeId, BoxStream) -> BoxFuture<'static, ()> + Send + Sync;

/// A keeper's side of the cluster. Clones share their state.
#[derive(Clone, Default)]
pub struct Uplink {
    /// The members that are past their first attempt.
    links: Arc<Mutex<BTreeMap<NodeId, Link>>>,
}

enum Link {
    Up { quic: quinn::Connection, tunnels: usize },
    Down,
}

/// What lasts as long as the keeper's node keeps its identity.
struct Session {
    uplink: Uplink,
    host: Host,
    tls: ClientConfig,
    roster: watch::Sender<Roster>,
    serve: Arc<Serve>,
}

impl Uplink {
    /// Keeps [`STANDBYS`] members connected, with the [`PASS_FILE`] on the host's disk.
    pub async fn run(
        &self,
        host: &Host,
        serve: impl Fn(NodeId, BoxStream) -> BoxFuture<'static, ()> + Send + Sync + 'static,
    ) -> Infallible {
        let serve: Arc<Serve> = Arc::new(serve);
        loop {
            if let Err(error) = self.follow_pass(host, serve.clone()).await {
                tracing::debug!(%error, "the keeper cannot use its pass");
            }
            self.links.locked().clear();
            sleep(ROUND).await;
        }
    }

    /// The first answer of a standby, the nearest one first. The caller sets the timeout.
    pub async fn ask(&self, question: &[u8]) -> Option<Vec<u8>> {
        let connection = |link: &Link| match link {
            Link::Up { quic, .. } => Some(quic.clone()),
            Link::Down => None,
        };
        let mut standbys: Vec<_> = self.links.locked().values().filter_map(connection).collect();
        standbys.sort_by_cached_key(quinn::Connection::rtt);
        let (mut standbys, mut asked) = (standbys.into_iter(), FuturesUnordered::new());
        loop {
            asked.extend(standbys.next().map(|quic| ask_one(quic, question)));
            if let Ok(answer) = timeout(ANSWER_STAGGER, asked.next()).await
                && let Some(answer) = answer?
            {
                return Some(answer);
            }
        }
    }

    /// Returns when the pass is that of another node.
    async fn follow_pass(&self, host: &Host, serve: Arc<Serve>) -> anyhow::Result<()> {
        let mut bytes = host.disk.read(PASS_FILE)?.context("the node has not written it")?;
        let pass: Pass = minicbor::decode(&bytes)?;
        let (home, tls) = (pass.home, dialing_config(&pass)?);
        let mut roster = Roster::new(home, pass.founder);
        let mut saved = host.disk.read(ROSTER_FILE).ok().flatten().unwrap_or_default();
        for briefing in minicbor::decode(&saved).into_iter().chain([pass.briefing]) {
            roster.learn(home, briefing);
        }
        let (roster, mut changes) = watch::channel(roster);
        let (uplink, host) = (self.clone(), host.clone());
        let session = Arc::new(Session { uplink, host, tls, roster, serve });
        let (disk, mut tasks, mut is_saved) = (&session.host.disk, BTreeMap::new(), false);
        loop {
            session.choose(&mut tasks);
            if !is_saved {
                let known = encode(&session.roster.borrow().to_briefing());
                is_saved = known == saved || disk.replace(ROSTER_FILE, &known).is_ok();
                saved = if is_saved { known } else { saved };
            }
            is_saved &= timeout(ROUND, changes.changed()).await.is_err();
            if let Some(new) = disk.read(PASS_FILE).ok().flatten().filter(|new| *new != bytes) {
                let pass: Pass = minicbor::decode(&new)?;
                if pass.home != home {
                    return Ok(());
                }
                session.roster.send_modify(|roster| roster.learn(home, pass.briefing));
                bytes = new;
            }
        }
    }
}

async fn ask_one(quic: quinn::Connection, question: &[u8]) -> Option<Vec<u8>> {
    let (mut send, mut receive) = quic.open_bi().await.ok()?;
    send.write_all(question).await.ok()?;
    send.finish().ok()?;
    receive.read_to_end(MESSAGE_MAX_BYTES).await.ok().filter(|answer| !answer.is_empty())
}

fn dialing_config(pass: &Pass) -> Result<ClientConfig, crate::Error> {
    let mut transport = transport_config();
    transport
        .max_idle_timeout(IdleTimeout::try_from(IDLE_TIMEOUT).ok())
        .keep_alive_interval(Some(KEEP_ALIVE))
        .packet_threshold(REORDERED_PACKETS)
        .time_threshold(REORDERED_ROUND_TRIPS);
    let mut config = client_config(&pass.shown(), vec![PROTOCOL.to_vec()])?;
    config.transport_config(Arc::new(transport));
    Ok(config)
}

impl Session {
    /// Goes down the ranking until enough members respond. Better ones that do not are retried.
    /// Dropping a member's task closes its tunnels.
    fn choose(self: &Arc<Self>, tasks: &mut BTreeMap<NodeId, JoinSet<()>>) {
        let (mut chosen, mut vacant) = (self.roster.borrow().ranking(), STANDBYS);
        let mut links = self.uplink.links.locked();
        chosen.retain(|member| match links.get(member) {
            // With several tunnels it is attached, and a takeover would disturb callers.
            Some(Link::Up { tunnels, .. }) if vacant == 0 => *tunnels > 1,
            _ if vacant == 0 => false,
            Some(Link::Down) => true,
            Some(Link::Up { .. }) | None => {
                vacant -= 1;
                true
            }
        });
        tasks.retain(|member, _| chosen.contains(member));
        for (member, link) in links.extract_if(.., |member, _| !chosen.contains(member)) {
            if let Link::Up { quic, .. } = link {
                tracing::info!(%member, "the keeper has dropped a standby node");
                quic.close(Close::Done.code(), b"this node no longer stands by");
            }
        }
        for member in chosen {
            let task = || JoinSet::from_iter([boxed(self.clone().stay_connected(member))]);
            tasks.entry(member).or_insert_with(task);
        }
    }

    async fn stay_connected(self: Arc<Self>, member: NodeId) {
        let mut pause = ROUND;
        loop {
            let Err(error) = self.serve_member(member).await;
            if let Some(Link::Up { .. }) = self.set(member, Link::Down) {
                tracing::info!(%member, %error, "the keeper has lost a standby node");
                pause = ROUND;
            } else {
                tracing::debug!(%member, %error, "a member does not stand by");
            }
            sleep(pause).await;
            pause = (pause * 2).min(self.longest_pause());
        }
    }

    /// Each dial costs 10 KB, and members behind another NAT never answer. So while the switch has
    /// a standby, the members that are down take turns.
    fn longest_pause(&self) -> Duration {
        let links = self.uplink.links.locked();
        let down = links.values().filter(|link| matches!(link, Link::Down)).count();
        let turns = if down < links.len() { down.max(1) } else { 1 };
        DIAL_BACKOFF_MAX * turns as u32
    }

    fn set(&self, member: NodeId, link: Link) -> Option<Link> {
        self.uplink.links.locked().insert(member, link)
    }

    async fn serve_member(&self, member: NodeId) -> anyhow::Result<Infallible> {
        let addresses = self.roster.borrow().addresses(member);
        ensure!(!addresses.is_empty(), "it has no address");
        let attempts = (0..).zip(addresses).map(|(place, address)| {
            Box::pin(async move {
                sleep(JOIN_STAGGER * place).await;
                timeout(QUIC_HANDSHAKE_TIMEOUT, self.dial(member, address)).await?
            })
        });
        let quic = select_ok(attempts).await?.0;
        make_room(&quic);
        // The first briefing says that the member agrees.
        timeout(IDLE_TIMEOUT, self.hear_briefing(member, &quic)).await??;
        quic.set_max_concurrent_bi_streams(VarInt::from_u32(TUNNELS_MAX));
        tracing::info!(%member, "a node stands by for the switch");
        let mut briefing = Box::pin(self.hear_briefing(member, &quic));
        let mut tunnels = FuturesUnordered::new();
        loop {
            self.set(member, Link::Up { quic: quic.clone(), tunnels: tunnels.len() });
            tokio::select! {
                biased;
                heard = &mut briefing => {
                    heard?;
                    briefing.set(self.hear_briefing(member, &quic));
                }
                Some(()) = tunnels.next() => {}
                stream = quic.accept_bi() => {
                    let (send, receive) = stream?;
                    tunnels.push((self.serve)(member, Box::new(tokio::io::join(receive, send))));
                }
            }
        }
    }

    async fn dial(&self, member: NodeId, to: SocketAddr) -> anyhow::Result<quinn::Connection> {
        let endpoint = dialing_endpoint(&self.host, to)?;
        let quic =
            endpoint.connect_with(self.tls.clone(), to, tls::server_name(Role::Full))?.await?;
        ensure!(tls::peer(&quic).is_some_and(|peer| peer.id == member), "{to} has another key");
        Ok(quic)
    }

    async fn hear_briefing(&self, member: NodeId, quic: &quinn::Connection) -> anyhow::Result<()> {
        let bytes = quic.accept_uni().await?.read_to_end(MESSAGE_MAX_BYTES).await?;
        let briefing = minicbor::decode(&bytes)?;
        self.roster.send_modify(|roster| roster.learn(member, briefing));
        Ok(())
    }
}
