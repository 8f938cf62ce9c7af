//! Kills a node, and follows the calls that it owned.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use fipple_emulator::Time;
use fipple_emulator::ledger::{CallRecord, Execution};

use super::figures::{Durations, milliseconds};
use super::nodes::Nodes;
use super::observe::ClusterView;
use super::traffic::Traffic;
use crate::Error;

/// The calls that a killed node owned.
pub(super) struct Orphans {
    /// The name of the killed node.
    pub(super) node: String,
    /// How many calls it owned.
    pub(super) owned: usize,
    /// Those that have not ended.
    active: BTreeMap<String, Orphan>,
    /// Those that another node has continued and completed.
    pub(super) taken_over: usize,
    /// Those that failed.
    failed: usize,
    /// How long they waited for their next command, from the kill or from the end of the step that
    /// was running.
    pub(super) waits: Durations,
}

/// One of these calls.
struct Orphan {
    /// When its owner was killed, by the clock of its switch.
    killed_at: Time,
    state: State,
}

/// How far the takeover of a call is.
#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// The switch still runs the last step that the killed node sent.
    InStep,
    /// The call waits for its next step.
    Waiting,
    /// Another node has sent a step.
    Continued,
}

impl Orphans {
    /// Calls with the time of the kill by the clock of their switch.
    pub(super) fn new(node: String, calls: BTreeMap<String, Time>) -> Self {
        let orphan = |killed_at| Orphan { killed_at, state: State::InStep };
        Self {
            node,
            owned: calls.len(),
            active: calls.into_iter().map(|(uuid, at)| (uuid, orphan(at))).collect(),
            taken_over: 0,
            failed: 0,
            waits: Durations::default(),
        }
    }

    /// Looks at a call, one of these or another.
    pub(super) fn follow(&mut self, record: &CallRecord) {
        let Some(orphan) = self.active.get_mut(&*record.uuid) else { return };
        if orphan.state == State::Continued {
            return;
        }
        orphan.state = if let Some(waited) = wait_after(record, orphan.killed_at) {
            self.waits.add(waited);
            State::Continued
        } else if commands(record).any(|run| run.ended.is_none()) {
            State::InStep
        } else {
            State::Waiting
        };
    }

    /// A call has ended, one of these or another.
    pub(super) fn ended(&mut self, record: &CallRecord, well: bool) {
        self.follow(record);
        let Some(orphan) = self.active.remove(&*record.uuid) else { return };
        self.failed += usize::from(!well);
        self.taken_over += usize::from(well && orphan.state == State::Continued);
    }

    /// The calls that are still active will never end.
    pub(super) fn give_up(&mut self) {
        self.failed += self.active.len();
        self.active.clear();
    }

    /// Whether no call still needs another node.
    pub(super) fn is_settled(&self) -> bool {
        self.active.values().all(|orphan| orphan.state == State::Continued)
    }

    fn count(&self, state: State) -> usize {
        self.active.values().filter(|orphan| orphan.state == state).count()
    }
}

impl fmt::Display for Orphans {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { node, owned, active, taken_over, failed, waits } = self;
        write!(f, "killed {node} (SIGKILL)")?;
        if *owned == 0 {
            return f.write_str(", which owned no calls");
        }
        let continued = taken_over + self.count(State::Continued);
        // At most 80 columns, because a terminal would wrap longer lines.
        write!(f, ": {continued} of {owned} calls taken over")?;
        // The killed node had already sent the last step of the others.
        let finished = owned - active.len() - taken_over - failed;
        for (count, what) in [
            (self.count(State::InStep), "still in a step"),
            (self.count(State::Waiting), "waiting"),
            (finished, "already finished"),
            (*failed, "failed"),
        ] {
            if count > 0 {
                write!(f, ", {count} {what}")?;
            }
        }
        if self.is_settled() && continued > 0 {
            write!(f, ", waited {} at most", milliseconds(waits.longest()))?;
        }
        Ok(())
    }
}

/// The steps and commands that nodes have sent for a call, and not the dialplan.
fn commands(record: &CallRecord) -> impl Iterator<Item = &Execution> {
    record.executions.iter().filter(|run| run.connection.is_some())
}

/// How long a call waited for its next command after `killed_at`; none if no other command came.
fn wait_after(record: &CallRecord, killed_at: Time) -> Option<Duration> {
    let next = commands(record).find(|run| run.started > killed_at)?;
    // The switch finishes the running step without the owner. Only then is the next one due.
    let due =
        commands(record).filter(|run| run.started <= killed_at).filter_map(|run| run.ended).max();
    Some(Duration::from_micros(next.started.micros_since(due.unwrap_or(killed_at).max(killed_at))))
}

