//! Former members that may have taken the only copies of entries with them. Sums of that time stay
//! incomplete until the operator accepts the loss.
//!
//! Losses travel with the members' reports, not in a document: a node is forced to leave when the
//! others cannot write.

use std::collections::BTreeMap;

use fipple_cluster::SwitchFact;
use fipple_cluster::net::Locked;
use fipple_protocol::NodeId;
use futures_util::future::join_all;
use minicbor::{Decode, Encode};

use super::calendar::start_of;
use super::nodes::{Answer, Question};
use super::{Kind, Log, Search};

/// What invoices are made from, besides CDRs.
const BILLED: [Kind; 3] = [Kind::Booking, Kind::Tax, Kind::Sms];

/// Of two versions, the greater one counts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Loss {
    #[n(0)]
    pub(crate) until_ms: u64,
    #[n(1)]
    is_accepted: bool,
    #[n(2)]
    pub(crate) since_ms: u64,
    /// The member's name.
    #[n(3)]
    pub name: String,
}

pub(super) type Losses = BTreeMap<NodeId, Loss>;

impl Log {
    /// What the cluster would lose if this member went now; none if all its entries have copies.
    pub fn loss_without(&self, node: NodeId, name: String) -> Option<Loss> {
        let gone = self.holders().into_iter().filter(|it| !it.is_up || it.node == node);
        let gone: Vec<_> = gone.map(|holder| holder.node).collect();
        self.may_lack(&gone).contains(&node).then(|| self.loss_of(node, name))
    }

    /// The loss of any of a member's entries.
    pub fn loss_of(&self, node: NodeId, name: String) -> Loss {
        let first_day = self.copy_report(node).and_then(|report| report.first_day);
        let since_ms = first_day.map_or(0, start_of);
        Loss { until_ms: self.now_ms(), is_accepted: false, since_ms, name }
    }

    /// Saves a loss here and on all full members that are up. The others hear of it later.
    pub async fn record_loss(&self, node: NodeId, loss: Loss) {
        self.merge_losses(Losses::from([(node, loss.clone())]));
        self.save_census().await;
        let mut asked = Vec::new();
        for member in self.other_full_members() {
            if member.is_up && member.can_transfer {
                asked.push(self.ask(member.node, Question::Lost(node, loss.clone())));
            }
        }
        join_all(asked).await;
    }

    pub async fn accept_loss(&self, node: NodeId, loss: Loss) {
        self.record_loss(node, Loss { is_accepted: true, ..loss }).await;
    }

    pub(super) async fn hear_loss(&self, from: NodeId, node: NodeId, mut loss: Loss) -> Answer {
        // An edge can be stolen, so it only gets to say that its own entries are lost.
        if !self.others().is_some_and(|others| others.is_full(from)) {
            if node != from || !SwitchFact::can_hold(&loss.name) {
                return Answer::Failed;
            }
            loss = self.loss_of(node, loss.name);
        }
        self.merge_losses(Losses::from([(node, loss)]));
        self.save_census().await;
        Answer::Kept
    }

    pub(super) fn merge_losses(&self, losses: Losses) {
        let mut census = self.inner.census.locked();
        for (node, loss) in losses {
            if census.losses.get(&node).is_none_or(|known| *known < loss) {
                census.losses.insert(node, loss);
                census.is_unsaved = true;
            }
        }
    }

    /// The losses that the operator has not accepted.
    pub fn losses(&self) -> Losses {
        let mut losses = self.inner.census.locked().losses.clone();
        // A node announces its loss before it leaves, which can still fail.
        let is_member = |node: NodeId| self.holders().iter().any(|holder| holder.node == node);
        losses.retain(|node, loss| !loss.is_accepted && !is_member(*node));
        losses
    }

    /// The former members whose entries a search may lack.
    pub(super) fn lost_to(&self, search: &Search) -> Vec<NodeId> {
        let kind = search.kind.as_deref();
        let is_billed = kind.is_none_or(|kind| BILLED.iter().any(|billed| billed.name() == kind));
        let mut losses = self.losses();
        losses.retain(|_, loss| {
            is_billed && search.since_ms <= loss.until_ms && search.before.at_ms > loss.since_ms
        });
        losses.into_keys().collect()
    }
}
