//! Which setting applies: the device's, then its user's, then the account's.

use crate::fields::{Fields, flag, is_enabled, nonempty, object, text};
use crate::spelling::{class_meant, denied, privacy, privacy_meant};
use crate::{Account, Device, User};

/// One side of a call.
#[derive(Clone, Copy, Debug)]
pub struct Party<'a> {
    /// Its device; none if a user or the account itself acts.
    pub device: Option<Device<'a>>,
    /// The device's current user.
    pub user: Option<User<'a>>,
    /// Its account.
    pub account: Account<'a>,
}

/// A name and a number. What is not set is empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CallerId<'a> {
    /// The display name.
    pub name: &'a str,
    /// The number, as it was entered.
    pub number: &'a str,
}

impl<'a> Party<'a> {
    /// Its levels in order of precedence.
    pub fn levels(self) -> impl Iterator<Item = Settings<'a>> {
        let (device, user) = (self.device.map(Device::settings), self.user.map(User::settings));
        device.into_iter().chain(user).chain([self.account.settings()])
    }

    /// The same as documents, for settings that have no view.
    pub fn settings(self) -> impl Iterator<Item = &'a Fields> {
        self.levels().map(|level| level.fields)
    }

    /// Whether no level is disabled.
    pub fn is_enabled(self) -> bool {
        self.levels().all(Settings::is_enabled)
    }

    /// Whether any level has do not disturb on.
    pub fn is_on_dnd(self) -> bool {
        self.sections("do_not_disturb").any(|dnd| flag(dnd, "enabled") == Some(true))
    }

    /// The `internal`, `external` or `emergency` caller ID. Name and number are inherited
    /// separately.
    pub fn caller_id(self, kind: &str) -> CallerId<'a> {
        let part = |part| {
            let mut ids = self.sections("caller_id");
            ids.find_map(|ids| nonempty(object(ids, kind)?, part)).unwrap_or_default()
        };
        CallerId { name: part("name"), number: part("number") }
    }

    /// What it withholds on outbound calls, such as `full`. An unknown mode must not reveal it.
    pub fn outbound_privacy(self) -> Option<&'a str> {
        self.settings().find_map(privacy).map(|mode| privacy_meant(mode).unwrap_or("full"))
    }

    /// How it forwards calls, whether forwarding is on or not.
    pub fn forwarding(self) -> CallForward<'a> {
        CallForward(self.sections("call_forward").next())
    }

    /// The forwarding that is on for a direct call, or for one to a ring group.
    pub fn active_forwarding(self, is_direct: bool) -> Option<CallForward<'a>> {
        self.sections("call_forward").map(|fields| CallForward(Some(fields))).find(|forward| {
            forward.flag("enabled", false)
                && !forward.number().is_empty()
                && (is_direct || !forward.flag("direct_calls_only", false))
        })
    }

    fn sections(self, name: &'static str) -> impl Iterator<Item = &'a Fields> {
        self.settings().filter_map(move |fields| object(fields, name))
    }
}

/// What devices, users and accounts have in common.
#[derive(Clone, Copy, Debug)]
pub struct Settings<'a> {
    /// The document's type: `device`, `user` or `account`.
    pub kind: &'static str,
    /// The document's ID.
    pub id: &'a str,
    pub(crate) fields: &'a Fields,
}

impl Settings<'_> {
    /// Whether it is in service.
    pub fn is_enabled(self) -> bool {
        is_enabled(self.fields)
    }

    /// Whether its `call_restriction` denies the number class with this name.
    pub fn denies(self, class: &str) -> bool {
        denied(self.fields).any(|key| key == class || class_meant(key) == Some(class))
    }
}

/// Call forwarding settings, or their defaults.
#[derive(Clone, Copy, Debug)]
pub struct CallForward<'a>(Option<&'a Fields>);

impl<'a> CallForward<'a> {
    /// The target, as it was entered.
    pub fn number(self) -> &'a str {
        self.0.map_or("", |fields| text(fields, "number"))
    }

    /// Whether the target sees the original caller instead of the forwarding party.
    pub fn keeps_caller_id(self) -> bool {
        self.flag("keep_caller_id", true)
    }

    /// Whether the target must press 1 to accept the call.
    pub fn requires_keypress(self) -> bool {
        self.flag("require_keypress", true)
    }

    /// Whether the target rings instead of the phone, not along with it.
    pub fn replaces_phone(self) -> bool {
        self.flag("substitute", true)
    }

    /// Whether it applies only while the phone is unreachable.
    pub fn is_failover(self) -> bool {
        self.flag("failover", false)
    }

    fn flag(self, name: &str, default: bool) -> bool {
        self.0.and_then(|fields| flag(fields, name)).unwrap_or(default)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn party(documents: &Value) -> Party<'_> {
        let fields = |index: usize| documents[index].as_object().unwrap();
        Party {
            device: Some(Device::new("desk", fields(0))),
            user: Some(User::new("ann", fields(1))),
            account: Account::new("acme", fields(2)),
        }
    }

    #[test]
    fn the_nearest_valid_setting_wins() {
        let documents = json!([
            { "caller_id": { "external": { "name": "", "number": [] } }, "call_forward": {} },
            { "caller_id": { "external": { "name": "Ann" } },
              "call_forward": { "enabled": "true", "number": "102", "direct_calls_only": true } },
            { "caller_id": { "external": { "name": "Acme", "number": "+13125550100" } } },
        ]);
        let party = party(&documents);
        assert_eq!(party.caller_id("external"), CallerId { name: "Ann", number: "+13125550100" });
        assert_eq!(party.caller_id("internal"), CallerId::default());
        assert_eq!(party.active_forwarding(true).map(CallForward::number), Some("102"));
        assert!(party.active_forwarding(false).is_none());
    }

    #[test]
    fn any_level_disables_a_party_also_with_text() {
        for level in 0..3 {
            for (value, expected) in
                [(json!(false), false), (json!("false"), false), (json!(null), true)]
            {
                let mut documents = json!([{ "enabled": true }, {}, { "enabled": "true" }]);
                documents[level]["enabled"] = value;
                assert_eq!(party(&documents).is_enabled(), expected, "{documents}");
            }
        }
    }
}
