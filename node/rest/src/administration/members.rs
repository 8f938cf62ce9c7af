//! Members, their join tokens, zones and switches.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// How long a join token is valid by default, in seconds: long enough to walk to the new machine.
pub const TOKEN_TTL_DEFAULT_SECONDS: u64 = 3_600;

/// What can be done with a member. drain, resume and leave work only at the node itself.
#[derive(Clone, Copy, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "action", rename_all = "snake_case", deny_unknown_fields)]
#[cfg_attr(test, schemars(transform = super::as_one_object))]
#[cfg_attr(test, schemars(example = serde_json::json!({ "action": "revoke" })))]
pub enum MemberAction {
    /// Its keys may have been stolen: no other node talks to it any more.
    Revoke {},
    /// It is dead and will not come back.
    Remove {},
    /// It gives its calls and switches to other nodes and takes no new ones.
    Drain {},
    /// It takes new work again.
    Resume {},
    /// It gives its work and data to other nodes, leaves the cluster for good, and stops.
    Leave {
        /// For leave: even with data that no other member takes.
        #[serde(default)]
        force: bool,
    },
}

/// What a new join token allows.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
#[cfg_attr(test, schemars(example = serde_json::json!({
    "ttl_seconds": 3600, "uses": 1, "role": "edge", "zone": "west",
})))]
pub struct NewToken {
    /// How long it is valid. Default: 3600.
    pub ttl_seconds: u64,
    /// How many nodes can join with it. Default: 1.
    pub uses: u32,
    /// What they become. Default: "full".
    pub role: TokenRole,
    /// If set, nodes can join with this token only in this zone.
    #[cfg_attr(test, schemars(extend("x-nullable" = true)))]
    pub zone: Option<String>,
    /// The names or IDs of accounts to add to an edge's zone. By default, a new zone gets the
    /// cluster's only account.
    pub accounts: Option<Vec<String>>,
}

impl Default for NewToken {
    fn default() -> Self {
        Self {
            ttl_seconds: TOKEN_TTL_DEFAULT_SECONDS,
            uses: 1,
            role: TokenRole::Full,
            zone: None,
            accounts: None,
        }
    }
}

/// The role in which a token lets nodes join.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
#[cfg_attr(test, schemars(inline))]
pub enum TokenRole {
    /// A full member.
    Full,
    /// A node at a branch.
    Edge,
}

/// A join token that no longer works.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RevokedToken {
    /// Its ID.
    pub id: String,
}

/// Which accounts join or leave a zone.
#[derive(Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
#[cfg_attr(test, schemars(example = serde_json::json!({ "add": ["Office"] })))]
pub struct ZoneChange {
    /// Names or IDs of accounts.
    pub add: Vec<String>,
    /// Names or IDs of accounts.
    pub remove: Vec<String>,
    /// Remove accounts even if they have phones in the zone.
    pub force: bool,
}

/// An API command for a switch.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, schemars(example = serde_json::json!({ "command": "sofia status" })))]
pub struct SwitchApiCommand {
    /// As in fs_cli.
    pub command: String,
}

/// What others need in order to help with a node.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Support"))]
pub struct SupportReport<'a> {
    /// The node's settings, without passwords.
    #[cfg_attr(test, schemars(with = "serde_json::Map<String, Value>"))]
    pub configuration: &'a Value,
    /// Current and former members, and the certificate authorities.
    #[cfg_attr(test, schemars(with = "serde_json::Map<String, Value>"))]
    pub registry: Value,
    /// The latest log lines.
    pub log: String,
}
