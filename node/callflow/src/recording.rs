//! Records conversations without a step in the callflow, as `call_recording` and `metaflows` of a
//! phone, its user or the account say. Both have Kazoo's format.
//!
//! When somebody answers, the switch runs `fipple_record.lua`.

use fipple_model::{Account, Device, Party, User};

use crate::engine::{Fields, Turn, flag, number, object, text};
use crate::sound::{folder, playlist, prompt};
use crate::text::is_plain;

/// How long a file can be, in seconds: nodes keep up to 32 MB. The switch then begins a new one.
const FILE_MAX_S: u64 = 1_800;

/// How a conversation is recorded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Recording<'a> {
    /// The settings for recording it from its beginning.
    automatic: Option<&'a Fields>,
    /// The digit that starts and stops a recording, after `*`.
    key: Option<&'a str>,
}

impl<'a> Recording<'a> {
    /// What a party wants for its calls in this direction, `inbound` or `outbound`.
    pub(crate) fn wanted_by(party: &Party<'a>, direction: &str, is_inside: bool) -> Self {
        let network = if is_inside { "onnet" } else { "offnet" };
        let mut settings = party.settings();
        let setting =
            settings.find_map(|one| setting(object(one, "call_recording")?, direction, network));
        let mut settings = party.settings();
        Self {
            automatic: setting.filter(|setting| flag(setting, "enabled") == Some(true)),
            key: settings.find_map(|one| key(object(object(one, "metaflows")?, "numbers")?)),
        }
    }

    /// Whether the conversation is recorded from its beginning.
    pub(crate) fn is_automatic(&self) -> bool {
        self.automatic.is_some()
    }

    /// What the switch runs when somebody answers; none if there is nothing to do.
    pub(crate) fn application(&self, turn: &Turn<'_>) -> Option<String> {
        if *self == Self::default() {
            return None;
        }
        let call = Some(&turn.facts.call).filter(|call| is_plain(call, "-"))?;
        let path = format!("{}/recordings/{call}-{}", folder(turn)?, turn.facts.step);
        Some(format!("lua {}", self.script(&path, || playlist(&prompt(turn, "call-recorded")))))
    }

    fn script(&self, path: &str, announcement: impl FnOnce() -> String) -> String {
        let nothing = Fields::new();
        let settings = self.automatic.unwrap_or(&nothing);
        let key = self.key.unwrap_or("-");
        let is_announced = flag(settings, "announce") == Some(true);
        let announcement = if is_announced { announcement() } else { "-".to_owned() };
        let script = script(path, settings, &format!("{key} {announcement}"));
        if self.is_automatic() { script } else { script.replacen(" start ", " wait ", 1) }
    }
}

/// The setting for a direction and a network. An account can have one for itself and one for its
/// phones.
fn setting<'a>(all: &'a Fields, direction: &str, network: &str) -> Option<&'a Fields> {
    let levels = [Some(all), object(all, "account"), object(all, "endpoint")];
    let mut directions =
        levels.into_iter().flatten().flat_map(|one| [object(one, direction), object(one, "any")]);
    directions.find_map(|one| object(one?, network).or_else(|| object(one?, "any")))
}

/// The digit for `record_call`.
fn key(numbers: &Fields) -> Option<&str> {
    let records = |(_, step): &(&'_ String, &serde_json::Value)| {
        step.as_object().is_some_and(|step| text(step, "module") == "record_call")
    };
    let (digit, _) = numbers.iter().find(records)?;
    let is_digit = digit.len() == 1 && digit.bytes().all(|digit| digit.is_ascii_digit());
    is_digit.then_some(digit)
}

/// The script that records from now on, for as long as the settings allow. `rest` is the key that
/// stops it, and what both parties hear.
pub(crate) fn script(path: &str, settings: &Fields, rest: &str) -> String {
    let limit = number(settings, "time_limit").filter(|limit| *limit > 0);
    let file = limit.unwrap_or(FILE_MAX_S).min(FILE_MAX_S);
    // Scripts of earlier releases end after one file, and ignore the last word.
    let all = limit.filter(|limit| *limit >= FILE_MAX_S).map(|limit| format!(" {limit}"));
    format!("fipple_record.lua {path} {file} start {rest}{}", all.unwrap_or_default())
}

/// How the switch records a call that an agent takes from a queue: the arguments of
/// `fipple_record.lua` after the path. None if it does not.
pub fn queue_recording(phone: &Fields, user: Option<&Fields>, account: &Fields) -> Option<String> {
    let party = Party {
        device: Some(Device::new("", phone)),
        user: user.map(|user| User::new("", user)),
        account: Account::new("", account),
    };
    let recording = Recording::wanted_by(&party, "inbound", false);
    let announcement = || "misc/call_monitoring_blurb.wav".to_owned();
    let script = recording.script("-", announcement);
    (recording != Recording::default())
        .then(|| script.trim_start_matches("fipple_record.lua - ").to_owned())
}
