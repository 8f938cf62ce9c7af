//! This node's credentials and trust: the registry, the keys of the cluster's certificate authority
//! if it has them, and its own certificate.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use fipple_protocol::NodeId;
use minicbor::bytes::ByteVec;
use minicbor::{Decode, Encode};
use ring::signature::{Ed25519KeyPair, KeyPair};
use rustls::pki_types::CertificateDer;
use tokio::sync::watch;

use super::authority::{Authority, self_issued};
use super::encode;
use super::identity::{Identity, derive_secret, node_id};
use super::registry::{
    AuthorityKey, Book, Exclusion, Merged, NO_ROOM, PublicKey, REGISTRY_FILE, Registry, Role,
    Signed, Standing, Statement,
};
use super::saved_file::SavedFile;
use super::time::Time;
use super::tls::{Peer, Shown, expires_ms, public_key};
use crate::net::{Host, Locked};
use crate::{Error, Remedy};
use std::time::Duration;

/// A certificate is renewed after two thirds of its life, which leaves 56 hours to try again.
pub const CERTIFICATE_RENEWAL_BEFORE_END: Duration = Duration::from_secs(56 * 3600);

/// How long the key of a new certificate authority may take to arrive, in milliseconds. After that,
/// a node that still lacks it may create the next authority without it.
pub const AUTHORITY_LOST_AFTER_MS: u64 = 3_600_000;

/// The keys of the cluster's certificate authorities, PKCS #8 in PEM. Full members have it.
const AUTHORITY_FILE: &str = "ca.key";

/// The node's certificate and its issuer's: a list of bytes in CBOR.
const CERTIFICATE_FILE: &str = "node.certificate";

/// Why a peer is not accepted as a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Distrust {
    /// It belonged once.
    #[error(
        "it {} the cluster: to come back, it needs a new token and an empty data directory",
        .0.phrase()
    )]
    Excluded(Exclusion),
    /// As far as this node knows, no member has admitted it, or its certificate is from an unknown
    /// authority.
    #[error(
        "it is not a known member: either it belongs to another cluster, or this node has not \
         heard yet that it joined"
    )]
    Unknown,
    /// Its certificate has ended.
    #[error("its certificate has expired: it has to renew it first")]
    Expired,
}

/// The node's trust. What an operator decides here is on the disk before anybody acts on it; what
/// others have decided is written later, and can be learned again.
pub(crate) struct Trust {
    host: Host,
    time: Time,
    identity: Arc<Identity>,
    state: Mutex<State>,
    registry: watch::Sender<Arc<Registry>>,
    judges_expiry: AtomicBool,
}

struct State {
    book: Book,
    book_file: SavedFile,
    /// None but in full members.
    authorities: Vec<Authority>,
    authorities_file: SavedFile,
    certificate: Option<OwnCertificate>,
    certificate_file: SavedFile,
}

struct OwnCertificate {
    chain: Vec<CertificateDer<'static>>,
    expires_ms: u64,
}

/// What a newcomer has to keep to be a member.
#[derive(Encode, Decode)]
pub(super) struct Welcome {
    #[n(0)]
    pub(super) cluster_name: String,
    #[n(1)]
    pub(super) founder: NodeId,
    #[n(2)]
    pub(super) statements: Vec<ByteVec>,
    #[n(3)]
    pub(super) renewal: Renewal,
}

/// What a member is given from time to time.
#[derive(Encode, Decode)]
pub(super) struct Renewal {
    /// A certificate over its key, and that of the authority which issued it.
    #[n(0)]
    pub(super) certificate: Vec<ByteVec>,
    /// The keys of the authorities, PKCS #8 in PEM; empty for one that is no full member.
    #[n(1)]
    pub(super) authorities_pem: String,
}

