//! The steps of a flow as people write them, and the application that each one runs on the switch.

use serde::Deserialize;

use super::Step;
use super::cause::is_cause;

/// The most digits that a step can ask for. FreeSWITCH gets `DIGITS_ROOM` at most.
pub const DIGITS_MAX: u32 = 128;

/// The most that FreeSWITCH has room for. With one more, it writes past the end of its memory.
const DIGITS_ROOM: u32 = 127;

/// The most times that a step can ask for digits. No caller stays for more.
pub const DIGITS_TRIES_MAX: u32 = 100;

/// The longest time that a step can wait for a digit, in milliseconds: ten minutes, enough to find
/// the letter with the account number.
pub const DIGITS_TIMEOUT_MAX_MS: u32 = 600_000;

/// The highest limit for a recording, in seconds: a day, which is longer than any call.
pub const RECORD_MAX_SECONDS: u32 = 86_400;

/// The longest time that a step can let a phone ring, in seconds: an hour.
pub const BRIDGE_TIMEOUT_MAX_SECONDS: u32 = 3_600;

/// One step, such as `{ do = "play", file = "welcome.wav" }`.
///
/// Each step runs exactly one application, because the channel itself starts a step and marks it as
/// done.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub enum Action {
    /// Answers the call, unless it is already answered.
    Answer {},
    /// Plays a file, a tone or anything else that the switch can open.
    Play {
        /// What to play.
        file: String,
    },
    /// Asks the caller for digits.
    CollectDigits(CollectDigits),
    /// Records the caller, until a limit is reached or the caller presses `*`.
    Record {
        /// The file. If the switch cannot write it, it hangs up the call.
        path: String,
        /// The longest recording, in seconds. Without a limit if missing.
        limit_seconds: Option<u32>,
        /// The energy below which the caller counts as silent: FreeSWITCH's `silence_thresh`.
        silence_threshold: Option<u32>,
        /// The length of the silence that ends the recording, in seconds.
        silence_seconds: Option<u32>,
    },
    /// Starts to record the whole call, and continues with the next step at once.
    RecordSession {
        /// The file, as in `record`. Its name can contain spaces.
        path: String,
        /// The longest recording, in seconds. Until the call ends if missing.
        limit_seconds: Option<u32>,
    },
    /// Connects the caller to another party, until one of them hangs up. If nobody answers, the
    /// flow continues if the dialplan has set `continue_on_fail`. Otherwise the switch hangs up.
    Bridge {
        /// A dial string.
        to: String,
        /// How long to let it ring, in seconds. The switch's own limit if missing.
        timeout_seconds: Option<u32>,
    },
    /// Hangs up, which ends the flow.
    Hangup {
        /// The hangup cause, as FreeSWITCH names it.
        #[serde(default = "normal_clearing")]
        cause: String,
    },
    /// Runs any application of the switch.
    Execute {
        /// The application's name.
        application: String,
        /// The application's argument, in its own syntax.
        #[serde(default)]
        argument: String,
    },
}

/// How to ask for digits.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CollectDigits {
    /// The fewest digits that are valid, at least 1.
    pub min: u32,
    /// The most digits. The step ends when the caller has dialled them.
    pub max: u32,
    /// How many times to ask.
    #[serde(default = "one")]
    pub tries: u32,
    /// How long to wait for the next digit, in milliseconds.
    pub timeout_ms: u32,
    /// The keys that end the input early. None if empty.
    #[serde(default)]
    pub terminators: String,
    /// The prompt. It stops at the first digit.
    pub prompt: String,
    /// What to play when the input is wrong, before the prompt plays again.
    #[serde(default = "short_silence")]
    pub invalid_prompt: String,
    /// The channel variable that receives the digits.
    pub variable: String,
    /// A regular expression that the digits must match.
    #[serde(default = "any_digits")]
    pub pattern: String,
}

/// A field of a step has a wrong value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{field}` {problem}")]
pub struct InvalidField {
    /// The field's name.
    pub field: &'static str,
    /// What is wrong.
    pub problem: String,
}

fn one() -> u32 {
    1
}

fn short_silence() -> String {
    "silence_stream://250".to_owned()
}

fn any_digits() -> String {
    r"\d+".to_owned()
}

