//! Keeps an attached switch up to date about its phones.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::MutexGuard;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::esl::Event;
use fipple_protocol::peer::Refusal;
use serde::Deserialize;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};

use super::changes::{FLUSH_ALL, Follower, Stale};
use super::copies::Copies;
use super::{Directory, device_of_registration};
use crate::barriers::{Progress, Stage};

/// The pause after the documents or the switch could not be read.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// How often a switch that serves browsers forgets all logins. Theirs end, and it would not notice.
const FORGETS_AFTER: Duration = Duration::from_secs(3_600);

/// What `show registrations` lists. A large switch has 50,000 rows.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Registrations {
    rows: Vec<Registration>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Registration {
    pub(super) reg_user: String,
    /// Its Call-ID.
    pub(super) token: String,
    network_ip: String,
    network_port: String,
}

impl Registration {
    pub(super) fn of(event: Event<'_>) -> Self {
        let user = if event.get("from-user").is_some() { "from-user" } else { "user" };
        let [reg_user, token, network_ip, network_port] =
            [user, "call-id", "network-ip", "network-port"]
                .map(|name| event.get(name).map(|it| it.text().into_owned()).unwrap_or_default());
        Self { reg_user, token, network_ip, network_port }
    }

    pub(super) async fn list(api: &SwitchApi) -> Result<Vec<Self>, Refusal> {
        let list = api.run("show registrations as json").await?;
        Ok(serde_json::from_str::<Registrations>(&list).unwrap_or_default().rows)
    }

    pub(super) fn source(&self) -> Option<SocketAddr> {
        Some(SocketAddr::new(self.network_ip.parse().ok()?, self.network_port.parse().ok()?))
    }
}

/// The accounts that have phones on each switch, or are expected there.
pub(super) type Seen = BTreeMap<String, BTreeSet<String>>;

/// Whether a switch has answered with the value of a variable.
fn is_set(answer: &str) -> bool {
    answer.starts_with(|first: char| first.is_ascii_alphanumeric())
}

#[async_trait]
impl SwitchService for Directory {
    fn subclasses(&self) -> &'static [&'static str] {
        &["sofia::register"]
    }

    fn event(&self, switch: &str, event: Event<'_>) {
        self.note(switch, &Registration::of(event));
    }

    async fn serve(&self, switch: &str, api: SwitchApi) {
        let (sender, changes) = mpsc::channel(1);
        tokio::select! {
            biased;
            () = self.keep_current(switch, api, changes) => {}
            () = self.follow_served(switch, sender) => {}
        }
    }
}

impl Directory {
    /// Reports the accounts that the switch has begun or ceased to serve.
    async fn follow_served(&self, switch: &str, changes: mpsc::Sender<BTreeSet<String>>) {
        let mut served = self.routes.catalog.served_by(switch).passing_as(Stage::PhoneAccounts);
        let mut known = BTreeSet::new();
        loop {
            let mut accounts = served.next().await;
            accounts.retain(|account| match served.contains(account) {
                true => known.insert(account.clone()),
                false => known.remove(account),
            });
            if !accounts.is_empty() && changes.send(accounts).await.is_err() {
                return;
            }
        }
    }

    async fn keep_current(
        &self,
        switch: &str,
        api: SwitchApi,
        mut served: mpsc::Receiver<BTreeSet<String>>,
    ) {
        let (mut follower, mut copies) = (self.follow(switch), Copies::new());
        let mut newly_seen = self.newly_seen.subscribe();
        let mut forgets_at = Instant::now() + FORGETS_AFTER;
        let mut outlook = self.routes.outlook(switch);
        let mut progress = self.routes.catalog.barriers.follow(Stage::Phones, switch);
        loop {
            let told = async {
                tokio::select! {
                    biased;
                    stale = self.next(&mut follower) => {
                        self.tell(switch, &api, stale?, &mut copies).await
                    }
                    _ = newly_seen.changed() => {
                        copies.plan_round();
                        Ok(())
                    }
                    Some(accounts) = served.recv() => {
                        self.prepare_for(switch, &api, accounts, &mut copies).await
                    }
                    new = self.routes.changed(&outlook, || self.routes.outlook(switch)) => {
                        if std::mem::replace(&mut outlook, new).routes != outlook.routes {
                            copies.outdate_all();
                        }
                        follower.flush_all();
                        Ok(())
                    }
                    // After the branches above, whose work belongs to the pass.
                    () = progress.raised() => {
                        let pass =
                            self.pass(switch, &api, &mut follower, &mut copies, &mut progress);
                        let passed = Box::pin(pass).await;
                        progress.finish(passed.is_ok());
                        passed
                    }
                    () = copies.due() => {
                        self.copy_next(switch, &api, &mut copies).await
                    }
                    () = sleep_until(forgets_at) => {
                        forgets_at = Instant::now() + FORGETS_AFTER;
                        let web_name = api.run("global_getvar fipple_web_name").await;
                        if web_name.is_ok_and(|name| is_set(&name)) {
                            api.run(FLUSH_ALL).await?;
                        }
                        Ok(())
                    }
                }
            };
            if let Err(error) = told.await {
                tracing::warn!(switch, %error, "cannot tell the switch which phones have changed");
                // Updates for the switch may have been lost, so its whole cache is flushed.
                follower = self.follow(switch);
                copies.confirmed.clear();
                sleep(RETRY_PAUSE).await;
            }
        }
    }

