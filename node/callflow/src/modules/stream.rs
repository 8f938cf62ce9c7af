//! `stream` lets the caller talk to a program, and `listen` lets a program hear the call.

use fipple_message::message;
use fipple_model::view;
use serde_json::{Value, json};

use super::answer::answer;
use super::play::apologize;
use super::{Module, Nature, Problem};
use crate::application::{Parties, Warning};
use crate::engine::{Application, Fields, Last, Move, Node, Turn, Wanted, states};
use crate::music::account_music;
use crate::schema::{
    ANY_TEXT, Branch, BranchKeys, Category, Field, Form, Preset, StepType, THEN, flag, formed,
    id_of, map, text, word,
};
use crate::sound::sound;
use crate::stream::{STREAM_SCRIPT, TRACKS, URL_MAX_BYTES, listen_argument, stream_wish};
use crate::text::is_plain;

/// The child for a program that cannot be reached.
const FAILED: &str = "failed";

/// The script's cause if it has reached no node.
const NO_NODE: &str = "NO_ROUTE_DESTINATION";

/// The most children that a program can hand over to, and the longest name of one. The ticket lists
/// them.
const BRANCHES_MAX: usize = 20;
const BRANCH_MAX_BYTES: usize = 32;

const URL: Field = formed(
    "url",
    "Address of the application",
    "Its WebSocket URL",
    1,
    URL_MAX_BYTES,
    Form::WebSocket,
)
.required();
const PARAMETERS: Field = map(
    "parameters",
    "Parameters",
    "Values for the application, up to 1,000 bytes in all",
    &ANY_TEXT,
);
const API_KEY: Field =
    id_of("api_key_id", "API key", "The key that signs the handshake", "api_key");
const RECONNECT: Field =
    flag("reconnect", "Reconnect", "Whether to connect again if the connection is lost");

static STREAM_STEP: StepType = StepType {
    name: "stream",
    label: "Connect to an application",
    about: "Connects the caller to a voice agent, which can hand over to a named branch",
    category: Category::Talk,
    settings: &[
        URL,
        PARAMETERS,
        text("play_before", "Greeting", "The media or tone that callers first hear in full")
            .refers_to("media"),
        API_KEY,
        RECONNECT,
    ],
    branches: &[
        Branch { key: "_", label: "It has finished" },
        Branch { key: FAILED, label: "It cannot be reached" },
    ],
    keys: Some(BranchKeys::Value),
};

static LISTEN_STEP: StepType = StepType {
    name: "listen",
    label: "Stream audio to an application",
    about: "Forks the call's audio to an application, and continues",
    category: Category::Talk,
    settings: &[
        URL,
        word("track", "Audio", "Which direction the application hears", &TRACKS)
            .labeled(&["Both directions", "From the caller", "To the caller"])
            .assumes(Preset::Word("both")),
        PARAMETERS,
        API_KEY,
        RECONNECT,
    ],
    branches: THEN,
    keys: None,
};

view! {
    pub(super) struct Settings {
        play_before: &'a str = "play_before";
    }
}

states! {
    /// What the step has done last.
    enum State {
        Answered = "answered",
        Played = "played",
        Talked = "talked",
    }
}

/// Whether a program can hand the caller over to this child.
fn is_branch(name: &str) -> bool {
    ![FAILED, "_"].contains(&name) && name.len() <= BRANCH_MAX_BYTES && is_plain(name, "_-")
}

fn wish(turn: &Turn<'_>, listens: bool) -> Option<Fields> {
    let Parties { from, to, .. } = Parties::of(turn, false);
    stream_wish(turn.data, listens, (&from, to)).ok()
}

/// None if the call's switch or the node cannot carry streams.
fn ticket<'a>(turn: &Turn<'a>, wish: &Fields) -> Option<&'a str> {
    let wanted = Wanted::Ticket(Value::from(wish.clone()).to_string());
    turn.look(wanted).first().map(|(ticket, _)| ticket.as_str())
}

fn wrong_parameters(node: &Node) -> Option<Problem> {
    let wrong = stream_wish(&node.data, false, ("", "")).err()?;
    let why = message!("must be an object with texts, of up to 1,000 bytes");
    (wrong.field == PARAMETERS.name).then_some(("data.parameters", why))
}

pub(super) struct Stream;

impl Module for Stream {
    fn declaration(&self) -> &'static StepType {
        &STREAM_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if turn.is_in(State::Talked) {
            if turn.outcome.disposition == NO_NODE {
                let why = message!(
                    "no node carries audio streams for this switch: set `streams` in fipple.toml"
                );
                turn.look(Wanted::Warnings(json!([Warning::new(String::new(), why)]).to_string()));
            }
            return match turn.outcome.digits.as_str() {
                _ if !turn.outcome.was_answered() => failed(turn),
                "" => Move::next(),
                choice => Move::Child(choice.to_owned()),
            };
        }
        let before =
            sound(turn, Settings(turn.data).play_before()).filter(|_| !turn.is_in(State::Played));
        if let Some(answer) = answer(turn, State::Answered) {
            return answer;
        } else if let Some(file) = before {
            // It may say that a machine answers, so no key stops it.
            let play = Application::new("playback", file).with("playback_terminators", "none");
            return Move::run(play, State::Played);
        }
        let Some(mut wish) = wish(turn, false) else { return failed(turn) };
        let branches = turn.node.children.keys().filter(|name| is_branch(name)).take(BRANCHES_MAX);
        wish.insert("branches".to_owned(), branches.map(String::as_str).collect());
        let music = account_music(turn).unwrap_or_else(|| "-".to_owned());
        let Some(ticket) = ticket(turn, &wish) else { return failed(turn) };
        let argument = format!("{STREAM_SCRIPT} talk {ticket} {music}");
        Move::run(Application::new("lua", argument), State::Talked)
    }

    fn problem(&self, node: &Node) -> Option<Problem> {
        if node.children.keys().filter(|name| is_branch(name)).count() > BRANCHES_MAX {
            return Some(("children", message!("must have at most {0} branches", BRANCHES_MAX)));
        }
        wrong_parameters(node)
    }

    fn can_choose(&self, _: &Node, branch: &str) -> bool {
        [FAILED, "_"].contains(&branch) || is_branch(branch)
    }
}

fn failed(turn: &Turn<'_>) -> Move {
    match turn.node.child(FAILED) {
        Some(_) => Move::Child(FAILED.to_owned()),
        None if turn.route.is_from_application => apologize(turn),
        None => Move::HangUp("NORMAL_TEMPORARY_FAILURE".to_owned()),
    }
}

pub(super) struct Listen;

impl Module for Listen {
    fn declaration(&self) -> &'static StepType {
        &LISTEN_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let wish = wish(turn, true).filter(|_| turn.is_first());
        let argument = wish.and_then(|wish| Some(listen_argument(ticket(turn, &wish)?, &wish)));
        argument.map_or_else(Move::next, |it| Move::run(Application::new("lua", it), Last::Listens))
    }

    fn problem(&self, node: &Node) -> Option<Problem> {
        wrong_parameters(node)
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Prepares
    }
}
