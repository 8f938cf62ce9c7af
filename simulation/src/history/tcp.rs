//! What TCP carries: the Event Socket, and HTTP.

use std::net::SocketAddr;

use fipple_emulator::Time;
use xxhash_rust::xxh3::xxh3_64;

use super::{Event, Kind, arrived, sent, uuids};
use crate::engine::{EVENT_SOCKET_PORT, Place};

/// The headers that matter are in the first bytes of a message.
const READ_BYTES: usize = 3_000;

/// Commands that nodes repeat all the time.
const POLLS: [&str; 9] = [
    "hash select/fipple/gate",
    "fipple_watchdog.lua",
    "_getvar",
    "module_exists",
    "xml_flush_cache",
    ".lua list",
    ".lua legs",
    "event plain",
    "api status",
];

/// A machine has written to a connection.
pub(crate) fn tcp_sent(from: SocketAddr, to: SocketAddr, bytes: &[u8]) {
    let (Some(machine), Some(receiver)) = (Place::at(from.ip()), Place::at(to.ip())) else {
        return;
    };
    let text = String::from_utf8_lossy(&bytes[..bytes.len().min(READ_BYTES)]);
    let event = match (from.port(), to.port()) {
        (_, EVENT_SOCKET_PORT) => Some(command(machine, &text)),
        (EVENT_SOCKET_PORT, _) => event_or_reply(machine, &text),
        _ => Some(http(machine, receiver, &text)),
    };
    if let Some(event) = event {
        sent(event, receiver, xxh3_64(bytes));
    }
}

/// Those bytes have reached the other machine.
pub(crate) fn tcp_arrived(from: SocketAddr, to: SocketAddr, bytes: &[u8], at: Time) {
    if let (Some(from), Some(to)) = (Place::at(from.ip()), Place::at(to.ip())) {
        arrived((from, to, xxh3_64(bytes)), at);
    }
}

fn command(machine: Place, text: &str) -> Event {
    const NOISE: [&str; 5] =
        ["Job-UUID", "call-command", "content-", "event-lock", "execute-app-name"];
    let lines = text.lines().filter(|line| !NOISE.iter().any(|noise| line.starts_with(noise)));
    let text = one_line(lines.map(|line| line.trim_start_matches("execute-app-arg: ")));
    let mut words = text.split(' ').filter(|word| !["api", "bgapi", "lua"].contains(word));
    let is_poll = POLLS.iter().any(|poll| text.contains(poll));
    let leg = uuids(&text).next().unwrap_or_default();
    let name = words.next().unwrap_or_default();
    Event::new(Kind::Command, machine, name, text.clone()).about(leg).routine_if(is_poll)
}

fn event_or_reply(machine: Place, text: &str) -> Option<Event> {
    let header = |name: &str| text.split_once(name).and_then(|(_, rest)| rest.lines().next());
    let Some(name) = header("\nEvent-Name: ") else {
        let body = header("Reply-Text: ").or_else(|| header("\n\n"))?;
        let event = Event::new(Kind::Reply, machine, "reply", body.to_owned());
        return Some(event.routine_if(!is_error(body)));
    };
    if name == "BACKGROUND_JOB" {
        let (_, body) = text.rsplit_once("\n\n")?;
        let event = Event::new(Kind::Reply, machine, "job", one_line(body.lines()));
        return Some(event.routine_if(!is_error(body)));
    }
    let name = header("Event-Subclass: ").map_or_else(|| name.into(), |it| it.replace("%3A", ":"));
    let leg = header("\nUnique-ID: ").or_else(|| header("\nfipple_call: ")).unwrap_or_default();
    let is_routine = leg.is_empty() || name.contains("_EXECUTE") || name.contains("STATE");
    let event = Event::new(Kind::SwitchEvent, machine, &name, format!("{name} {leg}"));
    Some(event.about(leg).routine_if(is_routine))
}

/// A command without output also answers `-ERR`.
fn is_error(reply: &str) -> bool {
    reply.starts_with("-ERR") && !reply.starts_with("-ERR no reply")
}

fn http(machine: Place, receiver: Place, text: &str) -> Event {
    let (head, body) = text.split_once("\r\n\r\n").unwrap_or(("", text));
    let first = head.lines().next().unwrap_or_default();
    let first = first.trim_end_matches(" HTTP/1.1").trim_start_matches("HTTP/1.1 ");
    let name = first.split(' ').next().unwrap_or_default();
    let is_about_phones = machine != Place::Client && receiver != Place::Client;
    let leg = text.split_once("\"call_id\":").and_then(|(_, rest)| uuids(rest).next());
    let leg = leg.or_else(|| uuids(first).next()).unwrap_or_default();
    let event =
        Event::new(Kind::Http, machine, name, one_line([first].into_iter().chain(body.lines())));
    event.about(leg).routine_if(is_about_phones)
}

fn one_line<'a>(lines: impl Iterator<Item = &'a str>) -> String {
    lines.map(str::trim).filter(|line| !line.is_empty()).collect::<Vec<_>>().join(" ")
}
