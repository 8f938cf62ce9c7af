//! Puts the legs and the steps of a call into the order in which things happened.

use fipple_rest::account::{AudioQuality, Moment, Story};
use serde_json::{Value, json};

use super::{Names, wording};
use crate::pbx::records::Record;
use crate::pbx::records::steps::{Step, Steps};

/// Legs that end within this time of each other end for the same reason, in milliseconds.
const TOGETHER_MS: u64 = 2_000;

/// How early the times of legs can be, in milliseconds. They come from a clock that ticks every
/// 20 ms, and less often on a busy switch. The times of steps are exact.
const EARLY_MS: u64 = 250;

/// The causes of a phone that stops ringing because the call has gone elsewhere, or has ended.
const CALLED_OFF: [&str; 3] = ["LOSE_RACE", "ORIGINATOR_CANCEL", "PICKED_OFF"];

fn moment(at_ms: u64, kind: &'static str, text: String, about: Value) -> Moment {
    let Value::Object(mut about) = about else { return moment(at_ms, kind, text, json!({})) };
    about.retain(|_, value| value != "");
    Moment { at_ms, kind: kind.to_owned(), text, about }
}

/// Whether a leg goes to a node that carries a stream: see `fipple_stream.lua`.
fn is_stream(leg: &Record) -> bool {
    let is_phone_or_carrier = !leg.device.is_empty() || !leg.carrier.is_empty();
    leg.direction == "outbound" && leg.request.starts_with("agent@") && !is_phone_or_carrier
}

/// A leg, and the display name of the party at its far end.
struct Party<'a> {
    leg: &'a Record,
    name: String,
}

impl<'a> Party<'a> {
    fn of(leg: &'a Record, names: &Names) -> Self {
        if is_stream(leg) {
            return Self { leg, name: "The program".to_owned() };
        }
        let (name, number) = match leg.direction.as_str() {
            "outbound" => (&leg.callee_id_name, &leg.callee_id_number),
            _ => (&leg.caller_id_name, &leg.caller_id_number),
        };
        // A phone is called under the name of its registration or its contact, such as
        // `101-0x55f13b26`, which tells people nothing.
        let is_number = number.bytes().all(|byte| byte.is_ascii_digit() || byte == b'+');
        let is_called = leg.direction == "outbound" && !leg.device.is_empty();
        let number = if is_called && !is_number { "" } else { number };
        Self { leg, name: wording::party(names.get(&leg.device).unwrap_or(name), number) }
    }

    fn moment(&self, at_ms: u64, kind: &'static str, text: String) -> Moment {
        let Record { uuid, device, .. } = self.leg;
        moment(at_ms, kind, text, json!({ "leg": uuid, "device": device }))
    }

    fn end(&self, kind: &'static str, text: String) -> Moment {
        let mut end = self.moment(self.leg.ended_at_ms, kind, text);
        end.about.insert("cause".to_owned(), self.leg.hangup_cause.as_str().into());
        end
    }

    /// How the leg ended, unless it only followed another one.
    fn own_end(&self) -> Option<Moment> {
        let Record { direction, hung_up_by, hangup_cause, .. } = self.leg;
        let own = if direction == "outbound" { "callee" } else { "caller" };
        if self.leg.ack_timeout {
            return Some(self.end("cut_off", wording::ack_timeout(&self.name)));
        }
        if hung_up_by == own {
            return Some(self.end("hangs_up", format!("{} hangs up", self.name)));
        }
        Some(self.end("cut_off", wording::cut_off(hangup_cause, &self.name)?))
    }

    /// What happened to a leg that was called, after the step that called it.
    fn called(&self, steps: &[Moment]) -> Vec<Moment> {
        let (Record { created_at_ms, hangup_cause, .. }, name) = (self.leg, &self.name);
        let mut moments = Vec::new();
        if is_stream(self.leg) {
            return vec![self.end("stream", wording::stream_ends(hangup_cause).to_owned())];
        } else if self.leg.direction == "outbound" {
            moments.push(self.moment(*created_at_ms, "rings", format!("The switch rings {name}")));
        }
        match self.leg.answered_at_ms {
            Some(at_ms) => {
                let after = wording::duration(at_ms.saturating_sub(*created_at_ms));
                moments.push(self.moment(
                    at_ms,
                    "answers",
                    format!("{name} answers after {after}"),
                ));
                moments.extend(self.own_end());
            }
            None if CALLED_OFF.contains(&hangup_cause.as_str()) => {}
            None => {
                let mut end = self.end("no_answer", wording::not_taken(hangup_cause, name));
                // It comes before the step that it leads to, even within one millisecond.
                if end.at_ms > *created_at_ms && steps.iter().any(|it| it.at_ms == end.at_ms) {
                    end.at_ms -= 1;
                }
                moments.push(end);
            }
        }
        let steps = steps.iter().filter(|step| step.kind == "step").map(|step| step.at_ms);
        let steps = steps.filter(|at_ms| *at_ms <= created_at_ms + EARLY_MS);
        let called_ms = steps.min_by_key(|at_ms| at_ms.abs_diff(*created_at_ms)).unwrap_or(0);
        moments.iter_mut().for_each(|moment| moment.at_ms = moment.at_ms.max(called_ms));
        moments
    }

