//! What an account's documents say about emergency calls: where its phones are, and whom to alert.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_base::email_address::{addresses, is_address};
use fipple_callflow::number::normalized;
use fipple_callflow::user_of;
use fipple_model::{Account, Device, Fields, Party, PhoneNumber, User};
use fipple_pbx::catalog::preference::zone_of;
use fipple_pbx::emergency_numbers::country;
use fipple_pbx::location::{Location, is_callable, locate};
use fipple_store::documents::{Documents, TYPE_INDEX, database_of};

/// An account. Its parents are never read.
pub struct Office<'a> {
    documents: &'a Documents,
    database: String,
    pub(crate) id: &'a str,
    pub fields: Fields,
}

/// A phone, and where it is.
#[derive(Clone, Debug)]
pub struct Phone {
    pub id: String,
    pub name: String,
    pub user_name: String,
    pub location: Location,
    pub(crate) extension: String,
    pub(crate) zone: Option<String>,
    /// Whom Kazoo's `e911` of its callback number names.
    pub(crate) contacts: Vec<String>,
}

impl<'a> Office<'a> {
    /// Its `fields` are empty if this node does not have the account.
    pub async fn read(documents: &'a Documents, id: &'a str) -> Result<Self, Error> {
        let mut office = Self { documents, database: database_of(id), id, fields: Fields::new() };
        office.fields = office.document(id).await?;
        Ok(office)
    }

    pub(crate) fn account(&self) -> Account<'_> {
        Account::new(self.id, &self.fields)
    }

    /// Empty if it is missing: an incomplete alert is better than none.
    async fn document(&self, id: &str) -> Result<Fields, Error> {
        if id.is_empty() {
            return Ok(Fields::new());
        }
        match self.documents.get(&self.database, id).await {
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => Ok(Fields::new()),
            found => Ok(found?.map(|entry| entry.fields()).unwrap_or_default()),
        }
    }

    pub async fn phone(&self, id: &str) -> Result<Phone, Error> {
        self.locate(id, &self.document(id).await?).await
    }

    /// All phones that can call.
    pub(super) async fn phones(&self) -> Result<Vec<Phone>, Error> {
        let mut phones = Vec::new();
        for entry in self.documents.find_all(&self.database, TYPE_INDEX, "device").await? {
            let fields = entry.fields();
            let device = Device::new(&entry.document, &fields);
            let logs_in = device.sip_username().or(device.sip_ip()).is_some();
            let user = self.document(user_of(&fields)).await?;
            // A suspended account can still make emergency calls.
            if Party::of(&fields, Some(&user), fipple_model::no_fields()).is_enabled() && logs_in {
                phones.push(self.locate(device.id, &fields).await?);
            }
        }
        phones.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(phones)
    }

    async fn locate(&self, id: &str, device: &Fields) -> Result<Phone, Error> {
        let (user, country) = (self.document(user_of(device)).await?, country(&self.fields));
        let party = Party::of(device, Some(&user), &self.fields);
        let number = party
            .callback_number()
            .filter(|number| is_callable(number, &country))
            .map(|number| normalized(number, &country))
            .unwrap_or_default();
        let did = self.document(&number).await?;
        let did = PhoneNumber(&did);
        let extension = party.extension().unwrap_or_default();
        Ok(Phone {
            extension: extension.to_owned(),
            id: id.to_owned(),
            name: Device::new(id, device).name().to_owned(),
            user_name: User::new("", &user).full_name(),
            location: locate(party, &number, did.emergency_address()),
            zone: zone_of(self.documents, &self.database, Device::new(id, device)).await?,
            contacts: did.alerted_emails().map(str::to_owned).collect(),
        })
    }

    /// The users to alert, by ID, without those who have left.
    pub async fn users(&self) -> Result<BTreeMap<String, Fields>, Error> {
        let mut users = BTreeMap::new();
        for id in self.account().alerted_user_ids() {
            users.insert(id.to_owned(), self.document(id).await?);
        }
        users.retain(|_, user| !user.is_empty() && fipple_model::is_enabled(user));
        Ok(users)
    }

    /// The addresses that get an email about calls from these phones.
    pub async fn emails(&self, phones: &[Phone]) -> Result<BTreeSet<String>, Error> {
        let users = self.users().await?;
        let mut all: Vec<_> = self.account().alerted_emails().collect();
        let own = users.iter().filter_map(|(id, user)| User::new(id, user).email());
        all.extend(own.flat_map(addresses));
        all.extend(phones.iter().flat_map(|phone| &phone.contacts).map(String::as_str));
        Ok(all.into_iter().filter(|it| is_address(it)).map(str::to_lowercase).collect())
    }
}
