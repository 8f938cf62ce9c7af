//! The line at the top of each page. US law wants the sender's name in it (47 CFR 68.318).

use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::runtime::ascii;

/// As much as SpanDSP prints.
const NAME_MAX: usize = 50;

/// The sender for `fipple_fax.lua`: number, name and time zone. An older script stops at the first
/// NUL, and shows the number.
pub(super) fn sender(number: &str, name: &str, timezone: &str, now_ms: u64) -> String {
    // SpanDSP's font has only ASCII.
    let name = String::from_iter(ascii::plain(name).chars().take(NAME_MAX));
    let now = Timestamp::from_millisecond(now_ms.cast_signed()).unwrap_or_default();
    let offset_s = TimeZone::get(timezone).unwrap_or(TimeZone::UTC).to_offset(now).seconds();
    // As in POSIX, where the east is negative. The switch may not know the zone's name.
    let (sign, minutes) = (if offset_s > 0 { "-" } else { "" }, offset_s.abs() / 60);
    format!("{number}\0{}\0LOC{sign}{}:{:02}", name.trim(), minutes / 60, minutes % 60)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_header_has_a_printable_name_and_the_offices_time() {
        let july_ms = 1_814_400_000_000;
        let sent = sender("+49301", "Bäckerei Groß", "Europe/Berlin", july_ms);
        assert_eq!(sent, "+49301\0Backerei Gross\0LOC-2:00");
        assert_eq!(sender("+17091", "東京", "America/St_Johns", july_ms), "+17091\0\0LOC2:30");
    }
}
