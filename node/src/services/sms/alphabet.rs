//! The two alphabets of SMS, and how a long text is cut into parts.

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

/// SMPP's `data_coding` for the GSM alphabet, and for UTF-16.
pub(super) const GSM_CODING: u8 = 0;
pub(super) const UTF16_CODING: u8 = 8;

fn in_gsm(letter: char) -> Option<Vec<u8>> {
    let plain = GSM.chars().zip(0..).find(|(own, code)| *own == letter && *code != ESCAPE);
    let escaped = || ESCAPED.iter().find(|(own, _)| *own == letter).map(|it| vec![ESCAPE, it.1]);
    plain.map(|(_, code)| vec![code]).or_else(escaped)
}

fn in_utf16(letter: char) -> Vec<u8> {
    letter.encode_utf16(&mut [0; 2]).iter().flat_map(|unit| unit.to_be_bytes()).collect()
}

/// The coding of a text, and its parts. No part ends in the middle of an escape or an emoji.
pub(super) fn encode(text: &str) -> (u8, Vec<Vec<u8>>) {
    let (coding, letters, whole, part) = match text.chars().map(in_gsm).collect::<Option<Vec<_>>>()
    {
        Some(letters) => (GSM_CODING, letters, 160, 153),
        None => (UTF16_CODING, text.chars().map(in_utf16).collect(), 140, 134),
    };
    let most = if letters.iter().map(Vec::len).sum::<usize>() <= whole { whole } else { part };
    let mut parts: Vec<Vec<u8>> = Vec::new();
    for letter in letters {
        match parts.last_mut().filter(|last| last.len() + letter.len() <= most) {
            Some(last) => last.extend(letter),
            None => parts.push(letter),
        }
    }
    (coding, parts)
}

/// The text of a message that has arrived. What is no text becomes U+FFFD.
pub(super) fn decode(coding: u8, bytes: &[u8]) -> String {
    match coding {
        // ASCII and Latin-1.
        1 | 3 => bytes.iter().map(|byte| char::from(*byte)).collect(),
        // The higher ones also have a message class.
        UTF16_CODING | 0x18..=0x1b => {
            let units = bytes.chunks_exact(2).map(|unit| u16::from_be_bytes([unit[0], unit[1]]));
            String::from_utf16_lossy(&units.collect::<Vec<_>>())
        }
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
        let (coding, parts) = encode(text);
        let decoded: String = parts.iter().map(|part| decode(coding, part)).collect();
        assert_eq!(decoded, text, "each part can be read by itself");
        (coding, parts.iter().map(Vec::len).collect())
    }

    #[test]
    fn the_codes_are_those_of_the_standard() {
        assert_eq!(GSM.chars().count(), 128);
        assert_eq!(encode("@Ç_Aü€").1, [[0x00, 0x09, 0x11, 0x41, 0x7e, 0x1b, 0x65]]);
        assert_eq!(encode("ç"), (UTF16_CODING, vec![vec![0x00, 0xe7]]));
        assert_eq!(decode(3, b"caf\xe9"), "café");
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
