//! `/v2/accounts/{account_id}/queues/{id}/eavesdrop`: a supervisor listens, whispers or barges.
//!
//! The node decides who may, and writes the audit log. `fipple_eavesdrop.lua` does the rest.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_base::message;
use fipple_control::switch::scripts::{Link, Reply, Script};
use fipple_model::{Account, Device, Document, Queue, Supervision, Supervisor};
use fipple_pbx::accounts::{Caller, Place, Problems, Rejection, Rights};
use fipple_protocol::{Inert, inert};
use fipple_rest::console::{Eavesdrop, EavesdropRequest};
use serde_json::json;

use super::calls::{Conversation, ask_able, conversations, lines};
use crate::runtime::accounts::documents::{all_of, kind};
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::calls::state::Switch;
use crate::runtime::calls::steering::spare_emergency;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::route::Access::AccountAdmin;
use crate::runtime::http::route::{Route, SUPERVISORS, account_route};

const UNASSIGNED: &str = "Only a supervisor who is assigned to this queue can join its calls.";
const NO_CALL: &str = "No agent of this queue has this call at the moment.";
const OWN_CALL: &str = "Supervisors cannot join their own calls.";
const NO_PHONE: &str = "None of the supervisor's phones is connected.";
const EMERGENCY: &str = "This may be an emergency call or its callback. Nobody can join it.";

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/queues/{id}/eavesdrop";
    let summary = "Listen, whisper or barge in on a queue call";
    vec![
        account_route(Method::PUT, path, AccountAdmin, eavesdrop, summary)
            .describe("Rings the supervisor. Repeat it to change the mode.")
            .also_for(SUPERVISORS)
            .takes("EavesdropRequest")
            .accepts("Eavesdrop")
            .errors(&[404, 409, 503]),
    ]
}

fn conflict(why: impl Into<String>) -> Failure {
    Failure::new(StatusCode::CONFLICT, "conflict", why)
}

fn no_call() -> Failure {
    Failure::new(StatusCode::NOT_FOUND, "unknown_call", NO_CALL)
}

async fn eavesdrop(request: AccountRequest) -> Result<Response, Failure> {
    let (state, place) = (&request.state, request.place(kind("queues")?));
    let queue = state.accounts.stored(&Rights::All, place).await?;
    let wanted: EavesdropRequest = request.data()?;
    let mode = wanted.mode.as_deref().unwrap_or(EavesdropRequest::MODES[0]);
    if !EavesdropRequest::MODES.contains(&mode) {
        let why = message!("must be one of {0}", EavesdropRequest::MODES.join(", "));
        return Err(Rejection::Invalid(Problems::coded("mode", "enum", why)).into());
    }
    let users = all_of(&request, "users").await?;
    let (listener, logins) = listener(&request, wanted.id.as_deref()).await?;
    let is_for_another =
        matches!(request.caller()?, Caller::Member(it) if !it.is_admin && it.subject != listener);
    let is_assigned = users.get(&listener).is_some_and(|it| Supervisor(it).may_eavesdrop(place.id));
    if is_for_another || !is_assigned {
        return Err(Failure::new(StatusCode::FORBIDDEN, "forbidden", UNASSIGNED));
    }
    let calls = conversations(&request, place.id).await;
    let call =
        calls.iter().find(|it| [&it.caller.call_id, &it.agent_leg].contains(&&wanted.call_id));
    let call = call.ok_or_else(no_call)?;
    if call.agent == listener {
        return Err(conflict(OWN_CALL));
    }
    refuse_emergency(&request, call).await?;
    let (switch, bridge) = at_the_phone(&request, call).await.ok_or_else(no_call)?;
    let name = |id: &str| users.get(id).map(|it| Document(it).display_name()).unwrap_or_default();
    let entry = json!({
        "mode": mode, "call_id": call.caller.call_id, "queue_name": Queue(&queue).name(),
        "supervisor_id": listener, "supervisor_name": name(&listener),
        "agent_id": call.agent, "agent_name": name(&call.agent),
    });
    state.accounts.note_eavesdrop(&request.requester()?, place, entry).await?;
    let label = name(&call.agent);
    let command = Script::EAVESDROP.verb("start").arg(bridge).hex(&listener).arg(mode);
    let command = command.arg(Supervision(&queue).tone().word()).arg(place.account);
    let command = command.hex(format!("{} - {label}", Queue(&queue).name())).hex(logins.join(" "));
    let answer = Switch { state, name: switch }.api(command.line()).await?;
    let status = match Reply(&answer).error() {
        Some("no phone") => return Err(conflict(NO_PHONE)),
        Some("no call") => return Err(no_call()),
        _ => Script::EAVESDROP.result(&answer).map_err(conflict)?,
    };
    let shown = Eavesdrop { call_id: &call.caller.call_id, mode, status };
    Ok(Success::ok(&shown)?.status(StatusCode::ACCEPTED).into_response())
}

/// The user who is to listen, and the logins of the phones that ring. Forwarding does not apply:
/// it could lead to anybody.
async fn listener(
    request: &AccountRequest,
    id: Option<&str>,
) -> Result<(String, Vec<String>), Failure> {
    let id = match request.caller()? {
        Caller::Member(session) => id.unwrap_or(&session.subject),
        Caller::Operator => id.unwrap_or_default(),
    };
    let place = Place::of_account(request.account());
    let account = request.state.accounts.stored(&Rights::All, place).await?;
    let realm = Account::new(request.account(), &account).realm();
    let devices = all_of(request, "devices").await?;
    let user = devices.get(id).and_then(|it| Device::new(id, it).user_id()).unwrap_or(id);
    let phones = devices.iter().map(|(id, fields)| Device::new(id, fields));
    let own = phones.filter(|phone| phone.id == id || phone.user_id() == Some(id));
    let logins = own.filter_map(|phone| Some(format!("{}@{realm}", phone.sip_username()?)));
    Ok((user.to_owned(), logins.collect()))
}

/// A dispatcher's callback can end up in a queue. Only the switch where it came in knows that.
async fn refuse_emergency(request: &AccountRequest, call: &Conversation) -> Result<(), Failure> {
    let state = &request.state;
    let mut legs = vec![(call.caller.switch.clone(), call.caller.call_id.clone())];
    if let Some(link) = call.caller_link.clone() {
        let link = state.ask_calls(|calls| async move { calls.find(&link).await }).await?;
        legs.push((link.switch, link.uuid));
    }
    for (switch, leg) in legs {
        spare_emergency(state, &switch, &leg).await.map_err(|failure| match failure.status {
            StatusCode::FORBIDDEN => Failure::new(failure.status, failure.code, EMERGENCY),
            _ => failure,
        })?;
    }
    Ok(())
}

/// The switch of the agent's phone, and the two legs of its bridge there. A leg between switches
/// would outlast a transfer, and the supervisor would hear the next conversation begin.
async fn at_the_phone(request: &AccountRequest, call: &Conversation) -> Option<(String, Inert)> {
    let Some(link) = &call.agent_link else {
        let bridge = inert!("{} {}", call.agent_leg, call.caller.call_id);
        return Some((call.caller.switch.clone(), bridge));
    };
    let told = ask_able(request, Script::EAVESDROP.verb("behind").arg(link).line()).await;
    let mut others = told.keys().filter(|switch| **switch != call.caller.switch);
    others
        .find_map(|switch| Some((switch.clone(), Inert::join(lines(&told, switch).first()?, " "))))
}
