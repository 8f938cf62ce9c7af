//! The command lines of `fipple demo call` and `fipple demo answer`.

use std::ffi::OsString;
use std::time::Duration;

use clap::{Arg, ArgAction, ArgMatches, Args, FromArgMatches, Subcommand};
use hyper::Uri;

use super::script::{Action, Format, Method, Pivot, Response, Role, Script, Transcriber};
use crate::Error;
use crate::cli::demo::office::CALL_MAX;
use crate::cli::demo::sandbox::{Access, DEMO_VARIABLE};
use crate::config::ignore_empty_variables;

const CALL_EXAMPLES: &str = "\
Examples:
  fipple demo call http://localhost:5000/voice --press 1 --press '4711#' --kill
  fipple demo call http://localhost:5000/voice --expect Welcome -- flask run
  fipple demo call http://localhost:5000/voice --say 'Where is my order?' --expect shipped
  fipple demo call +12125550100 --press 2";

const ANSWER_EXAMPLES: &str = "\
Examples:
  fipple demo answer +14155550123 --press 1 -- python remind.py +14155550123
  fipple demo answer +14155550123 --busy";

/// The longest number of E.164.
const NUMBER_MAX_DIGITS: usize = 15;

/// What a switch buffers for one channel.
const PRESSED_MAX: usize = 128;

#[derive(Subcommand, Clone, Debug)]
pub(in crate::cli::demo) enum Scripted {
    /// Call an application, and print what it says
    #[command(after_help = CALL_EXAMPLES)]
    Call(Call),
    /// Take a call that an application places or dials, and print what it says
    #[command(after_help = ANSWER_EXAMPLES)]
    Answer(Answer),
}

#[derive(Args, Clone, Debug)]
pub(in crate::cli::demo) struct Call {
    /// The application's URL, or one of the office's DIDs
    #[arg(value_name = "URL|DID", value_parser = target)]
    target: Target,
    /// The caller ID
    #[arg(long, value_name = "NUMBER", default_value = "+14155550123", value_parser = number)]
    from: String,
    /// The DID that leads to the URL [default: a spare one]
    #[arg(long, value_name = "DID", value_parser = number)]
    to: Option<String>,
    /// What the URL returns [default: twiml]
    #[arg(long)]
    format: Option<Format>,
    /// How the URL is requested [default: post]
    #[arg(long)]
    method: Option<Method>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Clone, Debug)]
pub(in crate::cli::demo) struct Answer {
    /// The number that the application calls
    #[arg(value_parser = number)]
    number: String,
    /// Reject the call with 486 Busy Here
    #[arg(long, conflicts_with = "no_answer")]
    busy: bool,
    /// Ring until the application gives up
    #[arg(long)]
    no_answer: bool,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Clone, Debug)]
#[command(r#defer = ignore_empty_variables)]
pub(in crate::cli::demo) struct Common {
    /// Fail if the call has not ended by then
    // Longer than the minute for which a call rings by default.
    #[arg(long, value_name = "SECONDS", default_value = "90", value_parser = seconds)]
    timeout: Duration,
    /// Make this the sandbox's transcription service, and print a voice agent's words
    #[arg(long, value_name = "URL", env = "FIPPLE_TRANSCRIBER")]
    transcriber: Option<String>,
    /// That service's API key
    #[arg(long, value_name = "KEY", env = "FIPPLE_TRANSCRIBER_KEY", hide_env_values = true)]
    #[arg(requires = "transcriber")]
    transcriber_key: Option<String>,
    /// Use this running demo. Without one, the command starts and removes its own
    #[arg(long, value_name = "KEY@ADDRESS", env = DEMO_VARIABLE, hide_env_values = true)]
    #[arg(value_parser = Access::parse)]
    pub(in crate::cli::demo) demo: Option<Access>,
    /// Starts the application, with API_URL, ACCOUNT_ID, API_KEY, API_KEY_ID and DID in its
    /// environment. It is stopped after the call
    #[arg(last = true, value_name = "COMMAND")]
    pub(super) application: Vec<OsString>,
    #[command(flatten)]
    actions: Actions,
}

#[derive(Clone, Debug)]
enum Target {
    Url(String),
    Number(String),
}

/// A checked command line.
pub(in crate::cli::demo) struct Plan {
    pub(super) script: Script,
    pub(in crate::cli::demo) common: Common,
}

impl Scripted {
    pub(in crate::cli::demo) fn plan(self) -> Result<Plan, Error> {
        let (role, common) = match self {
            Self::Call(call) => (call.role()?, call.common),
            Self::Answer(answer) => (answer.role()?, answer.common),
        };
        let actions = common.actions.0.clone();
        if let Some([_, next]) = actions.windows(2).find(|pair| pair[0] == Action::HangUp) {
            return Err(Error::Usage(format!("{next} cannot follow --hang-up")));
        }
        let api_key = common.transcriber_key.clone();
        let transcriber = common.transcriber.clone().map(|url| Transcriber { url, api_key });
        Ok(Plan { script: Script { role, actions, timeout: common.timeout, transcriber }, common })
    }
}

