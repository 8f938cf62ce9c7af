//! A leg that is dialled, from its first ring to its answer.

use std::time::Duration;

use crate::attempt::AttemptId;
use crate::cause::Cause;
use crate::channel::{CallState, DialPurpose, Dialling, Endpoint, Next, Then, Uuid};
use crate::config::Answer;
use crate::dial_string::{DialLeg, value_of};
use crate::dialplan::Action;
use crate::far_end::{Act, Script, Step, steps_of, unanswered};
use crate::ledger::HungUpBy;
use crate::party::Note;
use crate::sip;
use crate::switch::{Switch, Timer};

/// The `group_confirm_key` that runs an application instead of asking for a key.
const EXEC: &str = "exec";

impl Dialling {
    /// What somebody who has answered has to press.
    pub(crate) fn awaited_key(&self) -> Option<&str> {
        self.key.as_deref().filter(|key| *key != EXEC)
    }
}

impl Switch {
    /// Lets a created leg ring: from now on its far end acts.
    pub(crate) fn start_leg(&mut self, uuid: &Uuid, leg: &DialLeg, attempt: AttemptId) {
        let seconds = |name| {
            let value = value_of(&leg.variables, name)?.trim().parse::<u64>().ok();
            value.filter(|seconds| *seconds > 0)
        };
        let delay = seconds("leg_delay_start").unwrap_or(0);
        // Unlike a group, a leg has a second more than it says.
        let gives_up_at =
            seconds("leg_timeout").map(|of_leg| self.after_seconds(of_leg + delay + 1));
        if let Some(user) = leg.user.as_ref().filter(|_| self.is_forked(attempt)) {
            self.set_user_variables(uuid, user, &leg.variables);
        }
        let patience = self.channel_variable(uuid, "leg_progress_timeout");
        let patience = patience.and_then(|seconds| seconds.parse::<u64>().ok());
        let progress_by = patience
            .filter(|seconds| *seconds > 0)
            .map(|seconds| self.after_seconds(seconds.saturating_add(delay + 1)));
        let user = leg.user.clone();
        let given = leg.variables.clone();
        let dialling = Dialling { attempt, gives_up_at, progress_by, given, user, key: None };
        self.modify(uuid, |channel| channel.dialling = Some(dialling));
        for at in [gives_up_at, progress_by].into_iter().flatten() {
            self.arm(at, Timer::Attempt(attempt));
        }
        if leg.is_placeholder() {
            return self.make_runnable(uuid);
        }
        let originator = match self.attempts.purpose(attempt) {
            Some(DialPurpose::Bridge { originator }) => Some(originator.clone()),
            _ => None,
        };
        let mut steps = self
            .invite_carrier(uuid)
            .or_else(|| self.tell_parties_of_dial(uuid, originator.as_ref()))
            .unwrap_or_else(|| self.steps_of_callee(uuid));
        if let Some(first) = steps.first_mut() {
            first.after += Duration::from_secs(delay);
        }
        self.set_script(uuid, Script::new(steps));
        self.start_other_half(uuid);
        self.make_runnable(uuid);
    }

    /// What the far end of a dialled leg does.
    pub(crate) fn steps_of_callee(&self, uuid: &str) -> Vec<Step> {
        let Some(channel) = self.channels.get(uuid) else { return Vec::new() };
        let destination = channel.destination();
        let address = channel.name.rsplit('/').next().unwrap_or_default();
        let habits = self.config.habits_of(destination, address);
        let is_for_peer = self.has_trunks() && destination.starts_with("fipple~");
        if self.vanished.contains(address) || habits.map_or(is_for_peer, <[Step]>::is_empty) {
            return unanswered(self.profile_of(uuid).reply_timeout());
        }
        let is_outside = channel.variables.get("sip_gateway_name").is_some();
        if let Some(steps) = habits.or(self.config.pstn.as_deref().filter(|_| is_outside)) {
            return steps.to_vec();
        }
        let mut steps = match (channel.endpoint, self.config.answer_of(destination, address)) {
            // Its other half answers for it.
            (Endpoint::Loopback, _) => Vec::new(),
            // A null endpoint answers at once.
            (Endpoint::Null, Answer::Answers { .. }) => {
                vec![Step::new(Duration::ZERO, Act::Answers)]
            }
            (_, answer) => steps_of(answer),
        };
        steps.extend(self.config.script_of(destination));
        steps
    }

    /// What a leg's thread does while it is dialled; `false` when it has to wait.
    pub(crate) fn dial_on(&mut self, uuid: &Uuid) -> bool {
        let Some(channel) = self.channels.get(uuid) else { return true };
        if channel.is_answered() {
            // The other half of a loopback leg has answered it.
            if let Some(attempt) = channel.dialling.as_ref().map(|dialling| dialling.attempt) {
                self.leg_is_ready(attempt, uuid);
            }
            return self.channels.get(uuid).is_none_or(|channel| channel.dialling.is_none());
        }
        let acts = channel.script.is_due(self.now);
        self.far_end_acts(uuid);
        acts
    }

