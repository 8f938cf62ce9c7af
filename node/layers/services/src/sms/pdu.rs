//! The PDUs of SMPP 3.4 that fipple sends.

use rusmpp::CommandId;
use rusmpp::encode::{Encode, Length};
use rusmpp::pdus::SubmitSm;
use rusmpp::types::{COctetString, OctetString};
use rusmpp::values::{Npi, Ton};

/// The bit of `esm_class` for a text that begins with a header.
pub(super) const HAS_HEADER: u8 = 0x40;

/// A command and its body.
pub(super) type Pdu = (CommandId, Vec<u8>);

/// Where a part belongs in a long message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PartPosition {
    pub(super) reference: u16,
    pub(super) count: u8,
    /// From 1.
    pub(super) number: u8,
}

/// Written by hand: the standard ends a password after 8 characters, and many carriers do not.
pub(super) fn bind(system_id: &str, password: &str, system_type: &str) -> Pdu {
    // Version 3.4, and no range of addresses.
    let body = format!("{system_id}\0{password}\0{system_type}\0\x34\0\0\0");
    (CommandId::BindTransceiver, body.into_bytes())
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
        .short_message(OctetString::from_vec([header, text].concat()).ok()?)
        .build();
    let mut body = vec![0; submit.length()];
    submit.encode(&mut body);
    Some((CommandId::SubmitSm, body))
}