    fn sound(&self) -> Option<AudioQuality> {
        let Record { uuid, lost_percent, jitter_ms, mos, .. } = self.leg.clone();
        let sound = self.leg.sound()?;
        let text = wording::sound(&self.name, sound, self.leg);
        Some(AudioQuality {
            leg: uuid,
            text,
            sound: sound.to_owned(),
            lost_percent,
            jitter_ms,
            mos,
        })
    }
}

fn of_step((at_ms, step): (u64, Step), caller: &str, names: &Names) -> Option<Moment> {
    let node = |id: &String| names.get(id).unwrap_or(id).clone();
    let (kind, text, about) = match step {
        Step::Module { module, document } => {
            let text = wording::module(&module, names.get(&document))?;
            ("step", text, json!({ "module": module, "document": document }))
        }
        Step::Application { name } => {
            ("step", format!("The switch runs {name}"), json!({ "application": name }))
        }
        Step::Keys { keys } => {
            ("keys", format!("{caller} presses {keys}"), json!({ "keys": keys }))
        }
        Step::Unreached { cause } => {
            ("unreached", wording::unreached(&cause), json!({ "cause": cause }))
        }
        Step::Refused { number, reason } => {
            let text = format!("The call to {number} is refused: {reason}");
            ("refused", text, json!({ "number": number }))
        }
        Step::Limit { calls, is_own } => {
            let text = match is_own {
                true => format!("The account has reached its call limit of {calls}"),
                false => format!("A parent account has reached its call limit of {calls}"),
            };
            ("refused", text, json!({}))
        }
        Step::Takeover { node: id, former } => {
            let text = format!("Node {} takes the call over from {}", node(&id), node(&former));
            ("takeover", text, json!({ "node": id, "node_name": node(&id), "former_node": former }))
        }
        Step::Fallback => {
            let text = "No node controls the call, so the switch sends it to the fallback";
            ("fallback", text.to_owned(), json!({}))
        }
        Step::Gap { count } => ("gap", format!("{count} steps are left out"), json!({})),
    };
    Some(moment(at_ms, kind, text, about))
}

/// The story of a call with this first leg.
pub(super) fn tell(first: &Record, mut others: Vec<Record>, steps: Steps, names: &Names) -> Story {
    others.sort_by_key(|leg| leg.created_at_ms);
    let caller = Party::of(first, names);
    let others: Vec<_> = others.iter().map(|leg| Party::of(leg, names)).collect();
    let start = match first.direction.as_str() {
        "outbound" => format!("A program calls {}", caller.name),
        _ => format!("{} calls {}", caller.name, first.destination_number),
    };
    let mut moments = vec![caller.moment(first.created_at_ms, "calls", start)];
    moments.extend(steps.into_iter().filter_map(|step| of_step(step, &caller.name, names)));
    let called: Vec<_> = others.iter().flat_map(|other| other.called(&moments)).collect();
    // A leg says better than the next step why nobody was reached, but not every attempt has one.
    let is_told = |at_ms: u64| {
        called.iter().any(|leg| leg.kind == "no_answer" && leg.at_ms.abs_diff(at_ms) <= TOGETHER_MS)
    };
    moments.retain(|moment| moment.kind != "unreached" || !is_told(moment.at_ms));
    moments.extend(called);

    let is_last = |moment: &&Moment| {
        ["hangs_up", "cut_off"].contains(&moment.kind.as_str())
            && moment.at_ms.abs_diff(first.ended_at_ms) <= TOGETHER_MS
    };
    let by_other = moments.iter().filter(is_last).min_by_key(|end| end.at_ms);
    let reason = match (caller.own_end(), by_other) {
        // The switch passes the cause of one leg on to the other.
        (Some(own), Some(other)) if own.kind == "cut_off" || other.at_ms < own.at_ms => {
            other.text.clone()
        }
        (None, Some(other)) => other.text.clone(),
        (own, _) => {
            let own =
                own.unwrap_or_else(|| caller.end("ends", wording::ended(&first.hangup_cause)));
            let refused =
                moments.last().filter(|last| last.kind == "refused" && own.kind == "ends");
            let reason = refused.unwrap_or(&own).text.clone();
            moments.push(own);
            reason
        }
    };
    let start_ms = first.created_at_ms;
    moments.sort_by_key(|moment| moment.at_ms.max(start_ms));
    let length = wording::duration(first.ended_at_ms.saturating_sub(start_ms));
    Story {
        call: first.call.clone(),
        account: first.account.clone(),
        switch: first.switch.clone(),
        summary: format!("{reason}. The call lasted {length}."),
        moments,
        sound: [&caller].into_iter().chain(&others).filter_map(Party::sound).collect(),
    }
}
