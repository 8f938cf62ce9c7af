//! Transcribes new messages, and stores the text in them.
//!
//! A message's email waits for the first attempt. Later ones only complete the message. If the node
//! dies, the next node in line starts over.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::address::without_credentials;
use fipple_base::external::Problem;
use fipple_base::fair_share::{Shares, Who};
use fipple_base::outages::{self, Kind};
use fipple_base::peer_requests::PeerResult;
use fipple_base::{Error, message};
use fipple_callflow::{GREGORIAN_1970_S, is_url};
use fipple_cluster::net::Locked;
use fipple_model::{Audio, Fields, Folder, Mailbox, Message, SendRequest};
use fipple_pbx::media::{SoundId, Sounds};
use fipple_store::documents::{ACCOUNT_DATABASE, database_of};
use serde_json::json;
use tokio::time::{Instant, timeout};

use super::Synthesizer;
use super::allowance::Allowance;
use super::service::{NoTranscript, Service, Speech};
use crate::runtime::outbox::{DocumentId, Outbox, Preparation, TRANSCRIPT};
use crate::runtime::web_client::WebClient;
use crate::streams::{TRANSCRIPT_MAX, transcribe_by_stream};

/// How long an email waits for the transcript, including the wait for a slot.
const FIRST_TIMEOUT: Duration = Duration::from_secs(120);

/// Enough for the longest message on a slow processor.
const RETRY_TIMEOUT: Duration = Duration::from_secs(900);

/// For how long after a message was left it is tried again.
const RETRIED_FOR: Duration = Duration::from_secs(24 * 3_600);

/// The pause before the next attempt is a quarter of the message's age, within these limits.
const PAUSE_MIN: Duration = Duration::from_secs(30);
const PAUSE_MAX: Duration = Duration::from_secs(3_600);

/// How many messages a node sends at a time, and how many wait for that. Others wait their turn in
/// the outbox.
const SENDING_MAX: usize = 16;
const WAITING_MAX: usize = 1_000;

/// What transcribes a mailbox's messages.
enum Recognizer {
    Service(Service),
    /// An application at this WebSocket.
    Stream(String),
}

/// Cloning is cheap.
#[derive(Clone)]
pub(crate) struct Transcriber {
    outbox: Outbox,
    sounds: Sounds,
    shares: Shares,
    allowance: Allowance,
    /// When each message may be tried again; none while it is being tried.
    attempts: Arc<Mutex<BTreeMap<DocumentId, Option<Instant>>>>,
}

fn account_of((database, _): &DocumentId) -> &str {
    database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default()
}

#[async_trait]
impl Preparation for Transcriber {
    async fn is_ready(&self, place: &DocumentId, fields: &Fields) -> Result<bool, Error> {
        let (message, is_retry) = (Message(fields), SendRequest(fields).pending() == TRANSCRIPT);
        let is_open =
            if is_retry { message.awaits_transcript() } else { message.transcription().is_none() };
        if message.mailbox_id().is_empty() || !is_open {
            return Ok(true);
        }
        let mailbox = self.outbox.fields(&place.0, message.mailbox_id()).await?.unwrap_or_default();
        let recognizer = self.recognizer(account_of(place), Mailbox::new("", &mailbox)).await?;
        let Some(recognizer) =
            recognizer.filter(|_| !is_retry || message.folder() != Folder::Deleted)
        else {
            if is_retry {
                let give_up = |current: &Fields| {
                    let change = json!({ "transcription": { "retrying": null } });
                    Message(current).awaits_transcript().then_some(change)
                };
                self.outbox.documents.amend(&place.0, &place.1, &give_up).await?;
            }
            return Ok(true);
        };
        let is_full = {
            let mut attempts = self.attempts.locked();
            attempts.retain(|_, next| next.is_none_or(|next| next > Instant::now()));
            if attempts.contains_key(place) {
                return Ok(false);
            }
            let is_full = attempts.values().filter(|next| next.is_none()).count() >= WAITING_MAX;
            attempts.extend((!is_full).then(|| (place.clone(), None)));
            is_full
        };
        if is_full {
            let busy = Problem::Later("too many messages are waiting".into());
            self.finish(place, message, Err(busy.into())).await;
        } else {
            let limit = if is_retry { RETRY_TIMEOUT } else { FIRST_TIMEOUT };
            let attempt = self.clone().attempt(place.clone(), fields.clone(), recognizer, limit);
            fipple_cluster::spawn(attempt);
        }
        Ok(false)
    }

    fn afterward(&self, fields: &Fields) -> Option<&'static str> {
        Message(fields).awaits_transcript().then_some(TRANSCRIPT)
    }
}

impl Synthesizer {
    /// Whether an account's service gets the messages of mailboxes that do not say. None if it has
    /// no service.
    ///
    /// # Errors
    /// If the documents cannot be read.
    pub async fn transcribes(&self, account: &str) -> Result<Option<bool>, Error> {
        let service = Service::for_transcription(&self.outbox, account).await?;
        Ok(service.map(|service| service.transcribes()))
    }

    /// What an account's service makes of some speech within a time.
    pub(super) async fn transcript(
        &self,
        account: &str,
        speech: Speech<'_>,
        limit: Duration,
    ) -> Result<String, Problem> {
        let service = Service::for_transcription(&self.outbox, account).await?;
        let none = || Problem::Final(message!("no transcription service is named"));
        let service = service.ok_or_else(none)?;
        let asked = service.transcribe_within(&self.allowance, &self.web, account, speech);
        let asked = timeout(limit, Box::pin(asked)).await.unwrap_or(Err(Problem::TimedOut.into()));
        let outage = service.outage(Kind::Transcription, None);
        note_outcome(&self.outbox, account, outage, asked.as_ref().err());
        let text = asked.map_err(|failure| failure.problem)?;
        Ok(text.chars().take(TRANSCRIPT_MAX).collect())
    }

