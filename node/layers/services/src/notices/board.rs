//! Decides when a finding becomes a notice, and when the notice is cleared.

use std::collections::BTreeMap;

use fipple_pbx::catalog::Switches;
use fipple_rest::operator::Severity;

use super::causes::{explains, is_cause, lingers};
use crate::runtime::notice::Notice;

/// How long a problem must last before people are notified, in milliseconds: three rounds. A node
/// that restarts for an upgrade is back sooner.
const HOLD_MS: u64 = 25_000;

/// How long it must be gone: two rounds, so that one lucky sample sends no all-clear.
const CLEAR_MS: u64 = 10_000;

/// How long a probe may still fail after its cause has ended: a minute for the tie line to return,
/// two good calls, and the next sample.
const RECOVERY_MS: u64 = 240_000;

/// How often a notice is stored again while it lasts, in milliseconds.
pub(super) const RENEWAL_MS: u64 = 86_400_000;

/// How often it is stored again at most because its words have changed, such as a count. A
/// notice that is critical, or whose title names something else, does not wait that long.
const REWORDING_MS: u64 = 600_000;

/// What is to be done with a notice.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Update {
    /// It is new, cleared or more urgent: store it, and tell people.
    Tell(Notice),
    /// Only store it.
    Store(Notice),
}

/// The notices that one node is responsible for.
#[derive(Default)]
pub(super) struct Board {
    /// The open notices by key, each with the time at which it was last stored.
    open: BTreeMap<String, (Notice, u64)>,
    /// Since when the findings say something else than `open`, by key.
    differing: BTreeMap<String, u64>,
    /// When each current finding was first made, by key.
    onsets: BTreeMap<String, u64>,
    /// The causes that were open within [`RECOVERY_MS`] by key, each with when it was last found.
    recent: BTreeMap<String, (Notice, u64)>,
}

impl Board {
    /// Goes on from what the log has.
    pub(super) fn resume(&mut self, stored: impl Iterator<Item = (Notice, u64)>) {
        self.open = stored.map(|stored| (stored.0.key.clone(), stored)).collect();
    }

    /// Compares the current problems with the open notices. Nothing changes until
    /// [`Board::stored`], so an update that could not be stored is returned again.
    pub(super) fn compare(
        &mut self,
        findings: Vec<Notice>,
        switches: &Switches,
        now_ms: u64,
    ) -> Vec<Update> {
        self.onsets = findings.iter().map(|it| (it.key.clone(), self.onset(it, now_ms))).collect();
        let dated = |it: Notice| {
            let since_ms = self.onset(&it, now_ms);
            (it.key.clone(), it.since(since_ms))
        };
        let mut found: BTreeMap<_, _> = findings.into_iter().map(dated).collect();
        let causes: Vec<_> = found.values().filter(|it| is_cause(it)).cloned().collect();
        for cause in causes.iter().filter(|cause| self.open.contains_key(&cause.key)) {
            self.recent.insert(cause.key.clone(), (cause.clone(), now_ms));
        }
        self.recent.retain(|_, (_, found_ms)| now_ms.abs_diff(*found_ms) < RECOVERY_MS);
        // An account's admins do not see the operator's notice about the cause.
        let is_symptom = |notice: &Notice, of_open: bool| {
            let current = causes.iter().filter(|it| self.open.contains_key(&it.key) == of_open);
            let past = self.recent.values().map(|(cause, _)| cause).filter(|_| lingers(notice));
            notice.account_id.is_empty()
                && current.chain(past).any(|cause| explains(cause, notice, switches))
        };
        found.retain(|key, it| self.open.contains_key(key) || !is_symptom(it, true));
        self.differing.retain(|key, _| found.contains_key(key) != self.open.contains_key(key));
        let mut lasts = |key: &String, hold_ms| {
            now_ms.abs_diff(*self.differing.entry(key.clone()).or_insert(now_ms)) >= hold_ms
        };
        let gone = self.open.iter().filter(|(key, _)| !found.contains_key(*key));
        let cleared = gone.filter(|(key, _)| lasts(key, CLEAR_MS));
        let cleared = cleared.map(|(_, (open, _))| open.clone().cleared());
        let mut updates: Vec<_> = cleared.map(Update::Tell).collect();
        for (key, notice) in found {
            let Some((open, stored_ms)) = self.open.get(&key) else {
                if lasts(&key, HOLD_MS) && !is_symptom(&notice, false) {
                    updates.push(Update::Tell(notice));
                }
                continue;
            };
            let wait_ms = if notice == *open {
                RENEWAL_MS
            } else if notice.severity == Severity::Critical || notice.subject() != open.subject() {
                HOLD_MS
            } else {
                REWORDING_MS
            };
            if notice.severity < open.severity {
                if !is_symptom(&notice, true) && !is_symptom(&notice, false) {
                    updates.push(Update::Tell(notice));
                }
            } else if now_ms.abs_diff(*stored_ms) >= wait_ms {
                updates.push(Update::Store(notice));
            }
        }
        updates
    }

    /// Raises those of these problems that have lasted. It leaves all other notices as they are.
    pub(super) fn raise(&mut self, findings: Vec<Notice>, now_ms: u64) -> Vec<Update> {
        let new = findings.into_iter().filter(|it| !self.open.contains_key(&it.key));
        let lasting = new.filter_map(|notice| {
            let since_ms = *self.differing.entry(notice.key.clone()).or_insert(now_ms);
            (now_ms.abs_diff(since_ms) >= HOLD_MS).then(|| Update::Tell(notice.since(since_ms)))
        });
        lasting.collect()
    }

