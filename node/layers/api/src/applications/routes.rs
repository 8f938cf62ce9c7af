//! `/v2/accounts/{account_id}/calls`: places, fetches, redirects and ends a call.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_base::message;
use fipple_callflow::application::Request;
use fipple_callflow::engine::Fields;
use fipple_callflow::schema::check::flow_findings;
use fipple_pbx::accounts::{Problems, Rejection};
use fipple_services::delivery::applications::hand_down;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::calls::{state, steering};
use fipple_services::runtime::http::action::Action;
use fipple_services::runtime::http::idempotency::key_in;
use fipple_services::runtime::http::outcome::{Failure, Success, to_the_end};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};
use serde::Deserialize;
use serde_json::json;

use super::requests::{RING_S, Tenant, Wish, invalid, occasions};

const ALL: &str = "/v2/accounts/{account_id}/calls";

pub(crate) fn routes() -> Vec<Route> {
    let one = format!("{ALL}/{{uuid}}");
    let start = |request| to_the_end(create(request));
    vec![
        account_route(Method::POST, ALL, AccountAdmin, start, "Place a call")
            .does(Action::PlaceCall)
            .describe("Responds before it rings, and with 200 to a repeated `Idempotency-Key`.")
            .parameters(&["IdempotencyKey"])
            .takes("CallToPlace")
            .creates("CallStatus")
            .returns(Data("CallStatus"))
            .errors(&[409, 503]),
        account_route(
            Method::GET,
            &format!("{one}/status"),
            AccountAdmin,
            status,
            "Get the status of a call, whether it is up or has ended",
        )
        .does(Action::ReadCalls)
        .returns(Data("CallStatus"))
        .errors(&[503]),
        account_route(Method::POST, &one, AccountAdmin, redirect, "Run new steps on a call")
            .does(Action::ControlCall)
            .describe("The party that it talks to is hung up.")
            .parameters(&["IdempotencyKey"])
            .takes("CallSteps")
            .returns(Data("CallStatus"))
            .errors(&[409, 503]),
        account_route(Method::DELETE, &one, AccountAdmin, end, "End a call")
            .does(Action::ControlCall)
            .describe("Its records stay.")
            .returns(Data("CallStatus"))
            .errors(&[409, 503]),
    ]
}

/// A call to place. Give either `flow` or `url`.
#[derive(Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(extend("required" = ["to"])))]
#[serde(default, deny_unknown_fields)]
struct CallToPlace {
    /// The first step after the answer, as in a callflow.
    flow: Option<Fields>,
    /// A pivot, which gets a POST with JSON.
    url: Option<String>,
    /// The key that signs requests. By default the caller's.
    api_key_id: Option<String>,
    /// A PSTN number or an extension.
    #[cfg_attr(test, schemars(with = "String"))]
    to: Option<String>,
    /// The caller ID. By default the account's.
    from: Option<String>,
    /// How long it rings, in seconds. By default 60.
    #[cfg_attr(test, schemars(range(min = 1, max = super::requests::RING_MAX_S)))]
    timeout: Option<u64>,
    /// Your own data, for pivots, events and CDRs.
    custom_application_vars: Option<Fields>,
    /// Gets a POST with JSON for each of `status_events`.
    status_url: Option<String>,
    /// By default only `completed`.
    #[cfg_attr(test, schemars(extend("items" = { "enum": status_events() })))]
    status_events: Option<Vec<String>>,
}

/// What a call that is up does next. Give either `flow` or `url`.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
struct CallSteps {
    /// The first step, as in a callflow.
    flow: Option<Fields>,
    /// A pivot, which gets a POST with JSON.
    url: Option<String>,
    /// The key that signs requests. By default the caller's.
    api_key_id: Option<String>,
}

async fn tenant(request: &AccountRequest, key: Option<&str>) -> Result<Tenant, Failure> {
    Tenant::of(&request.state, (request.caller()?, request.account()), key).await
}

/// The first step. A mistake is an error here: nobody reads warnings while a phone rings.
async fn steps(
    tenant: &Tenant,
    flow: Option<Fields>,
    url: Option<String>,
) -> Result<Fields, Failure> {
    let mut first = match (flow, url) {
        (Some(flow), None) => flow,
        (None, Some(url)) => {
            tenant.check_url("url", &url).await?;
            let data = json!({ "voice_url": url, "method": "post", "req_body_format": "json" });
            Fields::from_iter([("module".to_owned(), "pivot".into()), ("data".to_owned(), data)])
        }
        _ => return Err(invalid("flow", message!("give either `flow` or `url`"))),
    };
    let mut problems = Problems::default();
    for found in flow_findings(&first).into_iter().filter(|it| it.rule != "dead_end") {
        problems.add_coded(&format!("flow.{}", found.path), found.rule, found.message, None);
    }
    hand_down(&mut first, None, &tenant.api_key_id);
    problems.or_none().map_or(Ok(first), |problems| Err(Rejection::Invalid(problems).into()))
}

async fn create(request: AccountRequest) -> Result<Response, Failure> {
    let body: CallToPlace = request.data()?;
    let tenant = tenant(&request, body.api_key_id.as_deref()).await?;
    let events = body.status_events.iter().flatten().map(String::as_str);
    let status = match body.status_url {
        Some(uri) => {
            tenant.check_url("status_url", &uri).await?;
            let (http_verb, format) = ("post".to_owned(), "json".to_owned());
            Some((
                Request { uri, http_verb, format, ..Request::default() },
                occasions("status_events", events)?,
            ))
        }
        None if body.status_events.is_some() => {
            return Err(invalid("status_url", "this field is required".into()));
        }
        None => None,
    };
    let wish = Wish {
        to: body.to.unwrap_or_default(),
        from: body.from.unwrap_or_default(),
        ring_seconds: body.timeout.unwrap_or(RING_S),
        longest_seconds: None,
        steps: steps(&tenant, body.flow, body.url).await?,
        variables: body.custom_application_vars.unwrap_or_default(),
        status,
        key: key_in(&request.headers)?,
    };
    let (call, is_repeated) = tenant.place(wish).await?;
    let status = if is_repeated { StatusCode::OK } else { StatusCode::CREATED };
    Ok(Success::ok(&call)?.status(status).into_response())
}

async fn call(request: &AccountRequest) -> Result<state::CallState, Failure> {
    let id = request.param("uuid")?;
    state::get(&request.state, request.account(), id).await
}

async fn status(request: AccountRequest) -> Result<Response, Failure> {
    Ok(Success::ok(&call(&request).await?)?.into_response())
}

async fn redirect(request: AccountRequest) -> Result<Response, Failure> {
    let CallSteps { flow, url, api_key_id } = request.data()?;
    let tenant = tenant(&request, api_key_id.as_deref()).await?;
    let (steps, key) = (steps(&tenant, flow, url).await?, key_in(&request.headers)?);
    tenant.check_members(&steps)?;
    let call = call(&request).await?;
    to_the_end(async move {
        steering::redirect(&tenant.state, (&tenant.caller, &tenant.account), &call, steps, key)
            .await?;
        Ok(Success::ok(&call)?.into_response())
    })
    .await
}

async fn end(request: AccountRequest) -> Result<Response, Failure> {
    steering::end(&request.state, &call(&request).await?).await?;
    status(request).await
}

#[cfg(test)]
fn status_events() -> [&'static str; 4] {
    use fipple_callflow::application::Occasion;
    Occasion::OF_STATUS.map(Occasion::word)
}

#[cfg(test)]
fipple_schemas::generate!("call_api", reads: [CallToPlace, CallSteps]);
