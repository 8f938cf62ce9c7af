//! Reads `deliver_sm` and `data_sm`. SMSCs bend the standard, and the library's reader would refuse
//! a whole message for one long or foreign field.

use std::collections::BTreeMap;

use bytes::Buf;

use super::pdu::{HAS_HEADER, PartPosition};

/// The bits of `esm_class` for the kinds of acknowledgements.
const IS_ACKNOWLEDGEMENT: u8 = 0x3c;

/// The type of number that has a country code.
const INTERNATIONAL: u8 = 1;

/// The tags of optional fields.
const RECEIPTED_ID: u16 = 0x1e;
const SAR: [u16; 3] = [0x20c, 0x20e, 0x20f];
const PAYLOAD: u16 = 0x424;
const MESSAGE_STATE: u16 = 0x427;

const STATES: [&str; 9] =
    ["", "ENROUTE", "DELIVRD", "EXPIRED", "DELETED", "UNDELIV", "ACCEPTD", "UNKNOWN", "REJECTD"];

/// What an SMSC delivers.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Delivered {
    /// The SMSC's ID of a part, and a word such as `DELIVRD`.
    Receipt {
        id: String,
        state: String,
    },
    Text {
        from: String,
        to: String,
        coding: u8,
        bytes: Vec<u8>,
        place: Option<PartPosition>,
    },
}

/// Takes the header off a text, and finds the part's place in it.
fn split_header(bytes: &[u8]) -> Option<(Option<PartPosition>, &[u8])> {
    let (length, rest) = bytes.split_first()?;
    let (mut header, text) = rest.split_at_checked((*length).into())?;
    let mut place = None;
    while let [kind, length, rest @ ..] = header {
        let (element, rest) = rest.split_at_checked((*length).into())?;
        place = match (kind, element) {
            (0, &[low, count, number]) => {
                Some(PartPosition { reference: low.into(), count, number })
            }
            (8, &[high, low, count, number]) => {
                Some(PartPosition { reference: u16::from_be_bytes([high, low]), count, number })
            }
            _ => place,
        };
        header = rest;
    }
    Some((place, text))
}

/// The word after `id:` or `stat:` in the text of a receipt.
fn field_of(receipt: &str, name: &str) -> String {
    let words = receipt.split_whitespace().filter_map(|word| word.split_once(':'));
    let found = { words }.find(|(own, _)| own.eq_ignore_ascii_case(name));
    found.map_or("", |(_, value)| value).to_owned()
}

/// Takes a string off the front. It may lack its NUL, and be in UTF-8 or Latin-1.
pub(super) fn string(rest: &mut &[u8]) -> String {
    let bytes = rest.split(|byte| *byte == 0).next().unwrap_or_default();
    *rest = rest.get(bytes.len() + 1..).unwrap_or_default();
    super::alphabet::unlabeled(bytes)
}

fn address(rest: &mut &[u8]) -> Option<String> {
    let [kind, _plan] = rest.try_get_u16().ok()?.to_be_bytes();
    let text = string(rest);
    let digits = text.trim_start_matches('+');
    let is_e164 = kind == INTERNATIONAL && digits.bytes().all(|byte| byte.is_ascii_digit());
    Some(if is_e164 { format!("+{digits}") } else { text })
}

/// The optional fields by their tags. Padding after them is ignored.
fn options(mut rest: &[u8]) -> Option<BTreeMap<u16, &[u8]>> {
    let mut all = BTreeMap::new();
    while rest.len() >= 4 {
        let (tag, length) = (rest.get_u16(), rest.get_u16());
        all.insert(tag, rest.split_off(..usize::from(length))?);
    }
    Some(all)
}

