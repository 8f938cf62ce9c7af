//! Ownership of the calls on an attached switch. The attached node picks each owner, and records it
//! on the switch first.

use std::collections::BTreeSet;

use async_trait::async_trait;
use fipple_cluster::{MemberState, Members, prefer_storing};
use fipple_protocol::call::{Flow, Origin};
use fipple_protocol::{NodeId, ownership};
use tokio::time::Instant;

use super::channel::{Acceptance, Claim, Control};
use super::reach::OwnerReach;
use super::table::Table;

/// The highest epoch of a call. The scripts in the switch count in floating point, which is exact
/// below 2^53.
pub const EPOCH_MAX: u64 = (1 << 53) - 1;

/// Knows which nodes can decide the steps of an account's call.
#[async_trait]
pub(crate) trait Deciders: Send + Sync {
    /// Those that can, whichever number was dialed; none if all can.
    fn of(&self, origin: &Origin) -> Option<BTreeSet<NodeId>>;
    /// Whether an inbound call is for an account that this node keeps.
    async fn is_local(&self, origin: &Origin, dialed: &str) -> bool;
}

/// The new owner and epoch of a call.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Appointment {
    pub(crate) owner: NodeId,
    pub(crate) epoch: u64,
    /// The switch names this owner and epoch already.
    pub(crate) written: bool,
    /// The epoch is raised even if the owner stays the same.
    pub(crate) renewed: bool,
    /// The time at which the channel had parked, as of this decision: see [`Claim::since_us`].
    pub(crate) parked_us: u64,
}

/// The inputs for choosing an owner.
pub(crate) struct OwnerSelection<'a> {
    pub(crate) now: Instant,
    pub(crate) members: &'a Members,
    pub(crate) zone: &'a str,
    /// The attached node itself, which is the owner of last resort.
    pub(crate) local: NodeId,
    /// An unknown node may still appear. After a grace period it counts as dead.
    pub(crate) unknown_may_live: bool,
    /// The live owners that the attached node can reach.
    pub(crate) reach: &'a OwnerReach,
    /// Which nodes can own the calls of accounts.
    pub(crate) deciders: Option<&'a dyn Deciders>,
    /// The members that cannot store. They keep their calls, but are the last to get new ones.
    pub(crate) unable_to_store: Vec<NodeId>,
}

impl OwnerSelection<'_> {
    /// Whether a node that is known only by name may be alive and keep its calls.
    fn may_keep(&self, node: NodeId) -> bool {
        if self.reach.has_lost(node) {
            return false;
        }
        match self.members.all.get(&node) {
            Some(member) => match member.state {
                MemberState::Alive => true,
                MemberState::Leaving => self.members.candidates(self.zone).next().is_none(),
                MemberState::Down => false,
            },
            None => node == self.local,
        }
    }

    fn is_unknown(&self, node: NodeId) -> bool {
        node != self.local && !self.members.all.contains_key(&node)
    }

    fn started_at_ms(&self, node: NodeId) -> u64 {
        self.members.all.get(&node).map_or(0, |member| member.started_at_ms)
    }

    /// Whether the call has a live owner that has accepted it.
    fn is_settled(&self, claim: &Claim) -> bool {
        !claim.needs_new_epoch
            && claim.control.acceptance().is_some_and(|Acceptance { node, started_at_ms }| {
                self.may_keep(node) && self.started_at_ms(node) == started_at_ms
            })
    }
}

impl Table {
    /// Looks through all calls for those whose owner is gone.
    pub(crate) fn find_unowned(&mut self, selection: &OwnerSelection<'_>) {
        for (uuid, channel) in &self.channels {
            let Some(claim) = &channel.claim else { continue };
            let may_come = selection.unknown_may_live
                && claim.owner.is_some_and(|owner| selection.is_unknown(owner));
            let waits = claim.not_before.is_some_and(|not_before| selection.now < not_before);
            if !(claim.control.is_offered()
                || channel.hung_up
                || may_come
                || waits
                || selection.is_settled(claim))
            {
                self.unowned.insert(uuid.clone());
            }
        }
    }

    /// Defers calls that have never had an owner, so that calls in progress continue. At worst,
    /// their timer sends them to the fallback. True if there were any.
    pub(super) fn defer_new_calls(&mut self) -> bool {
        let (channels, before) = (&self.channels, self.unowned.len());
        self.unowned.retain(|call| channels.get(call).is_some_and(|known| known.info.epoch > 0));
        self.unowned.len() < before
    }

    /// The nodes that the switch names as owners.
    pub(crate) fn owners(&self) -> BTreeSet<NodeId> {
        self.channels.values().filter_map(|channel| channel.claim.as_ref()?.owner).collect()
    }

