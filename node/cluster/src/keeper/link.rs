//! A member's end of a keeper's connection.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use fipple_protocol::NodeId;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use quinn::{RecvStream, SendStream, VarInt};
use tokio::sync::{Mutex, mpsc};
use tokio::time::timeout;

use super::may_control;
use super::roster::Briefing;
use crate::connection::Close;
use crate::endpoint::make_room;
use crate::membership::MEMBERS;
use crate::net::BoxStream;
use crate::peers::{Peers, refuse};
use crate::{Cluster, Shared, encode, node_id, tls};

/// A keeper's concurrent questions. Each takes milliseconds, and further ones wait at the keeper.
const QUESTIONS_MAX: u32 = 32;

/// How often the members' addresses are compared with what the keeper was told.
const BRIEFING_INTERVAL: Duration = Duration::from_secs(2);

/// Where keepers wait until the node takes them.
pub(crate) struct Lobby {
    entrance: mpsc::Sender<KeeperLink>,
    exit: Mutex<mpsc::Receiver<KeeperLink>>,
    /// Each connection holds one clone.
    seats: Arc<()>,
}

impl Default for Lobby {
    fn default() -> Self {
        let (entrance, exit) = mpsc::channel(MEMBERS);
        Self { entrance, exit: Mutex::new(exit), seats: Arc::default() }
    }
}

impl Lobby {
    /// How many keepers are connected.
    pub(crate) fn connected(&self) -> usize {
        Arc::strong_count(&self.seats) - 1
    }
}

impl Peers {
    /// Takes a keeper's connection, if a member has certified it and this node may use its switch.
    pub(crate) fn admit_keeper(&self, quic: quinn::Connection) -> Result<(), String> {
        let issued = tls::peer(&quic).and_then(|it| it.issued(self.endpoint().time().unix_ms()));
        let registry = self.trust().registry().borrow().clone();
        let home = issued.map(|issued| node_id(&issued.by));
        let Some(home) = home.filter(|home| may_control(&registry, self.local(), *home)) else {
            return Err(refuse(&quic, Close::Refused, "this node may not control that switch"));
        };
        self.strangers().forgive(quic.remote_address());
        let link = KeeperLink(Shared::new(Inner { home, quic, _seat: self.lobby.seats.clone() }));
        self.lobby.entrance.try_send(link).map_err(|_| "too many keepers are waiting".to_owned())
    }
}

impl Cluster {
    /// The next keeper that asks this node to stand by for its switch. Dropping the link declines.
    pub async fn accept_keeper(&self) -> Option<KeeperLink> {
        self.inner.peers.lobby.exit.lock().await.recv().await
    }
}

/// The connection from another machine's keeper. Clones share it, and are equal.
#[derive(Clone)]
pub struct KeeperLink(Shared<Inner>);

struct Inner {
    home: NodeId,
    quic: quinn::Connection,
    _seat: Arc<()>,
}

impl PartialEq for KeeperLink {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq::<Inner>(&*self.0, &*other.0)
    }
}

impl KeeperLink {
    /// The member on whose machine the keeper runs.
    pub fn home(&self) -> NodeId {
        self.0.home
    }

    /// Whether the connection still exists.
    pub fn is_open(&self) -> bool {
        self.0.quic.close_reason().is_none()
    }

    /// Ends the connection and all its tunnels.
    pub fn close(&self) {
        self.0.quic.close(Close::Done.code(), b"this node no longer stands by");
    }

    /// A new tunnel, which the keeper sees with its first byte. The caller sets the timeout.
    ///
    /// # Errors
    /// If the connection has ended.
    pub async fn tunnel(&self) -> io::Result<BoxStream> {
        let (send, receive) = self.0.quic.open_bi().await?;
        Ok(Box::new(tokio::io::join(receive, send)))
    }

    /// Briefs the keeper and answers its questions, until the connection ends or its node is no
    /// longer a member. Without an answer, the keeper asks the next member.
    pub async fn serve<Answer: Future<Output = Option<Vec<u8>>>>(
        &self,
        cluster: &Cluster,
        question_max_bytes: usize,
        answer: impl Fn(Vec<u8>) -> Answer,
    ) {
        let (quic, answer) = (&self.0.quic, &answer);
        make_room(quic);
        quic.set_max_concurrent_bi_streams(VarInt::from_u32(QUESTIONS_MAX));
        let reply = |(mut send, mut receive): (SendStream, RecvStream)| async move {
            let question = receive.read_to_end(question_max_bytes).await.ok()?;
            send.write_all(&answer(question).await?).await.ok()
        };
        let mut registry = cluster.registry();
        let mut excluded = std::pin::pin!(async {
            let _ = registry.wait_for(|all| !may_control(all, cluster.local(), self.home())).await;
        });
        let mut briefing = std::pin::pin!(self.keep_briefed(cluster));
        let mut replies = FuturesUnordered::new();
        loop {
            tokio::select! {
                biased;
                () = &mut excluded => break,
                _ = &mut briefing => break,
                Some(_) = replies.next() => {}
                stream = quic.accept_bi() => match stream {
                    Ok(stream) => replies.push(reply(stream)),
                    Err(_) => break,
                },
            }
        }
        self.close();
    }

    async fn keep_briefed(&self, cluster: &Cluster) -> io::Result<()> {
        let (trust, mut registry, mut told) =
            (cluster.inner.peers.trust(), cluster.registry(), None);
        loop {
            let known = (trust.digest(), cluster.contacts_for(self.home()));
            if told.as_ref() != Some(&known) {
                let briefing = encode(&Briefing::new(trust.statements(), known.1.clone()));
                self.0.quic.open_uni().await?.write_all(&briefing).await?;
                told = Some(known);
            }
            let _unchanged = timeout(BRIEFING_INTERVAL, registry.changed()).await;
        }
    }
}
