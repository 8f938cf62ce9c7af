//! Records conversations without a step in the callflow, as `call_recording` and `metaflows` of a
//! phone, its user or the account say. Both have Kazoo's format.
//!
//! When somebody answers, the switch runs `fipple_record.lua`.

use fipple_model::{CallDirection, Party, RecordingRule};

use crate::engine::{Fields, Turn};
use crate::language::Sentence;
use crate::prompts::Prompter;
use crate::sound::{folder, playlist};
use crate::text::is_plain;

/// How long a file can be, in seconds: nodes keep up to 32 MB. The switch then begins a new one.
const FILE_MAX_S: u64 = 1_800;

/// The channel variable in which the script keeps what it records: `bridge|call PATH …`.
pub(crate) const RULE: &str = "fipple_record_rule";

const STOCK_ANNOUNCEMENT: &str = "misc/call_monitoring_blurb.wav";

/// How a conversation is recorded.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Recording<'a> {
    /// The settings for recording it from its beginning.
    automatic: Option<RecordingRule<'a>>,
    /// The digit that starts and stops a recording, after `*`.
    key: Option<&'a str>,
}

impl<'a> Recording<'a> {
    /// What a party wants for its calls in this direction.
    pub(crate) fn wanted_by(party: &Party<'a>, direction: CallDirection, is_inside: bool) -> Self {
        Self { automatic: party.recording(direction, is_inside), key: party.recording_key() }
    }

    /// What records a call that a device, or else the account, sends on to the PSTN.
    pub(crate) fn of_outside_leg(turn: &Turn<'_>, device: Option<&str>) -> Option<String> {
        Recording::wanted_by(&turn.party(device), CallDirection::Inbound, false).application(turn)
    }

    fn is_wanted(&self) -> bool {
        self.is_automatic() || self.key.is_some()
    }

    /// Whether the conversation is recorded from its beginning.
    pub(crate) fn is_automatic(&self) -> bool {
        self.automatic.is_some()
    }

    /// What the switch runs when somebody answers; none if there is nothing to do.
    pub(crate) fn application(&self, turn: &Turn<'_>) -> Option<String> {
        self.announcing(turn, || announcement(turn))
    }

    /// The same for an emergency call, which waits for no audio. The switch plays the account's
    /// announcement if it has that.
    pub(crate) fn application_at_once(&self, turn: &Turn<'_>) -> Option<String> {
        self.announcing(turn, || STOCK_ANNOUNCEMENT.to_owned())
    }

    fn announcing(&self, turn: &Turn<'_>, announcement: impl FnOnce() -> String) -> Option<String> {
        if !self.is_wanted() {
            return None;
        }
        let call = Some(&turn.facts.call).filter(|call| is_plain(call, "-"))?;
        let path = format!("{}/recordings/{call}-{}", folder(turn)?, turn.facts.step);
        Some(format!("lua {}", self.script(&path, announcement)))
    }

    fn script(&self, path: &str, announcement: impl FnOnce() -> String) -> String {
        let settings = self.automatic.unwrap_or_default();
        let key = self.key.unwrap_or("-");
        let announcement = if settings.is_announced() { announcement() } else { "-".to_owned() };
        let script = script(path, settings, &format!("{key} {announcement}"));
        if self.is_automatic() { script } else { script.replacen(" start ", " wait ", 1) }
    }
}

fn announcement(turn: &Turn<'_>) -> String {
    let prompter = Prompter::without_delay(turn, turn.calling_party());
    playlist(&prompter.files(Sentence::Prompt("call-recorded")))
}

/// The script that records from now on, for as long as the settings allow. `rest` is the key that
/// stops it, and what both parties hear.
pub(crate) fn script(path: &str, settings: RecordingRule<'_>, rest: &str) -> String {
    let limit = Some(settings.limit_seconds()).filter(|limit| *limit > 0);
    let file = limit.unwrap_or(FILE_MAX_S).min(FILE_MAX_S);
    // Scripts of earlier releases end after one file, and ignore the last word.
    let all = limit.filter(|limit| *limit >= FILE_MAX_S).map(|limit| format!(" {limit}"));
    format!("fipple_record.lua {path} {file} start {rest}{}", all.unwrap_or_default())
}

/// How the switch records a call that an agent takes from a queue: the arguments of
/// `fipple_record.lua` after the path. None if it does not.
pub fn queue_recording(phone: &Fields, user: Option<&Fields>, account: &Fields) -> Option<String> {
    let party = Party::of(phone, user, account);
    let recording = Recording::wanted_by(&party, CallDirection::Inbound, false);
    let announcement = || STOCK_ANNOUNCEMENT.to_owned();
    let script = recording.script("-", announcement);
    recording.is_wanted().then(|| script.trim_start_matches("fipple_record.lua - ").to_owned())
}