impl Welcome {
    /// Writes it to the disk, then the newcomer's identity: if the identity exists, so does the
    /// rest.
    pub(super) fn settle(
        &self,
        host: &Host,
        time: &Time,
        identity: &Identity,
    ) -> Result<(), Error> {
        let mut book = Book::new(&self.cluster_name, self.founder);
        let merged =
            book.merge(time.unix_ms(), self.statements.iter().map(|signed| signed.as_slice()));
        if !matches!(book.registry().standing(identity.id()), Standing::Enrolled(_)) {
            let detail = format!("it does not list this node as a member ({:?})", merged.refused);
            return Err(Error::Damaged { file: "the seed's answer".into(), detail });
        }
        book.save(host)?;
        self.renewal.save(host)?;
        identity.save(host)
    }
}

impl Renewal {
    fn save(&self, host: &Host) -> Result<(), Error> {
        if !self.authorities_pem.is_empty() {
            write(host, AUTHORITY_FILE, self.authorities_pem.as_bytes())?;
        }
        write(host, CERTIFICATE_FILE, &encode(&self.certificate))
    }
}

impl Trust {
    /// The trust that the data directory holds.
    pub(super) fn load(host: &Host, time: Time, identity: Arc<Identity>) -> Result<Self, Error> {
        let missing = || Error::damaged(REGISTRY_FILE, &"it is missing", Remedy::CopyFromMember);
        let book = Book::load(host)?.ok_or_else(missing)?;
        let read = |file: &str| host.disk.read(file).map_err(Error::file("read", &file));
        let authorities = match read(AUTHORITY_FILE)? {
            Some(pem) => Authority::all_from_pem(&pem).map_err(|cause| {
                let next = "start the node, which gets the key from another full member. If there \
                            is none, no machine can join until you restore a backup";
                Error::damaged(AUTHORITY_FILE, &cause, Remedy::Discard(next))
            })?,
            None => Vec::new(),
        };
        let certificate = read(CERTIFICATE_FILE)?.and_then(|bytes| {
            let certificate = OwnCertificate::read(&bytes);
            if certificate.is_none() {
                tracing::warn!(
                    "{CERTIFICATE_FILE} is damaged: the node will ask another member for a new \
                     certificate"
                );
            }
            certificate
        });
        // A key with a flipped bit is still a key, but that of a node which nobody knows.
        let certified = certificate.as_ref().and_then(|own| public_key(own.chain.first()?));
        if certified.is_some_and(|key| key != identity.public_key())
            && matches!(book.registry().standing(identity.id()), Standing::Unknown)
        {
            return Err(Identity::damaged("it is not the key with which this node joined"));
        }
        let registry = watch::Sender::new(book.registry().clone());
        let state = Mutex::new(State {
            book,
            book_file: SavedFile::new(REGISTRY_FILE),
            authorities,
            authorities_file: SavedFile::new(AUTHORITY_FILE),
            certificate,
            certificate_file: SavedFile::new(CERTIFICATE_FILE),
        });
        let judges_expiry = AtomicBool::new(false);
        Ok(Self { host: host.clone(), time, identity, state, registry, judges_expiry })
    }

    /// Who belongs, now and whenever it changes.
    pub(super) fn registry(&self) -> watch::Receiver<Arc<Registry>> {
        self.registry.subscribe()
    }

    /// The membership status of a node.
    pub(super) fn standing(&self, node: NodeId) -> Standing {
        self.registry.borrow().standing(node)
    }

    /// What the operator of a member called it when it was let in, for the log.
    pub(super) fn name_of(&self, node: NodeId) -> String {
        self.registry.borrow().member(node).map(|member| member.name.clone()).unwrap_or_default()
    }

    /// The node itself.
    pub(super) fn node(&self) -> NodeId {
        self.identity.id()
    }

    pub(super) fn identity(&self) -> &Identity {
        &self.identity
    }

    /// The cluster's first node.
    pub(super) fn founder(&self) -> NodeId {
        self.state().book.founder()
    }

    /// The authority that this node issues certificates with, as tokens name it.
    pub(super) fn authority_id(&self) -> Result<NodeId, Error> {
        let state = self.state();
        state.issuer().map(|authority| node_id(&authority.public_key())).ok_or_else(no_authority)
    }

    /// What the operator called the cluster.
    pub(super) fn cluster_name(&self) -> String {
        self.state().book.cluster_name().to_owned()
    }

