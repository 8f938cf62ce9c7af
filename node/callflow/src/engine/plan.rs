//! Finds the steps that follow a step whatever its result is. They go to the switch with it, which
//! saves the switch a command for each, and the caller a pause.

use super::{
    Application, Cursor, Decision, END, Facts, Outcome, Program, Then, Trace, Wanted, barge_in,
    next_among, uses_variables,
};
use crate::modules::Module;

/// How many steps may follow. Announcements seldom have more parts.
const PLANNED_MAX: usize = 7;

/// The steps that follow `step`, which [`next`](super::next) has just decided with these facts.
/// They end before one that has to look something up or changes a document.
pub fn planned_after(
    program: &Program,
    step: &(Application, Cursor),
    facts: &Facts,
) -> Vec<(Application, Cursor)> {
    let mut planned: Vec<(Application, Cursor)> = Vec::new();
    // A step may set variables that the next one reads.
    if uses_variables(program, &step.1) {
        return planned;
    }
    let mut facts = facts.clone();
    // Other facts, such as the answer of a web server, belong to one step.
    facts.live.retain(|wanted, _| {
        wanted.is_rendered()
            || matches!(wanted, Wanted::Document(_) | Wanted::Sound(_) | Wanted::HoldMusic(_))
    });
    while planned.len() < PLANNED_MAX {
        let (application, cursor) = planned.last().unwrap_or(step);
        if cursor.memory == END {
            break;
        }
        let answers = application.name == "answer";
        // Answering has no result and takes no time, so the facts are still true afterwards.
        let is_at_once = answers && planned.is_empty();
        let may_decide: fn(&dyn Module) -> bool =
            if is_at_once { |_| true } else { |module| module.is_predictable() };
        facts.is_answered |= answers;
        facts.step = facts.step.saturating_add(1);
        let next = next_among(
            program,
            cursor,
            &Outcome::default(),
            &facts,
            may_decide,
            &mut Trace::default(),
        );
        // Which question a prompt belongs to can depend on the time.
        let asks = matches!(&next.then, Then::Run(_, at) if barge_in::may_be_question(program, at));
        if asks && !is_at_once {
            break;
        }
        match barge_in::join(program, next, &facts) {
            // The timeline gets skipped steps only from a decision of their own.
            Decision { writes, then: Then::Run(application, cursor), passed }
                if writes.is_empty() && passed.is_empty() =>
            {
                planned.push((application, cursor));
            }
            _ => break,
        }
    }
    planned
}
