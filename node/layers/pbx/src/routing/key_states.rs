//! The state of a feature key: what its lamp shows, and what pressing it reverses.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_callflow::engine::Account;
use fipple_callflow::{GREGORIAN_1970_S, queue_name, rule_applies};
use fipple_cluster::net::Locked;
use fipple_control::calls::Calls;
use fipple_model::{
    AgentStatus, CallForward, Device, Document, FeatureKey, Fields, Folder, Message, Queue,
    TimeRule, User,
};
use fipple_store::documents::{Documents, PerAccount, TYPE_INDEX, database_of};
use tokio::time::{Instant, timeout};

use crate::accounts::is_id;
use crate::catalog::Catalog;

/// How often an agent's lamp is checked for an automatic logout, which changes no document.
const LOGOUT_INTERVAL: Duration = Duration::from_secs(3);

/// How long a switch may take to list those, and for how long all keys share its reply.
const LOGOUT_TIMEOUT: Duration = Duration::from_secs(1);

/// Accounts whose phones are cached. An account's keys are read one after the other.
const ACCOUNTS_KEPT: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lamp {
    Off,
    Flashing,
    On,
}

pub(crate) struct KeyState {
    pub(crate) lamp: Lamp,
    /// When it can change although no document does.
    pub(crate) lasts: Option<Duration>,
}

/// A switch's dump of `fipple_logged_out`; none if it did not reply.
type Logouts = Option<Arc<str>>;

pub(crate) struct KeyStates {
    documents: Documents,
    catalog: Catalog,
    /// Weak, because call control owns the router, which owns this.
    calls: Mutex<Weak<Calls>>,
    /// By switch, with the time of the reply.
    logouts: Mutex<BTreeMap<String, (Instant, Logouts)>>,
    /// The devices that have ever logged in to a queue.
    agent_phones: PerAccount<Arc<[Fields]>>,
}

impl KeyStates {
    pub(crate) fn new(documents: Documents, catalog: Catalog) -> Self {
        let (calls, logouts) = Default::default();
        let agent_phones = PerAccount::new(ACCOUNTS_KEPT);
        Self { documents, catalog, calls, logouts, agent_phones }
    }

    /// Lets it ask other switches, until this is canceled.
    pub(crate) async fn run(self: Arc<Self>, calls: Calls) {
        let calls = Arc::new(calls);
        *self.calls.locked() = Arc::downgrade(&calls);
        std::future::pending::<()>().await;
    }

    /// For a phone at this switch. None if the key's document does not exist.
    pub(crate) async fn read(
        &self,
        switch: &str,
        account: &Account,
        (key, id): (FeatureKey, &str),
    ) -> Result<Option<KeyState>, Error> {
        let Some(fields) = self.document(account, key.kind(), id).await? else { return Ok(None) };
        let user = User::new(id, &fields);
        let (is_on, lasts) = match key {
            FeatureKey::NightService => {
                let now_ms = self.documents.wall_ms();
                let now_s = now_ms / 1_000 + GREGORIAN_1970_S;
                let left = TimeRule(&fields).forced_until().and_then(|end| end.checked_sub(now_s));
                // A schedule changes on the minute.
                let seconds = left.unwrap_or(u64::MAX).clamp(1, 60 - now_s % 60);
                let is_on = rule_applies(&fields, |_| None, now_ms, &account.timezone);
                (is_on, Some(Duration::from_secs(seconds)))
            }
            FeatureKey::Forwarding => {
                (user.settings().forwarding().is_some_and(CallForward::is_enabled), None)
            }
            FeatureKey::Mailbox => {
                let all = self.documents.messages_in(&database_of(&account.id), id).await?;
                (all.iter().any(|it| Message(&it.fields()).folder() == Folder::New), None)
            }
            FeatureKey::Agent => return self.of_agent(switch, account, user).await.map(Some),
        };
        Ok(Some(KeyState { lamp: if is_on { Lamp::On } else { Lamp::Off }, lasts }))
    }

    pub(crate) async fn document(
        &self,
        account: &Account,
        kind: &str,
        id: &str,
    ) -> Result<Option<Fields>, Error> {
        let database = database_of(&account.id);
        let entry = if is_id(id) { self.documents.get(&database, id).await? } else { None };
        Ok(entry.map(|entry| entry.fields()).filter(|fields| Document(fields).is_a(kind)))
    }

    /// On if the user takes the calls of any of their queues, and flashing during a pause.
    async fn of_agent(
        &self,
        switch: &str,
        account: &Account,
        user: User<'_>,
    ) -> Result<KeyState, Error> {
        let read = async {
            let database = database_of(&account.id);
            let all = self.documents.find_all(&database, TYPE_INDEX, "device").await?;
            let all = all.iter().map(|entry| entry.fields());
            Ok(all.filter(|it| Device::new("", it).queue_logins().next().is_some()).collect())
        };
        let phones = self.agent_phones.get(&self.documents, &account.id, read).await?;
        let phones = phones.iter().map(|fields| Device::new("", fields));
        let phones = Vec::from_iter(phones.filter(|it| it.user_id() == Some(user.id)));
        let logouts = self.logouts_at_home(switch, account).await.unwrap_or_default();
        let (mut state, agent) =
            (KeyState { lamp: Lamp::Off, lasts: None }, format!("/{} {}", account.id, user.id));
        for id in user.queue_ids() {
            let Some(queue) = self.document(account, "queue", id).await? else { continue };
            let name = queue_name(&account.id, id).unwrap_or_default() + "/";
            let name = to_hex(name.as_bytes());
            let is_dropped = logouts.lines().any(|it| it.ends_with(&agent) && it.contains(&name));
            if is_dropped || account.view().agent_misses_max() > 0 {
                state.lasts = Some(LOGOUT_INTERVAL);
            }
            let last =
                phones.iter().max_by_key(|it| it.queue_logins().get(id).map(|it| it.at_ms()));
            let status = AgentStatus::of_agent(Some(user), last.copied(), (id, Queue(&queue)));
            state.lamp = state.lamp.max(match status {
                AgentStatus::Ready if !is_dropped => Lamp::On,
                AgentStatus::Paused => Lamp::Flashing,
                _ => Lamp::Off,
            });
        }
        Ok(state)
    }

    /// The automatic logouts on the switch that runs the account's queues.
    async fn logouts_at_home(&self, switch: &str, account: &Account) -> Logouts {
        let preference = self.catalog.preference(&account.id);
        for home in preference.homes(switch).into_iter().chain([switch]) {
            if let Some(logouts) = self.logouts_at(home).await {
                return Some(logouts);
            }
        }
        None
    }

    async fn logouts_at(&self, switch: &str) -> Logouts {
        let known = self.logouts.locked().get(switch).cloned();
        if let Some((_, logouts)) = known.filter(|(at, _)| at.elapsed() < LOGOUT_TIMEOUT) {
            return logouts;
        }
        let calls = self.calls.locked().upgrade()?;
        let reply = calls.ask_switch(switch, "hash_dump db fipple_logged_out");
        let logouts = timeout(LOGOUT_TIMEOUT, reply).await.ok().and_then(Result::ok).map(Arc::from);
        self.logouts.locked().insert(switch.to_owned(), (Instant::now(), logouts.clone()));
        logouts
    }
}
