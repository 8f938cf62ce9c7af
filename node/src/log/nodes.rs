//! The other nodes: which of them keep copies, and how they are asked.

use std::collections::BTreeSet;
use std::sync::Mutex;

use fipple_protocol::NodeId;
use minicbor::{Decode, Encode};

use super::entry::Kind;
use super::follow::{Heard, News};
use super::positions::Report;
use super::search::{Found, Search};
use super::series::Series;
use crate::cluster::{Cluster, LOG_FORMAT, Member, MemberState, Role};
use crate::questions;
use crate::topic::Topic;

/// A node that may keep copies, or have entries of its own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Other {
    pub(super) node: NodeId,
    /// Whether it may see the entries of all accounts and switches.
    pub(super) is_full: bool,
    /// Whether it is in this node's zone.
    pub(super) is_near: bool,
    /// Whether it has a log, not only call records, as older releases do.
    pub(super) has_log: bool,
    /// Whether it can send webhooks and emails.
    pub(super) is_sender: bool,
}

/// Knows which members have to do with an account.
pub(crate) trait Custody: Send + Sync {
    /// The members that keep the documents of an account; none if all full members do.
    fn keepers(&self, account: &str) -> Option<BTreeSet<NodeId>>;
    /// Whether a member is believed about an account. `switch` is empty unless it reports a call.
    fn may_report(&self, member: NodeId, account: &str, switch: &str) -> bool;
}

/// The part of the cluster that the log needs.
pub(super) trait Others: Send + Sync {
    /// This node.
    fn local(&self) -> NodeId;
    /// All other nodes that are alive.
    fn alive(&self) -> Vec<Other>;
    /// Whether another zone has a full member with a log, alive or not.
    fn has_other_zone(&self) -> bool;
    /// Whether this node can send webhooks and emails.
    fn is_sender(&self) -> bool;
    /// Whether a node may see the entries of all accounts and switches.
    fn is_full(&self, node: NodeId) -> bool;
    /// Sends a message without waiting. Returns whether it is on its way.
    fn send(&self, to: NodeId, message: &[u8]) -> bool;
    /// Whether this machine's clock is wrong, compared with other nodes.
    fn is_clock_wrong(&self) -> bool;
    /// How far the clocks of most nodes are ahead of this one, in milliseconds.
    fn ahead_ms(&self) -> i64;
}

fn is_sender(member: &Member) -> bool {
    member.role == Role::Full && member.log_format >= LOG_FORMAT && member.is_sender
}

impl Others for Cluster {
    fn local(&self) -> NodeId {
        Cluster::local(self)
    }

    fn alive(&self) -> Vec<Other> {
        let members = self.members().borrow().clone();
        let zone = members.all.get(&Cluster::local(self)).map(|member| member.zone.clone());
        let others = members.all.values().filter(|member| {
            member.id != Cluster::local(self) && member.state != MemberState::Down
        });
        let other = |member: &Member| Other {
            node: member.id,
            is_full: member.role == Role::Full,
            is_near: Some(&member.zone) == zone.as_ref(),
            has_log: member.log_format >= LOG_FORMAT,
            is_sender: is_sender(member),
        };
        others.map(other).collect()
    }

    fn has_other_zone(&self) -> bool {
        let members = self.members().borrow().clone();
        let zone = members.all.get(&Cluster::local(self)).map(|member| &member.zone);
        let mut full = members.all.values().filter(|member| member.role == Role::Full);
        full.any(|member| member.log_format >= LOG_FORMAT && Some(&member.zone) != zone)
    }

    fn is_sender(&self) -> bool {
        self.members().borrow().all.get(&Cluster::local(self)).is_some_and(is_sender)
    }

    fn is_full(&self, node: NodeId) -> bool {
        Cluster::is_full(self, node)
    }

    fn send(&self, to: NodeId, message: &[u8]) -> bool {
        self.send_document(to, message).is_ok()
    }

    fn is_clock_wrong(&self) -> bool {
        self.clock_skew_ms().is_some_and(crate::cluster::is_off)
    }

