//! Which releases are compatible, and the error for those that are not.

use fipple_protocol::peer::WireVersions;
use minicbor::{Decode, Encode};

/// A release, as described to another node.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Release {
    /// Its number, for people.
    #[n(0)]
    pub(super) name: String,
    #[n(1)]
    pub(super) speaks: WireVersions,
}

impl Release {
    /// This one.
    pub(super) fn own(speaks: WireVersions) -> Self {
        Self { name: env!("CARGO_PKG_VERSION").into(), speaks }
    }

    /// Why this node cannot speak with one of another release, and what helps; none if it can.
    pub(super) fn rift(&self, other: &Self) -> Option<String> {
        if self.speaks.in_common(other.speaks).is_some() {
            return None;
        }
        let older = if self.speaks.newest() < other.speaks.newest() {
            "this node"
        } else {
            "the other one"
        };
        Some(format!(
            "it runs fipple {} with {}, but this node runs fipple {} with {}: upgrade {older}, \
             one release at a time",
            other.name, other.speaks, self.name, self.speaks
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_too_far_apart_are_told_which_of_them_is_to_be_upgraded() {
        let release =
            |newest| Release { name: format!("0.{newest}.0"), speaks: WireVersions::up_to(newest) };
        assert_eq!(release(1).rift(&release(2)), None);
        let expected = "it runs fipple 0.4.0 with protocol versions 3 and 4, but this node runs \
                        fipple 0.1.0 with protocol version 1: upgrade this node, one release at a \
                        time";
        assert_eq!(release(1).rift(&release(4)).as_deref(), Some(expected));
        assert!(release(4).rift(&release(1)).unwrap().contains("upgrade the other one"));
    }
}
