//! Unique names for newcomers that bring a switch, which is known by its name alone.

use minicbor::{Decode, Encode};

/// How much of a name stays in front of its number, so that the result is not too long.
const STEM_MAX: usize = 24;

/// What happens if a member or a switch has the newcomer's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum IfTaken {
    /// The newcomer is refused, and its token stays valid.
    #[n(0)]
    Refuse,
    /// It becomes `NAME-2`, `NAME-3` and so on.
    #[n(1)]
    Number,
}

impl IfTaken {
    /// The name that the newcomer gets; none if it is refused.
    pub(super) fn settle(self, name: &str, is_taken: impl Fn(&str) -> bool) -> Option<String> {
        let stem: String = name.chars().take(STEM_MAX).collect();
        match self {
            _ if !is_taken(name) => Some(name.to_owned()),
            Self::Refuse => None,
            Self::Number => (2..u16::MAX).map(|n| format!("{stem}-{n}")).find(|it| !is_taken(it)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_taken_name_is_numbered_or_refused() {
        let is_taken = |name: &str| ["pbx", "pbx-2"].contains(&name);
        assert_eq!(IfTaken::Number.settle("pbx", is_taken).as_deref(), Some("pbx-3"));
        assert_eq!(IfTaken::Refuse.settle("pbx", is_taken), None);
        assert_eq!(IfTaken::Refuse.settle("west", is_taken).as_deref(), Some("west"));
    }
}
