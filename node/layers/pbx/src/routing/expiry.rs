//! Deletes callflows from the memory of switches, a day after the last call has started them. Those
//! from web servers go when their call has ended.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use async_trait::async_trait;
use fipple_cluster::net::Locked;
use fipple_control::calls::SwitchStore;
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::inert;
use fipple_protocol::peer::Refusal;
use fipple_store::documents::Documents;
use tokio::time::{Instant, interval, interval_at};

/// How long a switch keeps a callflow after the last start, in seconds. The longest pause in a
/// callflow is a day.
pub(super) const KEPT_SECONDS: u64 = 25 * 3_600;

/// How often the attached node looks for old callflows.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(3_600);

/// How often it looks for the callflows of calls that have ended. Each answer of a web server takes
/// a few kilobytes until then.
const SWEEP_INTERVAL: Duration = Duration::from_secs(120);

/// How often the time of the last start is written, in seconds. To write it for each call would
/// cost the switch as much as the callflow itself.
const NOTED_EVERY_SECONDS: u64 = 3_600;

/// How many callflows' times are remembered: those that calls use within an hour.
const NOTED_MAX: usize = 10_000;

/// When callflows were last started, as this node has told their switches.
#[derive(Default)]
pub(super) struct Starts(Mutex<BTreeMap<(String, String), u64>>);

impl Starts {
    /// Notes on the switch that a call starts a callflow.
    pub(super) async fn note(
        &self,
        switch: &str,
        name: &str,
        store: &SwitchStore<'_>,
        now_ms: u64,
    ) {
        let now = now_ms / 1_000;
        {
            let mut noted = self.0.locked();
            let callflow = (switch.to_owned(), name.to_owned());
            if noted.get(&callflow).is_some_and(|before| now < before + NOTED_EVERY_SECONDS) {
                return;
            }
            if noted.len() >= NOTED_MAX {
                noted.clear();
            }
            noted.insert(callflow, now);
        }
        if let Err(error) = store.note_start(name, now).await {
            tracing::debug!(switch, "cannot note that a callflow has started: {error}");
        }
    }
}

/// Deletes old callflows from attached switches.
pub(crate) struct Expiry(pub(crate) Documents);

#[async_trait]
impl SwitchService for Expiry {
    async fn serve(&self, switch: &str, api: SwitchApi) {
        let mut looking = interval(EXPIRY_INTERVAL);
        let mut sweeping = interval_at(Instant::now() + SWEEP_INTERVAL, SWEEP_INTERVAL);
        loop {
            let deleted = tokio::select! {
                biased;
                _ = looking.tick() => expire(&api, self.0.expiry_ms() / 1_000).await,
                _ = sweeping.tick() => sweep(&api).await,
            };
            if let Err(error) = deleted {
                tracing::debug!(switch, "cannot delete old callflows: {error}");
            }
        }
    }
}

async fn expire(api: &SwitchApi, now: u64) -> Result<(), Refusal> {
    let starts = api.run(inert!("hash_dump db {}", SwitchStore::STARTS)).await?;
    for name in old(&starts, now) {
        delete(api, name, SwitchStore::STARTS).await?;
    }
    Ok(())
}

async fn sweep(api: &SwitchApi) -> Result<(), Refusal> {
    let calls = api.run(inert!("hash_dump db {}", SwitchStore::CALLS)).await?;
    for (name, call) in entries(&calls, SwitchStore::CALLS) {
        if api.run(inert!("uuid_exists {}", call)).await?.trim() == "false" {
            delete(api, name, SwitchStore::CALLS).await?;
        }
    }
    Ok(())
}

/// Deletes a callflow, and then its entry in the realm that lists it.
async fn delete(api: &SwitchApi, name: &str, list: &str) -> Result<(), Refusal> {
    for realm in [SwitchStore::CALLFLOWS, list] {
        api.run(inert!("hash delete/{}/{}", realm, name)).await?;
    }
    Ok(())
}

/// The names and values of a realm, from lines such as `D/REALM_NAME/VALUE`.
fn entries<'a>(dump: &'a str, realm: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    dump.lines().filter_map(move |line| {
        let (key, value) = line.strip_prefix("D/")?.split_once('/')?;
        Some((key.strip_prefix(realm)?.strip_prefix('_')?, value.trim()))
    })
}

/// The names of callflows that were last started long ago.
fn old(starts: &str, now: u64) -> impl Iterator<Item = &str> {
    entries(starts, SwitchStore::STARTS).filter_map(move |(name, started)| {
        (started.parse::<u64>().ok()? + KEPT_SECONDS < now).then_some(name)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_callflows_that_nobody_has_started_for_a_day_are_old() {
        let starts = "D/fipple_started_aa/1000\nD/fipple_started_bb/90000\nD/other_cc/1\n\
                      D/fipple_started_dd/x\n+OK\n";
        assert_eq!(old(starts, 1_000 + KEPT_SECONDS).count(), 0);
        assert_eq!(old(starts, 1_001 + KEPT_SECONDS).collect::<Vec<_>>(), ["aa"]);
    }
}
