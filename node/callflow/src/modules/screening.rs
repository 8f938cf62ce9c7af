//! Steps that a called party runs after answering, while the caller still hears ringback.
//!
//! They are children of a `dial`. `fipple_screening.lua` runs them on the leg, and bridges it when
//! they are over. A `hangup` among them declines the call.

use fipple_protocol::{Inert, inert};

use crate::engine::{Cursor, Facts, Stored, states};

/// The cause with which a party declines. The dial counts as unanswered, and tries no other trunk.
pub(super) const DECLINED: &str = "NO_ANSWER";

/// In a dial string, it asks for screening, and has the caller ID.
const WANTED: &str = "fipple_screens";

/// On a leg that is being screened: `PARENT FROM TO`.
const PARTIES: &str = "fipple_screened";

const BRANCH: &str = "screening_";

states! {
    /// A state of `dial`.
    pub(super) enum State {
        /// A leg that it has dialed begins here.
        Screening = "screening",
    }
}

/// The child of a `dial` with the steps for the number at this index of its `to`.
pub fn screening_branch(index: usize) -> String {
    format!("{BRANCH}{index}")
}

pub(super) fn is_branch(name: &str) -> bool {
    name.strip_prefix(BRANCH).is_some_and(|index| index.parse::<usize>().is_ok())
}

/// Where a leg begins whose caller is at this cursor.
pub fn screening_cursor(caller: Cursor) -> Cursor {
    Cursor { memory: State::Screening.stored(), ..caller }
}

/// The variable for all legs of a dial string.
pub(super) fn variable(caller_id: &str) -> Inert {
    let caller_id = Inert::number(caller_id);
    inert!("{}={}", WANTED, if caller_id.is_empty() { "anonymous".into() } else { caller_id })
}

/// A leg that is being screened.
pub(crate) struct Screened<'a> {
    /// The call that has dialed it.
    pub(crate) parent: &'a str,
    pub(crate) from: &'a str,
    pub(crate) to: &'a str,
}

impl<'a> Screened<'a> {
    /// None for any other leg.
    pub(crate) fn of(facts: &'a Facts) -> Option<Self> {
        let (parent, numbers) = facts.variable(PARTIES).split_once(' ')?;
        let (from, to) = numbers.split_once(' ')?;
        Some(Self { parent, from, to })
    }
}
