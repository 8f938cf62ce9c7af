//! `acdc_member`, `acdc_queue` and `acdc_agent`: callers wait in a queue until an agent is free.
//! The switch has the queue, so that it works on while nodes die.

use fipple_model::{AgentStatus, Queue, User, words};
use serde_json::{Value, json};

use super::Module;
use super::answer::answer;
use super::do_not_disturb::{remember, say};
use crate::caller::Caller;
use crate::dial::Target;
use crate::engine::{Application, Fields, Last, Move, Turn, states};
use crate::music::account_music;
use crate::schema::{Branch, Category, Field, StepType, THEN, id_of, ignored, word};
use crate::sound::sound;
use crate::text::{is_plain, name as shown_name};

/// As many queues as fit into one step.
const QUEUES_MAX: usize = 50;

/// The channel variable with the ID of the caller's last queue, a colon, and the Unix time at which
/// he entered it. The record of the call has it.
pub const QUEUE: &str = "fipple_queue";

const ACTION: Field = word("action", "Action", "The agent's new status", &Action::WORDS)
    .labeled(&["Log in", "Log out", "Pause", "Resume"])
    .required();

static ACDC_MEMBER_STEP: StepType = StepType {
    name: "acdc_member",
    label: "Wait in a queue",
    about: "Holds the caller in a queue until an agent is free",
    category: Category::Talk,
    settings: &[
        id_of("id", "Queue", "The queue to enter", "queue").required(),
        ignored("priority"),
    ],
    branches: &[Branch { key: "_", label: "Nobody is free" }],
    keys: None,
};

static ACDC_QUEUE_STEP: StepType = StepType {
    name: "acdc_queue",
    label: "Agent login for one queue",
    about: "Changes the caller's agent status in one queue",
    category: Category::Features,
    settings: &[
        id_of("id", "Queue", "The queue whose calls the agent takes", "queue").required(),
        ACTION,
    ],
    branches: THEN,
    keys: None,
};

static ACDC_AGENT_STEP: StepType = StepType {
    name: "acdc_agent",
    label: "Agent login for all queues",
    about: "Changes the caller's agent status in all of their queues",
    category: Category::Features,
    settings: &[ACTION, ignored("presence_id"), ignored("presence_state"), ignored("timeout")],
    branches: THEN,
    keys: None,
};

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
    fn declaration(&self) -> &'static StepType {
        &ACDC_MEMBER_STEP
    }

    fn next(&self, turn: &Turn<'_>) -> Move {
        let queue = turn.document(turn.node.id());
        let name = queue_name(&turn.program.account.id, turn.node.id());
        let Some((queue, name)) = queue.zip(name).filter(|_| !turn.is_in(Last::Waited)) else {
            return Move::next();
        };
        answer(turn, Last::Answered).unwrap_or_else(|| wait(turn, Queue(queue), &name))
    }
}

fn wait(turn: &Turn<'_>, queue: Queue<'_>, name: &str) -> Move {
    let caller = Caller::inside(turn);
    let label = shown_name(queue.name());
    // FreeSWITCH cuts a caller's name off before its last colon.
    let label = if queue.shows_name() && !label.is_empty() { label + " - " } else { String::new() };
    let argument = format!("fipple_queue.lua wait {name} {}", wait_arguments(turn, queue));
    let application = Application::new("lua", argument)
        // The caller continues here after that time.
        .with("fifo_orbit_exten", format!("_continue_:{}", longest_wait(queue)))
        .with(QUEUE, format!("{}:{}", turn.node.id(), turn.facts.now_ms / 1_000))
        .with("fipple_queue_label", label)
        .with("fipple_queue_caller_name", caller.name)
        .with("fipple_queue_caller_number", caller.number);
    Move::run(application, Last::Waited)
}

/// In seconds.
pub(crate) fn longest_wait(queue: Queue<'_>) -> u64 {
    match queue.wait_seconds() {
        0 => Queue::default().wait_seconds(),
        seconds => seconds,
    }
}

