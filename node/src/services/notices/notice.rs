//! One thing that needs attention.

use serde::{Deserialize, Serialize};

/// How urgent a notice is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Severity {
    /// Calls fail, or are about to.
    Critical,
    /// Calls go on.
    #[default]
    #[serde(other)]
    Warning,
}

/// Something that needs attention.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Notice {
    /// A word for the kind, and after a slash what it is about. It stays while the cause lasts.
    pub(crate) key: String,
    pub(crate) severity: Severity,
    /// The account whose admins can mend it; empty if only the operator can.
    pub(crate) account_id: String,
    /// What is wrong.
    pub(crate) title: String,
    /// What people notice of it.
    pub(crate) effect: String,
    /// What to do.
    pub(crate) remedy: String,
    /// When it was first seen, in Unix milliseconds.
    pub(crate) since_ms: u64,
    /// The node that reports about itself; empty if it is about the cluster.
    pub(crate) node: String,
    /// Whether the cause has gone.
    pub(crate) is_cleared: bool,
}

impl Notice {
    pub(super) fn new(
        key: impl Into<String>,
        title: impl Into<String>,
        effect: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        let (key, title, effect, remedy) = (key.into(), title.into(), effect.into(), remedy.into());
        Self { key, title, effect, remedy, ..Self::default() }
    }

    pub(super) fn critical(self) -> Self {
        Self { severity: Severity::Critical, ..self }
    }

    pub(super) fn of_account(self, account: &str) -> Self {
        Self { account_id: account.to_owned(), ..self }
    }
}
