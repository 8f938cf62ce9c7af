//! Who supervises which queues.

use crate::{List, Principal, Privilege, Role, User, view, words};

view! {
    /// A user as a supervisor.
    pub struct Supervisor {
        /// Their queues. If it is unset, a supervisor sees all of them.
        queue_ids: Option<List<'a, &'a str>> = "supervised_queues";
        /// Whether an admin has chosen those. Under 0.2.0, users could write that field themselves.
        is_appointed: bool = "pvt_supervises";
    }

    /// A queue's settings for supervisors.
    pub struct Supervision {
        /// Who hears a tone when a supervisor joins a call.
        tone: EavesdropTone = "eavesdrop_tone" or EavesdropTone::Nobody;
    }
}

words! {
    /// Who hears that a supervisor has joined.
    pub enum EavesdropTone {
        Nobody = "none",
        Agent = "agent",
        Both = "both",
    }
}

impl Supervisor<'_> {
    /// Whether they may join a queue's calls. Admins have to be assigned to it too.
    pub fn may_eavesdrop(self, queue: &str) -> bool {
        let has_role = Principal(self.0).role() == Some(Role::Supervisor)
            || User::new("", self.0).privilege() == Privilege::Admin;
        let is_assigned = self.queue_ids().is_some_and(|mut own| own.any(|it| it == queue));
        has_role && is_assigned && self.is_appointed() && Principal(self.0).allows_logins()
    }
}
