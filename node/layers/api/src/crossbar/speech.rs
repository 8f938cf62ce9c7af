//! Media that have a text instead of a recording.

use axum::http::StatusCode;
use fipple_model::{Fields, Media};
use serde_json::Value;

use crate::http::outcome::Failure;
use crate::state::ApiState;
use crate::switches::broadcast::ask_all;

/// Lets a new text in what a client sends replace the recording of the media. `before` is empty for
/// a new one.
pub(crate) async fn take_text(
    state: &ApiState,
    before: &Fields,
    sent: &mut Fields,
) -> Result<(), Failure> {
    if Media(before).gets_new_text(Media(sent)) {
        check_switches(state).await?;
        sent.extend(["sound", "path"].map(|name| (name.to_owned(), Value::Null)));
    }
    Ok(())
}

/// Fails if a switch cannot speak: its callers would hear silence.
async fn check_switches(state: &ApiState) -> Result<(), Failure> {
    let switches_that_say = async |command: &str, words: &str| -> Vec<String> {
        let answers = ask_all(state, command).await.into_iter();
        let fits = |answer: &String| answer.trim() == words;
        answers.filter_map(|(switch, answer)| answer?.ok().filter(fits).map(|_| switch)).collect()
    };
    let without_flite = switches_that_say("module_exists mod_flite", "false").await;
    let without_other = switches_that_say("global_getvar tts_engine", "").await;
    let Some(switch) = without_flite.iter().find(|switch| without_other.contains(switch)) else {
        return Ok(());
    };
    let message = format!(
        "The switch {switch} cannot speak texts. Upload a recording, or ask the operator to load \
         mod_flite there."
    );
    Err(Failure::new(StatusCode::CONFLICT, "no_speech", message))
}
