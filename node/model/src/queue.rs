//! Call queues. The defaults are Kazoo's.

use crate::{Device, List, User, view, words};

view! {
    /// A queue in which callers wait for agents.
    pub struct Queue {
        /// Its name.
        name: &'a str = "name";
        /// Which of its free agents ring.
        strategy: QueueStrategy = "strategy" or QueueStrategy::RingAll;
        /// The users that come first in that choice.
        agent_order: List<'a, &'a str> = "agent_order";
        /// Whether the agents on its roster take calls without logging in. They can only pause.
        has_permanent_agents: bool = "permanent_agents";
        /// Whether agents see its name before the caller's.
        shows_name: bool = "show_queue_name";
        /// The longest wait that meets its service level.
        service_level_seconds: u64 = "service_level_seconds" or 20;
        /// How long an agent's phone rings.
        ring_seconds: u64 = "agent_ring_timeout" or 15;
        /// An agent's pause after each call.
        wrapup_seconds: u64 = "agent_wrapup_time";
        /// How long a caller waits at most.
        wait_seconds: u64 = "connection_timeout" or 3_600;
        /// How many callers can wait; 0 if unlimited.
        capacity: u64 = "max_queue_size";
        /// Whether callers may wait while no agent is logged in.
        admits_when_empty: Option<bool> = "enter_when_empty";
        /// Its music on hold.
        music_id: &'a str = "moh";
        /// Whether callers hear their position.
        announces_position: bool = "announcements.position_announcements_enabled";
        /// How often they do.
        announcement_seconds: u64 = "announcements.interval" or 30;
        /// The media that they hear at the same interval.
        message_id: Option<&'a str> = "announcements.message";
        /// The numbers of the callers who go ahead of all others.
        vip_numbers: List<'a, &'a str> = "vip_numbers";
        /// The agents who ring only for a caller who has waited.
        second_tier: List<'a, &'a str> = "second_tier.agents";
        /// How long that wait is.
        second_tier_seconds: u64 = "second_tier.delay" or 20;
        /// What agents can choose from when they pause.
        pause_reasons: List<'a, &'a str> = "pause_reasons";
        /// The page for an agent who answers, with placeholders.
        crm_url: Option<&'a str> = "crm_url";
        /// The digit with which a caller asks for a callback.
        callback_digit: Option<&'a str> = "breakout.dtmf";
        /// How often a callback is tried.
        callback_attempts: u64 = "breakout.attempts" or 3;
        /// The pause between two attempts.
        callback_retry_seconds: u64 = "breakout.retry_delay" or 300;
    }
}

words! {
    /// How a queue chooses among its free agents.
    pub enum QueueStrategy {
        RingAll = "ring_all",
        RoundRobin = "round_robin",
        LongestIdle = "most_idle",
        FixedOrder = "agent_order",
    }
}

words! {
    /// Whether an agent takes a queue's calls.
    pub enum AgentStatus {
        Ready = "ready",
        Paused = "paused",
        LoggedOut = "logged_out",
    }
}

view! {
    /// The last login, logout or pause of an agent: a user, or a phone that has none.
    pub struct AgentLogin {
        /// What it has led to.
        status: AgentStatus = "status" or AgentStatus::LoggedOut;
        /// Whether the user was on the queue's roster. The login then ends with that.
        needs_roster: bool = "needs_roster";
        /// When it was made, in Unix milliseconds. This tells it from an earlier one.
        at_ms: u64 = "at_ms";
        /// Why the agent has paused.
        reason: Option<&'a str> = "reason";
        /// Equals `at_ms` in a phone's copy of its user's login, which nodes of 0.2.0 read. A flag
        /// would outlast their own patches.
        copied_at_ms: Option<u64> = "copied_at_ms";
    }
}

impl<'a> AgentLogin<'a> {
    /// The one that counts: the user's, unless a node of 0.2.0 has logged the phone in or out
    /// since.
    pub fn latest(user: Option<User<'a>>, phone: Option<Device<'a>>, queue: &str) -> Option<Self> {
        let own = phone.and_then(|phone| phone.queue_logins().get(queue));
        let own = own.filter(|login| login.copied_at_ms() != Some(login.at_ms()));
        let users = user.and_then(|user| user.queue_logins().get(queue));
        own.into_iter().chain(users).max_by_key(|login| login.at_ms())
    }
}

impl AgentStatus {
    /// An agent's status as far as documents tell. Only the switch knows of automatic logouts.
    pub fn of_agent(
        user: Option<User<'_>>,
        phone: Option<Device<'_>>,
        (id, queue): (&str, Queue<'_>),
    ) -> Self {
        let is_listed = user.is_some_and(|user| user.queue_ids().any(|own| own == id));
        let login =
            AgentLogin::latest(user, phone, id).filter(|it| is_listed || !it.needs_roster());
        match login.map_or(Self::LoggedOut, AgentLogin::status) {
            Self::LoggedOut if is_listed && queue.has_permanent_agents() => Self::Ready,
            status => status,
        }
    }
}

/// The pause reasons of an agent in these queues. Star codes number them from 1.
pub fn pause_reasons<'a>(queues: impl IntoIterator<Item = Queue<'a>>) -> Vec<&'a str> {
    let mut seen = std::collections::BTreeSet::new();
    queues.into_iter().flat_map(Queue::pause_reasons).filter(|it| seen.insert(*it)).collect()
}
