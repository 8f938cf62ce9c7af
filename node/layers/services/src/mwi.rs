//! Message lamps: tells phones how many messages their owner has.
//!
//! FreeSWITCH sends a phone this news when a script fires the event `MESSAGE_WAITING`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_control::switch::scripts::{Reply, Script};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_model::{Folder, Mailbox, Message};
use fipple_pbx::directory::{Directory, Subscriber, device_of_registration};
use fipple_protocol::esl::{Event, names};
use fipple_store::documents::{
    ACCOUNT_DATABASE, Documents, MAILBOX_INDEX, TYPE_INDEX, database_of,
};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, sleep_until};

/// Phones that are notified at a time, and the pause after them. A switch needs about a millisecond
/// for each, and all of its phones register at once after it restarts.
const BATCH_PHONES: usize = 10;
const BATCH_PAUSE: Duration = Duration::from_millis(200);

/// When a node that has attached to a switch tells all phones there, because something may have
/// changed before. The calls come first.
const ALL_AFTER: Duration = Duration::from_secs(30);

/// The pause after the documents or the switch could not be read.
const RETRY_PAUSE: Duration = Duration::from_secs(30);

/// Phones of a switch that wait for news: as many as a large switch has. The others get theirs with
/// the next message.
const WAITING_MAX: usize = 100_000;

/// A phone that is due a message-waiting notification. Earlier variants are notified first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Phone {
    /// The messages of its owner have changed.
    Changed { account: String, device: String },
    /// It has subscribed to the messages of this login.
    Subscribed { realm: String, user: String },
    /// It has registered.
    Registered { account: String, device: String },
}

/// Tells phones about messages. Cloning is cheap: clones share what they know.
#[derive(Clone)]
pub(crate) struct Lamps {
    documents: Documents,
    directory: Directory,
    /// By switch.
    waiting: Arc<Mutex<BTreeMap<String, BTreeSet<Phone>>>>,
    woken: Arc<Notify>,
}

#[async_trait]
impl SwitchService for Lamps {
    fn subclasses(&self) -> &'static [&'static str] {
        &["sofia::register"]
    }

    fn events(&self) -> &'static [&'static str] {
        &["MESSAGE_QUERY"]
    }

    fn event(&self, switch: &str, event: Event<'_>) {
        let text = |name: &str| event.get(name).map(|value| value.text().into_owned());
        let phone = match text(names::EVENT_SUBCLASS) {
            None => text("Message-Account").as_deref().and_then(subscribed),
            // It only refreshes its registration, and knows the news.
            Some(_) if event.get("update-reg").is_some() => None,
            Some(_) => text("from-user").as_deref().and_then(registered),
        };
        self.note(switch, phone);
    }

    async fn serve(&self, switch: &str, api: SwitchApi) {
        let mut changed = self.documents.changed();
        let (mut count, _) = self.documents.changed_since(None);
        let mut all_due = Some(Instant::now() + ALL_AFTER);
        loop {
            let woken = self.woken.notified();
            tokio::pin!(woken);
            woken.as_mut().enable();
            changed.borrow_and_update();
            let (next, places) = self.documents.changed_since(Some(count));
            count = next;
            let is_due = all_due.is_some_and(|due| due <= Instant::now());
            let told = async {
                match places {
                    Some(places) => self.note_owners(switch, places).await?,
                    None => self.note_all(switch, &api).await?,
                }
                if is_due {
                    self.note_all(switch, &api).await?;
                }
                self.tell_next(switch, &api).await
            };
            match told.await {
                Ok(is_done) => {
                    all_due = all_due.filter(|_| !is_due);
                    if !is_done {
                        sleep(BATCH_PAUSE).await;
                        continue;
                    }
                }
                Err(error) => {
                    tracing::warn!(switch, %error, "cannot update the message lamps of phones");
                    all_due = Some(Instant::now() + RETRY_PAUSE);
                    sleep(RETRY_PAUSE).await;
                    continue;
                }
            }
            tokio::select! {
                biased;
                changed = changed.changed() => {
                    if changed.is_err() {
                        // The node stops.
                        return std::future::pending().await;
                    }
                }
                () = woken => {}
                () = sleep_until(all_due.unwrap_or_else(Instant::now)), if all_due.is_some() => {}
            }
        }
    }
}

/// The phone of a registration; none if it is not one of an account.
fn registered(name: &str) -> Option<Phone> {
    let (account, device) = device_of_registration(name)?;
    Some(Phone::Registered { account: account.to_owned(), device: device.to_owned() })
}

/// The phone that asks for the messages of `sip:user@realm`.
fn subscribed(address: &str) -> Option<Phone> {
    let (user, realm) = address.strip_prefix("sip:").unwrap_or(address).split_once('@')?;
    Some(Phone::Subscribed { realm: realm.to_owned(), user: user.to_owned() })
}

