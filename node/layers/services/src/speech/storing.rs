//! Keeps a `spoken` document for each of an account's fixed texts, and deletes the others.
//!
//! Every full member that keeps the account does this, each a while after the one before it. The
//! later ones find nothing to do, unless the first is down or lacks an engine.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fipple_base::Error;
use fipple_base::duty::Duty;
use fipple_base::message::Message;
use fipple_base::outages::Kind;
use fipple_callflow::{FixedTexts, Utterance};
use fipple_model::{Account, Audio as StoredAudio, Document, Engine, Fields, Media, Spoken};
use fipple_pbx::speech::{Renderer, SPOKEN, spoken_id};
use fipple_store::documents::{
    ACCOUNT_DATABASE, CLUSTER_DATABASE, SOUND_INDEX, SPEECH_SERVICE, TYPE_INDEX, database_of,
};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, sleep_until};

use super::Synthesizer;
use super::allowance::Resource;
use super::engines::Audio;
use super::service::Service;

/// An editor saves several documents in a row.
const SETTLING: Duration = Duration::from_millis(300);

/// An import changes an account for minutes. After each survey, changes wait this many times as
/// long as it took, so that surveys cost a large account no greater share than a small one.
const REST_FACTOR: u32 = 20;
const REST_MAX: Duration = Duration::from_secs(30);

/// How long each member leaves the work to the one before it. Each new rendering starts this anew.
const TURN: Duration = Duration::from_secs(30);

/// The pause after a failure. It doubles, because each attempt reads the whole account.
const RETRY_MIN: Duration = Duration::from_secs(10);
const RETRY_MAX: Duration = Duration::from_secs(300);

/// How many texts are rendered before the next account has its turn.
const BATCH: usize = 20;

/// A turn also ends after this long, so that one account's slow service does not hold up the rest.
const BATCH_TIME: Duration = Duration::from_secs(5);

/// How long audio stays after its text has gone. An import or a restore can bring the audio first.
const UNNEEDED_FOR: Duration = Duration::from_secs(30);

/// The most texts of an account: some 200 MB. Further ones are rendered during calls.
const TEXTS_MAX: usize = 2_000;

/// How far an account's fixed texts are.
#[derive(Debug)]
pub struct Progress {
    /// None if this node has no engine for it.
    pub engine: Option<Engine>,
    pub texts: usize,
    /// How many of them have audio from that engine, or from a better one.
    pub rendered: usize,
    /// Why that engine does not render the next one.
    pub problem: Option<Message>,
}

/// Since when each of an account's `spoken` documents has had no text, by ID.
type Unneeded = BTreeMap<String, Instant>;

/// An account's texts, and what is stored for them.
struct Survey {
    begun: Instant,
    service: Option<Service>,
    texts: Vec<Utterance>,
    /// Those of them that the account has written. The others are fipple's prompts.
    own: BTreeSet<Utterance>,
    /// By ID.
    stored: BTreeMap<String, Fields>,
    /// The ID and the text of each typed greeting.
    greetings: Vec<(String, Utterance)>,
    language: Option<String>,
}

/// The field `sound` of a media document whose text has this audio.
fn replaceable(audio: StoredAudio<'_>) -> Option<Value> {
    let hash = audio.hash()?;
    Some(json!({ "hash": hash, "bytes": audio.bytes(), "spoken": hash }))
}

