//! Tells FreeSWITCH who may register, and which variables the calls of a phone carry.
//!
//! mod_xml_curl sends each question to a node as a form: see `request`. The answer comes from the
//! documents of the account that has the phone's realm. It contains a hash, never the password. The
//! switch keeps it until the attached node tells it that something has changed: see `changes`. For
//! the time when no node answers, the switch has a copy in a file: see `offline`.

mod absences;
mod admission;
mod answer;
mod book;
mod browsers;
mod changes;
mod copies;
mod emergency;
mod guessing;
mod locations;
mod offline;
mod phone;
pub(crate) mod places;
mod realms;
mod request;
mod routes;
mod service;
pub mod shared_logins;
#[cfg(test)]
mod tests;
mod tickets;

use std::sync::Arc;

pub(crate) use absences::Absences;
pub use absences::{
    REFUSED_PHONES, notes_command, read_notes, read_unknown_logins, unknown_logins_command,
};
pub use answer::NOT_FOUND;
use answer::{User, document, domain};
use book::Book;
pub use changes::{log_out, read_configuration};
use fipple_base::Error;
use fipple_base::boxed;
use fipple_model::{Account, Device};
pub use fipple_rest::console::BrowserLogin;
use fipple_store::documents::{Documents, database_of};
use guessing::Guard;
pub(crate) use guessing::{LoginSettings, Suspects};
pub(crate) use locations::Locations;
use phone::{Phone, is_name, name_of_device};
pub use phone::{device_of_registration, registered_name};
pub use request::FETCH_MAX_BYTES;
use request::Request;
pub(crate) use routes::Route;
pub use routes::Routes;
use serde_json::{Map, Value};
use tokio::sync::{Mutex, watch};

/// The phones of all accounts that this node keeps. Cloning is cheap: clones share what they know.
#[derive(Clone)]
pub struct Directory {
    documents: Documents,
    routes: Routes,
    book: Arc<Mutex<Book>>,
    seen: Arc<std::sync::Mutex<service::Seen>>,
    /// Changes when the first phone of an account registers with a switch.
    newly_seen: watch::Sender<()>,
    pub guard: Arc<Guard>,
}

/// A device with everything that it inherits settings from.
struct Found {
    account: String,
    account_fields: Map<String, Value>,
    owner: Option<Map<String, Value>>,
    device: String,
    device_fields: Map<String, Value>,
}

/// Whose messages a phone shows.
pub struct Subscriber {
    pub account: String,
    /// The ID of the user that the phone belongs to.
    pub owner: String,
    /// The names by which the switch finds the phone: that of its registration, and its login if it
    /// has subscribed.
    pub addresses: Vec<String>,
}

/// A device's directory entry for the switch.
struct Entry {
    parameters: Vec<(&'static str, String)>,
    variables: Vec<(&'static str, String)>,
}

impl Entry {
    fn a1_hash(&self) -> &str {
        self.parameters.iter().find(|(name, _)| *name == "a1-hash").map_or("", |(_, hash)| hash)
    }

    fn user<'a>(&'a self, name: &'a str, is_cacheable: bool) -> User<'a> {
        User { name, is_cacheable, parameters: &self.parameters, variables: &self.variables }
    }
}

impl Found {
    fn account(&self) -> Account<'_> {
        Account::new(&self.account, &self.account_fields)
    }

    fn device(&self) -> Device<'_> {
        Device::new(&self.device, &self.device_fields)
    }

    fn phone(&self) -> Phone<'_> {
        let id = self.device().user_id().unwrap_or_default();
        let user = self.owner.as_ref().map(|user| fipple_model::User::new(id, user));
        Phone { account: self.account(), user, device: self.device() }
    }

    fn subscriber(&self) -> Option<Subscriber> {
        let owner = self.device().user_id()?.to_owned();
        let (user, realm) = self.login()?;
        let mut addresses = vec![format!("{user}@{realm}")];
        if self.device().wants_unsolicited_mwi() {
            addresses.extend(registered_name(&self.account, &self.device));
        }
        Some(Subscriber { account: self.account.clone(), owner, addresses })
    }

    /// The username and the realm as the documents have them; none if the device cannot register.
    fn login(&self) -> Option<(&str, &str)> {
        let realm = Some(self.account().realm()).filter(|realm| is_name(realm))?;
        Some((name_of_device(&self.device_fields)?, realm))
    }
}

