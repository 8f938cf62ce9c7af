//! Makes a run of prompts and the digit collection after it one question, so that the digit that
//! interrupts a prompt counts.
//!
//! The prompts become the beginning of the collection's playlist. The step has the collection's own
//! cursor, so a node of any release can take the call over, and no digit falls between two steps.

use std::collections::BTreeSet;

use super::{
    Application, Cursor, Decision, Facts, Node, Outcome, Program, Then, Trace, Wanted, next_among,
};
use crate::STEP_MAX_BYTES;
use crate::modules::{Module, is_partly_spoken, stops_at_any_digit};
use crate::sound::{playlist, question};
use crate::speech::{Pace, SpeechRequest};

const PROMPTS: [&str; 4] = ["play", "say", "sleep", "tts"];

/// Modules that can stand between a prompt and its collection.
const SILENT: [&str; 6] =
    ["answer", "branch_variable", "callflow", "cidlistmatch", "noop", "temporal_route"];

/// These can too, but what follows them cannot be decided in advance. The switch keeps the digit.
const OPAQUE: [&str; 6] =
    ["lookupcidname", "pivot", "prepend_cid", "set_cid", "set_variable", "set_variables"];

/// Modules that can begin by collecting digits.
const COLLECTORS: [&str; 8] = [
    "call_forward",
    "collect_dtmf",
    "conference",
    "directory",
    "disa",
    "hotdesk",
    "menu",
    "voicemail",
];

/// How many prompts a question can begin with. A playlist has room for 128 files, and a prompt can
/// consist of several.
const PROMPTS_MAX: usize = 32;

/// After a longer pause, a time condition that is decided in advance could be out of date.
const PAUSE_MAX_MS: u64 = 60_000;

/// Variables and the cursor need the rest of a step.
const ARGUMENT_MAX_BYTES: usize = STEP_MAX_BYTES - 1_024;

/// Whether the step at this cursor is a prompt from which some branch leads to a collection.
pub(super) fn may_be_question(program: &Program, cursor: &Cursor) -> bool {
    let node = |index: u32| program.nodes.get(index as usize);
    if node(cursor.node).is_none_or(|at| !PROMPTS.contains(&at.module.as_str())) {
        return false;
    }
    let (mut open, mut seen) = (vec![cursor.node], BTreeSet::new());
    while let Some(index) = open.pop() {
        let Some(at) = node(index).filter(|_| seen.insert(index)) else { continue };
        if at.module == "pivot" {
            return true;
        } else if is_passed(&at.module) || at.settings().is_skipped() {
            open.extend(at.children.values().chain(program.callflows.get(at.id())));
        } else if COLLECTORS.contains(&at.module.as_str()) && !takes_message(at) {
            return true;
        }
    }
    false
}

/// The step after this prompt and those that the same digit skips, and whether it collects digits.
pub(crate) fn after_prompts(program: &Program, first: &Node) -> Option<(u32, bool)> {
    let is_skipped = |at: &Node| PROMPTS.contains(&at.module.as_str()) && stops_at_any_digit(at);
    let mut index = first.child("_")?;
    for _ in 0..PROMPTS_MAX {
        let at = program.nodes.get(index as usize)?;
        if !is_skipped(at) {
            let collects = COLLECTORS.contains(&at.module.as_str()) && !takes_message(at);
            return Some((index, collects && is_skipped(first)));
        }
        index = at.child("_")?;
    }
    None
}

/// Whether a call has heard a part of a text, and the rest is still to come.
pub fn is_mid_speech(program: &Program, cursor: &Cursor) -> bool {
    program.nodes.get(cursor.node as usize).is_some_and(|at| is_partly_spoken(at, &cursor.memory))
}

fn is_passed(module: &str) -> bool {
    PROMPTS.contains(&module) || SILENT.contains(&module) || OPAQUE.contains(&module)
}

/// A digit would skip the mailbox's greeting too, and start the recording.
fn takes_message(at: &Node) -> bool {
    at.module == "voicemail" && at.action() != "check"
}

/// The decision with the whole question in place of its first prompt, if it has one.
pub(super) fn join(program: &Program, decision: Decision, facts: &Facts) -> Decision {
    let Then::Run(first, cursor) = &decision.then else { return decision };
    let is_prompt = terminators(first).is_some() || first.name == "sleep";
    if !(is_prompt && may_be_question(program, cursor)) {
        return decision;
    }
    let mut passed = decision.passed.clone();
    match ask(program, (first, cursor), facts, &mut passed) {
        Some(then @ Then::Look(_)) => Decision { writes: Vec::new(), then, passed },
        // Otherwise the call has yet to come to the later steps.
        Some(Then::Run(step, at)) if at != *cursor => {
            Decision { writes: decision.writes, then: Then::Run(step, at), passed }
        }
        Some(then) => Decision { then, ..decision },
        None => decision,
    }
}

