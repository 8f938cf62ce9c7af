//! Renders texts while a caller waits, a sentence at a time.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::external::Problem;
use fipple_base::message::Message;
use fipple_base::outages::Kind;
use fipple_base::{Error, message};
use fipple_callflow::engine::SpokenInput;
use fipple_callflow::{Pace, Utterance};
use fipple_cluster::net::Locked;
use fipple_model::Engine;
use fipple_pbx::media::wav;
use fipple_pbx::speech::{Destination, Rendered, Renderer};
use futures_util::future::try_join_all;
use tokio::time::{Instant, timeout};

use super::Synthesizer;
use super::allowance::Resource;
use super::cache::{Clip, KEPT_FOR, Key, Outcome};
use super::engines::no_engine;
use super::service::{Service, Speech};

/// How long callers do not wait for a service that has failed.
const SKIPPED_FOR: Duration = Duration::from_secs(30);

/// How long a caller waits for the command, which may have to load a model.
const COMMAND_WAIT: Duration = Duration::from_secs(5);

/// How long a caller waits for the transcript of their answer: as long as for a pivot.
const TRANSCRIPT_WAIT: Duration = Duration::from_secs(10);

/// A text that is rendered whole gets the service's timeout once more for so many bytes.
const BYTES_PER_TIMEOUT: usize = 250;

/// How many sentences are copied to the switch at a time, while the caller hears a pause.
const SENTENCES_MAX: usize = 4;

fn key(account: &str, fingerprint: &str, utterance: &Utterance) -> Key {
    let Utterance { text, language, is_male } = utterance;
    Key::of(&[account, fingerprint, language, &is_male.to_string(), text])
}

/// An account's texts on their way to its engines.
#[derive(Clone)]
struct Job {
    engines: Synthesizer,
    account: String,
    service: Option<Arc<Service>>,
}

impl Job {
    /// Why callers do not wait for the service at the moment.
    fn skipped(&self, service: &Service) -> Option<Message> {
        let mut all = self.engines.skipped.locked();
        all.retain(|_, (until, _)| *until > Instant::now());
        all.get(&service.id).map(|(_, why)| why.clone())
    }

    fn skip(&self, service: &Service, why: Message) {
        let until = Instant::now() + SKIPPED_FOR;
        self.engines.skipped.locked().insert(service.id.clone(), (until, why));
    }

    fn service_key(&self, service: &Service, utterance: &Utterance) -> Key {
        key(&self.account, &service.fingerprint(utterance), utterance)
    }

    /// The command's audio has its own key, so it never passes for the service's.
    fn command_key(&self, utterance: &Utterance) -> Key {
        key(&self.account, "", utterance)
    }

    async fn by_service(&self, service: &Arc<Service>, utterance: &Utterance) -> Outcome {
        let key = self.service_key(service, utterance);
        if let Some(outcome) = self.engines.cache.finished(key) {
            return outcome;
        } else if let Some(why) = self.skipped(service) {
            return Err(why);
        }
        let (job, service, utterance) = (self.clone(), service.clone(), utterance.clone());
        let make = async move {
            let audio = job
                .engines
                .by_service(Resource::Characters, &job.account, &service, &utterance)
                .await;
            // A text that it refuses says nothing about the next one.
            if let Some(problem) =
                audio.as_ref().err().filter(|it| !matches!(it, Problem::Final(_)))
            {
                job.skip(&service, problem.message());
            }
            Ok((Clip::new(wav::compressed(audio?.wav)), KEPT_FOR))
        };
        self.engines.cache.get(key, make).await
    }

    async fn by_command(&self, utterance: &Utterance) -> Outcome {
        let (job, text) = (self.clone(), utterance.clone());
        let make = async move {
            let audio = job.engines.by_command(&job.account, &text).await?;
            Ok((Clip::new(wav::compressed(audio.wav)), KEPT_FOR))
        };
        self.engines.cache.get(self.command_key(utterance), make).await
    }

    /// The audio from the first engine that has it in time, and the problem of the one before.
    async fn wait_for(&self, utterance: &Utterance) -> (Option<Arc<Clip>>, Option<Message>) {
        let mut problem = None;
        if let Some(service) = &self.service {
            let times = (1 + utterance.text.len() / BYTES_PER_TIMEOUT) as u64;
            let limit_ms = service.settings().timeout_ms().saturating_mul(times);
            let outcome = self.by_service(service, utterance);
            let late = |_| {
                let why = message!("it takes more than {0} ms for a sentence", limit_ms);
                // The rendering itself may yet succeed, and clear an outage of its language.
                self.engines
                    .outbox
                    .outages
                    .note_coded(service.outage(Kind::Speech, None), Some(why.clone()));
                self.skip(service, why.clone());
                why
            };
            match timeout(Duration::from_millis(limit_ms), outcome).await.map_err(late).flatten() {
                Ok(clip) => {
                    self.engines.outbox.outages.note(service.outage(Kind::Speech, None), None);
                    return (Some(clip), None);
                }
                Err(why) => problem = Some(why),
            }
        }
        let late = |_| message!("the speech command takes more than {0} s", COMMAND_WAIT.as_secs());
        match timeout(COMMAND_WAIT, self.by_command(utterance)).await.map_err(late).flatten() {
            Ok(clip) => (Some(clip), problem),
            Err(why) => (None, problem.or(Some(why))),
        }
    }

