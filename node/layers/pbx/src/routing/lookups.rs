//! Looks up what a step has to know at this moment.

use std::time::Duration;

use fipple_base::Error;
use fipple_base::boxed;
use fipple_callflow::engine::{Account, Facts, Fields, Wanted};
use fipple_callflow::{Privacy, has_conference_number, user_of};
use fipple_control::calls::AccountCall;
use fipple_control::switch::scripts::Feature;
use fipple_model::{Audio, Document, Mailbox, Media, Trunk, User};
use fipple_rates::{Money, Rate, Tariff};
use fipple_store::documents::{TYPE_INDEX, database_of};
use serde_json::Value;
use tokio::time::{Instant, timeout, timeout_at};

use super::Router;
use crate::ancestors::{line_of, trunks_of};
use crate::carriers::emergency::Site;
use crate::media::{SoundId, Sounds};
use crate::rates::Found;
use crate::stream_ticket::seal;

/// How long phones wait to ring while new hold music or a prompt is copied to their switch. The
/// copying then continues for later calls.
pub(super) const BEFORE_RINGING_WAIT: Duration = Duration::from_millis(500);

/// How long a step waits for a new recording to be collected. One that takes longer is unlikely to
/// move just as it is opened.
const COLLECTION_WAIT: Duration = Duration::from_secs(2);

/// The fields with the numbers that select a conference.
const CONFERENCE_NUMBERS: &[&[&str]] =
    &[&["conference_numbers"], &["member", "numbers"], &["moderator", "numbers"]];

impl Router {
    /// A document for a call on `switch`. Waits while its audio is on the way.
    async fn once_collected(
        &self,
        database: &str,
        id: &String,
        switch: &str,
    ) -> Result<Vec<(String, Fields)>, Error> {
        let (mut changed, begun) = (self.documents.changed(), Instant::now());
        loop {
            let found = self.one(database, Some(id)).await?;
            let wait = found.first().and_then(|(_, fields)| self.wait_for_audio(fields, switch));
            let Some(wait) = wait else { return Ok(found) };
            if !matches!(timeout_at(begun + wait, changed.changed()).await, Ok(Ok(()))) {
                return Ok(found);
            }
        }
    }

    /// How long a call on `switch` waits for a document's audio to be collected, if at all.
    fn wait_for_audio(&self, fields: &Fields, switch: &str) -> Option<Duration> {
        let source = Audio(fields).uncollected_on()?;
        // Applications play a recording at once, which is when a node moves its file.
        if Document(fields).is_a("recording") {
            return Some(COLLECTION_WAIT);
        }
        // Other switches can play a message only once nodes have it, which is slow on a thin link.
        let is_coming = Document(fields).is_a("message")
            && Audio(fields).hash().is_none()
            && source != switch
            && self.sounds.reaches(source);
        is_coming.then_some(Sounds::WAIT_MAX)
    }

    /// The path of a recording's copy on a switch, if there is one.
    #[boxed]
    pub(super) async fn copy_of(
        &self,
        account: &Account,
        hash: &str,
        switch: &str,
    ) -> Vec<(String, Fields)> {
        let Some(sound) = SoundId::new(&database_of(&account.id), hash) else { return Vec::new() };
        let path = self.sounds.place(switch, &sound).await;
        path.map(|path| (path, Fields::new())).into_iter().collect()
    }