/// None if the steps after `first` lead to no collection.
fn ask(
    program: &Program,
    (first, start): (&Application, &Cursor),
    facts: &Facts,
    passed: &mut Vec<u32>,
) -> Option<Then> {
    let may_decide = |it: &dyn Module| is_passed(it.name()) || COLLECTORS.contains(&it.name());
    let (mut cursor, mut later, nothing) = (start.clone(), Vec::new(), Outcome::default());
    for _ in 0..PROMPTS_MAX {
        if is_mid_speech(program, &cursor) {
            return before_opaque((first, start), (later, cursor));
        }
        let next = next_among(program, &cursor, &nothing, facts, may_decide, &mut Trace::default());
        let (step, at) = match next.then {
            Then::Run(step, at) if next.writes.is_empty() => (step, at),
            Then::Look(wanted) => {
                return match without_waiting(wanted, facts) {
                    Some(wanted) => Some(Then::Look(wanted)),
                    None => before_opaque((first, start), (later, cursor)),
                };
            }
            _ => return None,
        };
        let node = program.nodes.get(at.node as usize)?;
        if !OPAQUE.contains(&node.module.as_str()) {
            passed.extend(next.passed);
        }
        match step.name.as_str() {
            _ if takes_message(node) => return None,
            _ if OPAQUE.contains(&node.module.as_str()) => {
                return before_opaque((first, start), (later, cursor));
            }
            "read" => {
                let own = files(first).filter(|_| facts.is_answered);
                return match own.and_then(|own| preceded([own, later].concat(), step)) {
                    Some(whole) => Some(Then::Run(whole, at)),
                    None => Some(Then::Run(keeping_digit(first)?, start.clone())),
                };
            }
            "answer" | "eval" if step.variables.is_empty() => {}
            _ => later.extend(files(&step)?),
        }
        cursor = at;
    }
    None
}

/// What to look up for a later prompt. None if its text is still being rendered: the caller hears
/// the prompts before it meanwhile.
fn without_waiting(wanted: Vec<Wanted>, facts: &Facts) -> Option<Vec<Wanted>> {
    let [Wanted::Speech(request @ SpeechRequest { pace: Pace::Start, .. })] = &wanted[..] else {
        return Some(wanted);
    };
    let ahead = Wanted::Speech(SpeechRequest { pace: Pace::Ahead, ..request.clone() });
    match facts.live.get(&ahead) {
        None => Some(vec![ahead]),
        Some(found) => found.iter().all(|(file, _)| !file.is_empty()).then_some(wanted),
    }
}

/// The prompts before what cannot be decided yet, as one playback with the cursor of the last.
fn before_opaque(
    (first, start): (&Application, &Cursor),
    (later, end): (Vec<String>, Cursor),
) -> Option<Then> {
    // Repeated audio is usually hold music, which no digit should stop.
    let first = keeping_digit(first).filter(|it| it.name == "playback")?;
    let all = files(&first).map(|own| [own, later].concat());
    let all = all.filter(|all| (2..=PROMPTS_MAX).contains(&all.len())).map(|all| playlist(&all));
    Some(match all.filter(|it| it.len() <= ARGUMENT_MAX_BYTES) {
        Some(argument) => Then::Run(Application { argument, ..first }, end),
        None => Then::Run(first, start.clone()),
    })
}

/// The digits that stop a playback; none if no digit does.
fn terminators(step: &Application) -> Option<&str> {
    let (_, keys) = step.variables.iter().find(|(name, _)| name == "playback_terminators")?;
    (keys != "none").then_some(keys.as_str())
}

/// A step as part of a playlist, which ends by itself or at any digit. None if it differs in that.
fn files(step: &Application) -> Option<Vec<String>> {
    match (step.name.as_str(), terminators(step)) {
        ("playback", Some("any")) => Some(vec![step.argument.clone()]),
        ("loop_playback", Some("any")) => {
            let (loops, file) = step.argument.split_once(' ')?;
            Some(vec![file.to_owned(); loops.parse().ok().filter(|it| *it <= PROMPTS_MAX)?])
        }
        ("sleep", _) => {
            let ms: u64 = step.argument.parse().ok()?;
            (ms <= PAUSE_MAX_MS).then(|| vec![format!("silence_stream://{ms}")])
        }
        _ => None,
    }
}

/// A `read` that plays these files before its own; none if they do not fit.
fn preceded(mut files: Vec<String>, read: Application) -> Option<Application> {
    let words: Vec<_> = read.argument.splitn(4, ' ').collect();
    let [least, most, own, rest] = words[..] else { return None };
    let fits = files.len() <= PROMPTS_MAX;
    let sound = if own == "silence" {
        question(files)
    } else {
        files.push(own.to_owned());
        playlist(&files)
    };
    let argument = format!("{least} {most} {sound} {rest}");
    (fits && argument.len() <= ARGUMENT_MAX_BYTES).then_some(Application { argument, ..read })
}

/// A prompt that needs a step of its own. `fipple_step.lua` gives its digit to the next `read`.
fn keeping_digit(prompt: &Application) -> Option<Application> {
    terminators(prompt)?;
    let keeping = prompt.clone().with("fipple_barge_in", "true");
    // The later part of a text must not forget a digit that came just before it.
    let is_continued = prompt.variables.iter().any(|(name, _)| name == "fipple_continued");
    Some(keeping.with_some("playback_terminator_used", (!is_continued).then(String::new)))
}
