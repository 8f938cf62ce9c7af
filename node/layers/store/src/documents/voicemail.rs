//! The document of a voicemail message.

use std::sync::Arc;

use fipple_base::Error;
use fipple_crdt::Entry;
use fipple_model::Message;
use serde::Serialize;

use super::Documents;
use super::schema::MAILBOX_INDEX;

impl Documents {
    /// The messages in a mailbox, in all folders.
    pub async fn messages_in(
        &self,
        database: &str,
        mailbox: &str,
    ) -> Result<Vec<Arc<Entry>>, Error> {
        let mut found = self.find_all(database, MAILBOX_INDEX, mailbox).await?;
        found.retain(|entry| Message(&entry.fields()).is_in(mailbox));
        Ok(found)
    }
}

/// A message that a caller has just left.
#[derive(Debug, Serialize)]
#[serde(tag = "pvt_type", rename = "message")]
pub struct NewMessage<'a> {
    pub mailbox_id: &'a str,
    pub folder: &'a str,
    /// In seconds since the year 0, as in Kazoo.
    pub timestamp: u64,
    pub caller_name: &'a str,
    pub caller_number: &'a str,
    pub call: &'a str,
    pub switch: &'a str,
    /// The switch that has the recording at `path`. `sounds` replaces both fields with `sound`.
    pub uncollected: &'a str,
    pub path: &'a str,
    /// What still has to be sent. `outbox` removes it.
    pub notify: Notification,
}

/// How the owner of a mailbox learns of a message, besides the lamp.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Notification {
    Email,
}
