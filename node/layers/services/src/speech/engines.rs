//! Renders one text with one engine, and reports how that went.

use std::time::Duration;

use fipple_base::external::Problem;
use fipple_base::fair_share::Who;
use fipple_base::hex::to_hex;
use fipple_base::message;
use fipple_base::message::Message;
use fipple_base::outages::Kind;
use fipple_callflow::Utterance;
use fipple_cluster::net::{Locked, piped};
use fipple_model::{Engine, Limits};
use fipple_pbx::media::wav;
use ring::digest::{SHA256, digest};
use tokio::time::{Instant, timeout};

use super::Synthesizer;
use super::allowance::{Quota, Resource};
use super::service::{SPEECH_MAX_BYTES, Service};

/// How long an engine may take for the longest text. Callers wait for less.
const RENDER_TIMEOUT: Duration = Duration::from_secs(30);

/// The pause after each text. Engines end with the last word, and the next one follows at once.
const PAUSE_MS: u32 = 150;

const ESPEAK: &str = "espeak-ng";

/// A program that reads a text and writes a WAV file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpeechCommand {
    engine: Engine,
    words: Vec<String>,
}

impl SpeechCommand {
    /// The operator's `speech_command`; none if it is empty.
    pub fn of(words: Vec<String>) -> Option<Self> {
        (!words.is_empty()).then_some(Self { engine: Engine::Command, words })
    }

    /// espeak-ng, if it is installed.
    pub fn espeak() -> Option<Self> {
        let words = [ESPEAK, "--stdin", "--stdout", "-b", "1", "-s", "150", "-v"];
        let words = words.map(str::to_owned).into();
        piped::is_installed(ESPEAK).then_some(Self { engine: Engine::Espeak, words })
    }

    pub(super) fn engine(&self) -> Engine {
        self.engine
    }

    /// Changes whenever texts may sound different.
    pub(super) fn fingerprint(&self) -> String {
        to_hex(&digest(&SHA256, self.words.join("\0").as_bytes()).as_ref()[..8])
    }

    /// The text is never an argument, and a language tag has only letters, digits and a hyphen.
    fn words_for(&self, Utterance { language, is_male, .. }: &Utterance) -> Vec<String> {
        let code = language.split('-').next().unwrap_or_default();
        if self.engine == Engine::Espeak {
            // It knows few regions, and fails for others.
            let is_known = ["en-gb", "en-us", "es-419", "pt-br"].contains(&language.as_str());
            let voice = if is_known { language } else { code };
            let voice = format!("{voice}+{}", if *is_male { "m3" } else { "f3" });
            return [&self.words[..], &[voice]].concat();
        }
        let voice = if *is_male { "male" } else { "female" };
        let filled = |word: &String| word.replace("{language}", code).replace("{voice}", voice);
        self.words.iter().map(filled).collect()
    }
}

/// A text as a WAV file.
#[derive(Debug)]
pub struct Audio {
    pub wav: Vec<u8>,
    pub engine: Engine,
    /// Of that engine's settings.
    pub(super) fingerprint: String,
    /// Why the service has not rendered it.
    pub problem: Option<Message>,
}

pub(super) fn no_engine() -> Message {
    message!("no speech service is named, and espeak-ng is not installed")
}

impl Synthesizer {
    /// The engine that texts go to first.
    pub(super) fn preferred(&self, service: Option<&Service>) -> Option<Engine> {
        service.map(|_| Engine::Service).or(self.command.as_ref().map(|it| it.engine))
    }

    /// Renders a text with the account's service, or else with the command. Nothing is cached.
    ///
    /// # Errors
    /// The first engine's problem, if none can.
    pub async fn audio(&self, account: &str, utterance: &Utterance) -> Result<Audio, Message> {
        self.audio_within(Resource::Characters, account, utterance).await
    }

    /// The same for one of fipple's prompts.
    pub(crate) async fn prompt(
        &self,
        account: &str,
        utterance: &Utterance,
    ) -> Result<Audio, Message> {
        self.audio_within(Resource::PromptCharacters, account, utterance).await
    }

