//! What puts the cluster's documents at risk, or slows them down.

use fipple_base::Error;
use fipple_crdt::LongHistory;

use super::Notices;
use super::warnings::Warning;

impl Notices {
    pub(super) async fn about_documents(&self) -> Result<Vec<Warning>, Error> {
        let (members, own) = (self.cluster.members().borrow().clone(), self.cluster.local());
        let mut warnings = Vec::new();
        for (history, member) in self.documents.delayed_histories(&self.cluster) {
            let LongHistory { database, document, size_bytes, .. } = history;
            let name = members.all.get(&member).map_or(member.to_string(), |it| it.name.clone());
            let message = format!(
                "{document} in {database} has {} KB of history, which cannot be compacted until \
                 {name} has all of it: start or remove that member, or write the document less \
                 often",
                size_bytes / 1024
            );
            warnings.push(Warning::new("long_history", message.into()));
        }
        let mut others = members.all.keys().filter(|it| **it != own && members.is_alive(**it));
        if others.any(|other| self.cluster.is_full(*other))
            && self.documents.has_lone_key(&self.cluster, own).await?
        {
            let message = "no other running member has all keys for secrets, so passwords and PINs \
                           would be lost with this node's disk: run `fipple backup`, and check \
                           that the other full members can write to their disks";
            warnings.push(Warning::new("lone_key", message.into()));
        }
        Ok(warnings)
    }
}
