//! How far a call has come, in Twilio's words.

use fipple_model::words;

words! {
    /// The state of a call, or the outcome of a dial.
    pub enum Status {
        Initiated = "initiated",
        Ringing = "ringing",
        InProgress = "in-progress",
        Completed = "completed",
        Busy = "busy",
        NoAnswer = "no-answer",
        Canceled = "canceled",
        Failed = "failed",
    }
}

impl Status {
    /// That of a call that has ended with this hangup cause.
    pub fn at_end(was_answered: bool, cause: &str) -> Self {
        match cause {
            _ if was_answered => Self::Completed,
            "USER_BUSY" | "CALL_REJECTED" => Self::Busy,
            "NO_ANSWER"
            | "NO_USER_RESPONSE"
            | "ALLOTTED_TIMEOUT"
            | "SUBSCRIBER_ABSENT"
            | "USER_NOT_REGISTERED" => Self::NoAnswer,
            "ORIGINATOR_CANCEL" => Self::Canceled,
            _ => Self::Failed,
        }
    }
}
