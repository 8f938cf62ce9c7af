//! The formats in which the cluster stores documents and audio, and the upgrade to the newest.

use std::sync::Arc;

use axum::extract::State;
use axum::http::Method;
use fipple_rest::operator::{AudioFormat, DocumentFormat};
use fipple_services::runtime::http::idempotency::NoKey;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::{Content, Route, route};
use fipple_services::runtime::state::ApiState;
use fipple_store::documents::FormatState;

pub const ROUTE: &str = "/v2/cluster/document-format";

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route(Method::GET, ROUTE, show, "Show how the cluster stores documents and audio")
            .returns(Content::Data("DocumentFormat")),
        route(Method::POST, ROUTE, upgrade, "Upgrade documents to automerge, and audio to files")
            .describe(
                "Older releases cannot read these formats, and you cannot undo this. Audio is \
                 upgraded only if `audio.behind` is empty.",
            )
            .returns(Content::Data("DocumentFormat"))
            .errors(&[409, 429, 503]),
    ]
}

async fn show(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    state.documents.check_complete().await?;
    let FormatState { format, newest, behind } = state.documents.format();
    let audio = AudioFormat {
        is_upgraded: state.documents.has_audio_files(),
        behind: state.documents.members_without_audio_files(),
        migration: state.sounds.store_state().migration,
    };
    Success::ok(&DocumentFormat { format, newest, behind, audio: Some(audio) })
}

async fn upgrade(state: State<Arc<ApiState>>, _: NoKey) -> Result<Success, Failure> {
    state.documents.upgrade_format().await?;
    show(state).await
}
