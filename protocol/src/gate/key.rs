//! The gate's key in the switch's hash, and the commands about it.

use super::{Holder, Tenure};
use crate::{Inert, inert};

/// The realm of fipple's keys in the switch's hash.
const REALM: &str = "fipple";

/// The gate of one run of a switch.
#[derive(Clone, Debug)]
pub struct GateKey {
    key: String,
}

impl GateKey {
    /// The key for the run of the switch that has this `Core-UUID`; none if that is no name.
    pub fn new(core_uuid: &str) -> Option<Self> {
        // A slash would be taken for the end of the key.
        let is_name = core_uuid.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-');
        (is_name && !core_uuid.is_empty()).then(|| Self { key: format!("gate.{core_uuid}") })
    }

    /// The API command that reads the gate.
    pub fn read(&self) -> Inert {
        inert!("hash select/{}/{}", REALM, self.key)
    }

    /// Who holds the gate, by what the switch answered to [`GateKey::read`].
    pub fn holder(reply: &str) -> Holder {
        let value = reply.trim();
        match value.parse() {
            Ok(tenure) => Holder::Node(tenure),
            // What an empty result of the API looks like.
            Err(_) if value.is_empty() || value.starts_with("-ERR") => Holder::Nobody,
            Err(_) => Holder::Stranger,
        }
    }

    /// The API command that takes the gate, if it is free.
    pub fn take(&self, tenure: Tenure) -> Inert {
        inert!("hash insert_ifempty/{}/{}/{}", REALM, self.key, tenure)
    }

    /// The API command that frees the gate, if it names this very tenure.
    pub fn free(&self, tenure: Tenure) -> Inert {
        inert!("hash delete_ifmatch/{}/{}/{}", REALM, self.key, tenure)
    }

    /// Whether [`GateKey::take`] or [`GateKey::free`] did what it says.
    pub fn is_done(reply: &str) -> bool {
        reply.starts_with("+OK")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NodeId;

    #[test]
    fn a_gate_is_read_as_the_switch_writes_it() {
        let tenure = Tenure { node: NodeId::from_bytes([1; 16]), number: 7 };
        let key = GateKey::new("c4db52f0-7fa7-4b0c-b3ef-a1571ec6abd8").unwrap();
        assert_eq!(key.read(), "hash select/fipple/gate.c4db52f0-7fa7-4b0c-b3ef-a1571ec6abd8");
        let end = format!("fipple/gate.c4db52f0-7fa7-4b0c-b3ef-a1571ec6abd8/{tenure}");
        assert_eq!(key.take(tenure), format!("hash insert_ifempty/{end}"));
        assert_eq!(key.free(tenure), format!("hash delete_ifmatch/{end}"));
        for (reply, holder) in [
            ("", Holder::Nobody),
            ("-ERR no reply\n", Holder::Nobody),
            (&*format!("{tenure}\n"), Holder::Node(tenure)),
            (&*tenure.node.to_string(), Holder::Stranger),
            ("somebody", Holder::Stranger),
        ] {
            assert_eq!(GateKey::holder(reply), holder, "{reply:?}");
        }
        assert!(GateKey::is_done("+OK\n") && !GateKey::is_done("-ERR key already exists\n"));
        for no_name in ["", "a/b", "a b", "_undef_"] {
            assert!(GateKey::new(no_name).is_none(), "{no_name}");
        }
    }
}
