//! The files that phones of each brand ask for, in their maker's public format.

mod grandstream;
mod polycom;
mod snom;
#[cfg(test)]
mod tests;
mod yealink;

use fipple_model::Device;
use serde_json::{Map, Value};

use super::File;
use super::phone::Phone;

/// How to listen to messages: see `fipple account features`.
const MAILBOX: &str = "*97";

/// Off-hook, phones send the digits after this pause, without the Send key. Sending an emergency
/// number at once would cut off longer ones, such as extension 1120, or 911 234 567 in Madrid.
const INTERDIGIT_SECONDS: &str = "4";

/// How often phones ask for changes.
const FETCH_MINUTES: u32 = 60;

/// Some phones come with a server on another continent, or with none.
const TIME_SERVER: &str = "pool.ntp.org";

/// The file with the telephone book, for phones that do not put their MAC address into its name.
pub(super) const BOOK: &str = "phonebook.xml";

const XML: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

/// Who made a phone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Brand {
    Grandstream,
    Polycom,
    Snom,
    Yealink,
}

/// The beginnings of MAC addresses that belong to each maker.
const MAKERS: [(&str, Brand); 14] = [
    ("000b82", Brand::Grandstream),
    ("144cff", Brand::Grandstream),
    ("c074ad", Brand::Grandstream),
    ("ec74d7", Brand::Grandstream),
    ("0004f2", Brand::Polycom),
    ("482567", Brand::Polycom),
    ("64167f", Brand::Polycom),
    ("000413", Brand::Snom),
    ("001565", Brand::Yealink),
    ("249ad8", Brand::Yealink),
    ("44dbd2", Brand::Yealink),
    ("805e0c", Brand::Yealink),
    ("805ec0", Brand::Yealink),
    ("c4fc22", Brand::Yealink),
];

impl Brand {
    /// The brand in the device's settings, or else the maker of its network interface, or else what
    /// the phone calls itself.
    pub(super) fn of(device: &Map<String, Value>, mac: &str, agent: &str) -> Option<Self> {
        let named = Device::new("", device).brand();
        let maker = MAKERS.iter().find(|(start, _)| mac.starts_with(start));
        named.and_then(Self::named_in).or(maker.map(|(_, brand)| *brand)).or(Self::named_in(agent))
    }

    fn named_in(text: &str) -> Option<Self> {
        let names = [
            ("grandstream", Self::Grandstream),
            ("poly", Self::Polycom),
            ("snom", Self::Snom),
            ("yealink", Self::Yealink),
        ];
        let text = text.to_ascii_lowercase();
        names.into_iter().find(|(name, _)| text.contains(name)).map(|(_, brand)| brand)
    }

    /// The file with this name; none if the phone can do without it. Without `phone`, the file has
    /// no secrets, and only turns DHCP off: then the phone uses the address that it has stored.
    pub(super) fn file(self, phone: Option<&Phone>, name: &str) -> Option<File> {
        let name = name.to_ascii_lowercase();
        let (stem, ending) = name.rsplit_once('.')?;
        let text = match (self, ending) {
            (Self::Grandstream, _) if name == BOOK => grandstream::book(phone?),
            (Self::Yealink, _) if name == BOOK => yealink::book(phone?),
            (Self::Polycom, _) if name.ends_with(polycom::BOOK) => polycom::book(phone?),
            (Self::Polycom, _) if name.ends_with(polycom::SETTINGS) => {
                phone.map_or_else(polycom::without_dhcp, polycom::configuration)
            }
            (Self::Polycom, "cfg") if stem.len() == 12 => polycom::index(stem),
            (Self::Grandstream, "xml") => {
                phone.map_or_else(grandstream::without_dhcp, grandstream::configuration)
            }
            (Self::Snom, "htm" | "html" | "xml") => {
                phone.map_or_else(snom::without_dhcp, snom::configuration)
            }
            (Self::Yealink, "cfg") => {
                phone.map_or_else(yealink::without_dhcp, yealink::configuration)
            }
            _ => return None,
        };
        let content_type = if text.starts_with(XML) { "text/xml" } else { "text/plain" };
        Some(File { content_type, text })
    }
}

/// Text for an XML element or attribute.
pub(super) fn escaped(text: &str) -> String {
    let clean: String = text.chars().filter(|c| !c.is_control()).collect();
    clean.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