    /// Notes whether this node knows the time, and a full member that could renew certificates.
    pub(super) fn judges_expiry(&self, does: bool) {
        self.judges_expiry.store(does, Ordering::Relaxed);
    }

    /// Whether the peer is accepted as a member.
    ///
    /// An expired certificate is accepted unless most full members are reachable: a site that is
    /// cut off must keep working.
    pub(super) fn check(&self, peer: &Peer) -> Result<(), Distrust> {
        let registry = self.registry.borrow();
        match registry.standing(peer.id) {
            Standing::Excluded(reason) => return Err(Distrust::Excluded(reason)),
            Standing::Unknown => return Err(Distrust::Unknown),
            Standing::Enrolled(_) => {}
        }
        match peer.issued(self.time.earliest_ms()) {
            Some(issued) if !registry.trusts(&issued.by) => Err(Distrust::Unknown),
            Some(issued) if issued.expired && self.judges_expiry.load(Ordering::Relaxed) => {
                Err(Distrust::Expired)
            }
            Some(_) => Ok(()),
            None => Err(Distrust::Unknown),
        }
    }

    /// Whether the peer may see the registry: it is a member, or its certificate is from this
    /// cluster.
    pub(super) fn may_be_told(&self, peer: &Peer) -> bool {
        let registry = self.registry.borrow();
        let is_ours =
            || peer.issued(self.time.unix_ms()).is_some_and(|issued| registry.trusts(&issued.by));
        match registry.standing(peer.id) {
            Standing::Enrolled(_) => true,
            Standing::Excluded(_) => false,
            Standing::Unknown => is_ours(),
        }
    }

    // --- The node's own certificate ---

    /// The certificate for new handshakes, and its expiry in Unix milliseconds. A full member
    /// issues itself a fresh one. A node without any presents its key, and gets a certificate at
    /// the door.
    pub(super) fn shown(&self) -> Result<(Shown, u64), Error> {
        let state = self.state();
        let (chain, expires_ms) = match (state.issuer(), &state.certificate) {
            (Some(authority), given) => {
                let (certificate, expires_ms) = authority.issue(
                    &self.host,
                    &self.time,
                    self.identity.public_key(),
                    Role::Full,
                )?;
                // If the clock is far behind, the node's self-issued certificate has expired for
                // its peers, and they have given it another.
                let lasts_longer = |given: &&OwnCertificate| {
                    given.expires_ms > expires_ms && given.issuer() == Some(authority.public_key())
                };
                match given.as_ref().filter(lasts_longer) {
                    Some(given) => (given.chain.clone(), given.expires_ms),
                    None => (vec![certificate, authority.certificate()?], expires_ms),
                }
            }
            (None, Some(certificate)) => (certificate.chain.clone(), certificate.expires_ms),
            (None, None) => (vec![self_issued(&self.host, self.identity.key_pair())?], 0),
        };
        Ok((Shown { chain, key: self.identity.private_key() }, expires_ms))
    }

    /// Whether another member has to be asked for what this node lacks: a certificate that is about
    /// to end, or the key of a new authority.
    pub(super) fn needs_renewal(&self) -> bool {
        let state = self.state();
        let registry = state.book.registry();
        let newest = registry.authorities().last().map(|authority| authority.key);
        if registry.standing(self.identity.id()) == Standing::Enrolled(Role::Full) {
            return state.issuer().map(Authority::public_key) != newest;
        }
        let before_end_ms = CERTIFICATE_RENEWAL_BEFORE_END.as_millis() as u64;
        state.certificate.as_ref().is_none_or(|certificate| {
            certificate.issuer() != newest
                || self.time.by_others_ms().saturating_add(before_end_ms) >= certificate.expires_ms
        })
    }

