//! The history of a run, in words: what the machines did, sent and believed. Stories, pages and the
//! rules of scenarios read it.
//!
//! Each run has its own thread, so the history belongs to the thread, like the clock.

mod beliefs;
mod logs;
mod peers;
mod switches;
mod tcp;

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};

use fipple_emulator::Time;
use serde::Serialize;

use crate::clock;
use crate::engine::{NodeIds, Place};

pub(crate) use beliefs::Beliefs;
pub(crate) use logs::NodeLogs;
pub(crate) use switches::Switches;
pub(crate) use tcp::{tcp_arrived, tcp_sent};

/// How many events are kept, at about 300 bytes each. A drawn scenario has some 20,000.
const EVENTS_MAX: usize = 200_000;

/// The longest text of an event, in bytes.
const TEXT_MAX_BYTES: usize = 400;

/// What an event is about. docs/developer/simulator.md describes each kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Kind {
    Fault,
    Repair,
    Disk,
    Call,
    Answer,
    Application,
    Step,
    Epoch,
    Hangup,
    Gate,
    Write,
    Text,
    Belief,
    Log,
    Message,
    Command,
    Reply,
    #[serde(rename = "event")]
    SwitchEvent,
    Http,
    /// The last event that matters: a rule is broken.
    Broken,
}

/// Something that happened.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Event {
    pub(crate) at_us: u64,
    pub(crate) kind: Kind,
    pub(crate) machine: Place,
    /// The receiver of a message.
    pub(crate) to: Option<Place>,
    /// When a message arrived.
    pub(crate) arrived_us: Option<u64>,
    /// The leg, document or text message that it is about, if any.
    pub(crate) subject: String,
    /// A word that tells events of one kind apart, such as the application or the cause.
    pub(crate) name: String,
    pub(crate) text: String,
    /// Whether machines do this all the time, such as polling.
    pub(crate) is_routine: bool,
}

impl Event {
    /// An event of this moment.
    pub(crate) fn new(kind: Kind, machine: Place, name: &str, mut text: String) -> Self {
        if text.len() > TEXT_MAX_BYTES {
            text.truncate(text.floor_char_boundary(TEXT_MAX_BYTES));
            text.push('…');
        }
        Self {
            at_us: clock::now().0,
            kind,
            machine,
            to: None,
            arrived_us: None,
            subject: String::new(),
            name: name.to_owned(),
            text,
            is_routine: false,
        }
    }

    pub(crate) fn about(self, subject: &str) -> Self {
        Self { subject: subject.to_owned(), ..self }
    }

    pub(crate) fn at(self, at: Time) -> Self {
        Self { at_us: at.0, ..self }
    }

    fn routine_if(self, is_routine: bool) -> Self {
        Self { is_routine, ..self }
    }
}

/// The sender and the receiver of a message, and a hash of it.
type MessageKey = (Place, Place, u64);

#[derive(Default)]
struct Recording {
    events: VecDeque<Event>,
    /// How many events came before those.
    dropped: usize,
    /// The numbers of the events whose messages have not arrived, oldest first.
    in_flight: BTreeMap<MessageKey, Vec<usize>>,
    node_ids: NodeIds,
}

thread_local! {
    static RECORDING: RefCell<Option<Recording>> = const { RefCell::new(None) };
}

fn with<T>(act: impl FnOnce(&mut Recording) -> T) -> Option<T> {
    RECORDING.with_borrow_mut(|recording| recording.as_mut().map(act))
}

/// Starts to record the run on this thread.
pub(crate) fn start(node_ids: &NodeIds) {
    RECORDING.set(Some(Recording { node_ids: node_ids.clone(), ..Recording::default() }));
    peers::tap();
}

/// Updates the IDs after a new machine has joined.
pub(crate) fn name_nodes(node_ids: &NodeIds) {
    with(|recording| recording.node_ids.clone_from(node_ids));
}

/// Ends the recording. Returns the events in the order of their times.
pub(crate) fn finish() -> Vec<Event> {
    let mut events = Vec::from(RECORDING.take().unwrap_or_default().events);
    // Within a step, the machines run one after another.
    events.sort_by_key(|event| event.at_us);
    events
}

/// Adds an event.
pub(crate) fn note(event: Event) {
    with(|recording| recording.push(event));
}

/// Notes that a node has acknowledged a write.
pub(crate) fn note_write(node: usize, document: &str, what: String) {
    let text = format!("acknowledges to its client: {what}");
    note(Event::new(Kind::Write, Place::Node(node), document, text).about(document));
}

/// The events from the one with this number on. Moves `next` behind the last.
pub(crate) fn since(next: &mut usize) -> Vec<Event> {
    let read = |recording: &mut Recording| {
        let first = next.saturating_sub(recording.dropped);
        *next = recording.dropped + recording.events.len();
        recording.events.range(first..).cloned().collect()
    };
    with(read).unwrap_or_default()
}

fn sent(event: Event, to: Place, hash: u64) {
    with(|recording| {
        let number = recording.dropped + recording.events.len();
        recording.in_flight.entry((event.machine, to, hash)).or_default().push(number);
        recording.push(Event { to: Some(to), ..event });
    });
}

/// Of equal messages, the latest one counts as arrived: the earlier ones were usually lost.
fn arrived(key: MessageKey, at: Time) {
    with(|recording| {
        let waiting = recording.in_flight.get_mut(&key)?;
        let number = waiting.pop()?;
        if waiting.is_empty() {
            recording.in_flight.remove(&key);
        }
        recording.events.get_mut(number.checked_sub(recording.dropped)?)?.arrived_us = Some(at.0);
        Some(())
    });
}

impl Recording {
    fn push(&mut self, event: Event) {
        if self.events.len() >= EVENTS_MAX {
            let half = EVENTS_MAX / 2;
            self.events.drain(..half);
            self.dropped += half;
            self.in_flight.retain(|_, numbers| numbers.last() >= Some(&self.dropped));
        }
        self.events.push_back(event);
    }
}

/// The machine that is running at this moment.
fn running_machine() -> Option<Place> {
    clock::machine().parse().ok()
}

/// The length of a UUID.
const UUID_BYTES: usize = 36;

/// The UUIDs in a text.
pub(crate) fn uuids(text: &str) -> impl Iterator<Item = &str> {
    let is_uuid = |word: &&str| {
        word.bytes().enumerate().all(|(place, byte)| match place {
            8 | 13 | 18 | 23 => byte == b'-',
            _ => byte.is_ascii_hexdigit(),
        })
    };
    let starts = text.match_indices('-').filter_map(|(dash, _)| dash.checked_sub(8));
    starts.filter_map(|start| text.get(start..start + UUID_BYTES)).filter(is_uuid)
}
