//! A switch without emergency settings inherits those of another switch at its site.
//!
//! It keeps a copy in its own document, because it needs them most when the other one is gone.
//! Nothing is inherited across sites: a gateway stands for a street address.

use std::time::Duration;

use fipple_base::Error;
use fipple_control::calls::Calls;
use fipple_control::switch::NO_EMERGENCY_GATEWAY;
use fipple_pbx::catalog::{Catalog, Listed};
use fipple_protocol::inert;
use fipple_store::documents::Documents;
use serde_json::{Map, Value};
use tokio::time::{sleep, timeout};

use super::document::{self, GATEWAY, Inherited, Place};
use super::settings::Settings;

/// The inherited settings. Each is also a switch's global variable, with the prefix `fipple_`.
const SETTINGS: [&str; 4] =
    [GATEWAY, "second_emergency_gateway", "emergency_numbers", "emergency_test_number"];

/// How often the copy is compared. That normally takes two documents.
const INTERVAL: Duration = Duration::from_secs(2);

/// How long a self-managed switch may take to reply.
const REPLY_TIMEOUT: Duration = Duration::from_secs(3);

/// Keeps a switch's inherited settings current, until it is canceled.
pub(crate) async fn inherit(switch: String, documents: Documents, catalog: Catalog, calls: Calls) {
    loop {
        if let Err(error) = update(&switch, &documents, &catalog, &calls).await {
            tracing::debug!(%error, "cannot inherit the emergency settings, retrying");
        }
        sleep(INTERVAL).await;
    }
}

async fn update(
    switch: &str,
    documents: &Documents,
    catalog: &Catalog,
    calls: &Calls,
) -> Result<(), Error> {
    let all = catalog.now();
    let Some(own) = all.get(switch) else { return Ok(()) };
    if document::chosen(documents, Place::of(own)).await?.is_none_or(|it| it.contains_key(GATEWAY))
    {
        return Ok(());
    }
    let mut others: Vec<_> = all.iter().filter(|it| *it != own && it.shares_site(own)).collect();
    others.sort_by_key(|it| it.since_ms);
    let before = document::inherited(documents, Place::of(own)).await?;
    let mut after = before.clone().filter(|it| it.zone == own.zone);
    for other in others {
        let is_source = after.as_ref().is_some_and(|it| it.from == other.name);
        match settings_of(other, documents, calls).await? {
            Some(settings) if settings.contains_key(GATEWAY) => {
                let (from, zone) = (other.name.clone(), own.zone.clone());
                after = Some(Inherited { from, zone, settings });
                break;
            }
            // An outage changes nothing.
            None if is_source => break,
            Some(_) if is_source => after = None,
            _ if after.is_none() => {
                // The switch on which they were set may have been removed since.
                let handed_down = document::inherited(documents, Place::of(other)).await?;
                after = handed_down.filter(|it| it.zone == own.zone && all.get(&it.from).is_none());
            }
            _ => {}
        }
    }
    if after == before { Ok(()) } else { document::inherit(documents, Place::of(own), after).await }
}

/// The valid emergency settings that were made on a switch; none if they cannot be read now.
async fn settings_of(
    switch: &Listed,
    documents: &Documents,
    calls: &Calls,
) -> Result<Option<Map<String, Value>>, Error> {
    let settings = match switch.home() {
        Some(_) => document::chosen(documents, Place::of(switch)).await?,
        None => {
            let asked = calls.on_control_thread(variables(calls.clone(), switch.name.clone()));
            timeout(REPLY_TIMEOUT, asked).await.ok().flatten()
        }
    };
    let is_inherited = |setting: &(String, Value)| {
        SETTINGS.contains(&setting.0.as_str())
            && Settings::default().with(&Map::from_iter([setting.clone()])).is_ok()
    };
    Ok(settings.map(|all| all.into_iter().filter(is_inherited).collect()))
}

/// What the `site.xml` of a self-managed switch sets.
async fn variables(calls: Calls, switch: String) -> Option<Map<String, Value>> {
    let mut settings = Map::new();
    for name in SETTINGS {
        let reply =
            calls.ask_switch(&switch, inert!("global_getvar fipple_{}", name)).await.ok()?;
        let value = reply.trim().replace('|', ",");
        if !value.is_empty() && !value.starts_with('-') && value != NO_EMERGENCY_GATEWAY {
            settings.insert(name.to_owned(), value.into());
        }
    }
    Some(settings)
}
