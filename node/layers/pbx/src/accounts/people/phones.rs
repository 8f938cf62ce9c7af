//! The phones of people, and what has to be entered on them.

use fipple_base::{Error, passwords};
use fipple_crdt::{Edit, Write};
use fipple_model::{Account, Device};
use fipple_store::documents::{BROWSER_DEVICE, TYPE_INDEX, database_of};
use serde_json::{Map, json};

use super::draft::Draft;
use super::kind;
use super::office::Office;
use super::saving::{invalid, label};
use crate::accounts::{Accounts, Place, Rejection, Requester, Rights};

/// What a phone logs in with.
#[derive(Debug)]
pub struct PhoneLogin {
    /// The ID of the device.
    pub id: String,
    pub name: String,
    pub username: String,
    pub password: String,
    pub realm: String,
}

/// What a client has chosen for a new phone.
#[derive(Default)]
pub(super) struct NewPhone<'a> {
    pub(super) mac: Option<&'a str>,
    pub(super) username: Option<&'a str>,
    pub(super) password: Option<&'a str>,
}

impl Draft<'_> {
    fn phone_password(&self) -> Result<String, Error> {
        passwords::password(&*self.accounts.inner.host.random, passwords::PHONE_PASSWORD_LENGTH)
    }

    /// By default its username is the extension, a number if that is taken, and the node's suffix.
    /// Returns its ID.
    pub(super) async fn add_phone(
        &mut self,
        office: &Office,
        (user, name): (&str, &str),
        extension: &str,
        NewPhone { mac, username, password }: NewPhone<'_>,
    ) -> Result<String, Error> {
        let further = (2..).map(|number: u32| format!("{extension}-{number}"));
        let suffix = self.accounts.documents().name_suffix();
        let mut usernames =
            std::iter::once(extension.to_owned()).chain(further).map(|name| name + &suffix);
        let free = || usernames.find(|name| !office.has_sip_username(name));
        let password = password.map_or_else(|| self.phone_password(), |it| Ok(it.to_owned()))?;
        let sip =
            json!({ "username": username.map(str::to_owned).or_else(free), "password": password });
        let phone = json!({ "name": name, "owner_id": user, "sip": sip, "mac_address": mac });
        self.write("devices", None, phone).await
    }
}

impl Accounts {
    /// Gives a person another phone, or an existing phone a new password. Returns its ID.
    ///
    /// # Errors
    /// [`Rejection`], or if the document cannot be written.
    pub async fn set_up_phone(
        &self,
        requester: &Requester,
        account: &str,
        id: &str,
        phone: Option<&str>,
    ) -> Result<String, Error> {
        let office = Office::read(self, account).await?;
        let (person, mut draft) = (office.person(id)?, Draft::new(self, requester, account));
        let Some(phone) = phone else {
            let missing = || invalid("extension", "required", "a phone or a mailbox needs one");
            let extension = person.extension().ok_or_else(missing)?;
            let name = label(&person.user.full_name());
            return draft.add_phone(&office, (id, &name), extension, NewPhone::default()).await;
        };
        let present = person.phones.iter().find(|(own, _)| *own == phone);
        let present = present.ok_or_else(|| Rejection::Unknown(format!("phone {phone:?}")))?;
        let change = json!({ "sip": { "password": draft.phone_password()? } });
        draft.write("devices", Some(*present), change).await
    }

    /// Gives a user a device for the phone in his browser, unless he has it. Returns its ID.
    ///
    /// # Errors
    /// [`Rejection::Unknown`], or if the document cannot be written.
    pub async fn browser_device(&self, account: &str, user: &str) -> Result<String, Error> {
        let office = Office::read(self, account).await?;
        let (person, id) = (office.person(user)?, format!("{BROWSER_DEVICE}{user}"));
        let (documents, database) = (self.documents(), database_of(account));
        // Other phones show what was entered on them.
        let own = person.user.settings().caller_id("internal");
        let name =
            if own.name.is_empty() { label(&person.user.full_name()) } else { label(own.name) };
        let number = Some(own.number).filter(|it| !it.is_empty()).or(person.extension());
        let mut shown = json!({ "name": name });
        if let Some(number) = number {
            shown["number"] = number.into();
        }
        let caller_id = json!({ "internal": shown });
        let present = documents.get(&database, &id).await?.map(|entry| entry.fields());
        if let Some(present) = present {
            let has = Device::new(&id, &present).settings().caller_id("internal");
            if has.name != name || number.is_some_and(|number| has.number != number) {
                let change = Map::from_iter([("caller_id".to_owned(), caller_id)]);
                documents.write(Write::new(database, &id, Edit::Patch(change))).await?;
            }
            return Ok(id);
        }
        let random = &*self.inner.host.random;
        let password = passwords::password(random, passwords::PHONE_PASSWORD_LENGTH)?;
        let username = format!("browser-{}", &self.new_id()?[..12]);
        let device = json!({
            TYPE_INDEX: "device", "name": "Browser", "device_type": "softphone", "enabled": true,
            "owner_id": user, "sip": { "username": username, "password": password },
            "caller_id": caller_id,
        });
        documents.put(&database, &id, device).await?;
        Ok(id)
    }

    /// What a phone logs in with. The caller decides who may learn it.
    ///
    /// # Errors
    /// [`Rejection::Unknown`], or if this node cannot open the password.
    pub async fn phone_login(&self, account: &str, id: &str) -> Result<PhoneLogin, Error> {
        let device =
            self.stored(&Rights::All, Place { account, kind: kind("devices")?, id }).await?;
        let fields = self.stored(&Rights::All, Place::of_account(account)).await?;
        let device = Device::new(id, &device);
        let missing = || Rejection::Unknown(format!("password for the phone {id:?}"));
        let sealed = device.sip_password().ok_or_else(missing)?;
        let password = self.documents().open_secret(&database_of(account), sealed).await?;
        let password = password.ok_or(Error::SecretsLocked)?;
        Ok(PhoneLogin {
            id: id.to_owned(),
            name: device.name().to_owned(),
            username: device.sip_username().unwrap_or_default().to_owned(),
            password: password.as_str().unwrap_or_default().to_owned(),
            realm: Account::new(account, &fields).realm().to_owned(),
        })
    }
}