    /// The same, counted against this allowance at the operator's service.
    pub(super) async fn audio_within(
        &self,
        allowance: Resource,
        account: &str,
        utterance: &Utterance,
    ) -> Result<Audio, Message> {
        let service =
            Service::for_speech(&self.outbox, account).await.map_err(|it| it.message())?;
        let mut problem = None;
        if let Some(service) = service {
            match self.by_service(allowance, account, &service, utterance).await {
                Ok(audio) => return Ok(audio),
                Err(failed) => problem = Some(failed.message()),
            }
        }
        match self.by_command(account, utterance).await {
            Ok(audio) => Ok(Audio { problem, ..audio }),
            Err(failed) => Err(problem.unwrap_or_else(|| failed.message())),
        }
    }

    pub(super) async fn by_service(
        &self,
        allowance: Resource,
        account: &str,
        service: &Service,
        utterance: &Utterance,
    ) -> Result<Audio, Problem> {
        let limit = service.settings().characters_per_hour();
        let (quotas, resource) = if service.is_operators() {
            let own = |limits: Limits<'_>| limits.speech_characters_per_hour();
            (Quota::of_tree(&self.outbox, account, limit, own).await?, allowance)
        } else {
            (vec![Quota { account: account.to_owned(), limit }], Resource::OwnCharacters)
        };
        let exceeded = self.allowance.take(&quotas, resource, utterance.text.chars().count()).err();
        let over = exceeded
            .map(|limit| message!("the account has sent its {0} characters for this hour", limit));
        self.outbox.outages.note_coded(Kind::Speech.of(account, ""), over.clone());
        if let Some(over) = over {
            return Err(Problem::Final(over));
        }
        let rendered = self.in_time(async {
            let _share = self.requests.turn(Who::Account(account.to_owned())).await;
            Ok(service.speak(&self.web, utterance).await?.into())
        });
        let (begun, wav) = (Instant::now(), rendered.await);
        let outage = service.outage(Kind::Speech, Some(&utterance.language));
        self.outbox.outages.note_coded(outage, wav.as_ref().err().map(Problem::message));
        if wav.is_ok() && begun.elapsed() <= Duration::from_millis(service.settings().timeout_ms())
        {
            self.skipped.locked().remove(&service.id);
            self.outbox.outages.note(service.outage(Kind::Speech, None), None);
        }
        let fingerprint = service.fingerprint(utterance);
        Ok(Audio { wav: wav?, engine: Engine::Service, fingerprint, problem: None })
    }

    pub(super) async fn by_command(
        &self,
        account: &str,
        utterance: &Utterance,
    ) -> Result<Audio, Problem> {
        let command = self.command.as_ref().ok_or_else(|| Problem::Final(no_engine()))?;
        let words = command.words_for(utterance);
        let rendered = self.in_time(async {
            let _share = self.commands.turn(Who::Account(account.to_owned())).await;
            let text = format!("{}\n", utterance.text).into_bytes();
            let output = piped::run(&words, text, SPEECH_MAX_BYTES as u64).await;
            output.map_err(|error| Problem::Later(message!("{0} fails: {1}", words[0], error)))
        });
        let wav = rendered.await;
        let outage = Kind::Speech.of("", &format!("{} ({})", words[0], utterance.language));
        self.outbox.outages.note_coded(outage, wav.as_ref().err().map(Problem::message));
        let (engine, fingerprint) = (command.engine, command.fingerprint());
        Ok(Audio { wav: wav?, engine, fingerprint, problem: None })
    }

    /// Waits for an engine, and converts its output.
    async fn in_time(
        &self,
        output: impl Future<Output = Result<Vec<u8>, Problem>>,
    ) -> Result<Vec<u8>, Problem> {
        let file = timeout(RENDER_TIMEOUT, output).await.map_err(|_| Problem::TimedOut)??;
        let wav = self.sounds.converted_at_once(file).await;
        Ok(wav::padded(wav.map_err(|refused| Problem::Later(refused.message()))?, PAUSE_MS))
    }
}