    /// The next call that needs an owner, marked as being appointed.
    pub(crate) fn take_unowned(&mut self, now: Instant) -> Option<String> {
        while let Some(uuid) = self.unowned.pop_first() {
            if let Some(claim) =
                self.channels.get_mut(&uuid).and_then(|channel| channel.claim.as_mut())
                && !claim.control.is_offered()
                && claim.not_before.is_none_or(|not_before| not_before <= now)
            {
                claim.control = claim.control.offered();
                return Some(uuid);
            }
        }
        None
    }

    /// Chooses the owner of a call. A live owner keeps it; the nodes in `refused` have declined.
    /// None if the call has ended, or if no node can own it: its timer then sends it to the
    /// fallback.
    pub(crate) fn decide(
        &self,
        call: &str,
        selection: &OwnerSelection<'_>,
        refused: &BTreeSet<NodeId>,
    ) -> Option<Appointment> {
        let channel = self.channels.get(call)?;
        let epoch = channel.info.epoch;
        let claim = channel.claim.as_ref()?;
        let restarted = claim
            .control
            .acceptance()
            .is_some_and(|by| selection.started_at_ms(by.node) != by.started_at_ms);
        let next_epoch = next_epoch(epoch);
        let origin = claim.origin.as_ref();
        let mut deciders = origin.and_then(|origin| selection.deciders?.of(origin));
        if let Some(able) = deciders.as_mut().filter(|_| claim.is_callee_kept) {
            able.insert(selection.local);
        }
        let may_own = |node: &NodeId| {
            !refused.contains(node)
                && !selection.reach.has_lost(*node)
                && deciders.as_ref().is_none_or(|able| able.contains(node))
        };
        if let Some(owner) = claim.owner
            && selection.may_keep(owner)
            && !restarted
            && may_own(&owner)
        {
            let epoch = if claim.needs_new_epoch { next_epoch } else { epoch };
            let (written, renewed) = (!claim.needs_new_epoch, claim.needs_new_epoch);
            return Some(Appointment { owner, epoch, written, renewed, parked_us: claim.since_us });
        }
        let runs_callflow = channel.info.flow.as_deref() == Some(Flow::ACCOUNT);
        let candidates = selection.members.candidates(selection.zone);
        let candidates = candidates
            .filter(|candidate| !runs_callflow || selection.members.runs_callflows(candidate.node));
        let mut ranking = ownership::ranking(call.as_bytes(), candidates);
        ranking.retain(may_own);
        prefer_storing(&mut ranking, |node| !selection.unable_to_store.contains(node));
        let next = ranking.into_iter().chain([selection.local]).find(may_own);
        let (written, renewed, parked_us) = (false, claim.needs_new_epoch, claim.since_us);
        Some(Appointment { owner: next?, epoch: next_epoch, written, renewed, parked_us })
    }

    /// The origin and the dialed number of an inbound call whose account is not known yet.
    pub(super) fn unresolved(&self, call: &str) -> Option<(Box<Origin>, String)> {
        let channel = self.channels.get(call)?;
        let claim = channel.claim.as_ref().filter(|claim| !claim.is_callee_kept)?;
        let origin = claim.origin.as_ref().filter(|origin| origin.account.is_empty())?;
        Some((origin.clone(), channel.info.destination_number.clone()))
    }

    /// Notes that this node keeps the account that an inbound call is for.
    pub(super) fn resolved(&mut self, call: &str) {
        if let Some(claim) = self.channels.get_mut(call).and_then(|it| it.claim.as_mut()) {
            claim.is_callee_kept = true;
        }
    }

    /// Notes the appointment that was recorded on the switch. Returns the owner that lost the call.
    pub(crate) fn written(&mut self, call: &str, appointment: &Appointment) -> Option<NodeId> {
        let channel = self.channels.get_mut(call)?;
        let claim = channel.claim.as_mut()?;
        channel.info.epoch = appointment.epoch;
        claim.control = claim.control.unaccepted();
        // If the call has parked again meanwhile, its timer may already know this epoch, and only
        // the next epoch stops it.
        claim.needs_new_epoch &= claim.since_us != appointment.parked_us;
        claim.not_before = None;
        let before = claim.owner.replace(appointment.owner);
        before.filter(|before| *before != appointment.owner)
    }

    /// Notes that an appointment has ended, and which node accepted the call if one did.
    pub(crate) fn appointed(
        &mut self,
        call: &str,
        accepted: Option<NodeId>,
        selection: &OwnerSelection<'_>,
    ) {
        if let Some(claim) = self.channels.get_mut(call).and_then(|channel| channel.claim.as_mut())
        {
            claim.control = accepted.map_or(Control::Unowned, |node| {
                Control::Owned(Acceptance { node, started_at_ms: selection.started_at_ms(node) })
            });
            if accepted.is_some() {
                claim.saved_epoch = None;
            }
        }
    }
}