    /// Looks things up until the engine has decided something outside of any call. This ends,
    /// because it asks each question once.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub(crate) async fn settle<T>(
        &self,
        account: &Account,
        facts: &mut Facts,
        decide: impl Fn(&Facts) -> Result<T, Vec<Wanted>>,
    ) -> Result<T, Error> {
        loop {
            let wanted = match decide(facts) {
                Ok(decided) => return Ok(decided),
                Err(wanted) => wanted,
            };
            for one in wanted {
                let found = match &one {
                    Wanted::Sound(hash) => self.copy_of(account, hash, &facts.switch).await,
                    Wanted::Speech(text) => {
                        self.stored_speech(account, text, &facts.sounds).await?
                    }
                    _ => self.look(account, &one, None).await?,
                };
                facts.live.insert(one, found);
            }
        }
    }

    /// The ticket for a stream; none if the switch could not use it.
    async fn ticket(
        &self,
        account: &Account,
        wish: &str,
        call: &AccountCall<'_>,
    ) -> Result<Option<String>, Error> {
        let AccountCall { channel, switch, .. } = call;
        if !switch.has_feature(Feature::STREAM).await? {
            tracing::warn!(switch = channel.switch, "streams need `fipple switch install` there");
            return Ok(None);
        }
        let (wish, step) =
            (serde_json::from_str(wish).unwrap_or_default(), channel.done.to_string());
        let occasion = (step.as_str(), self.host.clock.unix_ms());
        seal(&self.documents, (&account.id, &channel.uuid), wish, occasion).await.map(Some)
    }

    /// Answers the questions that documents cannot.
    async fn look_at_call(
        &self,
        account: &Account,
        wanted: &Wanted,
        call: &AccountCall<'_>,
    ) -> Result<Vec<(String, Fields)>, Error> {
        Ok(match wanted {
            Wanted::Sound(hash) => self.copy_of(account, hash, &call.channel.switch).await,
            Wanted::HoldMusic(hash) => {
                let copy = self.copy_of(account, hash, &call.channel.switch);
                timeout(BEFORE_RINGING_WAIT, copy).await.unwrap_or_default()
            }
            Wanted::Variable(name) if name == Privacy::VARIABLE => {
                let all = call.switch.variables("").await?;
                let privacy = Privacy::of_channel(|name| all.get(name).map(String::as_str));
                vec![(privacy.mode().to_owned(), Fields::new())]
            }
            Wanted::Variable(name) => {
                let value = call.switch.variable(name).await?;
                value.map(|value| (value, Fields::new())).into_iter().collect()
            }
            Wanted::Ticket(wish) => {
                let ticket = self.ticket(account, wish, call).await?;
                ticket.map(|ticket| (ticket, Fields::new())).into_iter().collect()
            }
            Wanted::SiteEmergency(number) => {
                let is_taken = Site::intercepts(&call.switch, number).await?;
                Vec::from_iter(is_taken.then(|| (number.clone(), Fields::new())))
            }
            Wanted::Speaker => {
                let speaker = super::speaking::speaker(call).await?;
                speaker.map(|speaker| (speaker, Fields::new())).into_iter().collect()
            }
            _ => Vec::new(),
        })
    }

    /// Answers one question of the engine. Faxes, probes and dry runs have no `call`.
    #[boxed]
    pub(super) async fn look(
        &self,
        account: &Account,
        wanted: &Wanted,
        call: Option<&AccountCall<'_>>,
    ) -> Result<Vec<(String, Fields)>, Error> {
        let switch = call.map_or("", |call| call.channel.switch.as_str());
        let database = database_of(&account.id);
        let mut found = match wanted {
            Wanted::Document(id) => self.once_collected(&database, id, switch).await?,
            Wanted::DevicesOf(user) => {
                self.all(&database, "device", |fields| user_of(fields) == user).await?
            }
            Wanted::Login(name) => self.holder(&database, "sip_username", name).await?,
            Wanted::Hotdesk(number) => {
                let logs_in = |one: &Fields| User::new("", one).hotdesk().login() == Some(number);
                let users = self.all(&database, "user", logs_in).await?;
                self.documents.by_claim(&database, users, &[&["hotdesk", "id"]], number).await?
            }
            Wanted::Listed(directory) => {
                let is_listed =
                    |fields: &Fields| User::new("", fields).directories().get(directory).is_some();
                self.all(&database, "user", is_listed).await?
            }
            Wanted::MailboxesOf(user) => {
                let is_owned = |one: &Fields| Mailbox::new("", one).owner_id() == Some(user);
                self.all(&database, "vmbox", is_owned).await?
            }
            Wanted::MailboxesSharedWith(user) => {
                let is_shared =
                    |it: &Fields| Mailbox::new("", it).member_ids().any(|id| id == user);
                self.all(&database, "vmbox", is_shared).await?
            }
            Wanted::Conference(number) => {
                let has_number = |one: &Fields| has_conference_number(one, number);
                let rooms = self.all(&database, "conference", has_number).await?;
                self.documents.by_claim(&database, rooms, CONFERENCE_NUMBERS, number).await?
            }
            Wanted::Mailbox(number) => self.holder(&database, "mailbox", number).await?,
            Wanted::MessagesOf(mailbox) => {
                let found = self.documents.messages_in(&database, mailbox).await?;
                found.iter().map(|entry| (entry.document.clone(), entry.fields())).collect()
            }
            Wanted::Prompt(name) => {
                self.all(&database, "media", |one| Media(one).prompt_id() == Some(name)).await?
            }
            Wanted::Sound(_)
            | Wanted::HoldMusic(_)
            | Wanted::Variable(_)
            | Wanted::Ticket(_)
            | Wanted::Speaker
            | Wanted::SiteEmergency(_)
            | Wanted::Speech(_)
            | Wanted::Download(_)
            | Wanted::Ability(_)
            | Wanted::Transcript(_)
            | Wanted::Warnings(_)
            | Wanted::Pivot(_) => {
                let Some(call) = call else { return Ok(Vec::new()) };
                return self.look_at_call(account, wanted, call).await;
            }
            Wanted::Accounts => return self.chains.of(&account.id).await,
            Wanted::Carriers => trunks_of(&self.documents, account.view()).await?,
            Wanted::Tariffs(number) => self.tariffs(account, number, call).await?,
            Wanted::Secret(sealed) => {
                let sealed = serde_json::from_str(sealed).unwrap_or_default();
                let secret = self.documents.open_secret(&database, &sealed).await?;
                let text = |it: Value| it.as_str().map_or_else(|| it.to_string(), str::to_owned);
                secret.map(|secret| (text(secret), Fields::new())).into_iter().collect()
            }
            Wanted::Callflow(number) => {
                let selected = self.select(account, number, false).await?;
                self.one(&database, selected.as_ref().map(|it| &it.callflow)).await?
            }
            Wanted::DefaultRoute => {
                let routing = self.routing_of(&account.id, &account.country).await?;
                self.one(&database, routing.default_route()).await?
            }
        };
        for (_, fields) in &mut found {
            self.open_pin(&database, fields).await?;
            // A file on another switch cannot be played here.
            if Audio(fields).switch().is_some_and(|there| there != switch) {
                fields.remove("path");
            }
        }
        Ok(found)
    }

    async fn one(
        &self,
        database: &str,
        id: Option<&String>,
    ) -> Result<Vec<(String, Fields)>, Error> {
        let Some(id) = id else { return Ok(Vec::new()) };
        let entry = self.documents.get(database, id).await?;
        Ok(Vec::from_iter(entry.map(|entry| (id.clone(), entry.fields()))))
    }

    /// The document that has a unique value.
    async fn holder(
        &self,
        database: &str,
        index: &str,
        value: &str,
    ) -> Result<Vec<(String, Fields)>, Error> {
        let entry = self.documents.holder(database, index, value).await?;
        Ok(Vec::from_iter(entry.map(|entry| (entry.document.clone(), entry.fields()))))
    }

    /// The documents of a kind that fit.
    async fn all(
        &self,
        database: &str,
        kind: &str,
        fits: impl Fn(&Fields) -> bool,
    ) -> Result<Vec<(String, Fields)>, Error> {
        let found = self.documents.find_all(database, TYPE_INDEX, kind);
        let found = found.await?;
        let found = found.iter().map(|entry| (entry.document.clone(), entry.fields()));
        Ok(found.filter(|(_, fields)| fits(fields)).collect())
    }

    /// What the account pays for a call to a number, and what each carrier charges.
    pub(super) async fn tariffs(
        &self,
        account: &Account,
        number: &str,
        call: Option<&AccountCall<'_>>,
    ) -> Result<Vec<(String, Fields)>, Error> {
        let carriers = trunks_of(&self.documents, account.view()).await?;
        let seller = carriers.first().and_then(|(id, first)| Trunk::new(id, first).owner_id());
        let seller = seller.unwrap_or_default();
        let line: Vec<_> =
            line_of(account.view()).into_iter().skip_while(|id| *id != seller).collect();
        let payers = self.payers(&line, number, call).await?;
        let resale = self.rates.resale(&line, number).await?;
        let mut price = match (&payers, &resale) {
            (Some(_), Some(_)) => self.rates.price(&line, number).await?,
            _ => Found::NotListed,
        };
        if let Found::Tariff(tariff) = &mut price {
            // The deck may be a reseller's, but the CDR names the account with the trunk.
            seller.clone_into(&mut tariff.account);
        }
        let mut found = vec![(String::new(), price)];
        for (id, carrier) in &carriers {
            let list = Trunk::new(id, carrier).ratedeck_id().unwrap_or_default();
            found.push((id.clone(), self.rates.listed(seller, list, number).await?));
        }
        let fields = |found: Found| match found {
            Found::NoList => None,
            Found::NotListed => Some(Fields::new()),
            Found::Tariff(one) => {
                Some(Fields::from_iter([("tariff".into(), one.to_string().into())]))
            }
        };
        let mut found: Vec<_> =
            found.into_iter().filter_map(|(id, found)| Some((id, fields(found)?))).collect();
        if let Some((_, own)) = found.iter_mut().find(|(id, _)| id.is_empty()) {
            own.insert("payers".to_owned(), payers.into());
            own.insert("resale".to_owned(), resale.into());
        }
        Ok(found)
    }

    /// The prepaid accounts that pay for a call, as `fipple_credit.lua` reads them. None if one of
    /// them cannot be charged: the call would be free.
    async fn payers(
        &self,
        line: &[&str],
        number: &str,
        call: Option<&AccountCall<'_>>,
    ) -> Result<Option<String>, Error> {
        let mut payers = Vec::new();
        for (account, price) in self.rates.prepaid(line, number).await? {
            let Found::Tariff(Tariff { rate, .. }) = price else {
                tracing::info!(account, number, "a prepaid account has no price for a number");
                return Ok(None);
            };
            let (Money(per_minute), Money(fee)) = (rate.per_minute, rate.connection_fee);
            let Rate { minimum_seconds: minimum, increment_seconds: increment, .. } = rate;
            if per_minute > 0 || fee > 0 {
                let free = rate.free_seconds;
                payers.push(format!("{account}/{per_minute}/{fee}/{minimum}/{increment}/{free}"));
            }
        }
        if let Some(call) = call.filter(|_| !payers.is_empty())
            && !call.switch.has_feature(Feature::CREDIT).await?
        {
            tracing::warn!(
                switch = call.channel.switch,
                "the switch cannot charge prepaid calls: run `fipple switch install` on it"
            );
            return Ok(None);
        }
        Ok(Some(payers.join("+")))
    }

    /// PINs are sealed in documents; the engine compares what the caller presses. One that cannot
    /// be opened stays sealed, so that it is not mistaken for no PIN.
    async fn open_pin(&self, database: &str, fields: &mut Fields) -> Result<(), Error> {
        if let Some(Value::Object(hotdesk)) = fields.get_mut("hotdesk") {
            Box::pin(self.open_pin(database, hotdesk)).await?;
        }
        for name in ["pin", "record_pin"] {
            if let Some(sealed) = fields.get(name).filter(|pin| pin.is_object())
                && let Some(pin) = self.documents.open_secret(database, sealed).await?
            {
                fields.insert(name.to_owned(), pin);
            }
        }
        Ok(())
    }
}
