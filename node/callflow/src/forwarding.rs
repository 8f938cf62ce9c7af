//! Phones that forward their calls. Their documents say so, or they do it by themselves, when
//! somebody presses "forward" on them.

use crate::caller::{Caller, Party, keeps_caller};
use crate::carriers::{Outgoing, gateways, is_barred, meant};
use crate::dial::Leg;
use crate::engine::{FORWARDINGS_MAX, Fields, Turn, Wanted, flag, object, text};
use crate::number::Class;
use crate::phones::{Member, Ringing, add, devices_of, is_enabled, phone, wants_quiet};

/// A called party that sends its call to another number, and pays for it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Forwarding<'a> {
    /// The device, and how long the other number may ring.
    pub(crate) member: &'a Member,
    pub(crate) party: &'a Party<'a>,
    /// Its `call_forward`.
    pub(crate) settings: &'a Fields,
    pub(crate) number: &'a str,
    /// The place, from 0, of the gateway that takes the call if the number is outside.
    pub(crate) gateway: usize,
}

impl Forwarding<'_> {
    /// Calls the number. Returns whether that is possible: if not, the phone itself rings, if it
    /// has not done so yet.
    pub(crate) fn follow(&self, turn: &Turn<'_>, ringing: &mut Ringing) -> bool {
        let number = meant(turn, self.number);
        let callflow = turn.look(Wanted::Callflow(number.clone())).first();
        let Some(step) = callflow.and_then(|(_, callflow)| object(callflow, "flow")) else {
            return self.call_outside(turn, ringing, &number);
        };
        let id = object(step, "data").map_or("", |data| text(data, "id"));
        let devices = match text(step, "module") {
            "device" => vec![id.to_owned()],
            "user" => devices_of(turn, id),
            _ if dials_outside(step) => return self.call_outside(turn, ringing, &number),
            _ if turn.route.forwardings() >= FORWARDINGS_MAX => return false,
            _ => {
                ringing.sent_on = Some(number);
                return true;
            }
        };
        // The forwardings in their documents do not apply, so that two phones cannot forward to
        // each other.
        for id in devices.iter().filter(|id| turn.facts.device.as_ref() != Some(id)) {
            let Some(device) = turn.document(id) else { continue };
            let party = Party::of_device(turn, Some(device));
            if is_enabled(&party) && !wants_quiet(&party) {
                add(&mut ringing.legs, phone(turn, device, &party, self.member));
            }
        }
        true
    }

    fn call_outside(&self, turn: &Turn<'_>, ringing: &mut Ringing, number: &str) -> bool {
        let class = Class::of(number, &turn.program.account.country);
        // Neither an extension that does not exist nor the fire department wants the call.
        let is_unwanted = matches!(class, Class::Internal | Class::Emergency);
        if is_unwanted || is_barred(turn, self.party, number) {
            return false;
        }
        let caller = |_: &str| -> Caller {
            let first = Caller::outside(turn, "external");
            match keeps_caller(Some(self.settings)) {
                true => first,
                false => self.party.caller_id("external").or(first),
            }
        };
        let forwarder = self.party.forwarding_number(turn);
        let call = Outgoing { number, flags: &[], caller: &caller, forwarder };
        let Some(gateway) = gateways(turn, &call).into_iter().nth(self.gateway) else {
            return false;
        };
        let leg = Leg {
            delay: self.member.delay,
            caller: Some(gateway.caller.clone()),
            asks_for_key: flag(self.settings, "require_keypress") != Some(false),
            ..gateway.leg(self.member.timeout, Some(self.member.device.clone()))
        };
        add(&mut ringing.legs, leg);
        true
    }
}

/// Whether a callflow calls the number that has selected it through a carrier.
fn dials_outside(step: &Fields) -> bool {
    let is_fixed = object(step, "data").is_some_and(|data| !text(data, "to_did").is_empty());
    let is_carrier = ["resources", "offnet"].contains(&text(step, "module"));
    let children = object(step, "children").into_iter().flatten();
    is_carrier && !is_fixed
        || children.filter_map(|(_, child)| child.as_object()).any(dials_outside)
}
