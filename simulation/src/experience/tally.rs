//! What callers experienced, in numbers: for one run or summed over many, and as a table.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::AddAssign;

use serde::{Deserialize, Serialize};

use super::{Attempt, CallOutcome, Message};

/// The calls and messages of a site, of a fault, or of everything.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallerTally {
    /// Calls that were dialed. Each is in one of the next four counts.
    pub attempted: u64,
    /// See [`CallOutcome::Connected`].
    pub connected: u64,
    /// See [`CallOutcome::Busy`].
    pub busy: u64,
    /// See [`CallOutcome::Dropped`].
    pub dropped: u64,
    /// See [`CallOutcome::Unanswered`].
    pub unanswered: u64,
    /// Emergency calls that were dialed.
    pub emergency_attempted: u64,
    /// Those that did not get through.
    pub emergency_refused: u64,
    /// The longest dead air in any call, in milliseconds.
    pub longest_silence_ms: u64,
    /// Voicemails and text messages whose fate is known.
    pub messages: u64,
    /// Those that will never arrive.
    pub messages_lost: u64,
}

impl CallerTally {
    /// The tally of one call.
    pub fn of_call(attempt: &Attempt) -> Self {
        let is = |outcome| u64::from(attempt.outcome == outcome);
        Self {
            attempted: 1,
            connected: is(CallOutcome::Connected),
            busy: is(CallOutcome::Busy),
            dropped: is(CallOutcome::Dropped),
            unanswered: is(CallOutcome::Unanswered),
            emergency_attempted: attempt.is_emergency.into(),
            emergency_refused: attempt.is_refused_emergency().into(),
            longest_silence_ms: attempt.longest_silence.as_millis() as u64,
            ..Self::default()
        }
    }

    /// The tally of one message.
    pub fn of_message(message: &Message) -> Self {
        Self { messages: 1, messages_lost: message.is_lost.into(), ..Self::default() }
    }

    fn cells(&self) -> [String; COLUMNS.len()] {
        [
            self.attempted.to_string(),
            self.connected.to_string(),
            self.busy.to_string(),
            self.dropped.to_string(),
            self.unanswered.to_string(),
            format!("{} of {}", self.emergency_refused, self.emergency_attempted),
            format!("{:.1} s", self.longest_silence_ms as f64 / 1e3),
            format!("{} of {}", self.messages_lost, self.messages),
        ]
    }
}

/// The two lines of each column's heading.
const COLUMNS: [(&str, &str); 8] = [
    ("calls", "attempted"),
    ("", "connected"),
    ("busy", "tone"),
    ("", "dropped"),
    ("no", "answer"),
    ("emergency", "refused"),
    ("longest", "silence"),
    ("messages", "lost"),
];

impl AddAssign<&Self> for CallerTally {
    fn add_assign(&mut self, other: &Self) {
        self.attempted += other.attempted;
        self.connected += other.connected;
        self.busy += other.busy;
        self.dropped += other.dropped;
        self.unanswered += other.unanswered;
        self.emergency_attempted += other.emergency_attempted;
        self.emergency_refused += other.emergency_refused;
        self.longest_silence_ms = self.longest_silence_ms.max(other.longest_silence_ms);
        self.messages += other.messages;
        self.messages_lost += other.messages_lost;
    }
}

/// The calls and messages that have met a fault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultTally {
    /// The kind of fault, by which runs are summed.
    pub kind: String,
    /// The fault in words; in a sum, its kind.
    pub name: String,
    /// What callers experienced meanwhile.
    #[serde(flatten)]
    pub tally: CallerTally,
}

/// What callers experienced in a run, or in a sweep. It displays as a table.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Experience {
    /// All calls and messages.
    pub total: CallerTally,
    /// Those of each site.
    pub sites: BTreeMap<String, CallerTally>,
    /// Those that have met no fault, and then those of each fault. A call can meet several.
    pub faults: Vec<FaultTally>,
    /// Each refused emergency call of one run, in words. A sum has only their number.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub refused_emergencies: Vec<String>,
}

/// Adds another run. Its faults are summed by kind.
impl AddAssign<&Self> for Experience {
    fn add_assign(&mut self, other: &Self) {
        self.total += &other.total;
        for (site, tally) in &other.sites {
            *self.sites.entry(site.clone()).or_default() += tally;
        }
        for fault in &other.faults {
            match self.faults.iter_mut().find(|sum| sum.kind == fault.kind) {
                Some(sum) => sum.tally += &fault.tally,
                None => self.faults.push(FaultTally { name: fault.kind.clone(), ..fault.clone() }),
            }
        }
        // Seeds finish in any order. The calls without a fault stay first.
        if let Some((_, faults)) = self.faults.split_first_mut() {
            faults.sort_by(|one, other| one.kind.cmp(&other.kind));
        }
    }
}

impl fmt::Display for Experience {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.total == CallerTally::default() {
            return writeln!(f, "Nobody made a call.");
        }
        let mut rows = vec![
            (COLUMNS.map(|(upper, _)| upper.to_owned()), String::new()),
            (COLUMNS.map(|(_, lower)| lower.to_owned()), String::new()),
            (self.total.cells(), "in all".to_owned()),
        ];
        rows.extend(self.sites.iter().map(|(site, tally)| (tally.cells(), format!("at {site}"))));
        rows.extend(self.faults.iter().map(|fault| (fault.tally.cells(), fault.name.clone())));
        let width = |column: usize| rows.iter().map(|(cells, _)| cells[column].len()).max();
        let widths: Vec<_> = (0..COLUMNS.len()).filter_map(width).collect();
        // Labels come last, because a fault's can be long.
        for (cells, label) in &rows {
            let cells = cells.iter().zip(&widths).map(|(cell, width)| format!("{cell:>width$}  "));
            writeln!(f, "{}", (cells.collect::<String>() + label).trim_end())?;
        }
        self.refused_emergencies.iter().try_for_each(|call| writeln!(f, "{call}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(fault: &str, longest_silence_ms: u64) -> Experience {
        let tally = CallerTally { attempted: 2, busy: 2, longest_silence_ms, ..Default::default() };
        let row = |kind: &str, tally| FaultTally {
            kind: kind.to_owned(),
            name: format!("20 s: {kind}"),
            tally,
        };
        Experience {
            total: tally.clone(),
            sites: [("fs1".to_owned(), tally.clone())].into(),
            faults: vec![row("no fault", CallerTally::default()), row(fault, tally)],
            ..Experience::default()
        }
    }

    #[test]
    fn runs_are_summed_by_site_and_by_kind_of_fault() {
        let mut sum = Experience::default();
        for one in [run("pause", 900), run("crash", 12_300), run("pause", 100)] {
            sum += &one;
        }
        let expected = "    calls             busy               no  emergency  longest  messages
attempted  connected  tone  dropped  answer    refused  silence      lost
        6          0     6        0       0     0 of 0   12.3 s    0 of 0  in all
        6          0     6        0       0     0 of 0   12.3 s    0 of 0  at fs1
        0          0     0        0       0     0 of 0    0.0 s    0 of 0  no fault
        2          0     2        0       0     0 of 0   12.3 s    0 of 0  crash
        4          0     4        0       0     0 of 0    0.9 s    0 of 0  pause
";
        assert_eq!(sum.to_string(), expected);
    }
}