impl Directory {
    /// The phones in these documents.
    pub(crate) fn new(documents: Documents, routes: Routes) -> Self {
        let (book, seen, newly_seen, guard) = Default::default();
        Self { documents, routes, book, seen, newly_seen, guard }
    }

    /// See [`crate::catalog::Catalog::may_serve`].
    pub fn may_serve(&self, switch: &str, account: &str) -> bool {
        self.routes.catalog.may_serve(switch, account)
    }

    /// Answers a form that mod_xml_curl of a switch has sent. None if this node cannot answer it:
    /// send [`NOT_FOUND`] then, and the switch asks the next node.
    pub(crate) async fn fetch(&self, switch: &str, form: &[u8]) -> Option<String> {
        match self.answer(switch, &Request::read(form)?).await {
            Ok(answer) => answer,
            Err(error) => {
                tracing::warn!(switch, %error, "cannot tell a switch about a phone");
                None
            }
        }
    }

    async fn answer(&self, switch: &str, request: &Request<'_>) -> Result<Option<String>, Error> {
        let (realm, user) = (&*request.realm, request.user.as_deref());
        let Some(account) = self.account_at(switch, realm).await? else { return Ok(None) };
        let empty = || Some(document(&domain(realm, std::iter::empty())));
        // An empty realm keeps the switch from asking the next node for a user that does not exist.
        let Some(user) = user.filter(|user| is_name(user)) else { return Ok(empty()) };
        let admit = |device: Option<(&Found, &Entry)>| {
            request.attempt.as_ref().is_none_or(|attempt| {
                self.guard.admit(switch, attempt, &format!("{user}@{realm}"), device)
            })
        };
        let devices = self.book.lock().await.devices(&self.documents, &account, user).await?;
        let is_shared = devices.len() > 1;
        let mut found = None;
        if is_shared && let Some(attempt) = &request.attempt {
            found = self.authenticated(&account, &devices, (user, realm), attempt).await?;
        }
        if found.is_none() {
            found = self.choose(&account, devices, user).await?;
        }
        let Some(mut found) = found else {
            #[cfg(feature = "server")]
            if let found @ Some(_) =
                self.browser_answer(&account, (user, realm), request.profile.as_deref()).await?
            {
                return Ok(found);
            }
            // A node that keeps only some documents does not know who exists, and a router knows
            // no browsers.
            let is_partial = self.documents.keeps_part(&database_of(&account))
                || !cfg!(feature = "server") && user.contains('.');
            if is_partial {
                return Ok(None);
            }
            admit(None);
            return Ok(empty());
        };
        let is_suspended = found.lift_suspension_for(request.attempt.as_ref())
            || request.attempt.as_ref().and_then(guessing::Attempt::dialed).is_none()
                && self.lift_suspension_for_callback(&mut found).await;
        let is_ambiguous = self.book.lock().await.realms.is_ambiguous(realm);
        let elsewhere =
            self.routes.to_phone(switch, &found.device_fields, |it| self.routes.is_alive(it));
        let entry = self.entry(&found, (user, realm), elsewhere).await?;
        if !admit(entry.as_ref().map(|entry| (&found, entry))) {
            // After "not found", the switch would check the password against its own copy.
            return Ok(empty());
        }
        // A cache entry under another spelling would never be flushed.
        let is_cacheable = found.login() == Some((user, realm))
            && !is_ambiguous
            && !is_shared
            && !is_suspended
            && !self.guard.is_watched(&found);
        let users = entry.iter().map(|entry| entry.user(user, is_cacheable));
        Ok(Some(document(&domain(realm, users))))
    }

