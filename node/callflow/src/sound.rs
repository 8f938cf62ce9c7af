//! Sounds that a callflow can play: the account's media, and tones.

use fipple_model::{Audio, Media, is_media_id};

use crate::engine::{Fields, Turn, Wanted};
use crate::prompts::Prompter;
use crate::speech::{Pace, Utterance, speech};
use crate::text::is_plain;
use crate::tone;

/// How the name of several files in a row begins.
const LIST: &str = "file_string://";

/// What the switch has to play; none if there is nothing.
///
/// Callflows name a media of the account, a tone (`tone_stream://…`) or silence. Files of the
/// switch are only for its operator: a tenant could hear everybody's messages.
pub(crate) fn sound(turn: &Turn<'_>, id: &str) -> Option<String> {
    if is_tone(id) {
        return Some(id.to_owned());
    }
    if !is_media_id(id) {
        return None;
    }
    let media = turn.media(id, None)?;
    // A media that replaces a prompt plays that prompt until somebody records it.
    let built_in = || {
        let name = Media(media).prompt_id()?;
        let files = Prompter::for_caller(turn).built_in(name);
        (!files.is_empty()).then(|| playlist(&files))
    };
    content(turn, media, Pace::Whole).or_else(built_in)
}

/// Whether the switch generates this audio.
pub(crate) fn is_tone(id: &str) -> bool {
    let made =
        ["tone_stream://", "silence_stream://"].iter().find_map(|kind| id.strip_prefix(kind));
    // `path=` would read the tones from a file.
    made.is_some_and(|made| is_plain(made, "%(),;=.+-_*#<>")) && !is_overlong_tone(id)
}

pub(crate) fn is_overlong_tone(id: &str) -> bool {
    id.strip_prefix("tone_stream://").is_some_and(|script| !tone::is_bounded(script))
}

/// Whether the node downloads this audio.
pub fn is_url(id: &str) -> bool {
    let scheme = id.split_once("://").map_or("", |(scheme, _)| scheme);
    ["http", "https"].iter().any(|known| scheme.eq_ignore_ascii_case(known))
}

/// A media's text as speech, or else its recording. That may be of an earlier text.
pub(crate) fn content(turn: &Turn<'_>, media: &Fields, pace: Pace) -> Option<String> {
    let usual = turn.program.account.view().settings().language();
    let Some(utterance) = Utterance::of_media(Media(media), usual) else {
        return recording(turn, media);
    };
    match speech(turn, &utterance, pace) {
        Some(speech) => Some(playlist(&speech.files)),
        None if turn.lacks_facts() => None,
        None => recording(turn, media),
    }
}

/// The file with the recording of a document: the original, or a copy that the node puts on the
/// call's switch.
pub(crate) fn recording(turn: &Turn<'_>, document: &Fields) -> Option<String> {
    recording_as(turn, document, Wanted::Sound)
}

/// The same, with the way to ask for the copy.
pub(crate) fn recording_as(
    turn: &Turn<'_>,
    document: &Fields,
    wanted: fn(String) -> Wanted,
) -> Option<String> {
    file(turn, Audio(document).path()).or_else(|| {
        let copies = turn.look(wanted(Audio(document).hash()?.to_owned()));
        copies.first().map(|(path, _)| path.clone())
    })
}

/// Whether there is a recording that can be played.
pub(crate) fn has_recording(turn: &Turn<'_>, document: &Fields) -> bool {
    file(turn, Audio(document).path()).is_some() || Audio(document).hash().is_some()
}

/// A file of the account on the switch. People can write any path into a document, so only files in
/// the account's own folder count.
pub(crate) fn file(turn: &Turn<'_>, path: &str) -> Option<String> {
    let folder = folder(turn)?;
    let name = path.strip_prefix(&folder)?.strip_prefix('/')?;
    let is_safe = is_plain(name, "/._-") && !name.split('/').any(|part| part == "..");
    is_safe.then(|| path.to_owned())
}

/// Where the switch keeps the account's media and messages.
pub(crate) fn folder(turn: &Turn<'_>) -> Option<String> {
    let (sounds, account) = (&turn.facts.sounds, &turn.program.account.id);
    let is_safe = is_plain(sounds, "/._-") && is_plain(account, "-_");
    is_safe.then(|| format!("{}/{account}", sounds.trim_end_matches('/')))
}

/// Several files as one. The switch leaves out those that it does not have.
pub(crate) fn playlist(files: &[String]) -> String {
    match files {
        [one] => one.clone(),
        files => {
            // The switch cannot play a list inside another one.
            let files: Vec<_> = files.iter().map(|file| file.trim_start_matches(LIST)).collect();
            format!("{LIST}{}", files.join("!"))
        }
    }
}

/// A playlist for an application that asks for digits. Without the silence, it would not wait for
/// them if the switch has none of the files.
pub(crate) fn question(mut files: Vec<String>) -> String {
    files.push("silence_stream://100".to_owned());
    playlist(&files)
}