    /// Does at once for a barrier what is otherwise spread over seconds or minutes.
    async fn pass(
        &self,
        switch: &str,
        api: &SwitchApi,
        follower: &mut Follower,
        copies: &mut Copies,
        progress: &mut Progress,
    ) -> Result<(), Error> {
        let accounts = progress.begin();
        let stale = self.unreported(follower).await?;
        self.tell(switch, api, stale, copies).await?;
        // The switch may have cached the answer of a node that did not have a change yet.
        let mut flushes = follower.planned_flushes();
        for account in accounts {
            if !copies.confirmed.contains(&account) {
                flushes.extend(self.flushes(switch, &account).await?);
                let is_copied = self.copy_now(switch, api, &account, copies).await?;
                progress.set_lagging(&account, !is_copied);
                copies.confirmed.extend(is_copied.then_some(account));
            }
        }
        if flushes.iter().any(|command| *command == FLUSH_ALL) {
            flushes = vec![FLUSH_ALL.into()];
        }
        for command in flushes {
            api.run(command).await?;
        }
        Ok(())
    }

    pub(super) fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.locked()
    }

    /// Plans the copies of accounts that have come or gone.
    async fn prepare_for(
        &self,
        switch: &str,
        api: &SwitchApi,
        accounts: BTreeSet<String>,
        copies: &mut Copies,
    ) -> Result<(), Error> {
        let has_lost_any = accounts.iter().any(|it| self.routes.catalog.has_withdrawn(switch, it));
        self.seen().entry(switch.to_owned()).or_default().extend(accounts.iter().cloned());
        copies.outdate(accounts);
        copies.plan_round();
        if has_lost_any {
            self.tell(switch, api, Stale::everything(), copies).await?;
        }
        Ok(())
    }

    /// Notes that a phone has registered with a switch.
    fn note(&self, switch: &str, registration: &Registration) {
        let Some((account, _)) = device_of_registration(&registration.reg_user) else { return };
        if let Some(source) = registration.source() {
            self.guard.trust(&registration.reg_user, source);
        }
        let mut seen = self.seen();
        if !seen.get(switch).is_some_and(|accounts| accounts.contains(account)) {
            seen.entry(switch.to_owned()).or_default().insert(account.to_owned());
            self.newly_seen.send_replace(());
        }
    }

    /// An account that has phones on the switch, and is not among these.
    pub(super) fn account_without_copy(
        &self,
        switch: &str,
        copied: &BTreeSet<String>,
    ) -> Option<String> {
        self.seen().get(switch)?.difference(copied).next().cloned()
    }

    /// The names under which a switch keeps its registrations.
    pub async fn registrations(api: &SwitchApi) -> Result<Vec<String>, Refusal> {
        Ok(Registration::list(api).await?.into_iter().map(|row| row.reg_user).collect())
    }

    /// Tells the switch what has changed.
    async fn tell(
        &self,
        switch: &str,
        api: &SwitchApi,
        stale: Stale,
        copies: &mut Copies,
    ) -> Result<(), Error> {
        copies.outdate(stale.accounts);
        let mut registered = Vec::new();
        if stale.check_registrations {
            registered = Registration::list(api).await?;
            registered.iter().for_each(|row| self.note(switch, row));
            // The nodes that the switch asks may be down, and then it has nothing but its copies.
            self.copy_first(switch, api, copies).await?;
        }
        for command in &stale.commands {
            api.run(command).await?;
        }
        let names: Vec<_> = registered.into_iter().map(|row| row.reg_user).collect();
        for command in self.logouts(switch, names.iter().map(String::as_str)).await? {
            api.run(command).await?;
        }
        Ok(())
    }
}
