//! Typed greetings: media that have a text instead of a recording.

use axum::http::StatusCode;
use fipple_model::{Fields, Media};
use fipple_pbx::accounts::Edit;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::broadcast::ask_all;
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::state::ApiState;
use serde_json::Value;

/// Lets a new text in what a client sends replace the media's audio. `before` is empty for a new
/// one.
pub(crate) async fn take_text(
    request: &AccountRequest,
    (before, edit): (&Fields, Edit),
    sent: &mut Fields,
) -> Result<(), Failure> {
    #[cfg(feature = "server")]
    if fipple_services::speech::routes::greetings::render(request, (before, edit), sent).await? {
        return Ok(());
    }
    #[cfg(not(feature = "server"))]
    let _ = edit;
    if Media(before).gets_new_text(Media(sent)) {
        check_switches(&request.state).await?;
        sent.extend(["sound", "path"].map(|name| (name.to_owned(), Value::Null)));
    }
    Ok(())
}

/// Without an engine on the node, each switch needs its own.
async fn check_switches(state: &ApiState) -> Result<(), Failure> {
    let switches_that_say = async |command: &'static str, words: &str| -> Vec<String> {
        let answers = ask_all(state, command).await.into_iter();
        let fits = |answer: &String| answer.trim() == words;
        answers.filter_map(|(switch, answer)| answer?.ok().filter(fits).map(|_| switch)).collect()
    };
    let without_flite = switches_that_say("module_exists mod_flite", "false").await;
    let without_other = switches_that_say("global_getvar tts_engine", "").await;
    let Some(switch) = without_flite.iter().find(|switch| without_other.contains(switch)) else {
        return Ok(());
    };
    let message = fipple_base::message!(
        "Neither this node nor switch {0} has a speech engine. Upload a recording, or ask the \
         operator for a speech service.",
        switch
    );
    Err(Failure::coded(StatusCode::CONFLICT, "no_speech", message))
}
