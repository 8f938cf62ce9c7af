//! What a call went through, from the switch's own file about its leg.
//!
//! The switch lists every application that it has run, also those of a node that has died since.
//! The owner adds a [`Note`] to each step of a callflow, and `fipple_fence.lua` a variable for each
//! new owner.

use std::collections::BTreeSet;
use std::fmt;
use std::iter::once;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use fipple_base::hex::from_hex;
use fipple_base::message::Codes;
use fipple_model::SwitchCdr;
use fipple_store::journal::{Entry, Kind};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::record::Record;

/// The variable with the [`Note`] of a step.
pub(crate) const NOTE_VARIABLE: &str = "fipple_note";

/// What the name of the variable begins with in which `fipple_step.lua` keeps the notes of steps
/// after the first of a run. The end of the channel's UUID follows.
const NOTES_VARIABLE: &str = "fipple_notes_";

/// What the names of the variables about owners begin with. The epoch follows.
const TAKEN_VARIABLE: &str = "fipple_taken_";

/// The owner of a call that the switch has sent to the fallback.
const NOBODY: &str = "-";

/// The callflow module that rings a user.
pub(crate) const USER: &str = "user";

/// Stands for a module in the note of the step that rejects a blacklisted caller.
pub(crate) const BLOCKED: &str = "blacklist";

/// How many steps of a leg are kept, half from its start and half from its end: some 20 KB.
const STEPS_MAX: usize = 200;

/// The longest word in a note, in bytes. IDs have 32.
const WORD_MAX_BYTES: usize = 64;

/// The longest denial in a note, in characters: a number and one sentence.
const DENIAL_MAX: usize = 160;

/// The most remarks in a note, in bytes of JSON. The channel keeps the notes of all its steps.
const REMARKS_MAX_BYTES: usize = 2_000;

/// What the owner of a call says about a step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Note {
    /// The callflow module that runs the step, and the document that it names.
    pub(crate) module: String,
    pub(crate) document: String,
    /// What the caller pressed in the menu before this step. Other digits may be PINs.
    pub(crate) keys: String,
    /// Why the step before reached nobody.
    pub(crate) cause: String,
    /// A number that the outbound policy has just refused, a space, and the reason.
    pub(crate) denial: String,
    /// A user whose step was passed without an application, such as one on DND.
    pub(crate) passed: String,
    /// The requests, and what has gone wrong, since the step before.
    pub(crate) remarks: Vec<Step>,
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = |text: &String| {
            let fits = |letter: &char| letter.is_ascii_alphanumeric() || "_.*#+-".contains(*letter);
            text.chars().filter(fits).take(WORD_MAX_BYTES).collect::<String>()
        };
        f.write_str(&[&self.module, &self.document, &self.keys, &self.cause].map(word).join(":"))?;
        let denial: String = self.denial.chars().take(DENIAL_MAX).collect();
        let mut remarks = String::new();
        for remark in self.remarks.iter().map(|it| json!(it).to_string()) {
            if remarks.len() + remark.len() < REMARKS_MAX_BYTES {
                remarks.extend([remark.as_str(), "\n"]);
            }
        }
        let [denial, remarks] = [denial, remarks].map(|text| URL_SAFE_NO_PAD.encode(text));
        let rest = format!(":{denial}:{}:{remarks}", word(&self.passed));
        f.write_str(rest.trim_end_matches(':'))
    }
}

impl Note {
    fn read(text: &str) -> Self {
        let mut words = text.split(':').map(|word| word.chars().take(WORD_MAX_BYTES).collect());
        let mut next = || -> String { words.next().unwrap_or_default() };
        let decoded = |place, most| -> String {
            let bytes = text.split(':').nth(place).and_then(|it| URL_SAFE_NO_PAD.decode(it).ok());
            String::from_utf8_lossy(&bytes.unwrap_or_default()).chars().take(most).collect()
        };
        let (denial, remarks) = (decoded(4, DENIAL_MAX), decoded(6, REMARKS_MAX_BYTES));
        let remarks = remarks.lines().filter_map(|it| serde_json::from_str(it).ok()).collect();
        let [module, document, keys, cause, _, passed] = std::array::from_fn(|_| next());
        Self { module, document, keys, cause, denial, passed, remarks }
    }
}

