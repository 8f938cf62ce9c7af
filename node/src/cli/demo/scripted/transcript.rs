//! What a scripted party has heard and done.

use std::fmt;

use fipple_callflow::STREAM_SCRIPT;
use fipple_callflow::language::Language;
use fipple_emulator::ledger::HungUpBy;
use fipple_emulator::party::Note;
use fipple_emulator::stream_leg::AGENT;
use fipple_pbx::captions::Caption;
use serde::{Deserialize, Serialize};

/// What the demo sends to the command, as one line of JSON each.
#[derive(Serialize, Deserialize)]
pub(super) enum Report {
    Line(Line),
    /// The last one.
    Done(Outcome),
}

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Outcome {
    pub(super) call_id: Option<String>,
    /// The hangup cause.
    pub(super) cause: Option<String>,
    /// Why the test has failed.
    pub(super) error: Option<String>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Line {
    /// Since the script began.
    pub(super) at_ms: u64,
    pub(super) kind: Kind,
    pub(super) text: String,
}

/// docs/demo.md explains each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Kind {
    Call,
    Ready,
    Ring,
    Answer,
    Say,
    Play,
    Press,
    Speak,
    Silent,
    Digits,
    Record,
    Recorded,
    Dial,
    Connect,
    Disconnect,
    Conference,
    Hold,
    Join,
    Leave,
    Stream,
    Agent,
    Kill,
    End,
    Warning,
}

impl Line {
    /// Whether `--expect` with this text is satisfied.
    pub(super) fn has(&self, text: &str) -> bool {
        format!("{} {}", self.word(), self.text).contains(text)
    }

    fn word(&self) -> String {
        format!("{:?}", self.kind).to_lowercase()
    }
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (seconds, text) =
            (self.at_ms as f64 / 1_000.0, self.text.replace(char::is_control, " "));
        f.write_str(format!("{seconds:5.1}  {:<10}  {text}", self.word()).trim_end())
    }
}

/// The lines for a note of the switch, about a call of this account.
pub(super) fn lines_of(note: Note, account: &str) -> Vec<(Kind, String)> {
    vec![match note {
        Note::Called(from) => (Kind::Ring, format!("from {from}")),
        Note::Answered => (Kind::Answer, String::new()),
        Note::Hears(playlist) => return heard(&playlist),
        Note::Runs(application, argument) => match application.as_str() {
            "record" => (Kind::Record, String::new()),
            "conference" => (Kind::Conference, room(&argument, account)),
            "send_dtmf" => (Kind::Digits, argument.split('@').next().unwrap_or_default().into()),
            "lua" if argument.starts_with(&format!("{STREAM_SCRIPT} listen")) => (
                Kind::Warning,
                "the demo sends no audio to an application that only listens".into(),
            ),
            "lua" if argument.starts_with(STREAM_SCRIPT) => (Kind::Stream, String::new()),
            _ => return Vec::new(),
        },
        Note::Recorded(time) => (Kind::Recorded, format!("{:.1} s", time.as_secs_f64())),
        Note::Dials(user) | Note::Reaches(user) | Note::Loses(user, _) if user == AGENT => {
            return Vec::new();
        }
        Note::Dials(number) => (Kind::Dial, number),
        Note::Reaches(number) => (Kind::Connect, number),
        Note::Loses(number, cause) => (Kind::Disconnect, format!("{number} ({cause})")),
        Note::AwaitsModerator => (Kind::Hold, "until a moderator joins".into()),
        Note::Meets(number) => (Kind::Join, number),
        Note::Parts(number) => (Kind::Leave, number),
        Note::HungUp(cause, HungUpBy::Remote) => (Kind::End, format!("by the script ({cause})")),
        Note::HungUp(cause, _) => (Kind::End, format!("by the other side ({cause})")),
    }]
}

/// The room's name without its account, and the member's flags.
fn room(argument: &str, account: &str) -> String {
    let name = argument.split(['@', '+']).next().unwrap_or_default();
    let name = name.strip_prefix(account).map_or(name, |rest| rest.trim_start_matches('-'));
    match argument.split_once("+flags{") {
        Some((_, flags)) => format!("{name} ({})", flags.trim_end_matches('}').replace('|', ", ")),
        None => name.to_owned(),
    }
}

/// A line for each file of a playlist. Stock prompts in a row are one sentence.
fn heard(playlist: &str) -> Vec<(Kind, String)> {
    let (mut lines, mut is_in_sentence) = (Vec::<(Kind, String)>::new(), false);
    let files = playlist.trim_start_matches("file_string://").split('!');
    for file in files.filter(|file| !file.is_empty() && !file.starts_with("silence")) {
        let stock = file.rmatch_indices('/').nth(1).map_or(file, |(at, _)| &file[at + 1..]);
        let words = Language::stock_text(stock);
        match (Caption::of_path(file), &words, lines.last_mut()) {
            (Some(Caption::Speech(text)), ..) => lines.push((Kind::Say, text)),
            (Some(Caption::Url(url)), ..) => lines.push((Kind::Play, url)),
            (None, Some(words), Some((_, text))) if is_in_sentence => text.extend([" ", words]),
            (None, Some(words), _) => lines.push((Kind::Say, words.clone())),
            (None, None, _) => lines.push((Kind::Play, file.to_owned())),
        }
        is_in_sentence = words.is_some();
    }
    lines
}
