//! Groups an account's phones by their switch, and by the servers that they have been given.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_model::{Account, Device, Fields, Party, User, is_enabled};
use fipple_pbx::accounts::reviews::Named;
use fipple_pbx::catalog::Catalog;
use fipple_pbx::catalog::preference::Preference;
use fipple_pbx::provisioning::servers::{Server, Servers};
use fipple_store::documents::{BROWSER_DEVICE, Documents, PerAccount, TYPE_INDEX, database_of};

use super::facts::Phones;

/// How many accounts are cached, at about 2 KB each. The console keeps asking about all of them.
const ACCOUNTS_CACHED: usize = 10_000;

/// How often provisioned phones fetch their settings.
const REFETCH_MS: u64 = 3_600_000;

pub(super) struct Fleets {
    documents: Documents,
    catalog: Catalog,
    cache: Mutex<Arc<PerAccount<Arc<Fleet>>>>,
}

#[derive(Default)]
struct Fleet {
    account: Fields,
    /// What the groups were made with, by zone.
    offers: BTreeMap<Option<String>, Offer>,
    groups: Vec<Phones>,
}

/// A zone's servers, and the switches behind them.
#[derive(PartialEq)]
struct Offer {
    servers: Servers,
    switches: Vec<String>,
    /// False if a server is a proxy or an unknown address, which may lead to any switch.
    is_direct: bool,
    /// Whether a switch has changed its address, so that earlier registrations prove nothing.
    has_moved: bool,
    /// When the backup joined, while provisioned phones may not have fetched it yet.
    recent_ms: Option<u64>,
}

impl Offer {
    fn of(preference: &Preference, account: &Fields, zone: Option<&str>, now_ms: u64) -> Self {
        let servers = Servers::of(preference, account, zone);
        let both = servers.primary.iter().chain(&servers.backup);
        let named: Option<Vec<_>> = both.map(|it: &Server| it.switch.clone()).collect();
        let named = named.filter(|_| servers.primary.is_some());
        let usual = || preference.for_phones(zone).iter().map(|it| it.name.clone()).collect();
        let recent_ms = servers.backup_since_ms.filter(|since_ms| now_ms < since_ms + REFETCH_MS);
        Self {
            recent_ms,
            has_moved: preference.for_phones(zone).iter().any(|it| it.sip.moved_ms > 0),
            is_direct: named.is_some(),
            switches: named.unwrap_or_else(usual),
            servers,
        }
    }

    fn is_known_to(&self, device: Device<'_>) -> bool {
        let provisioned_ms = device.provisioned_ms();
        let is_pending = provisioned_ms.is_some() && provisioned_ms < self.recent_ms;
        let is_on_both = self.switches.iter().all(|it| device.switches().contains(&it.as_str()));
        is_on_both && !self.has_moved
            || self.is_direct
                && !is_pending
                && !self.servers.is_unknown_to(device.id, device.fields)
    }
}

impl Fleets {
    pub(super) fn new(documents: Documents, catalog: Catalog) -> Self {
        Self { documents, catalog, cache: Mutex::new(Arc::new(PerAccount::new(ACCOUNTS_CACHED))) }
    }

    pub(super) async fn phones(&self, account: &str) -> Result<Vec<Phones>, Error> {
        let (preference, cache) = (self.catalog.preference(account), self.cache.locked().clone());
        let mut fleet =
            cache.get(&self.documents, account, self.read(account, &preference)).await?;
        let now_ms = self.documents.now_ms().unwrap_or_default();
        let today =
            |zone: &Option<String>| Offer::of(&preference, &fleet.account, zone.as_deref(), now_ms);
        if fleet.offers.iter().any(|(zone, offer)| *offer != today(zone)) {
            // The switches have changed, which the cache cannot see.
            *self.cache.locked() = Arc::new(PerAccount::new(ACCOUNTS_CACHED));
            fleet = self.read(account, &preference).await?;
        }
        Ok(fleet.groups.clone())
    }

    async fn read(&self, id: &str, preference: &Preference) -> Result<Arc<Fleet>, Error> {
        let database = database_of(id);
        let account = self.documents.get(&database, id).await?.map(|entry| entry.fields());
        let Some(account) = account.filter(is_enabled) else { return Ok(Arc::default()) };
        let users = self.documents.find_all(&database, TYPE_INDEX, "user").await?;
        let users: BTreeMap<_, _> = users.iter().map(|it| (it.document.as_str(), it)).collect();
        let now_ms = self.documents.now_ms().unwrap_or_default();
        let (mut offers, mut groups) = (BTreeMap::new(), BTreeMap::new());
        for entry in self.documents.find_all(&database, TYPE_INDEX, "device").await? {
            let (id, fields) = (&entry.document, entry.fields());
            let device = Device::new(id, &fields);
            let [owner, user] =
                [device.owner_id(), device.user_id()].map(|id| Some(users.get(id?)?.fields()));
            let party = Party::of(&fields, user.as_ref(), &account);
            let login =
                device.login().filter(|_| party.is_enabled() && !id.starts_with(BROWSER_DEVICE));
            let Some(login) = login else { continue };
            let zone = device.zone(owner.as_ref().map(|owner| User::new("", owner)));
            let offer = offers.entry(zone.map(str::to_owned));
            let offer = offer.or_insert_with(|| Offer::of(preference, &account, zone, now_ms));
            let last =
                device.switches().into_iter().find(|it| self.catalog.now().get(it).is_some());
            let last = last.map(str::to_owned);
            let Some(switch) = last.or_else(|| offer.switches.first().cloned()) else { continue };
            let gateway = party.emergency_gateway().map(str::to_owned);
            let is_given = offer.is_known_to(device);
            let key = (switch, offer.switches.clone(), is_given, gateway);
            let names: &mut Named = groups.entry(key).or_default();
            names.add(|| if device.name().is_empty() { login } else { device.name() }.to_owned());
        }
        let name = Account::new(id, &account).name().to_owned();
        let group = |((switch, offered, is_given, gateway), names)| Phones {
            account: name.clone(),
            names,
            switch,
            offered,
            is_given,
            gateway,
            fallbacks: Vec::new(),
        };
        Ok(Arc::new(Fleet { groups: groups.into_iter().map(group).collect(), account, offers }))
    }
}
