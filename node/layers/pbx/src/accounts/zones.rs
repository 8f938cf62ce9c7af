//! Puts accounts in a zone and takes them out, without leaving a branch unable to place calls.

use std::collections::BTreeSet;

use fipple_base::message::Coded;
use fipple_base::{Error, message};
use fipple_model::{Account, Device, Document, Trunk};
pub use fipple_rest::administration::ZoneChange;
use fipple_rest::operator::ZoneAccount;
use fipple_store::documents::{BROWSER_DEVICE, TYPE_INDEX, database_of};

use super::reviews::Named;
use super::rights::Standing;
use super::types::ACCOUNT;
use super::{Accounts, Below, Query, Rejection, UserLogin};
use crate::catalog::Switches;

impl Accounts {
    fn ids_in(&self, zone: &str) -> BTreeSet<String> {
        self.documents().accounts_by_zone().remove(zone).unwrap_or_default()
    }

    /// The accounts in a zone, without deleted ones.
    pub async fn in_zone(&self, zone: &str) -> Vec<ZoneAccount> {
        let mut all = Vec::new();
        for id in self.ids_in(zone) {
            if !matches!(self.account(&id).await, Ok(None)) {
                all.push(ZoneAccount { name: self.name_or_id(&id).await, id });
            }
        }
        all
    }

    /// An account's name; its ID if this node does not have it.
    pub async fn name_or_id(&self, id: &str) -> String {
        let entry = self.account(id).await.ok().flatten();
        entry.map_or_else(
            || id.to_owned(),
            |entry| Account::new(id, &entry.fields()).name().to_owned(),
        )
    }

    /// The only account that this node has, if there is exactly one.
    pub async fn only_account(&self) -> Option<String> {
        let page = self.accounts(Below::Everything, &Query::first(1)).await;
        let page = page.ok().filter(|page| page.next_start_key.is_none())?;
        Some(Document::of(page.entries.first()?).id().to_owned())
    }

    /// The parent accounts whose trunks and rates an account's outbound calls use.
    pub async fn suppliers(&self, account: &str) -> Result<Vec<String>, Error> {
        let Some(entry) = self.account(account).await? else { return Ok(Vec::new()) };
        let (mut parents, mut suppliers) = (Standing::of(&entry).pvt_tree, Vec::new());
        loop {
            let database = database_of(suppliers.last().map_or(account, String::as_str));
            let trunks = self.documents().find_all(&database, TYPE_INDEX, "resource").await?;
            if trunks.iter().any(|trunk| Trunk::new("", &trunk.fields()).takes_calls()) {
                return Ok(suppliers);
            }
            let Some(parent) = parents.pop() else { return Ok(Vec::new()) };
            suppliers.push(parent);
        }
    }

    /// Checks the whole change before it writes any of it.
    pub async fn change_zone(
        &self,
        zone: &str,
        change: &ZoneChange,
        switches: &Switches,
    ) -> Result<(), Coded<Error>> {
        let before = self.ids_in(zone);
        let (added, removed) =
            (self.ids_of(&change.add).await?, self.ids_of(&change.remove).await?);
        let mut after = &(&before | &added) - &removed;
        for account in after.clone() {
            for parent in self.suppliers(&account).await? {
                let (name, supplier) =
                    (self.name_or_id(&account).await, self.name_or_id(&parent).await);
                if removed.contains(&parent) {
                    return Err(message!(
                        "account {0} places its calls through {1}: remove both, or give \
                         {2} its own trunk first",
                        name,
                        supplier,
                        name
                    )
                    .map(Error::Usage));
                }
                if !added.contains(&account) || after.contains(&parent) {
                    continue;
                }
                if !self.descendants(&parent).await?.is_subset(&after) {
                    return Err(message!(
                        "account {0} places its calls through {1}, and anyone with \
                         access to an edge that keeps {2} can manage all of its customers. \
                         Give {3} its own trunk, or name {4} too if you trust the site",
                        name,
                        supplier,
                        supplier,
                        name,
                        supplier
                    )
                    .map(Error::Usage));
                }
                after.insert(parent);
            }
        }
        for account in before.difference(&after).filter(|_| !change.force) {
            self.check_no_phones(account, zone, switches).await?;
        }
        for account in before.symmetric_difference(&after) {
            let is_needed = after.contains(account);
            self.documents().set_needed(&database_of(account), zone, is_needed).await?;
        }
        Ok(())
    }

    async fn ids_of(&self, names: &[String]) -> Result<BTreeSet<String>, Error> {
        let mut ids = BTreeSet::new();
        for name in names {
            let login = UserLogin { account_name: Some(name.clone()), ..UserLogin::default() };
            // An ID comes first: a customer could choose another account's ID as their name.
            let id = match self.account(name).await {
                Ok(Some(_)) => Some(name.clone()),
                _ => self.accounts_named(&login).await?.into_iter().next(),
            };
            ids.insert(id.ok_or_else(|| Rejection::Unknown(format!("{ACCOUNT} {name:?}")))?);
        }
        Ok(ids)
    }

    /// Refuses to remove the last switch of a branch that has phones.
    pub async fn check_spare(&self, switch: &str, switches: &Switches) -> Result<(), Coded<Error>> {
        let Some(own) = switches.get(switch).filter(|it| it.edge.is_some()) else { return Ok(()) };
        if switches.iter().filter(|it| it.zone == own.zone).count() == 1 {
            for account in self.ids_in(&own.zone) {
                self.check_no_phones(&account, &own.zone, switches).await?;
            }
        }
        Ok(())
    }

    async fn check_no_phones(
        &self,
        account: &str,
        zone: &str,
        switches: &Switches,
    ) -> Result<(), Coded<Error>> {
        let mut phones = Named::default();
        for device in self.documents().find_all(&database_of(account), TYPE_INDEX, "device").await?
        {
            let fields = device.fields();
            let device = Device::new(&device.document, &fields);
            let switch = device.last_switch().and_then(|name| switches.get(name));
            if switch.is_some_and(|switch| switch.edge.is_some() && switch.zone == zone)
                && !device.id.starts_with(BROWSER_DEVICE)
            {
                phones.add(|| device.name().to_owned());
            }
        }
        if phones.count == 0 {
            return Ok(());
        }
        let name = self.name_or_id(account).await;
        Err(message!(
            "account {0} has phones in zone {1}, which would lose all service, including \
             emergency calls: {2}. Move or delete them first, or run this on a full member: \
             fipple zones remove {3} {4} --force",
            name,
            zone,
            phones.message(),
            zone,
            account
        )
        .map(Error::Usage))
    }
}
