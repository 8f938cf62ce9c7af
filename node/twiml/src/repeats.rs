//! Repeats a text that is too long for one step. A shorter one only needs a `loop_count`.

use crate::document::{STEPS_MAX, Step};

/// How many bytes of text `loop="0"` may add to a response: about an hour of speech, and a third
/// of what a switch stores for a call.
const ENDLESS_MAX_BYTES: usize = 64 * 1024;

/// How many steps it may add in a `<Gather>`. A digit counts only if the engine finds the
/// collection within 32 steps.
const QUESTION_STEPS_MAX: usize = 20;

/// Says, on the last step of a text, that the text is to be repeated.
#[derive(Clone, Copy)]
pub(crate) struct Repeat {
    /// How many steps the text has, and how many bytes.
    pub(crate) steps: usize,
    pub(crate) bytes: usize,
    /// How often it plays; none for as often as there is room.
    pub(crate) times: Option<usize>,
    pub(crate) is_question: bool,
}

/// The steps with their repetitions. None if they would be too many, which is known before any is
/// copied.
pub(crate) fn unrolled(steps: Vec<Step>) -> Option<Vec<Step>> {
    let repeats = || steps.iter().filter_map(|step| step.repeat);
    let added: usize = repeats().filter_map(|text| Some(text.steps * (text.times? - 1))).sum();
    let endless = repeats().filter(|text| text.times.is_none()).count().max(1);
    let spare_steps = STEPS_MAX.checked_sub(steps.len() + added)? / endless;
    let mut all = Vec::new();
    for step in steps {
        let repeat = step.repeat;
        all.push(step);
        let Some(text) = repeat else { continue };
        let room = match text.is_question {
            true => spare_steps.min(QUESTION_STEPS_MAX / endless),
            false => spare_steps,
        };
        let fitting = (room / text.steps).min(ENDLESS_MAX_BYTES / endless / text.bytes);
        let once = all.len() - text.steps..all.len();
        for _ in 0..text.times.map_or(fitting, |times| times - 1) {
            all.extend_from_within(once.clone());
        }
    }
    Some(all)
}
