//! Media that have a text instead of a recording.

use axum::http::StatusCode;
use serde_json::{Map, Value};

use super::text;
use crate::api::outcome::Failure;
use crate::api::state::ApiState;
use crate::api::switches::ask_all;

/// Refuses a text that a switch cannot speak: its callers would hear silence.
pub(in crate::api) async fn check(
    state: &ApiState,
    media: &Map<String, Value>,
) -> Result<(), Failure> {
    if text(media, "media_source") != "tts" {
        return Ok(());
    }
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
