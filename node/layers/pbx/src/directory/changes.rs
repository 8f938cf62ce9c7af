//! The updates that a switch needs when a document changes: which phones to look up again, and
//! which to log out.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use fipple_base::Error;
use fipple_model::Device;
use fipple_protocol::{Inert, inert};
use fipple_store::documents::{ACCOUNT_DATABASE, TYPE_INDEX, database_of};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use super::Directory;
use super::phone::{is_name, registered_name};
use crate::phone_profiles;

/// When a phone is looked up again a second time. An answer that was on its way during the change
/// reaches the switch's cache later, at most after the timeout of two seconds in
/// `xml_curl.conf.xml`.
const FLUSH_AGAIN_AFTER: Duration = Duration::from_secs(3);

/// Above this, the switch forgets all phones instead of one after the other. They are looked up
/// again as they register, which takes a millisecond each.
const FLUSHED_SINGLY: usize = 100;

/// Forgets all phones.
pub(super) const FLUSH_ALL: &str = "xml_flush_cache";

/// Follows the documents for one attached switch.
pub(crate) struct Follower {
    switch: String,
    /// Up to which change the switch has been told; none at the start.
    count: Option<u64>,
    changed: watch::Receiver<u64>,
    /// What to repeat, and when.
    again: VecDeque<(Instant, Vec<Inert>)>,
}

impl Follower {
    /// Has the switch look up all phones again, although no document has changed.
    pub(super) fn flush_all(&mut self) {
        let flush = |after| (Instant::now() + after, vec![FLUSH_ALL.into()]);
        self.again = [Duration::ZERO, FLUSH_AGAIN_AFTER].map(flush).into();
    }

    /// The flushes that are planned. They stay so.
    pub(super) fn planned_flushes(&self) -> Vec<Inert> {
        let mut planned = Vec::new();
        for (_, commands) in &self.again {
            planned.extend_from_slice(commands);
        }
        planned
    }
}

/// What the attached node has to do.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Stale {
    /// API commands for the switch, to be run in this order.
    pub(crate) commands: Vec<Inert>,
    /// Phones may have been disabled that this node does not know of. Run the commands of
    /// [`Directory::logouts`] for all registrations of the switch too.
    pub(crate) check_registrations: bool,
    /// The accounts whose phones have changed.
    pub(crate) accounts: BTreeSet<String>,
}

impl Stale {
    pub(super) fn everything() -> Self {
        Self { commands: vec![FLUSH_ALL.into()], check_registrations: true, ..Self::default() }
    }
}

impl Directory {
    /// Begins to follow the documents, when the node attaches to a switch.
    pub(crate) fn follow(&self, switch: &str) -> Follower {
        let changed = self.documents.changed();
        Follower { switch: switch.to_owned(), count: None, changed, again: VecDeque::new() }
    }

