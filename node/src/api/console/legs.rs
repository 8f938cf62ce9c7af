//! Puts legs together into calls as people see them, whether they are up or have ended.

use std::collections::BTreeMap;

use fipple_protocol::peer::ChannelInfo;
use serde::Serialize;

use crate::pbx::records::Record;

/// One party of a call.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Leg {
    pub(super) id: String,
    pub(super) name: String,
    pub(super) number: String,
    pub(super) device_id: String,
    pub(super) user_id: String,
    pub(super) started_at_ms: u64,
    pub(super) answered_at_ms: Option<u64>,
    pub(super) ended_at_ms: Option<u64>,
    /// How this party sounded to the others.
    sound: Option<&'static str>,
    /// Whether the switch dropped it for lack of an ACK.
    ack_timeout: bool,
    /// What the switch runs on a leg that is up.
    application: Option<String>,
    #[serde(skip)]
    pub(super) call: String,
    /// The leg that it talks to, or has talked to last.
    #[serde(skip)]
    pub(super) other: String,
    #[serde(skip)]
    is_outbound: bool,
    #[serde(skip)]
    dialled: String,
    #[serde(skip)]
    is_missed: bool,
}

#[derive(Debug, Serialize)]
pub(super) struct Call {
    pub(super) id: String,
    /// The number that the caller has dialled, and the name of its callflow.
    pub(super) dialled: String,
    pub(super) dialled_name: String,
    /// Whether it has ended, and nobody took it.
    pub(super) is_missed: bool,
    /// The caller first, then the others in the order in which they were called.
    pub(super) legs: Vec<Leg>,
}

impl From<Record> for Leg {
    fn from(record: Record) -> Self {
        let (is_missed, sound) = (record.is_missed(), record.sound());
        let is_outbound = record.direction == "outbound";
        let (name, number, dialled) = match is_outbound {
            true => (record.callee_id_name, record.callee_id_number, record.caller_id_number),
            false => (record.caller_id_name, record.caller_id_number, record.destination_number),
        };
        Self {
            id: record.uuid,
            name,
            number,
            device_id: record.device,
            started_at_ms: record.created_at_ms,
            answered_at_ms: record.answered_at_ms,
            ended_at_ms: Some(record.ended_at_ms),
            sound,
            ack_timeout: record.ack_timeout,
            call: record.call,
            other: record.other_leg,
            is_outbound,
            dialled,
            is_missed,
            ..Self::default()
        }
    }
}

impl From<ChannelInfo> for Leg {
    fn from(channel: ChannelInfo) -> Self {
        let is_outbound = channel.direction == "outbound";
        let (name, number, dialled) = match is_outbound {
            true => (String::new(), channel.destination_number, channel.caller_id_number),
            false => (channel.caller_id_name, channel.caller_id_number, channel.destination_number),
        };
        Self {
            id: channel.uuid,
            name,
            number,
            device_id: channel.device.unwrap_or_default(),
            started_at_ms: channel.created_at_ms,
            answered_at_ms: channel.answered_at_ms,
            application: channel.application,
            call: channel.call,
            other: channel.bridged_to.unwrap_or_default(),
            is_outbound,
            dialled,
            ..Self::default()
        }
    }
}

/// The calls whose first leg is among these, the latest first.
pub(super) fn calls_of(legs: Vec<Leg>) -> Vec<Call> {
    let legs: BTreeMap<_, _> = legs.into_iter().map(|leg| (leg.id.clone(), leg)).collect();
    // The switch rings the agent of a queue in a call of its own.
    let joined = |first: &Leg| {
        let other = legs.get(&first.other).filter(|_| first.is_outbound)?;
        (other.started_at_ms < first.started_at_ms).then_some(&other.call)
    };
    let mut calls: BTreeMap<&str, Vec<Leg>> = BTreeMap::new();
    for leg in legs.values() {
        let call = legs.get(&leg.call).and_then(joined).unwrap_or(&leg.call);
        calls.entry(call).or_default().push(leg.clone());
    }
    let mut calls: Vec<_> = calls.into_iter().filter_map(|(id, legs)| call(id, legs)).collect();
    calls.sort_by_key(|call| call.legs.first().map(|first| u64::MAX - first.started_at_ms));
    calls
}

fn call(id: &str, mut legs: Vec<Leg>) -> Option<Call> {
    legs.sort_by_key(|leg| (leg.id != id, leg.started_at_ms));
    let (first, others) = legs.split_first().filter(|(first, _)| first.id == id)?;
    // A phone that a queue or a program has rung in vain.
    if first.is_outbound && first.answered_at_ms.is_none() {
        return None;
    }
    let is_missed = legs.iter().any(|leg| leg.is_missed)
        && others.iter().all(|other| other.answered_at_ms.is_none());
    let (id, dialled) = (id.to_owned(), first.dialled.clone());
    Some(Call { id, dialled, dialled_name: String::new(), is_missed, legs })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A leg that starts at `start_ms`. It is answered unless its cause is `NO_ANSWER`.
    fn leg(uuid: &str, call: &str, other: &str, start_ms: u64, cause: &str) -> Leg {
        let direction = if uuid.starts_with("caller") { "inbound" } else { "outbound" };
        Leg::from(Record {
            uuid: uuid.into(),
            call: call.into(),
            other_leg: other.into(),
            device: if direction == "outbound" { "desk".into() } else { String::new() },
            direction: direction.into(),
            created_at_ms: start_ms,
            answered_at_ms: (cause != "NO_ANSWER").then_some(start_ms + 1),
            hangup_cause: cause.into(),
            ..Record::default()
        })
    }

    fn outline(legs: Vec<Leg>) -> Vec<(String, bool)> {
        let ids = |call: &Call| call.legs.iter().map(|leg| &*leg.id).collect::<Vec<_>>().join(" ");
        calls_of(legs).iter().map(|call| (ids(call), call.is_missed)).collect()
    }

    #[test]
    fn a_call_is_missed_only_if_nobody_answers() {
        let found = outline(vec![
            leg("ben", "caller1", "caller1", 30, "NORMAL_CLEARING"),
            leg("ada", "caller1", "", 20, "NO_ANSWER"),
            leg("caller1", "caller1", "ben", 10, "NORMAL_CLEARING"),
            // A mailbox answers this caller.
            leg("caller2", "caller2", "", 40, "NORMAL_CLEARING"),
            leg("cleo", "caller2", "", 50, "NO_ANSWER"),
            leg("dev", "caller still talks", "", 60, "NO_ANSWER"),
        ]);
        assert_eq!(found, [("caller2 cleo".into(), true), ("caller1 ada ben".into(), false)]);
    }

    #[test]
    fn the_agent_of_a_queue_belongs_to_the_call_that_he_takes() {
        let found = outline(vec![
            leg("caller", "caller", "agent", 10, "NORMAL_CLEARING"),
            leg("away", "away", "", 20, "NO_ANSWER"),
            leg("agent", "agent", "caller", 30, "NORMAL_CLEARING"),
        ]);
        assert_eq!(found, [("caller agent".into(), false)]);
    }
}
