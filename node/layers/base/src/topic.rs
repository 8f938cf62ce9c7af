//! What a message between nodes is about, by its first byte.

/// The subjects that share the stream for documents. Messages about documents begin with another
/// byte.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Topic {
    Backup = b'B',
    Events = b'E',
    Log = b'R',
    Lookups = b'L',
    Managed = b'M',
    Pivots = b'P',
    Sounds = b'S',
    Texts = b'T',
}

impl Topic {
    /// The topic of a message, and the rest of it. None for a message about documents.
    pub fn split(message: &[u8]) -> Option<(Self, &[u8])> {
        let (first, rest) = message.split_first()?;
        let all = [
            Self::Backup,
            Self::Events,
            Self::Log,
            Self::Lookups,
            Self::Managed,
            Self::Pivots,
            Self::Sounds,
            Self::Texts,
        ];
        Some((all.into_iter().find(|topic| *topic as u8 == *first)?, rest))
    }
}