/// What `fipple_queue.lua wait` takes after the queue's name.
pub(crate) fn wait_arguments(turn: &Turn<'_>, queue: Queue<'_>) -> String {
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
    // For the lamps that watch the queue.
    let realm = Some(turn.program.account.realm.as_str()).filter(|realm| is_plain(realm, "._-"));
    let misses = if queue.has_permanent_agents() {
        0
    } else {
        turn.program.account.view().agent_misses_max()
    };
    format!("{interval} {most} {needs_agent} {music} {} {misses}", realm.unwrap_or("-"))
}

/// The caller's phone as an agent: in the queue that `id` names (`acdc_queue`), or in all queues of
/// its user (`acdc_agent`).
pub(super) struct Agent(pub(super) &'static str);

impl Module for Agent {
    fn declaration(&self) -> &'static StepType {
        if self.has_id() { &ACDC_QUEUE_STEP } else { &ACDC_AGENT_STEP }
    }

    /// The document tells all switches within seconds, and the script this one at once.
    fn next(&self, turn: &Turn<'_>) -> Move {
        let (words, status) = match Action::of(turn.node.action()) {
            Some(Action::Login) => ("agent-logged_in", AgentStatus::Ready),
            Some(Action::Resume) => ("agent-resume", AgentStatus::Ready),
            Some(Action::Pause) => ("agent-pause", AgentStatus::Paused),
            Some(Action::Logout) | None => ("agent-logged_out", AgentStatus::LoggedOut),
        };
        let change = change(turn, &self.queues(turn), status);
        match (turn.state().unwrap_or(State::Over), change.zip(turn.facts.device.as_ref())) {
            (State::Arrived, _) => remember(turn, State::Answered),
            (State::Answered, None) => say(turn, "agent-not_call_center_agent", State::Over),
            (State::Answered, Some((change, device))) => {
                say(turn, words, State::Told).after_writing(device, change.patch)
            }
            (State::Told, Some((change, _))) => {
                Move::run(Application::new("lua", change.script), State::Over)
            }
            _ => Move::next(),
        }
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

/// None if the caller's phone is in no queue.
fn change(turn: &Turn<'_>, queues: &[String], status: AgentStatus) -> Option<AgentChange> {
    let username = turn.dialing_device()?.sip_username()?;
    let queues: Vec<_> =
        queues.iter().filter_map(|id| Some((id.as_str(), turn.document(id)?))).collect();
    let account = (turn.program.account.id.as_str(), turn.program.account.realm.as_str());
    AgentChange::new(
        account,
        (username, turn.calling_party().user),
        &queues,
        (status, turn.facts.now_ms),
    )
}

/// A phone's new status in some queues.
#[derive(Clone, Debug)]
pub struct AgentChange {
    /// For the phone's document.
    pub patch: Value,
    /// See [`agent_change`].
    pub script: String,
}

impl AgentChange {
    /// `account` is its ID and realm. None if there are no queues.
    pub fn new(
        account: (&str, &str),
        (username, user): (&str, Option<User<'_>>),
        queues: &[(&str, &Fields)],
        (status, now_ms): (AgentStatus, u64),
    ) -> Option<Self> {
        let script = agent_change(account, username, queues, status == AgentStatus::Ready)?;
        let login = |id: &str, queue: Queue<'_>| {
            let is_listed = user.is_some_and(|user| user.queue_ids().any(|own| own == id));
            let stays = is_listed && queue.has_permanent_agents();
            let status = match status {
                AgentStatus::LoggedOut if stays => AgentStatus::Paused,
                status => status,
            };
            json!({ "status": status.word(), "at_ms": now_ms, "needs_roster": is_listed })
        };
        let logins: Fields =
            queues.iter().map(|(id, queue)| ((*id).into(), login(id, Queue(queue)))).collect();
        Some(Self { patch: json!({ "pvt_queues": logins }), script })
    }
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
