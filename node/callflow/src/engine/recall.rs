//! Returns a caller whose transfer has failed to the phone that made it.

use fipple_model::view;
use serde_json::{Value, json};

use super::{Fields, Turn, Wanted};

/// How long the transferor's phone rings, in seconds.
const RING_S: u64 = 30;

/// The `id` of the pause with which a recall begins. Timelines know it by that.
pub const RECALL_STEP: &str = "recall";

view! {
    struct Settings {
        is_recall: bool = "recall";
    }
}

/// The device to which the caller would return. None if that has been tried.
pub(crate) fn transferor<'a>(turn: &Turn<'a>) -> Option<&'a str> {
    let facts = turn.facts;
    let device =
        facts.actor.as_deref().filter(|_| facts.is_answered && facts.actor != facts.device)?;
    let has_returned = turn.program.nodes.iter().any(|step| Settings(&step.data).is_recall());
    (!has_returned).then_some(device)
}

/// The steps that ring the transferor, and then lead to their mailbox.
pub(super) fn steps(turn: &Turn<'_>) -> Option<Fields> {
    let device = transferor(turn)?;
    let mut ring =
        json!({ "module": "device", "data": { "id": device, "timeout": RING_S, "recall": true } });
    if let Some(user) = turn.device(device)?.user_id()
        && let Some((mailbox, _)) = turn.look(Wanted::MailboxesOf(user.to_owned())).first()
    {
        ring["children"] = json!({ "_": { "module": "voicemail", "data": { "id": mailbox } } });
    }
    // A phone with one line is busy until it has ended its own leg.
    let pause = json!({ "duration": 1, "id": RECALL_STEP });
    match json!({ "module": "sleep", "data": pause, "children": { "_": ring } }) {
        Value::Object(first) => Some(first),
        _ => None,
    }
}
