//! One call record.

use std::collections::BTreeMap;

use fipple_callflow::application_vars;
use fipple_protocol::peer::ChannelInfo;
use fipple_rates::Money;
use fipple_store::journal::Key;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::charges::Level;
use super::facts::{Event, Facts};
use super::media::{AudioFault, Media};
use super::names::Names;
use super::taxes::Tax;

/// The longest text in a record, in bytes. Callers choose their names, and this is what fipple
/// keeps of a channel too. A record has at most 16 KB then, and usually 1 KB.
pub(crate) const RECORD_TEXT_MAX_BYTES: usize = 256;

#[cfg(test)]
fipple_schemas::elsewhere!(ApplicationVars = "ApplicationVars");

/// The record of one leg. Fields that channels have too have the same names there.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Record {
    /// When the leg ended, in Unix milliseconds.
    pub ended_at_ms: u64,
    /// The leg's UUID.
    pub uuid: String,
    /// The account that the leg belongs to; empty if it belongs to none.
    pub account: String,
    /// The account's device that made the call, if one did.
    pub device: String,
    /// The gateway or the address of the carrier, if the leg came from one or went to one.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub carrier: String,
    /// The UUID of the leg that began its call. A transfer can join two calls later.
    pub call: String,
    /// The leg that this one talked to last, or that it was to talk to.
    pub other_leg: String,
    /// The name of the switch.
    pub switch: String,
    /// `inbound` or `outbound`, as the switch sees it.
    pub direction: String,
    /// The caller's name.
    pub caller_id_name: String,
    /// The caller's number.
    pub caller_id_number: String,
    /// The name of the party that was called, if the switch knows it.
    pub callee_id_name: String,
    /// The number of the party that was called.
    pub callee_id_number: String,
    /// The number that was dialed. It stays the same if the call is transferred.
    pub destination_number: String,
    /// The caller's SIP address.
    pub from: String,
    /// The SIP address that was called.
    pub to: String,
    /// The SIP address in the request line of the INVITE, or the number that a loopback has dialed.
    pub request: String,
    /// The SIP Call-ID, by which a carrier finds the leg.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub sip_call_id: String,
    /// Whether its party called an emergency number.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub emergency: bool,
    /// When the leg was created, in Unix milliseconds.
    pub created_at_ms: u64,
    /// When it was answered, in Unix milliseconds; none if nobody answered.
    pub answered_at_ms: Option<u64>,
    /// How long the leg existed.
    pub duration_seconds: u64,
    /// How long it took until somebody answered or the leg ended.
    pub ringing_seconds: u64,
    /// How long the leg was answered.
    pub billing_seconds: u64,
    /// Why the leg ended, as the switch names it, such as `NORMAL_CLEARING`.
    pub hangup_cause: String,
    /// What became of it: `answered`, `busy`, `no_answer`, `canceled` or `failed`.
    pub disposition: String,
    /// Whether the switch dropped the leg because its 200 OK was never acknowledged.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub ack_timeout: bool,
    /// Whether a caller from outside reached only an IVR, a queue or a mailbox.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unattended: bool,
    /// The ID of the last queue in which the caller has waited; empty if there was none.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub queue: String,
    /// How long they waited there until an agent answered; none if nobody did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub queue_wait_seconds: Option<u64>,
    /// Who ended the call: `caller`, `callee` or `system`; empty if the switch does not say.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub hung_up_by: String,
    /// None if it had no RTP stream, or the switch did not report on it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub media: Option<Media>,
    /// How much of the audio from this leg's phone or carrier got lost or came too late; none if
    /// too little came to tell.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost_percent: Option<f32>,
    /// How irregularly it came, in milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jitter_ms: Option<u32>,
    /// How well people could understand it, from 1 to 4.5, by the switch's estimate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mos: Option<f32>,
    /// The account that has the carrier, if the leg has a price or a cost.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub seller: String,
    /// The called number to which they apply, in international form.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub rated_number: String,
    /// What the leg's account pays.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub price: Option<Money>,
    /// The currency of the price and of its taxes.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub currency: String,
    /// The price of a minute.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub rate: Option<Money>,
    /// The destination in the rate deck.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub rate_name: String,
    /// The seconds for which the account pays.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub charged_seconds: Option<u64>,
    /// The ID of the rate deck, or of the rate that applied instead.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub ratedeck: String,
    /// What the resellers between the seller and the leg's account pay, the highest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub resale: Vec<Level>,
    /// What the carrier charges the seller.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub cost: Option<Money>,
    /// The currency of the cost.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub cost_currency: String,
    /// The taxes on the price; none until a tax engine has answered. They are stored apart.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub taxes: Option<Vec<Tax>>,
    /// The application's own data.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[cfg_attr(test, schemars(with = "ApplicationVars"))]
    pub custom_application_vars: BTreeMap<String, String>,
    /// None in records of earlier releases, and if the leg died with its switch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub facts: Option<Facts>,
    /// What happened to it, in order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<Event>,
    /// The term in which a pair has restored the leg. Such a record replaces one with the same UUID
    /// and a lower term.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub term: Option<u64>,
    /// A node wrote it without having seen the switch's files. The switch's own record replaces it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub provisional: bool,
    /// Who wrote the record: `switch`, `damaged` or `node`.
    pub source: String,
    /// The ID of the node that got the record from the switch.
    pub node: String,
    /// When the node that has this copy stored it, in Unix milliseconds. It is different for each
    /// record of a node.
    pub stored_at_ms: u64,
}

