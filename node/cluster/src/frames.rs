//! QUIC's frames (RFC 9000 section 19), as far as is needed to walk over them.

/// How many pieces of something a packet holds. What comes after a frame that is not known is not
/// looked at: QUIC ends the connection there.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Pieces {
    /// Of the TLS handshake.
    pub(super) handshake: u32,
    /// Of streams, and datagrams.
    pub(super) other: u32,
    /// The length of the packet without the padding at its end.
    pub(super) bytes: usize,
}

impl Pieces {
    pub(super) fn of(packet: &[u8]) -> Self {
        let (mut rest, mut pieces) = (Rest(packet), Self::default());
        let mut padding = 0;
        while let Some(kind) = rest.number() {
            pieces.handshake += u32::from(kind == 0x06);
            pieces.other += u32::from(matches!(kind, 0x08..=0x0f | 0x30 | 0x31));
            if rest.skip_frame(kind).is_none() {
                padding = 0;
                break;
            } else if kind != 0x00 {
                padding = rest.0.len();
            }
        }
        Self { bytes: packet.len() - padding, ..pieces }
    }
}

/// What has not been looked at yet.
struct Rest<'a>(&'a [u8]);

impl Rest<'_> {
    fn skip(&mut self, length: usize) -> Option<()> {
        self.0 = self.0.get(length..)?;
        Some(())
    }

    /// One of one to eight bytes, as its first two bits say.
    fn number(&mut self) -> Option<u64> {
        let (first, rest) = self.0.split_first()?;
        let (more, rest) = rest.split_at_checked((1 << (first >> 6)) - 1)?;
        self.0 = rest;
        Some(
            more.iter()
                .fold(u64::from(first & 0x3f), |number, byte| number << 8 | u64::from(*byte)),
        )
    }

    fn skip_numbers(&mut self, count: u64) -> Option<()> {
        (0..count).try_for_each(|_| self.number().map(drop))
    }

    /// Bytes behind their length.
    fn skip_counted(&mut self) -> Option<()> {
        let length = self.number()?;
        self.skip(usize::try_from(length).ok()?)
    }

    /// What follows a frame's kind.
    fn skip_frame(&mut self, kind: u64) -> Option<()> {
        match kind {
            // PADDING, PING, HANDSHAKE_DONE, IMMEDIATE_ACK.
            0x00 | 0x01 | 0x1e | 0x1f => Some(()),
            // ACK: the largest, a delay, then ranges; and perhaps the counts of ECN.
            0x02 | 0x03 => {
                self.skip_numbers(2)?;
                let ranges = self.number()?;
                self.skip_numbers(ranges.checked_mul(2)?.checked_add(1)?)?;
                self.skip_numbers(if kind == 0x03 { 3 } else { 0 })
            }
            // RESET_STREAM.
            0x04 => self.skip_numbers(3),
            // STOP_SENDING, MAX_STREAM_DATA, STREAM_DATA_BLOCKED.
            0x05 | 0x11 | 0x15 => self.skip_numbers(2),
            // CRYPTO.
            0x06 => self.number().and_then(|_| self.skip_counted()),
            // NEW_TOKEN.
            0x07 => self.skip_counted(),
            // STREAM: its id, perhaps an offset, and perhaps a length, without which it fills the
            // packet.
            0x08..=0x0f => {
                self.skip_numbers(if kind & 0x04 == 0 { 1 } else { 2 })?;
                if kind & 0x02 == 0 { None } else { self.skip_counted() }
            }
            // MAX_DATA, MAX_STREAMS, DATA_BLOCKED, STREAMS_BLOCKED, RETIRE_CONNECTION_ID.
            0x10 | 0x12..=0x14 | 0x16 | 0x17 | 0x19 => self.skip_numbers(1),
            // NEW_CONNECTION_ID: two numbers, the id behind a byte with its length, and 16 bytes.
            0x18 => {
                self.skip_numbers(2)?;
                self.skip_counted()?;
                self.skip(16)
            }
            // PATH_CHALLENGE, PATH_RESPONSE.
            0x1a | 0x1b => self.skip(8),
            // DATAGRAM with its length.
            0x31 => self.skip_counted(),
            // ACK_FREQUENCY.
            0xaf => self.skip_numbers(4),
            // CONNECTION_CLOSE and a DATAGRAM without a length are the last; nothing else is known.
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pieces_are_found_behind_any_other_frame() {
        let piece: &[u8] = &[0x06, 0x40, 0x09, 0x01, b'x'];
        let others: [&[u8]; 14] = [
            &[0x00, 0x00, 0x01],
            &[0x02, 0x05, 0x00, 0x01, 0x00, 0x01, 0x01],
            &[0x03, 0x05, 0x00, 0x00, 0x00, 0x01, 0x01, 0x01],
            &[0x04, 0x02, 0x00, 0x00],
            &[0x05, 0x02, 0x00],
            &[0x07, 0x02, 0xff, 0xff],
            &[0x0a, 0x02, 0x02, 0xff, 0xff],
            &[0x0e, 0x02, 0x05, 0x01, 0xff],
            &[0x10, 0x80, 0x00, 0x00, 0x01],
            &[0x18, 0x01, 0x00, 0x02, 7, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0],
            &[0x1a, 0, 0, 0, 0, 0, 0, 0, 0],
            &[0x31, 0x01, 0xff],
            &[0x40, 0xaf, 0x01, 0x02, 0x03, 0x04],
            &[0x1e],
        ];
        for other in others {
            let is_piece = u32::from([0x0a, 0x0e, 0x31].contains(&other[0]));
            let pieces = Pieces::of(&[other, piece, other, piece, &[0; 9]].concat());
            let bytes = 2 * (other.len() + piece.len());
            assert_eq!(pieces, Pieces { handshake: 2, other: 2 * is_piece, bytes }, "{other:x?}");
            (0..other.len()).for_each(|cut| assert_eq!(Pieces::of(&other[..cut]).handshake, 0));
        }
        // A stream that fills the packet holds whatever it holds.
        let pieces = Pieces::of(&[&[0x01, 0x08, 0x02], piece, &[0]].concat());
        assert_eq!(pieces, Pieces { handshake: 0, other: 1, bytes: 9 });
    }
}
