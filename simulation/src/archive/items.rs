//! What the cluster must keep, item by item.

use std::collections::BTreeMap;

use bytes::Bytes;
use fipple_emulator::Time;
use ring::digest::{SHA256, digest};

use crate::copies::Mark;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Cdr,
    Booking,
    Change,
    Text,
    Payment,
    Media,
    Recording,
    /// The file of a media document or a recording, by the ID of that document.
    Audio,
}

impl Kind {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Cdr => "CDR",
            Self::Booking => "ledger entry",
            Self::Change => "history entry",
            Self::Text => "text message",
            Self::Payment => "payment",
            Self::Media | Self::Recording => "document",
            Self::Audio => "audio file",
        }
    }

    /// Listings of the log ask all members, and say when they may be incomplete. Documents come
    /// from one node's replica, which may lag.
    pub(super) fn is_in_log(self) -> bool {
        matches!(self, Self::Cdr | Self::Booking | Self::Change | Self::Text)
    }
}

pub(super) type Name = (Kind, String);

/// The others come through REST, or nodes produce them.
pub(super) fn is_from_switch((kind, id): &Name) -> bool {
    matches!(kind, Kind::Cdr | Kind::Recording)
        || *kind == Kind::Audio && id.starts_with("recording-")
}

#[derive(Default)]
pub(super) struct Item {
    /// When it was first known to exist.
    pub(super) since: Time,
    /// When REST first confirmed or showed it. Until then it may still wait on a switch.
    pub(super) acknowledged: Option<Time>,
    /// The price of a CDR or the amount of a ledger entry, in millionths.
    pub(super) amount: u64,
    pub(super) audio: Option<Bytes>,
    pub(super) is_judged: bool,
    pub(super) is_excused: bool,
}

impl Item {
    /// The parts that it cannot be read without.
    pub(super) fn marks(&self, (kind, id): &Name) -> Vec<Mark> {
        let field = |name: &str, value: &str| format!("\"{name}\":\"{value}\"");
        let entry = |kind| vec![Mark::Line(vec![field("kind", kind), field("id", id)])];
        match kind {
            Kind::Cdr => vec![Mark::cdr(id)],
            Kind::Booking => entry("booking"),
            Kind::Change => entry("change"),
            Kind::Text => entry("sms"),
            Kind::Payment | Kind::Media | Kind::Recording => vec![Mark::Document(id.clone())],
            Kind::Audio => {
                let hash = self.audio.as_ref().map(|audio| {
                    let hash = digest(&SHA256, audio);
                    hash.as_ref().iter().map(|byte| format!("{byte:02x}")).collect()
                });
                let link = Mark::Document(hash.unwrap_or_else(|| id.clone()));
                vec![Mark::Audio(samples_of(id)), link]
            }
        }
    }
}

/// The text that stands in for a document's audio. An emulated switch records the file's name.
pub(super) fn samples_of(document: &str) -> String {
    format!("{}.wav", document.trim_start_matches("recording-"))
}

#[derive(Default)]
pub(super) struct Items(pub(super) BTreeMap<Name, Item>);

impl Items {
    /// Notes something that a switch has produced, and that must reach the nodes.
    pub(super) fn expect(&mut self, name: Name, now: Time) -> &mut Item {
        self.0.entry(name).or_insert_with(|| Item { since: now, ..Item::default() })
    }

    /// Notes that REST has confirmed an item. Its content must not change after the first time.
    pub(super) fn acknowledge(&mut self, name: Name, now: Time, amount: u64, audio: Option<Bytes>) {
        let item = self.expect(name, now);
        if item.acknowledged.is_none() {
            (item.acknowledged, item.amount, item.audio) = (Some(now), amount, audio);
        }
    }
}
