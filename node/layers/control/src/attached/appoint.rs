//! The attached node makes sure that every claimed call has a live owner.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use fipple_cluster::{MemberState, Members};
use fipple_protocol::NodeId;
use fipple_protocol::peer::{CallEvent, CallEventKind, Refusal, Request};
use tokio::task::JoinSet;
use tokio::time::{Instant, interval, sleep};

use super::claims::{Appointment, OwnerSelection};
use super::legs::settle;
use super::merge::follow_bridge;
use super::peers::accepted;
use super::requests::resend;
use super::standing::UNKNOWN_NODE_GRACE_MS;
use super::switch::Switch;
use super::trace::{Fate, What, Why, short};
use crate::switch::fence::Taken;
use crate::switch::takeover::SCRIPT_CALLS_MAX;

/// The pause before calls that no node accepted are offered again, in milliseconds.
pub const APPOINT_RETRY_MS: u64 = 1_000;

/// Concurrent appointments on one switch: 5,000 calls of a dead owner take 80 rounds of about 2 ms.
pub const APPOINT_CONCURRENCY: usize = 64;

/// Up to this many waiting calls are taken with one command each, which is fastest for a new call.
/// More are taken in batches.
pub const APPOINT_SINGLY_MAX: usize = 8;

/// How long a node may take to accept a call, in milliseconds, before the next one is asked.
pub const APPOINT_TIMEOUT_MS: u64 = 2_000;

/// How often deferred calls check whether the switch has caught up. Once a second, they could meet
/// the node's other periodic commands every time.
const DEFERRED_POLL: Duration = Duration::from_millis(50);

/// Appoints owners for calls that have just parked, and for those whose owner died, left or
/// restarted. Runs until it is dropped.
pub(crate) async fn keep_calls_owned(switch: Arc<Switch>, started: Instant) {
    let mut members = switch.peers.members();
    let mut look = interval(Duration::from_millis(APPOINT_RETRY_MS));
    let mut working = JoinSet::new();
    let mut has_deferred = false;
    loop {
        while let Some((call, owner, steps)) = { switch.table().take_undelivered() } {
            spawn(&mut working, resend(switch.clone(), call, owner, steps)).await;
        }
        if switch.is_behind() {
            has_deferred |= switch.table().defer_new_calls();
        } else if std::mem::take(&mut has_deferred) {
            let view = members.borrow().clone();
            switch.table().find_unowned(&selection(&switch, &view, started));
        }
        appoint_all(&switch, started, &mut working).await;
        while let Some(call) = { switch.table().take_outdated() } {
            let switch = switch.clone();
            spawn(&mut working, async move { switch.read_again(&call).await }).await;
        }
        while let Some((survivor, other)) = { switch.table().take_meeting() } {
            spawn(&mut working, follow_bridge(switch.clone(), survivor, other)).await;
        }
        while let Some(leg) = { switch.table().take_unsettled() } {
            spawn(&mut working, settle(switch.clone(), leg)).await;
        }
        let look_at_all = tokio::select! {
            biased;
            Ok(()) = members.changed() => true,
            _ = look.tick() => true,
            () = switch.work.notified() => false,
            Some(_) = working.join_next() => false,
            () = sleep(DEFERRED_POLL), if has_deferred => false,
        };
        if look_at_all {
            let view = members.borrow_and_update().clone();
            switch.table().find_unowned(&selection(&switch, &view, started));
            switch.table().find_outdated();
            switch.table().find_meetings();
            switch.table().find_unsettled();
        }
    }
}

/// Starts appointing owners for all calls that need one. A single call takes the fast path; many
/// are batched into one switch command per owner.
async fn appoint_all(switch: &Arc<Switch>, started: Instant, working: &mut JoinSet<()>) {
    let mut waiting = Vec::new();
    while let Some(call) = { switch.table().take_unowned(Instant::now()) } {
        waiting.push(Appointing { switch: switch.clone(), started, call, accepted_by: None });
    }
    let mut groups: BTreeMap<NodeId, Vec<(Appointing, Appointment)>> = BTreeMap::new();
    if waiting.len() > APPOINT_SINGLY_MAX {
        let members = switch.peers.members().borrow().clone();
        let selection = selection(switch, &members, started);
        let mut singly = Vec::new();
        for appointing in waiting {
            // Dropping an `Appointing` locks the table, so release the lock first.
            let decision = switch.table().decide(&appointing.call, &selection, &BTreeSet::new());
            match decision {
                Some(appointment) if !appointment.written => {
                    groups.entry(appointment.owner).or_default().push((appointing, appointment));
                }
                _ => singly.push(appointing),
            }
        }
        waiting = singly;
    }
    for (owner, mut group) in groups {
        // In batches, so that the first calls continue while the last are being taken.
        while !group.is_empty() {
            let rest = group.split_off(group.len().min(SCRIPT_CALLS_MAX));
            let batch = std::mem::replace(&mut group, rest);
            spawn(working, appoint_group(switch.clone(), owner, batch)).await;
        }
    }
    for appointing in waiting {
        spawn(working, appointing.appoint()).await;
    }
}