impl Synthesizer {
    /// Works until it is canceled.
    pub(crate) async fn keep_storing(self) {
        let documents = &self.outbox.documents;
        let (mut changed, mut count) = (documents.changed(), None);
        // When to look at each account, and the pause after its next failure.
        let mut due: BTreeMap<String, (Instant, Duration)> = BTreeMap::new();
        let mut unneeded: BTreeMap<String, Unneeded> = BTreeMap::new();
        // Until when changes of each account wait.
        let mut rests: BTreeMap<String, Instant> = BTreeMap::new();
        loop {
            rests.retain(|_, until| *until > Instant::now());
            changed.borrow_and_update();
            let (next, places) = documents.changed_since(count);
            match self.affected(places).await {
                Ok(accounts) => {
                    count = Some(next);
                    for (account, is_progress) in accounts {
                        let Some(rank) = self.rank(&account) else { continue };
                        let at = Instant::now() + SETTLING + TURN * rank;
                        let at = rests.get(&account).map_or(at, |until| at.max(*until));
                        let known = due.get(&account).map_or(at, |(known, _)| at.min(*known));
                        if rank > 0 || !is_progress {
                            due.insert(account, (if is_progress { at } else { known }, RETRY_MIN));
                        } else {
                            // An import may have replaced the audio of a typed greeting.
                            due.entry(account).or_insert((at, RETRY_MIN));
                        }
                    }
                }
                Err(error) => {
                    tracing::warn!(%error, "cannot list the accounts whose texts have changed");
                    sleep(RETRY_MIN).await;
                    continue;
                }
            }
            let first = due.iter().min_by_key(|(_, (at, _))| *at);
            let Some((account, (at, pause))) = first.map(|(account, it)| (account.clone(), *it))
            else {
                match changed.changed().await {
                    Ok(()) => continue,
                    Err(_) => return,
                }
            };
            tokio::select! {
                biased;
                () = sleep_until(at) => {}
                _ = changed.changed() => continue,
            }
            let mut waiting = unneeded.remove(&account).unwrap_or_default();
            let rest = rests.entry(account.clone()).or_insert_with(Instant::now);
            let outcome = Box::pin(self.store_some(&account, &mut waiting, rest)).await;
            let deletion_at = waiting.values().min().map(|since| *since + UNNEEDED_FOR);
            unneeded.extend(deletion_at.map(|_| (account.clone(), waiting)));
            match outcome {
                Ok(true) => match deletion_at {
                    Some(at) => due.insert(account, (at, RETRY_MIN)),
                    None => due.remove(&account),
                },
                Ok(false) => due.insert(account, (Instant::now(), RETRY_MIN)),
                Err(problem) => {
                    tracing::warn!(account, problem = problem.value, "cannot render a text yet");
                    due.insert(account, (Instant::now() + pause, RETRY_MAX.min(pause * 2)))
                }
            };
        }
    }

