//! Transcribes an application's recording, stores the text in it, and reports that.

use std::time::Duration;

use fipple_base::external::Problem;
use fipple_callflow::application::{Report, Request};
use fipple_model::{Audio, Fields, Recording};
use fipple_store::documents::database_of;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::{Applications, CALLBACK_PAUSES};

/// How long a recording may take from its switch, and how often it is looked for.
const ARRIVAL: Duration = Duration::from_secs(30);
const LOOK_PAUSE: Duration = Duration::from_millis(250);

impl Applications {
    /// A failure is reported as at Twilio: the request has no text.
    pub(super) async fn transcribe(
        &self,
        account: &str,
        id: &str,
        request: &Request,
    ) -> Result<(), Problem> {
        let recording = Report(&request.fields).recording().unwrap_or_default();
        let mut transcript = Err(Problem::TimedOut);
        for pause in CALLBACK_PAUSES {
            sleep(pause).await;
            transcript = self.transcript(account, recording).await;
            if matches!(transcript, Ok(_) | Err(Problem::Final(_))) {
                break;
            }
        }
        if !request.uri.is_empty() {
            let mut request = request.clone();
            let text = transcript.as_ref().ok().map(|text| text.as_str().into());
            request.fields.extend(text.map(|text| ("Transcript".to_owned(), text)));
            self.insist(account, id, &request).await?;
        }
        transcript.map(drop).map_err(|problem| Problem::Final(problem.message()))
    }

    async fn transcript(&self, account: &str, id: &str) -> Result<String, Problem> {
        let (outbox, database) = (self.web.outbox(), database_of(account));
        let until = Instant::now() + ARRIVAL;
        let recording = loop {
            let fields = outbox.fields(&database, id).await?.unwrap_or_default();
            if Audio(&fields).hash().is_some() || Instant::now() >= until {
                break fields;
            }
            sleep(LOOK_PAUSE).await;
        };
        if let Some(text) = Recording(&recording).transcript() {
            return Ok(text.to_owned());
        }
        let text = self.speech.transcript_of(account, &recording).await?;
        let store = |_: &Fields| Some(json!({ "transcript": text }));
        outbox.documents.amend(&database, id, &store).await?;
        Ok(text)
    }
}
