//! How many cases each rule has judged and excused. A rule that judged nothing proves nothing.
//!
//! Like the history, the counts belong to the thread of the run.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::AddAssign;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// Given in place of an excuse for a case whose deadline has not passed. The run then goes on, and
/// the rule is asked again: see [`decide`].
pub(crate) const NOT_DUE: &str = "not due";

thread_local! {
    static CASES: RefCell<Cases> = RefCell::default();
}

/// The cases of each rule, by the rule's name, in one run or in a sweep.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Cases(pub BTreeMap<String, RuleCases>);

/// The cases of one rule. Each is either judged or excused.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct RuleCases {
    /// Cases that were held to the rule.
    pub judged: u64,
    /// Cases that the rule let pass, by reason.
    pub excused: BTreeMap<String, u64>,
    /// For a rule about waiting: the longest wait by cause, in milliseconds.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub longest_ms: BTreeMap<String, u64>,
}

impl RuleCases {
    fn note_wait(&mut self, cause: &str, ms: u64) {
        let longest = self.longest_ms.entry(cause.to_owned()).or_default();
        *longest = ms.max(*longest);
    }
}

fn update(rule: &str, change: impl FnOnce(&mut RuleCases)) {
    CASES.with_borrow_mut(|cases| match cases.0.get_mut(rule) {
        Some(counts) => change(counts),
        None => change(cases.0.entry(rule.to_owned()).or_default()),
    });
}

/// Lists a rule in the report, even if it never gets a case.
pub(crate) fn declare(rule: &str) {
    judged_many(rule, 0);
}

/// Counts a case that was held to the rule, whether it kept or broke it.
pub(crate) fn judged(rule: &str) {
    judged_many(rule, 1);
}

/// Counts several such cases.
pub(crate) fn judged_many(rule: &str, cases: usize) {
    update(rule, |counts| counts.judged += cases as u64);
}

/// Counts a case that the rule lets pass. The reason is a few words, such as "switch crashed".
pub(crate) fn excused(rule: &str, reason: &'static str) {
    update(rule, |counts| *counts.excused.entry(reason.to_owned()).or_default() += 1);
}

/// Counts a case as excused if it has an excuse, and as judged otherwise.
pub(crate) fn count(rule: &str, excuse: Option<&'static str>) {
    match excuse {
        Some(reason) => excused(rule, reason),
        None => judged(rule),
    }
}

/// Notes how long a caller has waited, so that the rule's limit can be compared with real waits.
pub(crate) fn timed(rule: &str, cause: &str, wait: Duration) {
    update(rule, |counts| counts.note_wait(cause, wait.as_millis() as u64));
}

/// Lets a rule judge its cases at the end of a run, and returns whether all are decided. If some
/// are [`NOT_DUE`], nothing is counted, because the rule will judge all of them again.
pub(crate) fn decide<E>(judge: impl FnOnce() -> Result<(), E>) -> Result<bool, E> {
    let earlier = take();
    let verdict = judge();
    let counted = CASES.replace(earlier);
    let is_decided = counted.0.values().all(|cases| !cases.excused.contains_key(NOT_DUE));
    if is_decided {
        CASES.with_borrow_mut(|cases| *cases += &counted);
    }
    verdict.map(|()| is_decided)
}

/// Returns the counts of this run, and resets them.
pub(crate) fn take() -> Cases {
    CASES.take()
}

impl AddAssign<&Self> for Cases {
    fn add_assign(&mut self, other: &Self) {
        for (rule, counts) in &other.0 {
            let sum = self.0.entry(rule.clone()).or_default();
            sum.judged += counts.judged;
            counts.longest_ms.iter().for_each(|(cause, ms)| sum.note_wait(cause, *ms));
            for (reason, count) in &counts.excused {
                *sum.excused.entry(reason.clone()).or_default() += count;
            }
        }
    }
}

impl fmt::Display for Cases {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(width) = self.0.keys().map(String::len).max() else { return Ok(()) };
        writeln!(f, "{:width$}    judged  excused", "rule")?;
        for (rule, RuleCases { judged, excused, longest_ms }) in &self.0 {
            write!(f, "{rule:width$} {judged:9} {:8}", excused.values().sum::<u64>())?;
            for (index, (reason, count)) in excused.iter().enumerate() {
                write!(f, "{} {reason}: {count}", if index == 0 { " " } else { "," })?;
            }
            writeln!(f)?;
            for (cause, ms) in longest_ms {
                writeln!(f, "  longest wait, {cause}: {:.1} s", *ms as f64 / 1e3)?;
            }
        }
        Ok(())
    }
}
