//! The configuration of a switch.

use std::fmt;

use serde::Deserialize;

use super::{Fallback, Fence};

/// The password that FreeSWITCH ships with in `event_socket.conf.xml`.
pub const SHIPPED_PASSWORD: &str = "ClueCon";

/// A FreeSWITCH that this node may attach to.
#[derive(Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SwitchConfig {
    /// The switch's name, the same on all nodes.
    pub name: String,
    /// The switch's zone. Nodes in the same zone control its calls as long as one is alive.
    #[serde(default)]
    pub zone: String,
    /// The address of its Event Socket, `host:port`.
    pub address: String,
    /// The password of its Event Socket.
    pub password: String,
    /// Where the switch sends calls that no node controls.
    #[serde(default)]
    pub fallback: Fallback,
    /// The fence that the switch must have. If not set, fipple uses the best one that it offers.
    #[serde(default)]
    pub fence: Option<Fence>,
}

#[cfg(test)]
impl SwitchConfig {
    /// A switch for tests that only need its address and password.
    pub(crate) fn example(address: &str, password: &str) -> Self {
        Self {
            name: "pbx".into(),
            zone: "west".into(),
            address: address.into(),
            password: password.into(),
            fallback: Fallback::default(),
            fence: None,
        }
    }
}

/// Leaves out the password, because debug output ends up in logs.
impl fmt::Debug for SwitchConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SwitchConfig")
            .field("name", &self.name)
            .field("zone", &self.zone)
            .field("address", &self.address)
            .field("fallback", &self.fallback)
            .field("fence", &self.fence)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_key_is_refused_and_the_password_is_not_printed() {
        let text = "name = \"pbx1\"\naddress = \"10.0.0.1:8021\"\npassword = \"ClueCon\"\n";
        let switch: SwitchConfig = toml::from_str(text).unwrap();
        assert_eq!((switch.password.as_str(), switch.zone.as_str()), ("ClueCon", ""));
        assert!(!format!("{switch:?}").contains("ClueCon"));
        assert_eq!(switch.fence, None);
        let strict: SwitchConfig = toml::from_str(&format!("{text}fence = \"strict\"\n")).unwrap();
        assert_eq!(strict.fence, Some(Fence::Strict));
        let error =
            toml::from_str::<SwitchConfig>(&format!("{text}pasword = \"x\"\n")).unwrap_err();
        assert!(error.to_string().contains("pasword"), "{error}");
    }
}
