//! Join tokens: what lets a newcomer in.

use std::fmt;
use std::str::FromStr;
use std::sync::{Mutex, MutexGuard};

use fipple_protocol::NodeId;
use minicbor::{Decode, Encode};
use ring::digest::{SHA256, digest};
use ring::hmac;

use super::encode;
use super::registry::{PublicKey, Role};
use crate::net::{Host, Locked};
use crate::{Error, Remedy};

/// Most tokens that a node keeps: more than an operator can keep track of.
pub const TOKENS_MAX: usize = 1_024;

/// Newcomers that one token lets in at most: the largest cluster, many times over.
pub const TOKEN_USES_MAX: u32 = 10_000;

/// The tokens that this node has issued, without their secrets.
const TOKENS_FILE: &str = "tokens";

/// A join token, `<CA>::<secret>`. The first part identifies the cluster to the newcomer, and the
/// second authenticates the newcomer.
#[derive(Clone, PartialEq, Eq)]
pub struct JoinToken {
    /// A hash of the key of the cluster's certificate authority.
    pub(super) authority: NodeId,
    /// The node that issued it, and alone can redeem it: the first half of the secret.
    pub(super) issuer: NodeId,
    /// The other half.
    random: [u8; 16],
}

/// Names a token and tells nothing else of it.
pub(super) type TokenId = NodeId;

impl JoinToken {
    /// What names it, and tells nothing else of it.
    pub fn id(&self) -> NodeId {
        let mut id = [0; 16];
        id.copy_from_slice(&self.key()[16..]);
        let digest = digest(&SHA256, &id);
        id.copy_from_slice(&digest.as_ref()[..16]);
        TokenId::from_bytes(id)
    }

    /// Proves to the issuer that a newcomer has the secret, on one connection and for one key only.
    pub(super) fn prove(&self, exporter: &[u8; 32], newcomer: &PublicKey) -> [u8; 32] {
        let mut proof = [0; 32];
        let key = hmac::Key::new(hmac::HMAC_SHA256, &self.key());
        proof.copy_from_slice(hmac::sign(&key, &proven(exporter, newcomer)).as_ref());
        proof
    }

    /// What is kept of the secret. The text of the token cannot be had from it.
    fn key(&self) -> [u8; 32] {
        let mut key = [0; 32];
        key.copy_from_slice(digest(&SHA256, self.to_string().as_bytes()).as_ref());
        key
    }
}

fn proven(exporter: &[u8; 32], newcomer: &PublicKey) -> Vec<u8> {
    [b"fipple/1 enrolment\0", &exporter[..], newcomer].concat()
}

impl fmt::Display for JoinToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}::{}{}", self.authority, self.issuer, NodeId::from_bytes(self.random))
    }
}

/// Omits the secret, in case a token ends up in a log or an error.
impl fmt::Debug for JoinToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}::...", self.authority)
    }
}

/// The text is no [`JoinToken`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a join token is the whole line that `fipple token create` prints: 32 digits, `::` and 64 \
     digits"
)]
pub struct InvalidToken;

impl FromStr for JoinToken {
    type Err = InvalidToken;

    fn from_str(text: &str) -> Result<Self, InvalidToken> {
        let (authority, secret) = text.trim().split_once("::").ok_or(InvalidToken)?;
        let (issuer, random) = secret.split_at_checked(32).ok_or(InvalidToken)?;
        let part = |text: &str| text.parse::<NodeId>().map_err(|_| InvalidToken);
        Ok(Self {
            authority: part(authority)?,
            issuer: part(issuer)?,
            random: *part(random)?.as_bytes(),
        })
    }
}

/// What a token allows.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    /// What its bearers may do as members.
    #[n(0)]
    pub role: Role,
    /// The only zone that they may join; none for any.
    #[n(1)]
    pub zone: Option<String>,
    /// How many may still come.
    #[n(2)]
    pub uses: u32,
    /// Until when, in Unix milliseconds.
    #[n(3)]
    pub expires_at_ms: u64,
}

/// A token as its issuer keeps it.
#[derive(Clone, Encode, Decode)]
pub struct IssuedToken {
    /// What names it.
    #[n(0)]
    pub id: NodeId,
    #[n(1)]
    #[cbor(with = "minicbor::bytes")]
    key: [u8; 32],
    /// What it allows.
    #[n(2)]
    pub terms: Terms,
}

