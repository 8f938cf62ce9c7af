//! The messages of Twilio's Media Streams. As there, numbers are strings.
//!
//! `hand_over`, `transcript` and `error` are fipple's own.

use std::borrow::Cow;
use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize;
use serde_json::{Value, json};

/// The first message. Frameworks read it and the second one to recognise the format.
pub const CONNECTED: &str = r#"{"event":"connected","protocol":"Call","version":"1.0.0"}"#;

/// The parameter that counts the nodes which the switch has called for a stream, from 1.
pub const ATTEMPT: &str = "fipple_attempt";

/// Whose sound it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Track {
    /// What the caller says.
    Inbound,
    /// What the caller hears.
    Outbound,
}

impl Track {
    /// Its name in messages.
    pub fn name(self) -> &'static str {
        match self {
            Self::Inbound => "inbound",
            Self::Outbound => "outbound",
        }
    }

    /// The track with this name.
    pub fn named(name: &str) -> Option<Self> {
        [Self::Inbound, Self::Outbound].into_iter().find(|track| track.name() == name)
    }
}

/// What a stream is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Start {
    /// The stream's ID: 32 hex digits.
    pub stream: String,
    /// The account's ID; empty for a call without one.
    pub account: String,
    /// The UUID of the caller's channel.
    pub call: String,
    /// The tracks that the program gets.
    pub tracks: Vec<Track>,
    /// Twilio's `customParameters`.
    pub parameters: BTreeMap<String, String>,
}

/// Twilio's name for a call. A UUID loses its dashes, because some programs check the form.
pub fn call_sid(call: &str) -> String {
    let bare = format!("CA{}", call.replace('-', ""));
    if call_of(&bare).as_deref() == Some(call) { bare } else { format!("CA{call}") }
}

/// The call that [`call_sid`] has named.
pub fn call_of(sid: &str) -> Option<String> {
    let id = sid.strip_prefix("CA")?;
    if id.len() != 32 || !id.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Some(id.to_owned());
    }
    Some([&id[..8], &id[8..12], &id[12..16], &id[16..20], &id[20..]].join("-"))
}

/// Writes and numbers the messages of one connection to a program.
#[derive(Debug)]
pub struct Writer {
    stream_sid: String,
    account_sid: String,
    call_sid: String,
    sequence: u64,
    chunks: [u64; 2],
}

impl Writer {
    /// Also returns the message `start`, which follows [`CONNECTED`].
    pub fn new(start: &Start) -> (Self, String) {
        let mut writer = Self {
            stream_sid: format!("MZ{}", start.stream),
            account_sid: format!("AC{}", start.account),
            call_sid: call_sid(&start.call),
            sequence: 0,
            chunks: [0; 2],
        };
        let content = json!({
            "accountSid": writer.account_sid,
            "streamSid": writer.stream_sid,
            "callSid": writer.call_sid,
            "tracks": start.tracks.iter().map(|track| track.name()).collect::<Vec<_>>(),
            "mediaFormat": { "encoding": "audio/x-mulaw", "sampleRate": 8_000, "channels": 1 },
            "customParameters": start.parameters,
        });
        let message = writer.event("start", &content);
        (writer, message)
    }

    /// Sound that began so many milliseconds after the start.
    pub fn media(&mut self, track: Track, timestamp_ms: u64, sound: &[u8]) -> String {
        self.chunks[track as usize] += 1;
        let (chunk, track) = (self.chunks[track as usize], track.name());
        let payload = STANDARD.encode(sound);
        let content = format_args!(
            "{{\"track\":\"{track}\",\"chunk\":\"{chunk}\",\"timestamp\":\"{timestamp_ms}\",\
             \"payload\":\"{payload}\"}}"
        );
        self.event("media", content)
    }

    /// A key that the caller has pressed.
    pub fn key(&mut self, key: char) -> String {
        self.event("dtmf", json!({ "track": "inbound_track", "digit": key }))
    }

    /// A mark whose sound was played.
    pub fn mark(&mut self, name: &str) -> String {
        self.event("mark", json!({ "name": name }))
    }

    /// Why the node has refused an order.
    pub fn error(&mut self, message: &str) -> String {
        self.event("error", json!({ "message": message }))
    }

    /// The end of the stream.
    pub fn stop(&mut self) -> String {
        self.event("stop", json!({ "accountSid": self.account_sid, "callSid": self.call_sid }))
    }

    fn event(&mut self, event: &str, content: impl std::fmt::Display) -> String {
        self.sequence += 1;
        let Self { sequence, stream_sid, .. } = self;
        format!(
            "{{\"event\":\"{event}\",\"sequenceNumber\":\"{sequence}\",\"{event}\":{content},\
             \"streamSid\":\"{stream_sid}\"}}"
        )
    }
}

/// What a program asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Order {
    /// Play this mu-law.
    Media(Vec<u8>),
    /// Return this name when the sound before it was played.
    Mark(String),
    /// Drop the sound that waits.
    Clear,
    /// End the stream after the sound that waits, and continue the callflow elsewhere.
    HandOver(HandOver),
    /// Store this text with a voicemail message.
    Transcript(String),
}

