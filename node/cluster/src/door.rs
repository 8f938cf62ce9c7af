//! The door: the protocol for nodes that are not members, or cannot prove that they are.
//!
//! A connection at the door carries one [`Ask`] and one [`Answer`]. A newcomer asks to join. A
//! member asks for a [`Renewal`] if its certificate has expired, the other node does not know it
//! yet, or it was offline while the authority changed.

use std::net::SocketAddr;
use std::sync::Arc;

use fipple_protocol::NodeId;
use minicbor::bytes::ByteVec;
use minicbor::{Decode, Encode};
use quinn::VarInt;
use tokio::time::{Instant, timeout};

use super::connection::Close;
use super::endpoint::make_room;
use super::identity::node_id;
use super::naming::IfTaken;
use super::peers::Peers;
use super::registry::{PublicKey, Role, Standing};
use super::tls::{self, Peer};
use super::token::{Invalid, NEW_TOKEN, TokenId, Tokens};
use super::trust::{Renewal, Welcome};
use super::versions::Release;
use super::{DEFAULT_ZONE, encode, upkeep};
use crate::Error;
use crate::facts::FACT_TEXT_MAX_BYTES;
use std::time::Duration;

/// The longest request at the door, in bytes: enough for a member's credentials. This bounds what a
/// stranger can make the node buffer.
pub const DOOR_ASK_MAX_BYTES: usize = 24 * 1024;

/// The longest answer, in bytes: all statements of a large cluster, which only members send.
pub const DOOR_ANSWER_MAX_BYTES: usize = 4 * 1024 * 1024;

/// How long a question or an answer at the door may take: four packets and a write to a slow disk.
pub const DOOR_TIMEOUT: Duration = Duration::from_secs(5);

/// The label of what ties a proof to its connection (RFC 8446 section 7.5).
const EXPORTER_LABEL: &[u8] = b"EXPORTER-fipple-enrolment";

