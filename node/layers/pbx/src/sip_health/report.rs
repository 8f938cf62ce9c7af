//! What the attached node has found on its switch, and how it is stored there.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use fipple_base::hex::{from_hex, to_hex};
use fipple_protocol::{Inert, NodeId, inert};
use serde::{Deserialize, Serialize};

use crate::directory::LoginSettings;
use crate::tie_lines::Faults;

/// The realm in the switch's hash. The key is the node's ID, so a report stops counting when
/// another node attaches.
const REALM: &str = "fipple_health";

/// The state of SIP on one switch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    /// Whether `fipple up` runs the switch.
    pub is_managed: bool,
    /// The SIP profiles that should be running, and are not.
    pub profiles_down: Vec<String>,
    /// Whether that is because mod_sofia is not loaded.
    pub is_sofia_missing: bool,
    pub(crate) unreachable_phones: usize,
    /// The FreeSWITCH version, if it has known security faults.
    pub insecure_version: Option<String>,
    pub stale_address: Option<StaleAddress>,
    pub(crate) logins: LoginSettings,
    #[serde(skip_serializing_if = "Faults::is_empty")]
    pub tie_faults: Faults,
    /// The switches at its site whose port for phones does not answer the attached node.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub silent_backups: BTreeSet<String>,
}

/// The switch gives carriers a public address that it no longer has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StaleAddress {
    pub advertised: Ipv4Addr,
    pub actual: Ipv4Addr,
}

impl Report {
    /// Whether the profile for phones is running.
    pub fn serves_phones(&self) -> bool {
        !self.profiles_down.iter().any(|name| name == "internal")
    }

    /// Whether the profiles for phones and for trunks are both running.
    pub fn serves_calls(&self) -> bool {
        self.serves_phones() && !self.profiles_down.iter().any(|name| name == "external")
    }

    /// The value is in hex, because the switch interprets quotes, slashes and backslashes.
    pub(super) fn store_command(&self, node: NodeId) -> Inert {
        let json = serde_json::to_vec(self).unwrap_or_default();
        inert!("hash insert/{}/{}/{}", REALM, node, to_hex(&json))
    }

    pub(super) fn read_command(node: NodeId) -> Inert {
        inert!("hash select/{}/{}", REALM, node)
    }

    pub(super) fn parse(reply: &str) -> Option<Self> {
        serde_json::from_slice(&from_hex(reply.trim())?).ok()
    }
}
