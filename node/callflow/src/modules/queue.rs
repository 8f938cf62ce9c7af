//! `acdc_member`, `acdc_queue` and `acdc_agent`: callers wait in a queue until an agent is free.
//! The switch has the queue, so that it works on while nodes die.

use fipple_model::{AgentStatus, Queue, User, pause_reasons, view, words};
use fipple_protocol::{Inert, inert};
use serde_json::{Value, json};

use super::Module;
use super::answer::answer;
use super::do_not_disturb::{remember, say};
use super::transfer::capture;
use crate::breakout::callback_number;
use crate::caller::Caller;
use crate::dial::Target;
use crate::engine::{Application, Fields, Last, Move, Turn, states};
use crate::music::account_music;
use crate::number::normalized;
use crate::phones::devices_of;
use crate::schema::{Branch, Category, Field, StepType, THEN, id_of, ignored, integer, word};
use crate::sound::sound;
use crate::text::is_plain;

/// As many queues as fit into one step.
const QUEUES_MAX: usize = 50;

/// The channel variable with the ID of the caller's last queue, a colon, and the Unix time at which
/// he entered it. The record of the call has it.
pub const QUEUE: &str = "fipple_queue";

/// As in Kazoo. A queue's VIP callers have it.
const PRIORITY_MAX: u8 = 255;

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
        integer(
            "priority",
            "Priority",
            "Callers with a higher priority are served first",
            0,
            PRIORITY_MAX as i64,
        )
        .lenient(),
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

view! {
    pub(super) struct Settings {
        priority: u64 = "priority";
    }
}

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
        let has_left = turn.is_in(Last::Waited) || turn.is_in(Last::Said);
        if turn.is_in(Last::Waited) && turn.node.child("_").is_none() {
            return say(turn, "queue-unavailable", Last::Said);
        }
        let Some((queue, name)) = queue.zip(name).filter(|_| !has_left) else {
            return Move::next();
        };
        answer(turn, Last::Answered).unwrap_or_else(|| wait(turn, Queue(queue), &name))
    }
}

fn wait(turn: &Turn<'_>, queue: Queue<'_>, name: &str) -> Move {
    let caller = Caller::inside(turn);
    let label = Inert::name(if queue.shows_name() { queue.name() } else { "" });
    let label = if label.is_empty() { label } else { inert!("{} - ", label) };
    let argument = format!("fipple_queue.lua wait {name} {}", wait_arguments(turn, queue));
    let application = Application::new("lua", argument)
        // The caller continues here after that time.
        .with("fifo_orbit_exten", format!("_continue_:{}", longest_wait(queue)))
        .with(QUEUE, format!("{}:{}", turn.node.id(), turn.facts.now_ms / 1_000))
        .with("fipple_queue_priority", priority(turn, queue).unwrap_or_default())
        .with("fipple_queue_callback", callback_number(turn, queue).unwrap_or_default())
        .with("fipple_queue_label", label)
        .with("fipple_queue_caller_name", Inert::name(&caller.name))
        .with("fipple_queue_caller_number", caller.number);
    Move::run(application, Last::Waited)
}

/// None for an ordinary caller.
fn priority(turn: &Turn<'_>, queue: Queue<'_>) -> Option<String> {
    let full = |number: &str| normalized(number, &turn.program.account.country);
    let (caller, most) = (full(&turn.facts.caller_number), PRIORITY_MAX.into());
    let is_vip = queue.vip_numbers().any(|number| full(number) == caller);
    let priority = if is_vip { most } else { Settings(turn.data).priority().min(most) };
    (priority > 0).then(|| priority.to_string())
}

