//! Queues the events that an account's webhooks subscribe to.
//!
//! Each event goes into the log's queue once, whatever webhooks the account has. `delivery` sends
//! it from there. The hook for `taxes` is the only one whose answers are kept.

mod callbacks;
mod live_calls;
mod parties;
mod taxes;

use std::sync::Arc;

pub(crate) use callbacks::StatusCallbacks;
pub use callbacks::{CALLBACKS, TRANSCRIPTS, request_in};
use fipple_base::Error;
use fipple_base::boxed;
use fipple_callflow::GREGORIAN_1970_S;
use fipple_model::{HookEvent, Webhook};
use fipple_rest::account::EmergencyCall;
use fipple_rest::hooks::{DocumentHook, EmergencyCallHook, NoticeHook, SmsHook};
use fipple_rest::operator::Notice;
use fipple_rest::sms::{Direction, Sms, State};
use fipple_store::documents::{Documents, PerAccount, TYPE_INDEX, database_of};
use fipple_store::journal::{Entry, Kind, Log, Term};
pub(crate) use live_calls::LiveCalls;
pub use parties::add_parties;
use serde_json::{Value, json};

use crate::events::LegEvent;
use crate::records::{Record, ended};

/// The hook for changed documents.
pub const OBJECT: &str = Webhook::OBJECT;

/// The hook for ended legs.
const ENDED: &str = "channel_destroy";

/// The hook for what needs attention.
pub const NOTICE: &str = "notice";

/// The hook for emergency calls.
pub const EMERGENCY_CALL: &str = "emergency_call";

/// The hooks for text messages: one has come for the account, and one has a new state.
pub const INBOUND_SMS: &str = "inbound_sms";
pub const SMS_STATE: &str = "sms_state";

/// The hook that asks a tax engine.
pub(crate) const TAX: &str = Webhook::TAX;

/// The hook for everything but taxes.
const ALL: &str = Webhook::ALL;

/// The events that webhooks can subscribe to: the name in `hook`, the label and the description.
pub const HOOKS: [(&str, &str, &str); 11] = [
    ("channel_create", "Channel Create", "A leg of a call begins"),
    ("channel_answer", "Channel Answer", "A leg is answered"),
    ("channel_bridge", "Channel Bridge", "Two legs are connected"),
    (ENDED, "Channel Destroy", "A leg has ended"),
    (OBJECT, "Object", "A document was created, edited or deleted"),
    (NOTICE, "Notice", "Something needs attention, or has cleared"),
    (EMERGENCY_CALL, "Emergency Call", "Someone has dialed an emergency number"),
    (INBOUND_SMS, "Inbound SMS", "A text message has arrived for a number or extension"),
    (SMS_STATE, "SMS State", "A text message was sent or delivered, or has failed"),
    (TAX, "Tax", "Rated calls are ready to be taxed"),
    (ALL, "All", "Everything but taxes"),
];

/// Of how many accounts a node remembers which hooks they have. Looking for each event would cost
/// more than everything else that is done with it.
const KNOWN_MAX: usize = 10_000;

/// Finds the failures of a webhook in the log.
pub fn failures_of(webhook: &str) -> Term {
    Term::whole(failure_word(webhook))
}

/// The word by which they are found.
pub fn failure_word(webhook: &str) -> String {
    format!("h{webhook}")
}

/// An event for webhooks.
#[derive(Clone, Debug)]
pub struct Announcement {
    pub account: String,
    /// What distinguishes it from others of the account. Repeating it changes nothing.
    pub id: String,
    /// What has to arrive in order, such as the ID of a call.
    pub group: String,
    /// The switch of the call; empty if it is about something else.
    pub switch: String,
    /// With the name of its hook in `hook_event`.
    pub event: Value,
}

/// Tells the webhooks of accounts. Cloning is cheap: clones share what they know.
#[derive(Clone)]
pub struct Announcer {
    documents: Documents,
    log: Log,
    hooks: Arc<PerAccount<Arc<[String]>>>,
}

impl Announcer {
    pub(crate) fn new(documents: Documents, log: Log) -> Self {
        Self { documents, log, hooks: Arc::new(PerAccount::new(KNOWN_MAX)) }
    }

    /// Tells the webhooks of accounts. After that, nothing is lost if this node dies.
    ///
    /// # Errors
    /// If the log takes nothing. Announcing the same again then does no harm.
    #[boxed]
    pub async fn announce(&self, all: Vec<Announcement>) -> Result<(), Error> {
        let mut entries = Vec::new();
        let now_ms = self.log.now_ms();
        for Announcement { account, id, group, switch, mut event } in all {
            let hook = HookEvent::of(&event).hook();
            let is_about_leg = hook.starts_with("channel_");
            let only = (hook == CALLBACKS).then_some(CALLBACKS);
            if only.is_some() || self.has_hook(&account, hook).await? {
                if is_about_leg {
                    add_parties(&self.documents, &account, &mut event).await;
                }
                // A later term corrects the event.
                let revision = HookEvent::of(&event).term();
                let content = json!({ "group": group, "switch": switch, "event": event });
                let mut content = content.as_object().cloned().unwrap_or_default();
                content.extend(only.map(|receiver| ("only".to_owned(), receiver.into())));
                entries.push(Entry {
                    revision,
                    ..Entry::new(&account, Kind::Event, id, now_ms, content)
                });
            }
        }
        if entries.is_empty() { Ok(()) } else { self.log.send(&entries).await }
    }

