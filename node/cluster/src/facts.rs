//! What a node says about itself, signed by it.
//!
//! A node sends its facts to its peers, which pass them on to nodes it cannot reach. So the sender
//! proves nothing: facts are valid only with the signature of the node they describe.
//!
//! Switches that do not fit into the signed facts follow them as an annex. Only the node itself
//! sends that, so the connection authenticates it, and gossip stays small.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use fipple_protocol::NodeId;
use fipple_protocol::peer::FactsAge;
use minicbor::{Decode, Encode};
use ring::digest::{SHA256, SHA256_OUTPUT_LEN, digest};
use ring::signature::{ED25519, UnparsedPublicKey};

use super::encode;
use super::identity::{Identity, node_id};
use super::{Load, SwitchFact, SwitchLink};
use crate::Error;
use crate::membership::MEMBERS;
use crate::paths::Paths;
use crate::planted::{Bugs, Planted};

/// Full members through which a node is reached that cannot be dialled: with two, one may die.
pub const RELAYS: usize = 2;

/// Facts of one node, in bytes before they are signed. They are copied to every node at every
/// change.
pub const FACTS_MAX_BYTES: usize = 896;

/// The same as they travel, in bytes: with key, signature and their heads, which take 110.
pub const FACTS_SIGNED_MAX_BYTES: usize = FACTS_MAX_BYTES + 128;

/// The longest annex, in bytes: 100 switches with the longest names, or 400 with usual ones.
pub const FACTS_ANNEX_MAX_BYTES: usize = 24 * 1024;

/// The longest of a node's texts: its name, zone, version and addresses.
pub const FACT_TEXT_MAX_BYTES: usize = 128;

/// How many refused facts are cached, so that repeating a forgery costs no verification: a few per
/// member.
pub const REFUSED_FACTS: usize = 1_024;

/// What is signed begins with this, so that no other signature of the key can be taken for one over
/// facts.
const PURPOSE: &[u8] = b"fipple/1 facts\0";

/// What a node says about itself.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Facts {
    #[n(0)]
    pub(super) name: String,
    /// Where its QUIC listens, an IP address and a port.
    #[n(1)]
    pub(super) address: String,
    /// Where its REST listens, `host:port`.
    #[n(2)]
    pub(super) api_address: Option<String>,
    #[n(3)]
    pub(super) zone: String,
    #[n(4)]
    pub(super) weight: u16,
    /// The version of fipple that it runs.
    #[n(5)]
    pub(super) version: String,
    /// When it was started, which is later than its every earlier start.
    #[n(6)]
    pub(super) started_at_ms: u64,
    /// Its incarnation for the probes: its start, raised by each refutation.
    #[n(7)]
    pub(super) incarnation: u64,
    /// Counts the changes since its start.
    #[n(8)]
    pub(super) revision: u64,
    /// Whether it will leave.
    #[n(9)]
    pub(super) leaving: bool,
    #[n(10)]
    pub(super) switches: Vec<SwitchFact>,
    /// When its certificate ends, in Unix milliseconds.
    #[n(11)]
    pub(super) certificate_expires_at_ms: u64,
    #[n(12)]
    pub(super) load: Load,
    /// The full members through which it is reached, where it cannot be dialled. Its address is
    /// none of a machine then.
    #[n(13)]
    #[cbor(default)]
    pub(super) relays: Vec<NodeId>,
    /// Where it listens, for the others at its site.
    #[n(14)]
    pub(super) site_address: Option<String>,
    /// The latest version of the channel variables that it understands; none in a release without
    /// callflows.
    #[n(15)]
    pub(super) call_format: Option<u32>,
    /// The latest format of documents that it understands; none in a release without automerge.
    #[n(16)]
    pub(super) document_format: Option<u32>,
    /// The latest format of the log that it understands; none in a release without one.
    #[n(17)]
    pub(super) log_format: Option<u32>,
    /// Whether it can send webhooks and emails; none in a release without a log.
    #[n(18)]
    pub(super) is_sender: Option<bool>,
    /// Whether it tells switches the tickets for calls between them; none in an earlier release.
    #[n(19)]
    pub(super) gives_tickets: Option<bool>,
    /// Whether it can be the steward of a switch; none in a release without prepaid credit.
    #[n(20)]
    pub(super) is_steward: Option<bool>,
    /// Where it carries the sound of streams, if it does.
    #[n(21)]
    pub(super) stream_address: Option<String>,
    /// How many switches are left out here; none in a release without annexes and keepers.
    #[n(22)]
    pub(super) more_switches: Option<u32>,
    /// The number of its [`Storage`](crate::Storage); none in a release that does not watch it.
    #[n(23)]
    pub(super) storage: Option<u8>,
    /// How it reaches the other members; none in a release that relays only for edges.
    #[n(24)]
    pub(super) paths: Option<Paths>,
}

