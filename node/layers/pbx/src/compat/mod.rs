//! What exists only for older releases. A piece that needs a module's insides is in its `compat`.
//!
//! | piece | needed by | can go |
//! |---|---|---|
//! | `all_give_tickets` | members before 0.1.0 | when none can join |
//! | `site_pings` | the what-if of 0.2.0 | when no such member can join |
//! | `accounts::compat` | members before 0.3.1 | check by check, with its format |
//! | `history::compat` | CDRs before 0.2.0 | when those have expired |
//! | `media::disk::compat` | clusters created before 0.2.0 | when all have migrated |
//!
//! In place, since each is a line in a rule:
//!
//! - Stored data: CDRs without facts (`records/facts.rs`), account names without normalization
//!   (`former_plain_name`), and passwords in a webhook's URL (`accounts/webhook_login.rs`).
//! - Older members: calls of `check_format` and `members_behind`; switches that nobody announces
//!   (`catalog/claims.rs`); calls that are admitted by address (`directory/admission.rs`).
//! - Older scripts: the callers of `Features::has`, and replies that are a script's usage.

pub(crate) mod site_pings;

use fipple_cluster::Members;

/// Whether switches can ask for tickets. A member of an earlier release gives none to the switches
/// that it answers, and their calls would be refused.
pub(crate) fn all_give_tickets(members: &Members) -> bool {
    let mut heard_of = members.all.values().filter(|member| !member.version.is_empty());
    heard_of.all(|member| member.gives_tickets)
}

#[cfg(test)]
mod tests {
    use fipple_cluster::Member;
    use fipple_protocol::NodeId;

    use super::*;

    #[test]
    fn switches_ask_for_tickets_unless_a_member_is_known_to_give_none() {
        let asks = |all: &[(&str, bool)]| {
            let members = all.iter().zip(0..).map(|(&(version, gives_tickets), number)| {
                let id = NodeId::from_bytes([number; 16]);
                (id, Member { version: version.to_owned(), gives_tickets, ..Member::example(id) })
            });
            all_give_tickets(&Members { all: members.collect() })
        };
        assert!(asks(&[("2", true), ("2", true)]));
        assert!(asks(&[("2", true), ("", false)]));
        assert!(!asks(&[("2", true), ("1", false)]));
    }
}
