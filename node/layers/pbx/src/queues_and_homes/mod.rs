//! Lets several switches act as one phone system, and run queues without a node.
//!
//! The attached node keeps a `file` for each account on its switch. From there on, the scripts do
//! all the work: `deploy/freeswitch/README.md` lists them.

mod file;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_cluster::net::Clock;
use fipple_control::switch::scripts::{Feature, FileSet, SwitchFiles};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::esl::Event;
use fipple_store::documents::{Documents, database_of};
use tokio::sync::broadcast;
use tokio::time::{Instant, sleep_until};

use crate::barriers::Stage;
use crate::directory::Routes;
use crate::routing::Router;

/// The pause after a failure, and between two looks at a switch that lacks the scripts.
const RETRY_PAUSE: Duration = Duration::from_secs(10);

/// How often a file with permits or music is rebuilt without a change in its account. Rates,
/// ancestors and the switch's copies of media change too.
const REVIEW_INTERVAL: Duration = Duration::from_secs(60);

/// With this event, a switch asks for the permit of a callback.
const PERMIT_EVENT: &str = "fipple::breakout";

/// Further requests are dropped. A switch repeats them until it has its permit.
const REQUESTS_MAX: usize = 64;

/// The switch and the account of each such request.
pub(crate) struct Requests(broadcast::Sender<(String, String)>);

impl Default for Requests {
    fn default() -> Self {
        Self(broadcast::Sender::new(REQUESTS_MAX))
    }
}

pub(crate) struct AccountFileSynchronizer {
    pub(crate) documents: Documents,
    pub(crate) router: Arc<Router>,
    pub(crate) routes: Routes,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) requests: Requests,
}

/// An attached switch.
struct Attached<'a> {
    name: &'a str,
    api: SwitchApi,
    /// Its folder for fipple's media.
    sounds: String,
    /// By account.
    files: SwitchFiles,
}

#[async_trait]
impl SwitchService for AccountFileSynchronizer {
    fn subclasses(&self) -> &'static [&'static str] {
        &[PERMIT_EVENT]
    }

    fn event(&self, switch: &str, event: Event<'_>) {
        if let Some(account) = event.get("Account") {
            let _ = self.requests.0.send((switch.to_owned(), account.text().into_owned()));
        }
    }

    async fn serve(&self, switch: &str, api: SwitchApi) {
        let mut attached = self.wait_for_scripts(switch, &api).await;
        let mut requests = self.requests.0.subscribe();
        let mut served = self.routes.catalog.servable_by(switch).passing_as(Stage::QueuesAndHomes);
        let mut reviews: BTreeMap<String, Instant> = BTreeMap::new();
        for account in attached.files.names() {
            // `served` does not report one that was deleted before this node attached.
            if self.documents.was_deleted(&database_of(account), account).await.unwrap_or(false) {
                reviews.insert(account.clone(), Instant::now());
            }
        }
        loop {
            let next = reviews.values().min().copied();
            let mut accounts = tokio::select! {
                biased;
                accounts = served.next() => accounts,
                () = sleep_until(next.unwrap_or_else(Instant::now)), if next.is_some() => {
                    BTreeSet::new()
                }
                request = requests.recv() => {
                    let own = request.ok().filter(|it| it.0 == switch && served.contains(&it.1));
                    own.map(|(_, account)| account).into_iter().collect()
                }
            };
            let now = Instant::now();
            accounts.extend(reviews.iter().filter(|it| *it.1 <= now).map(|it| it.0.clone()));
            for account in accounts {
                let updated = self.update(&mut attached, &account, served.contains(&account)).await;
                let is_complete = updated.as_ref().is_ok_and(|file| !file.lacks_media);
                served.progress.set_lagging(&account, !is_complete);
                let pause = match updated {
                    Ok(file) => file.needs_review.then_some(REVIEW_INTERVAL),
                    Err(error) => {
                        tracing::warn!(
                            switch, account, %error,
                            "cannot update the switch's features"
                        );
                        Some(RETRY_PAUSE)
                    }
                };
                match pause {
                    Some(pause) => reviews.insert(account, now + pause),
                    None => reviews.remove(&account),
                };
                // Calls share this thread.
                tokio::task::yield_now().await;
            }
        }
    }
}

impl AccountFileSynchronizer {
    async fn wait_for_scripts<'a>(&self, switch: &'a str, api: &SwitchApi) -> Attached<'a> {
        let mut progress = self.routes.catalog.barriers.follow(Stage::QueuesAndHomes, switch);
        loop {
            progress.begin();
            match Attached::read(switch, api).await {
                Ok(Some(attached)) => return attached,
                // A switch without the scripts keeps no file, so none is outdated.
                without => progress.finish(without.is_ok()),
            }
            progress.pause(RETRY_PAUSE).await;
        }
    }

    /// Returns the file that the switch has now.
    async fn update(
        &self,
        switch: &mut Attached<'_>,
        account: &str,
        is_served: bool,
    ) -> Result<file::File, Error> {
        let file =
            if is_served { self.file(switch, account).await? } else { file::File::default() };
        if file.text.is_empty() {
            switch.files.delete(&switch.api, &[account]).await?;
        } else {
            switch.files.put(&switch.api, account, &file.text).await?;
        }
        Ok(file)
    }
}

impl<'a> Attached<'a> {
    /// None while it has the scripts of an earlier release.
    async fn read(name: &'a str, api: &SwitchApi) -> Result<Option<Self>, Error> {
        if !api.features().await?.has(Feature::HOMES) {
            return Ok(None);
        }
        let sounds = format!("{}/fipple", api.run("global_getvar recordings_dir").await?.trim());
        let set = FileSet::FEATURES;
        let mut files = set.read(api).await?;
        files.note_listed(&set.names(&api.send(set.list()).await?)?);
        Ok(Some(Self { name, api: api.clone(), sounds, files }))
    }
}
