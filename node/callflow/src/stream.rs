//! The settings of a stream, in callflows, REST and mailboxes alike.

use fipple_model::view;
use fipple_protocol::{Inert, inert};
use serde_json::Value;

use crate::InvalidField;
use crate::engine::Fields;
use crate::text::is_plain;

/// The script that connects calls with programs.
pub const STREAM_SCRIPT: &str = "fipple_stream.lua";

/// The longest URL, and the most that all parameters can have as JSON, in bytes. They travel in a
/// step, in a variable of the call and in an INVITE.
pub(crate) const URL_MAX_BYTES: usize = 500;
const PARAMETERS_MAX_BYTES: usize = 1_000;

/// What a listener can hear.
pub(crate) const TRACKS: [&str; 3] = ["both", "inbound", "outbound"];

view! {
    /// Where a stream goes.
    pub(crate) struct StreamSettings {
        url: &'a str = "url";
        api_key_id: &'a str = "api_key_id";
        track: &'a str = "track" or "both";
        parameters: Option<&'a Value> = "parameters";
        reconnects: bool = "reconnect";
    }
}

/// Whether a node can open a WebSocket to this URL.
pub fn is_stream_url(url: &str) -> bool {
    let rest = url.strip_prefix("wss://").or_else(|| url.strip_prefix("ws://"));
    let server = rest.and_then(|rest| rest.split(['/', '?']).next());
    url.len() <= URL_MAX_BYTES
        && url.bytes().all(|byte| byte.is_ascii_graphic() && !b"\"#<>`".contains(&byte))
        && server.is_some_and(|server| is_plain(server, "-._:[]"))
}

/// What a ticket has to say about a stream with these settings, for a call between these numbers. A
/// program that only listens has a `track`.
///
/// # Errors
/// If a setting is wrong.
pub fn stream_wish(
    settings: &Fields,
    listens: bool,
    (from, to): (&str, &str),
) -> Result<Fields, InvalidField> {
    let wrong = |field, problem: &str| Err(InvalidField { field, problem: problem.to_owned() });
    let settings = StreamSettings(settings);
    if !is_stream_url(settings.url()) {
        let problem = "must be a URL such as wss://agent.example/calls, of up to 500 characters \
                       and without a password";
        return wrong("url", problem);
    }
    let mut parameters = match settings.parameters() {
        None => Fields::new(),
        Some(all @ Value::Object(each))
            if each.values().all(Value::is_string)
                && all.to_string().len() <= PARAMETERS_MAX_BYTES =>
        {
            each.clone()
        }
        _ => return wrong("parameters", "must be an object with texts, of up to 1,000 bytes"),
    };
    let (key, track) = (settings.api_key_id(), settings.track());
    if key.len() > 64 {
        return wrong("api_key_id", "must be the ID of an API key");
    } else if !TRACKS.contains(&track) {
        return wrong("track", "must be both, inbound or outbound");
    }
    // pipecat shows these to its bots. The application may have its own.
    for (name, number) in [("from_number", from), ("to_number", to)] {
        parameters.entry(name).or_insert_with(|| String::from_iter(number.chars().take(64)).into());
    }
    let mut wish = Fields::new();
    wish.insert("url".to_owned(), settings.url().into());
    wish.insert("parameters".to_owned(), parameters.into());
    wish.insert("api_key_id".to_owned(), key.into());
    if settings.reconnects() {
        wish.insert("reconnect".to_owned(), true.into());
    }
    if listens {
        wish.insert("track".to_owned(), track.into());
    }
    Ok(wish)
}

/// The argument of `lua` that lets a program listen. The same URL and track are the same listener.
pub fn listen_argument(ticket: &str, wish: &Fields) -> Inert {
    let track = StreamSettings(wish).track();
    let bytes = StreamSettings(wish).url().bytes().chain(track.bytes());
    let name =
        bytes.fold(0_u64, |hash, byte| hash.wrapping_mul(1_099_511_628_211) ^ u64::from(byte));
    inert!("{} listen {} {} {}", STREAM_SCRIPT, ticket, Inert::hex(name.to_be_bytes()), track)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn wish(settings: Value) -> Result<Fields, &'static str> {
        stream_wish(settings.as_object().unwrap(), true, ("101", "200")).map_err(|it| it.field)
    }

    #[test]
    fn a_wrong_setting_is_named() {
        for url in ["", "https://a.example", "ws://", "ws://ann:secret@a.example", "ws://a/b c"] {
            assert_eq!(wish(json!({ "url": url })), Err("url"), "{url}");
        }
        for (name, value) in [
            ("parameters", json!({ "count": 1 })),
            ("parameters", json!({ "long": "x".repeat(1_000) })),
            ("parameters", json!("text")),
            ("track", json!("both_tracks")),
        ] {
            assert_eq!(wish(json!({ "url": "ws://[::1]:80?a=b", name: value })), Err(name));
        }
    }

    #[test]
    fn listeners_differ_by_url_and_track() {
        let argument = |url: &str, track: &str| {
            listen_argument("T", &wish(json!({ "url": url, "track": track })).unwrap())
        };
        assert_eq!(argument("ws://a", ""), argument("ws://a", "both"));
        assert_ne!(argument("ws://a", "both"), argument("ws://b", "both"));
    }
}
