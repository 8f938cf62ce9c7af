//! The participants of conferences, and what can be done to them.

use serde::{Deserialize, Serialize};

/// A caller in a conference
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(extend("required" = [])))]
pub struct Participant<'a> {
    /// The UUID of their channel
    pub participant_id: &'a str,
    /// Their name.
    pub caller_id_name: String,
    /// Their number.
    pub caller_id_number: &'a str,
    /// Whether they joined as a moderator.
    pub is_moderator: bool,
    /// False while deaf.
    pub hear: bool,
    /// False while muted
    pub speak: bool,
    /// Whether they are talking now.
    pub talking: bool,
    /// Seconds since they joined
    pub duration_s: u64,
}

/// A command for participants.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ParticipantAction {
    /// What to do.
    pub action: ParticipantCommand,
}

/// What can be done to participants.
#[derive(Clone, Copy, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(inline))]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "the names say it all")]
pub enum ParticipantCommand {
    Mute,
    Unmute,
    Deaf,
    Undeaf,
    Kick,
}

/// A command for a conference.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ConferenceAction {
    /// What to do.
    pub action: ConferenceCommand,
}

/// What can be done to a conference.
#[derive(Clone, Copy, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(inline))]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "the names say it all")]
pub enum ConferenceCommand {
    Lock,
    Unlock,
}

#[cfg(test)]
fipple_schemas::generate!(
    "conferences",
    writes: [Participant<'_>],
    reads: [ParticipantAction, ConferenceAction],
);
