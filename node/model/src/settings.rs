//! The settings that devices, users and accounts have in common. [`Party`](crate::Party) decides
//! whose apply.

use crate::fields::{at, is_enabled, object};
use crate::spelling::{class_meant, denied};
use crate::{Address, Entries, Fields, List, Step, view, words};

/// What devices, users and accounts have in common.
#[derive(Clone, Copy, Debug)]
pub struct Settings<'a> {
    /// The document's type: `device`, `user` or `account`.
    pub kind: &'static str,
    /// The document's ID.
    pub id: &'a str,
    pub(crate) fields: &'a Fields,
}

view! {
    impl Settings {
        /// The language of prompts, such as `en-us`.
        language: Option<&'a str> = "language";
        /// The zone whose switches its phones use.
        zone: Option<&'a str> = "zone";
        /// The gateway that the operator has chosen for its emergency calls.
        emergency_gateway: Option<&'a str> = "pvt_emergency_gateway";
        /// An account's main address, or a device's site or own address.
        emergency_location: Address<'a> = "emergency_location";
        /// What BLF keys watch.
        presence_id: Option<&'a str> = "presence_id";
        /// Its music on hold.
        music_id: Option<&'a str> = "music_on_hold.media_id";
        /// Whether do not disturb is on.
        is_on_dnd: bool = "do_not_disturb.enabled";
        /// Its call forwarding, on or off.
        forwarding: Option<CallForward<'a>> = "call_forward";
        /// Its forwarding while no phone is reachable, on or off.
        failover: Option<CallForward<'a>> = "call_failover";
        /// The networks from which phones may register.
        networks: List<'a, &'a str> = "access_lists.cidrs";
        /// What each digit does after `*` during a call.
        metaflows: Entries<'a, Step<'a>> = "metaflows.numbers";
    }
}

impl<'a> Settings<'a> {
    /// Whether it is in service.
    pub fn is_enabled(self) -> bool {
        is_enabled(self.fields)
    }

    /// The user whose settings these are.
    pub fn owner_id(self) -> Option<&'a str> {
        match self.kind {
            "user" => Some(self.id),
            "device" => crate::Document(self.fields).owner_id(),
            _ => None,
        }
    }

    /// One of its call rules, if that is on.
    pub fn call_rule(self, rule: CallRule) -> Option<CallForward<'a>> {
        let forward = match rule {
            CallRule::Always => self.forwarding(),
            CallRule::Busy => self.forwarding()?.when_busy(),
            CallRule::NoAnswer => self.forwarding()?.when_unanswered(),
            CallRule::Unreachable => self.failover(),
        };
        forward.filter(|it| it.is_enabled())
    }

    /// Its own time zone.
    pub fn timezone(self) -> Option<&'a str> {
        timezone(self.fields)
    }

    /// Its own `internal`, `external` or `emergency` caller ID.
    pub fn caller_id(self, kind: &str) -> CallerId<'a> {
        let id = object(self.fields, "caller_id").and_then(|ids| object(ids, kind));
        let part = |part| id.and_then(|id| at(id, part)).unwrap_or_default();
        CallerId { name: part("name"), number: part("number") }
    }

    /// Whether its `call_restriction` denies the number class with this name.
    pub fn denies(self, class: &str) -> bool {
        denied(self.fields).any(|key| key == class || class_meant(key) == Some(class))
    }

    /// In Kazoo, an account has one rule for itself and one for its phones.
    pub(crate) fn recording(
        self,
        direction: CallDirection,
        is_internal: bool,
    ) -> Option<RecordingRule<'a>> {
        let all = object(self.fields, "call_recording")?;
        let network = if is_internal { "onnet" } else { "offnet" };
        let scopes = [Some(all), object(all, "account"), object(all, "endpoint")];
        let mut rules = scopes
            .into_iter()
            .flatten()
            .flat_map(|one| [object(one, direction.word()), object(one, "any")]);
        rules.find_map(|one| at(one?, network).or_else(|| at(one?, "any")))
    }
}

/// Monster UI writes `inherit` for none.
pub(crate) fn timezone(fields: &Fields) -> Option<&str> {
    at(fields, "timezone").filter(|zone| *zone != "inherit")
}

/// A name and a number. What is not set is empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CallerId<'a> {
    /// The display name.
    pub name: &'a str,
    /// The number, as it was entered.
    pub number: &'a str,
}

view! {
    /// Call forwarding settings.
    pub struct CallForward {
        /// Whether forwarding is on.
        is_enabled: bool = "enabled";
        /// The target, as it was entered.
        number: &'a str = "number";
        /// Whether the target sees the original caller instead of the forwarding party.
        keeps_caller_id: bool = "keep_caller_id" or true;
        /// Whether the target must press 1 to accept the call.
        requires_keypress: bool = "require_keypress" or true;
        /// Whether the target rings instead of the phone, not along with it.
        replaces_phone: bool = "substitute" or true;
        /// Whether it applies only while the phone is unreachable.
        is_failover: bool = "failover";
        /// Whether ring groups ignore it.
        is_for_direct_calls_only: bool = "direct_calls_only";
        /// Whether all colleagues get through.
        is_for_outside_calls_only: bool = "outside_calls_only";
        /// The extensions and outside numbers that get through.
        exceptions: List<'a, &'a str> = "exceptions";
        /// The rule for a busy party, on or off.
        when_busy: Option<CallForward<'a>> = "busy";
        /// The rule for unanswered calls, on or off.
        when_unanswered: Option<CallForward<'a>> = "no_answer";
        /// In that rule, how long the party's own phones ring.
        after_seconds: Option<u64> = "after_seconds";
    }
}

impl CallForward<'_> {
    /// Whether the party's phones never ring. Only such forwards make a loop: colleagues may cover
    /// for each other.
    pub fn is_unconditional(self) -> bool {
        self.replaces_phone() && !self.is_failover()
    }

    /// Whether some callers get through, as a secretary does.
    pub fn has_exceptions(self) -> bool {
        self.is_for_outside_calls_only() || !self.exceptions().is_blank()
    }
}

words! {
    /// When a party's calls are forwarded.
    pub enum CallRule {
        Always = "always",
        Busy = "busy",
        NoAnswer = "no_answer",
        Unreachable = "unreachable",
    }
}

impl CallRule {
    /// Every rule.
    pub const ALL: [Self; 4] = [Self::Always, Self::Busy, Self::NoAnswer, Self::Unreachable];

    /// Where a document has it.
    pub const fn path(self) -> &'static str {
        match self {
            Self::Always => "call_forward",
            Self::Busy => "call_forward.busy",
            Self::NoAnswer => "call_forward.no_answer",
            Self::Unreachable => "call_failover",
        }
    }

    /// The rule that the field with this path belongs to.
    pub fn at(path: &str) -> Option<Self> {
        Self::ALL.into_iter().rfind(|rule| path.starts_with(rule.path()))
    }
}

view! {
    /// How calls are recorded.
    pub struct RecordingRule {
        /// Whether they are.
        is_enabled: bool = "enabled";
        /// The maximum length; 0 if unlimited.
        limit_seconds: u64 = "time_limit";
        /// Whether both parties are told.
        is_announced: bool = "announce";
    }
}

words! {
    /// Whether a party receives a call or makes it.
    pub enum CallDirection {
        Inbound = "inbound",
        Outbound = "outbound",
    }
}
