//! Tells whoever saves a language, a text or a speech service what will be missing.

use fipple_base::message;
use fipple_base::message::Message;
use fipple_callflow::language::{DEFAULT_LANGUAGE, Language, language_tag};
use fipple_callflow::schema::Finding;
use fipple_callflow::{FixedTexts, sample_utterance};
use fipple_model::{Account, Callflow, Engine, Fields, SpeechService, Step, Voices, is_openai};
use fipple_store::documents::{TYPE_INDEX, database_of};

use crate::accounts::types::CALLFLOW;
use crate::speech::Speech;

/// The path and the step of each of a callflow's steps.
pub(in crate::accounts) fn steps(callflow: &Fields) -> Vec<(String, Step<'_>)> {
    let first = Callflow(callflow).first_step().map(|step| ("flow".to_owned(), step));
    let (mut open, mut all) = (Vec::from_iter(first), Vec::new());
    while let Some((path, step)) = open.pop() {
        open.extend(step.children().map(|(key, child)| (format!("{path}.children.{key}"), child)));
        all.push((path, step));
    }
    all
}

/// The models whose end OpenAI has announced. Stored settings stay valid, so these only advise.
fn retired_models(service: SpeechService<'_>) -> Vec<Finding> {
    let mut found = Vec::new();
    let model = Voices(service.0).model().unwrap_or("tts-1");
    if service.url().is_some_and(is_openai)
        && (model.starts_with("tts-1") || model.starts_with("gpt-4o-mini-tts"))
    {
        let why = message!(
            "OpenAI offers {0} only until January 6, 2027: use another service for speech, and \
             name OpenAI as the transcription service",
            model
        );
        found.push(Finding::new("url", "incomplete", why));
    }
    if service.transcriber().is_some_and(|(url, _)| is_openai(url))
        && let Some(model) = service.transcription_model()
        && (model == "whisper-1" || model.starts_with("gpt-4o-"))
    {
        let why = message!(
            "OpenAI offers {0} only until February 26, 2027: clear this to use gpt-transcribe",
            model
        );
        found.push(Finding::new("transcription_model", "incomplete", why));
    }
    found
}

/// The speech settings that have no effect, or soon will have none. Some only count beside a URL.
pub(super) fn service_findings(fields: &Fields) -> Vec<Finding> {
    let service = SpeechService(fields);
    let has_model = |voices: Voices<'_>| voices.model().is_some();
    let own = [
        ("api_key", service.api_key().is_some()),
        ("model", has_model(Voices(fields))),
        ("languages", service.languages().any(|(_, voices)| has_model(voices))),
        ("timeout_ms", service.timeout_ms() != SpeechService::default().timeout_ms()),
    ];
    let mut unused = Vec::new();
    if service.url().is_none() {
        unused.extend(own.into_iter().filter_map(|(path, is_set)| is_set.then_some(path)));
    }
    if service.transcription_key().is_some() && service.transcription_url().is_none() {
        unused.push("transcription_service.api_key");
    }
    if service.transcription_model().is_some() && service.transcriber().is_none() {
        unused.push("transcription_model");
    }
    let why = message!("has no effect without `url`: the operator chooses it for their service");
    let commands = fields.keys().filter(|name| name.ends_with("command")).map(|name| {
        let why = message!("has no effect: only `speech_command` in fipple.toml names a command");
        Finding::new(name, "no_effect", why)
    });
    let unused = unused.into_iter().map(|path| Finding::new(path, "no_effect", why.clone()));
    unused.chain(commands).chain(retired_models(service)).collect()
}

impl Speech {
    /// What is missing for a language that a write chooses, or for the texts that it adds.
    pub(super) async fn findings(
        &self,
        (account, kind): (&str, &str),
        before: &Fields,
        after: &Fields,
    ) -> Vec<Finding> {
        // A router does not know what full members can render.
        if self.renderer().is_none() {
            return Vec::new();
        }
        if kind == CALLFLOW {
            let texts = |callflow| steps(callflow).into_iter().filter(|it| it.1.module() == "tts");
            let new = texts(after).nth(texts(before).count()).map(|(path, _)| path);
            let Some(path) = new else { return Vec::new() };
            let why = message!(
                "no speech engine is set up, so only a switch with its own can say this: ask the \
                 operator for a speech service"
            );
            let finding = Finding::new(&format!("{path}.data.text"), "incomplete", why);
            return Vec::from_iter(self.engine(account).await.is_none().then_some(finding));
        }
        let language = |fields| Account::new("", fields).settings().language();
        let chosen = language(after).filter(|it| Some(*it) != language(before));
        let chosen = chosen.filter(|_| ["account", "device", "user"].contains(&kind));
        let Some(tag) = chosen.and_then(language_tag) else { return Vec::new() };
        let missing = self.missing_for(account, &tag).await;
        let code = |tag: &str| tag.split('-').next().map(str::to_owned);
        let old = language(before).and_then(language_tag);
        let is_other = code(old.as_deref().unwrap_or(DEFAULT_LANGUAGE)) != code(&tag);
        let texts = match kind == "account" && is_other {
            true => self.texts_without_language(account).await,
            false => 0,
        };
        let reread = (texts > 0).then(|| {
            message!(
                "texts without a language of their own ({0}) will be read as {1}: translate them, \
                 or set their language",
                texts,
                tag
            )
        });
        let all = missing.into_iter().chain(reread);
        all.map(|why| Finding::new("language", "incomplete", why)).collect()
    }

    /// How many typed greetings and `tts` steps follow the account's language.
    async fn texts_without_language(&self, account: &str) -> usize {
        // No language has this tag.
        const PROBE: &str = "zz";
        let mut texts = FixedTexts::new(Some(PROBE));
        for kind in [CALLFLOW, "media"] {
            let database = database_of(account);
            let found = self.documents.find_all(&database, TYPE_INDEX, kind).await;
            found.iter().flatten().for_each(|entry| texts.add(&entry.fields()));
        }
        texts.finish(false).iter().filter(|text| text.language == PROBE).count()
    }

    async fn missing_for(&self, account: &str, tag: &str) -> Option<Message> {
        if Language::of(tag).is_none() {
            return Some(message!(
                "there are no texts in {0}: prompts play in English unless the switch has a sound \
                 pack for it, and emails are in English",
                tag
            ));
        }
        let sample = sample_utterance(tag)?;
        let Some(engine) = self.engine(account).await else {
            return Some(message!(
                "no speech engine is set up, so prompts play in English unless the switch has a \
                 sound pack for {0}: ask the operator for a speech service",
                tag
            ));
        };
        match self.renderer()?.problem(account, &sample).await {
            Some(problem) => Some(message!("prompts cannot be rendered in {0}: {1}", tag, problem)),
            None => (engine == Engine::Espeak).then(|| {
                message!(
                    "prompts are spoken by espeak-ng, which sounds robotic: ask the operator for a \
                     speech service"
                )
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_openai_has_retired_its_models() {
        const OPENAI: &str = "https://api.openai.com/v1";
        let advised = |settings: Value| -> Vec<String> {
            let found = retired_models(SpeechService::of(&settings));
            found.into_iter().map(|finding| finding.path).collect()
        };
        let old = |url| json!({ "url": url, "transcription_model": "whisper-1" });
        assert_eq!(advised(old(OPENAI)), ["url", "transcription_model"]);
        assert!(advised(old("http://127.0.0.1:8880/v1")).is_empty());
        assert!(advised(json!({ "url": OPENAI, "model": "a-successor" })).is_empty());
        assert!(advised(json!({ "transcription_service": { "url": OPENAI } })).is_empty());
    }
}
