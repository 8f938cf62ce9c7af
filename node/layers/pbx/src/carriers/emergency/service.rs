//! Keeps an attached switch ready to connect emergency calls by itself.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_control::switch::gateway_lists;
use fipple_control::switch::scripts::{FileSet, PutError, Script, SwitchFiles};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::inert;
use fipple_store::documents::database_of;
use tokio::time::{Instant, sleep};

use super::{HAS_FILES, HAS_SCRIPT};
use crate::barriers::Stage;
use crate::carriers::Carriers;
use crate::carriers::service::SETTLE_PAUSE;
use crate::catalog::Catalog;

/// How often the switch is asked for changes. It reports none of these by itself.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// How often the switch looks up its gateways again, and its files are compared.
const REFRESH_INTERVAL: Duration = Duration::from_secs(300);

/// The share of a self-managed switch's `max-sessions` that only emergency calls can use.
const RESERVED_PERCENT: u32 = 10;

/// The switch's variables on which its gateways depend.
const VARIABLES: &str = "eval ${fipple_resolved}/${fipple_emergency_gateway}/\
                         ${fipple_second_emergency_gateway}/${fipple_trunk_families}";

/// Prepares each attached switch for emergency calls.
pub(crate) struct EmergencyService {
    pub(crate) carriers: Carriers,
    pub(crate) catalog: Catalog,
}

/// What this node knows about one switch.
#[derive(Default)]
struct Known {
    files: Option<SwitchFiles>,
    /// The files that this node has written, or found up to date.
    own: BTreeSet<String>,
    /// Up to which change of the carriers the files are current.
    changes: Option<u64>,
    variables: String,
    gateways_up: String,
    refreshed: Option<Instant>,
    max_sessions: Option<u32>,
    /// The accounts of which the switch has refused a file in the last update.
    lagging: BTreeSet<String>,
}

#[async_trait]
impl SwitchService for EmergencyService {
    async fn serve(&self, switch: &str, api: SwitchApi) {
        let mut changed = self.carriers.documents.changed();
        let (mut known, mut reported) = (Known::default(), None);
        let mut progress = self.catalog.barriers.follow(Stage::EmergencyRoutes, switch);
        loop {
            progress.begin();
            changed.borrow_and_update();
            known.lagging.clear();
            let problem = self.update(switch, &api, &mut known).await.err();
            progress.set_all_lagging(&known.lagging);
            progress.finish(problem.is_none() || !known.lagging.is_empty());
            let problem = problem.map(|error| error.to_string());
            if problem.is_some() && problem != reported {
                tracing::warn!(switch, problem, "cannot update the switch's emergency routes");
            }
            reported = problem;
            tokio::select! {
                biased;
                Ok(()) = changed.changed() => progress.pause(SETTLE_PAUSE).await,
                () = progress.raised() => {}
                () = sleep(POLL_INTERVAL) => {}
            }
        }
    }
}

impl EmergencyService {
    async fn update(&self, switch: &str, api: &SwitchApi, known: &mut Known) -> Result<(), Error> {
        if !is_set(api, HAS_SCRIPT).await? {
            return Ok(());
        }
        let mut up = String::new();
        for command in gateway_lists("up") {
            up += &api.run(command).await?;
        }
        if up != known.gateways_up
            || known.refreshed.is_none_or(|at| at.elapsed() >= REFRESH_INTERVAL)
        {
            api.run(Script::RESOLVER.verb("refresh").detached()).await?;
            (known.gateways_up, known.refreshed, known.changes) = (up, Some(Instant::now()), None);
        }
        let variables = api.run(VARIABLES).await?;
        if variables != known.variables {
            known.variables = variables;
            self.carriers.review_gateways().await;
        }
        reserve_sessions(api, known).await?;
        self.store_files(switch, api, known).await
    }

    async fn store_files(
        &self,
        switch: &str,
        api: &SwitchApi,
        known: &mut Known,
    ) -> Result<(), Error> {
        let changes = Some(self.carriers.changes().await?);
        if changes == known.changes {
            return Ok(());
        }
        let may_serve = |account: &str| self.catalog.may_serve(switch, account);
        let wanted = self.carriers.book.lock().await.files(may_serve);
        let set = FileSet::EMERGENCY_ROUTES;
        let listed = api.send(set.list()).await?;
        let mut present = set.names(&listed)?;
        // Routes go before the trunks that they use.
        present.sort();
        let files = known.files.get_or_insert(SwitchFiles::new(set));
        if known.own.is_empty() && !wanted.is_empty() {
            *files = set.read(api).await?;
        }
        files.note_listed(&present);
        // Files that this node has never heard of stay: it may lack their documents.
        for name in &present {
            let is_obsolete = match (wanted.get(*name), account_of(name)) {
                (Some(text), _) => text.is_empty(),
                (None, Some(id)) => {
                    known.own.contains(*name)
                        || self.carriers.documents.was_deleted(&database_of(id), id).await?
                }
                (None, None) => false,
            };
            if is_obsolete {
                // A gateway's addresses go with its settings.
                let addresses = name.replace("trunk.", "resolved.");
                files.delete(api, &[name, &addresses]).await?;
                known.own.remove(*name);
            }
        }
        let mut problem = None;
        let mut lagging = BTreeSet::new();
        // A trunk's settings arrive before the routes that use it.
        for is_trunk in [true, false] {
            for (name, text) in wanted.iter().rev() {
                if !text.is_empty() && name.starts_with("trunk.") == is_trunk {
                    known.own.insert(name.clone());
                    files.want(name, text);
                }
            }
            // One account's file must not hold up those of the others.
            while let Err(error) = files.flush(api).await {
                let PutError::Refused { .. } = error else { return Err(error.into()) };
                problem.get_or_insert(Error::from(error));
            }
        }
        if problem.is_some() {
            for (name, text) in &wanted {
                if !text.is_empty() && !files.has(name, text) {
                    lagging.extend(account_of(name).map(str::to_owned));
                }
            }
        }
        api.run(inert!("global_setvar {}=true", HAS_FILES)).await?;
        known.lagging = lagging;
        problem.map_or(Ok(()), Err).map(|()| known.changes = changes)
    }
}

/// The account to which a file belongs.
fn account_of(name: &str) -> Option<&str> {
    name.strip_prefix("routes.").or_else(|| name.strip_prefix("trunk.")?.split('-').next())
}

async fn is_set(api: &SwitchApi, variable: &str) -> Result<bool, Error> {
    Ok(api.run(inert!("global_getvar {}", variable)).await?.trim() == "true")
}

/// Sets the limit of `overload.xml`. A managed switch has it in its configuration.
async fn reserve_sessions(api: &SwitchApi, known: &mut Known) -> Result<(), Error> {
    let reply = api.run("fsctl max_sessions").await?;
    let limit: Option<u32> = reply.split_whitespace().last().and_then(|it| it.parse().ok());
    if let Some(limit) = limit.filter(|_| limit != known.max_sessions)
        && !is_set(api, "fipple_managed").await?
    {
        let ordinary = limit - limit.saturating_mul(RESERVED_PERCENT).div_ceil(100);
        api.run(inert!("global_setvar fipple_max_sessions={}", ordinary)).await?;
    }
    known.max_sessions = limit;
    Ok(())
}
