//! The empty twin of `simulated.rs`.

use std::collections::BTreeSet;

use fipple_crdt::Write;
use fipple_protocol::call::Place;
use fipple_protocol::peer::{CallEvent, CallSnapshot, Refusal, Response};
use serde_json::{Map, Value};

use super::Bugs;
use crate::Error;
use crate::attached::reach::OwnerReach;
use crate::attached::switch::Switch;
use crate::documents::Documents;
use crate::events::Events;
use crate::log::Log;
use crate::net::Host;
use crate::switch::attachment::Attachment;
#[cfg(feature = "webhooks")]
use crate::{log::Progress, outbox::Outbox};

pub(crate) fn hurry<Takeover>(_: Bugs, takeover: Takeover) -> Takeover {
    takeover
}

pub(crate) fn believed(_: Bugs, reach: &OwnerReach) -> &OwnerReach {
    reach
}

pub(crate) async fn raise_late(
    _: &Switch,
    _: &Attachment,
    _: &BTreeSet<String>,
) -> Result<(), Refusal> {
    Ok(())
}

pub(crate) fn stored_messages(_: &Host, messages: Vec<Write>) -> Vec<Write> {
    messages
}

pub(crate) async fn written(
    _: &Host,
    _: &Documents,
    _: (&str, &str),
    fields: Map<String, Value>,
) -> Result<Map<String, Value>, Error> {
    Ok(fields)
}

#[cfg(feature = "webhooks")]
pub(crate) fn progress(_: &Outbox, progress: Option<Progress>) -> Option<Progress> {
    progress
}

pub(crate) struct CallBugs;

impl CallBugs {
    pub(crate) fn new(_: Bugs) -> Self {
        Self
    }

    pub(crate) fn take(&self, _: &CallSnapshot, _: impl FnOnce() -> bool) {}

    pub(crate) fn place(&self, _: &str, place: Option<Place>) -> Option<Place> {
        place
    }

    pub(crate) fn ignores_event(&self, _: &CallEvent) -> bool {
        false
    }

    pub(crate) fn ignores_response(&self, _: &Response) -> bool {
        false
    }
}

/// Shows nothing.
pub struct Inspector;

impl Inspector {
    pub(crate) fn new(_: &Events, _: &Log) -> Self {
        Self
    }
}
