//! What became of a call, for lists and reports.

use serde::Serialize;

use super::call::Call;
use crate::records::{EventKind, Record};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// Two people talked.
    Answered,
    /// A menu, a feature code, a conference, a fax or a voice agent took it.
    SelfService,
    Voicemail,
    /// The caller hung up while waiting.
    Abandoned,
    /// It was refused, or rang out.
    Failed,
}

impl Call {
    pub fn outcome(&self) -> Outcome {
        let caller = self.first();
        let has_waited = self.legs.len() > 1 || self.has_waited_since(0);
        if self.is_connected() {
            Outcome::Answered
        } else if self.has_event(EventKind::Voicemail) {
            Outcome::Voicemail
        } else if self.is_served() || caller.answered_at_ms.is_some() && !has_waited {
            Outcome::SelfService
        } else if caller.hung_up_by == "caller" || caller.disposition == "canceled" {
            Outcome::Abandoned
        } else {
            Outcome::Failed
        }
    }

    /// Whether this leg's party talked to somebody, or to a voice agent.
    pub fn has_talked(&self, leg: &Record) -> bool {
        self.segments_of(leg).next().is_some()
    }

    /// How long people talked. A consultation does not count twice: the caller holds meanwhile.
    pub fn talk_ms(&self) -> u64 {
        let (mut total_ms, mut until_ms) = (0, 0);
        for segment in self.conversations() {
            total_ms += segment.ended_at_ms.saturating_sub(segment.started_at_ms.max(until_ms));
            until_ms = until_ms.max(segment.ended_at_ms);
        }
        total_ms
    }
}