    /// The accounts that these changes may concern, and whether a node has rendered a text of each.
    async fn affected(
        &self,
        places: Option<Vec<(String, String)>>,
    ) -> Result<Vec<(String, bool)>, Error> {
        for (database, _) in places.iter().flatten().filter(|(_, id)| id == SPEECH_SERVICE) {
            let account = database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default();
            self.outbox.outages.forget(Kind::Speech, account);
            self.outbox.outages.forget(Kind::Transcription, account);
        }
        let is_for_all = |it: &(String, String)| it.0 == CLUSTER_DATABASE && it.1 == SPEECH_SERVICE;
        let Some(places) = places.filter(|places| !places.iter().any(is_for_all)) else {
            let all = self.outbox.documents.stored_accounts().await?;
            return Ok(all.into_iter().map(|account| (account, false)).collect());
        };
        let mut found = Vec::new();
        for (database, id) in places {
            let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) else { continue };
            let fields = self.outbox.fields(&database, &id).await?;
            let kind = fields.as_ref().map(|fields| Document(fields).kind());
            let matters = match kind {
                // Phones change their documents whenever they move.
                Some("device" | "user") => {
                    fields.iter().any(|it| Account::new("", it).settings().language().is_some())
                }
                Some(kind) => {
                    FixedTexts::KINDS.contains(&kind)
                        || [SPOKEN, SPEECH_SERVICE, "account"].contains(&kind)
                }
                None => !id.starts_with("message-"),
            };
            found.extend(matters.then(|| (account.to_owned(), kind == Some(SPOKEN))));
        }
        Ok(found)
    }

    /// How many members are ahead of this one for an account. None if it takes no part.
    fn rank(&self, account: &str) -> Option<u32> {
        let replicas = self.outbox.documents.replicas(&database_of(account));
        let order = Duty::Speech { account }.ranking(&self.outbox.cluster, replicas.as_ref());
        let local = self.outbox.cluster.local();
        (0..).zip(order).find(|(_, node)| *node == local).map(|(rank, _)| rank)
    }

    async fn all(&self, database: &str, kind: &str) -> Result<BTreeMap<String, Fields>, Error> {
        let found = self.outbox.documents.find_all(database, TYPE_INDEX, kind).await?;
        Ok(found.iter().map(|entry| (entry.document.clone(), entry.fields())).collect())
    }

    /// None if this node does not have all of the account.
    async fn survey(&self, account: &str) -> Result<Option<Survey>, Error> {
        let begun = Instant::now();
        let database = database_of(account);
        let fields = self.outbox.fields(&database, account).await?;
        let Some(fields) = fields.filter(|_| self.outbox.documents.keeps_whole(&database)) else {
            return Ok(None);
        };
        let language = Account::new(account, &fields).settings().language();
        let (mut texts, mut greetings) = (FixedTexts::new(language), Vec::new());
        for kind in FixedTexts::KINDS {
            for (id, document) in self.all(&database, kind).await? {
                texts.add(&document);
                greetings
                    .extend(Utterance::of_media(Media(&document), language).map(|it| (id, it)));
            }
        }
        let service = Service::for_speech(&self.outbox, account).await?;
        let stored = self.all(&database, SPOKEN).await?;
        // Another member may have a command that this one lacks.
        let is_good = |engine: Option<Engine>| engine.is_some_and(|it| it != Engine::Espeak);
        let good_voice = is_good(self.preferred(service.as_ref()))
            || stored.values().any(|it| is_good(Spoken(it).engine()));
        let own = texts.own().clone();
        let texts = texts.finish(good_voice).into_iter().take(TEXTS_MAX).collect();
        let language = language.map(str::to_owned);
        Ok(Some(Survey { begun, service, texts, own, stored, greetings, language }))
    }

    /// Whether this node would improve on what is stored. Members with different commands must not
    /// replace each other's audio forever, so only the first one does.
    fn is_outdated(&self, survey: &Survey, text: &Utterance, is_first: bool) -> bool {
        let Some(stored) = survey.stored.get(&spoken_id(text)).map(Spoken) else { return true };
        match (&survey.service, self.command.as_deref()) {
            (Some(service), _) => stored.settings() != service.fingerprint(text),
            (None, Some(command)) if command.engine() == Engine::Command => {
                stored.engine() == Some(Engine::Espeak)
                    || is_first && stored.settings() != command.fingerprint()
            }
            _ => false,
        }
    }

    /// Renders the next few texts. Returns whether nothing is left.
    async fn store_some(
        &self,
        account: &str,
        unneeded: &mut Unneeded,
        rests_until: &mut Instant,
    ) -> Result<bool, Message> {
        let known = std::mem::take(unneeded);
        if self.engine(account).await.is_none() {
            return Ok(true);
        }
        let failed = |error: Error| error.message();
        let Some(survey) = self.survey(account).await.map_err(failed)? else { return Ok(true) };
        *rests_until = Instant::now() + REST_MAX.min(survey.begun.elapsed() * REST_FACTOR);
        let (is_first, mut texts) = (self.rank(account) == Some(0), survey.texts.clone());
        texts.retain(|text| self.is_outdated(&survey, text, is_first));
        // Callers miss a text without audio more than a better voice.
        texts.sort_by_cached_key(|text| survey.stored.contains_key(&spoken_id(text)));
        let (mut problem, mut rendered, mut failed_languages) = (None, 0, Vec::new());
        let (begun, mut is_cut) = (Instant::now(), false);
        for text in &texts {
            is_cut = rendered == BATCH || rendered > 0 && begun.elapsed() >= BATCH_TIME;
            if is_cut {
                break;
            }
            let has_audio = survey.stored.contains_key(&spoken_id(text));
            let has_failed = failed_languages.contains(&&text.language);
            if has_failed && (has_audio || survey.service.is_none()) {
                continue;
            }
            let is_own = survey.own.contains(text);
            let allowance = if is_own { Resource::Characters } else { Resource::PromptCharacters };
            let audio = match has_failed {
                true => self.by_command(account, text).await.map_err(|it| it.message()),
                false => self.audio_within(allowance, account, text).await,
            };
            if let Some(why) = audio.as_ref().map_or_else(Some, |audio| audio.problem.as_ref()) {
                problem.get_or_insert(why.clone());
                failed_languages.extend((!has_failed).then_some(&text.language));
            }
            if let Some(audio) = audio.ok().filter(|it| it.problem.is_none() || !has_audio) {
                self.store(account, text, &audio, survey.stored.get(&spoken_id(text))).await?;
                rendered += 1;
            }
        }
        self.update_greetings(account, &survey).await.map_err(failed)?;
        *unneeded = self.delete_unneeded(account, &survey, known).await.map_err(failed)?;
        match problem {
            Some(problem) if !is_cut => Err(problem),
            _ => Ok(!is_cut),
        }
    }

    /// Stores a text's audio, unless its document is no longer as it was `seen` before rendering.
    async fn store(
        &self,
        account: &str,
        text: &Utterance,
        audio: &Audio,
        seen: Option<&Fields>,
    ) -> Result<(), Message> {
        let sound = self.sounds.keep_within_limit(account, &audio.wav).await;
        let fields = json!({
            TYPE_INDEX: SPOKEN,
            SOUND_INDEX: sound.map_err(|refused| refused.message())?,
            "engine": audio.engine.word(),
            "settings": audio.fingerprint,
            "language": text.language,
            "text": text.text,
        });
        let (database, id) = (database_of(account), spoken_id(text));
        let written = self.outbox.documents.put_if_unchanged(&database, &id, seen, fields).await;
        written.map(drop).map_err(|error| error.message())
    }

    /// Gives each typed greeting the audio of its text, for players, hold music and older nodes.
    async fn update_greetings(&self, account: &str, survey: &Survey) -> Result<(), Error> {
        let database = database_of(account);
        for (id, text) in &survey.greetings {
            let Some(stored) = self.outbox.fields(&database, &spoken_id(text)).await? else {
                continue;
            };
            // Somebody may have typed another text or uploaded a recording meanwhile.
            let update = |media: &Fields| {
                let current = Utterance::of_media(Media(media), survey.language.as_deref());
                let is_outdated = Media(media).is_typed()
                    && current.as_ref() == Some(text)
                    && StoredAudio(media).hash() != StoredAudio(&stored).hash();
                is_outdated.then(|| json!({ SOUND_INDEX: replaceable(StoredAudio(&stored)) }))
            };
            self.outbox.documents.amend(&database, id, &update).await?;
        }
        Ok(())
    }

    /// Deletes the audio that no text has needed for a while. Returns what still has to wait.
    async fn delete_unneeded(
        &self,
        account: &str,
        survey: &Survey,
        known: Unneeded,
    ) -> Result<Unneeded, Error> {
        let documents = &self.outbox.documents;
        let mut waiting = Unneeded::new();
        if self.rank(account) != Some(0) {
            return Ok(waiting);
        }
        let needed: Vec<_> = survey.texts.iter().map(spoken_id).collect();
        for (id, seen) in survey.stored.iter().filter(|(id, _)| !needed.contains(id)) {
            let since = known.get(id).copied().unwrap_or(survey.begun);
            if survey.begun >= since + UNNEEDED_FOR {
                documents.delete_if_unchanged(&database_of(account), id, seen).await?;
            } else {
                waiting.insert(id.clone(), since);
            }
        }
        Ok(waiting)
    }

    /// Renders a greeting that is being saved. Returns its field `sound`, and why the service has
    /// not rendered it.
    ///
    /// # Errors
    /// If no engine can, or the audio cannot be stored.
    pub async fn store_greeting(
        &self,
        account: &str,
        text: &Utterance,
    ) -> Result<(Option<Value>, Option<Message>), Message> {
        let database = database_of(account);
        let id = spoken_id(text);
        let sound = |stored: Option<Fields>| replaceable(StoredAudio(&stored?));
        if let Ok(stored @ Some(_)) = self.outbox.fields(&database, &id).await {
            return Ok((sound(stored), None));
        }
        let audio = self.audio(account, text).await?;
        self.store(account, text, &audio, None).await?;
        let stored = self.outbox.fields(&database, &id).await.map_err(|error| error.message())?;
        Ok((sound(stored), audio.problem))
    }

    /// # Errors
    /// If the documents cannot be read.
    pub async fn progress(&self, account: &str) -> Result<Progress, Error> {
        let engine = self.engine(account).await;
        let survey = self.survey(account).await?;
        let texts = survey.as_ref().map_or(0, |it| it.texts.len());
        let is_left =
            |(survey, text): &(&Survey, &Utterance)| self.is_outdated(survey, text, false);
        let all = survey.iter().flat_map(|survey| survey.texts.iter().map(move |it| (survey, it)));
        let left = Vec::from_iter(all.filter(is_left).map(|(_, text)| text));
        let problem = match left.first().and_then(|it| it.sentences().into_iter().next()) {
            Some((sentence, _)) => self.problem(account, &sentence).await,
            None => None,
        };
        Ok(Progress { engine, texts, rendered: texts - left.len(), problem })
    }
}