impl Lamps {
    pub(crate) fn new(documents: Documents, directory: Directory) -> Self {
        Self { documents, directory, waiting: Arc::default(), woken: Arc::default() }
    }

    fn waiting(&self) -> MutexGuard<'_, BTreeMap<String, BTreeSet<Phone>>> {
        self.waiting.locked()
    }

    fn note(&self, switch: &str, phones: impl IntoIterator<Item = Phone>) {
        let mut waiting = self.waiting();
        let waiting = waiting.entry(switch.to_owned()).or_default();
        let room = WAITING_MAX.saturating_sub(waiting.len());
        let before = waiting.len();
        waiting.extend(phones.into_iter().take(room));
        if waiting.len() > before {
            self.woken.notify_waiters();
        }
    }

    /// Notes the phones of those whose messages are among these documents.
    async fn note_owners(&self, switch: &str, places: Vec<(String, String)>) -> Result<(), Error> {
        let mut mailboxes = BTreeSet::new();
        for (database, document) in places {
            if document.starts_with("message-") {
                let names = self.documents.latest_texts(&database, &document, &[MAILBOX_INDEX]);
                mailboxes.extend(names.await?.into_iter().map(|name| (database.clone(), name)));
            }
        }
        for (database, mailbox) in mailboxes {
            let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) else { continue };
            let fields = self.documents.get(&database, &mailbox).await?.map(|entry| entry.fields());
            let fields = fields.unwrap_or_default();
            let Some(owner) = Mailbox::new(&mailbox, &fields).owner_id() else { continue };
            let devices = self.directory.devices_of(account, Some(owner)).await?;
            let changed = |device| Phone::Changed { account: account.to_owned(), device };
            self.note(switch, devices.into_iter().map(changed));
        }
        Ok(())
    }

    async fn note_all(&self, switch: &str, api: &SwitchApi) -> Result<(), Error> {
        let names = Directory::registrations(api).await?;
        self.note(switch, names.iter().filter_map(|name| registered(name)));
        Ok(())
    }

    /// Tells some of the phones that wait. True if no more do.
    async fn tell_next(&self, switch: &str, api: &SwitchApi) -> Result<bool, Error> {
        let batch: Vec<_> = {
            let waiting = self.waiting();
            waiting.get(switch).into_iter().flatten().take(BATCH_PHONES).cloned().collect()
        };
        let mut news = String::new();
        for phone in &batch {
            match self.news(switch, phone).await {
                Ok(one) => news.push_str(&one),
                // Another node keeps the account, but is not attached to the switch.
                Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        if !news.is_empty() {
            let answer = api.send(Script::LAMPS.command().line() + &news).await?;
            if !Reply(&answer).is_ok() {
                tracing::warn!(
                    switch,
                    answer = answer.trim_end(),
                    "the switch cannot tell phones about messages: run `fipple switch install` on \
                     it"
                );
            }
        }
        let mut waiting = self.waiting();
        let Some(waiting) = waiting.get_mut(switch) else { return Ok(true) };
        waiting.retain(|phone| !batch.contains(phone));
        Ok(waiting.is_empty())
    }

    /// The arguments that tell the switch's script about a phone; empty if nobody owns it.
    async fn news(&self, switch: &str, phone: &Phone) -> Result<String, Error> {
        let found = match phone {
            Phone::Changed { account, device } | Phone::Registered { account, device } => {
                self.directory.subscriber(account, device).await?
            }
            Phone::Subscribed { realm, user } => self.directory.subscribed(realm, user).await?,
        };
        let found = found.filter(|found| self.directory.may_serve(switch, &found.account));
        let Some(Subscriber { account, owner, addresses }) = found else {
            return Ok(String::new());
        };
        let (new, saved) = self.count(&account, &owner).await?;
        let told = addresses.iter().map(|address| format!(" {new}/{saved} {address}"));
        Ok(told.collect())
    }

    /// How many new and saved messages a user has.
    async fn count(&self, account: &str, user: &str) -> Result<(usize, usize), Error> {
        let (documents, database) = (&self.documents, database_of(account));
        let (mut new, mut saved) = (0, 0);
        let mailboxes = documents.find_all(&database, TYPE_INDEX, "vmbox");
        for mailbox in mailboxes.await? {
            let id = &mailbox.document;
            if Mailbox::new(id, &mailbox.fields()).owner_id() != Some(user) {
                continue;
            }
            for message in documents.messages_in(&database, id).await? {
                match Message(&message.fields()).folder() {
                    Folder::New => new += 1,
                    Folder::Saved => saved += 1,
                    Folder::Deleted => {}
                }
            }
        }
        Ok((new, saved))
    }
}