    fn ahead_ms(&self) -> i64 {
        self.agreed_ahead_ms().unwrap_or_default()
    }
}

/// What nodes send each other about the log.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(super) enum Message {
    /// An answer with the same number follows.
    #[n(0)]
    Question(#[n(0)] u64, #[n(1)] Question),
    #[n(1)]
    Answer(#[n(0)] u64, #[n(1)] Answer),
}

#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(super) enum Question {
    /// Keep copies of these call records.
    #[n(0)]
    Keep(#[n(0)] Vec<String>),
    /// Which entries do you have?
    #[n(1)]
    Find(#[n(0)] Search),
    /// Which records are new?
    #[n(2)]
    Hear(#[n(0)] News),
    /// Do you have records of these legs?
    #[n(3)]
    Know(#[n(0)] Vec<Leg>),
    /// Keep copies of these entries. Only nodes that have a log understand it.
    #[n(4)]
    Store(#[n(0)] Series, #[n(1)] Vec<String>),
    /// Send this. Only nodes that have a log understand it.
    #[n(5)]
    Take(#[n(0)] Vec<String>),
    /// So far are these receivers. Only nodes that have a log understand it.
    #[n(6)]
    Settle(#[n(0)] Report),
    /// How far are the receivers after this one? Only nodes that have a log understand it.
    #[n(7)]
    Report(#[n(0)] String),
}

impl Question {
    /// Whether edges are not asked: they are spared, or their answers could not be believed.
    pub(super) fn is_for_full_members(&self) -> bool {
        let Self::Find(search) = self else { return false };
        search.spares_edges || search.kind.as_deref().is_some_and(Kind::is_guarded)
    }
}

/// A leg that may have a record.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct Leg {
    #[n(0)]
    pub(crate) uuid: String,
    #[n(1)]
    pub(crate) created_at_ms: u64,
    #[n(2)]
    pub(crate) ended_at_ms: u64,
}

#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(super) enum Answer {
    /// The copies are on the disk.
    #[n(0)]
    Kept,
    #[n(1)]
    Found(#[n(0)] Found),
    #[n(2)]
    Heard(#[n(0)] Heard),
    /// The UUIDs of the legs that have records.
    #[n(3)]
    Known(#[n(0)] Vec<String>),
    /// The disk failed, or is too busy.
    #[n(4)]
    Failed,
    #[n(5)]
    Progress(#[n(0)] Report),
}

impl Message {
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = vec![Topic::Log as u8];
        // Writing to a Vec cannot fail.
        let _infallible = minicbor::encode(self, &mut bytes);
        bytes
    }
}

pub(super) type Questions = questions::Questions<Answer>;

/// Asks another node. None if it does not answer in time.
pub(super) async fn ask(
    others: &dyn Others,
    questions: &Mutex<Questions>,
    to: NodeId,
    question: Question,
) -> Option<Answer> {
    let send = |number| others.send(to, &Message::Question(number, question).to_bytes());
    questions::ask(questions, to, send).await.filter(|answer| *answer != Answer::Failed)
}

/// A question of each kind.
#[cfg(test)]
pub(crate) fn examples() -> Vec<Vec<u8>> {
    let account = Some("account".to_owned());
    let terms = vec![vec![super::Term::whole("n101")]];
    let search = Search { calls_only: true, limit: 10, terms, ..Search::all(account.clone()) };
    let leg = Leg { uuid: "leg".to_owned(), created_at_ms: 1, ended_at_ms: 2 };
    let questions = [
        Question::Keep(vec!["{}".to_owned()]),
        Question::Find(search),
        Question::Hear(News { account, after_ms: 1 }),
        Question::Know(vec![leg]),
        Question::Store(Series::Log, vec!["{}".to_owned()]),
        Question::Take(vec!["{}".to_owned()]),
        Question::Settle(vec![("webhook".to_owned(), Default::default())]),
        Question::Report(String::new()),
    ];
    questions.map(|question| Message::Question(1, question).to_bytes()).into()
}
