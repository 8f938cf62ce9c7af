//! The calls of an account that are going on, in the form of Kazoo's Crossbar.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_callflow::GREGORIAN_1970_S;
use fipple_callflow::application::CHOSEN_NUMBER;
use fipple_control::calls::Calls;
use fipple_model::{Account, Device};
use fipple_pbx::accounts::Rejection;
use fipple_pbx::routing::Trial;
use fipple_protocol::inert;
use fipple_protocol::peer::{ChannelInfo, OriginateCommand, PhoneDials};
use fipple_rest::crossbar::{AccountChannel, ClickedCall, ParkedCalls};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::broadcast::ask_attached;
use fipple_services::runtime::calls::placing::{self, NewCall, call_id};
use fipple_services::runtime::calls::steering::limits_of;
use fipple_services::runtime::http::action::Action;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{AccountAdmin, AccountUser};
use fipple_services::runtime::http::route::Content::{Data, List};
use fipple_services::runtime::http::route::{Route, account_route};
use fipple_services::runtime::state::ApiState;
use fipple_store::documents::BROWSER_DEVICE;
use serde_json::{Map, json};

use super::below;
use super::channel_control::{channel, control_channel};
use super::registrations::{Devices, Owner, devices};
use crate::calls::dry_run::{authorize_call, refuse_emergency};

/// How long a phone rings that is to dial a number, in seconds, as in Kazoo.
const QUICKCALL_SECONDS: u32 = 30;

const GET: Method = Method::GET;
const PUT: Method = Method::PUT;
const POST: Method = Method::POST;

pub(super) fn routes() -> Vec<Route> {
    let list_route = |path: &str, owner: Option<Owner>, summary: &str| {
        let handler = move |request| list(request, owner);
        account_route(GET, &below(path), AccountAdmin, handler, summary)
            .does(Action::ReadCalls)
            .returns(List("AccountChannel"))
            .errors(&[503])
    };
    let action_route = |method: Method| {
        account_route(
            method,
            &below("channels/{uuid}"),
            AccountAdmin,
            control,
            "Hang up or transfer a channel, pause its recording, or connect it to a program",
        )
        .describe("`transfer` needs a `target`. `stream` and `listen` need a `url`.")
        .does(Action::ControlCall)
        .takes("ChannelAction")
        .returns(Data("Empty"))
        .errors(&[409, 503])
    };
    let quickcall_route = |method: Method, owner: Owner| {
        account_route(
            method,
            &below(&format!("{}/{{id}}/quickcall/{{number}}", owner.collection())),
            AccountUser,
            move |request| quickcall(request, owner),
            "Ring a phone, and let it dial a number",
        )
        .describe("Users can ring their own phones. POST responds after the answer, GET at once.")
        .does(Action::PlaceCall)
        .accepts("Empty")
        .errors(&[409, 503])
    };
    vec![
        list_route("channels", None, "List the channels of the account"),
        list_route("users/{id}/channels", Some(Owner::User), "List the channels of a user"),
        list_route("devices/{id}/channels", Some(Owner::Device), "List the channels of a device"),
        account_route(
            GET,
            &below("channels/{uuid}"),
            AccountAdmin,
            get,
            "Get a channel of the account",
        )
        .does(Action::ReadCalls)
        .returns(Data("AccountChannel"))
        .errors(&[503]),
        account_route(
            GET,
            &below("parked_calls"),
            AccountAdmin,
            parked,
            "List the callers that wait in parking places",
        )
        .does(Action::ReadCalls)
        .returns(Data("ParkedCalls"))
        .errors(&[503]),
        action_route(POST),
        action_route(PUT),
        quickcall_route(GET, Owner::Device),
        quickcall_route(POST, Owner::Device),
        quickcall_route(GET, Owner::User),
        quickcall_route(POST, Owner::User),
    ]
}

fn user_of<'a>(devices: &'a Devices, device: Option<&str>) -> &'a str {
    device.and_then(|id| Device::new("", devices.get(id)?).owner_id()).unwrap_or_default()
}

