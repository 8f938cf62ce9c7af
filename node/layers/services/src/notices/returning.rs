//! Advice about a member that seems to be down, but may be back: reinstalled or renumbered.

use std::net::SocketAddr;

use fipple_base::message;
use fipple_base::message::Message;
use fipple_cluster::Members;
use fipple_pbx::catalog::{Listed, Switches};
use fipple_protocol::NodeId;

use super::{Notice, Notices};

/// How the machine with the switch `new` gets the name, role and settings of `old`.
pub fn how_to_replace(old: &str, new: &str) -> Message {
    message!(
        "To give {0} the old machine's name, role and settings, run `fipple members remove {1}` on \
         a full member, and then `fipple switch remove {2} && fipple up --name {3}` on the new \
         machine.",
        new,
        old,
        new,
        old
    )
}

impl Notices {
    /// Improves the remedy in the notice about a member that does not answer.
    pub(super) fn advise(&self, notice: Notice, silent: NodeId, members: &Members) -> Notice {
        let switches = self.catalog.now();
        let old = switches.iter().find(|switch| switch.machines().any(|it| it == silent));
        if let Some(old) = old
            && let Some(new) = successor(old, &switches, members)
        {
            let how = how_to_replace(&old.name, &new.name);
            return notice.with_remedy(|_| {
                message!("A new machine, {0}, has joined at its address. {1}", new.name, how)
            });
        }
        // An edge dials this node.
        let theirs = members.all.get(&silent).filter(|_| self.cluster.is_full(silent));
        let port = theirs.and_then(|it| it.address.as_ref()?.rsplit(':').next()?.parse().ok());
        let port: u16 = port.unwrap_or(self.cluster.address().port());
        let notice = notice.with_remedy(|usual| {
            message!("{0} If it is running, allow UDP port {1} between the machines.", usual, port)
        });
        let Some(seed) = self.seed_for(silent, &switches, members) else { return notice };
        let verb = if old.is_some() { "up" } else { "node" };
        notice.with_remedy(|usual| {
            message!(
                "{0} If the machines have new addresses, start it with `fipple {1} --seed {2}`.",
                usual,
                verb,
                seed
            )
        })
    }

    /// This node's address, for a full member at its site. Others may have to come through a NAT.
    fn seed_for(&self, other: NodeId, switches: &Switches, members: &Members) -> Option<String> {
        let (own, listen) = (members.all.get(&self.cluster.local())?, self.cluster.address());
        let of_switch = switches.managed_by(other).map(|it| &it.zone);
        let zone = of_switch.or(members.all.get(&other).map(|it| &it.zone));
        if !self.cluster.is_full(other) || zone.is_some_and(|zone| *zone != own.zone) {
            return None;
        }
        // A node learns its address from its peers, so the switch's is more recent.
        let switch = switches.managed_by(own.id).filter(|it| it.pair.is_none());
        let sip = switch.and_then(|it| it.sip.phones).filter(|_| listen.ip().is_unspecified());
        let seed = sip.map(|sip| SocketAddr::new(sip.ip(), listen.port()).to_string());
        seed.or_else(|| own.address.clone())
    }
}

/// The living switch that has joined later at the same address. Sites can share a private one.
fn successor<'a>(old: &Listed, switches: &'a Switches, members: &Members) -> Option<&'a Listed> {
    let address = old.sip.phones.filter(|it| !it.ip().is_loopback() && old.pair.is_none())?;
    switches.iter().find(|new| {
        (&new.zone, new.sip.phones, new.sip.public) == (&old.zone, Some(address), old.sip.public)
            && new.edge.is_some() == old.edge.is_some()
            && new.since_ms > old.since_ms
            && new.home().is_some_and(|home| members.is_alive(home))
    })
}