    /// Whether a webhook of the account may want such events. A disabled one may be enabled again.
    #[boxed]
    pub async fn has_hook(&self, account: &str, hook: &str) -> Result<bool, Error> {
        let database = database_of(account);
        if !self.documents.keeps_whole(&database) {
            // The node that sends the event keeps the account, and decides.
            return Ok(true);
        }
        let read = async {
            let webhooks = self.documents.find_all(&database, TYPE_INDEX, "webhook").await?;
            let hooks = webhooks.iter().map(|webhook| Webhook(&webhook.fields()).hook().to_owned());
            Ok(hooks.collect())
        };
        let hooks = self.hooks.get(&self.documents, account, read).await?;
        Ok(hooks.iter().any(|own| Webhook::covers(own, hook)))
    }
}

fn changed(account: &str, (kind, document): (&str, &str), action: &str, now_ms: u64) -> Value {
    json!(DocumentHook {
        hook_event: OBJECT,
        account_id: account,
        action,
        kind,
        id: document,
        timestamp: now_ms / 1_000 + GREGORIAN_1970_S,
    })
}

/// An example of what a hook sends.
pub fn sample(hook: &str, now_ms: u64) -> Option<Value> {
    let of_leg = |mut event: Value| {
        ["from", "to", "request", "owner_id"].into_iter().for_each(|name| event[name] = "".into());
        event
    };
    match hook {
        ENDED => Some(of_leg(ended(&Record { ended_at_ms: now_ms, ..Record::default() }))),
        OBJECT => Some(changed("", ("device", ""), "doc_edited", now_ms)),
        NOTICE => Some(json!(NoticeHook { hook_event: hook, notice: &sample_notice(now_ms) })),
        EMERGENCY_CALL => {
            let call = &sample_emergency_call(now_ms);
            Some(json!(EmergencyCallHook { hook_event: hook, call }))
        }
        INBOUND_SMS | SMS_STATE => {
            let state = if hook == INBOUND_SMS { State::Queued } else { State::Delivered };
            Some(json!(SmsHook { hook_event: hook, sms: sample_sms(state, now_ms) }))
        }
        TAX => Some(taxes::sample(now_ms)),
        ALL => None,
        other => {
            let (hook, ..) = HOOKS.iter().find(|(hook, ..)| *hook == other)?;
            Some(of_leg(live_calls::content(
                &LegEvent { name: hook, ..LegEvent::default() },
                now_ms,
            )))
        }
    }
}

fn sample_notice(now_ms: u64) -> Notice {
    Notice {
        key: "node_down/5c1d4f0a9b3e47d2a6c08f1e2d3c4b5a".to_owned(),
        title: "Node west-2 does not answer".to_owned(),
        effect: "The other nodes have its calls.".to_owned(),
        remedy: "Start it.".to_owned(),
        since_ms: now_ms,
        ..Notice::default()
    }
}

fn sample_emergency_call(now_ms: u64) -> EmergencyCall {
    EmergencyCall {
        call_id: "5c1d4f0a-9b3e-47d2-a6c0-8f1e2d3c4b5a".to_owned(),
        switch: "fs1".to_owned(),
        started_at_ms: now_ms,
        number: "933".to_owned(),
        is_test: true,
        device_name: "Front desk".to_owned(),
        caller_number: "100".to_owned(),
        address: "1 Main St, Floor 2, Chicago, IL, 60601".to_owned(),
        callback_number: "+13125550100".to_owned(),
        ..EmergencyCall::default()
    }
}

fn sample_sms(state: State, now_ms: u64) -> Sms<'static> {
    Sms {
        id: "5c1d4f0a9b3e47d2a6c08f1e2d3c4b5a",
        account_id: "",
        direction: Direction::Inbound,
        from: "+13125550177",
        to: "+13125550100",
        body: "Running late",
        parts: 1,
        state,
        reason: "",
        price: None,
        currency: "",
        device_id: "",
        created: now_ms / 1_000 + GREGORIAN_1970_S,
    }
}

/// Somebody has changed a document. `revision` distinguishes the changes.
pub(crate) fn document_changed(
    account: &str,
    (kind, document): (&str, &str),
    (action, revision): (&str, &str),
    now_ms: u64,
) -> Announcement {
    Announcement {
        account: account.to_owned(),
        id: format!("{document}-{revision}"),
        group: document.to_owned(),
        switch: String::new(),
        event: changed(account, (kind, document), action, now_ms),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accounts_can_choose_each_hook() {
        assert_eq!(HOOKS.map(|(hook, ..)| hook), crate::accounts::types::HOOK_NAMES);
    }
}