/// Starts a task. If too many are running, it first waits for one of them.
async fn spawn(working: &mut JoinSet<()>, work: impl Future<Output = ()> + Send + 'static) {
    if working.len() >= APPOINT_CONCURRENCY {
        working.join_next().await;
    }
    working.spawn(fipple_cluster::boxed(work));
}

/// Gives many calls to one owner.
async fn appoint_group(switch: Arc<Switch>, owner: NodeId, group: Vec<(Appointing, Appointment)>) {
    let calls: Vec<_> = group
        .iter()
        .map(|(appointing, appointment)| (appointing.call.as_str(), appointment.epoch))
        .collect();
    let result = match switch.attachment() {
        Ok(attachment) => attachment.take(&owner.to_string(), &calls).await,
        Err(refusal) => Err(refusal),
    };
    let taken = match result {
        Ok(taken) => taken,
        // The next scan of all calls retries.
        Err(refusal) => {
            let (switch, calls) = (&switch.config.name, group.len());
            return tracing::warn!(
                switch, calls, %owner,
                "cannot record the calls' new owner on the switch: {refusal}"
            );
        }
    };
    let given = taken.iter().filter(|taken| matches!(taken, Taken::Ok(_))).count();
    tracing::info!(
        switch = switch.config.name, %owner, calls = given,
        "assigned calls to an owner"
    );
    let mut offering = JoinSet::new();
    for ((appointing, appointment), taken) in group.into_iter().zip(taken) {
        spawn(&mut offering, appointing.go_on(appointment, taken)).await;
    }
    while offering.join_next().await.is_some() {}
}

/// An appointment in progress, until it succeeds, fails or panics.
struct Appointing {
    switch: Arc<Switch>,
    started: Instant,
    call: String,
    accepted_by: Option<NodeId>,
}

impl Drop for Appointing {
    fn drop(&mut self) {
        let members = self.switch.peers.members().borrow().clone();
        let selection = selection(&self.switch, &members, self.started);
        self.switch.table().appointed(&self.call, self.accepted_by, &selection);
    }
}

impl Appointing {
    /// Finds an owner for the call.
    async fn appoint(mut self) {
        self.appoint_other_than(BTreeSet::new()).await;
    }

    /// Offers the call to the owner that the switch has recorded, and to others if it refuses.
    async fn go_on(mut self, appointment: Appointment, taken: Taken) {
        let owner = appointment.owner;
        if self.record_owner(&appointment, taken).await && !self.offer_to(&appointment).await {
            self.appoint_other_than(BTreeSet::from([owner])).await;
        }
    }

    async fn appoint_other_than(&mut self, mut refused: BTreeSet<NodeId>) {
        loop {
            let members = self.switch.peers.members().borrow().clone();
            let selection = selection(&self.switch, &members, self.started);
            let decision = self.switch.table().decide(&self.call, &selection, &refused);
            let appointment = match decision {
                Some(appointment) => appointment,
                None if self.resolve_locally().await => continue,
                None => return,
            };
            if !appointment.written {
                let taken = match self.take(&appointment).await {
                    Ok(taken) => taken,
                    // Another owner would fail in the same way. The next round tries again.
                    Err(refusal) => {
                        let call = &self.call;
                        self.note_failure(appointment.epoch, &refusal.to_string());
                        return tracing::warn!(
                            call,
                            "cannot record the call's new owner on the switch: {refusal}"
                        );
                    }
                };
                if !self.record_owner(&appointment, taken).await {
                    return;
                }
            }
            if self.offer_to(&appointment).await {
                return;
            }
            refused.insert(appointment.owner);
        }
    }

    /// Only a node with all accounts can route every DID. Without one in reach, a branch still
    /// takes the calls to its own numbers. Returns whether this call has turned out to be one.
    async fn resolve_locally(&self) -> bool {
        let unresolved = self.switch.table().unresolved(&self.call);
        let (Some((origin, dialed)), Some(deciders)) = (unresolved, &self.switch.deciders) else {
            return false;
        };
        let is_kept = deciders.is_local(&origin, &dialed).await;
        if is_kept {
            self.switch.table().resolved(&self.call);
        }
        is_kept
    }

    async fn take(&self, appointment: &Appointment) -> Result<Taken, Refusal> {
        let calls = [(self.call.as_str(), appointment.epoch)];
        let taken = self.switch.attachment()?.take(&appointment.owner.to_string(), &calls).await?;
        Ok(taken.into_iter().next().unwrap_or(Taken::Unknown))
    }

