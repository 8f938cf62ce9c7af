//! Message lamps: tells phones how many messages their user's own and shared mailboxes have.
//!
//! FreeSWITCH sends a phone this news when a script fires the event `MESSAGE_WAITING`. That reaches
//! registrations, and subscriptions to a SIP username. Other subscriptions, such as to `*97`, are
//! looked up on the switch and notified one by one, because the name does not identify the phone.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_cluster::net::Locked;
use fipple_control::switch::scripts::{Reply, Script};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_model::{Account, Document, Folder, Mailbox, Message};
use fipple_pbx::directory::{Directory, Subscriber, device_of_registration};
use fipple_protocol::esl::{Event, names};
use fipple_protocol::inert;
use fipple_store::documents::{ACCOUNT_DATABASE, Documents, MAILBOX_INDEX, database_of};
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

/// Registrations that are remembered, at about 20 bytes each: those of two large switches. Beyond
/// that, all are forgotten, and each phone gets one more NOTIFY.
const REGISTRATIONS_MAX: usize = 2 * WAITING_MAX;

/// Memberships that are remembered: several for each phone of a large switch. Beyond that, a former
/// member's MWI is corrected when their phone next subscribes.
const MEMBERS_MAX: usize = 3 * WAITING_MAX;

/// The longest Call-ID that is looked up, in bytes: the width of mod_sofia's column.
const CALL_ID_MAX: usize = 255;

/// A phone that is due a message-waiting notification. Earlier variants are notified first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Phone {
    /// The messages of its owner have changed.
    Changed { account: String, device: String },
    /// Whichever has subscribed to this mailbox, whose messages have changed.
    Watching { address: String },
    /// A subscription of `user` to `name` that the switch has listed. Call-IDs are in hex.
    Listed { call_id: String, realm: String, user: String, name: String },
    /// It has just subscribed to this name.
    Subscribed { call_id: String, realm: String, name: String },
    /// It has registered.
    Registered { account: String, device: String },
}

/// What a batch of phones needs from the switch.
#[derive(Default)]
struct News {
    /// The new and saved messages, by the script's name for the recipient.
    counts: BTreeMap<String, (usize, usize)>,
    /// The names whose subscriptions it has to list.
    lookups: Vec<String>,
}

