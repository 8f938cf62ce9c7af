//! Finds the Call-IDs of a call: on the switches for legs that are up, and otherwise in CDRs.

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_control::switch::scripts::Reply;
use fipple_pbx::history::History;
use fipple_protocol::inert;
use fipple_protocol::peer::ChannelInfo;

use crate::runtime::state::ApiState;

/// How many live legs are looked at. Each costs a command, and a trace has room for no more.
const LIVE_LEGS_MAX: usize = 64;

#[derive(Default)]
pub(super) struct Legs {
    pub(super) switches: BTreeSet<String>,
    pub(super) call_ids: BTreeSet<String>,
}

impl Legs {
    /// Empty unless a leg has this UUID.
    pub(super) async fn of(state: &ApiState, uuid: &str) -> Result<Self, Error> {
        let mut others = state.ask_calls(|calls| async move { calls.list().await }).await.channels;
        let first = others.iter().find(|it| it.uuid == uuid).map_or(uuid, |it| &it.call).to_owned();
        let (ended, _) = History(&state.records).call(None, &first).await?;
        let (mut legs, mut uuids) = (Self::default(), BTreeSet::from([uuid.to_owned(), first]));
        for leg in ended.into_iter().flat_map(|call| call.legs) {
            uuids.insert(leg.uuid);
            legs.switches.insert(leg.switch);
            legs.call_ids.insert(leg.sip_call_id);
        }
        let (mut live, mut tried) = (Vec::new(), BTreeSet::new());
        for _ in 0..LIVE_LEGS_MAX {
            let is_own = |it: &ChannelInfo| uuids.contains(&it.uuid) || uuids.contains(&it.call);
            let may_be_own = |it: &ChannelInfo| {
                !tried.contains(&it.uuid) && live.iter().any(|leg| may_be_one_dialog(leg, it))
            };
            let own = others.iter().position(is_own);
            let Some(next) = own.or_else(|| others.iter().position(may_be_own)) else { break };
            let leg = others.swap_remove(next);
            let call_id = call_id(state, &leg).await;
            if own.is_some() || call_id.as_ref().is_some_and(|id| legs.call_ids.contains(id)) {
                uuids.extend([&leg.uuid, &leg.call].into_iter().chain(&leg.bridged_to).cloned());
                legs.switches.insert(leg.switch.clone());
                legs.call_ids.extend(call_id);
                live.push(leg);
            } else {
                // It may yet turn out to be part of the call at its own switch.
                tried.insert(leg.uuid.clone());
                others.push(leg);
            }
        }
        Ok(legs)
    }
}

/// Whether these could be the two ends of a leg between switches.
fn may_be_one_dialog(one: &ChannelInfo, other: &ChannelInfo) -> bool {
    let (sent, received) = if one.direction == "outbound" { (one, other) } else { (other, one) };
    sent.switch != received.switch
        && sent.direction != received.direction
        && sent.destination_number.contains(&received.destination_number)
}

async fn call_id(state: &ApiState, leg: &ChannelInfo) -> Option<String> {
    let (switch, command) = (leg.switch.clone(), inert!("uuid_getvar {} sip_call_id", leg.uuid));
    let answer = state.ask_calls(|calls| async move { calls.ask_switch(&switch, command).await });
    let answer = answer.await.ok()?.trim().to_owned();
    (answer != "_undef_" && Reply(&answer).error().is_none()).then_some(answer)
}
