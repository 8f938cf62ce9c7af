//! The alphabets of SMS, and how a long text is cut into parts.

use encoding_rs::{EUC_JP, EUC_KR, Encoding, ISO_2022_JP, ISO_8859_5, ISO_8859_8, SHIFT_JIS};

/// The GSM alphabet (3GPP TS 23.038), in the order of its codes. 0x1b begins an escape.
const GSM: &str = "@£$¥èéùìòÇ\nØø\rÅåΔ_ΦΓΛΩΠΨΣΘΞ\u{1b}ÆæßÉ !\"#¤%&'()*+,-./0123456789:;<=>?\
                   ¡ABCDEFGHIJKLMNOPQRSTUVWXYZÄÖÑÜ§¿abcdefghijklmnopqrstuvwxyzäöñüà";
const ESCAPE: u8 = 0x1b;

/// The characters that follow an escape, and so count twice.
const ESCAPED: [(char, u8); 10] = [
    ('\u{c}', 0x0a),
    ('^', 0x14),
    ('{', 0x28),
    ('}', 0x29),
    ('\\', 0x2f),
    ('[', 0x3c),
    ('~', 0x3d),
    (']', 0x3e),
    ('|', 0x40),
    ('€', 0x65),
];

/// Values of SMPP's `data_coding`. The SMSC decides what the default is, and most mean GSM.
pub(super) const DEFAULT_CODING: u8 = 0;
pub(super) const LATIN1_CODING: u8 = 3;
const UTF16_CODING: u8 = 8;

fn in_gsm(letter: char) -> Option<Vec<u8>> {
    let plain = GSM.chars().zip(0..).find(|(own, code)| *own == letter && *code != ESCAPE);
    let escaped = || ESCAPED.iter().find(|(own, _)| *own == letter).map(|it| vec![ESCAPE, it.1]);
    plain.map(|(_, code)| vec![code]).or_else(escaped)
}

fn in_utf16(letter: char) -> Vec<u8> {
    letter.encode_utf16(&mut [0; 2]).iter().flat_map(|unit| unit.to_be_bytes()).collect()
}

/// The coding of a text, and its parts. No part ends in the middle of an escape or an emoji. An
/// SMSC whose default `is_latin1` converts to GSM itself.
pub(super) fn encode(text: &str, is_latin1: bool) -> (u8, Vec<Vec<u8>>) {
    let narrow = |letter: char| {
        let gsm = in_gsm(letter)?;
        Some((gsm.len(), if is_latin1 { vec![letter.try_into().ok()?] } else { gsm }))
    };
    let wide = |letter: char| (2 * letter.len_utf16(), in_utf16(letter));
    let (coding, letters, whole, part) = match text.chars().map(narrow).collect::<Option<Vec<_>>>()
    {
        Some(letters) => (DEFAULT_CODING, letters, 160, 153),
        None => (UTF16_CODING, text.chars().map(wide).collect(), 140, 134),
    };
    let most = if letters.iter().map(|it| it.0).sum::<usize>() <= whole { whole } else { part };
    let (mut parts, mut used) = (Vec::<Vec<u8>>::new(), 0);
    for (length, bytes) in letters {
        used += length;
        match parts.last_mut().filter(|_| used <= most) {
            Some(last) => last.extend(bytes),
            None => {
                parts.push(bytes);
                used = length;
            }
        }
    }
    (coding, parts)
}

fn from_latin1(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}

/// A text that does not say its alphabet: UTF-8 if it can be, and else Latin-1.
pub(super) fn unlabeled(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap_or_else(|_| from_latin1(bytes))
}

/// The text of a message that has arrived. What is no text becomes U+FFFD.
pub(super) fn decode(coding: u8, bytes: &[u8]) -> String {
    let from = |encoding: &'static Encoding| encoding.decode_without_bom_handling(bytes).0.into();
    match coding {
        1 | LATIN1_CODING => from_latin1(bytes),
        2 | 4 | 0x14..=0x17 | 0xf4..=0xf7 => unlabeled(bytes),
        5 => from(SHIFT_JIS),
        6 => from(ISO_8859_5),
        7 => from(ISO_8859_8),
        10 => from(ISO_2022_JP),
        13 => from(EUC_JP),
        14 => from(EUC_KR),
        // The higher ones also have a message class, or say that a message is waiting.
        UTF16_CODING | 0x18..=0x1b | 0xe0..=0xef => {
            let units = bytes.as_chunks().0.iter().copied().map(u16::from_be_bytes);
            String::from_utf16_lossy(&units.collect::<Vec<_>>())
        }
        // The GSM alphabet has seven bits.
        _ if !bytes.is_ascii() => unlabeled(bytes),
        _ => {
            let (mut codes, mut text) = (bytes.iter(), String::new());
            while let Some(code) = codes.next() {
                let letter = match *code {
                    ESCAPE => codes
                        .next()
                        .and_then(|code| ESCAPED.iter().find(|it| it.1 == *code))
                        .map(|it| it.0),
                    code => GSM.chars().nth(code.into()),
                };
                text.push(letter.unwrap_or(char::REPLACEMENT_CHARACTER));
            }
            text
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lengths(text: &str) -> (u8, Vec<usize>) {
        let (coding, parts) = encode(text, false);
        let decoded: String = parts.iter().map(|part| decode(coding, part)).collect();
        assert_eq!(decoded, text, "each part can be read by itself");
        (coding, parts.iter().map(Vec::len).collect())
    }

    #[test]
    fn the_codes_are_those_of_the_standard() {
        assert_eq!(GSM.chars().count(), 128);
        assert_eq!(encode("@Ç_Aü€", false).1, [[0x00, 0x09, 0x11, 0x41, 0x7e, 0x1b, 0x65]]);
        assert_eq!(encode("ç", false), (UTF16_CODING, vec![vec![0x00, 0xe7]]));
        assert_eq!(decode(3, b"caf\xe9"), "café");
        assert_eq!(decode(6, b"\xbf\xe0\xd8"), "При");
        assert_eq!([decode(0, b"Gr\xfc\xdfe"), decode(4, "Grüße".as_bytes())], ["Grüße"; 2]);
    }

    #[test]
    fn an_smsc_with_latin1_gets_that_and_the_same_parts() {
        assert_eq!(encode("@_ü", true), (0, vec![b"@_\xfc".to_vec()]));
        assert_eq!(encode(&"[".repeat(81), true).1.len(), 2);
        assert_eq!(encode("€", true).0, UTF16_CODING);
    }

    #[test]
    fn a_text_has_no_more_parts_than_it_needs() {
        assert_eq!(lengths(&"a".repeat(160)), (0, vec![160]));
        assert_eq!(lengths(&"a".repeat(161)), (0, vec![153, 8]));
        assert_eq!(lengths(&"€".repeat(80)), (0, vec![160]));
        assert_eq!(lengths(&"я".repeat(70)), (8, vec![140]));
        assert_eq!(lengths(&"я".repeat(71)), (8, vec![134, 8]));
    }

    #[test]
    fn no_escape_and_no_emoji_is_cut_in_two() {
        assert_eq!(lengths(&format!("{}€{}", "a".repeat(152), "a".repeat(9))), (0, vec![152, 11]));
        assert_eq!(lengths(&format!("{}😀{}", "a".repeat(66), "aaa")), (8, vec![132, 10]));
    }
}
