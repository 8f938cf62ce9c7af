//! The calls, messages and faults of one run, and which fault each call has met.

use std::time::Duration;

use fipple_emulator::Time;

use super::{Attempt, CallerTally, Experience, FaultTally};
use crate::engine::Place;
use crate::scenario::Fault;

/// How long after its repair a fault can still affect calls: machines start, and reconnect.
const AFTERMATH: Duration = Duration::from_secs(15);

/// The row of the calls that have met no fault.
const NO_FAULT: &str = "no fault";

/// A voicemail or a text message.
#[derive(Debug, Clone, Copy)]
pub struct Message {
    /// The switch at which it was left; `None` if it came by REST.
    pub switch: Option<usize>,
    /// When it was left.
    pub left: Time,
    /// Whether it will never arrive.
    pub is_lost: bool,
}

#[derive(Debug, Clone)]
struct Outage {
    fault: Fault,
    began: Time,
    ended: Option<Time>,
}

impl Outage {
    fn overlaps(&self, from: Time, to: Time) -> bool {
        self.began <= to && self.ended.is_none_or(|ended| from <= ended + AFTERMATH)
    }
}

/// All that callers did in one run.
#[derive(Debug, Clone, Default)]
pub struct Log {
    /// The calls, in the order in which they were dialed.
    pub attempts: Vec<Attempt>,
    /// The messages whose fate is known.
    pub messages: Vec<Message>,
    outages: Vec<Outage>,
}

impl Log {
    pub(super) fn faulted(&mut self, now: Time, fault: &Fault, begins: bool) {
        let is_open = |outage: &&mut Outage| outage.ended.is_none() && outage.fault == *fault;
        if begins {
            self.outages.push(Outage { fault: fault.clone(), began: now, ended: None });
        } else if let Some(outage) = self.outages.iter_mut().find(is_open) {
            outage.ended = Some(now);
        }
    }

    /// Sums it up. `site_of` names a switch's site: its zone, or else the machine.
    ///
    /// A call or a message counts under each fault that it has met, whether or not that fault was
    /// to blame.
    pub fn experience(&self, site_of: impl Fn(usize) -> String) -> Experience {
        let calls = self.attempts.iter().map(|attempt| {
            (Some(attempt.switch), attempt.began, attempt.ended, CallerTally::of_call(attempt))
        });
        let messages = self.messages.iter().map(|message| {
            (
                message.switch,
                message.left,
                message.left + AFTERMATH,
                CallerTally::of_message(message),
            )
        });
        let mut experience = Experience::default();
        let mut by_outage = vec![CallerTally::default(); self.outages.len()];
        let mut undisturbed = CallerTally::default();
        for (switch, from, to, tally) in calls.chain(messages) {
            experience.total += &tally;
            if let Some(switch) = switch {
                *experience.sites.entry(site_of(switch)).or_default() += &tally;
            }
            let mut has_met_fault = false;
            for (outage, sum) in self.outages.iter().zip(&mut by_outage) {
                if outage.overlaps(from, to) {
                    *sum += &tally;
                    has_met_fault = true;
                }
            }
            if !has_met_fault {
                undisturbed += &tally;
            }
        }
        let no_fault =
            FaultTally { kind: NO_FAULT.to_owned(), name: NO_FAULT.to_owned(), tally: undisturbed };
        let faults = self.outages.iter().zip(by_outage).map(|(outage, tally)| FaultTally {
            kind: kind_of(&outage.fault),
            name: format!("{:.0} s: {}", outage.began.0 as f64 / 1e6, outage.fault),
            tally,
        });
        experience.faults = [no_fault].into_iter().chain(faults).collect();
        let refused = self.attempts.iter().filter(|attempt| attempt.is_refused_emergency());
        experience.refused_emergencies = refused
            .map(|Attempt { switch, caller, number, began, cause, .. }| {
                let (at_s, site) = (began.0 as f64 / 1e6, site_of(*switch));
                let cause = if cause.is_empty() { "no answer" } else { cause };
                format!(
                    "At {at_s:.1} s, phone {caller} at {site} could not reach {number}: {cause}"
                )
            })
            .collect();
        experience
    }
}

/// A fault's `kind` in a scenario, and what it hits if that can be either: `kill (switch)`.
fn kind_of(fault: &Fault) -> String {
    let settings = serde_json::to_value(fault).unwrap_or_default();
    let kind = settings["kind"].as_str().unwrap_or_default();
    match fault {
        Fault::Kill { place } | Fault::PowerOff { place } | Fault::WrongClock { place, .. } => {
            let is_switch = matches!(place, Place::Switch(_));
            format!("{kind} ({})", if is_switch { "switch" } else { "node" })
        }
        _ => kind.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(switch: usize, second: u64, number: &str) -> Attempt {
        let at = Time(second * 1_000_000);
        Attempt::of_phone(switch, at, "201", number).refused(at, "SIP 403".to_owned())
    }

    #[test]
    fn calls_count_at_their_site_and_under_the_faults_that_they_met() {
        let mut log = Log::default();
        let fault = Fault::Kill { place: Place::Switch(1) };
        log.faulted(Time(20_000_000), &fault, true);
        log.faulted(Time(30_000_000), &fault, false);
        log.attempts = vec![refused(0, 5, "401"), refused(1, 40, "911"), refused(1, 50, "401")];
        log.messages.push(Message { switch: None, left: Time(19_000_000), is_lost: true });
        let experience = log.experience(|switch| Place::Switch(switch).to_string());
        assert_eq!((experience.total.attempted, experience.total.busy), (3, 3));
        assert_eq!(experience.sites["fs1"].emergency_refused, 0);
        assert_eq!(experience.sites["fs2"].emergency_refused, 1);
        let refused = "At 40.0 s, phone 201 at fs2 could not reach 911: SIP 403";
        assert_eq!(experience.refused_emergencies, [refused]);
        let [undisturbed, killed] = &experience.faults[..] else { panic!("{experience:?}") };
        assert_eq!((undisturbed.tally.attempted, undisturbed.tally.messages_lost), (2, 0));
        assert_eq!((killed.tally.attempted, killed.tally.messages_lost), (1, 1));
        assert_eq!((&*killed.kind, &*killed.name), ("kill (switch)", "20 s: fs2 is killed"));
    }
}
