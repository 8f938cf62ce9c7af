//! Gives desk phones their configuration over HTTPS: login, keys, clock and telephone book.
//!
//! A new phone asks with the key of its account, which all phones of a site get by DHCP, and its
//! MAC address. Its configuration has a key that belongs to this phone alone. From then on, the
//! account's key gets no secrets for this MAC address: nobody can fetch another phone's password.

mod brands;
mod clock;
pub mod dns;
#[cfg(feature = "server")]
pub mod linphone;
mod office;
mod phone;
pub mod servers;
mod transport;
mod waiting;

use std::sync::Arc;

use brands::BOOK;
use clock::Clock;
use fipple_base::hex::to_hex;
use fipple_base::{Error, passwords};
use fipple_cluster::net::Host;
use fipple_model::{Account, Device, Fields, Party};
use fipple_store::documents::{Documents, PerAccount, database_of};
use office::Office;
pub use phone::mac_address;
use phone::{Phone, keys, mac_in};
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};
pub use transport::{Security, Transport};

use crate::catalog::preference::zone_of;
use crate::desk_phones::{Brand, FORMAT, Line};

/// How long a new phone can use the account's key, in milliseconds: phones restart a few times and
/// fetch several files until they are set up.
const ENROLMENT_MS: u64 = 10 * 60_000;

/// The length of a phone's key, in bytes: nobody guesses it.
const KEY_BYTES: usize = 16;

/// The length of an admin password, which is 46 bits. Snom's menu takes only digits.
const ADMIN_PASSWORD_DIGITS: usize = 14;

/// How many accounts' [`Office`] is cached. The phones of one site start together.
const OFFICES_CACHED: usize = 32;

/// Knows the phones and their keys.
#[derive(Clone)]
pub struct Provisioning {
    documents: Documents,
    host: Host,
    offices: Arc<PerAccount<Arc<Office>>>,
}

/// A file for a phone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    pub content_type: &'static str,
    pub text: String,
}

/// What a phone asks for, and what is known about it.
pub struct FileRequest<'a> {
    pub account: &'a str,
    pub key: &'a str,
    pub file: &'a str,
    /// Its `User-Agent`.
    pub agent: &'a str,
    /// Its IP address.
    pub address: String,
}

/// What decides about a phone's servers and transport.
pub struct Placement {
    /// The account's document.
    pub account: Fields,
    pub zone: Option<String>,
    pub enforces_security: Option<bool>,
}

/// Whom a key belongs to.
enum Holder {
    Account,
    Device(String),
}

impl Provisioning {
    pub(crate) fn new(host: Host, documents: Documents) -> Self {
        Self { documents, host, offices: Arc::new(PerAccount::new(OFFICES_CACHED)) }
    }

    /// The file that a phone asks for by its MAC address. None if there is no such file, or the key
    /// is not the right one. `transport` asks the switches.
    pub async fn file<Found: Future<Output = Result<Transport, Error>>>(
        &self,
        request: &FileRequest<'_>,
        transport: impl FnOnce(Placement) -> Found,
    ) -> Result<Option<File>, Error> {
        let FileRequest { account, key, file, agent, .. } = *request;
        let (database, wanted) = (database_of(account), mac_in(file));
        if wanted.is_none() && file != BOOK {
            return Ok(None);
        }
        let Some(account_fields) = self.read(&database, account).await? else { return Ok(None) };
        let (fields, own_key) = match (self.holder(&database, &account_fields, key).await?, &wanted)
        {
            (Some(Holder::Device(device)), _) => {
                (self.read(&database, &device).await?.unwrap_or_default(), Some(key.to_owned()))
            }
            (Some(Holder::Account), Some(mac)) => self.admit(&database, mac, request).await?,
            _ => return Ok(None),
        };
        let mac = mac_address(&fields).filter(|own| wanted.is_none_or(|wanted| wanted == *own));
        let Some(brand) = mac.and_then(|mac| Brand::of(&fields, &mac, agent)) else {
            return Ok(None);
        };
        let Some(own_key) = own_key else { return Ok(brand.file(None, file)) };
        let phone = self.phone(request, brand, &account_fields, &fields, &own_key).await?;
        let Some(mut phone) = phone else { return Ok(None) };
        phone.transport = transport(self.place(&database, account_fields, &fields).await?).await?;
        if phone.transport.servers.primary.is_none() {
            return Err(Error::Usage("the address of the phone's switch is unknown".into()));
        }
        Ok(brand.file(Some(&phone), file))
    }