    /// Accepts a renewal from another member. A certificate for another key or from another cluster
    /// is refused. The sender may have missed a new authority, so this node keeps what it has from
    /// that one.
    pub(super) fn renewed(&self, renewal: &Renewal) -> Result<(), Error> {
        let refused = |detail: &str| Error::Certificate {
            what: "the certificate that a member sent".into(),
            detail: detail.into(),
        };
        let certificate = OwnCertificate::new(&renewal.certificate)
            .ok_or_else(|| refused("it is not a certificate"))?;
        let authorities = match &*renewal.authorities_pem {
            "" => Vec::new(),
            pem => Authority::all_from_pem(pem.as_bytes()).map_err(|detail| Error::Damaged {
                file: "the key that a member sent".into(),
                detail,
            })?,
        };
        let mut state = self.state();
        let registry = state.book.registry().clone();
        let is_over_own_key =
            certificate.chain.first().and_then(public_key) == Some(self.identity.public_key());
        let is_ours = certificate.issuer().is_some_and(|issuer| registry.trusts(&issuer))
            && authorities.iter().all(|authority| registry.trusts(&authority.public_key()));
        if !is_over_own_key || !is_ours {
            return Err(refused("it is not for this node's key, or not from this cluster"));
        }
        if let Some(pem) = state.add_authorities(authorities) {
            state.authorities_file.save_soon(&self.host, pem.into_bytes());
        }
        let number = |issuer: Option<PublicKey>| {
            registry.authorities().iter().position(|authority| Some(authority.key) == issuer)
        };
        let own_issuer = state.certificate.as_ref().and_then(OwnCertificate::issuer);
        if number(certificate.issuer()) >= number(own_issuer) {
            state.certificate_file.save_soon(&self.host, encode(&renewal.certificate));
            state.certificate = Some(certificate);
        }
        Ok(())
    }

    // --- Statements ---

    /// A digest that is equal on nodes with the same statements.
    pub(super) fn digest(&self) -> u64 {
        self.state().book.digest()
    }

    /// All statements, as they are sent.
    pub(super) fn statements(&self) -> Vec<Vec<u8>> {
        self.state().book.all().map(<[u8]>::to_vec).collect()
    }

    /// The statements that prove a node's membership status to a stranger.
    pub(super) fn credentials(&self, node: NodeId) -> Vec<Vec<u8>> {
        self.state().book.credentials(node)
    }

    /// Merges received statements, and returns the new ones.
    pub(super) fn merge(&self, statements: &[impl AsRef<[u8]>]) -> Merged {
        let mut state = self.state();
        let merged = state.book.merge(self.time.by_others_ms(), statements);
        if !merged.news.is_empty() {
            let bytes = state.book.to_bytes();
            state.book_file.save_soon(&self.host, bytes);
            self.registry.send_replace(state.book.registry().clone());
        }
        merged
    }

    /// Takes what an operator has decided.
    ///
    /// # Errors
    /// If the disk does not take it. It counts all the same, or a full disk would let in whom the
    /// operator has shut out; and is written as soon as [`Trust::keep`] can.
    pub(super) fn decide(&self, statements: &[impl AsRef<[u8]>]) -> Result<Merged, Error> {
        let mut state = self.state();
        let merged = state.book.merge(self.time.by_others_ms(), statements);
        if merged.news.is_empty() {
            return Ok(merged);
        }
        let bytes = state.book.to_bytes();
        let saved = state.book_file.save(&self.host, bytes);
        self.registry.send_replace(state.book.registry().clone());
        saved.map(|()| merged)
    }

    /// Writes what the disk has not taken before.
    pub(super) fn keep(&self) {
        let state = &mut *self.state();
        for file in [&mut state.book_file, &mut state.authorities_file, &mut state.certificate_file]
        {
            file.retry(&self.host);
        }
    }

    /// States something as this node.
    pub(super) fn state_as_node(&self, statement: Statement) -> Result<Merged, Error> {
        Ok(self.merge(&[Signed::new(&self.identity.signing_key()?, statement).bytes]))
    }

    /// Confirms statements that need a member's confirmation: see [`Book::to_confirm`].
    pub(super) fn confirm(&self) -> Result<Merged, Error> {
        let key = self.identity.signing_key()?;
        let confirmations: Vec<_> =
            self.state().book.to_confirm(&key).into_iter().map(|signed| signed.bytes).collect();
        Ok(self.merge(&confirmations))
    }

