//! The Calls resource.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use fipple_callflow::application::{Request, Status};
use fipple_callflow::engine::Fields;
use fipple_model::no_fields;
use fipple_pbx::accounts::Rejection;
use fipple_pbx::history::{History, Owners, Query};
use fipple_pbx::records::words;
use fipple_protocol::peer::IdempotencyKey;
use fipple_services::runtime::calls::state::{self, CallState, Channel, Switch};
use fipple_services::runtime::calls::steering;
use fipple_services::runtime::http::idempotency::{IDEMPOTENCY_KEY, key_in};
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::http::paging::place;
use fipple_store::journal::Search;
use fipple_twiml::{API_VERSION, Context, date, sid, sip_user, translate};
use serde_json::{Value, json};

use super::Asked;
use super::form::wrong;
use crate::applications::requests::{RING_S, Tenant, Wish, invalid, occasions};

/// How many calls that are up a list shows. Each takes a command on its switch.
const LIVE_MAX: usize = 200;

impl Asked {
    async fn tenant(&self) -> Result<Tenant, Failure> {
        Tenant::of(&self.state, (&self.requester.caller, &self.account), None).await
    }

    async fn call(&self) -> Result<CallState, Failure> {
        let id = sid::call_of(&self.sid).ok_or_else(|| Rejection::Unknown("such call".into()))?;
        state::get(&self.state, &self.account, &id).await
    }

    fn key(&self) -> Result<Option<IdempotencyKey>, Failure> {
        let mut headers = self.headers.clone();
        let twilio = headers.remove("i-twilio-idempotency-token");
        headers.extend(twilio.map(|key| (IDEMPOTENCY_KEY.parse().ok(), key)));
        key_in(&headers)
    }

    /// The steps that `Url` or `Twiml` give; none if the request has neither.
    async fn steps(&self, tenant: &Tenant) -> Result<Option<Fields>, Failure> {
        let Tenant { account, realm, api_key_id, .. } = tenant;
        let context = Context { url: None, account, realm, api_key_id, cookies: no_fields() };
        let form = &self.form;
        let (method, other_method) = (form.method("Method")?, form.method("FallbackMethod")?);
        // As at Twilio, the URL wins.
        let (url, twiml) = (form.one("Url"), form.one("Twiml"));
        if let Some(url) = url {
            tenant.check_url("Url", url).await?;
            let mut first = context.pivot(url, method);
            if let Some(url) = form.one("FallbackUrl") {
                tenant.check_url("FallbackUrl", url).await?;
                first.insert(
                    "children".to_owned(),
                    json!({ "_": context.pivot(url, other_method) }),
                );
            }
            return Ok(Some(first));
        }
        let Some(twiml) = twiml else { return Ok(None) };
        let translation = translate(twiml, context).map_err(|why| invalid("Twiml", why))?;
        // No timeline has a place for these.
        if let Some((element, why)) = translation.warnings.into_iter().next() {
            return Err(wrong(format!("Twiml: {element}: {}.", why.value)));
        }
        let end = || Fields::from_iter([("module".to_owned(), "hangup".into())]);
        Ok(Some(Some(translation.first).filter(|first| !first.is_empty()).unwrap_or_else(end)))
    }

    fn shown(&self, call: &CallState) -> Value {
        let sid = sid::of_call(&call.id);
        let updated_ms = call.ended_at_ms.or(call.answered_at_ms).unwrap_or(call.created_at_ms);
        json!({
            "sid": sid,
            "account_sid": sid::of_account(&self.account),
            "api_version": API_VERSION,
            "status": status(call),
            "direction": if call.direction == "outbound" { "outbound-api" } else { "inbound" },
            "from": call.from,
            "from_formatted": call.from,
            "to": call.to,
            "to_formatted": call.to,
            "date_created": date(call.created_at_ms),
            "date_updated": date(updated_ms),
            "start_time": date(call.created_at_ms),
            "end_time": call.ended_at_ms.map(date),
            "duration": call.seconds.map(|seconds| seconds.to_string()),
            "answered_by": null,
            "parent_call_sid": null,
            "price": null,
            "uri": self.path(&format!("Calls/{sid}.json")),
            "subresource_uris": {
                "recordings": self.path(&format!("Calls/{sid}/Recordings.json")),
            },
        })
    }
}

/// Twilio's resource has another word than its callbacks for a call that does not ring yet.
fn status(call: &CallState) -> &'static str {
    if call.status == Status::Initiated { "queued" } else { call.status.word() }
}