fn normal_clearing() -> String {
    "NORMAL_CLEARING".to_owned()
}

impl Action {
    /// Turns the step into an application and its argument.
    ///
    /// # Errors
    /// If the application would misunderstand or ignore a field.
    pub fn lower(&self) -> Result<Step, InvalidField> {
        let (application, argument) = match self {
            Self::Answer {} => ("answer", String::new()),
            Self::Play { file } => ("playback", text("file", file)?.to_owned()),
            Self::CollectDigits(digits) => ("play_and_get_digits", digits.argument()?),
            Self::Record { path, limit_seconds, silence_threshold, silence_seconds } => {
                ("record", record(path, *limit_seconds, *silence_threshold, *silence_seconds)?)
            }
            Self::RecordSession { path, limit_seconds } => {
                recording("path", text("path", path)?)?;
                let limit = within("limit_seconds", *limit_seconds, RECORD_MAX_SECONDS)?;
                // Unlike `record`, it takes what follows a space for its options.
                let is_quoted = path.contains(' ') && !path.contains(['\'', '\\']);
                let file = if is_quoted { format!("'{path}'") } else { path.clone() };
                let limit = limit.map(|limit| format!(" +{limit}")).unwrap_or_default();
                ("record_session", file + &limit)
            }
            Self::Bridge { to, timeout_seconds } => {
                dial_string("to", text("to", to)?)?;
                let timeout =
                    within("timeout_seconds", *timeout_seconds, BRIDGE_TIMEOUT_MAX_SECONDS)?;
                let ring = timeout.map(|seconds| format!("{{originate_timeout={seconds}}}"));
                ("bridge", ring.unwrap_or_default() + to)
            }
            Self::Hangup { cause } if is_cause(cause) => ("hangup", cause.clone()),
            // The switch would replace it with NORMAL_CLEARING.
            Self::Hangup { cause } => {
                return wrong(
                    "cause",
                    format!("is {cause:?}, which FreeSWITCH does not know as a hangup cause"),
                );
            }
            Self::Execute { application, argument } => (application.as_str(), argument.clone()),
        };
        Ok(Step { application: application.to_owned(), argument })
    }
}

impl CollectDigits {
    fn argument(&self) -> Result<String, InvalidField> {
        let Self { min, max, tries, timeout_ms, terminators, variable, .. } = self;
        within("max", Some(*max), DIGITS_MAX)?;
        within("min", Some(*min), *max)?;
        within("tries", Some(*tries), DIGITS_TRIES_MAX)?;
        within("timeout_ms", Some(*timeout_ms), DIGITS_TIMEOUT_MAX_MS)?;
        if !terminators.chars().all(|key| "0123456789*#ABCD".contains(key)) {
            return wrong(
                "terminators",
                format!("is {terminators:?}: use only the keys 0 to 9, *, # and A to D"),
            );
        }
        let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte);
        if variable.is_empty() || !variable.bytes().all(plain) {
            return wrong("variable", "can contain only letters, digits, '_', '-' and '.'");
        }
        if variable.to_ascii_lowercase().starts_with("fipple_") {
            return wrong(
                "variable",
                "cannot begin with fipple_: fipple controls the call with such variables",
            );
        }
        let (min, max) = ((*min).min(DIGITS_ROOM), (*max).min(DIGITS_ROOM));
        let terminators = if terminators.is_empty() { "none" } else { terminators };
        let prompt = word("prompt", &self.prompt)?;
        let invalid_prompt = word("invalid_prompt", &self.invalid_prompt)?;
        let pattern = expression("pattern", &self.pattern)?;
        Ok(format!(
            "{min} {max} {tries} {timeout_ms} {terminators} {prompt} {invalid_prompt} {variable} \
             {pattern}"
        ))
    }
}

