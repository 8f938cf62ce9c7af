//! What became of a call, for lists and reports.

use serde::Serialize;

use super::call::Call;
use crate::records::{EventKind, Record};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// Two people talked, or somebody took an application's call.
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
        let has_waited =
            self.legs[1..].iter().any(|leg| self.is_awaited(leg)) || self.has_waited_since(0);
        let has_left = self.recipient().is_some_and(|it| it.hung_up_by == "callee");
        if self.is_connected() || self.has_only_application() {
            Outcome::Answered
        } else if self.has_event(EventKind::Voicemail) {
            Outcome::Voicemail
        } else if self.is_served() || caller.answered_at_ms.is_some() && !has_waited {
            Outcome::SelfService
        } else if caller.hung_up_by == "caller" || has_left || caller.disposition == "canceled" {
            Outcome::Abandoned
        } else {
            Outcome::Failed
        }
    }

    /// Whether an application's call was answered, and not passed on to anybody who could miss it.
    fn has_only_application(&self) -> bool {
        self.application().is_some_and(|it| it.answered_at_ms.is_some())
            && !self.has_waited_since(0)
    }

    /// Whether this leg's party talked to somebody, to a voice agent, or to an application.
    pub fn has_talked(&self, leg: &Record) -> bool {
        let recipient = self.application().and(self.recipient());
        self.segments_of(leg).next().is_some() || recipient.is_some_and(|it| it.uuid == leg.uuid)
    }

    /// How long people talked. A consultation does not count twice: the caller holds meanwhile.
    /// An application's call counts from its answer, unless the office has missed it.
    pub fn talk_ms(&self) -> u64 {
        let recipient = self.application().and(self.recipient()).filter(|_| !self.is_missed());
        let (mut total_ms, mut until_ms) = recipient.map_or((0, 0), |it| {
            (it.ended_at_ms.saturating_sub(it.answered_at_ms.unwrap_or_default()), it.ended_at_ms)
        });
        for segment in self.conversations() {
            total_ms += segment.ended_at_ms.saturating_sub(segment.started_at_ms.max(until_ms));
            until_ms = until_ms.max(segment.ended_at_ms);
        }
        total_ms
    }
}