    /// Lets a node in, and says what it has to keep.
    pub(super) fn admit(
        &self,
        node: PublicKey,
        role: Role,
        zone: Option<String>,
        name: String,
    ) -> Result<(Welcome, Merged), Error> {
        let is_in = matches!(self.standing(node_id(&node)), Standing::Enrolled(_));
        let merged = if is_in {
            Merged::default()
        } else {
            let at_ms = self.time.unix_ms();
            let merged =
                self.state_as_node(Statement::Admission { node, role, zone, name, at_ms })?;
            let is_in = matches!(self.standing(node_id(&node)), Standing::Enrolled(_));
            self.decided(is_in, merged)?
        };
        let renewal = self.renew(node, role)?;
        let state = self.state();
        let welcome = Welcome {
            cluster_name: state.book.cluster_name().to_owned(),
            founder: state.book.founder(),
            statements: state.book.all().map(|bytes| bytes.to_vec().into()).collect(),
            renewal,
        };
        Ok((welcome, merged))
    }

    /// A new certificate for a member, and for a full one the authorities' keys.
    pub(super) fn renew(&self, node: PublicKey, role: Role) -> Result<Renewal, Error> {
        let state = self.state();
        let authority = state.issuer().ok_or_else(no_authority)?;
        let (certificate, _) = authority.issue(&self.host, &self.time, node, role)?;
        let certificate =
            [certificate, authority.certificate()?].map(|one| one.to_vec().into()).into();
        let authorities_pem =
            if role == Role::Full { state.authorities_pem() } else { String::new() };
        Ok(Renewal { certificate, authorities_pem })
    }

    // --- What an operator decides ---

    /// Makes the key known by which this node's operator signs.
    pub(super) fn state_operator(&self, admin_key: &str) -> Result<Merged, Error> {
        let mut key = [0; 32];
        key.copy_from_slice(operator_key(admin_key)?.public_key().as_ref());
        let statement = self.state().book.operator_statement(self.identity.id(), key);
        match statement {
            Some(statement) => {
                self.decide(&[Signed::new(&self.identity.signing_key()?, statement).bytes])
            }
            None => Ok(Merged::default()),
        }
    }

    /// Excludes a node for ever, in the operator's name.
    pub(super) fn exclude(
        &self,
        node: NodeId,
        reason: Exclusion,
        admin_key: &str,
    ) -> Result<Merged, Error> {
        let statement = self.exclusion(node, reason);
        let merged = self.decide(&[Signed::new(&operator_key(admin_key)?, statement).bytes])?;
        self.decided(matches!(self.standing(node), Standing::Excluded(_)), merged)
    }

    /// The statement that this node leaves the cluster for ever, for a member that takes it.
    pub(super) fn farewell(&self) -> Result<Vec<u8>, Error> {
        let statement = self.exclusion(self.identity.id(), Exclusion::Left);
        Ok(Signed::new(&self.identity.signing_key()?, statement).bytes)
    }

    /// What has come of a decision; an error if it does not count.
    fn decided(&self, counts: bool, merged: Merged) -> Result<Merged, Error> {
        let why = match merged.refused.first() {
            _ if counts => return Ok(merged),
            Some(&NO_ROOM) => {
                let most = self.state().book.most_talkative();
                let most = most.map(|node| node.to_string()).unwrap_or_default();
                format!(
                    "the cluster cannot store any more membership changes. Most of them come from \
                     member {most}: unless you know why, run `fipple revoke {most}` to free the \
                     space"
                )
            }
            Some(why) => {
                format!(
                    "{why}. Run the command on another full member: `fipple members` lists them"
                )
            }
            None => "other members have decided otherwise: see `fipple members`".into(),
        };
        Err(Error::NotDecided(why))
    }

    fn exclusion(&self, node: NodeId, reason: Exclusion) -> Statement {
        let keeps = self.state().book.kept_of(node);
        Statement::Exclusion { node, reason, keeps, at_ms: self.time.by_others_ms() }
    }

