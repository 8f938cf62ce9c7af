//! Music on hold.

use fipple_model::{Fields, Party, is_media_id};

use crate::engine::{Turn, Wanted};
use crate::sound::{recording, recording_as};

/// The variable with the music that the switch plays when this leg holds or parks a call.
pub(crate) const HOLD_MUSIC: &str = "hold_music";

/// The file for the case that a party holds the call. Without one, the switch plays its own music.
pub(crate) fn music(turn: &Turn<'_>, party: Party<'_>) -> Option<String> {
    recording_as(turn, media_of(turn, party)?, Wanted::HoldMusic)
}

/// The account's music, for a caller who is about to wait.
pub(crate) fn account_music(turn: &Turn<'_>) -> Option<String> {
    recording(turn, media_of(turn, turn.party(None))?)
}

/// The nearest music that its level may play: the device's, the user's, or the account's.
fn media_of<'a>(turn: &Turn<'a>, party: Party<'_>) -> Option<&'a Fields> {
    party.levels().find_map(|level| {
        turn.media(level.music_id().filter(|id| is_media_id(id))?, level.owner_id())
    })
}
