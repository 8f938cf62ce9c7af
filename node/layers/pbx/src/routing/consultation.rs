//! An attended transfer to a menu, a queue or any other step that talks to nobody yet. FreeSWITCH
//! would have the caller dial the consultation's number anew.
//!
//! `fipple_arrival.lua` gives the caller the consultation's last finished step. From there any node
//! decides the step that was running, as it does after a takeover.

use fipple_base::{Error, boxed};
use fipple_callflow::engine::{Cursor, Decision, Outcome, Then};
use fipple_control::calls::AccountCall;
use fipple_protocol::call::Place;

use super::{Position, Router};

/// The channel variable with that step. The caller's first step clears it.
pub(super) const INHERITED: &str = "fipple_inherits";

impl Router {
    /// Where the consultation was whose place a transferred caller takes. An application's steps
    /// are for one call only, so that caller starts at the number.
    #[boxed]
    pub(super) async fn inherited(
        &self,
        call: &AccountCall<'_>,
    ) -> Result<Option<(Position, Outcome)>, Error> {
        if call.place.is_some() || call.origin.actor.is_empty() {
            return Ok(None);
        }
        let stored = call.switch.variable(INHERITED).await?.unwrap_or_default();
        let Some(place) = Place::read(&stored) else { return Ok(None) };
        let cursor = place.cursor.parse::<Cursor>().ok();
        let Some(cursor) = cursor.filter(|it| !it.route.is_from_application) else {
            return Ok(None);
        };
        let program = self.programs.load(&cursor.program, &call.switch).await?;
        let program = program.filter(|program| program.account.id == call.origin.account);
        Ok(program.map(|program| ((program, cursor), Outcome::read(&place.outcome))))
    }
}

/// Whether a decision continues what the transferor had begun in the step at `cursor`. The caller
/// has to begin such a step again, or would be logged in to the transferor's mailbox.
pub(super) fn continues_step(decision: &Decision, cursor: &Cursor) -> bool {
    let stays = matches!(&decision.then, Then::Run(_, next) if next.node == cursor.node);
    !cursor.memory.is_empty() && (stays || !decision.writes.is_empty())
}
