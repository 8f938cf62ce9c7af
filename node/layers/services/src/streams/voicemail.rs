//! Sends new messages to the program that their mailbox names, and stores its transcript.
//!
//! The message's email waits for that. If the node dies, the next node in line starts over.

use std::collections::BTreeSet;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use fipple_audio::twilio::{CONNECTED, Order, Start, Track, Writer};
use fipple_audio::{FRAME_BYTES, FRAME_MS};
use fipple_base::Error;
use fipple_base::external::Problem;
use fipple_base::fair_share::{Shares, Who};
use fipple_base::hex::to_hex;
use fipple_base::outages::Kind;
use fipple_cluster::net::Locked;
use fipple_model::{Audio, Fields, Mailbox, Message as Voicemail};
use fipple_pbx::media::{SoundId, Sounds, telephone_sound};
use fipple_store::documents::ACCOUNT_DATABASE;
use futures_util::{SinkExt, StreamExt};
use serde_json::json;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::Message;

use super::program::{Socket, open_for};
use crate::outbox::{DocumentId, Outbox, Preparation};

/// How long an email waits for the transcript, including the wait for a place.
const PATIENCE: Duration = Duration::from_secs(120);

/// How many messages a node sends at a time, and how many wait. Others go without a transcript.
const SENDING_MAX: usize = 16;
const WAITING_MAX: usize = 1_000;

/// The longest transcript, in characters: a quarter of an hour of speech.
const TEXT_MAX: usize = 12_000;

/// Cloning is cheap.
#[derive(Clone)]
pub(crate) struct Transcriber {
    outbox: Outbox,
    sounds: Sounds,
    shares: Shares,
    begun: Arc<Mutex<BTreeSet<DocumentId>>>,
}

#[async_trait]
impl Preparation for Transcriber {
    async fn is_ready(&self, place: &DocumentId, message: &Fields) -> Result<bool, Error> {
        let id = Voicemail(message).mailbox_id();
        if id.is_empty() || Voicemail(message).transcription().is_some() {
            return Ok(true);
        }
        let mailbox = self.outbox.fields(&place.0, id).await?.unwrap_or_default();
        let Some(url) = Mailbox::new(id, &mailbox).transcription_url() else { return Ok(true) };
        let mut begun = self.begun();
        if begun.len() == WAITING_MAX && !begun.contains(place) {
            return Ok(true);
        } else if begun.insert(place.clone()) {
            fipple_cluster::spawn(self.clone().transcribe(
                place.clone(),
                message.clone(),
                url.to_owned(),
            ));
        }
        Ok(false)
    }
}

impl Transcriber {
    pub(crate) fn new(outbox: Outbox, sounds: Sounds) -> Self {
        let shares = Shares::new("transcripts", SENDING_MAX, 0);
        Self { outbox, sounds, shares, begun: Arc::default() }
    }

    fn begun(&self) -> MutexGuard<'_, BTreeSet<DocumentId>> {
        self.begun.locked()
    }

    async fn transcribe(self, place: DocumentId, message: Fields, url: String) {
        let (database, document) = &place;
        let asked = timeout(PATIENCE, Box::pin(self.ask(&place, &message, &url))).await;
        let asked = asked.unwrap_or(Err(Problem::TimedOut));
        let account = database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default();
        let problem = asked.as_ref().err().map(|it| it as _);
        self.outbox.outages.note(Kind::Program.of(account, &url), problem);
        let result = match asked {
            Ok(text) => json!({ "result": "success", "text": text }),
            Err(problem) => {
                tracing::warn!(database, document, %problem, "a message has no transcript");
                json!({ "result": "error", "problem": problem.to_string() })
            }
        };
        let change = json!({ "transcription": result });
        if let Err(error) = self.outbox.change(database, document, change).await {
            tracing::warn!(database, document, %error, "cannot store a transcript yet");
        }
        self.begun().remove(&place);
    }

    async fn ask(
        &self,
        place: &DocumentId,
        message: &Fields,
        url: &str,
    ) -> Result<String, Problem> {
        let (database, document) = place;
        let account = database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default();
        let _share = self.shares.turn(Who::Account(account.to_owned())).await;
        let (audio, message) = (Audio(message), Voicemail(message));
        let file = match audio.hash().and_then(|hash| SoundId::new(database, hash)) {
            Some(id) => self.sounds.read(&id).await?,
            None => None,
        };
        let sound = file.as_deref().and_then(telephone_sound);
        let sound = sound.ok_or_else(|| Problem::Final("the recording is missing".into()))?;
        let mut id = [0; 16];
        self.outbox.host.random.fill(&mut id)?;
        let parameters = [
            ("from_number", message.caller_number()),
            ("mailbox_id", message.mailbox_id()),
            ("message_id", document),
        ];
        let start = Start {
            stream: to_hex(&id),
            account: account.to_owned(),
            call: message.call_id().to_owned(),
            tracks: vec![Track::Inbound],
            parameters: parameters.map(|(name, value)| (name.into(), value.into())).into(),
        };
        exchange(open_for(&self.outbox, account, (url, "")).await?, &start, &sound).await
    }
}

/// Sends the sound as fast as the program reads it. Returns its transcripts when it closes.
async fn exchange(socket: Socket, start: &Start, sound: &[u8]) -> Result<String, Problem> {
    let ((mut sink, mut source), (mut writer, start)) = (socket.split(), Writer::new(start));
    let sending = async {
        sink.feed(Message::text(CONNECTED)).await?;
        sink.feed(Message::text(start)).await?;
        for (frame, number) in sound.chunks(FRAME_BYTES).zip(0..) {
            sink.feed(Message::text(writer.media(Track::Inbound, number * FRAME_MS, frame)))
                .await?;
        }
        sink.send(Message::text(writer.stop())).await
    };
    let reading = async {
        let mut all: Option<String> = None;
        while let Some(Ok(message)) = source.next().await {
            if let Some(Order::Transcript(part)) = message.to_text().ok().and_then(Order::read) {
                let joined = format!("{} {}", all.unwrap_or_default(), part.trim());
                all = Some(joined.trim().chars().take(TEXT_MAX).collect());
            }
        }
        all
    };
    match tokio::join!(sending, reading) {
        (_, Some(text)) => Ok(text),
        (Err(error), None) => Err(io::Error::other(error).into()),
        (Ok(()), None) => Err(Problem::Final("the program has sent no transcript".into())),
    }
}
