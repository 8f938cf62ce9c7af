//! Which setting applies: the device's, then its user's, then the account's.

use crate::spelling::{privacy, privacy_meant};
use crate::{
    Account, CallDirection, CallForward, CallRule, CallerId, Device, Fields, List, RecordingRule,
    Settings, User,
};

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

impl<'a> Party<'a> {
    /// The party of a device, where the IDs do not matter.
    pub fn of(device: &'a Fields, user: Option<&'a Fields>, account: &'a Fields) -> Self {
        Self {
            device: Some(Device::new("", device)),
            user: user.map(|user| User::new("", user)),
            account: Account::new("", account),
        }
    }

    /// Its levels in order of precedence.
    pub fn levels(self) -> impl Iterator<Item = Settings<'a>> {
        self.personal_levels().chain([self.account.settings()])
    }

    /// Whether no level is disabled.
    pub fn is_enabled(self) -> bool {
        self.levels().all(Settings::is_enabled)
    }

    /// Whether any level has do not disturb on.
    pub fn is_on_dnd(self) -> bool {
        self.levels().any(Settings::is_on_dnd)
    }

    /// The `internal`, `external` or `emergency` caller ID. Name and number are inherited
    /// separately.
    pub fn caller_id(self, kind: &str) -> CallerId<'a> {
        let first = |near: &'a str, far| if near.is_empty() { far } else { near };
        self.levels().map(|level| level.caller_id(kind)).fold(CallerId::default(), |near, far| {
            CallerId { name: first(near.name, far.name), number: first(near.number, far.number) }
        })
    }

    /// What it withholds on outbound calls, such as `full`. An unknown mode must not reveal it.
    pub fn outbound_privacy(self) -> Option<&'a str> {
        let mode = self.levels().find_map(|level| privacy(level.fields))?;
        Some(privacy_meant(mode).unwrap_or("full"))
    }

    /// How it forwards calls, whether forwarding is on or not.
    pub fn forwarding(self) -> CallForward<'a> {
        self.levels().find_map(Settings::forwarding).unwrap_or_default()
    }

    /// The forwarding that is on for a direct call, or for one to a ring group.
    pub fn active_forwarding(self, is_direct: bool) -> Option<CallForward<'a>> {
        self.levels().filter_map(Settings::forwarding).find(|forward| {
            forward.is_enabled()
                && !forward.number().is_empty()
                && (is_direct || !forward.is_for_direct_calls_only())
        })
    }

    /// The nearest such rule that is on. A party that is unreachable does not answer either.
    pub fn call_rule(self, rule: CallRule) -> Option<CallForward<'a>> {
        let mut all = self.levels().filter_map(|level| level.call_rule(rule));
        match all.find(|forward| !forward.number().is_empty()) {
            None if rule == CallRule::Unreachable => self.call_rule(CallRule::NoAnswer),
            found => found,
        }
    }

    /// Its time zone.
    pub fn timezone(self) -> Option<&'a str> {
        self.levels().find_map(Settings::timezone)
    }

    /// The language of its prompts.
    pub fn language(self) -> Option<&'a str> {
        self.levels().filter_map(Settings::language).find(|language| *language != "inherit")
    }

    /// The zone of its device. While a guest is logged in there, only [`Device::zone`] can take
    /// the owner's into account.
    pub fn zone(self) -> Option<&'a str> {
        let device = self.device?;
        device.zone(self.user.filter(|_| device.user_id() == device.owner_id()))
    }

    /// Its user's full name, or else its device's name.
    pub fn display_name(self) -> String {
        let name = self.user.map(User::full_name).filter(|name| !name.is_empty());
        name.unwrap_or_else(|| self.device.map_or("", Device::name).to_owned())
    }

    /// The name that colleagues see: that of its internal caller ID, or else its user's.
    pub fn internal_name(self) -> String {
        match self.caller_id("internal").name {
            "" => self.user.map(User::full_name).unwrap_or_default(),
            name => name.to_owned(),
        }
    }

    /// What BLF keys watch, without the realm that it may end with.
    pub fn presence_id(self) -> Option<&'a str> {
        self.personal_levels().find_map(Settings::presence_id)?.split('@').next()
    }

    /// The media with its music on hold. Kazoo's stream URLs are passed over.
    pub fn music_id(self) -> Option<&'a str> {
        self.levels().filter_map(Settings::music_id).find(|id| crate::is_media_id(id))
    }

    /// The networks from which it may register, if they are limited. A device's list replaces the
    /// account's; users have no say.
    pub fn networks(self) -> Option<List<'a, &'a str>> {
        Self { user: None, ..self }.levels().map(Settings::networks).find(|list| !list.is_blank())
    }

    /// How its calls are recorded from the start, if they are. The nearest rule wins, even if it is
    /// off.
    pub fn recording(
        self,
        direction: CallDirection,
        is_internal: bool,
    ) -> Option<RecordingRule<'a>> {
        let rule = self.levels().find_map(|level| level.recording(direction, is_internal));
        rule.filter(|rule| rule.is_enabled())
    }

    /// The digit that starts and stops a recording, after `*`.
    pub fn recording_key(self) -> Option<&'a str> {
        self.levels().find_map(|level| {
            let (key, _) = level.metaflows().find(|(_, step)| step.module() == "record_call")?;
            matches!(key.as_bytes(), [b'0'..=b'9']).then_some(key)
        })
    }

    pub(crate) fn personal_levels(self) -> impl Iterator<Item = Settings<'a>> {
        self.device.map(Device::settings).into_iter().chain(self.user.map(User::settings))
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
    fn blank_and_malformed_settings_are_inherited() {
        let documents = json!([
            { "timezone": "inherit", "language": "", "zone": 7, "presence_id": null,
              "music_on_hold": { "media_id": "http://radio.example" } },
            { "timezone": "Europe/Vienna", "presence_id": "101@old.example" },
            { "timezone": "UTC", "language": "de-at", "zone": "west",
              "music_on_hold": { "media_id": "waltz" } },
        ]);
        let party = party(&documents);
        assert_eq!((party.timezone(), party.language()), (Some("Europe/Vienna"), Some("de-at")));
        assert_eq!((party.zone(), party.presence_id()), (None, Some("101")));
        assert_eq!(party.music_id(), Some("waltz"));
    }

    #[test]
    fn only_a_device_replaces_the_accounts_access_list() {
        let list = |cidrs| json!({ "access_lists": { "cidrs": cidrs } });
        let networks = |own| {
            let all = json!([list(own), list(json!(["::/0"])), list(json!(["192.0.2.0/24"]))]);
            party(&all).networks().unwrap().collect::<String>()
        };
        assert_eq!(networks(json!([])), "192.0.2.0/24");
        assert_eq!(networks(json!(["192.0.2.7"])), "192.0.2.7");
    }

    #[test]
    fn a_user_can_opt_out_of_recording_but_not_out_of_the_accounts_dnd() {
        let documents = json!([
            {},
            { "call_recording": { "inbound": { "onnet": { "enabled": false } } },
              "do_not_disturb": { "enabled": false } },
            { "call_recording": { "endpoint": { "any": { "any": { "enabled": true } } } },
              "do_not_disturb": { "enabled": true } },
        ]);
        let party = party(&documents);
        assert!(party.recording(CallDirection::Inbound, true).is_none());
        assert!(party.recording(CallDirection::Inbound, false).is_some());
        assert!(party.recording(CallDirection::Outbound, true).is_some());
        assert!(party.is_on_dnd());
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
