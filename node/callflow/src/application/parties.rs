//! Who calls whom, as applications are told.

use crate::carriers::meant;
use crate::engine::Turn;
use crate::modules::Screened;

/// The two ends of a call.
pub(crate) struct Parties<'a> {
    /// `inbound`; `outbound` if an application has placed it; `dialed` for the leg of a `dial`.
    pub(crate) direction: &'static str,
    pub(crate) from: String,
    pub(crate) to: &'a str,
    /// The call that has dialed this leg; empty if none has.
    pub(crate) parent: &'a str,
}

impl<'a> Parties<'a> {
    /// An outside caller's number is in E.164 if `normalizes`, and otherwise as it has arrived.
    pub(crate) fn of(turn: &Turn<'a>, normalizes: bool) -> Self {
        let facts = turn.facts;
        if let Some(Screened { parent, from, to }) = Screened::of(facts) {
            return Self { direction: "dialed", from: from.to_owned(), to, parent };
        }
        if let Some((from, to)) = facts.placed() {
            return Self { direction: "outbound", from: from.to_owned(), to, parent: "" };
        }
        let from = match normalizes {
            true => meant(turn, &facts.caller_number),
            false => facts.caller_as_received().to_owned(),
        };
        Self { direction: "inbound", from, to: &turn.route.number, parent: "" }
    }

    pub(crate) fn is_inbound(&self) -> bool {
        self.direction == "inbound"
    }
}
