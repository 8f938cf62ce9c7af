//! The other nodes: which of them keep copies, and how they are asked.

use std::collections::BTreeSet;

use fipple_base::duty::{Duty, can_deliver};
use fipple_base::peer_requests::{Envelope, Options, PeerResult, Protocol, Transport};
use fipple_base::topic::Topic;
use fipple_cluster::{Cluster, LOG_FORMAT, Member, MemberState, REPAIR_FORMAT, Role, Standing};
use fipple_protocol::NodeId;
use minicbor::{Decode, Encode};

use super::census::{CopyReport, Survey};
use super::entry::Kind;
use super::follow::{Heard, News};
use super::losses::Loss;
use super::orphans::{Ends, Wanted};
use super::positions::Report;
use super::queue::Position;
use super::search::{Found, Search};
use super::series::Series;
use super::transfer::{DayFile, Fingerprint, Held};

/// Questions of other nodes that are answered at a time. Each can hold a megabyte.
const ANSWERING_MAX: usize = 16;

/// What nodes ask each other about the log.
pub(super) static PROTOCOL: Protocol<Question, Answer> = Protocol {
    options: Options { is_transfer: true, ..Options::new(Topic::Log, ANSWERING_MAX) },
    request: Envelope::cbor(0),
    response: Envelope::cbor(1),
    meaning: |answer| match answer {
        Answer::Failed => PeerResult::Unknown,
        answer => PeerResult::Found(answer),
    },
};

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
    /// Whether its disk takes new entries.
    pub(super) can_store: bool,
}

/// An enrolled member, up or not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    pub node: NodeId,
    pub is_full: bool,
    pub is_up: bool,
    /// Whether its release repairs copies.
    pub can_transfer: bool,
    pub can_store: bool,
    pub is_draining: bool,
    pub(crate) zone: String,
    /// Whether it is in this node's zone.
    pub(super) is_near: bool,
    pub(super) has_log: bool,
    pub(super) may_have_switch: bool,
}

/// Knows which members have to do with an account.
pub(crate) trait Custody: Send + Sync {
    /// The members that keep the documents of an account; none if all full members do.
    fn replicas(&self, account: &str) -> Option<BTreeSet<NodeId>>;
    /// Whether a member is believed about an account. `switch` is empty unless it reports a call.
    fn may_report(&self, member: NodeId, account: &str, switch: &str) -> bool;
}

/// The part of the cluster that the log needs.
pub(super) trait Others: Transport {
    /// This node.
    fn local(&self) -> NodeId;
    /// All other nodes that are alive.
    fn alive(&self) -> Vec<Other>;
    /// All enrolled members, this node included.
    fn holders(&self) -> Vec<Holder>;
    /// Whether another zone has a full member with a log, alive or not.
    fn has_other_zone(&self) -> bool;
    /// Whether this node can send webhooks and emails.
    fn is_sender(&self) -> bool;
    /// Whether a node may see the entries of all accounts and switches.
    fn is_full(&self, node: NodeId) -> bool;
    /// See [`Cluster::can_store`].
    fn can_store(&self, _node: NodeId) -> bool {
        true
    }
    /// See [`Duty::ranking`].
    fn ranking(&self, duty: Duty<'_>, replicas: Option<&BTreeSet<NodeId>>) -> Vec<NodeId>;
    /// See [`Cluster::confirmed_ms`].
    fn confirmed_ms(&self) -> Option<u64>;
    /// How far the clocks of most nodes are ahead of this one, in milliseconds.
    fn ahead_ms(&self) -> i64;
}

impl Others for Cluster {
    fn can_store(&self, node: NodeId) -> bool {
        Cluster::can_store(self, node)
    }

    fn local(&self) -> NodeId {
        Cluster::local(self)
    }

    fn alive(&self) -> Vec<Other> {
        let members = self.members().borrow().clone();
        let zone = members.all.get(&Cluster::local(self)).map(|member| member.zone.clone());
        // The registry knows a moment earlier who has left.
        let registry = self.registry().borrow().clone();
        let others = members.all.values().filter(|member| {
            member.id != Cluster::local(self)
                && member.state != MemberState::Down
                && !matches!(registry.standing(member.id), Standing::Excluded(_))
        });
        let other = |member: &Member| Other {
            node: member.id,
            is_full: member.role == Role::Full,
            is_near: Some(&member.zone) == zone.as_ref(),
            has_log: member.log_format >= LOG_FORMAT,
            is_sender: can_deliver(member),
            can_store: Cluster::can_store(self, member.id),
        };
        others.map(other).collect()
    }

    fn holders(&self) -> Vec<Holder> {
        let members = self.members().borrow().clone();
        let registry = self.registry().borrow().clone();
        let zone = |node| members.all.get(&node).map(|member| &member.zone);
        let holders = registry.members().map(|(node, enrolled)| {
            // A member that has been down since this node started is only in the registry.
            let member = members.all.get(&node);
            let state = member.map_or(MemberState::Down, |member| member.state);
            let format = member.map_or(0, |member| member.log_format);
            Holder {
                node,
                is_full: enrolled.role == Role::Full,
                is_up: state != MemberState::Down,
                can_transfer: format >= REPAIR_FORMAT,
                can_store: Cluster::can_store(self, node),
                is_draining: state == MemberState::Leaving,
                zone: zone(node).cloned().unwrap_or_default(),
                is_near: zone(node) == zone(Cluster::local(self)),
                has_log: format >= LOG_FORMAT,
                may_have_switch: member.is_none_or(|member| !member.switches.is_empty()),
            }
        });
        holders.collect()
    }

