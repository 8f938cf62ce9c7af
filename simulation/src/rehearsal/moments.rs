//! Chooses the times of a rehearsal: as few as take every time condition each of its ways.

use std::collections::BTreeSet;
use std::fmt;

use fipple_callflow::engine::text;
use fipple_callflow::{GREGORIAN_1970_S, local_time, rule_applies};
use fipple_model::Fields;

use super::office::Office;
use super::system::System;

const HOUR_MS: u64 = 3_600_000;

/// The distance between the times that are tried in the first week. A rule has to hold for this
/// long, because the calls take up to twenty minutes.
const STEP_MS: u64 = HOUR_MS / 2;

/// The same for the rest of the year, where only holidays and closures are left to find.
const DISTANT_STEP_MS: u64 = 7 * HOUR_MS;

/// Each costs a simulation for every fault. An office with a lunch break and holidays needs four.
const MOMENTS_MAX: usize = 8;

#[derive(Clone)]
pub(super) struct Moment {
    pub(super) unix_ms: u64,
    /// That of the first account.
    timezone: String,
}

impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&local_time(self.unix_ms / 1_000 + GREGORIAN_1970_S, &self.timezone))
    }
}

/// A step that branches by time rules.
struct Condition<'a> {
    office: &'a Office,
    timezone: &'a str,
    rules: Vec<&'a Fields>,
}

impl Condition<'_> {
    /// Which of its rules apply.
    fn state(&self, unix_ms: u64) -> Vec<bool> {
        let find = |id: &str| self.office.documents.get(id);
        self.rules.iter().map(|rule| rule_applies(rule, find, unix_ms, self.timezone)).collect()
    }
}

fn conditions(office: &Office) -> impl Iterator<Item = Condition<'_>> {
    let steps = office.callflows.steps().map(|id| office.callflows.step(&id));
    let steps =
        steps.filter(|it| it.module == "temporal_route" && it.settings().action().is_empty());
    steps.map(move |step| {
        let named = step.children.keys().map(String::as_str).chain([text(&step.data, "rule_set")]);
        let listed = fipple_model::fields::texts(&step.data, "rules");
        let rules = named.chain(listed).filter_map(|id| office.documents.get(id)).collect();
        let own = Some(text(&step.data, "timezone")).filter(|timezone| !timezone.is_empty());
        Condition { office, timezone: own.unwrap_or(office.account().timezone()), rules }
    })
}

/// At least one, in the year after the system's date.
pub(super) fn choose(system: &System) -> Vec<Moment> {
    let offices = || system.dialed.iter().map(|office| &system.offices[*office]);
    let conditions: Vec<_> = offices().flat_map(conditions).collect();
    let states = |unix_ms| Vec::from_iter(conditions.iter().map(|it| it.state(unix_ms)));
    let first_ms = system.date_ms.next_multiple_of(STEP_MS);
    let week = (first_ms..first_ms + 7 * 24 * HOUR_MS).step_by(STEP_MS as usize);
    let year = (first_ms..first_ms + 366 * 24 * HOUR_MS).step_by(DISTANT_STEP_MS as usize);
    let mut seen = BTreeSet::new();
    let mut chosen = Vec::new();
    for unix_ms in week.chain(year) {
        let now = states(unix_ms);
        let is_new = now.iter().cloned().enumerate().any(|state| !seen.contains(&state));
        if is_new && chosen.len() < MOMENTS_MAX && now == states(unix_ms + STEP_MS - 1) {
            seen.extend(now.into_iter().enumerate());
            chosen.push(unix_ms);
        }
    }
    if chosen.is_empty() {
        chosen.push(first_ms);
    }
    let timezone = offices().next().map_or("UTC", |office| office.account().timezone());
    chosen.into_iter().map(|unix_ms| Moment { unix_ms, timezone: timezone.to_owned() }).collect()
}
