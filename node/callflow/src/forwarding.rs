//! Phones that forward their calls. Their documents say so, or they do it by themselves, when
//! somebody presses "forward" on them.

use fipple_model::{CallForward, Callflow, Party};

use crate::call_rules::{always, is_exception};
use crate::carriers::meant;
use crate::dial::Leg;
use crate::dialplan::outside_number;
use crate::engine::{FORWARDINGS_MAX, Turn};
use crate::language::Sentence;
use crate::phones::{Member, Ringing, add, available, devices_called_by, ring_phone};
use crate::policy::{Actor, Call, Permit, Purpose, ask};
use crate::prompts::Prompter;
use crate::recording::Recording;
use crate::sound::playlist;

/// A called party that sends its call to another number, and pays for it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Forwarding<'a> {
    /// The device, and how long the other number may ring.
    pub(crate) member: &'a Member,
    pub(crate) settings: CallForward<'a>,
    pub(crate) number: &'a str,
    /// The place, from 0, of the gateway that takes the call if the number is outside.
    pub(crate) gateway: usize,
    /// Whether another forward has brought the call to this party.
    pub(crate) is_second: bool,
}

impl<'a> Forwarding<'a> {
    pub(crate) fn new(member: &'a Member, settings: CallForward<'a>, gateway: usize) -> Self {
        Self { member, settings, number: settings.number(), gateway, is_second: false }
    }

    /// Calls the number. Returns whether that is possible: if not, the phone itself rings, if it
    /// has not done so yet.
    pub(crate) fn follow(&self, turn: &Turn<'_>, ringing: &mut Ringing) -> bool {
        let number = meant(turn, self.number);
        let Some(step) = turn.callflow(&number).and_then(Callflow::first_step) else {
            // Until the lookup is done, it may be an extension, which needs nothing of the policy.
            return !turn.lacks_facts() && self.call_outside(turn, ringing, &number);
        };
        let Some(devices) = devices_called_by(turn, step) else {
            return self.enter_callflow(turn, ringing, number);
        };
        for device in devices {
            let member = Member { device, ..self.member.clone() };
            if let Some(party) = available(turn, &member.device)
                && !self.pass_on(turn, party, &member, ringing)
            {
                ring_phone(turn, &party, &member, ringing);
            }
        }
        true
    }

    /// A colleague's own forward does not apply, so that two phones cannot forward to each other.
    /// It does, once, if they have no phone, or if the call would bypass their secretary. Returns
    /// whether their phone stays silent.
    fn pass_on(
        &self,
        turn: &Turn<'_>,
        party: Party<'_>,
        member: &Member,
        ringing: &mut Ringing,
    ) -> bool {
        let Some(settings) = always(turn, party, member.is_direct) else { return false };
        let is_screened = settings.has_exceptions()
            && settings.is_unconditional()
            && !is_exception(turn, settings, &self.member.device);
        let second =
            Forwarding { is_second: true, ..Forwarding::new(member, settings, self.gateway) };
        !self.is_second && (party.device.is_none() || is_screened) && second.follow(turn, ringing)
    }

    fn enter_callflow(&self, turn: &Turn<'_>, ringing: &mut Ringing, number: String) -> bool {
        match outside_number(turn, &number) {
            Some(outside) if outside == number => self.call_outside(turn, ringing, &number),
            // The feature code's callflow will not know who has forwarded the call.
            Some(outside) if self.permit(turn, &outside).is_none() => false,
            _ if turn.route.forwardings() >= FORWARDINGS_MAX => false,
            _ => {
                ringing.sent_on = Some(number);
                true
            }
        }
    }

    fn call_outside(&self, turn: &Turn<'_>, ringing: &mut Ringing, number: &str) -> bool {
        let Member { delay, timeout, .. } = *self.member;
        let Some(permit) = self.permit(turn, number) else { return false };
        let confirmation = self.settings.requires_keypress().then(|| {
            let prompter = Prompter::without_delay(turn, turn.party(Some(&self.member.device)));
            playlist(&prompter.files(Sentence::Prompt("call-confirm")))
        });
        let recording = Recording::of_outside_leg(turn, Some(&self.member.device));
        let legs = (self.gateway..).map_while(|index| permit.leg(index, timeout));
        let mut legs = legs.map(|leg| Leg {
            delay,
            confirmation: confirmation.clone(),
            recording: recording.clone(),
            ..leg
        });
        let Some(first) = legs.next() else { return false };
        add(&mut ringing.legs, Leg { spares: legs.collect(), ..first });
        true
    }

    fn permit(&self, turn: &Turn<'_>, number: &str) -> Option<Permit> {
        let actor = Actor::Member(&self.member.device);
        ask(turn, Call::new(actor, Purpose::Forwarded(self.settings), number)).ok()
    }
}
