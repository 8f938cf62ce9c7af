//! Voicemail, faxes and text messages.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// A voicemail message
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(extend("required" = [])))]
#[cfg_attr(test, schemars(rename = "Message"))]
pub struct VoicemailMessage {
    /// The message's ID.
    pub media_id: String,
    /// Its text, if it was transcribed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(extend("type" = "object")))]
    pub transcription: Option<Value>,
    /// Where it is.
    #[cfg_attr(test, schemars(with = "VoicemailFolder"))]
    pub folder: &'static str,
    /// Seconds since the year 0
    pub timestamp: u64,
    /// The caller's name.
    pub caller_id_name: String,
    /// The caller's number.
    pub caller_id_number: String,
    /// The call that left it.
    pub call_id: String,
    /// The caller's number at the account's realm.
    pub from: String,
    /// The mailbox's number at the account's realm.
    pub to: String,
    /// In milliseconds
    pub length: u64,
}

/// The messages in each mailbox, by its ID
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MailboxMessages(
    #[cfg_attr(test, schemars(with = "std::collections::BTreeMap<String, Vec<VoicemailMessage>>"))]
    pub Map<String, Value>,
);

/// A folder of a mailbox.
#[derive(Clone, Copy, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(inline))]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the names say it all")]
pub enum VoicemailFolder {
    New,
    Saved,
    Deleted,
}

/// Moves a voicemail message.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FolderChange {
    /// Where it goes.
    pub folder: VoicemailFolder,
}

/// Moves several voicemail messages.
#[derive(Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("required" = ["messages"])))]
#[serde(default)]
pub struct MessagesToFile {
    /// Their IDs.
    #[cfg_attr(test, schemars(with = "IdsSchema"))]
    pub messages: Vec<String>,
    /// Where they go. `DELETE` needs none.
    pub folder: Option<VoicemailFolder>,
}

/// Which messages were moved.
#[derive(Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(extend("required" = [])))]
pub struct FiledMessages {
    /// Their IDs.
    #[cfg_attr(test, schemars(with = "IdsSchema"))]
    pub succeeded: Vec<String>,
    /// For each of the others, its ID with the reason.
    pub failed: Vec<Map<String, Value>>,
}

/// A fax. See docs/office/fax.md
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(extend("required" = [])))]
pub struct Fax {
    /// Its ID.
    pub id: String,
    /// `inbox`, `outbox` or `outgoing`.
    pub folder: &'static str,
    /// When it was received or submitted, in Gregorian seconds.
    pub created: u64,
    /// `pending`, `processing`, `completed` or `failed`.
    #[cfg_attr(test, schemars(with = "Option<String>", extend("x-nullable" = true)))]
    pub status: Value,
    /// Why the last attempt failed.
    #[cfg_attr(test, schemars(with = "Option<String>", extend("x-nullable" = true)))]
    pub error: Value,
    /// The page count.
    #[cfg_attr(test, schemars(with = "Option<u64>", extend("x-nullable" = true)))]
    pub pages: Value,
    /// How many attempts have started.
    #[cfg_attr(test, schemars(with = "Option<u64>", extend("x-nullable" = true)))]
    pub attempts: Value,
    /// How many attempts may follow the first.
    #[cfg_attr(test, schemars(with = "Option<u64>", extend("x-nullable" = true)))]
    pub retries: Value,
    /// The user who gets it by email.
    #[cfg_attr(test, schemars(with = "Option<String>", extend("x-nullable" = true)))]
    pub owner_id: Value,
    /// The sender's number.
    #[cfg_attr(test, schemars(with = "Option<String>", extend("x-nullable" = true)))]
    pub from_number: Value,
    /// The sender's name.
    #[cfg_attr(test, schemars(with = "Option<String>", extend("x-nullable" = true)))]
    pub from_name: Value,
    /// The recipient's number.
    #[cfg_attr(test, schemars(with = "Option<String>", extend("x-nullable" = true)))]
    pub to_number: Value,
    /// Why its email could not be sent.
    #[cfg_attr(test, schemars(with = "Option<String>", extend("x-nullable" = true)))]
    pub email_problem: Value,
}

/// A text message to send.
#[derive(Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("required" = ["to", "body"])))]
#[serde(default)]
pub struct NewSms {
    /// A phone number of the account
    pub from: String,
    /// An extension or a public number
    pub to: String,
    /// The text.
    pub body: String,
}

#[cfg(test)]
fipple_schemas::elsewhere!(IdsSchema = "Ids");

#[cfg(test)]
fipple_schemas::generate!(
    "messages",
    writes: [VoicemailMessage, MailboxMessages, FiledMessages, Fax],
    reads: [FolderChange, MessagesToFile, NewSms],
);
