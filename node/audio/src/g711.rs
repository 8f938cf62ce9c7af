//! G.711 mu-law, the only encoding of Twilio's Media Streams.

use crate::{FRAME_BYTES, Frame};

/// A frame without any sound.
pub const SILENCE: Frame = [0xff; FRAME_BYTES];

/// Whether a sample is below 100 of 32,768, which nobody misses.
pub(crate) fn is_quiet(byte: u8) -> bool {
    byte & 0x7f >= 0x73
}