/// Something that a call went through.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum Step {
    /// It came to a module of its callflow.
    Module { module: String, document: String },
    /// A flow or a program ran an application on it.
    Application { name: String },
    /// The caller chose from a menu.
    Keys { keys: String },
    /// Nobody took the call.
    Unreached { cause: String },
    /// The outbound policy refused a leg.
    Refused { number: String, reason: String },
    /// The switch refused a leg at the account's limit on concurrent calls, or at an ancestor's.
    Limit { calls: u64, is_own: bool },
    /// It passed a step that could not run.
    Skipped { module: String, document: String, why: Skip },
    /// A pivot's server sent steps. The URL has neither a login nor a query.
    Pivot { url: String, status: u16, took_ms: u32 },
    /// It sent none.
    PivotFailed { url: String, reason: String, codes: Codes, took_ms: Option<u32> },
    /// The steps that it sent have a fault.
    Warning { path: String, text: String, codes: Codes },
    /// An application has asked for a feature in vain.
    LeftOut { text: String, codes: Codes },
    /// The preferred engine did not render a text, or one of fipple's prompts.
    SpeechFailed { reason: String, codes: Codes, is_prompt: bool, has_fallback: bool },
    /// The audio of a `play` step could not be fetched. The URL has neither a login nor a query.
    DownloadFailed { url: String, reason: String, codes: Codes },
    /// Another node went on with it.
    Takeover { node: String, former: String },
    /// No node controlled it, so the switch sent it to the fallback.
    Fallback,
    /// So many steps are left out.
    Gap { count: usize },
}

/// Why a step was skipped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Skip {
    Disabled,
    UnknownModule,
    MissingSetting,
    MissingDocument,
    NoAudio,
}

/// Steps with their times in Unix milliseconds.
pub(crate) type Steps = Vec<(u64, Step)>;

/// The steps that an entry of the log holds.
pub(crate) fn of_entry(mut entry: Entry) -> Steps {
    let steps = entry.content.remove("steps").unwrap_or_default();
    // A later release may know further kinds.
    let steps = steps.as_array().into_iter().flatten();
    steps.filter_map(|step| Deserialize::deserialize(step).ok()).collect()
}

/// The entry of the log with the steps of a leg; none if it had none.
pub(super) fn entry(cdr: &Value, record: &Record) -> Option<Entry> {
    let mut steps = read(SwitchCdr::of(cdr), &record.uuid);
    if steps.len() > STEPS_MAX {
        let middle = STEPS_MAX / 2..steps.len() - STEPS_MAX / 2;
        let gap = (steps[middle.start].0, Step::Gap { count: middle.len() });
        steps.splice(middle, [gap]);
    }
    // The record has been moved if the switch's clock is wrong.
    let ended_ms = SwitchCdr::of(cdr).variables().ended_us().map(|us| us / 1_000);
    let moved_ms = record.ended_at_ms.wrapping_sub(ended_ms.unwrap_or(record.ended_at_ms));
    steps.iter_mut().for_each(|(at_ms, _)| *at_ms = at_ms.wrapping_add(moved_ms));
    let content = Map::from_iter([
        ("switch".to_owned(), json!(record.switch)),
        ("steps".to_owned(), json!(steps)),
    ]);
    let (id, at_ms) = (record.key().to_string(), record.ended_at_ms);
    (!steps.is_empty()).then(|| Entry::new(&record.account, Kind::Story, id, at_ms, content))
}

/// When a leg's callflows came to which users.
pub(super) fn offers(
    cdr: SwitchCdr<'_>,
    uuid: &str,
) -> impl Iterator<Item = (u64, String)> + use<> {
    read(cdr, uuid).into_iter().filter_map(|(at_ms, step)| match step {
        Step::Module { module, document } if module == USER => Some((at_ms, document)),
        _ => None,
    })
}

/// The IDs of the documents that a leg's steps name.
pub(super) fn documents(cdr: SwitchCdr<'_>, uuid: &str) -> BTreeSet<String> {
    let named = read(cdr, uuid).into_iter().filter_map(|(_, step)| match step {
        Step::Module { document, .. } => Some(document),
        _ => None,
    });
    named.collect()
}