/// A request at the door.
#[derive(Encode, Decode)]
pub(super) enum Ask {
    /// To be let in.
    #[n(0)]
    Enrol(#[n(0)] Enrolment),
    /// A full member forwards a newcomer's request, because this node issued the token.
    #[n(1)]
    Redeem {
        #[n(0)]
        #[cbor(with = "minicbor::bytes")]
        newcomer: PublicKey,
        #[n(1)]
        #[cbor(with = "minicbor::bytes")]
        exporter: [u8; 32],
        #[n(2)]
        enrolment: Enrolment,
    },
    /// A member presents its credentials, and asks for registry updates and a new certificate.
    #[n(2)]
    Renew {
        #[n(0)]
        credentials: Vec<ByteVec>,
    },
    /// A node with no protocol version in common asks which ones this node supports.
    #[n(3)]
    Compare(#[n(0)] Release),
}

/// A newcomer's request to join.
#[derive(Clone, Encode, Decode)]
pub(super) struct Enrolment {
    #[n(0)]
    pub(super) token: TokenId,
    /// Who issued the token.
    #[n(1)]
    pub(super) issuer: NodeId,
    /// That the newcomer has the token's secret: see
    /// [`JoinToken::prove`](super::token::JoinToken::prove).
    #[n(2)]
    #[cbor(with = "minicbor::bytes")]
    pub(super) proof: [u8; 32],
    /// What its operator calls it.
    #[n(3)]
    pub(super) name: String,
    /// The requested role; none for the token's.
    #[n(4)]
    pub(super) role: Option<Role>,
    /// The requested zone; none for the token's.
    #[n(5)]
    pub(super) zone: Option<String>,
    /// Its release, which may be too new or too old to join.
    #[n(6)]
    pub(super) release: Option<Release>,
    /// None if the name need not be unique.
    #[n(7)]
    pub(super) if_taken: Option<IfTaken>,
}

/// A response at the door.
#[derive(Encode, Decode)]
pub(super) enum Answer {
    /// The newcomer is admitted.
    #[n(0)]
    Welcome {
        #[n(0)]
        welcome: Welcome,
        /// Where members are, `host:port`.
        #[n(1)]
        members: Vec<String>,
        /// The only zone that it may join; none for any.
        #[n(2)]
        zone: Option<String>,
    },
    /// Registry updates for a member.
    #[n(1)]
    Renewed {
        #[n(0)]
        statements: Vec<ByteVec>,
        /// None for an excluded node, or if this node is not a full member.
        #[n(1)]
        renewal: Option<Renewal>,
    },
    /// No.
    #[n(2)]
    Refused {
        /// Why, for people.
        #[n(0)]
        why: String,
        /// Whether it makes no sense to ask again, or to ask others.
        #[n(1)]
        for_good: bool,
    },
    /// The versions that this node supports.
    #[n(3)]
    Compared(#[n(0)] Release),
}

/// The value that binds a proof to this connection. Only its two ends know it.
pub(super) fn exporter(quic: &quinn::Connection) -> Result<[u8; 32], String> {
    let mut exporter = [0; 32];
    let exported = quic.export_keying_material(&mut exporter, EXPORTER_LABEL, b"");
    exported.map(|()| exporter).map_err(|_| "cannot export a key from the TLS session".into())
}

/// Asks at another's door, and closes the connection.
pub(super) async fn knock(quic: &quinn::Connection, ask: &Ask) -> Result<Answer, String> {
    // The requester has already checked the responder, and members send long answers.
    make_room(quic);
    let exchange = async {
        send(quic, ask).await?;
        let answer = receive(quic, DOOR_ANSWER_MAX_BYTES).await?;
        minicbor::decode(&answer).map_err(|error| format!("cannot decode its answer: {error}"))
    };
    let answer =
        timeout(DOOR_TIMEOUT, exchange).await.unwrap_or_else(|_| Err("no answer in time".into()));
    quic.close(Close::Done.code(), b"thanks");
    answer
}

async fn send<M: Encode<()>>(quic: &quinn::Connection, message: &M) -> Result<(), String> {
    let bytes = encode(message);
    let mut stream = quic.open_uni().await.map_err(|error| error.to_string())?;
    stream.write_all(&bytes).await.map_err(|error| error.to_string())?;
    stream.finish().map_err(|error| error.to_string())
}

/// Reads one message chunk by chunk as it arrives, so that QUIC does not have to buffer it.
async fn receive(quic: &quinn::Connection, max_bytes: usize) -> Result<Vec<u8>, String> {
    let mut stream = quic.accept_uni().await.map_err(|error| error.to_string())?;
    let mut bytes = Vec::new();
    while let Some(piece) =
        stream.read_chunk(usize::MAX, false).await.map_err(|error| error.to_string())?
    {
        let begin = usize::try_from(piece.offset).unwrap_or(usize::MAX);
        let end = begin.saturating_add(piece.bytes.len());
        if end > max_bytes {
            return Err(format!("the message is longer than {max_bytes} bytes"));
        }
        bytes.resize(bytes.len().max(end), 0);
        bytes[begin..end].copy_from_slice(&piece.bytes);
    }
    Ok(bytes)
}

/// Closes the connection with a reason.
fn refuse(quic: &quinn::Connection, why: &str) -> String {
    quic.close(Close::Refused.code(), why.as_bytes());
    why.to_owned()
}

impl Peers {
    /// Serves one connection at the door.
    pub(super) async fn open_the_door(
        self: &Arc<Self>,
        quic: &quinn::Connection,
    ) -> Result<(), String> {
        let peer = tls::peer(quic).ok_or("it presented no valid certificate")?;
        // It has one stream for its question, and needs no other.
        quic.set_max_concurrent_uni_streams(VarInt::from_u32(0));
        let belongs = matches!(self.trust().standing(peer.id), Standing::Enrolled(_));
        if belongs {
            self.strangers().forgive(quic.remote_address());
        } else if !self.strangers().may_ask(Instant::now(), quic.remote_address()) {
            return Err(refuse(quic, "too many requests from this address: try again soon"));
        }
        let served = async {
            let ask = receive(quic, DOOR_ASK_MAX_BYTES).await.map_err(|why| refuse(quic, &why))?;
            self.metrics().doors_opened.inc();
            let answer = match minicbor::decode(&ask) {
                Ok(Ask::Enrol(enrolment)) => self.enrol(peer.key, exporter(quic)?, enrolment).await,
                Ok(Ask::Redeem { newcomer, exporter, enrolment }) => {
                    self.redeem_for(&peer, newcomer, exporter, enrolment).await
                }
                Ok(Ask::Renew { credentials }) => self.renew_for(&peer, &credentials),
                Ok(Ask::Compare(release)) => self.compare_for(&peer, &release),
                Err(error) if error.is_unknown_variant() => Answer::Refused {
                    why: format!(
                        "fipple {} does not support this request: upgrade it",
                        env!("CARGO_PKG_VERSION")
                    ),
                    for_good: false,
                },
                Err(error) => {
                    return Err(refuse(quic, &format!("cannot decode the request: {error}")));
                }
            };
            send(quic, &answer).await?;
            // The other closes when it has it all.
            quic.closed().await;
            Ok(())
        };
        let served = async {
            tokio::select! {
                biased;
                served = served => served,
                // They would be kept until somebody reads them.
                Ok(_) = quic.read_datagram() => {
                    Err(refuse(quic, "datagrams are not allowed on this connection"))
                }
            }
        };
        timeout(2 * DOOR_TIMEOUT, served)
            .await
            .unwrap_or_else(|_| Err(refuse(quic, "the request took too long")))
    }

    /// Tells a member which versions this node speaks, and the log what is wrong.
    fn compare_for(&self, asker: &Peer, release: &Release) -> Answer {
        if !self.trust().may_be_told(asker) {
            return Answer::Refused { why: "it belongs to another cluster".into(), for_good: true };
        }
        let own = Release::own(self.endpoint().versions());
        if let Some(why) = own.rift(release) {
            tracing::warn!(
                node = %asker.id, why,
                "cannot talk to a member that runs an incompatible version"
            );
        }
        Answer::Compared(own)
    }

    /// Asks an incompatible node for its versions, and returns an explanation of the mismatch.
    pub(super) async fn compare_versions(&self, address: SocketAddr) -> String {
        let own = Release::own(self.endpoint().versions());
        match self.knock_at(address, &Ask::Compare(own.clone())).await {
            Ok((_, Answer::Compared(other))) => own.rift(&other).unwrap_or_else(|| {
                "it does not support the protocol versions that it reports".into()
            }),
            Ok((_, Answer::Refused { why, .. })) | Err(why) => {
                format!("its protocol versions are incompatible: {why}")
            }
            Ok(_) => "its protocol versions are incompatible".into(),
        }
    }

    /// Lets a newcomer in whose token this node has issued, or asks the node that has.
    async fn enrol(
        self: &Arc<Self>,
        newcomer: PublicKey,
        exporter: [u8; 32],
        enrolment: Enrolment,
    ) -> Answer {
        let own = Release::own(self.endpoint().versions());
        if let Some(why) = enrolment.release.as_ref().and_then(|release| release.rift(&own)) {
            return Answer::Refused { why, for_good: true };
        }
        if enrolment.issuer == self.local() {
            return self.redeem(newcomer, exporter, enrolment).await;
        }
        let issuer = enrolment.issuer;
        if let Standing::Excluded(how) = self.trust().standing(issuer) {
            let why = format!(
                "the token was created by node {issuer}, which {} the cluster. {NEW_TOKEN}",
                how.phrase()
            );
            return Answer::Refused { why, for_good: true };
        }
        let refused = |why: String| {
            let why = format!(
                "only node {issuer}, which created the token, can redeem it, and that node {why}"
            );
            Answer::Refused { why, for_good: false }
        };
        // The way that works may be through a relay.
        let in_use = self.connection(issuer).map(|connection| connection.quic.remote_address());
        let Some(address) = in_use.or_else(|| self.address_of(issuer)) else {
            return refused("has no known address".into());
        };
        let ask = Ask::Redeem { newcomer, exporter, enrolment };
        match self.knock_at(address, &ask).await {
            Ok((peer, answer)) if peer.id == issuer => answer,
            Ok(_) => refused("is not at the address that it reported".into()),
            Err(why) => refused(format!("cannot be reached: {why}")),
        }
    }

    async fn redeem_for(
        self: &Arc<Self>,
        asker: &Peer,
        newcomer: PublicKey,
        exporter: [u8; 32],
        enrolment: Enrolment,
    ) -> Answer {
        if self.trust().check(asker).is_err()
            || self.trust().standing(asker.id) != Standing::Enrolled(Role::Full)
        {
            return Answer::Refused {
                why: "only full members may ask to admit a new node".into(),
                for_good: true,
            };
        }
        self.redeem(newcomer, exporter, enrolment).await
    }

    /// Lets a newcomer in if its token is good for that. The thread of the calls does not wait for
    /// the disk, which counts the use.
    async fn redeem(
        self: &Arc<Self>,
        newcomer: PublicKey,
        exporter: [u8; 32],
        enrolment: Enrolment,
    ) -> Answer {
        let peers = self.clone();
        let redeem = async move { peers.redeem_now(newcomer, &exporter, &enrolment) };
        let answer = self.endpoint().host().on_service_thread(redeem).await;
        answer.unwrap_or_else(|error| Answer::Refused { why: error.to_string(), for_good: false })
    }

    fn redeem_now(
        self: &Arc<Self>,
        newcomer: PublicKey,
        exporter: &[u8; 32],
        enrolment: &Enrolment,
    ) -> Answer {
        match self.try_redeem(newcomer, exporter, enrolment) {
            Ok(Ok(welcome)) => welcome,
            Ok(Err(invalid)) => {
                // Its name is whatever a stranger says.
                tracing::warn!(node = %node_id(&newcomer), %invalid, "refused to admit a node");
                Answer::Refused { why: invalid.to_string(), for_good: true }
            }
            Err(error) => {
                tracing::error!(%error, "failed to admit a node");
                Answer::Refused { why: error.to_string(), for_good: false }
            }
        }
    }

    /// The use is counted before the newcomer gets the answer. A retry with the same key, after a
    /// lost answer, is not counted again.
    fn try_redeem(
        self: &Arc<Self>,
        newcomer: PublicKey,
        exporter: &[u8; 32],
        enrolment: &Enrolment,
    ) -> Result<Result<Answer, Invalid>, Error> {
        let mut tokens = Tokens::load(self.endpoint().host())?;
        let id = node_id(&newcomer);
        let enrolled = match self.trust().standing(id) {
            Standing::Enrolled(role) => Some(role),
            Standing::Excluded(_) | Standing::Unknown => None,
        };
        let is_in = enrolled.is_some();
        let checked = tokens.check(enrolment.token, &enrolment.proof, exporter, &newcomer, is_in);
        let terms = match checked {
            Ok(terms) => terms.clone(),
            Err(invalid) => return Ok(Err(invalid)),
        };
        // An existing member keeps its role, whatever token it presents.
        if let Some(role) = enrolled.or(enrolment.role).filter(|role| *role != terms.role) {
            return Ok(Err(Invalid::OtherRole(terms.role, role)));
        }
        let zone = match (terms.zone, &enrolment.zone) {
            (Some(only), Some(wanted)) if only != *wanted => {
                return Ok(Err(Invalid::OtherZone(only)));
            }
            (Some(only), _) => Some(only),
            // An edge commands the switches of its zone: it cannot choose another one later.
            (None, wanted) if terms.role == Role::Edge => {
                let wanted = wanted.clone().unwrap_or_else(|| DEFAULT_ZONE.into());
                // It would receive the accounts and passwords of a site that it was not assigned
                // to.
                if !is_in && self.inbox.handler.is_zone_in_use(&wanted) {
                    return Ok(Err(Invalid::ZoneInUse(wanted)));
                }
                Some(wanted)
            }
            (None, _) => None,
        };
        // No character takes more than four bytes.
        let name: String = enrolment
            .name
            .chars()
            .filter(|one| !one.is_control())
            .take(FACT_TEXT_MAX_BYTES / 4)
            .collect();
        let name = match enrolment.if_taken.filter(|_| !is_in) {
            Some(rule) => match rule.settle(&name, |name| self.is_name_taken(name)) {
                Some(free) => free,
                None => return Ok(Err(Invalid::NameTaken(name))),
            },
            None => name,
        };
        tracing::info!(node = %id, name, role = terms.role.word(), "admitting a new node");
        let (welcome, merged) = self.trust().admit(newcomer, terms.role, zone.clone(), name)?;
        if !is_in {
            tokens.use_once(enrolment.token)?;
        }
        self.pass_on(&merged.news, None);
        let members = self.member_addresses();
        Ok(Ok(Answer::Welcome { welcome, members, zone }))
    }

    fn is_name_taken(&self, name: &str) -> bool {
        let registry = self.trust().registry().borrow().clone();
        registry.members().any(|(_, member)| member.name.eq_ignore_ascii_case(name))
            || self.inbox.handler.has_switch(name)
    }

    /// Notifies a full member that this node is leaving for good; that member notifies the others.
    pub(super) async fn say_farewell(self: &Arc<Self>) -> Result<(), Error> {
        let ask = Ask::Renew { credentials: vec![self.trust().farewell()?.into()] };
        for (node, address) in self.connected_peers() {
            if self.trust().standing(node) != Standing::Enrolled(Role::Full) {
                continue;
            }
            if let Ok((_, Answer::Renewed { statements, .. })) = self.knock_at(address, &ask).await
            {
                self.trust()
                    .decide(&statements.iter().map(|one| one.as_slice()).collect::<Vec<_>>())?;
            }
            if matches!(self.trust().standing(self.local()), Standing::Excluded(_)) {
                return Ok(());
            }
        }
        let why = "leaving needs a connection to a full member, and there is none at the moment. \
                   Try again later, or stop this node and run `fipple members remove` on a full \
                   member";
        Err(Error::NotDecided(why.into()))
    }

    /// Gives a member what it needs to be accepted again.
    fn renew_for(self: &Arc<Self>, asker: &Peer, credentials: &[ByteVec]) -> Answer {
        let credentials: Vec<_> = credentials.iter().map(|signed| signed.as_slice()).collect();
        let merged = self.trust().merge(&credentials);
        self.note_refused(asker.id, &merged);
        self.pass_on(&merged.news, None);
        if !merged.news.is_empty() {
            // Nobody else has heard yet of one that leaves.
            upkeep::confirm(self);
        }
        let all = |statements: Vec<Vec<u8>>| statements.into_iter().map(ByteVec::from).collect();
        match self.trust().standing(asker.id) {
            Standing::Enrolled(role) => Answer::Renewed {
                statements: all(self.trust().statements()),
                renewal: self.trust().renew(asker.key, role).ok(),
            },
            Standing::Excluded(_) => Answer::Renewed {
                statements: all(self.trust().credentials(asker.id)),
                renewal: None,
            },
            Standing::Unknown => {
                self.metrics().distrusted.inc();
                tracing::warn!(
                    node = %asker.id,
                    "refused a certificate to a node that is not a member of this cluster"
                );
                let why = "this node is not a member of the cluster: join with a new token and an \
                           empty data directory";
                Answer::Refused { why: why.into(), for_good: true }
            }
        }
    }
}