/// Facts as they travel.
#[derive(Encode, Decode)]
struct SignedFacts {
    #[n(0)]
    #[cbor(with = "minicbor::bytes")]
    public_key: Vec<u8>,
    #[n(1)]
    #[cbor(with = "minicbor::bytes")]
    facts: Vec<u8>,
    #[n(2)]
    #[cbor(with = "minicbor::bytes")]
    signature: Vec<u8>,
}

impl Facts {
    /// How new they are, of this node.
    pub(super) fn age(&self, node: NodeId) -> FactsAge {
        FactsAge { node, started_at_ms: self.started_at_ms, revision: self.revision }
    }

    /// Signs the facts. The switches that do not fit are returned for the annex.
    pub(super) fn sign(&self, identity: &Identity) -> Result<(Vec<u8>, Vec<SwitchFact>), Error> {
        let mut facts = self.clone();
        let mut bytes = encode(&facts);
        if bytes.len() > FACTS_MAX_BYTES {
            // Nodes that get no annex need to know above all who is attached.
            facts.switches.sort_by_key(|switch| switch.link != SwitchLink::Attached);
        }
        let mut rest = facts.switches.split_off(fitting(&facts.switches, FACTS_MAX_BYTES));
        while bytes.len() > FACTS_MAX_BYTES
            && let Some(last) = facts.switches.pop()
        {
            rest.insert(0, last);
            facts.more_switches = u32::try_from(rest.len()).ok();
            bytes = encode(&facts);
        }
        if bytes.len() > FACTS_MAX_BYTES {
            // The other end of each path reports it too.
            facts.paths = None;
            bytes = encode(&facts);
        }
        let signed = SignedFacts {
            public_key: identity.public_key().to_vec(),
            signature: identity.signing_key()?.sign(&[PURPOSE, &bytes].concat()).as_ref().to_vec(),
            facts: bytes,
        };
        Ok((encode(&signed), rest))
    }

    /// Adds the switches that the signed facts leave out.
    fn add_switches(&mut self, mut others: Vec<SwitchFact>) {
        others.retain(|other| self.switches.iter().all(|switch| switch.name != other.name));
        others.truncate(self.more_switches.unwrap_or_default() as usize);
        others.truncate(fitting(&others, FACTS_ANNEX_MAX_BYTES));
        self.switches.extend(others);
    }

    /// Whether the texts have a bearable length and can be shown on a terminal, and the address is
    /// one.
    fn is_sound(&self) -> bool {
        let own = [&self.name, &self.address, &self.zone, &self.version];
        let mut own = own.into_iter().chain(&self.api_address);
        let is_address = |text: &String| text.parse::<SocketAddr>().is_ok();
        own.all(|text| text.len() <= FACT_TEXT_MAX_BYTES && is_plain(text))
            && are_plain(&self.switches)
            && self.relays.len() <= RELAYS
            && is_address(&self.address)
            && self.site_address.iter().chain(&self.stream_address).all(is_address)
    }
}

pub(super) fn is_plain(text: &str) -> bool {
    !text.contains(char::is_control)
}

/// How long all their texts are together is bounded already.
fn are_plain(switches: &[SwitchFact]) -> bool {
    switches.iter().flat_map(|one| [&one.name, &one.zone, &one.address]).all(|text| is_plain(text))
}

/// How many of the first switches fit into so many bytes.
fn fitting(switches: &[SwitchFact], max_bytes: usize) -> usize {
    // The head of the list.
    let mut bytes = 3;
    let fits = |switch: &&SwitchFact| {
        bytes += encode(switch).len();
        bytes <= max_bytes
    };
    switches.iter().take_while(fits).count()
}

