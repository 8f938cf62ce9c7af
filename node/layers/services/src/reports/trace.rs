//! `/v2/calls`: what happened to a call.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::Rights;
use fipple_pbx::history::{Call, History};
use fipple_pbx::timelines::Stories;
use fipple_protocol::peer::Refusal;
use fipple_rest::operator::TraceEntry;

use crate::runtime::accounts::reach::Reach;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::calls::history::owners;
use crate::runtime::http::outcome::{Failure, Gaps, Success};
use crate::runtime::http::path::Names;
use crate::runtime::http::refusal::missing;
use crate::runtime::http::route::Access::AccountUser;
use crate::runtime::http::route::Content::{Data, ListWithGaps};
use crate::runtime::http::route::{BOTH_ROLES, Route, account_route, route};
use crate::runtime::state::ApiState;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route(
            Method::GET,
            "/v2/calls/{uuid}/trace",
            trace,
            "Trace a call: its owners, steps, commands and events, even after it has ended",
        )
        .returns(ListWithGaps("TraceEntry"))
        .errors(&[400, 404, 429]),
        route(
            Method::GET,
            "/v2/calls/{uuid}/story",
            story,
            "Get the story of a call that has ended",
        )
        .returns(Data("Story"))
        .errors(&[400, 404]),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/calls/{uuid}/story",
            AccountUser,
            story_in_account,
            "Get the story of one of the account's calls",
        )
        .returns(Data("Story"))
        .also_for(BOTH_ROLES),
    ]
}

/// `GET /v2/calls/{uuid}/trace`
async fn trace(
    State(state): State<Arc<ApiState>>,
    Names(uuid): Names<String>,
) -> Result<Success, Failure> {
    let call = uuid.clone();
    let trace = state.ask_calls(|calls| async move { calls.trace(&call).await }).await;
    let trace = trace.map_err(|refusal| match refusal {
        Refusal::UnknownChannel { .. } => {
            let message = format!(
                "No node remembers a call {uuid}. Nodes forget the oldest calls first. GET \
                 /v2/channels lists the calls that are up."
            );
            Failure::new(StatusCode::NOT_FOUND, "unknown_call", message)
        }
        refusal => refusal.into(),
    })?;
    let gaps = Gaps { unanswered: state.with_names(&trace.unanswered), truncated: trace.truncated };
    let entries = trace.entries.iter().map(|entry| TraceEntry {
        at_ms: entry.at_ms,
        node: entry.node.to_string(),
        epoch: entry.epoch,
        kind: &entry.kind,
        text: &entry.text,
    });
    Ok(Success::ok(&entries.collect::<Vec<_>>())?.gaps(gaps))
}

/// `GET /v2/calls/{uuid}/story`
async fn story(
    State(state): State<Arc<ApiState>>,
    Names(uuid): Names<String>,
) -> Result<Success, Failure> {
    tell(&state, None, &uuid, &Rights::All, |_| true).await
}

/// `GET /v2/accounts/{account_id}/calls/{uuid}/story`
async fn story_in_account(request: AccountRequest) -> Result<Response, Failure> {
    let uuid = request.param("uuid")?;
    let (rights, owners) = (request.rights()?, owners(&request).await?);
    let Reach(limit) = Reach::of(&request).await?;
    let is_visible = |call: &Call| match rights {
        Rights::All => limit
            .as_ref()
            .is_none_or(|(user, queues)| call.was_in(queues) || call.involves(user, &owners)),
        Rights::Own(user) => call.involves(user, &owners),
    };
    Ok(tell(&request.state, Some(request.account()), uuid, rights, is_visible)
        .await?
        .into_response())
}

fn unknown(uuid: &str) -> Failure {
    let what =
        format!("record of a call {uuid}. A call has its story a few seconds after it has ended");
    missing("unknown_call", &what, None)
}

async fn tell(
    state: &ApiState,
    account: Option<&str>,
    uuid: &str,
    rights: &Rights,
    is_visible: impl Fn(&Call) -> bool,
) -> Result<Success, Failure> {
    let ApiState { records, log, documents, cluster, .. } = state;
    let (call, unanswered) = History(records).call(account, uuid).await?;
    let call = call.filter(is_visible).ok_or_else(|| unknown(uuid))?;
    let mut story = Stories { log, documents, cluster }.tell(&call).await?;
    if *rights != Rights::All {
        // A URL's path can be its only secret.
        let private = ["download_failed", "pivot", "pivot_failed", "speech_failed", "warning"];
        story.value.moments.retain(|it| !private.contains(&it.kind.as_str()));
    }
    let gaps = Gaps { unanswered: state.with_names(&unanswered), truncated: false };
    Ok(Success::coded(story)?.gaps(gaps))
}
