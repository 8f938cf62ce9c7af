//! Lights the feature keys that phones watch on an attached switch.
//!
//! Each lamp follows from its document, whoever has changed that. The switch has the
//! subscriptions, so a node that attaches needs nothing from the one before.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_control::switch::scripts::{Feature, Reply, Script};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_model::FeatureKey;
use fipple_protocol::esl::Event;
use fipple_protocol::inert;
use fipple_store::documents::{Documents, database_of};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

use crate::barriers::{Barriers, Progress, Stage};
use crate::directory::Directory;
use crate::routing::{Lamp, Router};

/// Changes within this time share a pass, so that an import causes few.
const GATHER: Duration = Duration::from_millis(250);

/// The pause after a failure, and before all lamps are sent a second time: a switch that has just
/// started may not have had its SIP profiles yet.
const RETRY_PAUSE: Duration = Duration::from_secs(10);

/// How often all are sent after that. It also forgets the keys that nobody watches any more.
const REFRESH_INTERVAL: Duration = Duration::from_secs(600);

/// New subscriptions that wait at a switch. The next refresh finds any others.
const WAITING_MAX: usize = 10_000;

/// A prefix, an ID and a domain name, in bytes.
const ADDRESS_MAX: usize = 400;

/// Lamps in one command. mod_lua splits at most 128 arguments.
const BATCH_LAMPS: usize = 50;

pub(crate) struct KeyLamps {
    documents: Documents,
    directory: Directory,
    router: Arc<Router>,
    barriers: Barriers,
    /// By switch, the addresses that phones have just subscribed to, such as `night+ID@realm`.
    waiting: Mutex<BTreeMap<String, BTreeSet<String>>>,
    woken: watch::Sender<()>,
}

/// An account's keys on one switch.
#[derive(Default)]
struct Watched {
    /// By address; none if a phone has yet to be told.
    shown: BTreeMap<String, Option<Lamp>>,
    due: Option<Instant>,
}

/// The key and the realm of an address. Phones choose it, and it becomes part of a command.
fn parse(address: &str) -> Option<((FeatureKey, &str), &str)> {
    let is_plain = address.bytes().all(|it| it.is_ascii_alphanumeric() || b"+@._-".contains(&it));
    let (value, realm) =
        address.split_once('@').filter(|_| is_plain && address.len() <= ADDRESS_MAX)?;
    Some((FeatureKey::parse(value)?, realm))
}

#[async_trait]
impl SwitchService for KeyLamps {
    fn events(&self) -> &'static [&'static str] {
        &["PRESENCE_PROBE"]
    }

    fn event(&self, switch: &str, event: Event<'_>) {
        let address = event.get("to").map(|value| value.text().into_owned());
        let Some(address) = address.filter(|it| parse(it).is_some()) else { return };
        let mut waiting = self.waiting.locked();
        let waiting = waiting.entry(switch.to_owned()).or_default();
        if waiting.len() < WAITING_MAX && waiting.insert(address) {
            self.woken.send_replace(());
        }
    }

    async fn serve(&self, switch: &str, api: SwitchApi) {
        let mut period = RETRY_PAUSE;
        let mut progress = self.barriers.follow(Stage::FeatureKeys, switch);
        loop {
            let end = Instant::now() + period;
            if !api.has(Feature::KEYS) {
                progress.begin();
                progress.finish(true);
                progress.pause(RETRY_PAUSE).await;
            } else if let Err(error) = self.follow(switch, &api, end, &mut progress).await {
                progress.finish(false);
                tracing::warn!(switch, %error, "cannot update the lamps of feature keys");
                sleep(RETRY_PAUSE).await;
            } else {
                period = REFRESH_INTERVAL;
            }
        }
    }
}

impl KeyLamps {
    pub(crate) fn new(
        documents: Documents,
        directory: Directory,
        router: Arc<Router>,
        barriers: Barriers,
    ) -> Self {
        let (waiting, woken) = Default::default();
        Self { documents, directory, router, barriers, waiting, woken }
    }

