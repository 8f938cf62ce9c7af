//! Desk phones that have asked for a configuration and got none. They wait in one document of the
//! account until an admin accepts them.

use fipple_base::Error;
use fipple_crdt::{Edit, Write};
use fipple_model::{Fields, WaitingPhone, WaitingPhones};
use fipple_store::documents::{TYPE_INDEX, database_of};
use serde_json::{Map, Value, json};

use super::{FileRequest, Provisioning};

const DOCUMENT: &str = "new_phones";

/// The most phones that wait. Anyone with the account's key can invent MAC addresses.
const WAITING_MAX: usize = 100;

/// How long a phone is listed, in milliseconds. Another request lists it again.
const LISTED_MS: u64 = 7 * 86_400_000;

/// How much of a `User-Agent` is kept, in characters: the brand, the model and the firmware.
const AGENT_MAX: usize = 80;

impl Provisioning {
    /// The phones that wait, by their MAC addresses, also those that are not listed any more.
    async fn noted(&self, database: &str) -> Result<Option<Fields>, Error> {
        let document = self.read(database, DOCUMENT).await?;
        Ok(document
            .map(|fields| WaitingPhones(&fields).by_mac_address().cloned().unwrap_or_default()))
    }

    fn is_listed(&self, phone: &Value) -> bool {
        let since_ms = WaitingPhone::of(phone).since_ms();
        self.documents.now_ms().unwrap_or_default().saturating_sub(since_ms) < LISTED_MS
    }

    /// Notes a phone, once: it asks for several files each time that it starts.
    pub(super) async fn note(
        &self,
        database: &str,
        mac: &str,
        request: &FileRequest<'_>,
    ) -> Result<(), Error> {
        let noted = self.noted(database).await?;
        let (listed, expired): (Vec<_>, Vec<_>) =
            noted.iter().flatten().partition(|(_, phone)| self.is_listed(phone));
        if listed.len() >= WAITING_MAX || listed.iter().any(|(own, _)| *own == mac) {
            return Ok(());
        }
        let mut phones: Map<_, _> =
            expired.into_iter().map(|(mac, _)| (mac.clone(), Value::Null)).collect();
        let phone = json!({
            "user_agent": request.agent.chars().take(AGENT_MAX).collect::<String>(),
            "address": request.address,
            "since_ms": self.documents.now_ms(),
        });
        phones.insert(mac.to_owned(), phone);
        let fields = [(TYPE_INDEX, DOCUMENT.into()), ("phones", phones.into())];
        let fields = fields.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        let edit = if noted.is_some() { Edit::Patch(fields) } else { Edit::Create(fields) };
        match self.documents.write(Write::new(database, DOCUMENT, edit)).await {
            // Another phone was faster. This one asks for more files.
            Err(Error::Documents(fipple_crdt::Error::AlreadyExists { .. })) => Ok(()),
            written => written.map(drop),
        }
    }

    /// Takes a phone off the list. Returns whether it was there.
    pub async fn forget(&self, account: &str, mac: &str) -> Result<bool, Error> {
        let database = database_of(account);
        if !self.noted(&database).await?.is_some_and(|phones| phones.contains_key(mac)) {
            return Ok(false);
        }
        let change = Map::from_iter([("phones".to_owned(), json!({ mac: null }))]);
        self.documents.write(Write::new(database, DOCUMENT, Edit::Patch(change))).await?;
        Ok(true)
    }

    /// The phones that wait, by their MAC addresses.
    pub async fn waiting(&self, account: &str) -> Result<Fields, Error> {
        let mut phones = self.noted(&database_of(account)).await?.unwrap_or_default();
        phones.retain(|_, phone| self.is_listed(phone));
        Ok(phones)
    }
}