/// In seconds.
pub(crate) fn announcement_interval(queue: Queue<'_>) -> u64 {
    queue.announcement_seconds().max(10)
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
    let interval = if queue.announces_position() { announcement_interval(queue) } else { 0 };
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

/// The caller as an agent: in the queue that `id` names (`acdc_queue`), or in all of their queues
/// (`acdc_agent`).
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
        let ids = self.queues(turn);
        let queues: Vec<_> =
            ids.iter().filter_map(|id| Some((id.as_str(), turn.document(id)?))).collect();
        let change = change(turn, &queues, status);
        match (turn.state().unwrap_or(State::Over), change.zip(turn.facts.device.as_ref())) {
            (State::Arrived, _) => remember(turn, State::Answered),
            (State::Answered, None) => say(turn, "agent-not_call_center_agent", State::Over),
            (State::Answered, Some((_, device))) => {
                let reasons = pause_reasons(queues.iter().map(|(_, queue)| Queue(queue)));
                let has_reasons = status == AgentStatus::Paused && !reasons.is_empty();
                let dialed = capture(turn).filter(|digits| has_reasons && !digits.is_empty());
                let place = dialed.as_ref().and_then(|it| it.parse::<usize>().ok()?.checked_sub(1));
                let reason = place.and_then(|place| reasons.get(place).copied());
                if dialed.is_some() && reason.is_none() {
                    return say(turn, "menu-invalid_entry", State::Over);
                }
                let user = turn.calling_party().user;
                let phones =
                    user.map_or_else(|| vec![device.clone()], |it| devices_of(turn, it.id));
                let writes = AgentChange::writes(
                    (phones, user),
                    &queues,
                    (status, turn.facts.now_ms),
                    reason,
                );
                let told = say(turn, words, State::Told);
                writes.into_iter().rfold(told, |then, (id, patch)| then.after_writing(&id, patch))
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
fn change(turn: &Turn<'_>, queues: &[(&str, &Fields)], status: AgentStatus) -> Option<AgentChange> {
    let username = turn.dialing_device()?.sip_username()?;
    let account = (turn.program.account.id.as_str(), turn.program.account.realm.as_str());
    AgentChange::new(
        account,
        (username, turn.calling_party().user),
        queues,
        (status, turn.facts.now_ms),
    )
}

/// A phone's new status in some queues.
#[derive(Clone, Debug)]
pub struct AgentChange {
    /// For the phone's document.
    pub patch: Value,
    /// See [`agent_change`].
    pub script: Inert,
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
        Some(Self { patch: logins(user, queues, (status, now_ms), None), script })
    }

    /// The patches, by document, that give an agent a status. It belongs to the user, so that it
    /// holds for any phone that they get later.
    pub fn writes(
        (phones, user): (Vec<String>, Option<User<'_>>),
        queues: &[(&str, &Fields)],
        (status, now_ms): (AgentStatus, u64),
        reason: Option<&str>,
    ) -> Vec<(String, Value)> {
        let patch = |more| logins(user, queues, (status, now_ms), Some(more));
        let own = patch(("reason", json!(reason)));
        let of_phone =
            if user.is_some() { patch(("copied_at_ms", json!(now_ms))) } else { own.clone() };
        let phones = phones.into_iter().map(|phone| (phone, of_phone.clone()));
        user.map(|user| (user.id.to_owned(), own)).into_iter().chain(phones).collect()
    }
}

/// A patch with a login for each queue. `more` is a further field of each.
fn logins(
    user: Option<User<'_>>,
    queues: &[(&str, &Fields)],
    (status, now_ms): (AgentStatus, u64),
    more: Option<(&str, Value)>,
) -> Value {
    let login = |id: &str, queue: Queue<'_>| {
        let is_listed = user.is_some_and(|user| user.queue_ids().any(|own| own == id));
        let stays = is_listed && queue.has_permanent_agents();
        let status = match status {
            AgentStatus::LoggedOut if stays => AgentStatus::Paused,
            status => status,
        };
        let mut login =
            json!({ "status": status.word(), "at_ms": now_ms, "needs_roster": is_listed });
        if let Some((name, value)) = &more {
            login[*name] = value.clone();
        }
        login
    };
    let logins: Fields =
        queues.iter().map(|(id, queue)| ((*id).into(), login(id, Queue(queue)))).collect();
    json!({ "pvt_queues": logins })
}

/// The script with which a switch lets a phone take the calls of queues, or no longer. `account` is
/// its ID and realm. None if there are no queues.
pub fn agent_change(
    (account, realm): (&str, &str),
    username: &str,
    queues: &[(&str, &Fields)],
    is_there: bool,
) -> Option<Inert> {
    let phone = Target::Phone(username.to_owned()).phone(realm)?;
    let words = queues.iter().take(QUEUES_MAX).filter_map(|(id, queue)| {
        let name = queue_name(account, id)?;
        let (rings, rests) = (Queue(queue).ring_seconds(), Queue(queue).wrapup_seconds());
        Some(inert!("{}:{}:{}", name, rings.max(1), rests))
    });
    let words: Vec<Inert> = words.collect();
    if words.is_empty() {
        return None;
    }
    let verb = if is_there { "join" } else { "leave" };
    // The agent's leg belongs to the account too, so that its record does.
    let phone = inert!("{{fipple_account={}}}{}", account, phone);
    Some(inert!("fipple_queue.lua {} {} {}", verb, phone, Inert::join(words, " ")))
}

/// The name of a queue on the switch, where all accounts share them.
pub fn queue_name(account: &str, id: &str) -> Option<String> {
    (is_plain(id, "-_") && is_plain(account, "-_")).then(|| format!("{account}-{id}"))
}
