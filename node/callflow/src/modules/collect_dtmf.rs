//! `collect_dtmf`: waits for digits, and stores them in a channel variable.

use fipple_model::{List, Step, view};

use super::answer::answer;
use super::play::{KEYS, apologize, is_key};
use super::set_variables::{PREFIX, is_name, wrong_name};
use super::speech_input;
use super::{Module, Nature};
use crate::engine::{Application, Fields, Last, Move, Node, Program, Turn};
use crate::schema::{
    Branch, Category, Kind, Preset, StepType, Unit, flag, integer, list, text, word,
};
use crate::{DIGITS_MAX, DIGITS_TIMEOUT_MAX_MS};

/// How long to wait for the next digit, in milliseconds, as in Kazoo.
const NEXT_DIGIT_MS: u64 = 2_000;

/// The name of a collection that has none.
pub(crate) const DEFAULT_COLLECTION: &str = "default";

const TIMEOUT: &str = "timeout";

/// The limits of a [`Question`].
pub(super) const LENGTH_MAX: i64 = DIGITS_MAX as i64 - 1;
pub(super) const WAIT_MAX_MS: i64 = DIGITS_TIMEOUT_MAX_MS as i64;

static COLLECT_DTMF_STEP: StepType = StepType {
    name: "collect_dtmf",
    label: "Collect digits",
    about: "Stores the digits that the caller enters in a variable",
    category: Category::Talk,
    settings: &[
        text("collection_name", "Variable", "Its name: letters, digits and _")
            .advised(wrong_name)
            .assumes(Preset::Word(DEFAULT_COLLECTION)),
        integer("max_digits", "Maximum digits", "How many digits end the input", 1, LENGTH_MAX)
            .assumes(Preset::Integer(1)),
        integer(
            "timeout",
            "First-digit timeout",
            "How long to wait for the first digit",
            1,
            WAIT_MAX_MS,
        )
        .unit(Unit::Milliseconds)
        .assumes(Preset::Integer(5_000)),
        integer(
            "interdigit_timeout",
            "Inter-digit timeout",
            "How long to wait for each further digit",
            1,
            WAIT_MAX_MS,
        )
        .unit(Unit::Milliseconds)
        .assumes(Preset::Integer(NEXT_DIGIT_MS as i64)),
        list("terminators", "Digits that end the input", "By default #", &Kind::Word(KEYS)),
        word("terminator", "Digit that ends the input", "One more of `terminators`", KEYS).alias(),
        flag("any_digit", "Collect # too", "Whether no digit ends the input"),
        speech_input::SPEECH,
        speech_input::PAUSE,
        speech_input::LANGUAGE,
        speech_input::HINTS,
    ],
    branches: &[Branch { key: "_", label: "Then" }, Branch { key: TIMEOUT, label: "No input" }],
    keys: None,
};

view! {
    pub(super) struct Settings {
        collection: &'a str = "collection_name";
        digits_max: u64 = "max_digits" or 1;
        first_digit_ms: u64 = "timeout" or 5_000;
        next_digit_ms: u64 = "interdigit_timeout" or NEXT_DIGIT_MS;
        terminator: Option<&'a str> = "terminator";
        terminators: List<'a, &'a str> = "terminators";
        takes_any_digit: bool = "any_digit";
    }
}

pub(super) struct CollectDtmf;

impl Module for CollectDtmf {
    fn declaration(&self) -> &'static StepType {
        &COLLECT_DTMF_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if let Some(answer) = answer(turn, Last::Answered) {
            return answer;
        }
        if turn.is_in(Last::Asked) {
            return Move::Child(branch(turn, turn.data).to_owned());
        }
        collect(turn, turn.data, "silence")
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Prepares
    }
}

/// Plays a sound, waits for digits as the settings of a step say, and remembers `asked`.
pub(super) fn collect(turn: &Turn<'_>, data: &Fields, sound: &str) -> Move {
    let Ok(for_speech) = speech_input::variables(turn, data) else { return apologize(turn) };
    let one = Settings(data).terminator();
    let keys: String =
        one.into_iter().chain(Settings(data).terminators()).filter(|key| is_key(key)).collect();
    let question = Question {
        sound,
        digits_max: Settings(data).digits_max(),
        first_ms: Settings(data).first_digit_ms(),
        next_ms: Settings(data).next_digit_ms(),
        terminators: match keys.as_str() {
            _ if Settings(data).takes_any_digit() => "none",
            "" => "#",
            keys => keys,
        },
        variable: &format!("{PREFIX}{}", name(data)),
    };
    // Without a key, the switch would leave earlier digits in the variable.
    let application = question.application().with(question.variable, "");
    Move::run(application.with_all(for_speech), Last::Asked)
}

/// The child that follows a collection with these settings.
pub(super) fn branch(turn: &Turn<'_>, data: &Fields) -> &'static str {
    let has_digits = turn.facts.variables.get(name(data)).is_some_and(|digits| !digits.is_empty());
    if has_digits || speech_input::has_spoken(turn, data) { "_" } else { TIMEOUT }
}

/// Whether a member of the previous release would mishandle the step.
pub(super) fn is_recent(step: Step<'_>) -> bool {
    Settings(step.data().0).takes_any_digit() || step.children().any(|(key, _)| key == TIMEOUT)
}

/// The names under which the steps of a program store digits.
pub(crate) fn collections(program: &Program) -> impl Iterator<Item = &str> {
    let steps = program.nodes.iter().filter(|node| node.module == CollectDtmf.name());
    steps.map(|node| name(&node.data))
}

fn name(data: &Fields) -> &str {
    match Settings(data).collection() {
        name if is_name(name) => name,
        _ => DEFAULT_COLLECTION,
    }
}

/// The channel variable whose digits the switch's script reports.
const DIGITS: &str = "fipple_digits";

/// A sound, and the digits that the caller presses meanwhile or afterwards.
pub(super) struct Question<'a> {
    pub(super) sound: &'a str,
    pub(super) digits_max: u64,
    /// How long to wait for the first digit, in milliseconds.
    pub(super) first_ms: u64,
    /// How long to wait for each further digit, in milliseconds.
    pub(super) next_ms: u64,
    /// Keys that end the input.
    pub(super) terminators: &'a str,
    pub(super) variable: &'a str,
}

impl<'a> Question<'a> {
    /// A question whose answer is in the step's outcome.
    pub(super) fn new(sound: &'a str, digits_max: u64, first_ms: u64) -> Self {
        let (next_ms, terminators) = (NEXT_DIGIT_MS, "#");
        Self { sound, digits_max, first_ms, next_ms, terminators, variable: DIGITS }
    }

    pub(super) fn application(&self) -> Application {
        let most = u64::from(DIGITS_TIMEOUT_MAX_MS);
        let argument = format!(
            "1 {} {} {} {} {} {}",
            self.digits_max.clamp(1, u64::from(DIGITS_MAX) - 1),
            self.sound,
            self.variable,
            self.first_ms.clamp(1, most),
            self.terminators,
            self.next_ms.clamp(1, most),
        );
        Application::new("read", argument)
    }
}