pub(super) async fn create(asked: Asked) -> Result<Response, Failure> {
    let (form, tenant) = (&asked.form, asked.tenant().await?);
    let (to, from) = (form.required("To")?, form.required("From")?);
    let to = match to.split_once(':') {
        Some(("client", _)) => {
            return Err(wrong("fipple does not support Twilio's clients.".into()));
        }
        Some(_) => sip_user(to, &tenant.realm).map_err(|why| invalid("To", why))?,
        None => to.to_owned(),
    };
    let steps = asked.steps(&tenant).await?;
    let events = form.all("StatusCallbackEvent").flat_map(str::split_whitespace);
    let (events, method) =
        (occasions("StatusCallbackEvent", events)?, form.method("StatusCallbackMethod")?);
    let callback = form.one("StatusCallback");
    let ring_seconds = form.number("Timeout")?.unwrap_or(RING_S);
    form.finish()?;
    if let Some(url) = callback {
        tenant.check_url("StatusCallback", url).await?;
    }
    let request = |uri: &str| Request {
        uri: uri.to_owned(),
        http_verb: method.to_owned(),
        is_twiml: true,
        ..Request::default()
    };
    let wish = Wish {
        to,
        from: from.to_owned(),
        ring_seconds,
        steps: steps.ok_or_else(|| wrong("Url or Twiml is required.".into()))?,
        variables: Fields::new(),
        status: callback.map(|url| (request(url), events)),
        key: asked.key()?,
    };
    let (call, _) = tenant.place(wish).await?;
    Ok((StatusCode::CREATED, Json(asked.shown(&call))).into_response())
}

pub(super) async fn fetch(asked: Asked) -> Result<Response, Failure> {
    asked.form.finish()?;
    Ok(Json(asked.shown(&asked.call().await?)).into_response())
}

pub(super) async fn update(asked: Asked) -> Result<Response, Failure> {
    let (state, wanted) = (&asked.state, asked.form.one("Status"));
    let steps = match wanted {
        Some(_) => None,
        None => {
            let tenant = asked.tenant().await?;
            tenant.check_members()?;
            asked.steps(&tenant).await?.map(|steps| (tenant, steps))
        }
    };
    asked.form.finish()?;
    if steps.is_none() && !matches!(wanted, Some("completed" | "canceled")) {
        return Err(wrong("Give Url, Twiml, or Status=completed or canceled.".into()));
    }
    let mut call = asked.call().await?;
    match steps {
        Some((tenant, steps)) => {
            steering::redirect(state, (&tenant.caller, &tenant.account), &call, steps, asked.key()?)
                .await?
        }
        // Voice agents expect this if the caller has hung up first.
        None if !call.is_up() => {
            return Err(Rejection::Unknown("such call in progress".into()).into());
        }
        None if wanted == Some("canceled") && call.answered_at_ms.is_some() => {}
        None => {
            steering::end(state, &call).await?;
            call.status = Status::at_end(call.answered_at_ms.is_some(), "ORIGINATOR_CANCEL");
        }
    }
    Ok(Json(asked.shown(&call)).into_response())
}

/// The first page also has the calls that are up.
pub(super) async fn list(asked: Asked) -> Result<Response, Failure> {
    let form = &asked.form;
    let [to, from, wanted, token] =
        ["To", "From", "Status", "PageToken"].map(|name| form.one(name));
    let search = Search {
        terms: to.or(from).map(words::number).into_iter().collect(),
        before: place("PageToken", token)?,
        limit: form.page_size()?,
        ..Search::all(Some(asked.account.clone()))
    };
    form.finish()?;
    let mut calls = if token.is_none() { calls_up(&asked).await? } else { Vec::new() };
    let query = Query {
        search,
        call: None,
        user: None,
        is_missed: false,
        owners: Owners::new(),
        reach: None,
    };
    let page = History(&asked.state.records).calls(&query).await?;
    calls.extend(page.records.iter().map(|call| CallState::of_record(call.first())));
    let fits = |filter: Option<&str>, value: &str| filter.is_none_or(|filter| filter == value);
    calls.retain(|it| fits(to, &it.to) && fits(from, &it.from) && fits(wanted, status(it)));
    let entries = calls.iter().map(|call| asked.shown(call)).collect();
    Ok(asked.page(("calls", "Calls.json"), entries, page.next.map(|key| key.to_string())))
}

async fn calls_up(asked: &Asked) -> Result<Vec<CallState>, Failure> {
    let mut channels =
        asked.state.ask_calls(|calls| async move { calls.list().await }).await.channels;
    channels.retain(|it| it.account.as_ref() == Some(&asked.account) && it.call == it.uuid);
    channels.sort_by_key(|channel| std::cmp::Reverse(channel.created_at_ms));
    let mut calls = Vec::new();
    for channel in channels.into_iter().take(LIVE_MAX) {
        let switch = Switch { state: &asked.state, name: channel.switch };
        let dump = switch.dump(&channel.uuid).await?.filter(|it| !Channel(it).is_second_half());
        calls.extend(
            dump.map(|it| CallState::of_channel(&channel.uuid, &switch.name, Channel(&it))),
        );
    }
    Ok(calls)
}