    /// The transcript of a stored recording.
    pub(crate) async fn transcript_of(
        &self,
        account: &str,
        recording: &Fields,
    ) -> Result<String, Problem> {
        let file = audio_of(&self.sounds, &database_of(account), recording).await?;
        self.transcript(account, Speech::of(&file), FIRST_TIMEOUT).await
    }
}

/// An allowance that is used up is no outage of the service.
fn note_outcome(
    outbox: &Outbox,
    account: &str,
    outage: outages::Service,
    failure: Option<&NoTranscript>,
) {
    let problem = failure.map(|failure| failure.problem.message());
    let allowance = Kind::Transcription.of(account, "");
    if failure.is_some_and(|failure| failure.is_over_allowance) {
        outbox.outages.note_coded(allowance, problem);
    } else {
        outbox.outages.note(allowance, None);
        outbox.outages.note_coded(outage, problem);
    }
}

async fn audio_of(sounds: &Sounds, database: &str, document: &Fields) -> Result<Vec<u8>, Problem> {
    let id = Audio(document).hash().and_then(|hash| SoundId::new(database, hash));
    let id = id.ok_or_else(|| Problem::Final("the recording is missing".into()))?;
    let file = sounds.read(&id).await.and_then(PeerResult::known)?;
    file.ok_or_else(|| Problem::Later("no reachable node has the recording".into()))
}

impl Transcriber {
    pub(crate) fn new(speech: &Synthesizer) -> Self {
        let Synthesizer { outbox, sounds, allowance, .. } = speech.clone();
        let shares = Shares::new("transcripts", SENDING_MAX, 0);
        Self { outbox, sounds, shares, allowance, attempts: Arc::default() }
    }

    async fn recognizer(
        &self,
        account: &str,
        mailbox: Mailbox<'_>,
    ) -> Result<Option<Recognizer>, Error> {
        Ok(match mailbox.transcription_url() {
            Some(url) if is_url(url) => Some(Recognizer::Service(Service::at(account, url))),
            Some(url) => Some(Recognizer::Stream(url.to_owned())),
            None => {
                let service = Service::for_transcription(&self.outbox, account).await?;
                let is_wanted = |it: &Service| mailbox.transcribes().unwrap_or(it.transcribes());
                service.filter(is_wanted).map(Recognizer::Service)
            }
        })
    }

    async fn attempt(
        self,
        place: DocumentId,
        message: Fields,
        recognizer: Recognizer,
        limit: Duration,
    ) {
        let asked = Box::pin(self.ask(&place, &message, &recognizer));
        let asked = timeout(limit, asked).await.unwrap_or(Err(Problem::TimedOut.into()));
        let outage = match &recognizer {
            Recognizer::Service(service) => service.outage(Kind::Transcription, None),
            Recognizer::Stream(url) => {
                Kind::Program.of(account_of(&place), &without_credentials(url))
            }
        };
        note_outcome(&self.outbox, account_of(&place), outage, asked.as_ref().err());
        self.finish(&place, Message(&message), asked).await;
    }

    async fn finish(
        &self,
        place: &DocumentId,
        message: Message<'_>,
        asked: Result<String, NoTranscript>,
    ) {
        let (database, document) = place;
        let now_s = self.outbox.host.clock.unix_ms() / 1_000 + GREGORIAN_1970_S;
        let age = Duration::from_secs(now_s.saturating_sub(message.timestamp()));
        let result = match asked {
            Ok(text) => {
                let text = String::from_iter(text.chars().take(TRANSCRIPT_MAX));
                json!({
                    "result": "success",
                    "text": text,
                    "problem": null,
                    "retrying": null,
                    "over_allowance": null,
                })
            }
            Err(NoTranscript { problem, is_over_allowance }) => {
                tracing::warn!(database, document, %problem, "a message has no transcript");
                let retries = age < RETRIED_FOR && !matches!(problem, Problem::Final(_));
                json!({
                    "result": "error",
                    "problem": problem.to_string(),
                    "retrying": retries.then_some(true),
                    "over_allowance": is_over_allowance.then_some(true),
                })
            }
        };
        // Another node, an import or a restore may have brought the transcript meanwhile.
        let note = |current: &Fields| {
            let is_open =
                Message(current).transcription().is_none() || Message(current).awaits_transcript();
            let is_same = Audio(current).hash() == Audio(message.0).hash();
            (is_open && is_same).then(|| json!({ "transcription": result }))
        };
        if let Err(error) = self.outbox.documents.amend(database, document, &note).await {
            tracing::warn!(database, document, %error, "cannot store a transcript yet");
        }
        let next = Instant::now() + (age / 4).clamp(PAUSE_MIN, PAUSE_MAX);
        self.attempts.locked().insert(place.clone(), Some(next));
    }

    async fn ask(
        &self,
        place: &DocumentId,
        message: &Fields,
        recognizer: &Recognizer,
    ) -> Result<String, NoTranscript> {
        let ((database, document), account) = (place, account_of(place));
        let _share = self.shares.turn(Who::Account(account.to_owned())).await;
        let file = audio_of(&self.sounds, database, message).await?;
        match recognizer {
            Recognizer::Stream(url) => {
                let message = (document.as_str(), Message(message));
                Ok(transcribe_by_stream(&self.outbox, (account, url), message, &file).await?)
            }
            Recognizer::Service(service) => {
                let web = WebClient::new(self.outbox.clone());
                service.transcribe_within(&self.allowance, &web, account, Speech::of(&file)).await
            }
        }
    }
}