    /// Waits until the switch needs an update. Returns at once the first time: something may have
    /// changed while no node was attached. If this is cancelled, nothing is lost.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment. Wait a second and call it again.
    pub(crate) async fn next(&self, follower: &mut Follower) -> Result<Stale, Error> {
        loop {
            let stale = self.unreported(follower).await?;
            if !stale.commands.is_empty() {
                return Ok(stale);
            }
            let due = follower.again.front().map(|(due, _)| *due);
            tokio::select! {
                biased;
                () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                    let commands = follower.again.pop_front().map(|(_, commands)| commands);
                    return Ok(Stale { commands: commands.unwrap_or_default(), ..Stale::default() });
                }
                changed = follower.changed.changed() => {
                    if changed.is_err() {
                        // The node stops.
                        std::future::pending::<()>().await;
                    }
                }
            }
        }
    }

    /// The update that the switch needs at this moment; without commands if it needs none.
    pub(super) async fn unreported(&self, follower: &mut Follower) -> Result<Stale, Error> {
        follower.changed.borrow_and_update();
        let (count, places) = self.documents.changed_since(follower.count);
        let stale = match places {
            None => Stale::everything(),
            Some(places) => self.after(&follower.switch, places).await?,
        };
        follower.count = Some(count);
        if !stale.commands.is_empty() {
            let flushes = stale.commands.iter().filter(|line| line.starts_with(FLUSH_ALL));
            let due = Instant::now() + FLUSH_AGAIN_AFTER;
            follower.again.push_back((due, flushes.cloned().collect()));
        }
        Ok(stale)
    }

    /// The commands that have a switch look up all of an account's phones again.
    pub(super) async fn flushes(&self, switch: &str, account: &str) -> Result<Vec<Inert>, Error> {
        let mut places = Vec::new();
        for device in self.devices_of(account, None).await? {
            places.push((database_of(account), device));
        }
        let mut commands = self.after(switch, places).await?.commands;
        commands.retain(|line| line.starts_with(FLUSH_ALL));
        Ok(commands)
    }

    /// The commands that log out those of a switch's registrations whose phone may not register any
    /// more. The names are those under which the switch keeps them, such as the `from-user` of a
    /// `sofia::register` event. Those of other phones than fipple's are left alone.
    pub(crate) async fn logouts(
        &self,
        switch: &str,
        registered: impl Iterator<Item = &str>,
    ) -> Result<Vec<Inert>, Error> {
        let mut commands = Vec::new();
        for name in registered {
            if let Some((account, device)) = super::device_of_registration(name)
                && (self.routes.catalog.has_withdrawn(switch, account)
                    || !self.may_register(account, device).await?)
            {
                commands.extend(log_out(account, device));
            }
        }
        Ok(commands)
    }

    pub async fn may_register(&self, account: &str, device: &str) -> Result<bool, Error> {
        match self.find(account, device).await {
            // Another node knows.
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => Ok(true),
            Ok(None) => Ok(!self.knows(account).await?),
            Ok(Some(mut found)) => {
                self.lift_suspension_for_callback(&mut found).await;
                Ok(found.login().is_some() && found.phone().is_enabled())
            }
            Err(error) => Err(error),
        }
    }

    async fn after(&self, switch: &str, places: Vec<(String, String)>) -> Result<Stale, Error> {
        let (mut logins, mut logouts, mut is_all) = (BTreeSet::new(), Vec::new(), false);
        let mut accounts = BTreeSet::new();
        // An import changes many users at once, and each account's devices are read only once.
        let mut owned = BTreeMap::new();
        for (database, document) in places.into_iter().collect::<BTreeSet<_>>() {
            let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) else { continue };
            // The commands would reveal the account's usernames.
            if !self.may_serve(switch, account) {
                continue;
            }
            // The switch may still know what was there before.
            let kinds = self.documents.latest_texts(&database, &document, &[TYPE_INDEX]).await?;
            let devices = if kinds.contains("device") {
                vec![document]
            } else if kinds.contains("user") {
                if !owned.contains_key(account) {
                    owned.insert(account.to_owned(), self.devices_by_user(account).await?);
                }
                owned.get_mut(account).and_then(|all| all.remove(&document)).unwrap_or_default()
            } else if kinds.contains("account") {
                // A new realm can make the logins of another one ambiguous.
                is_all = true;
                self.devices_of(account, None).await?
            } else if (kinds.contains("callflow") || kinds.contains("resource"))
                && self.affects_emergency_numbers(account, &document).await?
            {
                self.devices_of(account, None).await?
            } else {
                continue;
            };
            accounts.insert(account.to_owned());
            let realms = self.documents.latest_texts(&database, account, &["realm"]).await?;
            for device in devices {
                let names =
                    self.documents.latest_texts(&database, &device, &["sip", "username"]).await?;
                let with_realms = |name: &String| {
                    let name = name.clone();
                    realms.iter().map(move |realm| (name.clone(), realm.clone()))
                };
                logins.extend(names.iter().flat_map(with_realms));
                #[cfg(feature = "server")]
                for name in super::browsers::logins_of(&device, self.now_s()) {
                    logins.extend(with_realms(&name));
                }
                // Without a login there was never a registration.
                if !names.is_empty() && !self.may_register(account, &device).await? {
                    logouts.extend(log_out(account, &device));
                }
            }
        }
        let mut commands: Vec<Inert> = match is_all || logins.len() > FLUSHED_SINGLY {
            true => vec![FLUSH_ALL.into()],
            false => logins
                .into_iter()
                .filter(|(name, realm)| is_name(name) && is_name(realm))
                .map(|(name, realm)| inert!("{} id {} {}", FLUSH_ALL, name, realm))
                .collect(),
        };
        commands.extend(logouts);
        Ok(Stale { commands, check_registrations: false, accounts })
    }

    /// The devices of a user, or all of the account.
    pub async fn devices_of(
        &self,
        account: &str,
        owner: Option<&str>,
    ) -> Result<Vec<String>, Error> {
        let mut all = self.devices_by_user(account).await?;
        let mut devices = match owner {
            Some(owner) => all.remove(owner).unwrap_or_default(),
            None => all.into_values().flatten().collect(),
        };
        devices.sort_unstable();
        Ok(devices)
    }

    /// Devices without a user are under the empty ID.
    pub async fn devices_by_user(
        &self,
        account: &str,
    ) -> Result<BTreeMap<String, Vec<String>>, Error> {
        let database = database_of(account);
        let (mut devices, mut after) = (BTreeMap::<_, Vec<_>>::new(), None);
        loop {
            let page =
                self.documents.find_entries(&database, TYPE_INDEX, "device", after, 100).await?;
            let Some(last) = page.last() else { return Ok(devices) };
            after = Some(last.document.clone());
            for device in page {
                let user =
                    Device::new("", &device.fields()).user_id().unwrap_or_default().to_owned();
                devices.entry(user).or_default().push(device.document.clone());
            }
        }
    }
}

/// Tells a phone to read its configuration again, if it can have registered.
pub fn read_configuration(account: &str, device: &str) -> Vec<Inert> {
    in_each_profile("check_sync", account, device)
}

/// Removes the registrations of a device, if it can have any.
pub fn log_out(account: &str, device: &str) -> Vec<Inert> {
    in_each_profile("flush_inbound_reg", account, device)
}

/// The switch itself fills in its domain.
fn in_each_profile(action: &str, account: &str, device: &str) -> Vec<Inert> {
    let Some(name) = registered_name(account, device) else { return Vec::new() };
    phone_profiles::ALL
        .map(|profile| inert!("expand sofia profile {} {} {}@${{domain}}", profile, action, name))
        .into()
}
