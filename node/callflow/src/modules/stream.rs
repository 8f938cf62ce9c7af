//! `stream` lets the caller talk to a program, and `listen` lets a program hear the call.

use fipple_model::{is_media_id, view};
use serde_json::Value;

use super::answer::answer;
use super::{Module, Nature, Refers};
use crate::engine::{Application, Fields, Last, Move, Node, Turn, Wanted, states};
use crate::music::account_music;
use crate::sound::sound;
use crate::stream::{STREAM_SCRIPT, StreamSettings, listen_argument, stream_wish};
use crate::text::is_plain;

/// The child for a program that cannot be reached.
const FAILED: &str = "failed";

/// The most children that a program can hand over to, and the longest name of one. The ticket lists
/// them.
const BRANCHES_MAX: usize = 20;
const BRANCH_MAX_BYTES: usize = 32;

view! {
    struct Settings {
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
    stream_wish(turn.data, listens, (turn.facts.caller_as_received(), &turn.route.number)).ok()
}

/// None if the call's switch or the node cannot carry streams.
fn ticket<'a>(turn: &Turn<'a>, wish: &Fields) -> Option<&'a str> {
    let wanted = Wanted::Ticket(Value::from(wish.clone()).to_string());
    turn.look(wanted).first().map(|(ticket, _)| ticket.as_str())
}

fn wrong_setting(node: &Node) -> Option<String> {
    stream_wish(&node.data, false, ("", "")).err().map(|wrong| wrong.to_string())
}

pub(super) struct Stream;

impl Module for Stream {
    fn name(&self) -> &'static str {
        "stream"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["api_key_id", "parameters", "play_before", "reconnect", "url"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        if turn.is_in(State::Talked) {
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

    fn refers(&self, node: &Node) -> Refers {
        let sound = Some(Settings(&node.data).play_before()).filter(|id| is_media_id(id));
        Refers::live(sound.into_iter().chain([StreamSettings(&node.data).api_key_id()]))
    }

    fn problem(&self, node: &Node) -> Option<String> {
        let branches = node.children.keys().filter(|name| is_branch(name)).count();
        let too_many = format!("a program can hand over to {BRANCHES_MAX} children: remove some");
        wrong_setting(node).or((branches > BRANCHES_MAX).then_some(too_many))
    }

    fn can_choose(&self, _: &Node, branch: &str) -> bool {
        [FAILED, "_"].contains(&branch) || is_branch(branch)
    }
}

fn failed(turn: &Turn<'_>) -> Move {
    match turn.node.child(FAILED) {
        Some(_) => Move::Child(FAILED.to_owned()),
        None => Move::HangUp("NORMAL_TEMPORARY_FAILURE".to_owned()),
    }
}

pub(super) struct Listen;

impl Module for Listen {
    fn name(&self) -> &'static str {
        "listen"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["api_key_id", "parameters", "reconnect", "track", "url"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let wish = wish(turn, true).filter(|_| turn.is_first());
        let argument = wish.and_then(|wish| Some(listen_argument(ticket(turn, &wish)?, &wish)));
        argument.map_or_else(Move::next, |it| Move::run(Application::new("lua", it), Last::Listens))
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::live([StreamSettings(&node.data).api_key_id()])
    }

    fn problem(&self, node: &Node) -> Option<String> {
        wrong_setting(node)
    }

    fn nature(&self, _: &Node) -> Nature {
        Nature::Prepares
    }
}
