//! Which phones ring when somebody calls a device or a user: not those that are disabled, do not
//! want to be disturbed, or make the call. Others forward their calls.

use fipple_model::{CallDirection, CallRule, Device, Party, Step};
use fipple_protocol::{Inert, inert};

use crate::call_rules::always;
use crate::dial::{Leg, Target};
use crate::engine::{Turn, Wanted};
use crate::forwarding::Forwarding;
use crate::music::music;
use crate::recording::Recording;

/// A device that somebody calls.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Member {
    /// Its ID, or that of a user without a phone.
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
        let Some(party) = callable(turn, &member.device) else { continue };
        if party.is_on_dnd() {
            ringing.is_busy = true;
            continue;
        }
        if !divert(turn, party, member, (is_failover, gateway), &mut ringing) && !is_failover {
            ring_phone(turn, &party, member, &mut ringing);
        }
    }
    ringing
}

/// Follows a party's forward of all calls. Returns whether its own phone stays silent.
pub(crate) fn divert(
    turn: &Turn<'_>,
    party: Party<'_>,
    member: &Member,
    (is_failover, gateway): (bool, usize),
    ringing: &mut Ringing,
) -> bool {
    always(turn, party, member.is_direct).is_some_and(|settings| {
        settings.is_failover() == is_failover
            && Forwarding::new(member, settings, gateway).follow(turn, ringing)
            && settings.replaces_phone()
    })
}

/// Rings a party's phone, if it has one.
pub(crate) fn ring_phone(
    turn: &Turn<'_>,
    party: &Party<'_>,
    member: &Member,
    ringing: &mut Ringing,
) {
    if party.device.is_some() {
        add(&mut ringing.legs, phone(turn, party, member));
    }
}

/// A [`callable`] party that is not on DND.
pub(crate) fn available<'a>(turn: &Turn<'a>, device: &'a str) -> Option<Party<'a>> {
    callable(turn, device).filter(|party| !party.is_on_dnd())
}

/// The party of a device that exists, is enabled and is not the one that calls.
pub(crate) fn callable<'a>(turn: &Turn<'a>, device: &'a str) -> Option<Party<'a>> {
    let party = turn.party(Some(device));
    let exists = turn.document(device).is_some();
    (exists && party.is_enabled() && turn.facts.device.as_deref() != Some(device)).then_some(party)
}

/// The leg to a device's phone.
pub(crate) fn phone(turn: &Turn<'_>, party: &Party<'_>, member: &Member) -> Leg {
    let name = party.device.and_then(Device::sip_username).unwrap_or_default();
    Leg {
        delay: member.delay,
        recording: Recording::wanted_by(party, CallDirection::Inbound, turn.facts.device.is_some())
            .application(turn),
        music: music(turn, *party),
        ..Leg::new(Target::Phone(name.to_owned()), member.timeout)
    }
}

/// Two calls to one phone would fill its second line.
pub(crate) fn add(legs: &mut Vec<Leg>, leg: Leg) {
    if !legs.iter().any(|other| other.target == leg.target) {
        legs.push(leg);
    }
}

/// The devices that a step calls; none unless it is for one device or user.
pub(crate) fn devices_called_by(turn: &Turn<'_>, step: Step<'_>) -> Option<Vec<String>> {
    match step.module() {
        "device" => Some(vec![step.data().id().to_owned()]),
        "user" => Some(endpoints_of(turn, step.data().id())),
        _ => None,
    }
}

/// The `Alert-Info` of intercom calls and pages. Polycom phones ignore `Call-Info`.
pub const AUTO_ANSWER_ALERT: &str = "alert-autoanswer";

/// The variables of a leg whose phone answers by itself.
pub(crate) fn auto_answer() -> Inert {
    inert!("sip_auto_answer=true,alert_info={}", AUTO_ANSWER_ALERT)
}

/// Whom a call to a user is for: their devices, or else the user, whose call rules need no phone.
pub(crate) fn endpoints_of(turn: &Turn<'_>, user: &str) -> Vec<String> {
    let devices = devices_of(turn, user);
    let has_rule = |party: Party<'_>| {
        party.device.is_none() && CallRule::ALL.iter().any(|it| party.call_rule(*it).is_some())
    };
    if devices.is_empty() && has_rule(turn.party(Some(user))) {
        vec![user.to_owned()]
    } else {
        devices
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
