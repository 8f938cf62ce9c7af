//! The steps of a callflow that the call's owner has decided at once.

use super::{DecidedStep, Place};

/// A step, and those that follow it whatever its result is.
#[derive(Debug, Default)]
pub(super) struct Plan {
    /// The number of the first step.
    first: u32,
    steps: Vec<DecidedStep>,
}

impl Plan {
    pub(super) fn new(first: u32, steps: Vec<DecidedStep>) -> Self {
        Self { first, steps }
    }

    /// The step with this number, unless the call has left the plan: another owner may have run
    /// other steps meanwhile. `place` is where the step before has ended.
    pub(super) fn step(&self, number: u32, place: Option<&Place>) -> Option<&DecidedStep> {
        let position = number.checked_sub(self.first)? as usize;
        let next = self.steps.get(position)?;
        let Some(before) = self.steps[..position].last() else { return Some(next) };
        (place?.cursor == before.extras.cursor).then_some(next)
    }

    /// The steps after the one with this number.
    pub(super) fn after(&self, number: u32) -> &[DecidedStep] {
        let position = number.checked_sub(self.first);
        position.and_then(|position| self.steps.get(position as usize + 1..)).unwrap_or_default()
    }

    /// Replaces this step and the rest with a hangup.
    pub(super) fn hang_up_at(&mut self, number: u32) {
        let position = number.saturating_sub(self.first) as usize;
        let refused = std::mem::take(&mut self.steps).into_iter().nth(position);
        *self = Self::new(number, refused.map(DecidedStep::hung_up).into_iter().collect());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::call::StepExtras;

    fn plan() -> Plan {
        let step = |name: &str| DecidedStep {
            application: name.to_owned(),
            argument: String::new(),
            extras: StepExtras { cursor: format!("at-{name}"), variables: Vec::new() },
        };
        Plan::new(4, ["answer", "playback", "sleep"].map(step).into())
    }

    fn application(plan: &Plan, number: u32, cursor: Option<&str>) -> Option<String> {
        let place = cursor.map(|cursor| Place { cursor: cursor.to_owned(), ..Place::default() });
        plan.step(number, place.as_ref()).map(|step| step.application.clone())
    }

    #[test]
    fn a_step_follows_only_the_one_that_was_planned_before_it() {
        let plan = plan();
        assert_eq!(application(&plan, 4, None).unwrap(), "answer");
        assert_eq!(application(&plan, 5, Some("at-answer")).unwrap(), "playback");
        for (number, cursor) in
            [(5, Some("elsewhere")), (5, None), (3, None), (7, Some("at-sleep"))]
        {
            assert_eq!(application(&plan, number, cursor), None);
        }
        assert_eq!([3, 4, 5, 6, 7].map(|number| plan.after(number).len()), [0, 2, 1, 0, 0]);
    }

    #[test]
    fn nothing_follows_a_step_that_the_switch_has_refused() {
        let mut plan = plan();
        plan.hang_up_at(5);
        assert_eq!(application(&plan, 5, Some("at-answer")).unwrap(), "hangup");
        assert!(plan.after(5).is_empty());
    }
}