/// Who wrote a record.
pub(crate) mod source {
    /// The switch.
    pub(crate) const SWITCH: &str = "switch";
    /// The switch, but its file was damaged, so fields may be missing.
    pub(crate) const DAMAGED: &str = fipple_store::journal::DAMAGED;
    /// The attached node, because the leg died with the switch.
    pub(crate) const NODE: &str = "node";
}

impl Record {
    /// What a node knows of a channel, as if it ended at this time.
    pub fn of_channel(channel: &ChannelInfo, ended_at_ms: u64) -> Self {
        let ChannelInfo { created_at_ms, answered_at_ms, .. } = *channel;
        Self {
            ended_at_ms: ended_at_ms.max(created_at_ms),
            uuid: channel.uuid.clone(),
            device: channel.device.clone().unwrap_or_default(),
            call: channel.call.clone(),
            other_leg: channel.bridged_to.clone().unwrap_or_default(),
            switch: channel.switch.clone(),
            direction: channel.direction.clone(),
            caller_id_name: channel.caller_id_name.clone(),
            caller_id_number: channel.caller_id_number.clone(),
            callee_id_number: channel.destination_number.clone(),
            destination_number: channel.destination_number.clone(),
            created_at_ms,
            answered_at_ms,
            ..Self::default()
        }
    }

    /// The record of a leg that died with its switch. Nobody knows when it ended exactly.
    pub(super) fn of_lost_leg(channel: &ChannelInfo, account: &str, ended_at_ms: u64) -> Self {
        let mut record = Self {
            account: account.to_owned(),
            hangup_cause: "SYSTEM_SHUTDOWN".to_owned(),
            hung_up_by: "system".to_owned(),
            source: source::NODE.to_owned(),
            ..Self::of_channel(channel, ended_at_ms)
        };
        record.compute();
        record
    }

    /// Fills in what follows from the times and the cause.
    pub(super) fn compute(&mut self) {
        let seconds = |from_ms: u64, to_ms: u64| to_ms.saturating_sub(from_ms).div_ceil(1_000);
        let end_ms = self.ended_at_ms;
        self.duration_seconds = seconds(self.created_at_ms, end_ms);
        self.ringing_seconds = seconds(self.created_at_ms, self.answered_at_ms.unwrap_or(end_ms));
        self.billing_seconds = self.answered_at_ms.map_or(0, |at_ms| seconds(at_ms, end_ms));
        let disposition = match self.hangup_cause.as_str() {
            _ if self.answered_at_ms.is_some() => "answered",
            "USER_BUSY" => "busy",
            "NO_ANSWER" | "NO_USER_RESPONSE" | "ALLOTTED_TIMEOUT" => "no_answer",
            // The last two are what other phones of a ring group get.
            "ORIGINATOR_CANCEL" | "LOSE_RACE" | "PICKED_OFF" => "canceled",
            _ => "failed",
        };
        self.disposition = disposition.to_owned();
    }

    /// The name and number at its far end, whoever dialed.
    pub fn party(&self) -> (&str, &str) {
        match self.is_outbound() {
            true => (&self.callee_id_name, &self.callee_id_number),
            false => (&self.caller_id_name, &self.caller_id_number),
        }
    }