    fn onset(&self, finding: &Notice, now_ms: u64) -> u64 {
        match self.open.get(&finding.key) {
            Some((open, _)) => open.since_ms,
            None => self.onsets.get(&finding.key).map_or(now_ms, |it| now_ms.min(*it)),
        }
    }

    /// Whether a notice may be raised or cleared next, which only a fresh sample can decide.
    pub(super) fn is_undecided(&self) -> bool {
        !self.differing.is_empty()
    }

    /// Notes that the log has a notice.
    pub(super) fn stored(&mut self, notice: Notice, now_ms: u64) {
        self.differing.remove(&notice.key);
        match notice.is_cleared {
            true => _ = self.open.remove(&notice.key),
            false => _ = self.open.insert(notice.key.clone(), (notice, now_ms)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Which notices are sent, and which are only stored, given these findings at these seconds.
    fn play(rounds: &[(u64, Option<Notice>)]) -> Vec<(u64, &'static str)> {
        let (mut board, mut done) = (Board::default(), Vec::new());
        for (second, finding) in rounds {
            for update in board.compare(
                finding.iter().cloned().collect(),
                &Switches::default(),
                second * 1_000,
            ) {
                let (word, notice) = match update {
                    Update::Tell(notice) if notice.is_cleared => ("cleared", notice),
                    Update::Tell(notice) => ("told", notice),
                    Update::Store(notice) => ("stored", notice),
                };
                done.push((*second, word));
                board.stored(notice, second * 1_000);
            }
        }
        done
    }

    /// What people are told in a quarter of an hour, given the findings at each second.
    fn told(findings_at: impl Fn(u64) -> Vec<Notice>) -> Vec<String> {
        let (mut board, mut told) = (Board::default(), Vec::new());
        for second in (0..900).step_by(15) {
            for update in board.compare(findings_at(second), &Switches::default(), second * 1_000) {
                if let Update::Tell(notice) = &update {
                    let state = if notice.is_cleared { "cleared" } else { notice.severity.word() };
                    told.push(format!("{} {state}", notice.kind()));
                }
                let (Update::Tell(notice) | Update::Store(notice)) = update;
                board.stored(notice, second * 1_000);
            }
        }
        told
    }

    /// A switch is down from the second minute to the fifth.
    fn outage(second: u64) -> Option<Notice> {
        let notice = Notice::new("switch_down/b", "", "", "").on(["b"].into_iter());
        (120..300).contains(&second).then(|| notice.critical())
    }

    fn probe() -> Notice {
        Notice::new("probe//all/a~b", "", "", "")
    }

    #[test]
    fn a_problem_is_raised_once_between_rounds_and_no_other_is_cleared() {
        let (mut board, switches) = (Board::default(), Switches::default());
        let busy = || Notice::new("switch_busy/a", "", "", "");
        board.stored(probe(), 0);
        assert_eq!(board.raise(vec![busy()], 1_000), []);
        let raised = busy().since(1_000);
        assert_eq!(board.raise(vec![busy()], 1_000 + HOLD_MS), [Update::Tell(raised.clone())]);
        board.stored(raised, 1_000 + HOLD_MS);
        assert_eq!(board.raise(vec![busy()], 3 * HOLD_MS), []);
        assert_eq!(board.compare(vec![busy(), probe()], &switches, 4 * HOLD_MS), []);
    }

    #[test]
    fn a_probe_gets_time_to_recover_from_an_outage() {
        let failing_until = |end| {
            told(|second| {
                let probe = (210..end).contains(&second).then(|| probe().critical());
                outage(second).into_iter().chain(probe).collect()
            })
        };
        assert_eq!(failing_until(480), ["switch_down critical", "switch_down cleared"]);
        assert_eq!(failing_until(900)[2..], ["probe critical"]);
    }

    #[test]
    fn an_outage_does_not_turn_an_open_symptom_critical() {
        let told = told(|second| {
            let probe = if (210..420).contains(&second) { probe().critical() } else { probe() };
            outage(second).into_iter().chain([probe]).collect()
        });
        assert_eq!(told, ["probe warning", "switch_down critical", "switch_down cleared"]);
    }

    fn disk(title: &str) -> Option<Notice> {
        Some(Notice::new("disk", fipple_base::message!("Disk: {0}", title), "", ""))
    }

    #[test]
    fn a_notice_that_names_something_else_is_updated_soon() {
        let rounds = [(0, disk("+1201")), (30, disk("+1201")), (60, disk("+1202"))];
        assert_eq!(play(&rounds), [(30, "told"), (60, "stored")]);
    }

    #[test]
    fn what_comes_and_goes_is_told_once() {
        let rounds = [1, 0, 1, 1, 1, 0, 1, 0, 0, 0, 0].into_iter().zip((0..).step_by(15));
        let rounds =
            rounds.map(|(is_wrong, second)| (second, disk("full").filter(|_| is_wrong == 1)));
        assert_eq!(play(&rounds.collect::<Vec<_>>()), [(60, "told"), (120, "cleared")]);
    }

    #[test]
    fn a_notice_that_lasts_is_renewed_in_silence_unless_it_gets_worse() {
        let rounds = [
            (0, disk("9 %")),
            (30, disk("9 %")),
            (45, disk("8 %")),
            (700, disk("8 %")),
            (2_000, disk("8 %")),
            (90_000, disk("8 %")),
            (90_015, disk("1 %").map(Notice::critical)),
        ];
        let expected = [(30, "told"), (700, "stored"), (90_000, "stored"), (90_015, "told")];
        assert_eq!(play(&rounds), expected);
    }
}