    /// A leg is answered, or its early sound counts as an answer. Somebody who has to press a key
    /// first (`group_confirm_key`) is asked for it.
    pub(crate) fn leg_is_ready(&mut self, attempt: AttemptId, uuid: &Uuid) {
        let Some(channel) = self.channels.get(uuid) else { return };
        let value = |name| channel.variables.get(name).filter(|value| !value.is_empty());
        let Some(key) = value("group_confirm_key").map(str::to_owned) else {
            return self.leg_wins(attempt, uuid);
        };
        let is_script = key == EXEC;
        let Some(dialling) = &channel.dialling else { return };
        if dialling.key.is_some() {
            if is_script && channel.stack.is_empty() {
                self.leg_confirms(attempt, uuid);
            }
            return;
        }
        let seconds =
            value("group_confirm_timeout").and_then(|seconds| seconds.parse::<u64>().ok());
        let file = value("group_confirm_file").unwrap_or_default().to_owned();
        let extended = seconds.map(|seconds| self.after_seconds(seconds + 1));
        if self.is_missing(&file) {
            let cause = Cause::named("DESTINATION_OUT_OF_ORDER");
            return self.hang_up(uuid, cause, HungUpBy::Switch);
        }
        self.modify(uuid, |channel| {
            if let Some(dialling) = &mut channel.dialling {
                dialling.key = Some(key);
                if let Some(at) = extended {
                    // Without an end of its own, only that of the whole step is left.
                    dialling.gives_up_at = (seconds != Some(0)).then_some(at);
                }
            }
        });
        if let Some(at) = extended {
            self.arm(at, Timer::Attempt(attempt));
        }
        if let Some((application, argument)) = file.split_once(' ').filter(|_| is_script) {
            self.execute(uuid, Action::new(application, argument), None);
            return self.make_runnable(uuid);
        }
        self.tell_party(uuid, || Note::Hears(file));
        self.digits_for_dialled(uuid);
    }

    /// Somebody who was asked for a key may have pressed it.
    pub(crate) fn digits_for_dialled(&mut self, uuid: &Uuid) {
        let Some(channel) = self.channels.get_mut(uuid) else { return };
        let Some(dialling) = &channel.dialling else { return };
        let Some(key) = dialling.awaited_key().filter(|key| channel.digits.len() >= key.len())
        else {
            return;
        };
        let (attempt, is_right) = (dialling.attempt, channel.digits.starts_with(key));
        channel.digits.clear();
        if is_right {
            self.leg_confirms(attempt, uuid);
        }
    }

    fn leg_confirms(&mut self, attempt: AttemptId, uuid: &Uuid) {
        self.modify(uuid, |channel| {
            for name in ["key", "file", "error_file", "cancel_timeout", "read_timeout"] {
                channel.variables.unset(&format!("group_confirm_{name}"));
            }
        });
        self.leg_wins(attempt, uuid);
    }

    /// The dialled phone rings.
    pub(crate) fn leg_rings(&mut self, uuid: &Uuid) {
        if self.channels.get(uuid).is_none_or(|channel| !channel.outbound || channel.is_answered())
        {
            return;
        }
        self.first_reply(uuid);
        self.forget_refusal(uuid);
        let wall = self.wall_micros();
        self.modify(uuid, |channel| {
            if let Some(profile) = &mut channel.profile {
                profile.times.progress = wall;
            }
        });
        self.fire_channel(uuid, "CHANNEL_PROGRESS", &[], &[]);
        self.api_on(uuid, "api_on_ring");
        self.set_call_state(uuid, CallState::Ringing);
        self.tell_originator(uuid, false);
    }

    /// The dialled phone sends sound before it is answered.
    pub(crate) fn leg_sends_media(&mut self, uuid: &Uuid) {
        if self.channels.get(uuid).is_none_or(|channel| !channel.outbound || channel.is_answered())
        {
            return;
        }
        self.first_reply(uuid);
        self.forget_refusal(uuid);
        let Some(channel) = self.channels.get_mut(uuid) else { return };
        if channel.endpoint == Endpoint::Sofia {
            sip::described(&mut channel.variables, &mut self.random);
            self.set_codecs(uuid, "switch_core_session_set_real_read_codec");
        }
        self.mark_early(uuid);
        self.api_on(uuid, "api_on_pre_answer");
        self.tell_originator(uuid, true);
        let attempt = self.channels.get(uuid).and_then(|channel| channel.dialling.as_ref());
        if let Some(attempt) = attempt.map(|dialling| dialling.attempt) {
            self.leg_has_media(attempt, uuid);
        }
    }

