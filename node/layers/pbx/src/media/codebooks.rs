//! Bounds the tables that the Vorbis decoder builds. It limits each codebook to 16 MB, but a setup
//! header of a few kilobytes can declare 256 of them.

/// The most values in all codebooks, four bytes each. libvorbis needs a tenth of that.
const VALUES_MAX: u64 = 4 << 20;

/// What each codebook begins with.
const SYNC: u64 = 0x56_4342;

/// The decoder refuses a larger codebook by itself.
const DIMENSIONS_MAX: u64 = 32;
const ENTRIES_MAX: u64 = 128 * 1024;

/// Whether the codebooks in a codec's headers fit. They begin at any bit, so this looks at each
/// instead of parsing them. It can only count too many.
pub(super) fn fit(headers: &[u8]) -> bool {
    let bits = headers.iter().flat_map(|byte| (0..8).map(move |at| u64::from(byte >> at & 1)));
    // The last 64 bits: 24 of the sync pattern, 16 of the dimensions and 24 of the entries.
    let mut window = 0_u64;
    let mut values = 0;
    for bit in bits {
        window = window >> 1 | bit << 63;
        let dimensions = window >> 24 & 0xffff;
        let entries = window >> 40;
        if window & 0xff_ffff == SYNC && dimensions <= DIMENSIONS_MAX && entries <= ENTRIES_MAX {
            values += dimensions * entries;
        }
    }
    values <= VALUES_MAX
}

#[cfg(test)]
mod tests {
    use super::*;

    fn codebook(dimensions: u64, entries: u64, first_bit: u32) -> [u8; 16] {
        (u128::from(SYNC | dimensions << 24 | entries << 40) << first_bit).to_le_bytes()
    }

    #[test]
    fn many_large_codebooks_are_refused_at_any_bit() {
        for first_bit in 0..8 {
            assert!(fit(&codebook(8, 6_561, first_bit).repeat(44)));
            assert!(!fit(&codebook(32, 128 * 1024, first_bit).repeat(2)));
        }
    }
}
