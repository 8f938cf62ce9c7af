//! Planted bugs, and the simulator's view of a node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::Duration;

use fipple_crdt::Write;
use fipple_protocol::call::Place;
use fipple_protocol::peer::{
    CallEvent, CallEventKind, CallSnapshot, Refusal, Response, StepResult,
};
use futures_util::FutureExt;
use serde_json::{Map, Value, json};
use tokio::time::timeout;

use super::{Bugs, Planted};
use crate::Error;
use crate::attached::reach::OwnerReach;
use crate::attached::switch::Switch;
use crate::documents::Documents;
use crate::events::{Events, Filter, Listening, LiveEvent};
use crate::log::{Log, News, Progress, Search};
use crate::net::{Host, Locked};
use crate::outbox::Outbox;
use crate::records::Record;
use crate::switch::attachment::Attachment;
use crate::switch::fence::Taken;

/// How long an impatient node waits for a takeover.
const IMPATIENCE: Duration = Duration::from_secs(2);

/// Gives up a takeover that takes long, if that is planted.
pub(crate) async fn hurry<T>(
    bugs: Bugs,
    takeover: impl Future<Output = Result<T, Refusal>>,
) -> Result<T, Refusal> {
    if !bugs.has(Planted::TakesOverImpatiently) {
        return takeover.await;
    }
    let too_late = |_| Refusal::TimedOut { detail: "the takeover takes too long".to_owned() };
    timeout(IMPATIENCE, takeover).await.map_err(too_late)?
}

/// The owners that a node believes it can reach.
pub(crate) fn believed(bugs: Bugs, reach: &OwnerReach) -> &OwnerReach {
    static EVERYBODY: OwnerReach = OwnerReach::new();
    if bugs.has(Planted::IgnoresReach) { &EVERYBODY } else { reach }
}

/// Raises the epochs of calls that the node has read already.
pub(crate) async fn raise_late(
    switch: &Switch,
    attachment: &Attachment,
    calls: &BTreeSet<String>,
) -> Result<(), Refusal> {
    let calls: Vec<_> = calls.iter().map(String::as_str).collect();
    for (call, taken) in calls.iter().zip(attachment.raise(&calls).await?) {
        if let (Taken::Ok(epoch), Some(channel)) = (taken, switch.table().channels.get_mut(*call)) {
            channel.info.epoch = epoch;
        }
    }
    Ok(())
}

/// The voicemail messages that a node stores.
pub(crate) fn stored_messages(host: &Host, messages: Vec<Write>) -> Vec<Write> {
    let again = |message: Write| {
        let document = format!("{}-{}", message.document, host.clock.unix_ms());
        [message.clone(), Write { document, ..message }]
    };
    match host.planted {
        Some(Planted::LosesMessages) => Vec::new(),
        Some(Planted::DoublesMessages) => messages.into_iter().flat_map(again).collect(),
        _ => messages,
    }
}

/// The fields that a node writes when a callflow has decided on these.
pub(crate) async fn written(
    host: &Host,
    documents: &Documents,
    (database, document): (&str, &str),
    mut fields: Map<String, Value>,
) -> Result<Map<String, Value>, Error> {
    const SETTING: &str = "do_not_disturb";
    if host.bugs().has(Planted::TogglesTwice) && fields.contains_key(SETTING) {
        let entry = documents.get(database, document).await?;
        let present = entry.map(|entry| entry.fields()).unwrap_or_default();
        let is_on = present.get(SETTING).is_some_and(|one| one["enabled"] == true);
        fields.insert(SETTING.to_owned(), json!({ "enabled": !is_on }));
    }
    Ok(fields)
}

/// Where a node resumes the deliveries to a receiver.
pub(crate) fn progress(outbox: &Outbox, progress: Option<Progress>) -> Option<Progress> {
    if !outbox.host.bugs().has(Planted::BeginsAtPresent) {
        return progress;
    }
    let (members, present) = (outbox.cluster.members(), outbox.log.now_ms() * 1_000);
    let position = members.borrow().all.keys().map(|node| (node.to_string(), present)).collect();
    Some(Progress { position, ..progress.unwrap_or_default() })
}

