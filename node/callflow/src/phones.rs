//! Which phones ring when somebody calls a device or a user: not those that are disabled, do not
//! want to be disturbed, or make the call. Others forward their calls.

use crate::caller::Party;
use crate::dial::{Leg, Target};
use crate::engine::{Fields, Turn, Wanted, flag, object, text};
use crate::forwarding::Forwarding;
use crate::music::music;
use crate::recording::Recording;

/// A device that somebody calls.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) device: String,
    /// How long it waits before it rings, in seconds.
    pub(crate) delay: u64,
    /// How long it rings, in seconds.
    pub(crate) timeout: u64,
    /// Whether it is called itself, and not as part of a group.
    pub(crate) is_direct: bool,
}

/// What happens at the called devices.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Ringing {
    /// The phones that ring.
    pub(crate) legs: Vec<Leg>,
    /// A number in the account that takes the call instead, such as a menu.
    pub(crate) sent_on: Option<String>,
    /// Whether a phone does not ring because its user does not want to be disturbed.
    pub(crate) is_busy: bool,
}

/// Decides which phones ring. `is_failover` asks for those forwardings only that apply while a
/// phone is not registered. `gateway` is the place, from 0, of the one that takes calls to the
/// public network.
pub(crate) fn ringing(
    turn: &Turn<'_>,
    members: &[Member],
    is_failover: bool,
    gateway: usize,
) -> Ringing {
    let mut ringing = Ringing::default();
    for member in members {
        let device = turn.document(&member.device);
        let Some(device) = device.filter(|_| turn.facts.device.as_ref() != Some(&member.device))
        else {
            continue;
        };
        let party = Party::of_device(turn, Some(device));
        if !is_enabled(&party) {
            continue;
        }
        if wants_quiet(&party) {
            ringing.is_busy = true;
            continue;
        }
        let settings = forwarding(&party, member.is_direct);
        let is_on_failure = settings.is_some_and(|one| flag(one, "failover") == Some(true));
        let is_replaced = match settings {
            Some(settings) if is_on_failure == is_failover => {
                let number = text(settings, "number");
                let forwarding = Forwarding { member, party: &party, settings, number, gateway };
                forwarding.follow(turn, &mut ringing) && flag(settings, "substitute") != Some(false)
            }
            _ => false,
        };
        if !is_replaced && !is_failover {
            add(&mut ringing.legs, phone(turn, device, &party, member));
        }
    }
    ringing
}

pub(crate) fn is_enabled(party: &Party<'_>) -> bool {
    party.settings.iter().all(|one| flag(one, "enabled") != Some(false))
}

pub(crate) fn wants_quiet(party: &Party<'_>) -> bool {
    let is_quiet = |one: &&Fields| flag(object(one, "do_not_disturb")?, "enabled");
    party.settings.iter().filter_map(is_quiet).any(|is_quiet| is_quiet)
}

/// The forwarding that applies: the device's own, or else its owner's.
fn forwarding<'a>(party: &Party<'a>, is_direct: bool) -> Option<&'a Fields> {
    let mut all = party.settings.iter().filter_map(|one| object(one, "call_forward"));
    all.find(|forward| {
        flag(forward, "enabled") == Some(true)
            && !text(forward, "number").is_empty()
            && (is_direct || flag(forward, "direct_calls_only") != Some(true))
    })
}

/// The leg to a device's phone.
pub(crate) fn phone(turn: &Turn<'_>, device: &Fields, party: &Party<'_>, member: &Member) -> Leg {
    let name = object(device, "sip").map_or("", |sip| text(sip, "username"));
    Leg {
        delay: member.delay,
        recording: Recording::wanted_by(party, "inbound", turn.facts.device.is_some())
            .application(turn),
        music: music(turn, party.settings.iter().copied()),
        ..Leg::new(Target::Phone(name.to_owned()), member.timeout)
    }
}

/// Two calls to one phone would fill its second line.
pub(crate) fn add(legs: &mut Vec<Leg>, leg: Leg) {
    if !legs.iter().any(|other| other.target == leg.target) {
        legs.push(leg);
    }
}

/// The devices of a user, by ID.
pub(crate) fn devices_of(turn: &Turn<'_>, user: &str) -> Vec<String> {
    if user.is_empty() {
        return Vec::new();
    }
    let devices = turn.look(Wanted::DevicesOf(user.to_owned()));
    devices.iter().map(|(id, _)| id.clone()).collect()
}