/// None if the body is cut off.
pub(super) fn read(mut body: &[u8], is_data_sm: bool) -> Option<Delivered> {
    let rest = &mut body;
    let _service = string(rest);
    let (from, to, class) = (address(rest)?, address(rest)?, rest.try_get_u8().ok()?);
    let (coding, text) = if is_data_sm {
        (rest.split_off(..2)?[1], &[][..])
    } else {
        let _protocol_and_priority = rest.split_off(..2)?;
        let _schedule_and_validity = (string(rest), string(rest));
        let &[_, _, coding, _, length] = rest.split_off(..5)? else { return None };
        (coding, rest.split_off(..usize::from(length))?)
    };
    let options = options(rest)?;
    let bytes = options.get(&PAYLOAD).copied().unwrap_or(text);
    let integer = |tag: u16| {
        Some(options.get(&tag)?.iter().fold(0_u16, |high, low| high << 8 | u16::from(*low)))
    };
    if class & IS_ACKNOWLEDGEMENT != 0 {
        let text = String::from_utf8_lossy(bytes);
        let id = options.get(&RECEIPTED_ID).map(|id| string(&mut &**id));
        let state =
            integer(MESSAGE_STATE).and_then(|state| STATES.get(usize::from(state)).copied());
        return Some(Delivered::Receipt {
            id: id.unwrap_or_else(|| field_of(&text, "id")),
            state: state.map_or_else(|| field_of(&text, "stat").to_uppercase(), str::to_owned),
        });
    }
    let with_header = split_header(bytes).filter(|_| class & HAS_HEADER != 0);
    let (mut place, bytes) = with_header.unwrap_or((None, bytes));
    if let [Some(reference), Some(count), Some(number)] = SAR.map(integer) {
        place = Some(PartPosition { reference, count: count as u8, number: number as u8 });
    }
    let place = place.filter(|place| place.count > 1 && (1..=place.count).contains(&place.number));
    Some(Delivered::Text { from, to, coding, bytes: bytes.to_vec(), place })
}

/// Whether a receipt names this ID in any way: SMSCs answer in hex and report in decimal, or the
/// other way round, with or without leading zeros. A lower rank is a better match.
pub(super) fn rank_of_match(submitted: &str, reported: &str) -> Option<u8> {
    let plain = |id: &str| id.trim_start_matches('0').to_ascii_lowercase();
    let is_converted = |hex: &str, decimal: &str| {
        u128::from_str_radix(hex, 16).is_ok_and(|number| decimal.parse() == Ok(number))
    };
    if !submitted.is_empty() && plain(submitted) == plain(reported) {
        return Some(0);
    }
    (is_converted(submitted, reported) || is_converted(reported, submitted)).then_some(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_known_in_both_bases() {
        assert_eq!(rank_of_match("00AB", "ab"), Some(0));
        assert_eq!(rank_of_match("ff", "0000000255"), Some(1));
        assert_eq!(rank_of_match("255", "FF"), Some(1));
        assert_eq!((rank_of_match("ff", "254"), rank_of_match("", "0")), (None, None));
    }

    #[test]
    fn a_header_has_a_short_or_a_long_reference_among_other_elements() {
        let place = |reference| Some(PartPosition { reference, count: 3, number: 2 });
        assert_eq!(split_header(b"\x05\x00\x03\x07\x03\x02hi"), Some((place(7), &b"hi"[..])));
        let long = b"\x09\x24\x01\x01\x08\x04\x01\x00\x03\x02hi";
        assert_eq!(split_header(long), Some((place(256), &b"hi"[..])));
        assert_eq!((split_header(b"\x05\x00\x03"), split_header(b"\x02\x00\x03hi")), (None, None));
    }

    fn text(from: &str, bytes: &[u8]) -> Option<Delivered> {
        let (from, to, bytes) = (from.to_owned(), "+4930".to_owned(), bytes.to_vec());
        Some(Delivered::Text { from, to, coding: 3, bytes, place: None })
    }

    #[test]
    fn what_can_be_understood_is_taken() {
        let deliver = |from: &[u8], tail: &[u8]| {
            read(&[b"\0", from, b"\0\x01\x014930\0\0\0\0\0\0\0\0\x03\0", tail].concat(), false)
        };
        assert_eq!(deliver(b"\x05\0M\xfcller", b"\x02hi"), text("Müller", b"hi"));
        // A national number or a short code is no E.164 number.
        assert_eq!(deliver(b"\x02\x010171", b"\x02hi"), text("0171", b"hi"));
        assert_eq!(deliver(b"\0\x0188044", b"\x02hi"), text("88044", b"hi"));
        assert_eq!(deliver(b"\x01\x01Bank", b"\x02hi\0"), text("Bank", b"hi"));
        assert_eq!(deliver(b"\x01\x0144", b"\0\x04\x24\0\x02hi\x14\x03\0\0"), text("+44", b"hi"));
        assert_eq!(deliver(b"\x01\x0144", b"\x09hi"), None);
        let data = |tail: &[u8]| read(&[b"\0\x01\x0144\0\x01\x014930\0", tail].concat(), true);
        assert_eq!(data(b"\0\0\x03\x04\x24\0\x02hi"), text("+44", b"hi"));
        let receipt = Some(Delivered::Receipt { id: "77".into(), state: "DELIVRD".into() });
        assert_eq!(data(b"\x04\0\0\0\x1e\0\x0277\x04\x27\0\x01\x02"), receipt);
    }
}
