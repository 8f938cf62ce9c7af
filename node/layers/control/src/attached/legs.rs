//! Legs without an epoch of their own: which call each belongs to, and how that is recorded on the
//! switch.
//!
//! A leg belongs to the call that dialled it until the switch connects it to another call, as in an
//! attended transfer. The table sees that at once from the leg's bridge partner. The leg's own
//! variable, which the fence and the next attached node rely on, is updated afterwards; if this
//! node dies first, the next one finds the same two legs connected. Two legs that keep talking
//! after their calls have ended become a new call, which waits for commands.
//!
//! After an attended transfer, FreeSWITCH parks the transferring phone's own leg for two seconds.
//! No flow may continue on that leg.

use std::sync::Arc;

use fipple_protocol::call::Flow;
use fipple_protocol::peer::Refusal;

use super::channel::{Channel, Claim};
use super::switch::Switch;
use super::table::Table;
use super::trace::{What, short};

/// A change to a leg that has to be recorded on the switch.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Unsettled {
    /// It belongs to this call.
    Joins {
        call: String,
        epoch: u64,
        /// The leg has joined a call other than its own, whose flow was meant for a waiting caller.
        ends_flow: bool,
    },
    /// Its own call has ended, and it is still talking to another such leg.
    Remains { of: String },
}

/// Tells the switch which call a leg belongs to.
pub(super) async fn settle(switch: Arc<Switch>, leg: String) {
    let unsettled = { switch.table().unsettled(&leg) };
    let settled = match unsettled {
        Some(Unsettled::Joins { call, epoch, ends_flow }) => {
            join(&switch, &leg, &call, epoch, ends_flow).await
        }
        Some(Unsettled::Remains { of }) => remain(&switch, &leg, &of).await,
        None => Ok(()),
    };
    // The next scan of all calls finds it again.
    if let Err(refusal) = settled {
        tracing::debug!(
            leg,
            "cannot record on the switch which call the leg belongs to: {refusal}"
        );
    }
}

async fn join(
    switch: &Switch,
    leg: &str,
    call: &str,
    epoch: u64,
    ends_flow: bool,
) -> Result<(), Refusal> {
    let attachment = switch.attachment()?;
    if ends_flow {
        // End the flow first: a node that takes over in between must not continue it on a bridged
        // call.
        attachment.name_flow(call, epoch, Flow::PARK).await?;
        switch.table().end_flow(call);
        switch.work.notify_one();
    }
    attachment.name_call(leg, call, epoch).await?;
    switch.table().joined(leg, call);
    switch.note(call, What::Joined { leg: short(leg) });
    Ok(())
}

async fn remain(switch: &Switch, leg: &str, of: &str) -> Result<(), Refusal> {
    let attachment = switch.attachment()?;
    // A full table may be missing live calls.
    if attachment.exists(of).await? {
        return Ok(());
    }
    // Without a flow name it would run the default flow for new calls.
    attachment.name_flow(leg, 0, Flow::PARK).await?;
    switch.table().become_call(leg);
    switch.work.notify_one();
    Ok(())
}

impl Table {
    /// The call that a channel belongs to: the channel itself if fipple controls it as a call;
    /// otherwise the call of its bridge partner, or the call that dialled it. If none of these is
    /// controlled, the call that the switch reports.
    pub(super) fn call_of<'a>(&'a self, channel: &'a Channel) -> &'a str {
        if channel.claim.is_some() {
            return &channel.info.uuid;
        }
        let partner = self.partner(channel);
        let call = match partner {
            Some(partner) if partner.claim.is_some() => partner.info.uuid.as_str().into(),
            // Legs of two calls are bridged: both belong to the older call.
            Some(partner) => {
                let calls = [channel, partner].into_iter().filter_map(|leg| self.named_call(leg));
                calls.min_by_key(|call| age(call)).map(|call| call.info.uuid.as_str())
            }
            None => self.named_call(channel).map(|call| call.info.uuid.as_str()),
        };
        call.unwrap_or(&channel.info.call)
    }