/// The annex with these switches, which is empty for none, and how many are left out even there.
pub(super) fn annex(switches: &[SwitchFact]) -> (Vec<u8>, usize) {
    let (listed, left_out) = switches.split_at(fitting(switches, FACTS_ANNEX_MAX_BYTES));
    (if listed.is_empty() { Vec::new() } else { encode(&listed) }, left_out.len())
}

/// Splits a message into signed facts and their annex.
pub(super) fn split_annex(message: &[u8]) -> (&[u8], &[u8]) {
    let mut decoder = minicbor::Decoder::new(message);
    let signed = decoder.skip().ok().and_then(|()| message.split_at_checked(decoder.position()));
    signed.unwrap_or((message, &[]))
}

/// Refuses a setting that is too long to publish in the node's facts.
pub(super) fn check_text(setting: &str, text: &str) -> Result<(), Error> {
    if text.len() <= FACT_TEXT_MAX_BYTES {
        return Ok(());
    }
    let detail =
        format!("it is {} bytes long, but at most {FACT_TEXT_MAX_BYTES} are allowed", text.len());
    Err(Error::Configuration { origin: setting.to_owned(), detail })
}

impl SignedFacts {
    /// Parses received facts without checking the signature, which is the most expensive step.
    fn read(bytes: &[u8]) -> Result<(Self, NodeId, Facts), &'static str> {
        if bytes.len() > FACTS_SIGNED_MAX_BYTES {
            return Err("they are too long");
        }
        let signed: Self = minicbor::decode(bytes).map_err(|_| "they are malformed")?;
        let facts = minicbor::decode(&signed.facts).map_err(|_| "they are malformed")?;
        let node = node_id(&signed.public_key);
        Ok((signed, node, facts))
    }

    fn verify(&self, facts: &Facts) -> Result<(), &'static str> {
        let message = [PURPOSE, &self.facts].concat();
        let key = UnparsedPublicKey::new(&ED25519, &self.public_key);
        key.verify(&message, &self.signature).map_err(|_| "their signature is invalid")?;
        let unsound =
            "a text is too long or contains control characters, or the address is invalid";
        facts.is_sound().then_some(()).ok_or(unsound)
    }
}

fn digest_of(bytes: &[u8]) -> [u8; SHA256_OUTPUT_LEN] {
    let mut copy = [0; SHA256_OUTPUT_LEN];
    copy.copy_from_slice(digest(&SHA256, bytes).as_ref());
    copy
}

/// A digest that is equal on nodes with the same versions of all facts.
pub(super) fn digest_of_ages(ages: &[FactsAge]) -> u64 {
    let [a, b, c, d, e, f, g, h, ..] = digest_of(&encode(&ages));
    u64::from_be_bytes([a, b, c, d, e, f, g, h])
}

/// The newest facts of each node, of those that were believed.
#[derive(Default)]
pub(super) struct FactBook {
    accepted: BTreeMap<NodeId, Facts>,
    /// Digests of what was refused, and need not be verified again.
    refused: BTreeSet<[u8; SHA256_OUTPUT_LEN]>,
    bugs: Bugs,
}

/// What became of facts that were heard.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Heard {
    /// They are new, and were believed.
    News(NodeId),
    /// They are no news, or were refused before, or their node does not belong, or there is no room
    /// for more nodes.
    Nothing,
    /// They were not believed, for this reason.
    Refused(&'static str),
}

impl FactBook {
    pub(super) fn new(bugs: Bugs) -> Self {
        Self { bugs, ..Self::default() }
    }

