//! What each machine's failure would do. The node writes a `Topic` from an enum, and clients read
//! it as a string.

use serde::{Deserialize, Serialize};

/// A machine, and what its failure would do.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Machine<Topic = String> {
    /// The names of its nodes, or else of its switches, joined by `+`.
    pub name: String,
    /// Its zone.
    pub zone: String,
    /// The names of its nodes.
    pub nodes: Vec<String>,
    /// The names of its switches.
    pub switches: Vec<String>,
    /// Whether it has failed already. The answers then describe the present.
    pub is_down: bool,
    /// The worst of its answers.
    pub verdict: FailoverVerdict,
    /// The effects of its failure.
    pub answers: Vec<FailoverAnswer<Topic>>,
}

/// One effect of a machine's failure.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FailoverAnswer<Topic = String> {
    /// `node`, `calls`, `phones`, `trunks`, `emergency`, `credit`, `data` or `branches`.
    pub topic: Topic,
    /// How bad it is.
    pub verdict: FailoverVerdict,
    /// What happens.
    pub text: String,
    /// Which phones, trunks, switches or accounts the text is about.
    pub affected: Option<String>,
    /// How to prevent it.
    pub remedy: Option<String>,
}

// The numbers sort them from best to worst: serde needs the fallback to be the last variant.
/// How bad an effect is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum FailoverVerdict {
    /// Service continues.
    Ok = 0,
    /// A loss that is part of the design, such as the calls on the switch.
    Limited = 1,
    /// Service is lost.
    Fails = 3,
    /// It could not be checked.
    #[serde(other)]
    Unknown = 2,
}
