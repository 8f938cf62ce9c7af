//! `/v2/sip_traces`: the SIP that the keepers of managed switches have captured.

mod legs;
mod pcap;

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::rejection::QueryRejection;
use axum::extract::{self, State};
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::http::{Method, StatusCode};
use axum::response::IntoResponse;
use fipple_protocol::NodeId;
use fipple_rest::operator::{SipDialog, SipDialogs, SipGap, SipGapReason, SipMessage, SipTrace};
use futures_util::future::join_all;
use legs::Legs;

use crate::managed::diagnostics::{Answer, Filter, Found, LISTED_DIALOGS, Query};
use crate::managed::{LocalSwitch, RemoteSwitches};
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::path::Names;
use crate::runtime::http::refusal::{sentence, try_again};
use crate::runtime::http::route::Content::{Data, Other};
use crate::runtime::http::route::{Route, route};
use crate::runtime::state::ApiState;

const ID: &str = "`id` is the UUID of any leg of a live or ended call, or a single SIP Call-ID.";

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route(Method::GET, "/v2/sip_traces", list, "List recent SIP dialogs and registrations")
            .parameters(&["SipMethod", "SipSearch"])
            .returns(Data("SipDialogs"))
            .errors(&[400]),
        route(Method::GET, "/v2/sip_traces/{id}", get, "Get a call's SIP messages")
            .describe(ID)
            .returns(Data("SipTrace"))
            .errors(&[400, 404, 503]),
        route(Method::GET, "/v2/sip_traces/{id}/pcap", download, "Download a call's SIP as a pcap")
            .describe(ID)
            .returns(Other)
            .errors(&[400, 404, 503]),
    ]
}

async fn list(
    State(state): State<Arc<ApiState>>,
    filter: Result<extract::Query<Filter>, QueryRejection>,
) -> Result<Success, Failure> {
    let invalid = |why| Failure::new(StatusCode::BAD_REQUEST, "invalid_request", why);
    let filter = filter.map_err(|error| invalid(sentence(&error.body_text())))?.0;
    if !filter.method.bytes().all(|byte| byte.is_ascii_alphabetic()) {
        return Err(invalid("Name one SIP method, such as INVITE or REGISTER.".into()));
    }
    let mut all = SipDialogs::default();
    for (switch, answer) in ask(&state, &BTreeSet::new(), &Query::Dialogs(filter)).await {
        let named = |dialog| SipDialog { switch: switch.clone(), ..dialog };
        match answer {
            Ok(Found::Dialogs(dialogs)) => all.dialogs.extend(dialogs.into_iter().map(named)),
            other => all.gaps.push(gap(switch, other)),
        }
    }
    all.dialogs.sort_by_key(|dialog| Reverse(dialog.at_ms));
    all.dialogs.truncate(LISTED_DIALOGS);
    Success::ok(&all)
}

async fn get(
    State(state): State<Arc<ApiState>>,
    Names(id): Names<String>,
) -> Result<Success, Failure> {
    Success::ok(&trace(&state, &id).await?)
}

async fn download(
    State(state): State<Arc<ApiState>>,
    Names(id): Names<String>,
) -> Result<impl IntoResponse, Failure> {
    let headers = [
        (CONTENT_TYPE, "application/vnd.tcpdump.pcap"),
        (CONTENT_DISPOSITION, "attachment; filename=\"sip.pcap\""),
    ];
    Ok((headers, pcap::file(&trace(&state, &id).await?.messages)))
}

async fn trace(state: &ApiState, id: &str) -> Result<SipTrace, Failure> {
    let Legs { switches, mut call_ids } = Legs::of(state, id).await?;
    call_ids.insert(id.to_owned());
    let mut all = SipTrace::default();
    for (switch, answer) in ask(state, &switches, &Query::Trace { call_ids }).await {
        let named = |message| SipMessage { switch: switch.clone(), ..message };
        match answer {
            Ok(Found::Trace(part)) => {
                all.messages.extend(part.messages.into_iter().map(named));
                all.omitted = all.omitted.saturating_add(part.omitted);
            }
            other => all.gaps.push(gap(switch, other)),
        }
    }
    all.messages.sort_by_key(|message| message.at_us);
    if all.messages.is_empty() { Err(not_found(id, &all.gaps)) } else { Ok(all) }
}

fn not_found(id: &str, gaps: &[SipGap]) -> Failure {
    let why = match gaps {
        [] => "If the call has just ended, try again. Traces are kept for up to a day, and until \
               the keeper restarts."
            .to_owned(),
        gaps => gaps.iter().map(sentence).collect::<Vec<_>>().join(" "),
    };
    let message = format!("No SIP trace was found for {id}. {why}");
    match gaps.iter().any(|gap| gap.reason == SipGapReason::NoAnswer) {
        true => try_again("node_unreachable", message),
        false => Failure::new(StatusCode::NOT_FOUND, "unknown_call", message),
    }
}

fn gap(switch: String, answer: Answer) -> SipGap {
    SipGap { switch, reason: answer.err().unwrap_or(SipGapReason::NoAnswer) }
}

/// The answers of these switches, or of all if none is named. Both machines of a pair answer,
/// because either may have served the call.
async fn ask(state: &ApiState, names: &BTreeSet<String>, query: &Query) -> Vec<(String, Answer)> {
    let mut asked = Vec::new();
    for switch in state.catalog.now().iter() {
        if names.is_empty() || names.contains(&switch.name) {
            let standby = switch.pair.as_ref().and_then(|pair| Some(pair.standby.as_ref()?.0));
            for node in [switch.home()].into_iter().chain(standby.map(Some)) {
                let name = switch.name.clone();
                asked.push(async move { (name, ask_keeper(state, node, query).await) });
            }
        }
    }
    join_all(asked).await
}

async fn ask_keeper(state: &ApiState, node: Option<NodeId>, query: &Query) -> Answer {
    let node = node.ok_or(SipGapReason::NotManaged)?;
    match state.services.find::<LocalSwitch>().filter(|_| node == state.cluster.local()) {
        Some(local) => local.ask(&state.host, query).await,
        None => {
            let remote = state.services.find::<RemoteSwitches>().ok_or(SipGapReason::NotManaged)?;
            remote.diagnose(&state.cluster, node, query.clone()).await
        }
    }
}
