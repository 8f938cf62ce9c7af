//! The files that phones of each brand ask for, in their maker's public format.

mod grandstream;
mod polycom;
mod snom;
#[cfg(test)]
mod tests;
mod yealink;

use super::File;
use super::phone::Phone;
use crate::desk_phones::Brand;
use fipple_protocol::inert::is_xml_character;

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

impl Brand {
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

/// Appends an admin's setting, and drops the line that `start` identifies as the same setting.
fn override_in(settings: &mut String, start: &str, line: &str) {
    let others = settings.split_inclusive('\n').filter(|other| !other.starts_with(start));
    *settings = others.chain([line]).collect();
}

/// Text for an XML element or attribute.
pub(super) fn escaped(text: &str) -> String {
    let clean: String = text.chars().filter(|c| is_xml_character(*c)).collect();
    clean.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
