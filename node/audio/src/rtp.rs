//! RTP packets (RFC 3550).

use crate::{FRAME_BYTES, Frame};

/// The payload type of G.711 mu-law.
pub const PCMU: u8 = 0;

const HEADER_BYTES: usize = 12;

/// A packet with one frame.
pub type SoundPacket = [u8; HEADER_BYTES + FRAME_BYTES];

/// Numbers the packets of one source.
#[derive(Debug)]
pub struct Sender {
    source: u32,
    sent: u32,
}

impl Sender {
    /// `source` is a random number. It also decides where sequence and timestamp begin.
    pub fn new(source: u32) -> Self {
        Self { source, sent: 0 }
    }

    /// The next packet.
    pub fn packet(&mut self, frame: &Frame) -> SoundPacket {
        let mut packet = [0; HEADER_BYTES + FRAME_BYTES];
        let marker = if self.sent == 0 { 0x80 } else { 0 };
        let sequence = self.source.wrapping_add(self.sent) as u16;
        let timestamp = self.source.wrapping_add(self.sent.wrapping_mul(FRAME_BYTES as u32));
        packet[..2].copy_from_slice(&[0x80, marker | PCMU]);
        packet[2..4].copy_from_slice(&sequence.to_be_bytes());
        packet[4..8].copy_from_slice(&timestamp.to_be_bytes());
        packet[8..12].copy_from_slice(&self.source.to_be_bytes());
        packet[HEADER_BYTES..].copy_from_slice(frame);
        self.sent = self.sent.wrapping_add(1);
        packet
    }
}

/// A packet that has arrived.
#[derive(Debug, PartialEq, Eq)]
pub struct Packet<'a> {
    /// Its payload type.
    pub kind: u8,
    /// The time of its first sample, or of the key press that it is about.
    pub timestamp: u32,
    /// What it carries.
    pub payload: &'a [u8],
}

impl<'a> Packet<'a> {
    /// None if it is not RTP. That begins with the bits 10, and no SIP message does.
    pub fn read(bytes: &'a [u8]) -> Option<Self> {
        let first = *bytes.first().filter(|first| **first >> 6 == 2)?;
        let mut start = HEADER_BYTES + 4 * usize::from(first & 0x0f);
        if first & 0x10 != 0 {
            let words = bytes.get(start + 2..)?.first_chunk()?;
            start += 4 + 4 * usize::from(u16::from_be_bytes(*words));
        }
        let padding = if first & 0x20 != 0 { usize::from(*bytes.last()?) } else { 0 };
        Some(Self {
            kind: bytes.get(1)? & 0x7f,
            timestamp: u32::from_be_bytes(*bytes.get(4..)?.first_chunk()?),
            payload: bytes.get(start..bytes.len().checked_sub(padding)?)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packets_follow_each_other_beyond_the_end_of_their_counters() {
        let mut sender = Sender::new(u32::MAX);
        let [first, second] = [1, 2].map(|byte| sender.packet(&[byte; FRAME_BYTES]));
        assert_eq!(
            (&first[..4], &second[..4]),
            (&[0x80, 0x80, 255, 255][..], &[0x80, 0, 0, 0][..])
        );
        let expected = Packet { kind: PCMU, timestamp: 159, payload: &[2; FRAME_BYTES] };
        assert_eq!(Packet::read(&second), Some(expected));
    }

    #[test]
    fn sources_extensions_and_padding_are_not_payload() {
        let mut bytes = vec![0xb1, 101, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0];
        bytes.extend([1, 1, 1, 1, 0xbe, 0xde, 0, 1, 2, 2, 2, 2, 5, 6, 0, 2]);
        assert_eq!(
            Packet::read(&bytes),
            Some(Packet { kind: 101, timestamp: 9, payload: &[5, 6] })
        );
        assert_eq!(Packet::read(&bytes[..18]), None);
        assert_eq!(Packet::read(b"INVITE sip:agent@192.0.2.1 SIP/2.0\r\n"), None);
    }
}
