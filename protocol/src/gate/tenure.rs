//! The gate's value: one period for which a node holds it.

use std::fmt;
use std::str::FromStr;

use crate::NodeId;

/// The period from when a node takes the gate until the gate is freed.
///
/// Each attempt to take the gate uses a new number, so a command about one tenure cannot affect the
/// same node's next one. A broken connection may deliver such a command long after the node has
/// reconnected. The format is `<node id>.<number>`, with the number as 16 lower-case hexadecimal
/// digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Tenure {
    /// Who holds the gate.
    pub node: NodeId,
    /// Distinguishes the node's tenures.
    pub number: u64,
}

impl fmt::Display for Tenure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:016x}", self.node, self.number)
    }
}

/// The text is not a [`Tenure`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a tenure consists of a node ID, a dot and 16 lower-case hexadecimal digits")]
pub struct InvalidTenure;

impl FromStr for Tenure {
    type Err = InvalidTenure;

    fn from_str(text: &str) -> Result<Self, InvalidTenure> {
        let (node, number) = text.split_once('.').ok_or(InvalidTenure)?;
        let node = node.parse().map_err(|_| InvalidTenure)?;
        let number = u64::from_str_radix(number, 16).map_err(|_| InvalidTenure)?;
        let tenure = Self { node, number };
        // Freeing the gate needs a byte-for-byte match.
        if tenure.to_string() == text { Ok(tenure) } else { Err(InvalidTenure) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenure_is_read_as_it_is_written_and_in_no_other_way() {
        let tenure = Tenure { node: NodeId::from_bytes([0xab; 16]), number: 0x1f };
        let text = tenure.to_string();
        assert_eq!(text, format!("{}.000000000000001f", "ab".repeat(16)));
        assert_eq!(text.parse(), Ok(tenure));
        for wrong in [
            text.to_uppercase(),
            text.replace(".0", "."),
            text.replace(".0", ".+"),
            text.replace('.', ""),
            format!("{text}0"),
            tenure.node.to_string(),
            String::new(),
        ] {
            assert_eq!(wrong.parse::<Tenure>(), Err(InvalidTenure), "{wrong:?}");
        }
    }
}
