//! `acdc_member`, `acdc_queue` and `acdc_agent`: callers wait in a queue until an agent is free.
//! The switch has the queue, in mod_fifo, so that it works on while nodes die.

use super::answer::answer;
use super::do_not_disturb::{remember, say};
use super::{Module, Refers, needs_id};
use crate::dial::Target;
use crate::engine::{Application, Fields, Move, Node, Turn, flag, number, object, text, texts};
use crate::music::account_music;
use crate::sound::sound;
use crate::text::is_plain;
use crate::users::user_of;

/// How long an agent's phone rings, and how long it has peace after a call, in seconds, as in
/// Kazoo.
const RINGS_S: u64 = 15;
const REST_S: u64 = 0;

/// After how many calls in a row that he has not answered an agent is logged out, as in Kazoo. An
/// account can set another number as `max_connect_failures`, and 0 for no limit.
const MISSES: u64 = 3;

/// How long a caller waits at most, in seconds, as in Kazoo.
const WAITS_S: u64 = 3_600;

/// How often callers hear their position, in seconds, as in Kazoo.
const INTERVAL_S: u64 = 30;

/// As many queues as fit into one step.
const QUEUES_MAX: usize = 50;

/// The channel variable with the ID of the caller's last queue, a colon, and the Unix time at which
/// he entered it. The record of the call has it.
pub const QUEUE: &str = "fipple_queue";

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
        let queue = turn.document(text(turn.data, "id"));
        let name = queue_name(&turn.program.account.id, text(turn.data, "id"));
        let Some((queue, name)) = queue.zip(name).filter(|_| turn.memory != "waited") else {
            return Move::next();
        };
        answer(turn, "answered").unwrap_or_else(|| wait(turn, queue, &name))
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::live([text(&node.data, "id")])
    }

    fn problem(&self, node: &Node) -> Option<String> {
        needs_id(node, "queue")
    }
}

fn wait(turn: &Turn<'_>, queue: &Fields, name: &str) -> Move {
    let announced = object(queue, "announcements");
    let is_told =
        announced.is_some_and(|one| flag(one, "position_announcements_enabled") == Some(true));
    let interval = announced.and_then(|one| number(one, "interval")).unwrap_or(INTERVAL_S);
    let interval = if is_told { interval.max(10) } else { 0 };
    let most = number(queue, "max_queue_size").unwrap_or(0);
    let needs_agent = match flag(queue, "enter_when_empty") {
        Some(false) => "agent",
        Some(true) => "always",
        None => "any",
    };
    let music = sound(turn, text(queue, "moh")).or_else(|| account_music(turn));
    let music = music.unwrap_or_else(|| "-".to_owned());
    let longest = number(queue, "connection_timeout").filter(|seconds| *seconds > 0);
    let mut argument =
        format!("fipple_queue.lua wait {name} {interval} {most} {needs_agent} {music}");
    // For the lamps that watch the queue.
    let realm = Some(turn.program.account.realm.as_str()).filter(|realm| is_plain(realm, "._-"));
    let misses = number(&turn.program.account.fields, "max_connect_failures").unwrap_or(MISSES);
    argument += &format!(" {} {misses}", realm.unwrap_or("-"));
    let application = Application::new("lua", argument)
        // The caller continues here after that time.
        .with("fifo_orbit_exten", format!("_continue_:{}", longest.unwrap_or(WAITS_S)))
        .with(QUEUE, format!("{}:{}", text(turn.data, "id"), turn.facts.now_ms / 1_000));
    Move::run(application, "waited")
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

    /// The memory is `answered`, `told` when the agent knows, and `over` when the switch does. The
    /// switch comes last, because it may call the phone at once.
    fn next(&self, turn: &Turn<'_>) -> Move {
        let action = text(turn.data, "action");
        let change = change(turn, &self.queues(turn), action);
        match (turn.memory, change) {
            ("", _) => remember(turn, "answered"),
            ("answered", None) => say(turn, "agent-not_call_center_agent", "over"),
            ("answered", Some(_)) => {
                let words = match action {
                    "logout" => "agent-logged_out",
                    "pause" => "agent-pause",
                    "resume" => "agent-resume",
                    _ => "agent-logged_in",
                };
                say(turn, words, "told")
            }
            ("told", Some(change)) => Move::run(change, "over"),
            _ => Move::next(),
        }
    }

    fn refers(&self, node: &Node) -> Refers {
        Refers::live([text(&node.data, "id")])
    }

    fn problem(&self, node: &Node) -> Option<String> {
        let is_valid = ["login", "logout", "pause", "resume"].contains(&text(&node.data, "action"));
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
            return vec![text(turn.data, "id").to_owned()];
        }
        let device = turn.facts.device.as_deref().and_then(|device| turn.document(device));
        let user = device.and_then(|device| turn.document(user_of(device)));
        let queues = user.map(|user| texts(user, "queues").map(str::to_owned).collect());
        queues.unwrap_or_default()
    }
}

/// Tells the switch where the caller's phone takes calls; none if that is nowhere.
fn change(turn: &Turn<'_>, queues: &[String], action: &str) -> Option<Application> {
    let device = turn.document(turn.facts.device.as_deref()?)?;
    let username = text(object(device, "sip")?, "username");
    let queues: Vec<_> =
        queues.iter().filter_map(|id| Some((id.as_str(), turn.document(id)?))).collect();
    let account = (turn.program.account.id.as_str(), turn.program.account.realm.as_str());
    let is_there = matches!(action, "login" | "resume");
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
        let seconds = |setting, usual| number(queue, setting).unwrap_or(usual);
        let (rings, rests) =
            (seconds("agent_ring_timeout", RINGS_S), seconds("agent_wrapup_time", REST_S));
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
