//! The result of one call, and what it means for its path.

use fipple_base::message;
use fipple_base::message::{Coded, Codes, Message};
use fipple_callflow::GREGORIAN_1970_S;
use fipple_pbx::routing::outside::reason_for;
use fipple_rest::account as rest;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::definition::{Limits, Probe};
use super::sums::Sums;

pub(super) const MINUTE_MS: u64 = 60_000;
pub(super) const HOUR_MS: u64 = 60 * MINUTE_MS;
pub(super) const DAY_MS: u64 = 24 * HOUR_MS;

/// With more loss than this, there and back, people cannot hold a conversation.
const USABLE_LOST_PERCENT: u32 = 25;

/// What `fipple_probe.lua` reports. Times are from the start of the call.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Measured {
    /// Why there was no call, or no measurement. That says nothing about the path.
    pub(super) obstacle: Option<String>,
    /// Why the call was not answered, or ended early.
    cause: Option<String>,
    ring_ms: Option<u32>,
    answer_ms: Option<u32>,
    codec: Option<String>,
    /// These three are missing if the signal did not come back.
    pub(super) delay_ms: Option<u32>,
    pub(super) lost_percent: Option<u32>,
    level_db: Option<i32>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Verdict {
    Good,
    Failed,
    #[default]
    NotTried,
}

impl Measured {
    pub(super) fn prevented(by: impl Into<String>) -> Self {
        Self { obstacle: Some(by.into()), ..Self::default() }
    }

    /// Whether people could have talked, whatever the probe's limits.
    fn is_usable(&self) -> bool {
        self.cause.is_none() && self.lost_percent.is_some_and(|lost| lost <= USABLE_LOST_PERCENT)
    }

    /// Why the call was not good enough.
    fn fault(&self, limits: &Limits) -> Option<Message> {
        if let Some(cause) = &self.cause {
            return Some(reason_for(cause).into());
        }
        let (Some(delay_ms), Some(lost)) = (self.delay_ms, self.lost_percent) else {
            return Some("the call is answered, but its audio does not come back".into());
        };
        let quieter_db = self.level_db.unwrap_or(0).min(0).unsigned_abs();
        let ring_ms = self.ring_ms.or(self.answer_ms).unwrap_or(0);
        if lost > limits.lost_percent {
            Some(message!("{0} % of the audio is lost", lost))
        } else if delay_ms > limits.delay_ms {
            Some(message!("the audio comes back after {0} ms", delay_ms))
        } else if quieter_db > limits.quieter_db {
            Some(message!("the audio comes back {0} dB quieter", quieter_db))
        } else {
            (ring_ms > limits.ring_ms).then(|| message!("it rings only after {0} ms", ring_ms))
        }
    }
}

/// One call, and the state of its path afterwards.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ProbeResult {
    /// When the call began, in Unix milliseconds.
    pub(super) at_ms: u64,
    /// The switch that has called.
    pub(crate) from: String,
    pub(super) measured: Measured,
    pub(super) verdict: Verdict,
    /// Why it has failed or was not tried.
    reason: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason_codes: Option<Codes>,
    /// Why the path is down. Two failures in a row set it, and two successes clear it.
    pub(crate) outage: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    outage_codes: Option<Codes>,
    /// Whether the path is down only for exceeding a limit, while it still carries calls.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_degraded: bool,
    /// Whether the next call is to confirm this one, which contradicts the state of the path.
    is_unconfirmed: bool,
    /// When the schedule has the next call.
    next_ms: u64,
    /// Tells whether somebody has changed the probe since.
    settings: String,
    pub(super) hour: Sums,
    pub(super) day: Sums,
}

fn fingerprint(probe: &Probe) -> String {
    format!("{:x}", md5::compute(json!(probe).to_string()))[..8].to_owned()
}

