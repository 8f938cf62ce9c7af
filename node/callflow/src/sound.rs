//! Sounds that a callflow can play: the account's media, tones, and fipple's own prompts.

use fipple_model::{Audio, Media, MediaSource, is_media_id};

use crate::engine::{Fields, Turn, Wanted};
use crate::speech::speech;
use crate::text::{is_plain, is_word};

/// fipple's prompts, by Kazoo's names for them, each with the files of FreeSWITCH's own sounds that
/// say it. An account can replace a prompt by a media with this `prompt_id`.
const PROMPTS: [(&str, &str); 75] = [
    ("agent-logged_in", "ivr/ivr-you_are_now_logged_in.wav"),
    ("agent-logged_out", "ivr/ivr-you_are_now_logged_out.wav"),
    ("agent-not_call_center_agent", "ivr/ivr-not_have_permission.wav"),
    ("agent-pause", "ivr/ivr-no_longer_in_queue.wav"),
    ("agent-resume", "ivr/ivr-you_are_now_logged_in.wav"),
    ("call-recorded", "misc/call_monitoring_blurb.wav"),
    ("cf-disabled", "ivr/ivr-call_forwarding_has_been_cancelled.wav"),
    ("cf-enter_number", "ivr/ivr-enter_destination_telephone_number.wav"),
    ("cf-not_available", "ivr/ivr-not_have_permission.wav"),
    ("cf-now_forwarded_to", "ivr/ivr-call_forwarding_has_been_set.wav"),
    ("conf-bad_pin", "conference/conf-bad-pin.wav"),
    ("conf-enter_conf_number", "conference/conf-enter_conf_number.wav"),
    ("conf-enter_conf_pin", "conference/conf-enter_conf_pin.wav"),
    (
        "dir-confirm_menu",
        "directory/dir-to_select_entry.wav directory/dir-press.wav digits/1.wav \
         directory/dir-for_next.wav directory/dir-press.wav digits/2.wav \
         directory/dir-start_new_search.wav directory/dir-press.wav digits/3.wav",
    ),
    ("dir-enter_person_firstname", "directory/dir-enter_person.wav directory/dir-first_name.wav"),
    ("dir-enter_person_lastname", "directory/dir-enter_person.wav directory/dir-last_name.wav"),
    ("dir-no_more_results", "directory/dir-no_more_results.wav"),
    ("dir-no_results_found", "directory/dir-no_matching_results.wav"),
    ("dnd-activated", "ivr/ivr-dnd_activated.wav"),
    ("dnd-deactivated", "ivr/ivr-dnd_cancelled.wav"),
    ("dnd-not_available", "ivr/ivr-not_have_permission.wav"),
    ("hotdesk-abort", "voicemail/vm-abort.wav"),
    ("hotdesk-enter_id", "ivr/ivr-please_enter_extension_followed_by_pound.wav"),
    ("hotdesk-enter_pin", "ivr/ivr-please_enter_pin_followed_by_pound.wav"),
    ("hotdesk-invalid_entry", "ivr/ivr-pin_or_extension_is-invalid.wav"),
    ("hotdesk-logged_in", "ivr/ivr-you_are_now_logged_in.wav"),
    ("hotdesk-logged_out", "ivr/ivr-you_are_now_logged_out.wav"),
    ("menu-exit", "voicemail/vm-goodbye.wav"),
    ("menu-invalid_entry", "ivr/ivr-that_was_an_invalid_entry.wav"),
    ("menu-no_prompt", "ivr/ivr-enter_ext_pound.wav"),
    ("menu-transferring_call", "ivr/ivr-hold_connect_call.wav"),
    ("no_credit", "ivr/ivr-account_balance_is.wav digits/0.wav"),
    ("office-closed", "ivr/ivr-thank_you_for_calling.wav"),
    (
        "office-menu",
        "ivr/ivr-thank_you_for_calling.wav ivr/ivr-for.wav ivr/ivr-sales.wav \
         voicemail/vm-press.wav digits/1.wav ivr/ivr-for.wav ivr/ivr-technical_support.wav \
         voicemail/vm-press.wav digits/2.wav",
    ),
    ("pickup-no_channels", "ivr/ivr-no_calls_waiting_in_queue.wav"),
    ("temporal-marked_disabled", "ivr/ivr-disabled.wav"),
    ("temporal-marked_enabled", "ivr/ivr-enabled.wav"),
    ("temporal-marker_reset", "ivr/ivr-has_been_removed.wav"),
    ("vm-abort", "voicemail/vm-abort.wav"),
    ("vm-deleted", "voicemail/vm-message.wav voicemail/vm-deleted.wav"),
    ("vm-deleted_greeting", "voicemail/vm-greeting.wav voicemail/vm-deleted.wav"),
    ("vm-enter_forward_id", "voicemail/vm-forward_enter_ext.wav"),
    ("vm-enter_id", "voicemail/vm-enter_id.wav ascii/35.wav"),
    ("vm-enter_new_pin", "voicemail/vm-enter_new_pin.wav"),
    ("vm-enter_pass", "voicemail/vm-enter_pass.wav ascii/35.wav"),
    ("vm-fail_auth", "voicemail/vm-fail_auth.wav"),
    (
        "vm-forward_menu",
        "voicemail/vm-forward_add_intro.wav voicemail/vm-press.wav digits/1.wav \
         voicemail/vm-send_message_now.wav voicemail/vm-press.wav digits/2.wav",
    ),
    ("vm-goodbye", "voicemail/vm-goodbye.wav"),
    ("vm-invalid_id", "voicemail/vm-that_was_an_invalid_ext.wav"),
    ("vm-mailbox_full", "voicemail/vm-mailbox_full.wav"),
    (
        "vm-main_menu",
        "voicemail/vm-listen_new.wav voicemail/vm-press.wav digits/1.wav \
         voicemail/vm-listen_saved.wav voicemail/vm-press.wav digits/2.wav \
         voicemail/vm-advanced.wav voicemail/vm-press.wav digits/5.wav \
         voicemail/vm-to_exit.wav voicemail/vm-press.wav ascii/35.wav",
    ),
    ("vm-message", "voicemail/vm-message.wav"),
    ("vm-message_forwarded", "voicemail/vm-message_forwarded.wav"),
    ("vm-message_from", "voicemail/vm-message_from.wav"),
    (
        "vm-message_menu",
        "voicemail/vm-save_message.wav voicemail/vm-press.wav digits/1.wav \
         voicemail/vm-repeat_message.wav voicemail/vm-press.wav digits/2.wav \
         voicemail/vm-delete_message.wav voicemail/vm-press.wav digits/7.wav \
         voicemail/vm-play_next_message.wav voicemail/vm-press.wav digits/6.wav \
         voicemail/vm-play_previous_message.wav voicemail/vm-press.wav digits/4.wav \
         voicemail/vm-to_forward.wav voicemail/vm-press.wav digits/3.wav \
         voicemail/vm-return_call.wav voicemail/vm-press.wav digits/8.wav \
         voicemail/vm-main_menu.wav voicemail/vm-press.wav digits/0.wav",
    ),
    ("vm-message_saved", "voicemail/vm-message.wav voicemail/vm-saved.wav"),
    ("vm-messages", "voicemail/vm-messages.wav"),
    ("vm-new", "voicemail/vm-new.wav"),
    ("vm-no_access", "ivr/ivr-access_denied.wav"),
    ("vm-no_messages", "voicemail/vm-you_have.wav digits/0.wav voicemail/vm-messages.wav"),
    ("vm-no_more_messages", "voicemail/vm-no_more_messages.wav"),
    ("vm-not_available", "voicemail/vm-not_available.wav"),
    ("vm-person", "voicemail/vm-person.wav"),
    ("vm-pin_changed", "voicemail/vm-password_has_been_changed.wav"),
    ("vm-pin_invalid", "voicemail/vm-password_not_valid.wav"),
    ("vm-pin_too_short", "voicemail/vm-pin_below_minimum_length.wav"),
    ("vm-received", "voicemail/vm-received.wav"),
    ("vm-record_greeting", "voicemail/vm-record_greeting.wav"),
    ("vm-record_message", "voicemail/vm-record_message.wav"),
    ("vm-record_name", "voicemail/vm-record_name1.wav"),
    ("vm-review_recording", "ivr/ivr-save_review_record.wav"),
    ("vm-saved", "voicemail/vm-saved.wav"),
    ("vm-recording_saved", "ivr/ivr-recording_saved.wav"),
    (
        "vm-settings_menu",
        "voicemail/vm-to_record_greeting.wav voicemail/vm-press.wav digits/1.wav \
         voicemail/vm-record_name2.wav voicemail/vm-press.wav digits/2.wav \
         voicemail/vm-change_password.wav voicemail/vm-press.wav digits/3.wav \
         voicemail/vm-to_record_greeting.wav ivr/ivr-user_busy.wav voicemail/vm-press.wav \
         digits/4.wav voicemail/vm-to_record_greeting.wav time/today.wav voicemail/vm-press.wav \
         digits/5.wav voicemail/vm-delete_greeting.wav time/today.wav voicemail/vm-press.wav \
         digits/6.wav voicemail/vm-main_menu.wav voicemail/vm-press.wav digits/0.wav",
    ),
    ("vm-you_have", "voicemail/vm-you_have.wav"),
];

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
    let stock = || Some(stock_files(Media(media).prompt_id()?)).filter(|files| !files.is_empty());
    content(turn, media).or_else(|| Some(playlist(&stock()?)))
}

/// Whether the switch generates this audio.
pub(crate) fn is_tone(id: &str) -> bool {
    let made =
        ["tone_stream://", "silence_stream://"].iter().find_map(|kind| id.strip_prefix(kind));
    // `path=` would read the tones from a file.
    made.is_some_and(|made| is_word(made) && !made.contains(['/', ' ']))
}

/// The recording of a media, or else its text as speech.
fn content(turn: &Turn<'_>, media: &Fields) -> Option<String> {
    if has_recording(turn, media) {
        return recording(turn, media);
    }
    let media = Some(Media(media)).filter(|media| media.source() == MediaSource::Tts)?;
    speech(turn, media.text(), media.voice())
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

/// The files of a prompt.
pub(crate) fn prompt(turn: &Turn<'_>, name: &str) -> Vec<String> {
    let own = turn.look(Wanted::Prompt(name.to_owned())).first();
    if let Some(own) = own.and_then(|(_, media)| content(turn, media)) {
        return vec![own];
    }
    stock_files(name)
}

fn stock_files(name: &str) -> Vec<String> {
    let files = PROMPTS.iter().find(|(one, _)| *one == name).map_or("", |(_, files)| files);
    files.split_whitespace().map(str::to_owned).collect()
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
