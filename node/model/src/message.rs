//! Voicemail messages.

use serde_json::Value;

use crate::{Fields, view, words};

view! {
    /// A voicemail message. [`crate::Audio`] finds its recording.
    pub struct Message {
        /// The mailbox that holds it.
        mailbox_id: &'a str = "mailbox_id";
        /// A message without a known folder is new, so that somebody listens to it.
        folder: Folder = "folder" or Folder::New;
        /// When it was left, in Gregorian seconds.
        timestamp: u64 = "timestamp";
        /// The caller ID name.
        caller_name: &'a str = "caller_name";
        /// The caller ID number.
        caller_number: &'a str = "caller_number";
        /// The call that left it.
        call_id: &'a str = "call";
        /// The list and the call in which it was last played.
        heard: &'a str = "heard";
        /// The file with the introduction of a forwarded message.
        introduction: &'a str = "introduction";
        /// The result of transcribing it, even a failure; none before the attempt.
        transcription: Option<&'a Value> = "transcription";
        /// Why the last attempt has failed.
        transcription_problem: &'a str = "transcription.problem";
        /// Whether there will be another attempt.
        awaits_transcript: bool = "transcription.retrying";
        /// Whether the last attempt has failed because the account's allowance was used up.
        is_over_allowance: bool = "transcription.over_allowance";
        /// The transcribed text.
        transcript: &'a str = "transcription.text";
    }
}

impl Message<'_> {
    /// Whether it is a message in this mailbox. Another type of document is none, whatever its
    /// owner has written into it.
    pub fn is_in(self, mailbox: &str) -> bool {
        crate::Document(self.0).is_a("message") && self.mailbox_id() == mailbox
    }
}

words! {
    /// Where a message is in its mailbox.
    pub enum Folder {
        New = "new",
        Saved = "saved",
        Deleted = "deleted",
    }
}

impl Folder {
    /// The patch that moves a message here.
    pub fn patch(self) -> Fields {
        Fields::from_iter([("folder".to_owned(), self.word().into())])
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_message_is_new_unless_it_was_moved_to_a_known_folder() {
        assert_eq!(Message(&Folder::Saved.patch()).folder(), Folder::Saved);
        for message in [json!({}), json!({ "folder": "urgent" }), json!({ "folder": 7 })] {
            assert_eq!(Message::of(&message).folder(), Folder::New, "{message}");
        }
    }
}