impl ProbeResult {
    /// When the next call is due. A probe that somebody has changed is tried at once.
    pub(super) fn due_ms(&self, probe: &Probe) -> u64 {
        let earliest_ms = self.at_ms + MINUTE_MS;
        if self.settings != fingerprint(probe) {
            0
        } else if self.is_unconfirmed {
            earliest_ms
        } else {
            self.next_ms.max(earliest_ms)
        }
    }

    /// The name of the next call. A node that takes over finds the same one on the switch.
    pub(super) fn next_attempt(&self, path: &str, probe: &Probe) -> String {
        format!("{:x}", md5::compute(format!("{path} {} {}", self.at_ms, fingerprint(probe))))
    }

    /// The result of the next call.
    pub(super) fn then(&self, probe: &Probe, from: &str, at_ms: u64, measured: Measured) -> Self {
        let is_scheduled =
            self.due_ms(probe) >= self.next_ms || self.settings != fingerprint(probe);
        // Clocks differ, and results have to stay in order.
        let at_ms = at_ms.max(self.at_ms + 1);
        let within = |period_ms, sums| {
            if at_ms / period_ms == self.at_ms / period_ms { sums } else { Sums::default() }
        };
        let mut next = Self {
            at_ms,
            from: from.to_owned(),
            next_ms: if is_scheduled { 0 } else { self.next_ms },
            settings: fingerprint(probe),
            hour: within(HOUR_MS, self.hour),
            day: within(DAY_MS, self.day),
            measured,
            ..self.clone()
        };
        if let Some(obstacle) = &next.measured.obstacle {
            return Self {
                verdict: Verdict::NotTried,
                reason: reason_for(obstacle),
                reason_codes: Some(Codes::default()),
                ..next
            };
        }
        let fault = next.measured.fault(&probe.limits);
        let (fault, codes) = fault.map(|it| (it.value, it.codes)).unzip();
        if is_scheduled {
            let sound = next.measured.delay_ms.zip(next.measured.lost_percent);
            next.hour.add(fault.is_none(), sound);
            next.day.add(fault.is_none(), sound);
            next.next_ms = at_ms + probe.every_minutes * MINUTE_MS;
        }
        next.verdict = if fault.is_some() { Verdict::Failed } else { Verdict::Good };
        (next.reason, next.reason_codes) = (fault.clone().unwrap_or_default(), codes.clone());
        next.is_unconfirmed = fault.is_some() != self.outage.is_some() && !self.is_unconfirmed;
        if !next.is_unconfirmed {
            next.is_degraded = fault.is_some() && next.measured.is_usable();
            (next.outage, next.outage_codes) = (fault, codes);
        }
        next
    }

    /// Why the path is down.
    pub(super) fn outage(&self) -> Option<Message> {
        Some(Message::stored(self.outage.as_ref()?, self.outage_codes.clone()))
    }

