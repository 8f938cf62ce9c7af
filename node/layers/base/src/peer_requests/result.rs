//! What asking peers has shown.

use crate::Error;

/// The result of a request to one peer, or to several. It has no conversion to `Option`, which
/// would take silence for absence.
#[must_use]
#[derive(Debug, PartialEq, Eq)]
pub enum PeerResult<T> {
    Found(T),
    /// Every peer that was asked has said that it has none.
    Absent,
    /// A peer could not be reached, did not answer in time, or could not look.
    Unknown,
}

impl<T> PeerResult<T> {
    /// For an answer in which `None` says that there is none.
    pub fn from_answer(answer: Option<T>) -> Self {
        answer.map_or(Self::Absent, Self::Found)
    }

    /// Adds the result of another peer. Something is absent only if all of them say so.
    pub fn or(self, other: Self) -> Self {
        match (self, other) {
            (Self::Found(value), _) | (_, Self::Found(value)) => Self::Found(value),
            (Self::Absent, Self::Absent) => Self::Absent,
            _ => Self::Unknown,
        }
    }

    pub fn and_then<U>(self, then: impl FnOnce(T) -> PeerResult<U>) -> PeerResult<U> {
        match self {
            Self::Found(value) => then(value),
            Self::Absent => PeerResult::Absent,
            Self::Unknown => PeerResult::Unknown,
        }
    }

    pub fn is_found(&self) -> bool {
        matches!(self, Self::Found(_))
    }

    /// The value, or `None` if it is absent.
    ///
    /// # Errors
    /// [`Error::NoAnswer`] if that is unknown. REST reports it with 503.
    pub fn known(self) -> Result<Option<T>, Error> {
        match self {
            Self::Found(value) => Ok(Some(value)),
            Self::Absent => Ok(None),
            Self::Unknown => Err(Error::NoAnswer),
        }
    }
}