    /// Whether [`Self::wait_for`] would not wait, and its audio if there is any.
    fn finished(&self, utterance: &Utterance) -> Option<Option<Arc<Clip>>> {
        let cache = &self.engines.cache;
        if let Some(service) = &self.service {
            match cache.finished(self.service_key(service, utterance)) {
                Some(Ok(clip)) => return Some(Some(clip)),
                Some(Err(_)) => {}
                None => drop(self.skipped(service)?),
            }
        }
        match self.engines.command {
            Some(_) => cache.finished(self.command_key(utterance)).map(Result::ok),
            None => Some(None),
        }
    }

    /// Renders these in their order, in a task of its own. The cache limits how many there are.
    fn begin(&self, utterances: Vec<Utterance>) {
        let job = self.clone();
        let render = async move {
            for utterance in utterances {
                let is_done = match &job.service {
                    Some(service) => job.by_service(service, &utterance).await.is_ok(),
                    None => false,
                };
                if !is_done && job.by_command(&utterance).await.is_err() {
                    return;
                }
            }
        };
        fipple_cluster::spawn(render);
    }

    async fn render(&self, utterance: &Utterance, pace: Pace, switch: Destination<'_>) -> Rendered {
        let sentences = match pace {
            Pace::Start | Pace::Ahead => utterance.sentences(),
            Pace::Whole | Pace::Stored => vec![(utterance.clone(), utterance.text.len())],
        };
        let texts = |skipped| sentences.iter().skip(skipped).map(|(it, _)| it.clone()).collect();
        let Some((first, _)) = sentences.first() else { return Rendered::default() };
        if pace == Pace::Ahead {
            self.begin(texts(0));
            let files = Vec::from_iter(self.finished(first).is_none().then(String::new));
            return Rendered { files, ..Rendered::default() };
        }
        let (clip, problem) = self.wait_for(first).await;
        let Some(clip) = clip else { return Rendered { problem, ..Rendered::default() } };
        let later = sentences[1..].iter().map_while(|(text, _)| self.finished(text).flatten());
        let clips = Vec::from_iter([clip].into_iter().chain(later).take(SENTENCES_MAX));
        self.begin(texts(clips.len()));
        let end = (clips.len() < sentences.len()).then(|| sentences[clips.len() - 1].1);
        let placed = clips.iter().map(|clip| self.engines.place(&self.account, clip, switch));
        match try_join_all(placed).await {
            Ok(files) => Rendered { files: files.concat(), end, problem },
            Err(why) => Rendered { problem: Some(why), ..Rendered::default() },
        }
    }
}

impl Synthesizer {
    async fn job(&self, account: &str) -> Result<Job, Error> {
        let service = Service::for_speech(&self.outbox, account).await?.map(Arc::new);
        Ok(Job { engines: self.clone(), account: account.to_owned(), service })
    }
}

#[async_trait]
impl Renderer for Synthesizer {
    async fn engine(&self, account: &str) -> Option<Engine> {
        self.preferred(Service::for_speech(&self.outbox, account).await.ok().flatten().as_ref())
    }

    async fn problem(&self, account: &str, utterance: &Utterance) -> Option<Message> {
        match self.for_background().job(account).await {
            Ok(job) => job.wait_for(utterance).await.1,
            Err(error) => Some(error.message()),
        }
    }

    async fn render(
        &self,
        account: &str,
        utterance: &Utterance,
        pace: Pace,
        switch: Destination<'_>,
    ) -> Rendered {
        let job = match self.job(account).await {
            Ok(job) => job,
            Err(error) => {
                return Rendered { problem: Some(error.message()), ..Rendered::default() };
            }
        };
        if job.service.is_none() {
            let missing = self.command.is_none().then(no_engine);
            self.outbox.outages.note_coded(Kind::Speech.of(account, ""), missing);
        }
        job.render(utterance, pace, switch).await
    }

    fn prepare(&self, account: &str, utterances: Vec<Utterance>) {
        if utterances.is_empty() {
            return;
        }
        let (engines, account) = (self.clone(), account.to_owned());
        fipple_cluster::spawn(async move {
            if let Ok(job) = engines.job(&account).await {
                job.begin(
                    utterances.iter().flat_map(Utterance::sentences).map(|it| it.0).collect(),
                );
            }
        });
    }

    async fn download(
        &self,
        account: &str,
        url: &str,
        step: &str,
        switch: Destination<'_>,
    ) -> Result<Vec<String>, Message> {
        let clip = self.downloaded(account, url, step).await?;
        self.place(account, &clip, switch).await
    }

    async fn has_transcription(&self, account: &str) -> Result<bool, Error> {
        Ok(self.transcribes(account).await?.is_some())
    }

    async fn transcribe(
        &self,
        account: &str,
        audio: &[u8],
        SpokenInput { language, hints, .. }: &SpokenInput,
    ) -> Result<String, Message> {
        let speech = Speech { audio, language, hints };
        self.transcript(account, speech, TRANSCRIPT_WAIT).await.map_err(|it| it.message())
    }
}
