//! What needs attention.

use serde::{Deserialize, Serialize};

/// How urgent a notice is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// Calls fail, or are about to.
    Critical,
    /// Calls continue.
    #[default]
    #[serde(other)]
    Warning,
}

impl Severity {
    /// As it is written in JSON.
    pub fn word(self) -> &'static str {
        match self {
            Self::Critical => "critical",
            Self::Warning => "warning",
        }
    }
}

// Nodes also store notices and send them to each other in this form.
/// Something that needs attention.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Notice {
    /// A word for the kind, and after a slash what it is about. It stays while the cause lasts.
    pub key: String,
    /// How urgent it is.
    pub severity: Severity,
    /// The account whose admins can fix it; empty if only the operator can.
    pub account_id: String,
    /// What is wrong.
    pub title: String,
    /// What people notice.
    pub effect: String,
    /// What to do.
    pub remedy: String,
    /// When it was first seen, in Unix time.
    pub since_ms: u64,
    /// The ID of the node that reports about itself; empty if it is about the cluster.
    pub node: String,
    /// True in the event that says that the cause has gone.
    pub is_cleared: bool,
}

impl Notice {
    /// A warning for the operator.
    pub fn new(
        key: impl Into<String>,
        title: impl Into<String>,
        effect: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        let (key, title, effect, remedy) = (key.into(), title.into(), effect.into(), remedy.into());
        Self { key, title, effect, remedy, ..Self::default() }
    }

    /// Raises its severity.
    pub fn critical(self) -> Self {
        Self { severity: Severity::Critical, ..self }
    }

    /// Shows it to an account's admins too.
    pub fn of_account(self, account: &str) -> Self {
        Self { account_id: account.to_owned(), ..self }
    }
}

/// Something to fix in accounts, carriers or switches.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Warning<'a> {
    /// A keyword, such as `emergency_calls`, `emergency_extensions`, `emergency_numbers`,
    /// `emergency_caller_id`, `external_caller_id`, `unlimited_calls`, `carriers`, or `unread` if
    /// accounts are missing.
    pub subject: &'a str,
    /// The cause, and what to do.
    pub message: String,
}
