//! Call queues. The defaults are Kazoo's.

use crate::view;

view! {
    /// A queue in which callers wait for agents.
    pub struct Queue {
        /// Its name.
        name: &'a str = "name";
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
