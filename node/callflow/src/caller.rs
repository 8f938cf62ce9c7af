//! Who seems to call.

use crate::engine::{Fields, Turn, flag, object, text};
use crate::number::NATIONAL_MIN;
use crate::text::{name, number};
use crate::users::user_of;

/// The name and number that the called party sees. Both are harmless for the switch.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Caller {
    pub(crate) name: String,
    pub(crate) number: String,
}

/// The documents whose settings apply to one party of a call: its device, the device's user and
/// the account. The first one that has a setting decides.
#[derive(Clone, Debug)]
pub(crate) struct Party<'a> {
    pub(crate) settings: Vec<&'a Fields>,
}

impl<'a> Party<'a> {
    /// The party that has this device.
    pub(crate) fn of_device(turn: &Turn<'a>, device: Option<&'a Fields>) -> Self {
        let user = device.and_then(|device| turn.document(user_of(device)));
        let account = Some(&turn.program.account.fields);
        Self { settings: [device, user, account].into_iter().flatten().collect() }
    }

    /// The party that calls: a device of the account, or the account itself for calls from outside.
    pub(crate) fn calling(turn: &Turn<'a>) -> Self {
        let device = turn.facts.device.as_deref().and_then(|device| turn.document(device));
        Self::of_device(turn, device)
    }

    /// The party whose rights count for the dialled number: the one that has transferred the caller
    /// there, or else the one that calls.
    pub(crate) fn acting(turn: &Turn<'a>) -> Self {
        let device = turn.acting_device().and_then(|device| turn.document(device));
        Self::of_device(turn, device)
    }

    /// How the party forwards its calls, whether it does so at the moment or not.
    pub(crate) fn forwarding(&self) -> Option<&'a Fields> {
        self.settings.iter().find_map(|one| object(one, "call_forward"))
    }

    /// The party's public number, if it sends a caller from outside on to the public network.
    pub(crate) fn forwarding_number(&self, turn: &Turn<'_>) -> Option<String> {
        let dialled = Some(&turn.route.number).filter(|dialled| {
            // After a transfer, this is where the caller is sent.
            dialled.starts_with('+') && turn.route.hops == 0 && turn.facts.actor.is_none()
        });
        let own = Some(self.caller_id("external").number).filter(|own| !own.is_empty());
        own.or_else(|| dialled.map(|dialled| number(dialled)))
            .filter(|_| turn.facts.device.is_none())
    }

    /// The caller ID of this kind: `internal`, `external` or `emergency`. What is not set is empty.
    pub(crate) fn caller_id(&self, kind: &str) -> Caller {
        let part = |part| {
            let ids =
                self.settings.iter().filter_map(|one| object(object(one, "caller_id")?, kind));
            ids.map(|id| text(id, part)).find(|text| !text.is_empty()).unwrap_or_default()
        };
        Caller { name: name(part("name")), number: number(part("number")) }
    }
}

impl Caller {
    /// The caller as parties in the account see him.
    pub(crate) fn inside(turn: &Turn<'_>) -> Self {
        let own = if turn.facts.device.is_some() {
            Party::calling(turn).caller_id("internal")
        } else {
            Self::default()
        };
        own.or(Self::as_called(turn)).rewritten(turn)
    }

    /// The caller as the public network sees him. Somebody from outside keeps his number, so that
    /// the called party knows who calls, also if a phone has transferred him. An ambulance has to
    /// find that phone.
    pub(crate) fn outside(turn: &Turn<'_>, kind: &str) -> Self {
        let party = Party::acting(turn);
        let is_guest = turn.facts.device.is_none() && kind != "emergency";
        if turn.acting_device().is_none() || is_guest && keeps_caller(party.forwarding()) {
            return Self::as_called(turn).rewritten(turn);
        }
        let own = party.caller_id(kind).or(party.caller_id("external"));
        own.or(Self::as_called(turn)).rewritten(turn)
    }

    fn as_called(turn: &Turn<'_>) -> Self {
        Self { name: name(&turn.facts.caller_name), number: number(&turn.facts.caller_number) }
    }

    /// Whether the number means nothing outside the account.
    pub(crate) fn is_extension(&self) -> bool {
        self.number.len() < NATIONAL_MIN && self.number.bytes().all(|byte| byte.is_ascii_digit())
    }

    /// Fills what is empty.
    pub(crate) fn or(self, other: Self) -> Self {
        let first = |one: String, other| if one.is_empty() { other } else { one };
        Self { name: first(self.name, other.name), number: first(self.number, other.number) }
    }

    /// What `set_cid` and `prepend_cid` have changed.
    fn rewritten(self, turn: &Turn<'_>) -> Self {
        let variable = |name: &str| {
            turn.facts.variables.get(name).map(String::as_str).filter(|text| !text.is_empty())
        };
        let part = |own: String, (whole, prefix): (&str, &str)| match variable(whole) {
            Some(whole) => whole.to_owned(),
            None => variable(prefix).unwrap_or_default().to_owned() + &own,
        };
        Self {
            name: name(&part(self.name, (CID_NAME, CID_NAME_PREFIX))),
            number: number(&part(self.number, (CID_NUMBER, CID_NUMBER_PREFIX))),
        }
    }
}

/// Whether the called party sees the first caller, and not the party that sends him there.
pub(crate) fn keeps_caller(forwarding: Option<&Fields>) -> bool {
    forwarding.and_then(|forwarding| flag(forwarding, "keep_caller_id")) != Some(false)
}

/// The channel variables of `set_cid` and `prepend_cid`, without [`PREFIX`](crate::PREFIX).
pub(crate) const CID_NAME: &str = "caller_id_name";
pub(crate) const CID_NUMBER: &str = "caller_id_number";
pub(crate) const CID_NAME_PREFIX: &str = "caller_id_name_prefix";
pub(crate) const CID_NUMBER_PREFIX: &str = "caller_id_number_prefix";
