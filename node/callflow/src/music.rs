//! Music on hold.

use fipple_model::Party;

use crate::engine::{Turn, Wanted};
use crate::sound::{recording, recording_as};

/// The variable with the music that the switch plays when this leg holds or parks a call.
pub(crate) const HOLD_MUSIC: &str = "hold_music";

/// The file for the case that a party holds the call. Without one, the switch plays its own music.
pub(crate) fn music(turn: &Turn<'_>, party: Party<'_>) -> Option<String> {
    recording_as(turn, turn.document(party.music_id()?)?, Wanted::HoldMusic)
}

/// The account's music, for a caller who is about to wait.
pub(crate) fn account_music(turn: &Turn<'_>) -> Option<String> {
    recording(turn, turn.document(turn.party(None).music_id()?)?)
}