/// The next epoch. A dialplan may set any value, so this saturates at the maximum.
pub(super) fn next_epoch(epoch: u64) -> u64 {
    epoch.saturating_add(1).min(EPOCH_MAX).max(epoch)
}

#[cfg(test)]
mod tests {
    use fipple_cluster::Member;
    use fipple_protocol::call::CALLFLOW_FORMAT;

    use super::*;
    use crate::attached::channel::Channel;

    fn id(number: u8) -> NodeId {
        NodeId::from_bytes([number; 16])
    }

    fn members(states: &[MemberState]) -> Members {
        let member = |(number, state): (u8, &MemberState)| {
            let id = id(number);
            let member = Member { state: *state, ..Member::example(id) };
            (id, member)
        };
        Members { all: (1..).zip(states).map(member).collect() }
    }

    fn table(owner: Option<NodeId>) -> Table {
        let mut table = Table::new("pbx");
        let dump = crate::switch::dump::ChannelDump::parse("{}").unwrap();
        let mut channel = Channel::from_dump("pbx", "call", &dump);
        channel.claim = Some(Claim { owner, ..Claim::default() });
        channel.info.epoch = 4;
        table.channels.insert("call".to_owned(), channel);
        table
    }

    fn selection(members: &Members, unknown_may_live: bool) -> OwnerSelection<'_> {
        static REACH: OwnerReach = OwnerReach::new();
        let (now, local, deciders) = (Instant::now(), id(1), None);
        let (zone, reach) = ("west", &REACH);
        OwnerSelection {
            now,
            members,
            zone,
            local,
            unknown_may_live,
            reach,
            deciders,
            unable_to_store: Vec::new(),
        }
    }

    fn decide(table: &Table, members: &Members, refused: &[u8]) -> Option<(NodeId, u64, bool)> {
        let refused = refused.iter().map(|number| id(*number)).collect();
        let appointment = table.decide("call", &selection(members, false), &refused)?;
        Some((appointment.owner, appointment.epoch, appointment.written))
    }

    #[test]
    fn a_node_that_cannot_store_keeps_its_calls_and_gets_only_those_that_others_refuse() {
        let members = members(&[MemberState::Alive; 2]);
        for (failed, healthy) in [(id(1), id(2)), (id(2), id(1))] {
            let selection =
                OwnerSelection { unable_to_store: vec![failed], ..selection(&members, false) };
            let owner = |present, refused: Option<NodeId>| {
                let refused = refused.into_iter().collect();
                table(present).decide("call", &selection, &refused).unwrap().owner
            };
            assert_eq!(owner(None, None), healthy);
            assert_eq!(owner(Some(failed), None), failed);
            assert_eq!(owner(None, Some(healthy)), failed);
        }
    }

    #[test]
    fn an_owner_that_lives_keeps_its_call_and_a_dead_one_loses_it() {
        use MemberState::{Alive, Down, Leaving};
        for number in 1..=3 {
            let table = table(Some(id(number)));
            assert_eq!(decide(&table, &members(&[Alive; 3]), &[]), Some((id(number), 4, true)));
            for gone in [Down, Leaving] {
                let mut states = [Alive; 3];
                states[usize::from(number) - 1] = gone;
                let (owner, epoch, written) = decide(&table, &members(&states), &[]).unwrap();
                assert!(owner != id(number) && epoch == 5 && !written);
            }
        }
    }

    #[test]
    fn who_refuses_is_passed_over_and_the_attached_node_is_the_last_resort() {
        use MemberState::{Alive, Down, Leaving};
        let table = table(None);
        let members = members(&[Leaving, Alive, Alive, Down]);
        let (first, ..) = decide(&table, &members, &[]).unwrap();
        let second = if first == id(2) { 3 } else { 2 };
        assert_eq!(decide(&table, &members, &[first.as_bytes()[0]]), Some((id(second), 5, false)));
        assert_eq!(decide(&table, &members, &[2, 3]), Some((id(1), 5, false)));
        assert_eq!(decide(&table, &members, &[1, 2, 3]), None);
    }

    /// Nodes 2 and 3 keep the documents of accounts.
    struct Replicas;

    #[async_trait]
    impl Deciders for Replicas {
        fn of(&self, _: &Origin) -> Option<BTreeSet<NodeId>> {
            Some([id(2), id(3)].into())
        }

        async fn is_local(&self, _: &Origin, _: &str) -> bool {
            false
        }
    }

    #[test]
    fn a_call_of_an_account_gets_an_owner_that_has_its_documents() {
        use MemberState::{Alive, Down};
        let owner = |origin: Option<Box<Origin>>, present, states: &[MemberState]| {
            let mut table = table(present);
            table.channels.get_mut("call").unwrap().claim.as_mut().unwrap().origin = origin;
            let members = members(states);
            let selection =
                OwnerSelection { deciders: Some(&Replicas), ..selection(&members, false) };
            let appointment = table.decide("call", &selection, &BTreeSet::new());
            appointment.map(|appointment| appointment.owner)
        };
        let of_account = || Some(Box::default());
        assert_eq!(owner(None, Some(id(1)), &[Alive, Alive, Down]), Some(id(1)));
        for present in [None, Some(id(1)), Some(id(3))] {
            assert_eq!(owner(of_account(), present, &[Alive, Alive, Down]), Some(id(2)));
        }
        // The switch sends it to the fallback.
        assert_eq!(owner(of_account(), None, &[Alive, Down, Down]), None);
    }

    #[test]
    fn only_nodes_that_know_callflows_get_calls_of_accounts() {
        let mut table = table(None);
        let mut members = members(&[MemberState::Alive; 5]);
        assert!(decide(&table, &members, &[1]).is_some(), "other calls go to anybody");
        table.channels.get_mut("call").unwrap().info.flow = Some(Flow::ACCOUNT.to_owned());
        assert_eq!(decide(&table, &members, &[1]), None);
        members.all.get_mut(&id(4)).unwrap().call_format = CALLFLOW_FORMAT;
        assert_eq!(decide(&table, &members, &[]), Some((id(4), 5, false)));
        assert_eq!(decide(&table, &members, &[4]), Some((id(1), 5, false)), "the attached node");
    }

    #[test]
    fn a_call_that_parks_anew_while_it_gets_an_owner_gets_one_more_epoch() {
        let mut table = table(None);
        let members = members(&[MemberState::Alive]);
        let appointment =
            table.decide("call", &selection(&members, false), &BTreeSet::new()).unwrap();
        let claim = table.channels.get_mut("call").unwrap().claim.as_mut().unwrap();
        (claim.since_us, claim.needs_new_epoch) = (claim.since_us + 1, true);
        table.written("call", &appointment);
        let is_renewed =
            |table: &Table| table.channels["call"].claim.as_ref().unwrap().needs_new_epoch;
        assert!(is_renewed(&table), "the new timer may use the written epoch");
        let appointment =
            table.decide("call", &selection(&members, false), &BTreeSet::new()).unwrap();
        assert_eq!((appointment.epoch, appointment.written), (6, false));
        table.written("call", &appointment);
        assert!(!is_renewed(&table));
    }

    #[test]
    fn the_highest_epoch_is_not_passed() {
        let mut table = table(None);
        table.channels.get_mut("call").unwrap().info.epoch = u64::MAX;
        let members = members(&[MemberState::Alive]);
        assert_eq!(decide(&table, &members, &[]), Some((id(1), u64::MAX, false)));
    }

    #[test]
    fn a_call_is_settled_while_the_node_that_took_it_runs() {
        use MemberState::{Alive, Down};
        let unowned = |table: &mut Table, members: &Members, unknown_may_live: bool| {
            table.find_unowned(&selection(members, unknown_may_live));
            let call = table.take_unowned(Instant::now());
            table.appointed("call", None, &selection(members, unknown_may_live));
            call.is_some()
        };
        let alive = members(&[Alive, Alive]);
        let mut table = table(Some(id(2)));
        assert!(unowned(&mut table, &alive, false), "it has not been told yet");
        table.appointed("call", Some(id(2)), &selection(&alive, false));
        table.find_unowned(&selection(&alive, false));
        assert_eq!(table.take_unowned(Instant::now()), None);
        let mut restarted = alive.clone();
        restarted.all.get_mut(&id(2)).unwrap().started_at_ms = 6;
        assert!(unowned(&mut table, &restarted, false), "it has forgotten everything");
        assert!(unowned(&mut table, &members(&[Alive, Down]), false));
        assert!(unowned(&mut table, &members(&[Alive]), false));
        assert!(!unowned(&mut table, &members(&[Alive]), true), "nobody has met it yet");
    }

    #[test]
    fn constants_match_the_shared_vectors() {
        crate::vectors::assert_constant("fence", "NUMBER_END", super::EPOCH_MAX + 1);
        crate::vectors::assert_constant("step", "NUMBER_END", super::EPOCH_MAX + 1);
    }
}