    fn has_other_zone(&self) -> bool {
        let members = self.members().borrow().clone();
        let zone = members.all.get(&Cluster::local(self)).map(|member| &member.zone);
        let mut full = members.all.values().filter(|member| member.role == Role::Full);
        full.any(|member| member.log_format >= LOG_FORMAT && Some(&member.zone) != zone)
    }

    fn is_sender(&self) -> bool {
        self.members().borrow().all.get(&Cluster::local(self)).is_some_and(can_deliver)
    }

    fn is_full(&self, node: NodeId) -> bool {
        Cluster::is_full(self, node)
    }

    fn ranking(&self, duty: Duty<'_>, replicas: Option<&BTreeSet<NodeId>>) -> Vec<NodeId> {
        let mut ranking = duty.ranking(self, replicas);
        // The registry knows a moment earlier who has left.
        let registry = self.registry().borrow().clone();
        ranking.retain(|node| {
            *node == Cluster::local(self)
                || !matches!(registry.standing(*node), Standing::Excluded(_))
        });
        ranking
    }

    fn confirmed_ms(&self) -> Option<u64> {
        Cluster::confirmed_ms(self)
    }

    fn ahead_ms(&self) -> i64 {
        self.clock_correction_ms()
    }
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
    /// This is my report; what is yours? From here on, questions need [`REPAIR_FORMAT`].
    #[n(8)]
    Survey(#[n(0)] Survey),
    /// This former member may have had the only copies of some entries.
    #[n(9)]
    Lost(#[n(0)] NodeId, #[n(1)] Loss),
    /// Which of these entries of this day do you have?
    #[n(10)]
    Have(#[n(0)] Series, #[n(1)] u32, #[n(2)] Vec<Fingerprint>),
    /// Keep copies of these entries of this day, whichever node wrote them.
    #[n(11)]
    Adopt(#[n(0)] Series, #[n(1)] u32, #[n(2)] Vec<String>),
    /// What do you have in your queue of other nodes than these, from this account on?
    #[n(12)]
    Orphans(#[n(0)] BTreeSet<String>, #[n(1)] String),
    /// Send me these entries of your queue.
    #[n(13)]
    Queued(#[n(0)] Wanted),
}

impl Question {
    /// Whether the node that asks will count on this one to keep something.
    pub(super) fn entrusts(&self) -> bool {
        use Question::{Adopt, Have, Keep, Store, Take};
        matches!(self, Keep(_) | Store(..) | Take(_) | Have(..) | Adopt(..))
    }

    /// Whether edges are not asked: they are spared, or their answers could not be believed.
    pub(super) fn is_for_full_members(&self) -> bool {
        let Self::Find(search) = self else { return false };
        search.spares_edges || search.kind.as_deref().is_some_and(Kind::is_guarded)
    }
}

/// A leg that may have a record.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Leg {
    #[n(0)]
    pub uuid: String,
    #[n(1)]
    pub created_at_ms: u64,
    #[n(2)]
    pub ended_at_ms: u64,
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
    /// The files are left out if the other node knows them.
    #[n(6)]
    Surveyed(#[n(0)] Option<CopyReport>, #[n(1)] Option<Vec<DayFile>>),
    #[n(7)]
    Held(#[n(0)] Held),
    /// With the account that the next page starts with.
    #[n(8)]
    Orphans(#[n(0)] Ends, #[n(1)] Option<String>),
    /// With the position to continue from, if there may be more.
    #[n(9)]
    Queued(#[n(0)] Vec<String>, #[n(1)] Option<Position>),
}

/// A question of each kind.
pub fn examples() -> Vec<Vec<u8>> {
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
        Question::Survey(Survey { report: Some(CopyReport::default()), ..Survey::default() }),
        Question::Have(Series::Calls, 1, vec![Fingerprint::of(&super::head::Head::default())]),
        Question::Adopt(Series::Log, 1, vec!["{}".to_owned()]),
        Question::Orphans(BTreeSet::new(), String::new()),
        Question::Queued(Wanted::default()),
    ];
    questions.map(|question| PROTOCOL.request_bytes(1, &question)).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_are_those_of_0_3_0() {
        let question = Question::Keep(vec!["{}".to_owned()]);
        PROTOCOL.assert_request_bytes(&question, b"R\x82\x00\x82\x07\x82\x00\x81\x81\x62{}");
        PROTOCOL.assert_response_bytes(&Answer::Kept, b"R\x82\x01\x82\x07\x82\x00\x80");
        PROTOCOL.assert_response_bytes(&Answer::Failed, b"R\x82\x01\x82\x07\x82\x04\x80");
    }
}
