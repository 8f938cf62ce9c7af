//! What attached nodes have found out about switches. Each keeps that in its own document.

use std::collections::BTreeMap;
use std::net::Ipv6Addr;

use fipple_base::Error;
use fipple_cluster::{Registry, Role};
use fipple_protocol::NodeId;
use fipple_store::documents::{CLUSTER_DATABASE, Documents, document_of};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{Catalog, Listed, Sip, Switches};

/// The field of a member's document.
const FIELD: &str = "observed_switches";

/// How many relays a switch names. A caller needs one that it can reach too.
pub(crate) const RELAYS_MAX: usize = 4;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Observed {
    /// Of several members' observations, the one with the highest number counts.
    pub(crate) serial: u32,
    /// Counts where no setting has the addresses.
    pub(crate) sip: Sip,
    /// Its public key for tie lines, in hex; none if its scripts are too old for them.
    pub(crate) tie_key: Option<String>,
    /// A managed switch's certificate for encrypted tie lines, as PEM.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tie_certificate: Option<String>,
    /// Where a managed switch takes tie lines from those without IPv4. Writes are patches, so only
    /// a null removes it.
    pub(crate) ipv6: Option<Ipv6Addr>,
    /// Switches that have had a tie line to it, and can pass on the calls of others.
    pub relays: Vec<String>,
}

/// By switch.
pub(super) type Observations = BTreeMap<String, Observed>;

pub(super) async fn read(documents: &Documents, member: NodeId) -> Result<Observations, Error> {
    let entry = documents.get(CLUSTER_DATABASE, &document_of(member)).await?;
    let field = entry.and_then(|entry| entry.fields().remove(FIELD)).unwrap_or_default();
    Ok(serde_json::from_value(field).unwrap_or_default())
}

/// An edge is believed only about the switches that it can control.
fn is_believed(member: NodeId, switch: &Listed, registry: &Registry) -> bool {
    registry.member(member).is_some_and(|it| {
        it.role == Role::Full
            || switch.edge == Some(member)
            || it.zone.as_ref() == Some(&switch.zone)
                && (switch.edge.is_some() || switch.origin == super::Origin::Configured)
    })
}

impl Switches {
    pub(super) fn add_observations(
        &mut self,
        by_member: &BTreeMap<NodeId, Observations>,
        registry: &Registry,
    ) {
        for (name, switch) in &mut self.by_name {
            let all = by_member.iter().filter_map(|(member, all)| {
                all.get(name).filter(|_| is_believed(*member, switch, registry))
            });
            let Some(mut latest) = all.max_by_key(|it| it.serial).cloned() else { continue };
            latest.relays.truncate(RELAYS_MAX);
            let sip = &mut switch.sip;
            if sip.trunks.is_none() || sip.trunks == latest.sip.trunks {
                sip.trunks = latest.sip.trunks;
                sip.phones = sip.phones.or(latest.sip.phones);
                sip.public = sip.public.or(latest.sip.public);
            }
            self.observed.insert(name.clone(), latest);
        }
    }

    /// None for a switch without tie lines.
    pub(crate) fn tie_key(&self, switch: &str) -> Option<&str> {
        self.observed.get(switch)?.tie_key.as_deref()
    }
}

impl Catalog {
    /// Tells the cluster what this node has found on a switch, unless that is known.
    pub(crate) async fn observe(&self, switch: &str, mut found: Observed) -> Result<(), Error> {
        let known = self.now().observed.get(switch).cloned().unwrap_or_default();
        found.serial = known.serial;
        if found == known {
            return Ok(());
        }
        found.serial = known.serial.saturating_add(1);
        self.documents.set_own_field(FIELD, json!({ switch: found })).await
    }
}
