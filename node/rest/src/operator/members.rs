//! Members, their clocks, and how they join and leave.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::CopyCounts;
use crate::{Unreadable, read};

/// The responding node.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Health {
    /// Its ID.
    pub node: String,
    /// Its release.
    pub version: String,
}

/// A node of the cluster. If it has been silent since the responding node started, it has only the
/// required fields.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("required" = UnheardMember::FIELDS)))]
pub struct Member {
    /// Its ID.
    pub id: String,
    /// Its name.
    pub name: String,
    /// Whether it takes work.
    #[cfg_attr(test, schemars(extend("enum" = ["alive", "draining", "down"])))]
    pub state: String,
    /// Whether this is the responding node.
    pub local: bool,
    /// An edge serves only its zone.
    #[cfg_attr(test, schemars(extend("enum" = ["full", "edge"])))]
    pub role: String,
    /// Where other nodes reach it.
    pub address: Option<String>,
    /// The members that relay to it if other nodes, or the responding one, cannot connect to it.
    pub via: Vec<String>,
    /// Its paths that are not direct, except for relayed ones between two edges behind NAT. Null if
    /// its release does not report them.
    pub paths: Option<Vec<MemberPath>>,
    /// Where it serves REST.
    pub api_address: Option<String>,
    /// Its zone.
    pub zone: String,
    /// Its share of the work, relative to other members.
    pub weight: u16,
    /// Its release.
    pub version: String,
    /// The protocol version that it uses with the responding node; null if they are not connected.
    /// For the responding node, the newest version that it supports.
    pub wire_version: Option<u16>,
    /// When it started, in Unix time.
    pub started_at_ms: u64,
    /// When its certificate expires. It renews the certificate long before.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "u64"))]
    pub certificate_expires_at_ms: Option<u64>,
    /// Whether it can let nodes join; null except for the responding node.
    pub issues_certificates: Option<bool>,
    /// Whether another machine runs with a copy of its data directory; null except for the
    /// responding node.
    pub copied: Option<bool>,
    /// Why it cannot store; absent while it can.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "String"))]
    #[cfg_attr(test, schemars(extend("enum" = ["full", "read-only", "failing"])))]
    pub disk: Option<String>,
    /// Between it and the responding node; null if they are not connected.
    pub round_trip_ms: Option<f64>,
    /// How far its clock is ahead of the responding node's. For the responding node, how far it is
    /// ahead of the other members.
    pub clock_skew_ms: Option<i64>,
    /// Calls that it owns, approximately.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "u64"))]
    pub calls: Option<u64>,
    /// Events that it gets from its switches, approximately.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "u64"))]
    pub events_per_second: Option<u64>,
    /// Its connections to switches.
    pub switches: Vec<MemberSwitch>,
    /// When it joined, by the clock of the member that admitted it.
    pub enrolled_at_ms: u64,
}

impl Member {
    /// Whether it is up and not draining.
    pub fn is_alive(&self) -> bool {
        self.state == "alive"
    }

    /// Whether it has stopped responding.
    pub fn is_down(&self) -> bool {
        self.state == "down"
    }

    /// Whether it is up, but of a release that needs a direct path to others like it.
    pub fn cannot_fall_back(&self) -> bool {
        !self.is_down() && self.paths.is_none() && self.address.is_some()
    }

    /// Whether it is a full member, not an edge.
    pub fn is_full(&self) -> bool {
        self.role == "full"
    }
}

/// What the registry alone says about a member. Clients read it as a [`Member`].
#[derive(Serialize)]
#[expect(missing_docs, reason = "the fields are those of `Member`")]
pub struct UnheardMember<'a> {
    pub id: String,
    pub name: &'a str,
    pub state: &'a str,
    pub local: bool,
    pub role: &'a str,
    pub enrolled_at_ms: u64,
}

#[cfg(test)]
impl UnheardMember<'_> {
    const FIELDS: [&'static str; 6] = ["id", "name", "state", "local", "role", "enrolled_at_ms"];
}

/// How a member reaches another one that is up, if not directly.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MemberPath {
    /// The other member's ID.
    pub to: String,
    /// Whether a relay carries their traffic, or nothing does.
    #[cfg_attr(test, schemars(extend("enum" = ["relayed", "blocked"])))]
    pub state: String,
    /// The full members that can relay between them. One is enough.
    pub via: Vec<String>,
}

impl MemberPath {
    /// Whether the two have no connection.
    pub fn is_blocked(&self) -> bool {
        self.state == "blocked"
    }
}

