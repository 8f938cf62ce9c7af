//! Follows the registrations of each attached switch, and keeps the `places` of its phones current.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_model::Fields;
use fipple_protocol::esl::{Event, names};
use fipple_store::documents::database_of;
use tokio::sync::watch;
use tokio::time::sleep;

use super::places::{Sighting, patch};
use super::service::Registration;
use super::{Directory, admission, device_of_registration};
use crate::catalog::preference::zone_of;

/// Twice the phones of a large switch. Further ones are noticed when there is room.
const PHONES_MAX: usize = 100_000;

/// The registrations that are remembered for one login. Few phones share one.
const BINDINGS_MAX: usize = 16;

/// The pause after the documents or the switch could not be reached.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// The phones of one switch, by their registered names.
#[derive(Default)]
struct Phones {
    /// The Call-ID and the source of each registration.
    bindings: BTreeMap<String, Vec<(String, Option<SocketAddr>)>>,
    /// What has yet to be compared with the documents.
    waiting: BTreeMap<String, Sighting>,
}

impl Phones {
    /// A refresh from a new source is an arrival, and a phone has left with its last registration.
    fn note(&mut self, registration: Registration, mut sighting: Sighting) {
        let source = registration.source();
        let Registration { reg_user: name, token, .. } = registration;
        let mut bindings = self.bindings.remove(&name).unwrap_or_default();
        if sighting == Sighting::Refreshed && bindings.iter().all(|(_, known)| *known != source) {
            sighting = Sighting::Arrived;
        }
        bindings.retain(|(known, _)| *known != token);
        if sighting != Sighting::Left {
            bindings.insert(0, (token, source));
            bindings.truncate(BINDINGS_MAX);
        }
        if self.waiting.len() < PHONES_MAX && (sighting != Sighting::Left || bindings.is_empty()) {
            let known = self.waiting.entry(name.clone()).or_insert(sighting);
            *known = if bindings.is_empty() { sighting } else { sighting.max(*known) };
        }
        if !bindings.is_empty() && self.bindings.len() < PHONES_MAX {
            self.bindings.insert(name, bindings);
        }
    }
}

pub(crate) struct Locations {
    directory: Directory,
    /// By switch, once there is another one that could send it calls.
    phones: Mutex<BTreeMap<String, Phones>>,
    woken: watch::Sender<()>,
}

impl Locations {
    pub(crate) fn new(directory: Directory) -> Self {
        Self { directory, phones: Mutex::default(), woken: watch::Sender::default() }
    }

    fn with<T>(&self, switch: &str, work: impl FnOnce(&mut Phones) -> T) -> Option<T> {
        self.phones.locked().get_mut(switch).map(work)
    }

    async fn write(&self, switch: &str, name: &str, sighting: Sighting) -> Result<(), Error> {
        let Directory { documents, routes, .. } = &self.directory;
        let Some((account, device)) = device_of_registration(name) else { return Ok(()) };
        let found = match self.directory.find(account, device).await {
            // Another node keeps the account.
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => None,
            found => found?,
        };
        let Some(found) = found else { return Ok(()) };
        let zone = zone_of(documents, &database_of(account), found.device()).await?;
        let outranks = |other: &str| {
            let preference = routes.catalog.preference(account);
            let order = preference.order(zone.as_deref());
            let first = order.iter().find(|it| it.name == switch || it.name == other);
            first.is_some_and(|it| it.name == switch) || !routes.is_alive(other)
        };
        if routes.catalog.may_serve(switch, account) {
            let note = |current: &Fields| patch(current, switch, sighting, outranks);
            documents.amend(&database_of(account), device, &note).await?;
        }
        Ok(())
    }

    /// Notes where phones are, until it is canceled.
    async fn follow(&self, switch: &str, api: &SwitchApi) {
        let (routes, mut woken) = (&self.directory.routes, self.woken.subscribe());
        routes.changed(&true, || routes.outlook(switch).routes.is_empty()).await;
        self.phones.locked().insert(switch.to_owned(), Phones::default());
        // Nobody has heard of phones that registered before, or while no node was attached.
        let earlier = loop {
            match Registration::list(api).await {
                Ok(rows) => break rows,
                Err(error) => tracing::warn!(switch, %error, "cannot list the registered phones"),
            }
            sleep(RETRY_PAUSE).await;
        };
        // They wait apart, so that they hold up no phone that moves meanwhile.
        let earlier = self.with(switch, |phones| {
            let moved = std::mem::take(&mut phones.waiting);
            earlier.into_iter().for_each(|row| phones.note(row, Sighting::Found));
            std::mem::replace(&mut phones.waiting, moved)
        });
        let mut earlier = earlier.unwrap_or_default();
        loop {
            let next = self.with(switch, |phones| phones.waiting.pop_first()).flatten();
            let Some((name, sighting)) = next.or_else(|| earlier.pop_first()) else {
                let _never_closed = woken.changed().await;
                continue;
            };
            earlier.remove(&name);
            if let Err(error) = self.write(switch, &name, sighting).await {
                tracing::warn!(switch, %error, "cannot note where a phone is");
                earlier.insert(name, sighting);
                sleep(RETRY_PAUSE).await;
            }
        }
    }
}

#[async_trait]
impl SwitchService for Locations {
    fn subclasses(&self) -> &'static [&'static str] {
        &["sofia::register", "sofia::unregister", "sofia::expire"]
    }

    fn event(&self, switch: &str, event: Event<'_>) {
        self.with(switch, |phones| {
            let contact = event.get("contact").map(|it| it.text().into_owned()).unwrap_or_default();
            let sighting = match event.get(names::EVENT_SUBCLASS) {
                Some(subclass) if !subclass.is("sofia::register") => Sighting::Left,
                // The Path of a proxy, which sends a phone to one switch at a time.
                _ if contact.contains(";lr") || contact.contains("%3Blr") => Sighting::Arrived,
                _ => Sighting::Refreshed,
            };
            phones.note(Registration::of(event), sighting);
            self.woken.send_replace(());
        });
    }

    async fn serve(&self, switch: &str, api: SwitchApi) {
        let routes = &self.directory.routes;
        tokio::join!(admission::keep_open(routes, switch, &api), self.follow(switch, &api));
    }
}
