//! Music on hold.

use fipple_model::Party;

use crate::engine::Turn;
use crate::sound::recording;

/// The variable with the music that the switch plays when this leg holds or parks a call.
pub(crate) const HOLD_MUSIC: &str = "hold_music";

/// The file with a party's music. Without one, the switch plays its own.
pub(crate) fn music(turn: &Turn<'_>, party: Party<'_>) -> Option<String> {
    recording(turn, turn.document(party.music_id()?)?)
}

/// The account's music.
pub(crate) fn account_music(turn: &Turn<'_>) -> Option<String> {
    music(turn, turn.party(None))
}