/// A member's connection to a switch.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MemberSwitch {
    /// The switch's name.
    pub name: String,
    /// The state of the connection.
    #[cfg_attr(
        test,
        schemars(extend("enum" = ["unreachable", "standby", "attached"]))
    )]
    pub link: String,
    /// Why the member cannot reach the switch.
    pub trouble: Option<String>,
}

impl MemberSwitch {
    /// Whether this member is the one that receives the switch's events.
    pub fn is_attached(&self) -> bool {
        self.link == "attached"
    }
}

/// A member after an action.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ChangedMember {
    /// Its ID.
    pub id: String,
    /// Its new state.
    pub state: String,
    /// What only the former member had. Absent if nothing, null if unknown.
    #[serde(skip_serializing_if = "is_nothing")]
    pub may_be_lost: Option<CopyCounts>,
}

fn is_nothing(counts: &Option<CopyCounts>) -> bool {
    counts.is_some_and(CopyCounts::is_empty)
}

impl ChangedMember {
    /// Like [`read()`], but tells an absent `may_be_lost` from null.
    ///
    /// # Errors
    /// If a field has another type than expected.
    pub fn read(response: &Value) -> Result<Self, Unreadable> {
        let mut member: Self = read(response)?;
        if response.get("may_be_lost").is_none() {
            member.may_be_lost = Some(CopyCounts::default());
        }
        Ok(member)
    }
}

/// A join token.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Token {
    /// Its ID.
    pub id: String,
    /// The role of the nodes that join with it.
    #[cfg_attr(test, schemars(extend("enum" = ["full", "edge"])))]
    pub role: String,
    /// Their zone, if the token sets one.
    pub zone: Option<String>,
    /// How many nodes can still join with it.
    pub uses: u32,
    /// When it expires, in Unix time.
    pub expires_at_ms: u64,
    /// The secret, shown only once, when the token is created.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub token: Option<String>,
    /// With `token`: what its edges will serve.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "ZoneAccounts"))]
    pub accounts: Option<ZoneAccounts>,
    /// With `token`: what to run on the new machine, directly and through this site's NAT.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub commands: Vec<JoinCommands>,
}

/// The command lines for one way to reach the cluster.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct JoinCommands {
    /// Adds a node and a switch.
    pub up: String,
    /// Adds only a node.
    pub node: String,
    /// Where the NAT has to forward this UDP port.
    pub forward_to: Option<SocketAddr>,
}

/// The cluster's certificate authority.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Authority {
    /// The ID of the new authority.
    pub authority: String,
}

/// A site, such as a branch office.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Zone {
    /// Its name.
    pub name: String,
    /// The names of its edges.
    pub edges: Vec<String>,
    /// Its accounts.
    pub accounts: ZoneAccounts,
}

/// The accounts that the zone's edges keep and serve.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ZoneAccounts(pub Vec<ZoneAccount>);

/// An account in a zone.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ZoneAccount {
    /// Its ID.
    pub id: String,
    /// Its name.
    pub name: String,
}

/// The responding node's time.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Clock {
    /// The node deletes by age only while this is `confirmed`.
    pub state: ClockState,
    /// Its machine's clock, in Unix time.
    pub clock_ms: u64,
    /// How far that is ahead of the confirmed time, or has jumped.
    pub ahead_ms: i64,
}

/// Whether a node trusts its time.
#[derive(Clone, Copy, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ClockState {
    /// It does.
    Confirmed,
    /// The clock is not set.
    Unset,
    /// The clock has jumped.
    Jumped,
    /// The full members' clocks disagree.
    Disputed,
    /// Too few full members are up.
    Unwitnessed,
    /// A state that only a later release knows.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Other,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_unknown_loss_differs_from_no_loss() {
        let nothing = CopyCounts::default();
        for may_be_lost in [None, Some(nothing), Some(CopyCounts { cdrs: 3, ..nothing })] {
            let sent = ChangedMember { id: "1".into(), state: "removed".into(), may_be_lost };
            assert_eq!(ChangedMember::read(&json!(sent)).unwrap().may_be_lost, may_be_lost);
        }
    }

    #[test]
    fn an_unheard_member_reads_as_a_member() {
        let sent = json!(UnheardMember {
            id: "1".into(),
            name: "west",
            state: "down",
            local: false,
            role: "edge",
            enrolled_at_ms: 7
        });
        let member = json!(read::<Member>(&sent).unwrap());
        for (name, value) in sent.as_object().unwrap() {
            assert_eq!(member[name], *value, "{name}");
        }
    }
}
