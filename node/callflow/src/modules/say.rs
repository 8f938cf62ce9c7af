//! `say`: reads out digits, a number or a date in the caller's language. English needs no engine.

use fipple_message::message;
use fipple_model::{Fields, view, words};
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::TimeZone;

use super::answer::answer;
use super::play::{OR_FAILED, TERMINATORS, fail, play};
use super::set_variables::wrong_name;
use super::{Module, Problem};
use crate::engine::{Last, Move, Node, Turn};
use crate::language::Sentence;
use crate::prompts::{sentence, utterance};
use crate::schema::{Category, Preset, StepType, text, text_of, word};
use crate::sound::playlist;
use crate::speech::Utterance;

/// The longest text: an IBAN with its spaces. A playlist has room for 128 files.
const LENGTH_MAX: usize = 48;

/// Stock files have no word for more.
const NUMBER_MAX: u64 = 999_999_999;

/// What may stand between groups of digits. Callers hear a pause.
const SEPARATORS: &str = " -./(),";
const PAUSE: &str = "silence_stream://300";

static SAY_STEP: StepType = StepType {
    name: "say",
    label: "Read out a number or date",
    about: "Reads out digits, a number or a date in the caller's language",
    category: Category::Talk,
    settings: &[
        text_of("text", "Value", "Such as `AB-4711`, `-12.5` or `2027-01-31 14:30`", 1, LENGTH_MAX),
        text("variable", "Variable", "Read instead of `text`, such as collected digits")
            .advised(wrong_name),
        word("type", "Read as", "`date` also reads a time, or both", &Kind::WORDS)
            .labeled(&["Digits and letters", "Number", "Date or time"])
            .assumes(Preset::Word("digits")),
        TERMINATORS,
    ],
    branches: OR_FAILED,
    keys: None,
};

words! {
    pub(super) enum Kind {
        Digits = "digits",
        Number = "number",
        Date = "date",
    }
}

view! {
    pub(super) struct Settings {
        text: String = "text";
        variable: Option<&'a str> = "variable";
        kind: Kind = "type" or Kind::Digits;
    }
}

pub(super) struct Say;

impl Module for Say {
    fn declaration(&self) -> &'static StepType {
        &SAY_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if turn.is_in(Last::Played) {
            return Move::next();
        }
        let settings = Settings(turn.data);
        let text = match settings.variable() {
            Some(name) => turn.facts.variables.get(name).cloned().unwrap_or_default(),
            None => settings.text(),
        };
        let files = match read(settings.kind(), &text, &turn.program.account.timezone) {
            Some(Sentence::Characters(text)) => one_by_one(turn, text),
            Some(whole) => sentence(turn, whole),
            None => return fail(turn),
        };
        answer(turn, Last::Answered).unwrap_or_else(|| play(turn.data, playlist(&files)))
    }

    fn problem(&self, node: &Node) -> Option<Problem> {
        let settings = Settings(&node.data);
        if settings.variable().is_some() || read(settings.kind(), &settings.text(), "").is_some() {
            return None;
        }
        let why = match settings.kind() {
            Kind::Digits => {
                message!("must have up to {0} digits and letters from A to Z", LENGTH_MAX)
            }
            Kind::Number => message!("must be a number such as -1234.5, below a billion"),
            Kind::Date => {
                message!("must be a date such as 2027-01-31, a time such as 14:30, or both")
            }
        };
        Some(("data.text", why))
    }
}

/// Each digit is a fixed prompt, so no engine gets to see a code.
fn one_by_one(turn: &Turn<'_>, text: &str) -> Vec<String> {
    let groups = text.split(|it| SEPARATORS.contains(it)).filter(|group| !group.is_empty());
    let groups = groups.map(|group| {
        let characters = group.split_inclusive(|_| true);
        Vec::from_iter(characters.flat_map(|one| sentence(turn, Sentence::Characters(one))))
    });
    Vec::from_iter(groups).join(&PAUSE.to_owned())
}

/// None if the text is not of that kind. A time with an offset is read in this time zone.
fn read<'a>(kind: Kind, text: &'a str, timezone: &str) -> Option<Sentence<'a>> {
    let text = Some(text.trim()).filter(|text| text.len() <= LENGTH_MAX)?;
    let is_digits = |text: &str| text.bytes().all(|it| it.is_ascii_digit());
    match kind {
        Kind::Digits => {
            let is_spoken = |it: char| it.is_ascii_alphanumeric() || "*#+".contains(it);
            let fits = text.chars().all(|it| is_spoken(it) || SEPARATORS.contains(it));
            (fits && text.contains(is_spoken)).then_some(Sentence::Characters(text))
        }
        Kind::Number => {
            let amount = text.strip_prefix('-').unwrap_or(text);
            let (whole, fraction) = amount.split_once('.').unwrap_or((amount, ""));
            let whole = whole.parse().ok().filter(|it| *it <= NUMBER_MAX && is_digits(fraction))?;
            Some(Sentence::Number { is_negative: amount != text, whole, fraction })
        }
        Kind::Date if has_offset(text) => {
            let zone = TimeZone::get(timezone).unwrap_or(TimeZone::UTC);
            let local = zone.to_datetime(text.parse().ok()?);
            Some(Sentence::DateAndTime(local.date(), local.time()))
        }
        Kind::Date => match (text.contains('-'), text.contains(':')) {
            (true, true) => {
                let both: DateTime = text.parse().ok()?;
                Some(Sentence::DateAndTime(both.date(), both.time()))
            }
            (true, false) => text.parse::<Date>().ok().map(Sentence::Date),
            (false, true) => format!("{text:0>5}").parse::<Time>().ok().map(Sentence::Time),
            (false, false) => None,
        },
    }
}

fn has_offset(text: &str) -> bool {
    text.contains(['+', 'Z', 'z', '[']) || text.matches('-').count() > 2
}

/// What an engine is to say for a step's fixed number or date, in the `usual` language.
pub(super) fn of_settings(data: &Fields, usual: Option<&str>) -> Option<Utterance> {
    let settings = Settings(data);
    let (kind, text) = (settings.kind(), settings.text());
    let is_fixed = settings.variable().is_none() && kind != Kind::Digits && !has_offset(&text);
    utterance(read(kind, &text, "").filter(|_| is_fixed)?, usual?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_could_be_misread_is_refused() {
        for (kind, texts) in [
            (Kind::Digits, &["", " - ", "12ü", "4711!"][..]),
            (Kind::Number, &["", "1,000", "1.000.000", "1000000000", "--1", "1e3", ".5", "$5"]),
            (Kind::Date, &["31.01.2027", "2027-02-30", "25:00", "20270131", "14:30Z", "2 pm"]),
        ] {
            for text in texts {
                assert_eq!(read(kind, text, ""), None, "{text}");
            }
        }
        for text in ["9:05", "14:30:59", "2027-01-31 14:30", "2027-01-31T14:30:00", " 2027-01-31"] {
            assert!(read(Kind::Date, text, "").is_some(), "{text}");
        }
    }

    #[test]
    fn a_timestamp_is_read_in_the_accounts_time_zone() {
        let in_berlin = |text| read(Kind::Date, text, "Europe/Berlin");
        for text in ["2027-01-31T23:30:00.000Z", "2027-01-31T18:30-05:00"] {
            assert_eq!(in_berlin(text), in_berlin("2027-02-01 00:30"), "{text}");
        }
    }
}