fn record(
    path: &str,
    limit_seconds: Option<u32>,
    silence_threshold: Option<u32>,
    silence_seconds: Option<u32>,
) -> Result<String, InvalidField> {
    recording("path", word("path", path)?)?;
    // To FreeSWITCH, 0 means no limit.
    let limit = within("limit_seconds", limit_seconds, RECORD_MAX_SECONDS)?.unwrap_or(0);
    match (silence_threshold, within("silence_seconds", silence_seconds, RECORD_MAX_SECONDS)?) {
        (None, None) if limit == 0 => Ok(path.to_owned()),
        (None, None) => Ok(format!("{path} {limit}")),
        (Some(0), _) => wrong("silence_threshold", "is 0, but no sound is below 0"),
        (Some(threshold), Some(seconds)) => Ok(format!("{path} {limit} {threshold} {seconds}")),
        (Some(_), None) => wrong("silence_seconds", "is missing: silence_threshold needs it"),
        (None, Some(_)) => wrong("silence_threshold", "is missing: silence_seconds needs it"),
    }
}

fn wrong<T>(field: &'static str, problem: impl Into<String>) -> Result<T, InvalidField> {
    Err(InvalidField { field, problem: problem.into() })
}

/// Checks that a number is from 1 to `most`.
fn within(
    field: &'static str,
    number: Option<u32>,
    most: u32,
) -> Result<Option<u32>, InvalidField> {
    match number {
        Some(number) if number == 0 || number > most => {
            wrong(field, format!("is {number}, but can only be 1 to {most}"))
        }
        number => Ok(number),
    }
}

/// Checks a text that is the application's whole argument.
fn text<'a>(field: &'static str, text: &'a str) -> Result<&'a str, InvalidField> {
    if text.is_empty() || text.trim() != text || text.contains(char::is_control) {
        return wrong(
            field,
            "cannot be empty, contain control characters, or begin or end with a space",
        );
    }
    Ok(text)
}

/// Checks one of several arguments. The switch splits them at spaces, and gives quotes and
/// backslashes a meaning of their own (`switch_separate_string`).
fn word<'a>(field: &'static str, text: &'a str) -> Result<&'a str, InvalidField> {
    if text.is_empty()
        || text.contains(|c: char| c.is_whitespace() || c.is_control() || "'\"\\".contains(c))
    {
        return wrong(
            field,
            "cannot be empty, or contain spaces, quotes, backslashes or control characters",
        );
    }
    Ok(text)
}

/// Checks a regular expression that is one of several arguments. The switch keeps a backslash,
/// unless it forms an escape sequence with the next character.
fn expression<'a>(field: &'static str, text: &'a str) -> Result<&'a str, InvalidField> {
    word(field, &text.replace('\\', "."))?;
    let mut characters = text.chars();
    while let Some(character) = characters.next() {
        if character == '\\' && characters.next().is_none_or(|next| "nrts\\".contains(next)) {
            return wrong(field, r"cannot contain \n, \r, \t, \s or \\, or end with a backslash");
        }
    }
    Ok(text)
}

/// Checks the path of a recording. The switch puts its sound prefix before a path that is not
/// absolute, and derives the format from the extension. If it cannot open the file, it hangs up.
fn recording(field: &'static str, path: &str) -> Result<(), InvalidField> {
    let by_variable = path.contains("${");
    if !(path.starts_with('/') || path.contains("://") || path.starts_with("${")) {
        return wrong(field, "has to be an absolute path, such as /var/spool/fipple/a.wav");
    }
    let name = path.rsplit('/').next().unwrap_or_default();
    let has_extension = name.rsplit_once('.').is_some_and(|(stem, extension)| {
        !stem.is_empty()
            && !extension.is_empty()
            && extension.bytes().all(|byte| byte.is_ascii_alphanumeric())
    });
    if !has_extension && !by_variable {
        return wrong(field, "needs an extension that names the format, such as .wav");
    }
    Ok(())
}

/// Checks that the brackets in a dial string match: an open one would swallow what follows.
fn dial_string(field: &'static str, text: &str) -> Result<(), InvalidField> {
    let mut open = Vec::new();
    for character in text.chars() {
        match character {
            '{' => open.push('}'),
            '[' => open.push(']'),
            '}' | ']' if open.pop() != Some(character) => {
                return wrong(field, format!("has a {character:?} without its opening bracket"));
            }
            _ => {}
        }
    }
    match open.pop() {
        Some(missing) => wrong(field, format!("has an opening bracket without its {missing:?}")),
        None => Ok(()),
    }
}

#[cfg(test)]
#[path = "action_tests.rs"]
mod tests;