    /// How this leg's phone or carrier sounded to the others: `clear`, `some_gaps` or
    /// `hard_to_understand`. If audio was missing, `no_audio`, `one_way` or `interrupted`.
    pub fn sound(&self) -> Option<&'static str> {
        match self.audio_fault() {
            None => self.quality(),
            Some(AudioFault::NotSent) => Some("one_way"),
            Some(AudioFault::Interrupted) => Some("interrupted"),
            Some(_) => Some("no_audio"),
        }
    }

    fn quality(&self) -> Option<&'static str> {
        self.mos.map(|mos| match mos {
            4.0.. => "clear",
            3.4.. => "some_gaps",
            _ => "hard_to_understand",
        })
    }

    /// Whether people have heard gaps in what this leg's phone or carrier sent.
    pub fn sounds_bad(&self) -> bool {
        self.audio_fault().is_none() && self.quality().is_some_and(|sound| sound != "clear")
    }

    /// Makes all texts short and free of control characters, wherever they come from.
    pub(super) fn clean(mut self) -> Self {
        let texts = [
            &mut self.uuid,
            &mut self.account,
            &mut self.device,
            &mut self.carrier,
            &mut self.call,
            &mut self.other_leg,
            &mut self.switch,
            &mut self.direction,
            &mut self.caller_id_name,
            &mut self.caller_id_number,
            &mut self.callee_id_name,
            &mut self.callee_id_number,
            &mut self.destination_number,
            &mut self.from,
            &mut self.to,
            &mut self.request,
            &mut self.sip_call_id,
            &mut self.hangup_cause,
            &mut self.disposition,
            &mut self.queue,
            &mut self.hung_up_by,
            &mut self.seller,
            &mut self.rated_number,
            &mut self.currency,
            &mut self.rate_name,
            &mut self.ratedeck,
            &mut self.cost_currency,
            &mut self.source,
            &mut self.node,
        ];
        let facts = self.facts.iter_mut().flat_map(|it| {
            let names = it.names.iter_mut().flat_map(Names::texts_mut);
            names.chain([&mut it.parent, &mut it.user])
        });
        let events = self.events.iter_mut().flat_map(|it| {
            [&mut it.leg, &mut it.user, &mut it.queue, &mut it.queue_name, &mut it.agent_name]
        });
        let levels = self.resale.iter_mut().flat_map(|it| [&mut it.account, &mut it.currency]);
        let media =
            self.media.iter_mut().flat_map(|it| [&mut it.codec, &mut it.local, &mut it.remote]);
        for text in texts.into_iter().chain(media).chain(facts).chain(events).chain(levels) {
            text.retain(|letter| !letter.is_control());
            let is_end = |end: &usize| text.is_char_boundary(*end);
            let end = (0..=RECORD_TEXT_MAX_BYTES.min(text.len())).rev().find(is_end);
            text.truncate(end.unwrap_or_default());
        }
        let variables = std::mem::take(&mut self.custom_application_vars);
        self.custom_application_vars = application_vars::fitting(variables).collect();
        self
    }

    /// Its place in lists.
    pub fn key(&self) -> Key {
        Key { at_ms: self.ended_at_ms, id: self.uuid.clone() }
    }

    pub(super) fn fields(&self) -> Map<String, Value> {
        match serde_json::to_value(self) {
            Ok(Value::Object(fields)) => fields,
            // Strings and numbers always serialise.
            _ => Map::new(),
        }
    }

    /// Reads a line of a file or of another node; none if it is damaged.
    pub fn read(line: &str) -> Option<Self> {
        let record: Self = serde_json::from_str(line).ok()?;
        Some(record.clean()).filter(|record| !record.uuid.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_leg_keeps_what_the_node_knew() {
        let channel = ChannelInfo {
            uuid: "a".into(),
            created_at_ms: 1_000,
            answered_at_ms: Some(4_200),
            destination_number: "101".into(),
            ..ChannelInfo::default()
        };
        let record = Record::of_lost_leg(&channel, "acme", 9_000);
        assert_eq!((record.account.as_str(), record.disposition.as_str()), ("acme", "answered"));
        let Record { duration_seconds, ringing_seconds, billing_seconds, .. } = record;
        assert_eq!((duration_seconds, ringing_seconds, billing_seconds), (8, 4, 5));
        // A clock that was set back must not make a call of many years.
        assert_eq!(Record::of_lost_leg(&channel, "acme", 5).duration_seconds, 0);
    }

    #[test]
    fn texts_are_short_and_printable() {
        let name = format!("\u{1b}[2J\r\n\0{}", "\u{e9}".repeat(500));
        let record = Record { uuid: "a".into(), caller_id_name: name, ..Record::default() }.clean();
        assert!(record.caller_id_name.starts_with("[2J\u{e9}"));
        assert!(record.caller_id_name.len() <= RECORD_TEXT_MAX_BYTES);
        let line = Value::Object(record.fields()).to_string();
        assert_eq!(Record::read(&line), Some(record));
        assert_eq!(Record::read("{}"), None);
    }

    #[test]
    fn keys_are_read_as_they_are_written() {
        let key = Key { at_ms: 7, id: "0c35788b-c195".into() };
        assert_eq!(key.to_string().parse(), Ok(key));
        assert!("x-y".parse::<Key>().is_err() && "7".parse::<Key>().is_err());
    }
}