fn shown<'a>(
    request: &AccountRequest,
    channel: &'a ChannelInfo,
    devices: &'a Devices,
) -> AccountChannel<'a> {
    let elapsed_ms = request.state.host.clock.unix_ms().saturating_sub(channel.created_at_ms);
    let device = channel.device.as_deref();
    AccountChannel {
        uuid: &channel.uuid,
        answered: channel.answered_at_ms.is_some(),
        authorizing_id: device.unwrap_or_default(),
        authorizing_type: device.map(|_| "device"),
        owner_id: user_of(devices, device),
        caller_id_name: &channel.caller_id_name,
        caller_id_number: &channel.caller_id_number,
        destination: &channel.destination_number,
        direction: &channel.direction,
        elapsed_s: elapsed_ms / 1_000,
        is_onhold: channel.state == "held",
        other_leg: channel.bridged_to.as_deref(),
        timestamp: channel.created_at_ms / 1_000 + GREGORIAN_1970_S,
        media_node: &channel.switch,
    }
}

/// `GET` on the channels of an account, a user or a device.
async fn list(request: AccountRequest, owner: Option<Owner>) -> Result<Response, Failure> {
    let listing = request.state.ask_calls(|calls| async move { calls.list().await }).await;
    let devices = devices(&request).await?;
    let id = request.optional_param("id");
    let is_wanted = |channel: &&ChannelInfo| {
        let device = channel.device.as_deref();
        channel.account.as_deref() == Some(request.account())
            && match owner {
                Some(Owner::User) => Some(user_of(&devices, device)) == id,
                Some(Owner::Device) => device == id,
                None => true,
            }
    };
    let found: Vec<_> = listing
        .channels
        .iter()
        .filter(is_wanted)
        .map(|channel| shown(&request, channel, &devices))
        .collect();
    Ok(Success::ok(&found)?.into_response())
}

/// `GET /v2/accounts/{account_id}/channels/{uuid}`
async fn get(request: AccountRequest) -> Result<Response, Failure> {
    let channel = channel(&request.state, request.account(), request.param("uuid")?).await?;
    Ok(Success::ok(&shown(&request, &channel, &devices(&request).await?))?.into_response())
}

/// `GET /v2/accounts/{account_id}/parked_calls`
async fn parked(request: AccountRequest) -> Result<Response, Failure> {
    let account = request.state.accounts.account(request.account()).await?;
    let account = account.map(|entry| entry.fields()).unwrap_or_default();
    let command = inert!("valet_info park@{}", Account::new("", &account).realm());
    let answers = ask_attached(&request.state, &command).await?;
    let places = answers.iter().flat_map(|(_, answer)| places_in(answer));
    let mut slots = Map::new();
    for (place, uuid) in places.collect::<Vec<_>>() {
        // The caller may hang up meanwhile.
        let caller = channel(&request.state, request.account(), uuid).await.unwrap_or_default();
        let slot = json!({
            "Call-ID": uuid,
            "cid_name": caller.caller_id_name,
            "cid_number": caller.caller_id_number,
            "presence_user": format!("*3{place}"),
            "ringback_id": parker(&request.state, &caller).await,
        });
        slots.insert(place.to_owned(), slot);
    }
    Ok(Success::ok(&ParkedCalls { slots })?.into_response())
}

/// The device that has parked a caller: the one that has transferred him, or else his own.
async fn parker(state: &ApiState, caller: &ChannelInfo) -> Option<String> {
    let command = inert!("uuid_getvar {} fipple_actor", caller.uuid);
    let switch = caller.switch.clone();
    let ask = |calls: Calls| async move { calls.ask_switch(&switch, command).await };
    let actor = state.ask_calls(ask).await.unwrap_or_default();
    let is_device = !actor.is_empty() && !actor.starts_with(['-', '_']);
    is_device.then(|| actor.trim().to_owned()).or_else(|| caller.device.clone())
}

/// The occupied places in a switch's answer: `<extension uuid="UUID">PLACE</extension>`.
pub(crate) fn places_in(answer: &str) -> impl Iterator<Item = (&str, &str)> {
    answer.split("<extension uuid=\"").skip(1).filter_map(|part| {
        let (uuid, rest) = part.split_once("\">")?;
        Some((rest.split_once('<')?.0, uuid))
    })
}