    /// Makes a new certificate authority, in the operator's name. The one before stays good until
    /// there is yet another.
    pub(super) fn rotate(&self, admin_key: &str) -> Result<Merged, Error> {
        let authority = Authority::new(&self.host)?;
        let key = authority.public_key();
        let statement = {
            let mut state = self.state();
            if state.authorities.is_empty() {
                return Err(no_authority());
            }
            let newest = state.book.registry().authorities().last().copied();
            // The creator of the newest authority may have died before sharing its key.
            let may_come = |newest: AuthorityKey| {
                self.time.by_others_ms() < newest.since_ms.saturating_add(AUTHORITY_LOST_AFTER_MS)
            };
            let has_newest =
                state.issuer().map(Authority::public_key) == newest.map(|newest| newest.key);
            if !has_newest && newest.is_some_and(may_come) {
                return Err(Error::Certificate {
                    what: "the certificate authority".into(),
                    detail: "this node does not have the newest key yet, so it cannot create the \
                             next one: try again soon, or run the command on the node that \
                             created the newest key"
                        .into(),
                });
            }
            let number = newest.map_or(1, |newest| newest.number.saturating_add(1));
            // The key comes first: an authority whose key nobody has could issue nothing.
            if let Some(pem) = state.add_authorities(vec![authority]) {
                state.authorities_file.save(&self.host, pem.into_bytes())?;
            }
            Statement::Authority { key, number, at_ms: self.time.by_others_ms() }
        };
        let merged = self.decide(&[Signed::new(&operator_key(admin_key)?, statement).bytes])?;
        let newest = self.registry.borrow().authorities().last().map(|newest| newest.key);
        self.decided(newest == Some(key), merged)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.locked()
    }
}

impl State {
    /// The newest authority whose key this node has, of those that are believed.
    fn issuer(&self) -> Option<&Authority> {
        let registry = self.book.registry();
        let believed = registry.authorities().iter().rev().filter(|one| registry.trusts(&one.key));
        believed
            .filter_map(|one| {
                self.authorities.iter().find(|authority| authority.public_key() == one.key)
            })
            .next()
    }

    /// Adds keys of authorities. All keys, to be written to the disk; none if there is no new one.
    fn add_authorities(&mut self, mut added: Vec<Authority>) -> Option<String> {
        added.retain(|one| {
            self.authorities.iter().all(|known| known.public_key() != one.public_key())
        });
        if added.is_empty() {
            return None;
        }
        let pem = self.authorities_pem() + &added.iter().map(Authority::to_pem).collect::<String>();
        self.authorities.extend(added);
        Some(pem)
    }

    /// The keys of those authorities that are still believed.
    fn authorities_pem(&self) -> String {
        let registry = self.book.registry();
        let believed =
            self.authorities.iter().filter(|authority| registry.trusts(&authority.public_key()));
        believed.map(Authority::to_pem).collect()
    }
}

impl OwnCertificate {
    fn new(chain: &[ByteVec]) -> Option<Self> {
        let chain: Vec<_> = chain.iter().map(|one| CertificateDer::from(one.to_vec())).collect();
        Some(Self { expires_ms: expires_ms(&chain)?, chain })
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        Self::new(&minicbor::decode::<Vec<ByteVec>>(bytes).ok()?)
    }

    fn issuer(&self) -> Option<PublicKey> {
        self.chain.get(1).and_then(public_key)
    }
}

fn no_authority() -> Error {
    Error::Certificate {
        what: "the certificate authority".into(),
        detail: "this node does not have its key: run the command on a full member. `fipple \
                 members` lists them"
            .into(),
    }
}

fn write(host: &Host, file: &str, bytes: &[u8]) -> Result<(), Error> {
    host.disk.replace(file, bytes).map_err(Error::file("write", &file))
}

/// The key with which an operator signs; it follows from the admin key, so that there is one secret
/// to keep.
fn operator_key(admin_key: &str) -> Result<Ed25519KeyPair, Error> {
    let seed = derive_secret(admin_key.as_bytes(), "fipple/1 operator");
    let unusable = |error: ring::error::KeyRejected| Error::Certificate {
        what: "the admin key".into(),
        detail: error.to_string(),
    };
    Ed25519KeyPair::from_seed_unchecked(&seed).map_err(unusable)
}
