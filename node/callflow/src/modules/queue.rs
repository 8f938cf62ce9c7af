//! `acdc_member`, `acdc_queue` and `acdc_agent`: callers wait in a queue until an agent is free.
//! The switch has the queue, in mod_fifo, so that it works on while nodes die.

use fipple_model::{Queue, words};

use super::answer::answer;
use super::do_not_disturb::{remember, say};
use super::{Module, Refers, needs_id};
use crate::dial::Target;
use crate::engine::{Application, Fields, Last, Move, Node, Turn, states};
use crate::music::account_music;
use crate::sound::sound;
use crate::text::is_plain;

/// As many queues as fit into one step.
const QUEUES_MAX: usize = 50;

/// The channel variable with the ID of the caller's last queue, a colon, and the Unix time at which
/// he entered it. The record of the call has it.
pub const QUEUE: &str = "fipple_queue";

words! {
    enum Action {
        Login = "login",
        Logout = "logout",
        Pause = "pause",
        Resume = "resume",
    }
}

states! {
    /// What an agent's step has done last.
    enum State {
        Arrived = "",
        Answered = "answered",
        Told = "told",
        Over = "over",
    }
}

/// A caller who waits.
pub(super) struct Member;

impl Module for Member {
    fn name(&self) -> &'static str {
        "acdc_member"
    }

    fn settings(&self) -> &'static [&'static str] {
        &["id"]
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let queue = turn.document(turn.node.id());
        let name = queue_name(&turn.program.account.id, turn.node.id());
        let Some((queue, name)) = queue.zip(name).filter(|_| !turn.is_in(Last::Waited)) else {
            return Move::next();
        };
        answer(turn, Last::Answered).unwrap_or_else(|| wait(turn, Queue(queue), &name))
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::live([node.id()])
    }

    fn problem(&self, node: &Node) -> Option<String> {
        needs_id(node, "queue")
    }
}

fn wait(turn: &Turn<'_>, queue: Queue<'_>, name: &str) -> Move {
    let interval =
        if queue.announces_position() { queue.announcement_seconds().max(10) } else { 0 };
    let most = queue.capacity();
    let needs_agent = match queue.admits_when_empty() {
        Some(false) => "agent",
        Some(true) => "always",
        None => "any",
    };
    let music = sound(turn, queue.music_id()).or_else(|| account_music(turn));
    let music = music.unwrap_or_else(|| "-".to_owned());
    let longest = match queue.wait_seconds() {
        0 => Queue::default().wait_seconds(),
        seconds => seconds,
    };
    let mut argument =
        format!("fipple_queue.lua wait {name} {interval} {most} {needs_agent} {music}");
    // For the lamps that watch the queue.
    let realm = Some(turn.program.account.realm.as_str()).filter(|realm| is_plain(realm, "._-"));
    let misses = turn.program.account.view().agent_misses_max();
    argument += &format!(" {} {misses}", realm.unwrap_or("-"));
    let application = Application::new("lua", argument)
        // The caller continues here after that time.
        .with("fifo_orbit_exten", format!("_continue_:{longest}"))
        .with(QUEUE, format!("{}:{}", turn.node.id(), turn.facts.now_ms / 1_000));
    Move::run(application, Last::Waited)
}

/// The caller's phone as an agent: in the queue that `id` names (`acdc_queue`), or in all queues of
/// its user (`acdc_agent`).
pub(super) struct Agent(pub(super) &'static str);

impl Module for Agent {
    fn name(&self) -> &'static str {
        self.0
    }

    fn settings(&self) -> &'static [&'static str] {
        if self.has_id() { &["action", "id"] } else { &["action"] }
    }

    /// The switch comes last, because it may call the phone at once.
    fn next(&self, turn: &Turn<'_>) -> Move {
        let action = Action::of(turn.node.action());
        let change = change(turn, &self.queues(turn), action);
        match (turn.state().unwrap_or(State::Over), change) {
            (State::Arrived, _) => remember(turn, State::Answered),
            (State::Answered, None) => say(turn, "agent-not_call_center_agent", State::Over),
            (State::Answered, Some(_)) => {
                let words = match action {
                    Some(Action::Logout) => "agent-logged_out",
                    Some(Action::Pause) => "agent-pause",
                    Some(Action::Resume) => "agent-resume",
                    _ => "agent-logged_in",
                };
                say(turn, words, State::Told)
            }
            (State::Told, Some(change)) => Move::run(change, State::Over),
            _ => Move::next(),
        }
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::live([node.id()])
    }

    fn problem(&self, node: &Node) -> Option<String> {
        let is_valid = Action::of(node.action()).is_some();
        if !is_valid {
            return Some("set `action` to login, logout, pause or resume".to_owned());
        }
        if self.has_id() { needs_id(node, "queue") } else { None }
    }
}

impl Agent {
    fn has_id(&self) -> bool {
        self.0 == "acdc_queue"
    }

    fn queues(&self, turn: &Turn<'_>) -> Vec<String> {
        if self.has_id() {
            return vec![turn.node.id().to_owned()];
        }
        let queues =
            turn.calling_party().user.map(|user| user.queue_ids().map(str::to_owned).collect());
        queues.unwrap_or_default()
    }
}

/// Tells the switch where the caller's phone takes calls; none if that is nowhere.
fn change(turn: &Turn<'_>, queues: &[String], action: Option<Action>) -> Option<Application> {
    let username = turn.calling_device()?.sip_username()?;
    let queues: Vec<_> =
        queues.iter().filter_map(|id| Some((id.as_str(), turn.document(id)?))).collect();
    let account = (turn.program.account.id.as_str(), turn.program.account.realm.as_str());
    let is_there = matches!(action, Some(Action::Login | Action::Resume));
    Some(Application::new("lua", agent_change(account, username, &queues, is_there)?))
}

/// The script with which a switch lets a phone take the calls of queues, or no longer. `account` is
/// its ID and realm. None if there are no queues.
pub fn agent_change(
    (account, realm): (&str, &str),
    username: &str,
    queues: &[(&str, &Fields)],
    is_there: bool,
) -> Option<String> {
    let phone = Target::Phone(username.to_owned()).phone(realm)?;
    let words = queues.iter().take(QUEUES_MAX).filter_map(|(id, queue)| {
        let name = queue_name(account, id)?;
        let (rings, rests) = (Queue(queue).ring_seconds(), Queue(queue).wrapup_seconds());
        Some(format!("{name}:{}:{rests}", rings.max(1)))
    });
    let words: Vec<String> = words.collect();
    if words.is_empty() {
        return None;
    }
    let verb = if is_there { "join" } else { "leave" };
    // The agent's leg belongs to the account too, so that its record does.
    let phone = format!("{{fipple_account={account}}}{phone}");
    Some(format!("fipple_queue.lua {verb} {phone} {}", words.join(" ")))
}

/// The name of a queue on the switch, where all accounts share them.
pub fn queue_name(account: &str, id: &str) -> Option<String> {
    (is_plain(id, "-_") && is_plain(account, "-_")).then(|| format!("{account}-{id}"))
}
