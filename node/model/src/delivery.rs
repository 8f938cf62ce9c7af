//! Emails and webhook events on their way out.

use crate::{HookEvent, List, view};

view! {
    /// A document that asks for something to be sent.
    pub struct SendRequest {
        /// What is still to be sent, such as `email`; empty once it is queued.
        pending: &'a str = "notify";
        /// Since when, in Gregorian seconds.
        timestamp: u64 = "timestamp";
        /// Releases without a log write a document for each webhook event.
        event: Option<HookEvent<'a>> = "event";
        /// The webhook that gets that event.
        webhook_id: Option<&'a str> = "webhook_id";
    }

    /// A webhook event in the log's queue.
    pub struct QueuedEvent {
        /// What is sent.
        event: Option<HookEvent<'a>> = "event";
        /// Events of one group are delivered in order.
        group: Option<&'a str> = "group";
        /// The only webhook that gets it; none for all subscribers.
        webhook_id: Option<&'a str> = "only";
    }

    /// An email in the log's queue.
    pub struct QueuedEmail {
        /// The voicemail, fax or password reset that it is about. Empty if it has its own text.
        document_id: &'a str = "document";
        /// On a retry, the recipients who have not received it yet.
        remaining: Option<List<'a, &'a str>> = "only";
        /// The recipient of its own text.
        recipient: &'a str = "to";
        /// Its own subject.
        subject: &'a str = "subject";
        /// Its own text.
        text: &'a str = "text";
    }

    /// A failed delivery in the log.
    pub struct FailedDelivery {
        /// The webhook's ID, or the name of the email queue.
        receiver: Option<&'a str> = "receiver";
        /// The event's hook.
        hook: Option<&'a str> = "hook_event";
        /// The event's ID.
        event_id: &'a str = "event_id";
        /// What went wrong.
        reason: &'a str = "reason";
        /// The HTTP status, or 0 if there was no response. Older nodes store none.
        status: Option<u64> = "status";
        /// Whether this was the last attempt.
        is_given_up: bool = "given_up";
    }
}
