//! Percent-encoding (RFC 3986).
//!
//! Unlike in HTML forms, `+` never stands for a space: FreeSWITCH leaves it alone in E.164 numbers.

use std::borrow::Cow;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// All but the unreserved characters.
pub const ESCAPED: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// `text` as one path segment, or one name or value in a query.
pub fn encoded(text: &str) -> String {
    utf8_percent_encode(text, ESCAPED).collect()
}

/// Malformed escapes stay as they are, and invalid UTF-8 is replaced.
pub fn decoded(text: &str) -> Cow<'_, str> {
    percent_decode_str(text).decode_utf8_lossy()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_segment_stays_one_segment() {
        assert_eq!(encoded("a/../b c?+ä-_~"), "a%2F..%2Fb%20c%3F%2B%C3%A4-_~");
    }

    #[test]
    fn encoded_values_are_decoded_and_damaged_ones_stay() {
        assert_eq!(decoded("a%40b+c%20%C3%A4"), "a@b+c ä");
        assert_eq!(decoded("100%&%4&%zz"), "100%&%4&%zz");
        assert_eq!(decoded("%+1%"), "%+1%");
        assert_eq!(decoded("%FF"), "\u{fffd}");
    }
}
