//! A rehearsal: the user's own system, with every number dialed while machines and links fail.
//!
//! A [`System`] is read from a backup or from exports: its `layout`, each `office`, and documents
//! with `stand_ins` for what cannot be simulated. Each `performance` puts it on a fresh `stage`, at
//! one of the `moments` that its time rules tell apart, and with at most one `outage`. The first
//! performance of a moment explores the menus, and the others repeat its calls. The `report` has
//! the differences.

mod call;
mod caller;
mod callflows;
mod layout;
mod moments;
mod office;
mod outage;
mod performance;
mod phones;
mod report;
mod saved;
mod stage;
mod stand_ins;
mod status;
mod system;
mod text;

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::error::Error;
use crate::simulate;
use call::{Call, Dialed};
use moments::Moment;
use outage::Outage;
use performance::Performance;
use report::Reporter;

pub use layout::Site;
pub use report::{Finding, Interruption, OutageReport, Rehearsal};
pub use system::{Sources, System};

/// A call that has gone wrong, with all that is needed to replay it.
#[derive(Clone)]
struct Example {
    moment: Moment,
    outage: Option<Outage>,
    call: Call,
}

impl System {
    /// The faults that a rehearsal can try, in words.
    pub fn faults(&self) -> Vec<String> {
        Outage::all(self).iter().map(|outage| outage.name(self)).collect()
    }
}

/// Dials everything without a fault, and then during each of these [`System::faults`]. `progress`
/// is told what is being played.
///
/// # Errors
/// [`Error`], if the simulated cluster does not start or rejects the documents.
pub fn rehearse(
    system: &Arc<System>,
    faults: &[String],
    mut progress: impl FnMut(&str),
) -> Result<Rehearsal, Error> {
    let mut outages = Outage::all(system);
    outages.retain(|outage| faults.contains(&outage.name(system)));
    let mut reporter = Reporter::new(system, &outages);
    let mut repeated = BTreeSet::new();
    for (index, moment) in moments::choose(system).into_iter().enumerate() {
        let is_first = index == 0;
        progress(&format!("{moment}: no fault"));
        let baseline = perform(system, &moment, move |stage| stage.explore(is_first))?;
        reporter.add_baseline(&moment, &baseline);
        // Calls from one site that end at the same step depend on the same machines.
        let mut working = baseline.calls;
        working.retain(|dialed| dialed.is_worth_repeating() && repeated.insert(dialed.route()));
        if working.is_empty() {
            continue;
        }
        for outage in &outages {
            progress(&format!("{moment}: {}", outage.name(system)));
            let (own, expected) = (outage.clone(), working.clone());
            let calls = perform(system, &moment, move |stage| stage.repeat(&own, &expected))?;
            reporter.add_outage(&moment, outage, &calls);
            if is_first {
                let (own, probes) = (outage.clone(), Dialed::samples(&calls));
                let onset = perform(system, &moment, move |stage| stage.onset(&own, &probes))?;
                reporter.add_onset(outage, &onset);
            }
        }
    }
    Ok(reporter.finish())
}

/// One page of HTML with the report, and with a replay of the first call that has gone wrong.
///
/// # Errors
/// As for [`rehearse`].
pub fn explain_rehearsal(system: &Arc<System>, rehearsal: &Rehearsal) -> Result<String, Error> {
    let (title, summary) = (rehearsal.headline(), rehearsal.to_string());
    let Some(Example { moment, outage, call }) = rehearsal.example.clone() else {
        return Ok(crate::Explanation::default().named_page(&title, &summary, &[]));
    };
    let explanation = perform(system, &moment, move |stage| stage.replay(outage.as_ref(), call))?;
    Ok(explanation.named_page(&title, &summary, &system.layout.names()))
}

/// Starts the system in a world of its own.
fn perform<T: Send + 'static>(
    system: &Arc<System>,
    moment: &Moment,
    play: impl FnOnce(Performance<'_>) -> T + Send + 'static,
) -> Result<T, Error> {
    let (system, moment) = (system.clone(), moment.clone());
    simulate(move || Ok(play(Performance::new(&system, &moment)?)))
}

fn unusable(problem: impl Into<String>) -> Error {
    Error::Rehearsal { problem: problem.into() }
}