    /// Accepts received facts if their node `belongs`.
    pub(super) fn hear(&mut self, signed: &[u8], belongs: impl FnOnce(NodeId) -> bool) -> Heard {
        let digest = digest_of(signed);
        if self.refused.contains(&digest) {
            return Heard::Nothing;
        }
        let verified = SignedFacts::read(signed).and_then(|(claim, node, facts)| {
            let is_news = match self.accepted.get(&node) {
                Some(known) => known.age(node) < facts.age(node),
                None => self.accepted.len() < MEMBERS,
            };
            if !is_news || !belongs(node) {
                return Ok(None);
            }
            if self.bugs.has(Planted::ForgesFacts) {
                return Ok(Some((node, facts)));
            }
            claim.verify(&facts).map(|()| Some((node, facts)))
        });
        match verified {
            Ok(Some((node, mut facts))) => {
                // Until the annex arrives, the previous one is better than switches that vanish.
                if let Some(known) = self.accepted.remove(&node)
                    && known.started_at_ms == facts.started_at_ms
                {
                    facts.add_switches(known.switches);
                }
                self.accepted.insert(node, facts);
                Heard::News(node)
            }
            Ok(None) => Heard::Nothing,
            Err(why) => {
                if self.refused.len() >= REFUSED_FACTS {
                    self.refused.pop_first();
                }
                self.refused.insert(digest);
                Heard::Refused(why)
            }
        }
    }

    /// Completes a peer's newest facts with the annex that it has sent. False if that is of no use.
    pub(super) fn hear_annex(&mut self, peer: NodeId, signed: &[u8], annex: &[u8]) -> bool {
        let Ok(more) = minicbor::decode::<Vec<SwitchFact>>(annex) else { return false };
        let Ok((_, node, mut facts)) = SignedFacts::read(signed) else { return false };
        facts.add_switches(more);
        let known = self.accepted.get_mut(&peer).filter(|it| it.age(peer) == facts.age(node));
        let known = known.filter(|_| are_plain(&facts.switches));
        known.map(|known| known.switches = facts.switches).is_some()
    }

    /// All nodes whose facts are known.
    pub(super) fn iter(&self) -> impl Iterator<Item = (NodeId, &Facts)> {
        self.accepted.iter().map(|(node, facts)| (*node, facts))
    }

    /// The facts of one node.
    pub(super) fn get(&self, node: NodeId) -> Option<&Facts> {
        self.accepted.get(&node)
    }

