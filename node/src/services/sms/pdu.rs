//! What the PDUs of SMPP 3.4 mean. The crate `rusmpp` has their bytes.

use rusmpp::Pdu;
use rusmpp::pdus::{BindTransceiver, DeliverSm, SubmitSm};
use rusmpp::tlvs::{Tlv, TlvValue};
use rusmpp::types::{COctetString, OctetString};
use rusmpp::values::{InterfaceVersion, Npi, Ton};

/// Bits of `esm_class`: the text begins with a header, and the kinds of acknowledgements.
const HAS_HEADER: u8 = 0x40;
const IS_ACKNOWLEDGEMENT: u8 = 0x3c;

/// Where a part belongs in a long message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PartPosition {
    pub(super) reference: u16,
    pub(super) count: u8,
    /// From 1.
    pub(super) number: u8,
}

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

/// None if a text is longer than SMPP allows.
pub(super) fn bind(system_id: &str, password: &str, system_type: &str) -> Option<Pdu> {
    let bind = BindTransceiver::builder()
        .system_id(system_id.parse().ok()?)
        .password(password.parse().ok()?)
        .system_type(system_type.parse().ok()?)
        .interface_version(InterfaceVersion::Smpp3_4);
    Some(bind.build().into())
}

/// A number as SMPP writes it.
fn address(number: &str) -> Option<(Ton, COctetString<1, 21>)> {
    let kind = if number.starts_with('+') { Ton::International } else { Ton::Unknown };
    Some((kind, number.trim_start_matches('+').parse().ok()?))
}

/// One part of a message, with a request for a receipt. None if a number is too long.
pub(super) fn submit(
    [from, to]: [&str; 2],
    coding: u8,
    text: &[u8],
    place: PartPosition,
) -> Option<Pdu> {
    let ((from_kind, from), (to_kind, to)) = (address(from)?, address(to)?);
    let header = [5, 0, 3, place.reference as u8, place.count, place.number];
    let (class, header) = if place.count > 1 { (HAS_HEADER, &header[..]) } else { (0, &[][..]) };
    let submit = SubmitSm::builder()
        .source_addr_ton(from_kind)
        .source_addr_npi(Npi::Isdn)
        .source_addr(from)
        .dest_addr_ton(to_kind)
        .dest_addr_npi(Npi::Isdn)
        .destination_addr(to)
        // The default of the crate says that this is an acknowledgement.
        .esm_class(class.into())
        .registered_delivery(1.into())
        .data_coding(coding.into())
        .short_message(OctetString::from_vec([header, text].concat()).ok()?);
    Some(submit.build().into())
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

pub(super) fn read(pdu: &DeliverSm) -> Delivered {
    let mut bytes: &[u8] = pdu.short_message().as_ref();
    let (mut id, mut state, mut sar) = (None, None, (None, None, None));
    for value in pdu.tlvs().iter().filter_map(Tlv::value) {
        match value {
            TlvValue::MessagePayload(payload) => bytes = payload.value.as_ref(),
            TlvValue::ReceiptedMessageId(own) => id = Some(own.as_str().to_owned()),
            TlvValue::MessageState(own) => state = Some(u8::from(*own)),
            TlvValue::SarMsgRefNum(reference) => sar.0 = Some(*reference),
            TlvValue::SarTotalSegments(count) => sar.1 = Some(*count),
            TlvValue::SarSegmentSeqnum(number) => sar.2 = Some(*number),
            _ => {}
        }
    }
    let class = u8::from(pdu.esm_class);
    if class & IS_ACKNOWLEDGEMENT != 0 {
        const STATES: [&str; 9] = [
            "", "ENROUTE", "DELIVRD", "EXPIRED", "DELETED", "UNDELIV", "ACCEPTD", "UNKNOWN",
            "REJECTD",
        ];
        let text = String::from_utf8_lossy(bytes);
        let state = state.and_then(|state| STATES.get(usize::from(state)).copied());
        return Delivered::Receipt {
            id: id.unwrap_or_else(|| field_of(&text, "id")),
            state: state.map_or_else(|| field_of(&text, "stat").to_uppercase(), str::to_owned),
        };
    }
    let with_header = split_header(bytes).filter(|_| class & HAS_HEADER != 0);
    let (mut place, bytes) = with_header.unwrap_or((None, bytes));
    if let (Some(reference), Some(count), Some(number)) = sar {
        place = Some(PartPosition { reference, count, number });
    }
    let number = |kind: Ton, text: &str| match kind {
        Ton::International => format!("+{}", text.trim_start_matches('+')),
        _ => text.to_owned(),
    };
    Delivered::Text {
        from: number(pdu.source_addr_ton, pdu.source_addr.as_str()),
        to: number(pdu.dest_addr_ton, pdu.destination_addr.as_str()),
        coding: pdu.data_coding.into(),
        bytes: bytes.to_vec(),
        place: place.filter(|place| place.count > 1 && (1..=place.count).contains(&place.number)),
    }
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
}