/// Tells phones about messages. Cloning is cheap: clones share what they know.
#[derive(Clone)]
pub(crate) struct Lamps {
    documents: Documents,
    directory: Directory,
    /// By switch.
    waiting: Arc<Mutex<BTreeMap<String, BTreeSet<Phone>>>>,
    /// A hash of each registration that has been notified.
    registrations: Arc<Mutex<BTreeSet<u64>>>,
    /// The mailbox and the user of each membership that was counted, to notify former members too.
    members: Arc<Mutex<BTreeSet<(String, String)>>>,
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
        let header = |name: &str| event.get(name).map(|value| value.text().into_owned());
        let phone = match header(names::EVENT_SUBCLASS) {
            None => header("Message-Account")
                .and_then(|address| subscribed(&address, header("VM-sub-call-id"))),
            Some(_) => {
                let name = header("from-user").unwrap_or_default();
                // To the switch, a restart is a refresh too. Only the Call-ID is new.
                let is_new = self.remember((switch, &name, &header("call-id").unwrap_or_default()));
                registered(&name).filter(|_| is_new || event.get("update-reg").is_none())
            }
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
fn subscribed(address: &str, call_id: Option<String>) -> Option<Phone> {
    let (name, realm) = address.strip_prefix("sip:").unwrap_or(address).split_once('@')?;
    let call_id =
        to_hex(call_id.filter(|id| id.len() <= CALL_ID_MAX).unwrap_or_default().as_bytes());
    Some(Phone::Subscribed { call_id, realm: realm.to_owned(), name: name.to_owned() })
}

/// A subscription in the switch's list, unless the news for its name has reached it.
fn listed(line: &str, news: &News) -> Option<Phone> {
    let (call_id, rest) = line.split_once(' ')?;
    let (subscriber, address) = rest.split_once(' ')?;
    let ((user, realm), (name, _)) = (subscriber.rsplit_once('@')?, address.rsplit_once('@')?);
    let [call_id, realm, user, name] = [call_id, realm, user, name].map(str::to_owned);
    let is_due = call_id.len() <= 2 * CALL_ID_MAX && !news.counts.contains_key(address);
    is_due.then_some(Phone::Listed { call_id, realm, user, name })
}

impl Lamps {
    pub(crate) fn new(documents: Documents, directory: Directory) -> Self {
        Self {
            documents,
            directory,
            waiting: Arc::default(),
            registrations: Arc::default(),
            members: Arc::default(),
            woken: Arc::default(),
        }
    }

    /// Returns whether this switch, name and Call-ID are new.
    fn remember(&self, registration: (&str, &str, &str)) -> bool {
        let mut known = self.registrations.locked();
        if known.len() >= REGISTRATIONS_MAX {
            known.clear();
        }
        known.insert(BuildHasherDefault::<DefaultHasher>::default().hash_one(registration))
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

    /// Its present members, and those who may still have its messages in their MWI.
    fn members_of(&self, mailbox: Mailbox<'_>) -> BTreeSet<String> {
        let known = self.members.locked();
        let counted = known.range((mailbox.id.to_owned(), String::new())..);
        let counted = counted.take_while(|it| it.0 == mailbox.id).map(|it| it.1.as_str());
        let present = mailbox.member_ids().filter(|_| Document(mailbox.fields).is_a("vmbox"));
        counted.map(str::to_owned).chain(present.map(str::to_owned)).collect()
    }

    /// Notes the phones of those whose messages or shared mailboxes are among these documents.
    async fn note_owners(&self, switch: &str, places: Vec<(String, String)>) -> Result<(), Error> {
        let mut mailboxes = BTreeSet::new();
        for (database, document) in places {
            if document.starts_with("message-") {
                let names = self.documents.latest_texts(&database, &document, &[MAILBOX_INDEX]);
                mailboxes.extend(names.await?.into_iter().map(|name| (database.clone(), name)));
            } else if database.starts_with(ACCOUNT_DATABASE)
                && self.documents.keeps_whole(&database)
            {
                let fields = self.documents.get(&database, &document).await?.map(|it| it.fields());
                let fields = fields.unwrap_or_default();
                if !self.members_of(Mailbox::new(&document, &fields)).is_empty() {
                    mailboxes.insert((database, document));
                }
            }
        }
        for (database, mailbox) in mailboxes {
            let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) else { continue };
            let fields = self.documents.get(&database, &mailbox).await?.map(|entry| entry.fields());
            let fields = fields.unwrap_or_default();
            let mailbox = Mailbox::new(&mailbox, &fields);
            if let Some(entry) = self.documents.get(&database, account).await? {
                let fields = entry.fields();
                let address =
                    format!("{}@{}", mailbox.number(), Account::new(account, &fields).realm());
                let is_plain =
                    address.chars().all(|c| c.is_ascii_alphanumeric() || "*+@._-".contains(c));
                let is_due = is_plain && self.directory.may_serve(switch, account);
                self.note(switch, is_due.then_some(Phone::Watching { address }));
            }
            let mut users = self.members_of(mailbox);
            users.extend(mailbox.owner_id().map(str::to_owned));
            let mut all = self.directory.devices_by_user(account).await?;
            let devices = users.iter().filter_map(|user| all.remove(user)).flatten();
            let changed = |device| Phone::Changed { account: account.to_owned(), device };
            self.note(switch, devices.map(changed));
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
        // A phone that is noted again meanwhile needs another turn.
        let batch: Vec<_> = match self.waiting().get_mut(switch) {
            Some(waiting) => {
                std::iter::from_fn(|| waiting.pop_first()).take(BATCH_PHONES).collect()
            }
            None => return Ok(true),
        };
        if let Err(error) = self.tell(switch, api, &batch).await {
            self.note(switch, batch);
            return Err(error);
        }
        Ok(self.waiting().get(switch).is_none_or(BTreeSet::is_empty))
    }

    async fn tell(&self, switch: &str, api: &SwitchApi, batch: &[Phone]) -> Result<(), Error> {
        let mut news = News::default();
        for phone in batch {
            match self.gather(switch, phone, &mut news).await {
                // Another node may keep the account without being attached to the switch.
                Ok(()) | Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        if !news.counts.is_empty() {
            let mut command = Script::LAMPS.command();
            for (name, (new, saved)) in &news.counts {
                command = command.arg(inert!("{}/{} {}", new, saved, name));
            }
            let answer = api.send(command.line()).await?;
            if !Reply(&answer).is_ok() {
                tracing::warn!(
                    switch,
                    answer = answer.trim_end(),
                    "the switch cannot tell phones about messages: run `fipple switch install` on \
                     it"
                );
            }
        }
        if !news.lookups.is_empty() {
            let command = Script::LAMPS.verb("subscriptions").args(&news.lookups);
            let answer = api.send(command.line()).await?;
            // An older script answers with its usage.
            let lines = Reply(&answer).lines().into_iter().flatten();
            self.note(switch, lines.filter_map(|line| listed(line, &news)));
        }
        Ok(())
    }

    async fn gather(&self, switch: &str, phone: &Phone, news: &mut News) -> Result<(), Error> {
        let found = match phone {
            Phone::Changed { account, device } | Phone::Registered { account, device } => {
                let found = self.directory.subscriber(account, device).await?;
                let addresses = found.iter().flat_map(|found| &found.addresses);
                news.lookups.extend(addresses.filter(|it| it.contains('@')).cloned());
                found
            }
            Phone::Subscribed { call_id, realm, name } => {
                news.lookups.extend((!call_id.is_empty()).then(|| format!("={call_id}")));
                self.directory.subscribed(realm, name).await?
            }
            Phone::Watching { address } => {
                news.lookups.push(address.clone());
                None
            }
            Phone::Listed { call_id, realm, user, name } => {
                if let Some((account, _)) = self.directory.device_with(realm, user).await?
                    && self.directory.may_serve(switch, &account)
                {
                    let counts = self.count_named(&account, (realm, user), name).await?;
                    news.counts.insert(format!("={call_id}"), counts);
                }
                None
            }
        };
        let found = found.filter(|found| self.directory.may_serve(switch, &found.account));
        if let Some(Subscriber { account, owner, addresses }) = found {
            let counts = self.count_owned(&account, &owner).await?;
            news.counts.extend(addresses.into_iter().map(|address| (address, counts)));
        }
        Ok(())
    }

    /// A name is a SIP username or a mailbox number. Any other stands for the subscriber, as does
    /// that of a mailbox which only others share.
    async fn count_named(
        &self,
        account: &str,
        (realm, user): (&str, &str),
        name: &str,
    ) -> Result<(usize, usize), Error> {
        let mut phone = self.directory.subscribed(realm, name).await?;
        if phone.is_none() {
            phone = self.directory.subscribed(realm, user).await?;
            let subscriber = phone.as_ref().map_or("", |phone| phone.owner.as_str());
            let is_named = |it: Mailbox<'_>| {
                it.number() == name
                    && (it.member_ids().next().is_none() || it.is_open_to(subscriber))
            };
            if let Some(counts) = self.count(account, is_named).await? {
                return Ok(counts);
            }
        }
        let Some(phone) = phone else { return Ok((0, 0)) };
        self.count_owned(account, &phone.owner).await
    }

    async fn count_owned(&self, account: &str, user: &str) -> Result<(usize, usize), Error> {
        Ok(self.count(account, |it| it.is_open_to(user)).await?.unwrap_or_default())
    }

    /// How many new and saved messages these mailboxes have; none if there is no such mailbox.
    async fn count(
        &self,
        account: &str,
        is_wanted: impl Fn(Mailbox<'_>) -> bool,
    ) -> Result<Option<(usize, usize)>, Error> {
        let (documents, database) = (&self.documents, database_of(account));
        let mut counts = None;
        for (id, fields) in &documents.without_lost_values(&database, "vmbox").await? {
            if !is_wanted(Mailbox::new(id, fields)) {
                continue;
            }
            for user in Mailbox::new(id, fields).member_ids() {
                let mut members = self.members.locked();
                if members.len() < MEMBERS_MAX {
                    members.insert((id.clone(), user.to_owned()));
                }
            }
            let (new, saved) = counts.get_or_insert((0, 0));
            for message in documents.messages_in(&database, id).await? {
                match Message(&message.fields()).folder() {
                    Folder::New => *new += 1,
                    Folder::Saved => *saved += 1,
                    Folder::Deleted => {}
                }
            }
        }
        Ok(counts)
    }
}