/// Why a token is refused, and what to do about it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Invalid {
    #[error(
        "the token is unknown: it was withdrawn, or the node that created it no longer has it. \
         {NEW_TOKEN}"
    )]
    Unknown,
    #[error("the token has expired. {NEW_TOKEN}")]
    Expired,
    #[error("the token has been used up. {NEW_TOKEN}")]
    UsedUp,
    #[error(
        "the token's secret is wrong, perhaps because it was not copied completely. {NEW_TOKEN}"
    )]
    Forged,
    #[error("the token is for the role {}, not {}. {NEW_TOKEN}", .0.word(), .1.word())]
    OtherRole(Role, Role),
    #[error("the token is only for the zone {0}: join with `--zone {0}`, or create another token")]
    OtherZone(String),
    #[error(
        "the zone {0} has nodes or accounts, so the token has to name it. Create one with `fipple \
         token create --role edge --zone {0}`"
    )]
    ZoneInUse(String),
    #[error(
        "a member or a switch is already named {0}. Choose another --name. If this machine \
         replaces that one, first run `fipple members remove {0}`. The token is still valid"
    )]
    NameTaken(String),
}

/// What to do where a token is of no use.
pub(super) const NEW_TOKEN: &str = "Create a new one with `fipple token create` on a full member";

/// The tokens that this node has issued. They are rarely needed, and are read from disk each time
/// so that `fipple token create` works whether the node runs or not. Expiry uses only the machine's
/// clock, right or wrong.
pub(super) struct Tokens<'a> {
    host: &'a Host,
    all: Vec<IssuedToken>,
    /// Only one thread at a time may change the file.
    _turn: MutexGuard<'static, ()>,
}

/// Held from reading the file until it is written.
static TURN: Mutex<()> = Mutex::new(());

impl<'a> Tokens<'a> {
    /// Those that are still worth something.
    pub(super) fn load(host: &'a Host) -> Result<Self, Error> {
        let turn = TURN.locked();
        let bytes = host.disk.read(TOKENS_FILE).map_err(Error::file("read", &TOKENS_FILE))?;
        let damaged = |error: minicbor::decode::Error| {
            // A running node reports this, without the file's full path.
            let cause = format!("this file of the data directory is damaged ({error})");
            Error::damaged(TOKENS_FILE, &cause, Remedy::Discard("create new tokens"))
        };
        let all: Vec<IssuedToken> = match bytes {
            Some(bytes) => minicbor::decode(&bytes).map_err(damaged)?,
            None => Vec::new(),
        };
        // An expired token is kept for a day, so that a late newcomer gets the right error.
        let now_ms = host.clock.unix_ms();
        let all = all
            .into_iter()
            .filter(|token| now_ms < token.terms.expires_at_ms.saturating_add(86_400_000))
            .collect();
        Ok(Self { host, all, _turn: turn })
    }

    /// All of them.
    pub(super) fn list(self) -> Vec<IssuedToken> {
        self.all
    }

    /// A new one.
    pub(super) fn issue(
        &mut self,
        authority: NodeId,
        issuer: NodeId,
        terms: Terms,
    ) -> Result<JoinToken, Error> {
        let wrong = |detail: String| Error::Configuration { origin: "token".into(), detail };
        if self.all.len() >= TOKENS_MAX {
            return Err(wrong(format!(
                "there are already {TOKENS_MAX} tokens: withdraw some first"
            )));
        }
        if terms.uses == 0 || terms.uses > TOKEN_USES_MAX {
            return Err(wrong(format!("a token can be used 1 to {TOKEN_USES_MAX} times")));
        }
        let mut random = [0; 16];
        self.host.random.fill(&mut random).map_err(Error::io("generate a token"))?;
        let token = JoinToken { authority, issuer, random };
        self.all.push(IssuedToken { id: token.id(), key: token.key(), terms });
        self.save()?;
        Ok(token)
    }