    /// The live channel that this one is bridged to.
    fn partner(&self, channel: &Channel) -> Option<&Channel> {
        let partner = self.channels.get(channel.info.bridged_to.as_ref()?)?;
        // A partner that was taken away may already be bridged to another channel.
        let is_mutual = partner.info.bridged_to.as_ref() == Some(&channel.info.uuid);
        Some(partner).filter(|partner| is_mutual && !partner.hung_up)
    }

    /// The live, controlled call that a leg names in its variable, or else that the switch reports.
    fn named_call(&self, leg: &Channel) -> Option<&Channel> {
        let names = leg.fenced_by.iter().chain([&leg.info.call]);
        let mut calls = names.filter_map(|call| self.channels.get(call));
        calls.find(|call| call.claim.is_some() && !call.hung_up)
    }

    /// The change to record on the switch for a leg; none if it is a call itself, has ended, or
    /// already names the right call.
    fn unsettled(&self, uuid: &str) -> Option<Unsettled> {
        let leg = self.channels.get(uuid).filter(|leg| leg.claim.is_none() && !leg.hung_up)?;
        let call = self.channels.get(self.call_of(leg)).filter(|call| !call.hung_up);
        if let Some(call) = call
            && let Some(claim) = &call.claim
        {
            let is_known = leg.fenced_by.as_ref() == Some(&call.info.uuid);
            // Until the call has an owner, its epoch fences nothing.
            let unsettled = !is_known && claim.owner.is_some() && !claim.needs_new_epoch;
            return unsettled.then(|| Unsettled::Joins {
                call: call.info.uuid.clone(),
                epoch: call.info.epoch,
                ends_flow: leg.fenced_by.is_some() && call.info.flow.as_deref() != Some(Flow::PARK),
            });
        }
        // The older of two leftover legs becomes the call, and the other becomes its leg. A leg
        // that talks to a channel that fipple never controlled belongs to that channel, and a
        // transferred leg is independent.
        let (of, partner) = (self.former_call(leg)?, self.partner(leg)?);
        let becomes_call = self.former_call(partner).is_some() && age(leg) < age(partner);
        becomes_call.then(|| Unsettled::Remains { of: of.to_owned() })
    }

    /// The call that a leg belonged to, if that call has ended.
    fn former_call<'a>(&self, leg: &'a Channel) -> Option<&'a str> {
        let is_over = |call: &&String| self.channels.get(*call).is_none_or(|call| call.hung_up);
        leg.fenced_by.as_ref().filter(is_over).map(String::as_str)
    }

    /// Queues a leg if its call has to be recorded on the switch. Returns whether that is the case.
    pub(super) fn note_unsettled(&mut self, leg: &str) -> bool {
        let is_unsettled = self.unsettled(leg).is_some();
        if is_unsettled {
            self.unsettled.insert(leg.to_owned());
        }
        is_unsettled
    }

    /// Scans all legs for changes that have to be recorded on the switch.
    pub(super) fn find_unsettled(&mut self) {
        let found = self.channels.keys().filter(|leg| self.unsettled(leg).is_some());
        let found: Vec<_> = found.cloned().collect();
        self.unsettled.extend(found);
    }

    /// The next leg with a change that has to be recorded on the switch.
    pub(super) fn take_unsettled(&mut self) -> Option<String> {
        self.unsettled.pop_first()
    }

    /// Notes that a leg's variable names this call.
    fn joined(&mut self, leg: &str, call: &str) {
        if let Some(leg) = self.channels.get_mut(leg) {
            leg.fenced_by = Some(call.to_owned());
        }
    }

    /// Notes that a call's flow has ended, so that its owner is notified.
    pub(super) fn end_flow(&mut self, call: &str) {
        let Some(channel) = self.channels.get_mut(call) else { return };
        let Some(claim) = &mut channel.claim else { return };
        claim.control = claim.control.unaccepted();
        channel.info.flow = Some(Flow::PARK.to_owned());
        self.unowned.insert(call.to_owned());
    }

    /// Makes a leg a call that waits for commands, and for an owner.
    fn become_call(&mut self, leg: &str) {
        let channel = self.channels.get_mut(leg).filter(|leg| leg.claim.is_none() && !leg.hung_up);
        let Some(channel) = channel else { return };
        let flow = Some(Flow::PARK.to_owned());
        let since_us = channel.heard_at_us;
        channel.info.flow.clone_from(&flow);
        channel.claim = Some(Claim { asked_flow: flow, since_us, ..Claim::default() });
        self.unowned.insert(leg.to_owned());
    }
}