    /// `up`, `down`, or `unknown` if the call was not tried.
    pub(crate) fn state(&self) -> &'static str {
        match (&self.outage, self.verdict) {
            (Some(_), _) => "down",
            (None, Verdict::NotTried) => "unknown",
            (None, _) => "up",
        }
    }

    /// As REST shows it.
    pub(crate) fn shown(&self) -> Coded<rest::ProbeResult> {
        let Measured { cause, ring_ms, answer_ms, codec, delay_ms, lost_percent, level_db, .. } =
            self.measured.clone();
        let verdict = match self.verdict {
            Verdict::Good => "good",
            Verdict::Failed => "failed",
            Verdict::NotTried => "not_tried",
        };
        Message::stored(&self.reason, self.reason_codes.clone()).map(|reason| rest::ProbeResult {
            at_ms: self.at_ms,
            created: self.at_ms / 1_000 + GREGORIAN_1970_S,
            from: self.from.clone(),
            verdict: verdict.to_owned(),
            reason,
            cause,
            ring_ms,
            answer_ms,
            codec,
            delay_ms,
            lost_percent,
            level_db,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn measured(json: &str) -> Measured {
        serde_json::from_str(json).unwrap()
    }

    /// Makes each call when it is due: `+` is good, `-` fails, and `?` is not tried. `~` loses
    /// a little too much, and `%` most of its audio.
    fn play(calls: &str, every_minutes: u64) -> Vec<ProbeResult> {
        let probe = Probe { every_minutes, ..Probe::default() };
        let results = calls.chars().scan(ProbeResult::default(), |last, call| {
            let found = match call {
                '+' => measured(r#"{"delay_ms":40,"lost_percent":0}"#),
                '~' => measured(r#"{"delay_ms":40,"lost_percent":7}"#),
                '%' => measured(r#"{"delay_ms":40,"lost_percent":60}"#),
                '-' => measured(r#"{"cause":"USER_BUSY"}"#),
                _ => Measured::prevented("no switch"),
            };
            *last = last.then(&probe, "fs1", last.due_ms(&probe).max(DAY_MS), found);
            Some(last.clone())
        });
        results.collect()
    }

    #[test]
    fn two_failures_in_a_row_begin_an_outage_and_two_successes_end_it() {
        let states = |calls| -> String {
            play(calls, 1).iter().map(|it| if it.outage.is_some() { 'x' } else { '.' }).collect()
        };
        assert_eq!(states("+-+-+--+-++"), "......xxxx.");
        assert_eq!(states("???-?-?++"), ".....xxx.");
    }

    #[test]
    fn a_path_is_only_degraded_while_its_failed_calls_are_usable() {
        let state = |result: &ProbeResult| match (&result.outage, result.is_degraded) {
            (None, false) => '.',
            (_, true) => '~',
            (Some(_), false) => 'x',
        };
        let states: String = play("~~+?~-+~%~++", 1).iter().map(state).collect();
        assert_eq!(states, ".~~~~xx~x~~.");
    }

    #[test]
    fn a_change_is_confirmed_after_a_minute_and_that_call_does_not_count() {
        let results = play("+---++?+", 30);
        let minutes: Vec<_> = results.iter().map(|it| (it.at_ms - DAY_MS) / MINUTE_MS).collect();
        assert_eq!(minutes, [0, 30, 31, 60, 90, 91, 120, 121]);
        let ProbeResult { hour, day, .. } = &results[7];
        assert_eq!([hour.calls, day.calls, day.good], [1, 5, 3]);
        assert_eq!(play("+--++", 1)[4].day.calls, 5);
    }

    #[test]
    fn a_changed_probe_is_tried_at_once_under_another_name() {
        let (last, same) = (&play("+", 30)[0], Probe::default());
        let changed = Probe { to: "+4930123456".into(), ..Probe::default() };
        assert_eq!([&same, &changed].map(|it| last.due_ms(it)), [DAY_MS + 30 * MINUTE_MS, 0]);
        assert_ne!(last.next_attempt("p", &same), last.next_attempt("p", &changed));
    }

    #[test]
    fn each_limit_has_its_reason() {
        for (json, reason) in [
            (r#""delay_ms":500,"lost_percent":5,"level_db":-20,"ring_ms":10000"#, ""),
            (r#""delay_ms":505,"lost_percent":0"#, "the audio comes back after 505 ms"),
            (r#""delay_ms":0,"lost_percent":6"#, "6 % of the audio is lost"),
            (
                r#""delay_ms":0,"lost_percent":0,"level_db":-21"#,
                "the audio comes back 21 dB quieter",
            ),
            (r#""delay_ms":0,"lost_percent":0,"answer_ms":10001"#, "it rings only after 10001 ms"),
            (r#""answer_ms":9"#, "the call is answered, but its audio does not come back"),
            (r#""ring_ms":9,"cause":"NO_ANSWER""#, "nobody answers"),
        ] {
            let fault = measured(&format!("{{{json}}}")).fault(&Limits::default());
            assert_eq!(fault.unwrap_or_default().value, reason);
        }
    }
}
