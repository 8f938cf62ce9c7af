//! What every desk phone needs to know, whatever its brand.

use fipple_base::hex::mac;
use fipple_model::{ComboKey, Device, KeyKind};
use serde_json::{Map, Value};

use super::clock::Clock;
use super::transport::Transport;
use crate::desk_phones::{Extensions, Facility, Line};

/// The highest number of a key. The largest phones have 60, or 160 with their modules.
const KEYS_MAX: u32 = 160;

/// A phone that is to be set up.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Phone {
    /// What its display shows.
    pub(super) name: String,
    pub(super) username: String,
    pub(super) password: String,
    /// For its web page and its menu. None if the phone keeps its own.
    pub(super) admin_password: Option<String>,
    pub(super) realm: String,
    pub(super) transport: Transport,
    /// Where it asks for its configuration from now on. It ends with a slash.
    pub(super) url: String,
    /// The account's star code for taking a call that rings elsewhere. The phone appends a key's
    /// target to it.
    pub(super) pickup: String,
    /// A text with its model in it, in capitals.
    pub(super) model: String,
    /// Such as `de`; empty if the phone keeps its own.
    pub(super) language: String,
    /// None if the phone keeps its own.
    pub(super) clock: Option<Clock>,
    pub(super) keys: Vec<Key>,
    /// The names and extensions of the company.
    pub(super) book: Vec<(String, String)>,
    /// Whether the book also replaces the entries that the phone's user has made.
    pub(super) replaces_directory: bool,
    /// The account's own lines, then the device's.
    pub(super) lines: Vec<Line>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Key {
    /// 1 is the first.
    pub(super) place: u32,
    pub(super) function: Function,
    /// What it dials or watches, as the switch names it: `102`, `park+1`, or `conf+` and a room.
    pub(super) target: String,
    pub(super) label: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Function {
    Lamp,
    SpeedDial,
    /// The key was cleared. Keys that a device does not name are left to the phone.
    None,
}

impl Phone {
    /// What a brand calls the phone's language, if it has that one.
    pub(super) fn language_in(&self, names: &[(&str, &'static str)]) -> Option<&'static str> {
        names.iter().find(|(code, _)| *code == self.language).map(|(_, name)| *name)
    }
}

/// The MAC address of a device, as 12 lower-case digits.
pub fn mac_address(device: &Map<String, Value>) -> Option<String> {
    mac(Device::new("", device).mac_address()?)
}

/// The MAC address in the name of a file, such as `cfg000b82123456.xml`. Files for all phones of a
/// model have zeros there, as in `y000000000066.cfg`.
pub(super) fn mac_in(name: &str) -> Option<String> {
    let found = name.split(|c: char| !c.is_ascii_hexdigit()).find_map(mac);
    found.filter(|mac| !mac.starts_with("00000000"))
}

/// The keys of a device, in Kazoo's format: `{"provision": {"combo_keys": {"2": {"type":
/// "presence", "value": "102"}}}}`.
pub(super) fn keys(
    account: &str,
    extensions: Option<&Extensions>,
    device: &Map<String, Value>,
) -> Vec<Key> {
    let watched = |written: &str| match Facility::parse(account, written) {
        Some(facility) => facility.value(account),
        None => Some(extensions.and_then(|all| all.value(written)).unwrap_or(written).to_owned()),
    };
    let key = |(place, setting): (&str, ComboKey<'_>)| {
        let place = place.parse().ok().filter(|place| (1..=KEYS_MAX).contains(place))?;
        let (function, target) = match (setting.kind()?, setting.target()) {
            (KeyKind::Presence, Some(written)) => (Function::Lamp, watched(&written)?),
            (KeyKind::Parking, Some(place)) => {
                (Function::Lamp, Facility::Slot(&place).value(account)?)
            }
            (KeyKind::SpeedDial, Some(number)) => (Function::SpeedDial, number),
            (KeyKind::Cleared, _) => (Function::None, String::new()),
            _ => return None,
        };
        Some(Key { place, function, target, label: setting.label() })
    };
    let mut keys: Vec<_> = Device::new("", device).combo_keys().filter_map(key).collect();
    keys.sort_by_key(|key| key.place);
    keys
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_phone_is_known_by_its_mac_address_however_it_is_written() {
        for name in [
            "805ec0aabbcc.cfg",
            "805EC0AABBCC.cfg",
            "cfg805ec0aabbcc.xml",
            "snomD785-805EC0AABBCC.htm",
            "805ec0aabbcc-fipple.cfg",
        ] {
            assert_eq!(mac_in(name).as_deref(), Some("805ec0aabbcc"), "{name}");
        }
        for name in ["y000000000066.cfg", "000000000000.cfg", "firmware.bin"] {
            assert_eq!(mac_in(name), None, "{name}");
        }
        for text in ["80:5E:C0:AA:BB:CC", "80-5e-c0-aa-bb-cc", "805e.c0aa.bbcc"] {
            let device = json!({ "mac_address": text });
            assert_eq!(mac_address(device.as_object().unwrap()).as_deref(), Some("805ec0aabbcc"));
        }
    }

    #[test]
    fn keys_come_in_their_order() {
        let device = json!({ "provision": { "combo_keys": {
            "10": { "type": "presence", "value": { "label": "Bob", "value": "102" } },
            "2": { "type": "presence", "value": "park+1" },
            "3": { "type": "speed_dial", "value": "200" },
            "4": { "type": "parking", "value": 2 },
            "5": { "type": "none" },
            "6": { "type": "line" },
            "11": { "type": "presence", "value": "conf+room" },
        } } });
        let keys = keys("acme", None, device.as_object().unwrap());
        let shown =
            keys.iter().map(|key| format!("{} {:?} {}", key.place, key.function, key.target));
        let expected = [
            "2 Lamp park+1",
            "3 SpeedDial 200",
            "4 Lamp park+2",
            "5 None ",
            "10 Lamp 102",
            "11 Lamp conf+acme-room",
        ];
        assert_eq!(shown.collect::<Vec<_>>(), expected);
        assert_eq!(keys[4].label, "Bob");
    }
}