    /// Forgets a node.
    pub(super) fn forget(&mut self, node: NodeId) {
        self.accepted.remove(&node);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SwitchLink;
    use crate::tests::TestDirectory;

    fn facts() -> Facts {
        Facts {
            name: "berlin-1".into(),
            address: "192.0.2.1:7400".into(),
            api_address: Some("192.0.2.1:8000".into()),
            zone: "berlin".into(),
            weight: 10,
            version: "0.1.0".into(),
            started_at_ms: 1_800_000_000_000,
            incarnation: 1_800_000_000_000,
            revision: 1,
            leaving: false,
            switches: vec![switch(0)],
            certificate_expires_at_ms: 1_800_000_000_000,
            load: Load { calls: 1_200, events_per_second: 30_000 },
            relays: Vec::new(),
            site_address: None,
            call_format: Some(3),
            document_format: Some(2),
            log_format: Some(1),
            is_sender: Some(true),
            gives_tickets: Some(true),
            is_steward: Some(true),
            stream_address: None,
            more_switches: Some(0),
            storage: Some(0),
            paths: Some(Paths::default()),
        }
    }

    fn switch(n: u8) -> SwitchFact {
        let address = format!("192.0.2.{n}:8021");
        SwitchFact {
            name: format!("switch-{n}"),
            zone: "berlin".into(),
            address,
            link: SwitchLink::Standby,
            fence: None,
            trouble: None,
            run: None,
            restarted_at_ms: None,
            health: None,
            is_held_apart: None,
        }
    }

    fn identity(label: &str) -> (TestDirectory, Identity) {
        let directory = TestDirectory::new(label);
        let identity = crate::found(&directory.host(), "lab", "one").unwrap();
        (directory, identity)
    }

    /// Treats every node as a member.
    fn hear(book: &mut FactBook, signed: &[u8]) -> Heard {
        book.hear(signed, |_| true)
    }

    #[tokio::test]
    async fn signed_facts_are_believed_once() {
        let (_directory, node) = identity("facts-1");
        let (signed, left_out) = facts().sign(&node).unwrap();
        assert_eq!(left_out, []);
        let mut book = FactBook::default();
        assert_eq!(book.hear(&signed, |_| false), Heard::Nothing, "it may be let in later");
        assert_eq!(hear(&mut book, &signed), Heard::News(node.id()));
        assert_eq!(book.get(node.id()), Some(&facts()));
        assert_eq!(hear(&mut book, &signed), Heard::Nothing);
    }

    #[tokio::test]
    async fn only_newer_facts_replace_older_ones() {
        let (_directory, node) = identity("facts-2");
        let mut book = FactBook::default();
        let mut heard = |started_at_ms, revision| {
            let facts = Facts { started_at_ms, revision, ..facts() };
            hear(&mut book, &facts.sign(&node).unwrap().0)
        };
        assert_eq!(heard(5, 9), Heard::News(node.id()));
        assert_eq!(heard(5, 8), Heard::Nothing, "a replay");
        assert_eq!(heard(5, 10), Heard::News(node.id()));
        assert_eq!(heard(6, 1), Heard::News(node.id()), "a restart");
        assert_eq!(heard(5, 11), Heard::Nothing, "its earlier life");
    }

    #[tokio::test]
    async fn lies_are_refused() {
        let (_directory, node) = identity("facts-3");
        let signed = facts().sign(&node).unwrap().0;
        let mut book = FactBook::default();
        for position in 0..signed.len() {
            let mut changed = signed.clone();
            changed[position] ^= 1;
            assert!(matches!(hear(&mut book, &changed), Heard::Refused(_)), "byte {position}");
            assert_eq!(hear(&mut book, &changed), Heard::Nothing, "a lie is checked once");
        }
        for nonsense in [&[][..], b"zz", &signed[..signed.len() - 2], &[0; 5_000]] {
            assert!(matches!(hear(&mut book, nonsense), Heard::Refused(_)), "{nonsense:?}");
        }
        for unsound in [
            Facts { address: "nowhere".into(), ..facts() },
            Facts { site_address: Some("near".into()), ..facts() },
            Facts { relays: vec![node.id(); RELAYS + 1], ..facts() },
            Facts { name: "\x1b[2J".into(), ..facts() },
            Facts { switches: vec![SwitchFact { name: "a\nb".into(), ..switch(0) }], ..facts() },
        ] {
            assert!(matches!(hear(&mut book, &unsound.sign(&node).unwrap().0), Heard::Refused(_)));
        }
        assert_eq!(book.iter().count(), 0);
    }

    #[tokio::test]
    async fn facts_stay_within_a_kilobyte_whatever_the_switches() {
        let (_directory, node) = identity("facts-5");
        let many = Facts { switches: (0..100).map(switch).collect(), ..facts() };
        let (signed, rest) = many.sign(&node).unwrap();
        let left_out = rest.len();
        assert!(signed.len() <= FACTS_SIGNED_MAX_BYTES && left_out > 50, "{} bytes", signed.len());
        let mut book = FactBook::default();
        hear(&mut book, &signed);
        assert_eq!(book.get(node.id()).unwrap().switches, many.switches[..100 - left_out]);

        let message = [signed.clone(), annex(&rest).0].concat();
        let (head, tail) = split_annex(&message);
        assert_eq!(head, signed);
        assert!(!book.hear_annex(NodeId::from_bytes([1; 16]), head, tail), "from another node");
        assert!(book.hear_annex(node.id(), head, tail));
        assert_eq!(book.get(node.id()).unwrap().switches, many.switches);

        hear(&mut book, &Facts { revision: 2, ..many.clone() }.sign(&node).unwrap().0);
        assert_eq!(book.get(node.id()).unwrap().switches, many.switches, "gossip was faster");
        hear(&mut book, &Facts { revision: 3, ..facts() }.sign(&node).unwrap().0);
        assert!(!book.hear_annex(node.id(), head, tail), "a late annex");
        assert_eq!(book.get(node.id()).unwrap().switches, facts().switches);
    }

    #[test]
    fn members_that_know_the_same_agree_on_a_number() {
        let age =
            |number, revision| Facts { revision, ..facts() }.age(NodeId::from_bytes([number; 16]));
        let known = [age(1, 1), age(2, 1)];
        assert_eq!(digest_of_ages(&known), digest_of_ages(&known));
        assert_ne!(digest_of_ages(&known), digest_of_ages(&[age(1, 1), age(2, 2)]));
        assert_ne!(digest_of_ages(&known), digest_of_ages(&known[..1]));
    }
}