    /// A device's admin password in plain text; none if the phone keeps its own.
    pub async fn admin_password(
        &self,
        account: &str,
        device: &Fields,
    ) -> Result<Option<String>, Error> {
        let Some(sealed) = Device::new("", device).admin_password() else { return Ok(None) };
        self.open(&database_of(account), sealed).await.map(Some)
    }

    pub async fn placement(&self, account: &str, device: &str) -> Result<Placement, Error> {
        let database = database_of(account);
        let device = self.read(&database, device).await?.unwrap_or_default();
        let fields = self.read(&database, account).await?.unwrap_or_default();
        self.place(&database, fields, &device).await
    }

    async fn place(
        &self,
        database: &str,
        account: Fields,
        device: &Fields,
    ) -> Result<Placement, Error> {
        let device = Device::new("", device);
        let zone = zone_of(&self.documents, database, device).await?;
        Ok(Placement { account, zone, enforces_security: device.encryption_choice() })
    }

    /// The device that a phone with the account's key is, and its own key if it may learn that.
    /// Otherwise it waits for an admin.
    async fn admit(
        &self,
        database: &str,
        mac: &str,
        request: &FileRequest<'_>,
    ) -> Result<(Fields, Option<String>), Error> {
        let device =
            self.office(request.account).await?.devices.get(mac).cloned().unwrap_or_default();
        let Some(fields) = self.read(database, &device).await? else {
            self.note(database, mac, request).await?;
            return Ok((Fields::new(), None));
        };
        let own_key = self.enrol(database, &device, &fields).await?;
        if own_key.is_some() {
            self.forget(request.account, mac).await?;
        } else {
            tracing::warn!(
                account = request.account, %device, %mac,
                "a phone that is set up asks for its configuration with the account's key. If it \
                 was reset, run `fipple phone provision`"
            );
            self.note(database, mac, request).await?;
        }
        // The first file needs the admin password that was just stored.
        Ok((self.read(database, &device).await?.unwrap_or(fields), own_key))
    }

    /// Who has this key. It is `SECRET` for an account and `DEVICE.SECRET` for a phone, so that a
    /// wrong one costs one or two reads.
    async fn holder(
        &self,
        database: &str,
        account: &Fields,
        key: &str,
    ) -> Result<Option<Holder>, Error> {
        let (device, secret) = key.split_once('.').unwrap_or(("", key));
        if device.is_empty() {
            let sealed = Account::new("", account).provisioning_secret();
            let is_right = self.has_secret(database, sealed, secret).await?;
            return Ok(is_right.then_some(Holder::Account));
        }
        let Some(fields) = self.read(database, device).await? else { return Ok(None) };
        let sealed = Device::new(device, &fields).provisioning_secret();
        let is_right = self.has_secret(database, sealed, secret).await?;
        Ok(is_right.then(|| Holder::Device(device.to_owned())))
    }

    async fn has_secret(
        &self,
        database: &str,
        sealed: Option<&Value>,
        given: &str,
    ) -> Result<bool, Error> {
        let Some(sealed) = sealed else { return Ok(false) };
        let known = self.open(database, sealed).await?;
        // The time that this takes tells nothing about the secret.
        let hash = |text: &str| digest(&SHA256, text.as_bytes()).as_ref().to_vec();
        Ok(!known.is_empty() && hash(&known) == hash(given))
    }

