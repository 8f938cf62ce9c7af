//! Whose turn it is, and what expires. tests/storage runs the jobs with real nodes.

use super::plan::Plan;
use super::stored::{Attempt, Job, Listed, Report, Requests, Saved, Schedule, Timing};
use super::{DAY_MS, HOUR_MS, MINUTE_MS};
use crate::backup::Summary;

const NOON_MS: u64 = 21_000 * DAY_MS + 12 * HOUR_MS;

fn attempt(started_at_ms: u64) -> Attempt {
    Attempt { job: Job::Backup, target: String::new(), request: 0, started_at_ms, live_nodes: 2 }
}

/// Two nodes at noon, of which `a` has made the last backup.
fn plan(at_ms: u64) -> Plan {
    let (attempt, summary) = (attempt(at_ms), Summary::default());
    let saved = Saved {
        attempt,
        at_ms,
        summary,
        snapshots: Vec::new(),
        pruning_problem: None,
        pruning_codes: None,
    };
    Plan {
        schedule: Schedule::default(),
        requests: Requests::default(),
        reports: vec![Report { node: "a".into(), saved: Some(saved), ..Report::default() }],
        nodes: vec!["a".into(), "b".into()],
        now_ms: NOON_MS,
    }
}

fn turns(plan: &Plan) -> [Option<usize>; 2] {
    ["a", "b"].map(|node| Some(plan.turn_of(node)?.1))
}

#[test]
fn a_backup_is_due_once_a_period_even_after_a_wrong_clock() {
    let two_ms = NOON_MS - 10 * HOUR_MS;
    assert_eq!(plan(two_ms).due(), None);
    assert_eq!(plan(two_ms - 1).due(), Some(Job::Backup));
    assert_eq!(plan(NOON_MS + 365 * DAY_MS).due(), Some(Job::Backup));
}

#[test]
fn the_next_node_takes_over_from_one_that_dies_at_work() {
    let mut plan = plan(NOON_MS - DAY_MS);
    assert_eq!(turns(&plan), [Some(0), Some(1)]);
    plan.reports[0].running = Some(attempt(NOON_MS));
    assert_eq!(turns(&plan), [None, None]);
    plan.nodes.remove(0);
    assert_eq!(turns(&plan), [None, Some(0)]);
}

#[test]
fn a_node_that_fails_backs_off_until_the_operator_asks() {
    let mut plan = plan(NOON_MS - DAY_MS);
    plan.reports[0].fail(attempt(NOON_MS), NOON_MS, "full".into());
    assert_eq!(turns(&plan), [None, Some(0)]);
    plan.now_ms += MINUTE_MS;
    assert_eq!(turns(&plan), [Some(0), Some(1)]);
    plan.reports[0].fail(attempt(NOON_MS), NOON_MS, "full".into());
    assert_eq!(turns(&plan), [None, Some(0)]);
    plan.requests.backup += 1;
    assert_eq!(turns(&plan), [Some(0), Some(1)]);
}

#[test]
fn the_newest_and_the_newest_complete_snapshot_never_expire() {
    let expired = |snapshots: &[(i64, bool)]| {
        let listed = snapshots.iter().map(|&(age_days, is_complete)| Listed {
            id: age_days.to_string(),
            taken_at_ms: NOON_MS.saturating_add_signed(-age_days * DAY_MS.cast_signed()),
            added_bytes: 0,
            is_complete,
        });
        Timing::default().expired(&listed.collect::<Vec<_>>(), NOON_MS)
    };
    assert_eq!(expired(&[(31, true), (29, true), (0, true)]), ["31"]);
    assert_eq!(expired(&[(70, true), (60, true), (50, false), (40, false)]), ["70", "50"]);
    // From clocks that were unset or ahead.
    assert_eq!(expired(&[(21_000, true), (70, true), (60, true), (-365, true)]), ["70"]);
}
