//! Inbound and outbound faxes.

use crate::{CallDirection, List, view, words};

view! {
    /// A fax. Its pages are stored like a recording: see [`crate::Audio`].
    pub struct Fax {
        /// Whether the account received or sends it.
        direction: CallDirection = "direction" or CallDirection::Outbound;
        /// None if this release does not know the status.
        status: Option<FaxStatus> = "status";
        /// Why the last attempt failed.
        error: &'a str = "error";
        /// The sender's number.
        from_number: &'a str = "from_number";
        /// The sender's name.
        from_name: &'a str = "from_name";
        /// The recipient's number.
        to_number: &'a str = "to_number";
        /// The page count.
        pages: u64 = "pages";
        /// When it was received or submitted, in Gregorian seconds.
        timestamp: u64 = "timestamp";
        /// The user who gets it by email.
        owner_id: &'a str = "owner_id";
        /// Further recipients of that email.
        emails: List<'a, &'a str> = "emails";
        /// How many attempts have started.
        attempts: u64 = "attempts";
        /// How many attempts may follow the first.
        retries: u64 = "retries";
        /// When the next attempt is due, in Unix milliseconds.
        next_attempt_ms: u64 = "next_attempt_ms";
        /// The switch of the latest attempt.
        switch: &'a str = "switch";
    }
}

words! {
    /// How far a fax has got.
    pub enum FaxStatus {
        Pending = "pending",
        Processing = "processing",
        Completed = "completed",
        Failed = "failed",
    }
}

impl Fax<'_> {
    /// Whether it is waiting for an attempt.
    pub fn is_pending(self) -> bool {
        self.status() == Some(FaxStatus::Pending)
    }

    /// The folder in which Kazoo would list it.
    pub fn folder(self) -> &'static str {
        match (self.direction(), self.status()) {
            (CallDirection::Inbound, _) => "inbox",
            (_, Some(FaxStatus::Pending | FaxStatus::Processing)) => "outgoing",
            _ => "outbox",
        }
    }
}
