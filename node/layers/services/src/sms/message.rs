//! A text message, and its entries in the log.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_base::peer_requests::PeerResult;
use fipple_callflow::GREGORIAN_1970_S;
use fipple_model::Fields;
use fipple_pbx::webhook_events::{Announcement, INBOUND_SMS, SMS_STATE};
use fipple_rates::Money;
use fipple_rest::hooks::SmsHook;
pub(super) use fipple_rest::sms::{Direction, State};
use fipple_store::journal::{Entry, Kind, Term};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Listener, Sms};

/// The word by which the SMS are found that count against an account's daily limit.
pub(super) const SENT_OUT: &str = "o";

/// A part that an SMSC has accepted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Submitted {
    /// The SMSC's name for it.
    pub(super) id: String,
    pub(super) is_delivered: bool,
}

/// The parts of a long message that have arrived.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Pieces {
    pub(super) reference: u16,
    pub(super) coding: u8,
    /// In hex, by their numbers. A sender may have cut an emoji in two.
    pub(super) bytes: BTreeMap<u8, String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Message {
    pub(super) id: String,
    pub(super) account: String,
    pub(super) at_ms: u64,
    pub(super) revision: u64,
    pub(super) direction: Direction,
    pub(super) from: String,
    pub(super) to: String,
    pub(super) body: String,
    pub(super) parts: u8,
    pub(super) state: State,
    pub(super) reason: String,
    pub(super) price: Option<Money>,
    pub(super) currency: String,
    /// The device that has written it, or that a report is for.
    pub(super) device: String,
    /// The prepaid accounts that have paid for it.
    pub(super) payers: BTreeMap<String, Money>,
    /// The postpaid accounts that owe something for it, with the currency.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) debtors: BTreeMap<String, (Money, String)>,
    /// The carrier that has taken or delivered it, as `account/ID`.
    pub(super) carrier: String,
    pub(super) submitted: Vec<Submitted>,
    /// How often a part went out and no answer came.
    pub(super) unanswered: u8,
    pub(super) pieces: Option<Pieces>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) listener: Option<Listener>,
    /// See [`Draft::cookies`](super::Draft::cookies).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) cookies: Option<Fields>,
}

impl Message {
    /// None if this release cannot read the entry.
    pub fn read(entry: Entry) -> Option<Self> {
        serde_json::from_value(entry.content.into()).ok()
    }

    /// Finds the messages from or to a number.
    pub fn with_number(number: &str) -> Vec<Term> {
        vec![Term::whole(format!("n{number}"))]
    }

    /// Whether something is still to happen to it.
    pub(super) fn is_open(&self) -> bool {
        matches!(self.state, State::Receiving | State::Queued | State::Sent)
    }

    /// Whether it has failed before any part of it went out.
    pub(super) fn is_free(&self) -> bool {
        self.state == State::Failed && self.submitted.is_empty()
    }

    /// Ends a message from a backup, which may have been sent since. False if it was not open.
    pub(crate) fn abandon(entry: &mut Entry) -> bool {
        let Some(mut message) = Self::read(entry.clone()).filter(Self::is_open) else {
            return false;
        };
        message.end(State::Unknown, "it was restored from a backup, and is not sent again");
        entry.content = message.entry().content;
        true
    }

    /// The line that a phone's switch keeps. It is never sent, because the original may have been.
    /// Any revision of the original replaces it, in case that node was only away.
    pub(super) fn switch_copy(&self) -> String {
        let mut copy = Self { revision: 0, ..self.clone() };
        if copy.is_open() {
            copy.end(State::Unknown, "it was restored from its switch, and is not sent again");
        }
        json!(copy.entry()).to_string()
    }

    /// Whether an entry is one that [`Message::switch_copy`] can have made.
    pub(crate) fn is_switch_copy(entry: Entry) -> bool {
        let account = entry.account.clone();
        entry.revision == 0
            && Self::read(entry).is_some_and(|message| {
                message.revision == 0 && message.account == account && !message.is_open()
            })
    }