    /// Makes one void. Whether there was one.
    pub(super) fn withdraw(&mut self, id: TokenId) -> Result<bool, Error> {
        let before = self.all.len();
        self.all.retain(|token| token.id != id);
        self.save()?;
        Ok(self.all.len() < before)
    }

    /// What a token allows, if its bearer has proved to have it. One that `was_let_in` already has
    /// its use.
    pub(super) fn check(
        &self,
        id: TokenId,
        proof: &[u8; 32],
        exporter: &[u8; 32],
        newcomer: &PublicKey,
        was_let_in: bool,
    ) -> Result<&Terms, Invalid> {
        let token = self.all.iter().find(|token| token.id == id).ok_or(Invalid::Unknown)?;
        let key = hmac::Key::new(hmac::HMAC_SHA256, &token.key);
        hmac::verify(&key, &proven(exporter, newcomer), proof).map_err(|_| Invalid::Forged)?;
        match () {
            () if self.host.clock.unix_ms() >= token.terms.expires_at_ms => Err(Invalid::Expired),
            () if token.terms.uses == 0 && !was_let_in => Err(Invalid::UsedUp),
            () => Ok(&token.terms),
        }
    }

    /// Counts a use, on the disk.
    pub(super) fn use_once(&mut self, id: TokenId) -> Result<(), Error> {
        if let Some(token) = self.all.iter_mut().find(|token| token.id == id) {
            token.terms.uses = token.terms.uses.saturating_sub(1);
        }
        self.save()
    }

    fn save(&self) -> Result<(), Error> {
        self.host
            .disk
            .replace(TOKENS_FILE, &encode(&self.all))
            .map_err(Error::file("write", &TOKENS_FILE))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::tests::TestDirectory;
    use crate::time::tests::Fixed;

    const NEWCOMER: PublicKey = [5; 32];
    const EXPORTER: [u8; 32] = [6; 32];

    #[tokio::test]
    async fn a_token_is_good_for_what_its_terms_say_and_only_with_its_secret() {
        let directory = TestDirectory::new("tokens");
        let at = |now_ms| Host { clock: Arc::new(Fixed(now_ms)), ..directory.host() };
        let host = at(0);
        let (authority, issuer) = (NodeId::from_bytes([1; 16]), NodeId::from_bytes([2; 16]));
        let terms =
            Terms { role: Role::Edge, zone: Some("west".into()), uses: 1, expires_at_ms: 1_000 };
        let token = Tokens::load(&host).unwrap().issue(authority, issuer, terms.clone()).unwrap();
        let typed: JoinToken = format!(" {token}\n").parse().unwrap();
        assert_eq!(typed, token);
        assert!(!format!("{token:?}").contains(&token.to_string()[40..]));

        let check = |now_ms, proof: [u8; 32], exporter, newcomer| {
            let host = at(now_ms);
            let tokens = Tokens::load(&host).unwrap();
            tokens.check(typed.id(), &proof, exporter, newcomer, false).cloned()
        };
        let proof = typed.prove(&EXPORTER, &NEWCOMER);
        assert_eq!(check(999, proof, &EXPORTER, &NEWCOMER), Ok(terms));
        assert_eq!(check(1_000, proof, &EXPORTER, &NEWCOMER), Err(Invalid::Expired));
        assert_eq!(
            check(0, proof, &[0; 32], &NEWCOMER),
            Err(Invalid::Forged),
            "another connection"
        );
        assert_eq!(check(0, proof, &EXPORTER, &[0; 32]), Err(Invalid::Forged), "another newcomer");
        Tokens::load(&host).unwrap().use_once(typed.id()).unwrap();
        assert_eq!(check(0, proof, &EXPORTER, &NEWCOMER), Err(Invalid::UsedUp));
        assert!(Tokens::load(&host).unwrap().withdraw(typed.id()).unwrap());
        assert_eq!(check(0, proof, &EXPORTER, &NEWCOMER), Err(Invalid::Unknown));
    }

    #[test]
    fn what_is_no_token_is_refused() {
        let digits = "0123456789abcdef".repeat(6);
        for text in ["", "::", "a::b", &digits, &format!("{}::{}", &digits[..32], &digits[..63])] {
            assert_eq!(text.parse::<JoinToken>(), Err(InvalidToken), "{text}");
        }
    }
}