    /// Updates the table with the switch's answer. True if the switch has recorded the owner.
    async fn record_owner(&self, appointment: &Appointment, taken: Taken) -> bool {
        let Self { switch, call, .. } = self;
        let Appointment { owner, epoch, renewed, .. } = appointment;
        match taken {
            Taken::Ok(_) => {}
            Taken::Epoch(current) => {
                tracing::info!(
                    call,
                    epoch,
                    current,
                    "another node has raised the epoch of the call"
                );
                self.note_failure(current, "another node has raised the epoch");
                switch.read_again(call).await;
                return false;
            }
            Taken::Gone => {
                switch.vanished(call);
                return false;
            }
            Taken::Unclaimed | Taken::Unknown => {
                tracing::warn!(call, "the switch did not confirm the call's new owner");
                self.note_failure(*epoch, "the switch did not confirm the new owner");
                return false;
            }
        }
        let why = self.why(appointment);
        let before = switch.table().written(call, appointment);
        switch.note_owner(call, appointment, why, before);
        // One line per call would dominate the log of a busy switch.
        tracing::debug!(
            switch = switch.config.name, call, %owner, epoch,
            "assigned the call to an owner"
        );
        if let Some(before) = before {
            tracing::debug!(
                switch = switch.config.name, call, %owner, epoch, %before,
                "the call was taken over"
            );
            tell_loser(switch, before, call);
        }
        if *renewed {
            // Only the channel knows which step was running when the epoch was raised.
            switch.read_progress(call).await;
        }
        true
    }

    /// The reason for the appointment that is about to be recorded.
    fn why(&self, appointment: &Appointment) -> Why {
        let before =
            self.switch.table().get(&self.call).and_then(|channel| channel.claim.as_ref()?.owner);
        let Some(before) = before else { return Why::New };
        if before == appointment.owner {
            return if appointment.renewed { Why::Renewed } else { Why::OwnerRestarted };
        }
        let members = self.switch.peers.members().borrow().clone();
        match members.all.get(&before).map(|member| member.state) {
            Some(MemberState::Down) | None => Why::OwnerDied,
            Some(MemberState::Leaving) => Why::OwnerLeaves,
            Some(MemberState::Alive) => Why::Declined,
        }
    }

    /// Records that the appointment failed.
    fn note_failure(&self, epoch: u64, why: &str) {
        self.switch.note(&self.call, What::NotAppointed { epoch, why: short(why) });
    }

    /// Offers the call to its owner. Returns false if the owner does not take it. A call that has
    /// ended needs no owner.
    async fn offer_to(&mut self, appointment: &Appointment) -> bool {
        let Appointment { owner, epoch, written, .. } = *appointment;
        match offer(&self.switch, &self.call, owner).await {
            Ok(running) => {
                self.accepted_by = Some(owner);
                // The switch named this owner before this node attached.
                if written {
                    self.switch
                        .note(&self.call, What::Appointed { owner, epoch, why: Why::AttachedAnew });
                }
                if let Some(step) = running {
                    self.switch.note(&self.call, What::Step { epoch, step, fate: Fate::Adopted });
                }
            }
            Err(Refusal::UnknownChannel { .. }) => {}
            Err(refusal) => {
                tracing::warn!(
                    call = self.call, %owner,
                    "the new owner did not accept the call: {refusal}"
                );
                self.note_failure(
                    epoch,
                    &format!("node {owner} did not accept the call: {refusal}"),
                );
                return false;
            }
        }
        true
    }
}

/// Sends the owner a snapshot of its call. Returns the running step, which the owner adopts.
async fn offer(switch: &Switch, call: &str, owner: NodeId) -> Result<Option<u32>, Refusal> {
    let gone = || Refusal::UnknownChannel { channel: call.to_owned() };
    let snapshot = switch.table().snapshot(call).ok_or_else(gone)?;
    let running = snapshot.running;
    let deadline = Duration::from_millis(APPOINT_TIMEOUT_MS);
    let response = switch.peers.request(owner, Request::Appoint { snapshot }, deadline).await;
    switch.reach.note(owner, &response);
    accepted(response).map(|_| running)
}

/// Makes a call's former owner check it. Without this event, it finds out later by itself.
pub(super) fn tell_loser(switch: &Switch, loser: NodeId, call: &str) {
    let event = CallEvent {
        switch: switch.config.name.clone(),
        call: call.to_owned(),
        channel: call.to_owned(),
        kind: CallEventKind::Gap,
    };
    if let Err(refusal) = switch.peers.send_event(loser, event) {
        tracing::debug!(
            call, %loser,
            "cannot tell the previous owner that it has lost the call: {refusal}"
        );
    }
}

fn selection<'a>(switch: &'a Switch, members: &'a Members, started: Instant) -> OwnerSelection<'a> {
    let reach = &switch.reach;
    #[cfg(feature = "planted")]
    let reach = super::planted::believed(switch.host.bugs(), reach);
    OwnerSelection {
        now: Instant::now(),
        members,
        zone: &switch.config.zone,
        local: switch.peers.local(),
        unknown_may_live: started.elapsed() < Duration::from_millis(UNKNOWN_NODE_GRACE_MS),
        reach,
        deciders: switch.deciders.as_deref(),
        unable_to_store: members
            .all
            .keys()
            .copied()
            .filter(|it| !switch.peers.can_store(*it))
            .collect(),
    }
}