    pub(super) fn end(&mut self, state: State, reason: impl Into<String>) {
        (self.state, self.reason) = (state, reason.into());
    }

    /// As REST and webhooks show it.
    pub fn shown(&self) -> Value {
        json!(self.for_clients())
    }

    /// The same, before it is JSON.
    pub fn for_clients(&self) -> fipple_rest::sms::Sms<'_> {
        fipple_rest::sms::Sms {
            id: &self.id,
            account_id: &self.account,
            direction: self.direction,
            from: &self.from,
            to: &self.to,
            body: &self.body,
            parts: self.parts,
            state: self.state,
            reason: &self.reason,
            price: self.price,
            currency: &self.currency,
            device_id: &self.device,
            created: self.at_ms / 1_000 + GREGORIAN_1970_S,
        }
    }

    fn entry(&self) -> Entry {
        let content = json!(self).as_object().cloned().unwrap_or_default();
        let mut entry = Entry::new(&self.account, Kind::Sms, &*self.id, self.at_ms, content);
        entry.revision = self.revision;
        entry.terms = vec![format!("n{}", self.from), format!("n{}", self.to)];
        entry.terms.dedup();
        // One that was refused has no parts.
        let counts = self.direction == Direction::Outbound && self.parts > 0;
        entry.terms.extend(counts.then(|| SENT_OUT.to_owned()));
        entry.terms.extend(self.debtors.keys().map(|account| format!("m{account}")));
        entry
    }

    /// What webhooks hear when it has come into its present state.
    fn news(&self) -> Option<Announcement> {
        let hook = match (self.direction, self.state) {
            (Direction::Report, _)
            | (_, State::Receiving)
            | (Direction::Outbound, State::Queued) => {
                return None;
            }
            (_, State::Queued) => INBOUND_SMS,
            _ => SMS_STATE,
        };
        let event = json!(SmsHook { hook_event: hook, sms: self.for_clients() });
        let id = format!("sms-{}-{:?}", self.id, self.state).to_lowercase();
        let (account, group) = (self.account.clone(), self.id.clone());
        Some(Announcement { account, id, group, switch: String::new(), event })
    }

    /// What tells the phone that has written it that it has failed.
    fn report(&self, now_ms: u64) -> Option<Self> {
        let is_from_phone = !self.device.is_empty() && self.direction != Direction::Report;
        (is_from_phone && self.state == State::Failed).then(|| Self {
            id: format!("{}-report", self.id),
            account: self.account.clone(),
            at_ms: now_ms,
            direction: Direction::Report,
            from: self.to.clone(),
            to: self.from.clone(),
            body: format!("Your message to {} was not delivered: {}.", self.to, self.reason),
            device: self.device.clone(),
            ..Self::default()
        })
    }
}

impl Sms {
    /// Stores a message on two nodes. A new state is announced first, so that no notification is
    /// lost if the node dies in between.
    pub(super) async fn store(&self, message: &Message, is_news: bool) -> Result<(), Error> {
        let report = message.report(self.outbox.log.now_ms()).filter(|_| is_news);
        if is_news {
            let callback = Box::pin(self.callback_for(message)).await?;
            self.announcer.announce(message.news().into_iter().chain(callback).collect()).await?;
            self.refund(message).await?;
        }
        let entries: Vec<_> = report.iter().chain([message]).map(Message::entry).collect();
        self.outbox.log.append(&entries).await?;
        report.iter().for_each(|report| self.hand_over(report));
        Ok(())
    }

    /// The latest that any node knows of a message.
    ///
    /// # Errors
    /// If the log cannot be read.
    pub async fn get(&self, account: &str, id: &str) -> Result<PeerResult<Message>, Error> {
        let entry = self.outbox.log.get(account, Kind::Sms, id).await?;
        Ok(entry.and_then(|entry| PeerResult::from_answer(Message::read(entry))))
    }
}