/// To whom a program hands a caller.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct HandOver {
    /// The child of the callflow's step.
    pub to: String,
    /// What the program will tell the person who answers; empty if nothing.
    pub summary: String,
}

#[derive(Deserialize)]
struct Written<'a> {
    #[serde(borrow)]
    event: Cow<'a, str>,
    #[serde(borrow)]
    media: Option<Media<'a>>,
    mark: Option<Value>,
    hand_over: Option<HandOver>,
    transcript: Option<Value>,
}

#[derive(Deserialize)]
struct Media<'a> {
    #[serde(borrow)]
    payload: Cow<'a, str>,
}

impl Order {
    /// None for anything else, which is ignored, as at Twilio.
    pub fn read(text: &str) -> Option<Self> {
        let written: Written<'_> = serde_json::from_str(text).ok()?;
        let text = |content: Option<Value>, name| Some(content?.get(name)?.as_str()?.to_owned());
        match &*written.event {
            "media" => STANDARD.decode(&*written.media?.payload).ok().map(Self::Media),
            "mark" => text(written.mark, "name").map(Self::Mark),
            "clear" => Some(Self::Clear),
            "hand_over" => Some(Self::HandOver(written.hand_over.unwrap_or_default())),
            "transcript" => text(written.transcript, "text").map(Self::Transcript),
            _ => None,
        }
    }

    /// The message that a program would send.
    pub fn write(&self, stream_sid: &str) -> String {
        let (event, content) = match self {
            Self::Media(sound) => ("media", json!({ "payload": STANDARD.encode(sound) })),
            Self::Mark(name) => ("mark", json!({ "name": name })),
            Self::Clear => ("clear", json!({})),
            Self::HandOver(HandOver { to, summary }) => {
                ("hand_over", json!({ "to": to, "summary": summary }))
            }
            Self::Transcript(text) => ("transcript", json!({ "text": text })),
        };
        json!({ "event": event, "streamSid": stream_sid, event: content }).to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CALL: &str = "0b8f3c1e-5d2a-4c7b-9e10-aa55bb66cc77";

    #[test]
    fn messages_are_those_of_twilios_reference() {
        let parameters = [("from_number".to_owned(), "\"101\"".to_owned())].into();
        let (stream, account, call) = ("1f".to_owned(), "2e".to_owned(), CALL.to_owned());
        let tracks = vec![Track::Inbound, Track::Outbound];
        let (mut writer, start) = Writer::new(&Start { stream, account, call, tracks, parameters });
        writer.media(Track::Inbound, 0, &[]);
        let media = writer.media(Track::Outbound, 20, &[0xff, 0x7f]);
        let all = [start, media, writer.key('#'), writer.mark("a\"b"), writer.stop()];
        let [start, media, key, mark, stop] = all.map(|one| one.parse::<Value>().unwrap());
        let call_sid = "CA0b8f3c1e5d2a4c7b9e10aa55bb66cc77";
        let expected = json!({
            "event": "start", "sequenceNumber": "1", "streamSid": "MZ1f",
            "start": {
                "accountSid": "AC2e", "streamSid": "MZ1f", "callSid": call_sid,
                "tracks": ["inbound", "outbound"], "customParameters": { "from_number": "\"101\"" },
                "mediaFormat": { "encoding": "audio/x-mulaw", "sampleRate": 8000, "channels": 1 },
            },
        });
        assert_eq!(start, expected);
        let expected = json!({
            "event": "media", "sequenceNumber": "3", "streamSid": "MZ1f",
            "media": { "track": "outbound", "chunk": "1", "timestamp": "20", "payload": "/38=" },
        });
        assert_eq!(media, expected);
        assert_eq!(key["dtmf"], json!({ "track": "inbound_track", "digit": "#" }));
        assert_eq!(mark["mark"]["name"], "a\"b");
        assert_eq!(stop["stop"], json!({ "accountSid": "AC2e", "callSid": call_sid }));
    }

    #[test]
    fn a_call_is_found_by_its_sid() {
        for call in [CALL, "1-17@192.0.2.1", "call"] {
            assert_eq!(call_of(&call_sid(call)).as_deref(), Some(call));
        }
    }

    #[test]
    fn orders_are_read_and_anything_else_is_ignored() {
        let hand_over = HandOver { to: "sales".into(), summary: "Grüße".into() };
        for order in [
            Order::Media(vec![0xff; 3]),
            Order::Mark("1".into()),
            Order::Clear,
            Order::HandOver(hand_over),
            Order::Transcript("Hello".into()),
        ] {
            assert_eq!(Order::read(&order.write("MZ1")), Some(order));
        }
        // PHP escapes slashes.
        let escaped = r#"{"event":"media","media":{"payload":"\/w==","track":"outbound"}}"#;
        assert_eq!(Order::read(escaped), Some(Order::Media(vec![0xff])));
        for text in ["", "[]", r#"{"event":"media"}"#, r#"{"label":"rtvi-ai"}"#] {
            assert_eq!(Order::read(text), None, "{text}");
        }
    }
}
