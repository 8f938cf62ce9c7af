//! Places the test calls, and follows each one in the records of its switch.

use std::collections::BTreeMap;

use fipple_emulator::Counts;
use fipple_emulator::ledger::CallRecord;
use futures_util::future::try_join_all;

use super::chaos::Orphans;
use super::emulated::EmulatedSwitch;
use super::figures::Durations;
use super::verdict;
use crate::Error;

/// Failed calls that the summary describes; others are only counted.
pub const DEMO_FAULTS_MAX: usize = 10;

/// The test calls, which decide the verdict. The office's calls are not among them, because the
/// visitor can change what happens to those.
pub(super) struct Traffic {
    pub(super) switches: Vec<EmulatedSwitch>,
    /// The calls that have not ended: uuid, and which switch has it.
    under_way: BTreeMap<String, usize>,
    pub(super) placed: u64,
    /// Calls that nodes answered, played a tone to and hung up.
    pub(super) controlled: u64,
    /// All other calls that are over.
    pub(super) faulty: u64,
    /// Why the first of these failed.
    pub(super) faults: Vec<String>,
    /// Steps that ran more than once.
    pub(super) steps_repeated: usize,
    /// From parked to answered.
    pub(super) time_to_answer: Durations,
    /// The calls of the node that was killed last.
    pub(super) orphans: Option<Orphans>,
}

impl Traffic {
    /// No calls yet.
    pub(super) fn new(switches: Vec<EmulatedSwitch>) -> Self {
        Self {
            switches,
            under_way: BTreeMap::new(),
            placed: 0,
            controlled: 0,
            faulty: 0,
            faults: Vec::new(),
            steps_repeated: 0,
            time_to_answer: Durations::default(),
            orphans: None,
        }
    }

    /// A new call from outside, to each switch in turn.
    pub(super) async fn place_call(&mut self) -> Result<(), Error> {
        let index = (self.placed % self.switches.len() as u64) as usize;
        let caller = format!("555{:07}", self.placed);
        let uuid = self.switches[index].place_call(&caller).await?;
        self.placed += 1;
        self.under_way.insert(uuid, index);
        Ok(())
    }

    /// How many calls have not ended.
    pub(super) fn under_way(&self) -> usize {
        self.under_way.len()
    }

    /// Whether this is a test call that has not ended.
    pub(super) fn has(&self, uuid: &str) -> bool {
        self.under_way.contains_key(uuid)
    }

    /// Looks at every active call, and judges those that have ended.
    pub(super) async fn follow(&mut self) -> Result<(), Error> {
        let records = self.records().await?;
        for ((uuid, index), record) in std::mem::take(&mut self.under_way).into_iter().zip(&records)
        {
            let Some(record) = record else {
                self.note_fault(&uuid, "the switch has no record of it".into());
                continue;
            };
            if record.ended.is_none() {
                if let Some(orphans) = &mut self.orphans {
                    orphans.follow(record);
                }
                self.under_way.insert(uuid, index);
                continue;
            }
            self.steps_repeated += verdict::repeated_steps(record);
            verdict::time_to_answer(record)
                .into_iter()
                .for_each(|time| self.time_to_answer.add(time));
            let fault = verdict::fault(record);
            if let Some(orphans) = &mut self.orphans {
                orphans.ended(record, fault.is_none());
            }
            match fault {
                None => self.controlled += 1,
                Some(fault) => self.note_fault(&uuid, fault),
            }
        }
        Ok(())
    }

    /// The records of the active calls, in their order.
    async fn records(&self) -> Result<Vec<Option<CallRecord>>, Error> {
        let all = self.under_way.iter().map(|(uuid, index)| self.switches[*index].record(uuid));
        try_join_all(all).await
    }

    /// The switches' own numbers, in their order.
    pub(super) async fn counts(&self) -> Result<Vec<Counts>, Error> {
        let mut counts = Vec::new();
        for switch in &self.switches {
            counts.push(switch.counts().await?);
        }
        Ok(counts)
    }

    /// Notes that the owner of these calls has just been killed.
    pub(super) fn orphan(&mut self, node: String, uuids: impl Iterator<Item = String>) {
        let switches = &self.switches;
        let with_time =
            uuids.filter_map(|uuid| Some((switches[*self.under_way.get(&uuid)?].now(), uuid)));
        let calls = with_time.map(|(now, uuid)| (uuid, now)).collect();
        self.orphans = Some(Orphans::new(node, calls));
    }

    /// Counts the calls that are still active as failed.
    pub(super) async fn give_up(&mut self) -> Result<(), Error> {
        if let Some(orphans) = &mut self.orphans {
            orphans.give_up();
        }
        let records = self.records().await?;
        for (uuid, record) in std::mem::take(&mut self.under_way).into_keys().zip(records) {
            let done = record.map(|record| {
                let ran = record.executions.iter().map(|run| run.application.as_str());
                ran.collect::<Vec<_>>().join(", ")
            });
            self.note_fault(
                &uuid,
                format!("never ended; these steps have run: {}", done.unwrap_or_default()),
            );
        }
        Ok(())
    }

    fn note_fault(&mut self, uuid: &str, fault: String) {
        self.faulty += 1;
        if self.faults.len() < DEMO_FAULTS_MAX {
            self.faults.push(format!("call {uuid}: {fault}"));
        }
    }
}