    /// The phone's own key, which a new phone gets now, along with an admin password. None if it
    /// is not new.
    async fn enrol(
        &self,
        database: &str,
        device: &str,
        fields: &Fields,
    ) -> Result<Option<String>, Error> {
        let own = |secret: &str| format!("{device}.{secret}");
        let known = Device::new(device, fields);
        let now_ms = self.documents.now_ms().unwrap_or_default();
        if let Some(sealed) = known.provisioning_secret() {
            let since_ms = known.provisioned_ms().unwrap_or_default();
            let is_new = now_ms.saturating_sub(since_ms) < ENROLMENT_MS;
            return Ok(if is_new { Some(own(&self.open(database, sealed).await?)) } else { None });
        }
        let mut bytes = [0; KEY_BYTES];
        self.host.random.fill(&mut bytes).map_err(Error::io("generate a phone's key"))?;
        let secret = to_hex(&bytes);
        let mut change = json!({ "provision": { "secret": secret, "since_ms": now_ms } });
        if known.admin_password().is_none() {
            change["provision"]["password"] =
                passwords::drawn(&*self.host.random, b"0123456789", ADMIN_PASSWORD_DIGITS)?.into();
        }
        // A phone asks for several files at once, and only one key can count.
        let enrol = |current: &Fields| {
            let current = Device::new(device, current);
            let is_same = current.provisioning_secret().is_none()
                && current.admin_password() == known.admin_password();
            is_same.then(|| change.clone())
        };
        if self.documents.amend(database, device, &enrol).await? {
            return Ok(Some(own(&secret)));
        }
        let Some(current) = self.documents.get(database, device).await? else { return Ok(None) };
        Box::pin(self.enrol(database, device, &current.fields())).await
    }

    async fn phone(
        &self,
        request: &FileRequest<'_>,
        brand: Brand,
        account_fields: &Fields,
        fields: &Fields,
        key: &str,
    ) -> Result<Option<Phone>, Error> {
        let (account, database) = (request.account, &database_of(request.account));
        let device = Device::new("", fields);
        let Some((username, sealed)) = device.sip_username().zip(device.sip_password()) else {
            return Ok(None);
        };
        let password = self.open(database, sealed).await?;
        let user = self.read(database, device.user_id().unwrap_or_default()).await?;
        let party = Party::of(fields, user.as_ref(), account_fields);
        let language = party.language().and_then(|tag| tag.split(['-', '_']).next());
        let base = party.account.provisioning_url().unwrap_or_default();
        let office = self.office(account).await?;
        let admin_password = self.admin_password(account, fields).await?;
        let extensions =
            self.documents.members_behind(FORMAT).is_empty().then_some(&office.extensions);
        let shared = party.account.phone_lines().get(brand.name()).unwrap_or_default();
        let lines = shared.take(Line::MAX).chain(device.own_lines().take(Line::MAX));
        Ok(Some(Phone {
            name: party.display_name(),
            username: username.to_owned(),
            password,
            admin_password,
            realm: party.account.realm().to_owned(),
            transport: Transport::default(),
            url: format!("{}/provision/{account}/{key}/", base.trim_end_matches('/')),
            model: device.model().unwrap_or(request.agent).to_ascii_uppercase(),
            language: language.unwrap_or_default().to_ascii_lowercase(),
            clock: Clock::of(party.timezone().unwrap_or_default(), self.host.clock.unix_ms()),
            keys: keys(account, extensions, fields),
            pickup: office.pickup.clone(),
            book: office.book_for(brand),
            replaces_directory: party.account.replaces_directory(),
            lines: lines.filter_map(|line| Line::parse(line, Some(brand))).collect(),
        }))
    }

    async fn office(&self, account: &str) -> Result<Arc<Office>, Error> {
        let read =
            async { Office::read(&self.documents, &database_of(account)).await.map(Arc::new) };
        self.offices.get(&self.documents, account, read).await
    }

    async fn read(&self, database: &str, document: &str) -> Result<Option<Fields>, Error> {
        if document.is_empty() {
            return Ok(None);
        }
        let entry = self.documents.get(database, document).await?;
        Ok(entry.map(|entry| entry.fields()))
    }

    /// A secret in plain text.
    async fn open(&self, database: &str, sealed: &Value) -> Result<String, Error> {
        let opened = self.documents.open_secret(database, sealed).await?;
        // Another node may have the key.
        let opened = opened.ok_or(Error::SecretsLocked)?;
        Ok(opened.as_str().unwrap_or_default().to_owned())
    }
}
