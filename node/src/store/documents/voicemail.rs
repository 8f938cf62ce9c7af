//! The document of a voicemail message.

use std::sync::Arc;

use fipple_crdt::Entry;
use fipple_model::Message;
use serde::Serialize;

use super::Documents;
use super::schema::MAILBOX_INDEX;
use crate::Error;

impl Documents {
    /// The messages in a mailbox, in all folders.
    pub(crate) async fn messages_in(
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
pub(crate) struct NewMessage<'a> {
    pub(crate) mailbox_id: &'a str,
    pub(crate) folder: &'a str,
    /// In seconds since the year 0, as in Kazoo.
    pub(crate) timestamp: u64,
    pub(crate) caller_name: &'a str,
    pub(crate) caller_number: &'a str,
    pub(crate) call: &'a str,
    pub(crate) switch: &'a str,
    /// The switch that has the recording at `path`. `sounds` replaces both fields with `sound`.
    pub(crate) uncollected: &'a str,
    pub(crate) path: &'a str,
    /// What still has to be sent. `outbox` removes it.
    pub(crate) notify: Notification,
}

/// How the owner of a mailbox learns of a message, besides the lamp.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Notification {
    Email,
}
