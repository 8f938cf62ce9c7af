//! Tests the speech service and the transcription service, each by itself.

use std::time::Duration;

use fipple_base::external::Problem;
use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_callflow::Utterance;
use fipple_pbx::media::wav;
use tokio::time::{Instant, timeout};

use super::Synthesizer;
use super::allowance::Resource;
use super::service::{Service, Speech};

/// Somebody is waiting, and a transcription takes seconds.
pub(super) const TRANSCRIPTION_WAIT: Duration = Duration::from_secs(30);

/// How long the transcription test waits for each engine to say its sentence.
const SAMPLE_WAIT: Duration = Duration::from_secs(5);

/// The length of the recording that is sent if no engine speaks.
const SILENCE_MS: u32 = 1_000;

/// What the transcription service has made of a sentence.
#[derive(Debug)]
pub struct TranscriptionTrial {
    pub transcript: Result<String, Message>,
    /// Whether it got silence instead, which tests only the URL, the key and the model.
    pub was_silent: bool,
}

impl Synthesizer {
    /// How long an account's speech service takes for a text, or without an account the cluster's.
    /// None if there is no such service.
    ///
    /// # Errors
    /// If the documents cannot be read.
    pub async fn try_speech(
        &self,
        account: &str,
        text: &Utterance,
    ) -> Result<Option<Result<Duration, Message>>, Error> {
        let Some(service) = Service::for_speech(&self.outbox, account).await? else {
            return Ok(None);
        };
        let limit_ms = service.settings().timeout_ms();
        let begun = Instant::now();
        let audio = self.by_service(Resource::Characters, account, &service, text).await;
        let took = begun.elapsed();
        Ok(Some(match audio {
            Err(problem) => Err(problem.message()),
            Ok(_) if took > Duration::from_millis(limit_ms) => {
                Err(message!("it takes more than {0} ms for a sentence", limit_ms))
            }
            Ok(_) => Ok(took),
        }))
    }

    /// Has an account's transcription service transcribe a text, or without an account the
    /// cluster's. None if there is no such service.
    ///
    /// # Errors
    /// If the documents cannot be read.
    pub async fn try_transcription(
        &self,
        account: &str,
        text: &Utterance,
    ) -> Result<Option<TranscriptionTrial>, Error> {
        let Some(service) = Service::for_transcription(&self.outbox, account).await? else {
            return Ok(None);
        };
        let sample = self.sample(account, text).await?;
        let was_silent = sample.is_none();
        let audio = sample.unwrap_or_else(|| wav::silence(SILENCE_MS));
        let heard =
            service.transcribe_within(&self.allowance, &self.web, account, Speech::of(&audio));
        let heard = timeout(TRANSCRIPTION_WAIT, heard).await;
        let transcript = heard.unwrap_or(Err(Problem::TimedOut.into()));
        let transcript = transcript.map_err(|failure| failure.problem.message());
        Ok(Some(TranscriptionTrial { transcript, was_silent }))
    }

    /// A text's audio from any engine that works.
    async fn sample(&self, account: &str, text: &Utterance) -> Result<Option<Vec<u8>>, Error> {
        if let Some(service) = Service::for_speech(&self.outbox, account).await?
            && let Ok(Ok(audio)) =
                timeout(SAMPLE_WAIT, self.by_service(Resource::Characters, account, &service, text))
                    .await
        {
            return Ok(Some(audio.wav));
        }
        let audio = timeout(SAMPLE_WAIT, self.by_command(account, text)).await;
        Ok(audio.ok().and_then(Result::ok).map(|audio| audio.wav))
    }
}
