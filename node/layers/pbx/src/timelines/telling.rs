//! Puts the legs and the steps of a call into the order in which things happened.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::message;
use fipple_base::message::{Coded, Codes, Message};
use fipple_callflow::engine::RECALL_STEP;
use fipple_rest::account::{self, AudioQuality, Story};
use serde_json::{Value, json};

use super::{Names, wording};
use crate::history::Call;
use crate::records::steps::{Step, Steps};
use crate::records::{EventKind, LegKind, Record};

/// Legs that end within this time of each other end for the same reason, in milliseconds.
const TOGETHER_MS: u64 = 2_000;

/// How early the times of legs can be, in milliseconds. They come from a clock that ticks every
/// 20 ms, and less often on a busy switch. The times of steps are exact.
const EARLY_MS: u64 = 250;

/// The causes of a phone that stops ringing because the call has gone elsewhere, or has ended.
const CALLED_OFF: [&str; 3] = ["LOSE_RACE", "ORIGINATOR_CANCEL", "PICKED_OFF"];

type Moment = Coded<account::Moment>;

fn moment(at_ms: u64, kind: &'static str, text: Message, about: Value) -> Moment {
    let Value::Object(mut about) = about else { return moment(at_ms, kind, text, json!({})) };
    about.retain(|_, value| value != "");
    let value = account::Moment { at_ms, kind: kind.to_owned(), text: text.value, about };
    Coded { value, codes: text.codes }
}

fn text_of(moment: &Moment) -> Message {
    Coded { value: moment.text.clone(), codes: moment.codes.clone() }
}

/// A leg, and the display name of the party at its far end.
struct Party<'a> {
    leg: &'a Record,
    name: Message,
}

impl<'a> Party<'a> {
    fn of(leg: &'a Record, names: &Names) -> Self {
        if leg.kind() == LegKind::Bot {
            return Self { leg, name: "The program".into() };
        }
        let (name, number) = (leg.party().0, leg.party_number());
        // A phone is called under the name of its registration or its contact, such as
        // `101-0x55f13b26`, which tells people nothing.
        let is_number = number.bytes().all(|byte| byte.is_ascii_digit() || byte == b'+');
        let is_called = leg.is_outbound() && !leg.device.is_empty();
        let number = if is_called && !is_number { "" } else { number };
        // An application's loopback has its button for a device, but leads to the called number.
        let is_placed = leg.kind() == LegKind::Link && leg.parent().is_none();
        let name = names.get(&leg.device).filter(|_| !is_placed).map_or(name, String::as_str);
        Self { leg, name: wording::party(name, number) }
    }

    fn moment(&self, at_ms: u64, kind: &'static str, text: Message) -> Moment {
        let Record { uuid, device, .. } = self.leg;
        moment(at_ms, kind, text, json!({ "leg": uuid, "device": device }))
    }

