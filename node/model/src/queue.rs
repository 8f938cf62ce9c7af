//! Call queues. The defaults are Kazoo's.

use crate::{List, view, words};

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
    /// Whether a phone takes a queue's calls.
    pub enum AgentStatus {
        Ready = "ready",
        Paused = "paused",
        LoggedOut = "logged_out",
    }
}

view! {
    /// The last login, logout or pause of a phone in a queue.
    pub struct AgentLogin {
        /// What it has led to.
        status: AgentStatus = "status" or AgentStatus::LoggedOut;
        /// Whether the phone's user was on the queue's roster. The login then ends with that.
        needs_roster: bool = "needs_roster";
        /// When it was made, in Unix milliseconds. This tells it from an earlier one.
        at_ms: u64 = "at_ms";
    }
}