/// Orders channels by age, in the same way on every node.
fn age(channel: &Channel) -> (u64, &str) {
    (channel.info.created_at_ms, &channel.info.uuid)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use fipple_protocol::NodeId;

    use super::*;
    use crate::attached::table::tests::feed;

    /// An attended transfer, recorded from a FreeSWITCH: a party in a call consults a third party
    /// and hangs up, which connects the other two.
    const TRANSFER: &[u8] =
        include_bytes!("../../../../../tests/fixtures/freeswitch/m_transfer/att_xfer.s2c.bin");

    /// Updates the table as the switch's replies would, and collects the changes that were due.
    fn settle_all(table: &mut Table, told: &mut Vec<(String, Unsettled)>) {
        while let Some(leg) = table.take_unsettled() {
            let Some(unsettled) = table.unsettled(&leg) else { continue };
            match &unsettled {
                Unsettled::Joins { call, .. } => table.joined(&leg, call),
                Unsettled::Remains { .. } => {
                    table.become_call(&leg);
                    own(table, &leg);
                }
            }
            told.push((leg, unsettled));
        }
    }

    fn own(table: &mut Table, call: &str) {
        let claim = Claim { owner: Some(NodeId::from_bytes([7; 16])), ..Claim::default() };
        let channel = table.channels.get_mut(call).unwrap();
        (channel.claim, channel.info.epoch) = (Some(claim), 1);
        channel.info.flow = Some(Flow::PARK.to_owned());
    }

    #[test]
    fn of_a_recorded_transfer_each_leg_has_its_call_all_the_time() {
        let mut told: Vec<(String, Unsettled)> = Vec::new();
        let (mut table, mut owners) = (Table::new("pbx"), BTreeSet::new());
        feed(&mut table, TRANSFER, |name, table, _| {
            if name == "CHANNEL_PARK" && table.get("at-1").is_some_and(|call| call.claim.is_none())
            {
                own(table, "at-1");
            }
            // These changes were never sent to the recorded switch, so its events do not show them.
            for (leg, unsettled) in &told {
                if let Unsettled::Joins { call, .. } = unsettled {
                    table.joined(leg, call);
                }
            }
            table.find_unsettled();
            settle_all(table, &mut told);
            if name == "CHANNEL_BRIDGE" {
                let legs = table.all().filter(|leg| leg.info.bridged_to.is_some() && !leg.hung_up);
                owners
                    .extend(legs.map(|leg| (leg.info.uuid.clone(), table.call_of(leg).to_owned())));
            }
        });
        let joins =
            |call: &str| Unsettled::Joins { call: call.to_owned(), epoch: 1, ends_flow: false };
        let expected = [
            ("at-2", joins("at-1")),
            ("at-3", joins("at-1")),
            ("at-2", Unsettled::Remains { of: "at-1".to_owned() }),
            ("at-3", joins("at-2")),
        ];
        assert_eq!(told, expected.map(|(leg, unsettled)| (leg.to_owned(), unsettled)));
        let expected = [
            ("at-1", "at-1"),
            ("at-2", "at-1"),
            ("at-2", "at-2"),
            ("at-3", "at-1"),
            ("at-3", "at-2"),
        ];
        assert_eq!(owners, expected.map(|(leg, call)| (leg.to_owned(), call.to_owned())).into());
    }
}