    /// The dialled phone is answered.
    pub(crate) fn leg_answers(&mut self, uuid: &Uuid) {
        let Some(channel) = self.channels.get(uuid) else { return };
        if !channel.outbound || channel.is_answered() || channel.hangup.is_some() {
            return;
        }
        let attempt = channel.dialling.as_ref().map(|dialling| dialling.attempt);
        let partner = channel.bridge_partner().map(Uuid::from);
        self.forget_refusal(uuid);
        self.answer(uuid);
        match (attempt, partner) {
            (Some(attempt), _) => self.leg_is_ready(attempt, uuid),
            // It was bridged for its early media; now its caller is answered too.
            (None, Some(partner)) => self.answer(&partner),
            (None, None) => {}
        }
    }

    /// Passes the leg's ringing or early media on to its originator.
    fn tell_originator(&mut self, uuid: &Uuid, media: bool) {
        let attempt = self.channels.get(uuid).and_then(|channel| channel.dialling.as_ref());
        let Some(attempt) = attempt.map(|dialling| dialling.attempt) else { return };
        let Some(DialPurpose::Bridge { originator }) = self.attempts.purpose(attempt) else {
            return;
        };
        let originator = originator.clone();
        let unheard = |channel: &crate::channel::Channel| {
            let times = channel.profile.as_ref().map(|profile| &profile.times);
            (channel.endpoint == Endpoint::Sofia || channel.loopback_half.is_some())
                && !channel.outbound
                && times.is_some_and(|times| {
                    times.answered + times.progress + times.progress_media == 0
                })
        };
        if media && self.attempts.passes_sound(attempt) {
            self.progress(&originator, true);
        } else if self.channels.get(&originator).is_some_and(unheard) && !media {
            self.progress(&originator, false);
        }
    }

    /// A dialled phone replies without refusing: clears an earlier refusal on the caller's leg.
    fn forget_refusal(&mut self, uuid: &Uuid) {
        let caller =
            self.channels.get(uuid).and_then(|channel| channel.variables.get("signal_bond"));
        if let Some(caller) = caller.map(str::to_owned) {
            self.modify(&caller, |channel| {
                channel.variables.unset("sip_invite_failure_status");
                channel.variables.unset("sip_invite_failure_phrase");
            });
        }
    }

    /// What the first reply to the INVITE brings.
    pub(crate) fn first_reply(&mut self, uuid: &Uuid) {
        let Some(channel) = self.channels.get_mut(uuid) else { return };
        let Some(profile) = &mut channel.profile else { return };
        if channel.endpoint != Endpoint::Sofia || channel.variables.get("sip_reply_host").is_some()
        {
            return;
        }
        profile.network_address = "127.0.0.1".into();
        let caller = (profile.caller_id_name.as_str(), profile.caller_id_number.as_str());
        let destination = profile.destination_number.as_str();
        let callee = (destination, self.config.user_agent_of(destination));
        sip::replied(&mut channel.variables, caller, callee, &mut self.random);
    }

    /// An originated leg becomes a caller: its callee is now who it calls from.
    pub(crate) fn flip_caller(&mut self, uuid: &Uuid) {
        let Some(channel) = self.channels.get_mut(uuid) else { return };
        channel.hit_dialplan = true;
        let Some(profile) = &mut channel.profile else { return };
        let (previous_name, previous_number) =
            (profile.caller_id_name.clone(), profile.caller_id_number.clone());
        std::mem::swap(&mut profile.caller_id_name, &mut profile.callee_id_name);
        std::mem::swap(&mut profile.caller_id_number, &mut profile.callee_id_number);
        if !previous_name.is_empty() {
            channel.variables.set("pre_transfer_caller_id_name", previous_name);
        }
        channel.variables.set("pre_transfer_caller_id_number", previous_number);
        channel.variables.set("channel_cid_flipped", "yes");
        let bond = channel.variables.get("signal_bond").unwrap_or_default().to_owned();
        let before = [("Direction", "RECV"), ("Bridged-To", bond.as_str())];
        self.fire_channel(uuid, "CALL_UPDATE", &before, &[]);
    }

    /// What an originated leg is to do goes on in its own thread, after the reply to `originate`.
    pub(crate) fn begin_originated(&mut self, uuid: &Uuid, then: Then) {
        match then {
            Then::Application(action) => {
                let call_uuid = uuid.to_string();
                self.modify(uuid, |channel| {
                    channel.variables.set("call_uuid", call_uuid);
                    channel.actions = [action].into();
                    channel.next = Some(Next::Originated);
                });
            }
            Then::Extension { number, dialplan, context } => {
                self.transfer(uuid, &number, &dialplan, &context);
            }
        }
        self.make_runnable(uuid);
    }
}
