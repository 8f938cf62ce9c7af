//! How the settings of a router's switch differ from a server's.

use serde_json::{Map, Value, json};

use super::settings::{Invalid, Settings, SipCapture};

/// Twenty calls. Each leg takes about half a megabyte, and many routers have 128 MB.
const SESSIONS_MAX: u32 = 40;

/// Adapts the settings that a new switch has inherited.
pub(super) fn adapt(changes: &mut Map<String, Value>) {
    let mut codecs = Settings::salvage(changes.clone()).codecs;
    // Most routers lack the floating point unit that it needs.
    codecs.retain(|codec| codec != "OPUS");
    changes.insert("codecs".into(), json!(codecs));
    changes.insert("max_sessions".into(), SESSIONS_MAX.into());
    changes.insert("call_recovery".into(), "off".into());
    changes.insert("sip_capture".into(), "off".into());
}

/// Refuses `changes` that turn on what the router build lacks. `new` is their result.
pub(super) fn check_change(changes: &Map<String, Value>, new: &Settings) -> Result<(), Invalid> {
    let lacking =
        [("call_recovery", new.call_recovery), ("sip_capture", new.sip_capture != SipCapture::Off)];
    match lacking.into_iter().find(|(field, is_on)| *is_on && changes.contains_key(*field)) {
        Some((field, _)) => {
            Err(Invalid { field: field.into(), why: "a router lacks this: leave it off".into() })
        }
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fields(value: &Value) -> Map<String, Value> {
        value.as_object().unwrap().clone()
    }

    #[test]
    fn a_router_starts_without_what_it_lacks_and_cannot_turn_that_on() {
        let mut first = fields(&json!({ "codecs": ["OPUS", "PCMA"], "sip_capture": "on" }));
        adapt(&mut first);
        let settings = Settings::default().with(&first).unwrap();
        assert_eq!(settings.codecs, ["PCMA"]);
        let check = |changes: Value| {
            let changes = fields(&changes);
            check_change(&changes, &settings.with(&changes).unwrap()).map_err(|wrong| wrong.field)
        };
        assert_eq!(check(json!({ "call_recovery": "off", "sip_port": 5070 })), Ok(()));
        assert_eq!(check(json!({ "call_recovery": "default" })), Err("call_recovery".into()));
        assert_eq!(check(json!({ "sip_capture": "auto" })), Err("sip_capture".into()));
    }
}
