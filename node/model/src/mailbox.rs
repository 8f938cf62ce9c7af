//! Voicemail boxes.

use crate::settings::timezone;
use crate::{Entries, Fields, List, view, words};

/// A voicemail box.
#[derive(Clone, Copy, Debug)]
pub struct Mailbox<'a> {
    /// The document's ID.
    pub id: &'a str,
    /// The document.
    pub fields: &'a Fields,
}

impl<'a> Mailbox<'a> {
    /// Views a document.
    pub fn new(id: &'a str, fields: &'a Fields) -> Self {
        Self { id, fields }
    }

    /// Its time zone, or else the account's.
    pub fn timezone(self, of_account: &'a str) -> &'a str {
        timezone(self.fields).unwrap_or(of_account)
    }

    /// Its owner and its members, who get MWI and can listen.
    pub fn listener_ids(self) -> impl Iterator<Item = &'a str> {
        self.owner_id().into_iter().chain(self.member_ids())
    }

    /// Whether a user is its owner or a member.
    pub fn is_open_to(self, user: &str) -> bool {
        self.listener_ids().any(|id| id == user)
    }

    /// How many new and saved messages it holds. The default is Kazoo's.
    pub fn messages_max(self) -> u64 {
        self.capacity().filter(|most| *most > 0).unwrap_or(100)
    }

    /// The media ID of a greeting; empty if it has not been recorded.
    pub fn greeting_id(self, which: Greeting) -> &'a str {
        self.greetings().get(which.word()).unwrap_or_default()
    }
}

view! {
    impl Mailbox {
        /// Its name.
        name: &'a str = "name";
        /// Its number.
        number: &'a str = "mailbox";
        /// The user that it belongs to.
        owner_id: Option<&'a str> = "owner_id";
        /// The other users who share it.
        member_ids: List<'a, &'a str> = "members";
        /// The extension that 0 reaches during the greeting, instead of the account's.
        operator_number: Option<&'a str> = "operator_number";
        /// The PIN, once it is unsealed.
        pin: Option<&'a str> = "pin";
        /// Whether the owner's phones need the PIN too.
        requires_pin: bool = "require_pin";
        /// Whether the owner's phones open it directly.
        recognizes_owner: bool = "check_if_owner" or true;
        /// How many wrong PINs were entered in a row.
        wrong_pins: u64 = "wrong_pins";
        /// Until when it accepts no PIN, in Unix seconds.
        locked_until: u64 = "locked_until";
        /// How many messages it holds, if it has its own limit.
        capacity: Option<u64> = "max_message_count";
        /// The media IDs of its greetings.
        greetings: Entries<'a, &'a str> = "media";
        /// Whether callers hear no greeting.
        skips_greeting: bool = "skip_greeting";
        /// Whether they hear no instructions.
        skips_instructions: bool = "skip_instructions";
        /// Whether a message is deleted once it is emailed.
        deletes_after_email: bool = "delete_after_notify";
        /// Who gets messages by email, besides the owner.
        emails: List<'a, &'a str> = "notify_email_addresses";
        /// Why the last email failed.
        email_problem: Option<&'a str> = "email_problem";
        /// Whether its messages are transcribed; none if the speech service decides.
        transcribes: Option<bool> = "transcribe";
        /// A WebSocket or an OpenAI-compatible service that does so instead.
        transcription_url: Option<&'a str> = "transcription_url";
    }
}

words! {
    /// What a mailbox's owner can record.
    pub enum Greeting {
        Unavailable = "unavailable",
        Busy = "busy",
        Temporary = "temporary_unavailable",
        Name = "name",
    }
}