    fn end(&self, kind: &'static str, text: Message) -> Moment {
        let mut end = self.moment(self.leg.ended_at_ms, kind, text);
        end.value.about.insert("cause".to_owned(), self.leg.hangup_cause.as_str().into());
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
            return Some(self.end("hangs_up", message!("{0} hangs up", self.name)));
        }
        Some(self.end("cut_off", wording::cut_off(hangup_cause, &self.name)?))
    }

    /// Its transfer of the other party. That comes before the other party's next step, although the
    /// phone may hang up later.
    fn transfer(&self, call: &Call, steps: &BTreeMap<String, Steps>) -> Option<Moment> {
        let mut at_ms = self.leg.events_of(EventKind::Transferred).next()?.at_ms;
        if let Some(last) = call.segments_of(self.leg).last() {
            let all = last.legs.iter().filter_map(|leg| steps.get(&call.legs[*leg].uuid)).flatten();
            let next = all.filter(|(at_ms, step)| {
                matches!(step, Step::Module { .. }) && *at_ms > last.started_at_ms + EARLY_MS
            });
            at_ms = next.map(|(at_ms, _)| at_ms - 1).fold(last.ended_at_ms, u64::min);
        }
        Some(self.moment(at_ms, "transfers", message!("{0} transfers the call", self.name)))
    }

    /// How a phone joins the call by dialing: to consult, or to pick up a ringing or parked call.
    fn joins(&self, call: &Call) -> Moment {
        let (leg, name) = (self.leg, &self.name);
        let picks_up = call.segments_of(leg).next().filter(|segment| {
            segment.legs.iter().any(|other| call.legs[*other].created_at_ms < leg.created_at_ms)
        });
        match picks_up {
            Some(segment) => self.moment(
                segment.started_at_ms,
                "answers",
                message!("{0} picks up the call", name),
            ),
            None => self.calls(),
        }
    }

    fn calls(&self) -> Moment {
        let text = match self.leg.is_outbound() {
            true => message!("An application calls {0}", self.name),
            false => message!("{0} calls {1}", self.name, self.leg.destination_number),
        };
        self.moment(self.leg.created_at_ms, "calls", text)
    }

    /// What happened to a leg that was called until it was answered, after the step that called it.
    fn called(&self, steps: &[Moment]) -> Vec<Moment> {
        let (Record { created_at_ms, hangup_cause, .. }, name) = (self.leg, &self.name);
        if self.leg.kind() == LegKind::Bot {
            return vec![self.end("stream", wording::stream_ends(hangup_cause).into())];
        }
        let rings = self.moment(*created_at_ms, "rings", message!("The switch rings {0}", name));
        let mut moments = vec![rings];
        match self.leg.answered_at_ms {
            Some(at_ms) => {
                let after = wording::duration(at_ms.saturating_sub(*created_at_ms));
                let text = message!("{0} answers after {1}", name, after);
                moments.push(self.moment(at_ms, "answers", text));
            }
            None if CALLED_OFF.contains(&hangup_cause.as_str()) => {}
            None => {
                let mut end = self.end("no_answer", wording::not_taken(hangup_cause, name));
                // It comes before the step that it leads to, even within one millisecond.
                if end.at_ms > *created_at_ms && steps.iter().any(|it| it.at_ms == end.at_ms) {
                    end.value.at_ms -= 1;
                }
                moments.push(end);
            }
        }
        let steps = steps.iter().filter(|step| step.kind == "step").map(|step| step.at_ms);
        let steps = steps.filter(|at_ms| *at_ms <= created_at_ms + EARLY_MS);
        let called_ms = steps.min_by_key(|at_ms| at_ms.abs_diff(*created_at_ms)).unwrap_or(0);
        moments.iter_mut().for_each(|moment| moment.value.at_ms = moment.at_ms.max(called_ms));
        moments
    }

    fn sound(&self, call: &Call, codes: &mut Codes) -> Option<AudioQuality> {
        let Record { uuid, lost_percent, jitter_ms, mos, .. } = self.leg.clone();
        let sound = self.leg.sound()?;
        let partner = call.legs.iter().find(|it| it.uuid == self.leg.other_leg);
        let text = match sound == "one_way" && partner.is_some_and(|it| it.mos.is_none()) {
            true => {
                message!("{0} heard nothing, because no audio came from the far end", self.name)
            }
            false => wording::sound(&self.name, sound, self.leg),
        };
        let text = text.into_part(codes);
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

fn of_step((at_ms, step): (u64, Step), caller: &Message, names: &Names) -> Option<Moment> {
    let node = |id: &String| names.get(id).unwrap_or(id).clone();
    let (kind, text, about) = match step {
        Step::Module { module, document } if module == "sleep" && document == RECALL_STEP => {
            ("step", wording::RECALL.into(), json!({ "module": module }))
        }
        Step::Module { module, document } => {
            let text = wording::module(&module, names.get(&document))?;
            ("step", text, json!({ "module": module, "document": document }))
        }
        Step::Application { name } => {
            ("step", message!("The switch runs {0}", name), json!({ "application": name }))
        }
        Step::Keys { keys } => {
            ("keys", message!("{0} presses {1}", caller, keys), json!({ "keys": keys }))
        }
        Step::Unreached { cause } => {
            ("unreached", wording::unreached(&cause), json!({ "cause": cause }))
        }
        Step::Refused { number, reason } => {
            let text = message!("The call to {0} is refused: {1}", number, Message::plain(&reason));
            ("refused", text, json!({ "number": number }))
        }
        Step::Limit { calls, is_own } => {
            let text = match is_own {
                true => message!("The account has reached its call limit of {0}", calls),
                false => message!("A parent account has reached its call limit of {0}", calls),
            };
            ("refused", text, json!({}))
        }
        Step::Skipped { module, document, why } => {
            let text = wording::skipped(&module, &document, why);
            ("skipped", text, json!({ "module": module, "document": document, "cause": why }))
        }
        Step::Pivot { url, status, took_ms } => {
            let text = message!("{0} responds with {1} after {2} ms", url, status, took_ms);
            ("pivot", text, json!({ "url": url, "status": status, "took_ms": took_ms }))
        }
        Step::PivotFailed { url, reason, codes, took_ms } => {
            let reason = Message { value: reason, codes };
            let text = match took_ms {
                Some(ms) => {
                    message!("The pivot request to {0} fails after {1} ms: {2}", url, ms, reason)
                }
                None => message!("The pivot request to {0} fails: {1}", url, reason),
            };
            ("pivot_failed", text, json!({ "url": url, "took_ms": took_ms }))
        }
        Step::SpeechFailed { reason, codes, is_prompt, has_fallback } => {
            let reason = Message { value: reason, codes };
            let text = match (has_fallback, is_prompt) {
                (true, _) => {
                    message!("The speech service fails, so the local engine speaks: {0}", reason)
                }
                (false, true) => {
                    message!("A prompt cannot be rendered, so stock files play: {0}", reason)
                }
                (false, false) => message!("A text cannot be rendered: {0}", reason),
            };
            ("speech_failed", text, json!({}))
        }
        Step::DownloadFailed { url, reason, codes } => {
            let reason = Message { value: reason, codes };
            let text = message!("The audio at {0} cannot be played: {1}", url, reason);
            ("download_failed", text, json!({ "url": url }))
        }
        Step::Warning { path, text, codes } => {
            let text = Message { value: text, codes };
            let text = message!("The pivot's response has a mistake at {0}: {1}", path, text);
            ("warning", text, json!({ "path": path }))
        }
        Step::LeftOut { text, codes } => {
            let text = Message { value: text, codes };
            ("warning", message!("A feature is left out: {0}", text), json!({ "path": "" }))
        }
        Step::Takeover { node: id, former } => {
            let text = message!("Node {0} takes the call over from {1}", node(&id), node(&former));
            ("takeover", text, json!({ "node": id, "node_name": node(&id), "former_node": former }))
        }
        Step::Fallback => {
            let text = "No node controls the call, so the switch sends it to the fallback";
            ("fallback", text.into(), json!({}))
        }
        Step::Gap { count } => ("gap", message!("{0} steps are left out", count), json!({})),
    };
    Some(moment(at_ms, kind, text, about))
}

/// Whether a leg has changed its owner only because it was connected with another call.
fn is_merge(call: &Call, (at_ms, step): &(u64, Step)) -> bool {
    let has_dialed =
        |one: usize, other: usize| call.legs[other].parent() == Some(&call.legs[one].uuid);
    let mut merges = call.segments.iter().filter(|it| !has_dialed(it.legs[0], it.legs[1]));
    matches!(step, Step::Takeover { .. })
        && merges.any(|merge| merge.started_at_ms.abs_diff(*at_ms) <= TOGETHER_MS)
}

/// The story of a call. `steps` has those of each leg, by UUID.
pub(super) fn tell(call: &Call, steps: &BTreeMap<String, Steps>, names: &Names) -> Coded<Story> {
    let parties: Vec<_> = call.parties().into_iter().map(|leg| Party::of(leg, names)).collect();
    let (caller, others) = (&parties[0], &parties[1..]);
    let mut moments = vec![caller.calls()];
    moments.extend(others.iter().filter(|it| !it.leg.is_outbound()).map(|it| it.joins(call)));
    for leg in &call.legs {
        let (name, own) = (Party::of(leg, names).name, steps.get(&leg.uuid).into_iter().flatten());
        let own = own.filter(|step| !is_merge(call, step));
        moments.extend(own.filter_map(|step| of_step(step.clone(), &name, names)));
    }
    // A step is decided again after it has answered, and a dialog has many prompts.
    let mut failures = BTreeSet::new();
    moments.retain(|it| {
        let is_failure = ["speech_failed", "download_failed"].contains(&it.kind.as_str());
        !is_failure || failures.insert(it.text.clone())
    });
    let called = others.iter().filter(|other| other.leg.is_outbound());
    let called: Vec<_> = called.flat_map(|other| other.called(&moments)).collect();
    // A leg says better than the next step why nobody was reached, but not every attempt has one.
    let is_told = |at_ms: u64| {
        called.iter().any(|leg| leg.kind == "no_answer" && leg.at_ms.abs_diff(at_ms) <= TOGETHER_MS)
    };
    moments.retain(|moment| moment.kind != "unreached" || !is_told(moment.at_ms));
    moments.extend(called);

    // The call lasts as long as the caller, unless they have transferred it.
    let is_person = |party: &&Party| party.leg.kind() != LegKind::Bot;
    let talking = others.iter().filter(is_person).filter(|it| it.leg.answered_at_ms.is_some());
    // An application stays as long as its recipient, whose leg knows better how the call ended.
    let is_heard = call.application().and(call.recipient()).is_none();
    let talking = is_heard
        .then_some(caller)
        .into_iter()
        .chain(talking.filter(|it| !call.is_consultation(it.leg)));
    let end_ms = talking.clone().map(|party| party.leg.ended_at_ms).max().unwrap_or_default();
    let stays = |party: &&Party| {
        party.leg.ended_at_ms + TOGETHER_MS >= end_ms
            && !party.leg.has_event(EventKind::Transferred)
    };
    let last = talking.clone().find(stays).unwrap_or(caller);
    for party in talking.filter(|party| party.leg.uuid != last.leg.uuid) {
        moments.extend(party.transfer(call, steps).or_else(|| party.own_end()));
    }

    let is_last = |moment: &&Moment| {
        ["hangs_up", "cut_off"].contains(&moment.kind.as_str())
            && moment.at_ms.abs_diff(last.leg.ended_at_ms) <= TOGETHER_MS
    };
    let by_other = moments.iter().filter(is_last).min_by_key(|end| end.at_ms);
    let is_unanswered = call.application().is_some_and(|it| it.answered_at_ms.is_none());
    // An application hears no busy tone: the party that it called says why the call ended.
    let not_taken = moments.iter().rfind(|it| is_unanswered && it.kind == "no_answer");
    let reason = match (last.own_end(), by_other.or(not_taken)) {
        // The switch passes the cause of one leg on to the other.
        (Some(own), Some(other)) if own.kind == "cut_off" || other.at_ms < own.at_ms => {
            text_of(other)
        }
        (None, Some(other)) => text_of(other),
        (own, _) => {
            let own =
                own.unwrap_or_else(|| last.end("ends", wording::ended(&last.leg.hangup_cause)));
            let refused =
                moments.last().filter(|last| last.kind == "refused" && own.kind == "ends");
            let reason = text_of(refused.unwrap_or(&own));
            moments.push(own);
            reason
        }
    };
    let start_ms = caller.leg.created_at_ms;
    moments.sort_by_key(|moment| moment.at_ms.max(start_ms));
    let length = wording::duration(last.leg.ended_at_ms.saturating_sub(start_ms));
    let Coded { value: moments, mut codes } = Coded::<Vec<_>>::from_iter(moments);
    let value = Story {
        call: call.id().to_owned(),
        account: call.first().account.clone(),
        switch: call.first().switch.clone(),
        summary: message!("{0}. The call lasted {1}.", reason, length).into_part(&mut codes),
        moments,
        sound: parties.iter().filter_map(|party| party.sound(call, &mut codes)).collect(),
    };
    Coded { value, codes }
}