impl Call {
    fn role(&self) -> Result<Role, Error> {
        let Self { target, from, to, format, method, .. } = self.clone();
        match target {
            Target::Url(voice_url) => {
                let method = method.unwrap_or(Method::Post);
                let req_format = format.unwrap_or(Format::Twiml);
                Ok(Role::Tester { from, to, pivot: Pivot { voice_url, method, req_format } })
            }
            Target::Number(_) if to.is_some() || format.is_some() || method.is_some() => {
                Err(Error::Usage("--to, --format and --method need a URL, not a DID".into()))
            }
            Target::Number(to) => Ok(Role::Caller { from, to }),
        }
    }
}

impl Answer {
    fn role(&self) -> Result<Role, Error> {
        let response = match (self.busy, self.no_answer) {
            (true, _) => Response::Busy,
            (_, true) => Response::NoAnswer,
            _ => Response::Answer,
        };
        let why = match self.common.actions.0.first() {
            Some(action) if response != Response::Answer => {
                format!("{action} needs an answered call: leave out --busy and --no-answer")
            }
            _ if self.common.demo.is_none() && self.common.application.is_empty() => format!(
                "nothing could place the call. Name the application's command after --, or set \
                 {DEMO_VARIABLE} as `fipple demo` prints it"
            ),
            _ => return Ok(Role::Callee { number: self.number.clone(), response }),
        };
        Err(Error::Usage(why))
    }
}

/// The flags of the script, in their order, which clap's derived parsers do not keep.
#[derive(Clone, Debug)]
struct Actions(Vec<Action>);

type Parser = fn(&str) -> Result<Action, String>;

/// Each flag, the name of its value if it has one, its parser and its help.
const ACTIONS: [(&str, Option<&str>, Parser, &str); 8] = [
    ("press", Some("DIGITS"), press, "Press these digits when the call next waits for some"),
    ("say", Some("TEXT"), say, "Say this at the next question, or to a voice agent"),
    ("no-input", None, |_| Ok(Action::NoInput), "Let the next wait for digits time out"),
    ("speak", Some("SECONDS[#]"), speak, "Speak into the next recording, then press # if given"),
    ("expect", Some("TEXT"), expect, "Wait for a new line of the transcript with this text"),
    ("wait", Some("SECONDS"), |text| seconds(text).map(Action::Wait), "Do nothing for this long"),
    ("kill", None, |_| Ok(Action::Kill), "Kill the node that controls the answered call"),
    ("hang-up", None, |_| Ok(Action::HangUp), "Hang up"),
];

impl Args for Actions {
    fn augment_args(command: clap::Command) -> clap::Command {
        command.args(ACTIONS.map(|(name, value, parser, help)| {
            let flag = Arg::new(name).long(name).help(help).action(ArgAction::Append);
            let flag = flag.value_parser(parser).help_heading("Script, in the order given");
            match value {
                Some(value) => flag.value_name(value),
                None => flag.num_args(0).default_missing_value(name),
            }
        }))
    }

    fn augment_args_for_update(command: clap::Command) -> clap::Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for Actions {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut all = Vec::new();
        for (name, ..) in ACTIONS {
            let actions = matches.get_many::<Action>(name).into_iter().flatten().cloned();
            all.extend(matches.indices_of(name).into_iter().flatten().zip(actions));
        }
        all.sort_by_key(|(index, _)| *index);
        Ok(Self(all.into_iter().map(|(_, action)| action).collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|actions| *self = actions)
    }
}

fn press(text: &str) -> Result<Action, String> {
    let is_dtmf = text.chars().all(|it| matches!(it, '0'..='9' | '*' | '#'));
    (is_dtmf && (1..=PRESSED_MAX).contains(&text.len()))
        .then(|| Action::Press(text.to_owned()))
        .ok_or_else(|| format!("must be 1 to {PRESSED_MAX} of the digits 0 to 9, * and #"))
}

fn speak(text: &str) -> Result<Action, String> {
    let key = text.chars().next_back().filter(|it| matches!(it, '*' | '#'));
    Ok(Action::Speak(seconds(&text[..text.len() - usize::from(key.is_some())])?, key))
}

fn say(text: &str) -> Result<Action, String> {
    words(text).map(Action::Say)
}

fn expect(text: &str) -> Result<Action, String> {
    words(text).map(Action::Expect)
}

fn words(text: &str) -> Result<String, String> {
    (!text.trim().is_empty()).then(|| text.to_owned()).ok_or("is empty".into())
}

fn seconds(text: &str) -> Result<Duration, String> {
    let time = text.parse().ok().and_then(|it| Duration::try_from_secs_f64(it).ok());
    time.filter(|time| !time.is_zero() && *time <= CALL_MAX)
        .ok_or_else(|| format!("must be more than 0 and at most {} seconds", CALL_MAX.as_secs()))
}

fn number(text: &str) -> Result<String, String> {
    let digits = text.strip_prefix('+').unwrap_or(text);
    let fits = (1..=NUMBER_MAX_DIGITS).contains(&digits.len());
    (fits && digits.bytes().all(|it| it.is_ascii_digit()))
        .then(|| text.to_owned())
        .ok_or_else(|| "must be a phone number, such as +14155550123".into())
}

fn target(text: &str) -> Result<Target, String> {
    let uri = text.parse::<Uri>().ok().filter(|uri| uri.host().is_some());
    match uri.as_ref().and_then(Uri::scheme_str) {
        Some("http" | "https") => Ok(Target::Url(text.to_owned())),
        _ => number(text).map(Target::Number).map_err(|_| {
            "must be a URL such as http://localhost:5000/voice, or a DID such as +12125550100"
                .into()
        }),
    }
}