/// Bugs of the owner of calls.
pub(crate) struct CallBugs {
    bugs: Bugs,
    /// Calls that another node has brought to where they are.
    taken_over: Mutex<BTreeSet<String>>,
    /// Where calls were in their callflows when their last steps were decided.
    before: Mutex<BTreeMap<String, Place>>,
    /// Calls with a running step that this node has adopted.
    adopted: Mutex<BTreeSet<String>>,
}

impl CallBugs {
    pub(crate) fn new(bugs: Bugs) -> Self {
        let (taken_over, before, adopted) = Default::default();
        Self { bugs, taken_over, before, adopted }
    }

    /// This node becomes the owner of a call.
    pub(crate) fn take(&self, snapshot: &CallSnapshot, is_new: impl FnOnce() -> bool) {
        if self.bugs.has(Planted::FinalAdoption) && snapshot.running.is_some() {
            self.adopted.locked().insert(snapshot.channel.uuid.clone());
        }
        if self.bugs.has(Planted::LosesCursor) && snapshot.channel.done > 0 && is_new() {
            self.taken_over.locked().insert(snapshot.channel.uuid.clone());
        }
    }

    /// Where this node believes that a call is in its callflow.
    pub(crate) fn place(&self, call: &str, place: Option<Place>) -> Option<Place> {
        let place = place.filter(|_| !self.taken_over.locked().remove(call));
        if !self.bugs.has(Planted::DecidesTwice) {
            return place;
        }
        let before = self.before.locked().insert(call.to_owned(), place.clone()?);
        before.filter(|_| place.as_ref().is_some_and(|place| place.step == 2)).or(place)
    }

    /// Whether the node ignores that the channel has refused an adopted step.
    pub(crate) fn ignores_event(&self, event: &CallEvent) -> bool {
        match &event.kind {
            CallEventKind::Step { result: StepResult::Done, .. } => {
                self.adopted.locked().remove(&event.call);
                false
            }
            CallEventKind::Step { .. } => self.adopted.locked().contains(&event.call),
            _ => false,
        }
    }

    /// Whether the node ignores that the channel does not run an adopted step.
    pub(crate) fn ignores_response(&self, response: &Response) -> bool {
        let Response::Snapshot(Some(snapshot)) = response else { return false };
        snapshot.running.is_none() && self.adopted.locked().contains(&snapshot.channel.uuid)
    }
}

/// Shows the simulator a node's events and records.
pub struct Inspector {
    events: Events,
    log: Log,
    listening: Mutex<Option<Listening>>,
}

impl Inspector {
    pub(crate) fn new(events: &Events, log: &Log) -> Self {
        Self { events: events.clone(), log: log.clone(), listening: Mutex::default() }
    }

    /// The names and legs of the events that a program at this node has heard since the last call.
    /// The first call starts to listen, and returns `begins`.
    pub fn heard(&self) -> Vec<(String, String)> {
        let mut listening = self.listening.locked();
        let Some(listening) = listening.as_mut() else {
            *listening = Some(self.events.listen(Filter::default()));
            return vec![("begins".to_owned(), String::new())];
        };
        let next = || listening.next().now_or_never().flatten();
        let leg = |event: &LiveEvent| {
            let fields: Value = serde_json::from_str(&event.text).unwrap_or_default();
            fields["leg_id"].as_str().unwrap_or_default().to_owned()
        };
        std::iter::from_fn(next).map(|event| (event.name.clone(), leg(&event))).collect()
    }

    /// The legs of an account of which this node has records, and when it stored them, in Unix
    /// milliseconds.
    pub async fn recorded(&self, account: &str) -> Vec<(String, u64)> {
        let news = News { account: Some(account.to_owned()), after_ms: 0 };
        let lines = self.log.hear(news).await.map(|heard| heard.lines).unwrap_or_default();
        let records = lines.iter().filter_map(|line| Record::read(line));
        records.map(|record| (record.uuid, record.stored_at_ms)).collect()
    }

    /// The legs of an account that a search finds in this node's index.
    pub async fn indexed(&self, account: &str) -> Option<Vec<String>> {
        let (mut search, mut legs) = (Search::all(Some(account.to_owned())), Vec::new());
        loop {
            let found = self.log.find(search.clone()).await.ok()?;
            legs.extend(found.lines.iter().filter_map(|line| Some(Record::read(line)?.uuid)));
            let Some(floor) = found.floor else { return Some(legs) };
            search.before = floor;
        }
    }
}