/// `POST` and `PUT` on a channel.
async fn control(request: AccountRequest) -> Result<Response, Failure> {
    let (state, fields) = (&request.state, request.fields()?);
    control_channel(state, (request.caller()?, request.account()), request.param("uuid")?, &fields)
        .await?;
    Ok(Success::ok(&json!({}))?.into_response())
}

/// `GET` and `POST` on `quickcall`.
async fn quickcall(request: AccountRequest, owner: Owner) -> Result<Response, Failure> {
    let id = request.param("id")?;
    let number = request.param("number")?.to_owned();
    let devices = devices(&request).await?;
    let all = devices.iter().map(|(id, fields)| Device::new(id, fields));
    let own = all.filter(|device| match owner {
        Owner::User => device.owner_id() == Some(id),
        Owner::Device => device.id == id,
    });
    let own = own.filter_map(|it| Some((it.id.to_owned(), it.sip_username()?.to_owned())));
    // A browser is closed most of the time.
    let found = own.min_by_key(|(device, _)| device.starts_with(BROWSER_DEVICE));
    let unknown = || Rejection::Unknown(format!("phone of {} {id:?}", owner.collection()));
    let (device, user) = found.ok_or_else(unknown)?;
    let call = Trial {
        account: request.account(),
        device: Some(&device),
        caller_number: &user,
        number: &number,
    };
    let mut variables = Vec::new();
    if request.caller()?.is_application() {
        refuse_emergency(&request.state, call, None).await?;
        variables.push((CHOSEN_NUMBER.to_owned(), number.clone()));
    }
    authorize_call(&request.state, call).await?;
    let account = request.state.accounts.account(request.account()).await?;
    let account = account.map(|entry| entry.fields()).unwrap_or_default();
    let realm = Account::new(request.account(), &account).realm();
    let name = request.parameter("cid-name").unwrap_or("Quick call").to_owned();
    let timeout = request.parameter("timeout").and_then(|seconds| seconds.parse().ok());
    let originate = OriginateCommand {
        switch: None,
        endpoint: format!("user/{user}@{realm}"),
        flow: None,
        caller_id_name: Some(name),
        caller_id_number: Some(number.clone()),
        timeout_seconds: Some(timeout.unwrap_or(QUICKCALL_SECONDS)),
        dials: Some(PhoneDials {
            account: request.account().to_owned(),
            device,
            number,
            variables,
        }),
    };
    start_call(&request, originate).await
}

/// Starts a call. GET responds at once, other methods when the first phone is answered.
pub(super) async fn start_call(
    request: &AccountRequest,
    mut originate: OriginateCommand,
) -> Result<Response, Failure> {
    if let Some(dials) = &mut originate.dials {
        dials.variables.extend(limits_of(request.caller()?));
    }
    let state = request.state.clone();
    let (account, id) = (request.account().to_owned(), call_id(&state, request.account(), None)?);
    // If several phones ring, each channel has an ID of its own.
    let shown = match originate.endpoint.starts_with("loopback/") {
        true => json!(ClickedCall { call_id: id.clone() }),
        false => json!({}),
    };
    let call = NewCall { account, id, is_keyed: false, originate, steps: None };
    let start =
        async move { Ok::<_, Failure>(placing::place(&state, call).await?.answered().await?) };
    let place = request.state.places.waiting.take(request.who())?;
    if request.method == GET {
        fipple_cluster::spawn(async move {
            // Limits how many phones ring at the same time.
            let _place = place;
            if let Err(Failure { message, .. }) = start.await {
                tracing::info!(error = message, "nobody answered a call that a program started");
            }
        });
    } else {
        request.slot.hold(place);
        start.await?;
    }
    Ok(Success::ok(&shown)?.status(StatusCode::ACCEPTED).into_response())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parked_callers_are_found_in_what_the_switch_says() {
        let answer = "<lots>\n  <lot name=\"park@a\">\n    <extension uuid=\"u1\">701</extension>\n\
                      </lot>\n</lots>\n";
        assert_eq!(places_in(answer).collect::<Vec<_>>(), [("701", "u1")]);
        assert_eq!(places_in("-ERR").count(), 0);
    }
}