    /// A device's directory entry for the switch; none if it may not register.
    #[boxed]
    async fn entry(
        &self,
        found: &Found,
        login: (&str, &str),
        elsewhere: Option<Route>,
    ) -> Result<Option<Entry>, Error> {
        let phone = found.phone();
        let sealed = found.device().sip_password();
        let Some(sealed) = sealed.filter(|_| phone.is_enabled() && found.login().is_some()) else {
            return Ok(None);
        };
        let database = database_of(&found.account);
        // Another node may have the key.
        let password = self.documents.open_secret(&database, sealed).await?;
        let password = password.ok_or(Error::SecretsLocked)?;
        let Some(password) = password.as_str() else { return Ok(None) };
        let Some(parameters) = phone.parameters(login, password, elsewhere) else {
            return Ok(None);
        };
        let numbers = self.emergency_numbers(&found.account, &found.account_fields).await?;
        let mut variables = phone.variables();
        variables.extend(numbers);
        Ok(Some(Entry { parameters, variables }))
    }

    fn now_s(&self) -> u64 {
        self.documents.now_ms().unwrap_or_default() / 1_000
    }

    /// The owner of a device; none if it has none, or cannot register.
    pub async fn subscriber(
        &self,
        account: &str,
        device: &str,
    ) -> Result<Option<Subscriber>, Error> {
        Ok(self.find(account, device).await?.and_then(|found| found.subscriber()))
    }

    /// The device with this login, after its account.
    pub async fn device_with(
        &self,
        realm: &str,
        user: &str,
    ) -> Result<Option<(String, String)>, Error> {
        Ok(self.found_by(realm, user).await?.map(|found| (found.account, found.device)))
    }

    /// The owner of the device with this login.
    pub async fn subscribed(&self, realm: &str, user: &str) -> Result<Option<Subscriber>, Error> {
        Ok(self.found_by(realm, user).await?.and_then(|found| found.subscriber()))
    }

    async fn found_by(&self, realm: &str, user: &str) -> Result<Option<Found>, Error> {
        let Some(account) = self.account_of(realm).await? else { return Ok(None) };
        let devices = self.book.lock().await.devices(&self.documents, &account, user).await?;
        self.choose(&account, devices, user).await
    }

    /// The account that a realm belongs to, if the switch may serve it.
    pub(crate) async fn account_at(
        &self,
        switch: &str,
        realm: &str,
    ) -> Result<Option<String>, Error> {
        Ok(self.account_of(realm).await?.filter(|account| self.may_serve(switch, account)))
    }

    /// The account that a realm belongs to.
    async fn account_of(&self, realm: &str) -> Result<Option<String>, Error> {
        let mut accounts = {
            let mut book = self.book.lock().await;
            book.refresh(&self.documents).await?;
            book.realms.accounts(realm)
        };
        if accounts.len() > 1 {
            let first = self.documents.claimants("realm", "", realm).await?.into_iter().next();
            let first = first
                .and_then(|first| accounts.iter().position(|account| first.document == *account));
            accounts.swap(0, first.unwrap_or_default());
        }
        Ok(accounts.into_iter().next())
    }

    /// The device that a username means: the one that spells it in the same way, and of those the
    /// one that had it first.
    async fn choose(
        &self,
        account: &str,
        devices: Vec<String>,
        user: &str,
    ) -> Result<Option<Found>, Error> {
        let first = match devices.len() {
            0 => return Ok(None),
            1 => None,
            _ => {
                let database = database_of(account);
                let claimants = self.documents.claimants("sip_username", &database, user).await?;
                claimants
                    .into_iter()
                    .map(|claimant| claimant.document)
                    .find(|device| devices.contains(device))
            }
        };
        let Some(device) = first.or_else(|| devices.into_iter().next()) else { return Ok(None) };
        self.find(account, &device).await
    }

    /// Reads a device with everything that it inherits settings from; none if it does not exist.
    #[boxed]
    async fn find(&self, account: &str, device: &str) -> Result<Option<Found>, Error> {
        let database = database_of(account);
        let read = async |document: &str| {
            let entry = self.documents.get(&database, document).await?;
            Ok::<_, Error>(entry.map(|entry| entry.fields()))
        };
        let (Some(account_fields), Some(device_fields)) =
            (read(account).await?, read(device).await?)
        else {
            return Ok(None);
        };
        let owner = match Device::new(device, &device_fields).user_id() {
            None => None,
            Some(user) => read(user).await?,
        };
        let (account, device) = (account.to_owned(), device.to_owned());
        Ok(Some(Found { account, account_fields, owner, device, device_fields }))
    }
}
