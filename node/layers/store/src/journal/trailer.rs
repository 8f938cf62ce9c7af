//! The checksum that ends each line and each small file of the journal: 32 spaces and tabs, one for
//! each bit.
//!
//! To a JSON parser that is whitespace. So `jq` and releases up to 0.3.1 read the files as ever,
//! and whoever parses and changes a line drops its checksum, instead of keeping a wrong one.

use std::io;

use fipple_cluster::net::Disk;
use xxhash_rust::xxh3::xxh3_64;

const TRAILER_BYTES: usize = 32;

pub(super) fn of(content: &[u8]) -> [u8; TRAILER_BYTES] {
    let hash = xxh3_64(content);
    std::array::from_fn(|bit| if (hash >> bit) & 1 == 1 { b'\t' } else { b' ' })
}

/// The content without its trailer; none if they do not match. Content that has no trailer, as from
/// an older release, is returned whole.
pub(super) fn strip(bytes: &[u8]) -> Option<&[u8]> {
    match bytes.split_last_chunk::<TRAILER_BYTES>() {
        // One flipped bit turns a tab into a carriage return, which JSON allows too.
        Some((content, trailer)) if trailer.iter().all(u8::is_ascii_whitespace) => {
            (*trailer == of(content)).then_some(content)
        }
        _ => Some(bytes),
    }
}

/// Replaces a small file.
pub(super) fn replace_file(disk: &dyn Disk, name: &str, content: &[u8]) -> io::Result<()> {
    disk.replace(name, &[content, &of(content)].concat())
}

/// Reads a small file; none if it is missing or damaged. Each of them can be made again.
pub(crate) fn read_file(disk: &dyn Disk, name: &str) -> io::Result<Option<Vec<u8>>> {
    let Some(bytes) = disk.read(name)? else { return Ok(None) };
    let content = strip(&bytes);
    if content.is_none() {
        tracing::error!(file = name, "rebuilding a damaged file");
    }
    Ok(content.map(<[u8]>::to_vec))
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    const LINE: &[u8] = br#"{"id":"text-17","amount":250}"#;

    fn parse(bytes: &[u8]) -> Option<Value> {
        serde_json::from_slice(bytes).ok()
    }

    #[test]
    fn no_flipped_bit_goes_unnoticed() {
        let stored = [LINE, &of(LINE)].concat();
        assert_eq!(strip(&stored), Some(LINE));
        for bit in 0..stored.len() * 8 {
            let mut damaged = stored.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(strip(&damaged).and_then(parse), None, "bit {bit}");
        }
    }

    #[test]
    fn releases_with_and_without_trailers_read_the_same() {
        assert_eq!(strip(LINE), Some(LINE));
        assert_eq!(parse(&[LINE, &of(LINE)].concat()).unwrap(), parse(LINE).unwrap());
        let cbor = minicbor::to_vec((7, "seven")).unwrap();
        let stored = [&cbor[..], &of(&cbor)].concat();
        assert_eq!(minicbor::decode::<(u8, &str)>(&stored).unwrap(), (7, "seven"));
    }

    /// Every stored line would count as damaged if this changed.
    #[test]
    fn the_checksum_stays_the_same() {
        let bits = of(b"").map(|byte| u32::from(byte == b'\t'));
        assert_eq!(bits.iter().rev().fold(0, |sum, bit| sum << 1 | bit), 0x38d3_94c2);
    }
}
