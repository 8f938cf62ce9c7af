//! What a scripted party is to do.

use std::fmt;
use std::time::Duration;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Script {
    pub(super) role: Role,
    pub(super) actions: Vec<Action>,
    /// For the whole call, including the wait for it.
    pub(super) timeout: Duration,
    pub(super) transcriber: Option<Transcriber>,
}

/// The service that becomes the account's transcription service.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Transcriber {
    pub(super) url: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) api_key: Option<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Role {
    /// Calls a number of the office.
    Caller { from: String, to: String },
    /// Calls an application, at this DID or a spare one.
    Tester { from: String, to: Option<String>, pivot: Pivot },
    /// Takes the next call to this number.
    Callee { number: String, response: Response },
}

/// The settings of the step that asks the application.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Pivot {
    pub(super) voice_url: String,
    pub(super) method: Method,
    pub(super) req_format: Format,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(super) enum Method {
    Post,
    Get,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(super) enum Format {
    Twiml,
    Kazoo,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Response {
    Answer,
    Busy,
    NoAnswer,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) enum Action {
    Press(String),
    NoInput,
    /// For this long, and then perhaps presses a key.
    Speak(Duration, Option<char>),
    Say(String),
    Expect(String),
    Wait(Duration),
    Kill,
    HangUp,
}

/// As on the command line.
impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Press(digits) => write!(f, "--press {digits}"),
            Self::NoInput => f.write_str("--no-input"),
            Self::Speak(time, key) => {
                write!(f, "--speak {}{}", time.as_secs_f64(), String::from_iter(*key))
            }
            Self::Say(text) => write!(f, "--say {text:?}"),
            Self::Expect(text) => write!(f, "--expect {text:?}"),
            Self::Wait(time) => write!(f, "--wait {}", time.as_secs_f64()),
            Self::Kill => f.write_str("--kill"),
            Self::HangUp => f.write_str("--hang-up"),
        }
    }
}