fn read(cdr: SwitchCdr<'_>, uuid: &str) -> Steps {
    let mut ran = listed(cdr);
    ran.extend(noted(cdr, uuid));
    ran.sort_by_key(|(at_ms, _)| *at_ms);
    let (mut steps, mut epochs, mut present) = (Steps::new(), Vec::new(), None);
    for (at_ms, sent) in ran {
        epochs.extend(sent.epoch.map(|epoch| (epoch, at_ms)));
        let Some(Note { module, document, keys, cause, denial, passed, remarks }) = sent.note
        else {
            let name = sent.application.chars().take(WORD_MAX_BYTES).collect();
            steps.push((at_ms, Step::Application { name }));
            continue;
        };
        steps.extend((!keys.is_empty()).then_some((at_ms, Step::Keys { keys })));
        if !cause.is_empty() {
            let limit = limit_reached(cdr).filter(|_| cause == "OUTGOING_CALL_BARRED");
            steps.push((at_ms, limit.unwrap_or(Step::Unreached { cause })));
        }
        steps.extend(remarks.into_iter().map(|remark| (at_ms, remark)));
        if !passed.is_empty() {
            steps.push((at_ms, Step::Module { module: USER.to_owned(), document: passed }));
        }
        // A module runs many steps.
        let step = Step::Module { module, document };
        if present.replace(step.clone()).as_ref() != Some(&step) {
            steps.push((at_ms, step));
        }
        if let Some((number, reason)) = denial.split_once(' ') {
            steps.push((at_ms, Step::Refused { number: number.into(), reason: reason.into() }));
        }
    }
    // Of two things in the same millisecond, the takeover came first.
    let mut all = takeovers(cdr, uuid, &epochs);
    all.append(&mut steps);
    all.sort_by_key(|(at_ms, _)| *at_ms);
    all
}

/// What `fipple_outside.lua` has noted.
fn limit_reached(cdr: SwitchCdr<'_>) -> Option<Step> {
    let variables = cdr.variables();
    let (account, calls) = variables.limit_reached().split_once('/')?;
    Some(Step::Limit { calls: calls.parse().ok()?, is_own: variables.account_id() == account })
}

/// The steps that were arguments of the script and have run, with their times.
fn listed(cdr: SwitchCdr<'_>) -> Vec<(u64, Sent<'_>)> {
    let applications: Vec<_> = cdr.applications().collect();
    let mut ran = Vec::new();
    for (index, script) in applications.iter().enumerate() {
        let all = Sent::read(script.data()).unwrap_or_default();
        for (position, (sent, next)) in all.into_iter().zip(&applications[index + 1..]).enumerate()
        {
            // The script refuses a step of a former owner, and one that has run already.
            if next.name() != sent.application {
                break;
            }
            let started = if position == 0 { script } else { next };
            ran.push((started.started_us() / 1_000, sent));
        }
    }
    ran
}

/// The further steps of callflows, with their times.
fn noted<'a>(cdr: SwitchCdr<'a>, uuid: &str) -> impl Iterator<Item = (u64, Sent<'a>)> + use<'a> {
    let end = uuid.get(uuid.len().saturating_sub(8)..).unwrap_or_default();
    let notes = cdr.variables().named(&format!("{NOTES_VARIABLE}{end}"));
    notes.split(' ').filter_map(|text| {
        let (epoch, rest) = text.split_once(':')?;
        let (at_ms, note) = rest.split_once(':').filter(|(_, note)| !note.is_empty())?;
        let sent =
            Sent { epoch: epoch.parse().ok(), application: "", note: Some(Note::read(note)) };
        Some((at_ms.parse().ok()?, sent))
    })
}

/// The changes of the owner. `epochs` has the epoch and the time of each step.
fn takeovers(cdr: SwitchCdr<'_>, uuid: &str, epochs: &[(u64, u64)]) -> Steps {
    let owners = cdr.numbered_variables(TAKEN_VARIABLE).into_iter().filter_map(|(epoch, value)| {
        let [node, at_s, call] = value.split(':').collect::<Vec<_>>()[..] else {
            return None;
        };
        // An attended transfer copies variables from another call.
        let is_own = uuid.ends_with(call) && node.len() <= WORD_MAX_BYTES;
        is_own.then_some((epoch, node, at_s.parse::<u64>().ok()?))
    });
    let mut owners: Vec<_> = owners.chain([(0, "", 0)]).collect();
    owners.sort_unstable();
    owners.dedup_by_key(|(_, node, _)| *node);
    let takeover = |pair: &[(u64, &str, u64)]| {
        let [(_, former, _), (epoch, node, at_s)] = *pair else { return None };
        // The switch notes whole seconds, and it was after the steps of the former owner.
        let earlier = epochs.iter().filter(|(own, _)| *own < epoch).map(|(_, at_ms)| at_ms + 1);
        let at_ms = earlier.chain([at_s.saturating_mul(1_000)]).max()?;
        let step = match (former, node) {
            (_, NOBODY) => Step::Fallback,
            ("" | NOBODY, _) => return None,
            _ => Step::Takeover { node: node.to_owned(), former: former.to_owned() },
        };
        Some((at_ms, step))
    };
    owners.windows(2).filter_map(takeover).collect()
}

/// What a node has sent to `fipple_step.lua`.
struct Sent<'a> {
    epoch: Option<u64>,
    application: &'a str,
    note: Option<Note>,
}