    /// Sends all watched lamps, and then their changes until the `end`.
    async fn follow(
        &self,
        switch: &str,
        api: &SwitchApi,
        end: Instant,
        progress: &mut Progress,
    ) -> Result<(), Error> {
        let (mut changed, mut woken) = (self.documents.changed(), self.woken.subscribe());
        let (mut count, _) = self.documents.changed_since(None);
        let command = Script::LAMPS.verb("keys").args(FeatureKey::WORDS);
        let listed = api.send(command.line()).await?;
        let mut new =
            Vec::from_iter(Reply(&listed).lines().into_iter().flatten().map(String::from));
        let mut accounts = BTreeMap::<String, Watched>::new();
        progress.set_all_lagging(&BTreeSet::new());
        while Instant::now() < end {
            let awaited = progress.begin();
            new.extend(self.waiting.locked().remove(switch).unwrap_or_default());
            for address in std::mem::take(&mut new) {
                let Some((_, realm)) = parse(&address) else { continue };
                let Some(id) = self.directory.account_at(switch, realm).await? else { continue };
                let watched = accounts.entry(id).or_default();
                watched.shown.insert(address, None);
                watched.due = Some(Instant::now());
            }
            let (latest, places) = self.documents.changed_since(Some(count));
            let databases = places.map(|all| BTreeSet::from_iter(all.into_iter().map(|it| it.0)));
            count = latest;
            for (id, watched) in &mut accounts {
                if watched.due.take_if(|due| *due <= Instant::now()).is_some()
                    || awaited.contains(id)
                    || databases.as_ref().is_none_or(|all| all.contains(&database_of(id)))
                {
                    // One account's fault must not darken the lamps of the others.
                    let updated = self.update(switch, api, id, watched).await;
                    progress.set_lagging(id, updated.is_err());
                    if let Err(error) = updated {
                        tracing::debug!(switch, account = id, %error, "cannot light feature keys");
                        watched.shown.values_mut().for_each(|lamp| *lamp = None);
                        watched.due = Some(Instant::now() + RETRY_PAUSE);
                    }
                }
            }
            let next = accounts.values().filter_map(|it| it.due).fold(end, Instant::min);
            progress.finish(true);
            progress.pause(GATHER).await;
            tokio::select! {
                biased;
                Ok(()) = woken.changed() => {}
                Ok(()) = changed.changed(), if !accounts.is_empty() => {}
                () = sleep_until(next) => {}
                () = progress.raised() => {}
            }
        }
        Ok(())
    }

    async fn update(
        &self,
        switch: &str,
        api: &SwitchApi,
        account: &str,
        watched: &mut Watched,
    ) -> Result<(), Error> {
        let account = self.router.account(account).await?;
        let (mut words, mut unknown, mut spans) = (Vec::new(), BTreeSet::new(), Vec::new());
        for (address, shown) in &mut watched.shown {
            let Some((key, _)) = parse(address) else { continue };
            let state = self.router.keys.read(switch, &account, key).await?;
            let lamp = state.as_ref().map_or(Lamp::Off, |state| state.lamp);
            match state {
                Some(state) => spans.extend(state.lasts),
                None => _ = unknown.insert(address.clone()),
            }
            if shown.replace(lamp) != Some(lamp) {
                words.push(inert!("{} {}", dialog_state(lamp), address));
            }
        }
        // So an account has no more keys than its documents allow.
        watched.shown.retain(|address, _| !unknown.contains(address));
        watched.due = spans.into_iter().min().map(|span| Instant::now() + span);
        for batch in words.chunks(BATCH_LAMPS) {
            api.send(Script::LAMPS.verb("light").args(batch).line()).await?;
        }
        Ok(())
    }
}

/// As in RFC 4235.
fn dialog_state(lamp: Lamp) -> &'static str {
    match lamp {
        Lamp::Off => "terminated",
        Lamp::Flashing => "early",
        Lamp::On => "confirmed",
    }
}
