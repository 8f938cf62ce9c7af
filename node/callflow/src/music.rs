//! Music on hold.

use crate::engine::{Fields, Turn, object, text};
use crate::sound::{is_stored, recording};

/// The variable with the music that the switch plays when this leg holds or parks a call.
pub(crate) const HOLD_MUSIC: &str = "hold_music";

/// The file with the music of the first of these documents that names any. Without one, the switch
/// plays its own.
pub(crate) fn music<'a>(
    turn: &Turn<'_>,
    documents: impl IntoIterator<Item = &'a Fields>,
) -> Option<String> {
    let settings = documents.into_iter().filter_map(|one| object(one, "music_on_hold"));
    let id = settings.map(|one| text(one, "media_id")).find(|id| is_stored(id))?;
    recording(turn, turn.document(id)?)
}

/// The account's music.
pub(crate) fn account_music(turn: &Turn<'_>) -> Option<String> {
    music(turn, [&turn.program.account.fields])
}