/// Kills the node with this name, or else the one that owns the most test calls.
pub(super) async fn kill(
    name: Option<&str>,
    downtime: Duration,
    nodes: &mut Nodes,
    traffic: &mut Traffic,
) -> Result<(), Error> {
    // A scripted call has chosen this moment, so ask the cluster only if there are test calls.
    let is_idle = traffic.under_way() == 0;
    let view = if is_idle { ClusterView::default() } else { ClusterView::of(nodes).await? };
    let calls_of =
        |node: &&str| view.owned_by(node).iter().filter(|uuid| traffic.has(uuid)).count();
    let busiest = nodes.alive().map(|node| node.name.as_str()).max_by_key(calls_of);
    let Some(victim) = name.or(busiest).map(str::to_owned) else { return Ok(()) };
    nodes.kill(&victim, downtime)?;
    let calls = view.owned_by(&victim).iter().cloned();
    traffic.orphan(victim, calls);
    Ok(())
}

#[cfg(test)]
mod tests {
    use fipple_emulator::ConnectionId;

    use super::*;

    fn run(started: u64, ended: Option<u64>, commanded: bool) -> Execution {
        Execution {
            application: "playback".into(),
            argument: String::new(),
            application_uuid: String::new(),
            started: Time(started),
            ended: ended.map(Time),
            connection: commanded.then_some(ConnectionId(1)),
        }
    }

    fn record(uuid: &str, executions: Vec<Execution>) -> CallRecord {
        CallRecord {
            uuid: uuid.into(),
            outbound: false,
            caller: String::new(),
            destination: String::new(),
            created: Time(0),
            answered: None,
            executions,
            executions_dropped: 0,
            ended: None,
            cause: "",
            hung_up_by: None,
        }
    }

    #[test]
    fn a_wait_counts_from_when_the_next_step_was_due() {
        let wait = |executions, killed_at| wait_after(&record("u", executions), Time(killed_at));
        let playing =
            || vec![run(1, None, false), run(10, Some(100), true), run(130, Some(131), true)];
        assert_eq!(
            wait(playing(), 50),
            Some(Duration::from_micros(30)),
            "from the end of what was playing"
        );
        assert_eq!(wait(playing(), 110), Some(Duration::from_micros(20)), "from the kill");
        assert_eq!(wait(playing(), 130), None, "nothing came after");
    }

    #[test]
    fn a_takeover_is_shown_from_the_kill_to_its_end() {
        let calls = ["a", "b", "c"].map(|uuid| (uuid.to_owned(), Time(50)));
        let mut orphans = Orphans::new("node-1".into(), calls.into());
        let playing = |uuid| record(uuid, vec![run(10, None, true)]);
        let waiting = |uuid| record(uuid, vec![run(10, Some(60), true)]);
        let continued =
            |uuid| record(uuid, vec![run(10, Some(60), true), run(5_060, Some(5_070), true)]);
        let shown = |text: &str| format!("killed node-1 (SIGKILL): {text}");
        assert_eq!(orphans.to_string(), shown("0 of 3 calls taken over, 3 still in a step"));
        orphans.follow(&playing("a"));
        orphans.follow(&waiting("b"));
        orphans.follow(&continued("c"));
        assert_eq!(
            orphans.to_string(),
            shown("1 of 3 calls taken over, 1 still in a step, 1 waiting")
        );
        orphans.ended(&waiting("a"), true);
        orphans.follow(&continued("b"));
        let end = "2 of 3 calls taken over, 1 already finished, waited 5.0 ms at most";
        assert_eq!(orphans.to_string(), shown(end));
        orphans.ended(&continued("b"), true);
        orphans.ended(&continued("c"), true);
        assert_eq!(orphans.to_string(), shown(end));
        assert_eq!(orphans.taken_over, 2);
    }

    #[test]
    fn a_call_that_no_node_continues_has_failed() {
        let mut orphans = Orphans::new("node-1".into(), [("a".to_owned(), Time(50))].into());
        orphans.give_up();
        assert_eq!(
            orphans.to_string(),
            "killed node-1 (SIGKILL): 0 of 1 calls taken over, 1 failed"
        );
        let none = Orphans::new("node-1".into(), BTreeMap::new());
        assert_eq!(none.to_string(), "killed node-1 (SIGKILL), which owned no calls");
    }
}
