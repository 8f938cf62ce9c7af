//! Renders a typed greeting while it is saved, so that the response already has its audio.

use fipple_base::message;
use fipple_callflow::schema::Finding;
use fipple_callflow::{SPEECH_MAX, Utterance};
use fipple_model::{Audio, Fields, Media};
use fipple_pbx::accounts::{Edit, Rights};
use fipple_pbx::speech::Renderer;
use serde_json::{Value, json};

use super::language_of;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::outcome::Failure;
use crate::speech::Synthesizer;

/// Adds the audio to what a client sends. Returns false if the node has no engine.
pub async fn render(
    request: &AccountRequest,
    (before, edit): (&Fields, Edit),
    sent: &mut Fields,
) -> Result<bool, Failure> {
    let (speech, account) = (request.state.service::<Synthesizer>()?, request.account());
    if speech.engine(account).await.is_none() {
        return Ok(false);
    }
    if Media(before).gets_new_text(Media(sent)) {
        // If rendering fails, the old audio plays until it succeeds.
        let (hash, bytes) = (Audio(before).hash(), Audio(before).bytes());
        let old = hash.map(|hash| json!({ "hash": hash, "bytes": bytes, "spoken": hash }));
        sent.extend([("sound".to_owned(), old.into()), ("path".to_owned(), Value::Null)]);
    }
    let after = match edit {
        Edit::Patch => fipple_crdt::Edit::Patch(sent.clone()).target(before).unwrap_or_default(),
        Edit::Replace => sent.clone(),
    };
    let usual = language_of(request).await?;
    let [old, new] = [before, &after].map(|it| Utterance::of_media(Media(it), usual.as_deref()));
    // These writes are about to be refused, or are not to happen.
    let is_futile = *request.rights()? != Rights::All
        || request.scrutiny.is_dry_run
        || Media(&after).text().chars().count() > SPEECH_MAX;
    let is_recorded = !before.is_empty()
        && !Media(before).is_typed()
        && !Media(before).gets_new_text(Media(sent));
    let Some(text) = new.filter(|new| old.as_ref() != Some(new) && !is_futile && !is_recorded)
    else {
        return Ok(true);
    };
    let why = match Box::pin(speech.store_greeting(account, &text)).await {
        Ok((sound, problem)) => {
            sent.insert("sound".to_owned(), sound.into());
            problem
                .map(|it| message!("has the local engine's voice until the service works: {0}", it))
        }
        Err(problem) => {
            Some(message!("is not rendered yet, and the node keeps trying: {0}", problem))
        }
    };
    let found = why.map(|why| Finding::new("tts.text", "not_rendered", why));
    request.scrutiny.judge(Vec::from_iter(found), &[])?;
    Ok(true)
}