impl<'a> Sent<'a> {
    /// The steps in the arguments of one run.
    fn read(data: &'a str) -> Option<Vec<Self>> {
        let mut steps = data.strip_prefix("fipple_step.lua ")?.split(" / ");
        let mut words = steps.next()?.split(' ');
        let (epoch, application) = (words.next()?.parse().ok(), words.nth(1)?);
        let variables = words.nth(2).unwrap_or_default().split('.');
        let mut variables = variables.filter_map(|hex| String::from_utf8(from_hex(hex)?).ok());
        let note = variables.find_map(|variable| {
            Some(Note::read(variable.strip_prefix(NOTE_VARIABLE)?.strip_prefix('=')?))
        });
        let following = steps.filter_map(|step| step.split(' ').next());
        let following = following.map(|application| Self { epoch, application, note: None });
        Some(once(Self { epoch, application, note }).chain(following).collect())
    }
}

#[cfg(test)]
mod tests {
    use fipple_base::hex::to_hex;

    use super::*;

    fn application(name: &str, data: &str, at_ms: u64) -> Value {
        json!({ "app_name": name, "app_data": data, "app_stamp": (at_ms * 1_000).to_string() })
    }

    fn sent(epoch: u64, name: &str, note: &str, at_ms: u64) -> Value {
        let note = to_hex(format!("{NOTE_VARIABLE}={note}").as_bytes());
        let data = format!("fipple_step.lua {epoch} 1 {name} - cursor 613d62.{note}");
        application("lua", &data, at_ms)
    }

    fn module(module: &str, document: &str) -> Step {
        Step::Module { module: module.to_owned(), document: document.to_owned() }
    }

    #[test]
    fn only_steps_that_ran_count_and_a_takeover_stands_between_those_of_two_owners() {
        let applications = [
            sent(1, "answer", "menu:main::", 5_100),
            application("answer", "", 5_101),
            sent(1, "play_and_get_digits", "menu:main::", 5_200),
            application("play_and_get_digits", "1 1", 5_201),
            sent(1, "bridge", "user:stale:9:", 5_700),
            sent(3, "bridge", "user:ann:2:", 5_800),
            application("bridge", "user/101", 5_801),
        ];
        let variables = json!({
            "fipple_taken_1": "aa:5:leg", "fipple_taken_3": "bb:5:leg",
            "fipple_taken_10": "bb:9:leg", "fipple_taken_2": "cc:5:other",
            "fipple_taken_11": "-:40:leg",
        });
        let cdr = json!({ "app_log": { "applications": applications }, "variables": variables });
        let expected = [
            (5_100, module("menu", "main")),
            (5_201, Step::Takeover { node: "bb".into(), former: "aa".into() }),
            (5_800, Step::Keys { keys: "2".into() }),
            (5_800, module("user", "ann")),
            (40_000, Step::Fallback),
        ];
        assert_eq!(read(SwitchCdr::of(&cdr), "the-leg"), expected);
    }

    #[test]
    fn steps_that_shared_a_run_of_the_script_count_as_far_as_they_ran() {
        let group = "fipple_step.lua 1 1 answer / playback 61 / sleep 35 / hangup";
        let applications = [
            application("lua", group, 100),
            application("answer", "", 101),
            application("playback", "a", 110),
            sent(1, "playback", "menu:main::", 500),
            application("playback", "b", 501),
        ];
        let variables = json!({
            "fipple_notes_34567890": "1:600:menu:main:: 1:700:user:ann:2: ",
            "fipple_notes_00000000": "1:650:user:other:: ",
        });
        let cdr = json!({ "app_log": { "applications": applications }, "variables": variables });
        let expected = [
            (100, Step::Application { name: "answer".into() }),
            (110, Step::Application { name: "playback".into() }),
            (500, module("menu", "main")),
            (700, Step::Keys { keys: "2".into() }),
            (700, module("user", "ann")),
        ];
        assert_eq!(read(SwitchCdr::of(&cdr), "1234567890"), expected);
    }

    #[test]
    fn a_very_long_call_keeps_its_start_and_its_end_and_says_what_is_missing() {
        let step = |at: u64| {
            [sent(1, "sleep", &format!("sleep:{at}::"), at), application("sleep", "", at)]
        };
        let cdr =
            json!({ "app_log": { "applications": (0..500).flat_map(step).collect::<Vec<_>>() } });
        let steps = of_entry(entry(&cdr, &Record::default()).unwrap());
        assert_eq!((steps.len(), &steps[100].1), (201, &Step::Gap { count: 300 }));
        assert_eq!(steps[200].1, module("sleep", "499"));
        assert!(entry(&json!({}), &Record::default()).is_none());
    }
}
