//! Phones that forward their calls. Their documents say so, or they do it by themselves, when
//! somebody presses "forward" on them.

use fipple_model::{CallForward, Callflow};

use crate::carriers::meant;
use crate::dial::Leg;
use crate::dialplan::outside_number;
use crate::engine::{FORWARDINGS_MAX, Turn};
use crate::language::Sentence;
use crate::phones::{Member, Ringing, add, callable, devices_called_by, phone};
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
}

impl Forwarding<'_> {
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
        // The forwardings in their documents do not apply, so that two phones cannot forward to
        // each other.
        let parties = devices.iter().filter_map(|device| callable(turn, device));
        for party in parties.filter(|party| !party.is_on_dnd()) {
            add(&mut ringing.legs, phone(turn, &party, self.member));
        }
        true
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
