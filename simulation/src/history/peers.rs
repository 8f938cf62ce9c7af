//! The messages between nodes.

use fipple::planted::{Message, Tap};
use fipple_protocol::NodeId;
use fipple_protocol::peer::{CallSnapshot, ControlMessage, Request, Response};
use xxhash_rust::xxh3::xxh3_64;

use super::{Event, Kind, arrived, running_machine, sent, uuids, with};
use crate::clock;
use crate::engine::Place;

/// Records the messages of the nodes on this thread.
pub(super) fn tap() {
    fipple::planted::tap(Tap { sent: on_sent, received: on_received });
}

fn on_sent(to: NodeId, message: Message<'_>) {
    let (Some(from), Some(to)) = (running_machine(), place_of(to)) else { return };
    let Some((name, text)) = describe(message) else { return };
    let (hash, subject) = (hash(message, &text), uuids(&text).next().map(str::to_owned));
    let is_routine = subject.is_none() && name != "response" || text.contains(": Execut");
    let event = Event::new(Kind::Message, from, name, text).routine_if(is_routine);
    sent(event.about(&subject.unwrap_or_default()), to, hash);
}

fn on_received(from: NodeId, message: Message<'_>) {
    let (Some(from), Some(to)) = (place_of(from), running_machine()) else { return };
    if let Some((_, text)) = describe(message) {
        arrived((from, to, hash(message, &text)), clock::now());
    }
}

fn place_of(node: NodeId) -> Option<Place> {
    let id = node.to_string();
    with(|recording| recording.node_ids.get(&id).copied())?.map(Place::Node)
}

fn hash(message: Message<'_>, text: &str) -> u64 {
    xxh3_64(if let Message::Documents(bytes) = message { bytes } else { text.as_bytes() })
}

/// The name and the text of a message. Gossip about members has none.
fn describe(message: Message<'_>) -> Option<(&'static str, String)> {
    Some(match message {
        Message::Control(ControlMessage::Request { id, request, .. }) => {
            ("request", format!("request {id}: {}", asked(request)))
        }
        Message::Control(ControlMessage::Response { id, response }) => {
            ("response", format!("response {id}: {}", answered(response)))
        }
        Message::Control(_) => return None,
        Message::Event(event) => ("event", format!("event of {}: {:?}", event.call, event.kind)),
        Message::Documents(bytes) => {
            ("documents", format!("replication, {} bytes: {}", bytes.len(), names_in(bytes)))
        }
    })
}

fn asked(request: &Request) -> String {
    match request {
        Request::RunStep { call, epoch, step, application, argument, extras, .. } => {
            let at = extras.as_ref().map(|it| format!(", callflow position {}", it.cursor));
            let at = at.unwrap_or_default();
            format!("run step {step} of {call} in epoch {epoch}{at}: {application} {argument}")
        }
        Request::Appoint { snapshot } => format!("you own {}", position(snapshot)),
        Request::Snapshot { call, .. } => format!("what is the state of {call}?"),
        Request::SwitchApi { switch, command } => format!("run on {switch}: {command}"),
        other => format!("{other:?}"),
    }
}

fn answered(response: &Response) -> String {
    match response {
        Response::Done => "done".to_owned(),
        Response::Text(text) => text.trim().to_owned(),
        Response::Snapshot(Some(snapshot)) => position(snapshot),
        Response::Snapshot(None) | Response::Channel(None) => "there is no such call".to_owned(),
        Response::Channel(Some(channel)) => format!("{} is on {}", channel.uuid, channel.switch),
        Response::Channels(channels) => format!("{} channels", channels.len()),
        Response::Refused(refusal) => format!("refused: {refusal}"),
        Response::Trace(entries) => format!("{} entries of a trace", entries.len()),
    }
}

fn position(snapshot: &CallSnapshot) -> String {
    let CallSnapshot { channel, running, place, .. } = snapshot;
    let running = running.map(|step| format!(", step {step} running")).unwrap_or_default();
    let place = place.as_ref().map(|at| format!(", callflow position {at}")).unwrap_or_default();
    format!(
        "{}: epoch {}, {} steps done{running}{place}",
        channel.uuid, channel.epoch, channel.done
    )
}

/// The short texts in CBOR: the names of databases, documents and fields.
fn names_in(bytes: &[u8]) -> String {
    /// The first byte of an empty text. Up to 23 more say the length.
    const TEXT: u8 = 0x60;
    /// The names come first, and long messages would take time.
    const SEARCHED_BYTES: usize = 2_000;
    let is_name = |byte: &u8| byte.is_ascii_lowercase() || b"0123456789._".contains(byte);
    let (mut names, mut rest) = (Vec::new(), &bytes[..bytes.len().min(SEARCHED_BYTES)]);
    while let Some((head, after)) = rest.split_first() {
        let length = usize::from(head.wrapping_sub(TEXT));
        let name = after
            .get(..length)
            .filter(|name| (2..24).contains(&length) && name.iter().all(is_name));
        let name = name.and_then(|name| str::from_utf8(name).ok());
        rest = &after[name.map_or(0, str::len)..];
        names.extend(name.filter(|name| !names.contains(name)));
    }
    names.join(" ")
}
