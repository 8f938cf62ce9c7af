//! Tests a speech service for whoever has named it.

use std::time::Duration;

use fipple_base::external::Problem;
use fipple_base::message::Message;
use fipple_callflow::Utterance;
use tokio::time::{Instant, timeout};

use super::Synthesizer;
use super::service::Service;

/// Somebody is waiting, and a transcription takes seconds.
const TRANSCRIPTION_WAIT: Duration = Duration::from_secs(30);

/// What a service has made of a sentence.
#[derive(Debug)]
pub struct Trial {
    /// How long it took to render it.
    pub speech: Result<Duration, Message>,
    /// What it has understood of its own audio; none if there is no audio.
    pub transcript: Option<Result<String, Message>>,
}

impl Synthesizer {
    /// Tries an account's service, or without an account the cluster's. None if there is none.
    ///
    /// # Errors
    /// If the documents cannot be read.
    pub async fn try_service(
        &self,
        account: &str,
        text: &Utterance,
    ) -> Result<Option<Trial>, fipple_base::Error> {
        let Some(service) = Service::of(&self.outbox, account).await? else { return Ok(None) };
        let begun = Instant::now();
        let audio = match self.by_service(account, &service, text).await {
            Ok(audio) => audio,
            Err(problem) => {
                return Ok(Some(Trial { speech: Err(problem.message()), transcript: None }));
            }
        };
        let (took, limit_ms) = (begun.elapsed(), service.settings().timeout_ms());
        let speech = match took > Duration::from_millis(limit_ms) {
            true => {
                Err(fipple_base::message!("it takes more than {0} ms for a sentence", limit_ms))
            }
            false => Ok(took),
        };
        let heard = service.transcribe(&self.web, &audio.wav, Some(&text.language));
        let heard = timeout(TRANSCRIPTION_WAIT, heard).await.unwrap_or(Err(Problem::TimedOut));
        Ok(Some(Trial { speech, transcript: Some(heard.map_err(|it| it.message())) }))
    }
}
