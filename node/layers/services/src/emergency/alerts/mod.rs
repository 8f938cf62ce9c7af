//! Alerts an office to its emergency calls: in the console, by email and by webhook.
//!
//! The switch records each call by itself. The attached node collects it (`spool`), even if it is
//! an edge, so a branch that is cut off alerts its own staff. The switch forgets the call only when
//! the log has everything, and the log drops what a second node repeats.

mod alert;
mod office;
pub(crate) mod spool;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use fipple_base::Error;
use fipple_callflow::number::normalized;
use fipple_cluster::net::Locked;
use fipple_pbx::catalog::Catalog;
use fipple_pbx::emergency_callback::EmergencyCaller;
use fipple_pbx::emergency_numbers::country;
use fipple_pbx::events::Events;
use fipple_pbx::webhook_events::{Announcement, Announcer, EMERGENCY_CALL};
pub(crate) use fipple_rest::account::EmergencyCall as Alert;
use fipple_rest::hooks::EmergencyCallHook;
use fipple_store::documents::{Documents, PerAccount};
use fipple_store::journal::{Entry, Kind, Log, Search};
pub use office::Office;
pub(crate) use office::Phone;
use serde_json::{Value, json};
use tokio::sync::watch;

/// How many calls a list has. The CDRs have all.
const LISTED_MAX: u32 = 100;

/// Of how many accounts the phones are cached. Only an open console asks for them repeatedly.
const CACHED_ACCOUNTS: usize = 64;

/// The emergency alerts of all accounts. Cloning is cheap.
#[derive(Clone)]
pub struct Alerts {
    documents: Documents,
    catalog: Catalog,
    log: Log,
    events: Events,
    announcer: Announcer,
    bell: watch::Sender<()>,
    /// Alerts that the log has not taken yet, by call. With a full disk, the console shows these.
    unstored: Arc<Mutex<BTreeMap<String, Alert>>>,
    phones: Arc<PerAccount<Arc<[Phone]>>>,
}

impl Alerts {
    pub(crate) fn new(
        (documents, catalog): (Documents, Catalog),
        log: Log,
        events: Events,
        announcer: Announcer,
    ) -> Self {
        let (bell, unstored) = (watch::Sender::default(), Arc::default());
        let phones = Arc::new(PerAccount::new(CACHED_ACCOUNTS));
        Self { documents, catalog, log, events, announcer, bell, unstored, phones }
    }

    /// An account's phones, and where they are.
    pub async fn phones(&self, account: &str) -> Result<Arc<[Phone]>, Error> {
        let read =
            async { Ok(Office::read(&self.documents, account).await?.phones().await?.into()) };
        self.phones.get(&self.documents, account, read).await
    }

    /// The alerts that were raised within the last `age_ms`, the latest call first.
    pub async fn list(&self, account: &str, age_ms: u64) -> Result<Vec<Alert>, Error> {
        let mut all = self.unstored.locked().clone();
        all.retain(|_, alert| alert.account_id == account);
        let search = Search {
            kind: Some(Kind::Alert.name().to_owned()),
            since_ms: self.log.now_ms().saturating_sub(age_ms),
            limit: LISTED_MAX,
            spares_edges: true,
            ..Search::all(Some(account.to_owned()))
        };
        for Entry { id, content, .. } in self.log.page(search).await?.entries() {
            all.insert(id, serde_json::from_value(content.into()).unwrap_or_default());
        }
        let mut all: Vec<_> = all.into_values().collect();
        all.sort_by_key(|alert| Reverse(alert.started_at_ms));
        Ok(all)
    }

    /// A failure must not hold up the alert.
    async fn expect_callback(&self, office: &Office<'_>, alert: &Alert) {
        let caller = EmergencyCaller {
            device_id: alert.device_id.clone(),
            callback_number: normalized(&alert.callback_number, &country(&office.fields)),
            called_at_ms: alert.started_at_ms,
        };
        if !alert.is_test
            && !caller.device_id.is_empty()
            && !caller.callback_number.is_empty()
            && let Err(error) = caller.store(&self.documents, office.id).await
        {
            tracing::error!(%error, "an emergency callback will take the number's usual callflow");
        }
    }

    /// Completes and sends an alert. Returns false if the account is unknown at this switch.
    async fn raise(&self, call: Alert) -> Result<bool, Error> {
        let (account, id) = (call.account_id.clone(), call.call_id.clone());
        let office = Office::read(&self.documents, &account).await?;
        if office.fields.is_empty() || !self.catalog.may_serve(&call.switch, &account) {
            return Ok(false);
        }
        let phone = office.phone(&call.device_id).await?;
        let recipients = office.emails(std::slice::from_ref(&phone)).await?;
        let Phone { name: device_name, user_name, location, extension, .. } = phone;
        let (site, address) = (location.site, location.address);
        let mut alert = Alert { device_name, user_name, site, address, ..call };
        if alert.callback_number.is_empty() {
            // A call that no phone has made shows the account's number.
            alert.callback_number = location.callback_number;
        }
        if alert.caller_number.is_empty() {
            alert.caller_number = extension;
        }
        let is_new = self.unstored.locked().insert(id.clone(), alert.clone()).is_none();
        if is_new {
            self.events.publish(EMERGENCY_CALL, &account, &id, json!(alert));
        }
        self.expect_callback(&office, &alert).await;
        let entry = |kind, id: String, content: Value| {
            let content = content.as_object().cloned().unwrap_or_default();
            Entry::new(&account, kind, id, self.log.now_ms(), content)
        };
        let emails: Vec<_> = recipients
            .iter()
            .map(|to| {
                let email = alert::email(&alert, to, office.account());
                entry(Kind::Mail, format!("alert-{id}-{to}"), email)
            })
            .collect();
        // First, because a node with a full disk can still hand these to another one.
        self.log.send(&emails).await?;
        let event = json!(EmergencyCallHook { hook_event: EMERGENCY_CALL, call: &alert });
        let announcement = Announcement {
            account: account.clone(),
            id: format!("alert-{id}"),
            group: String::new(),
            switch: alert.switch.clone(),
            event,
        };
        self.announcer.announce(vec![announcement]).await?;
        self.log.append(&[entry(Kind::Alert, id.clone(), json!(alert))]).await?;
        self.unstored.locked().remove(&id);
        Ok(true)
    }
}
