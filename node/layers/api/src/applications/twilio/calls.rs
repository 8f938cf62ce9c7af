//! The Calls resource.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use fipple_base::message;
use fipple_base::message::Message;
use fipple_callflow::application::{Occasion, Request, Status};
use fipple_callflow::engine::Fields;
use fipple_callflow::is_dtmf;
use fipple_model::no_fields;
use fipple_pbx::accounts::Rejection;
use fipple_services::runtime::calls::state::{self, CallState};
use fipple_services::runtime::calls::steering;
use fipple_services::runtime::http::outcome::Failure;
use fipple_twiml::{
    API_VERSION, Context, Opening, Recorded, Translation, date, e164, sid, sip_user, translate,
};
use serde_json::{Value, json};

use super::Asked;
use super::errors::{with_code, wrong};
use super::form::Form;
use crate::applications::requests::{RING_S, Tenant, Wish, invalid, occasions};

/// The longest `TimeLimit`, in seconds, as at Twilio.
const TIME_LIMIT_MAX_S: u64 = 86_400;

/// The parameters of features that a call continues without, each with the value that asks for
/// nothing.
const SIDE_FEATURES: [(&str, &str); 13] = [
    ("AsyncAmd", "false"),
    ("AsyncAmdStatusCallback", ""),
    ("AsyncAmdStatusCallbackMethod", "post"),
    ("CallReason", ""),
    ("MachineDetection", ""),
    ("MachineDetectionSilenceTimeout", ""),
    ("MachineDetectionSpeechEndThreshold", ""),
    ("MachineDetectionSpeechThreshold", ""),
    ("MachineDetectionTimeout", ""),
    ("RecordingChannels", "mono"),
    ("RecordingStatusCallbackEvent", "completed"),
    ("RecordingTrack", "both"),
    ("Trim", "do-not-trim"),
];

fn context(Tenant { account, realm, api_key_id, .. }: &Tenant) -> Context<'_> {
    Context { url: None, account, realm, api_key_id, cookies: no_fields() }
}

fn left_out(form: &Form) -> Vec<(String, Message)> {
    let is_wanted = |(name, harmless): &&(&str, &str)| {
        form.all(name).any(|value| !value.eq_ignore_ascii_case(harmless))
    };
    SIDE_FEATURES.iter().filter(is_wanted).map(|(name, _)| unsupported(name)).collect()
}

fn unsupported(parameter: &str) -> (String, Message) {
    (String::new(), message!("the parameter {0} is not supported", parameter))
}

impl Asked {
    async fn call(&self) -> Result<CallState, Failure> {
        let id = sid::call_of(&self.sid).ok_or_else(|| Rejection::Unknown("such call".into()))?;
        state::get(&self.state, &self.account, &id).await
    }

    /// The steps that `Url` or `Twiml` give; none if the request has neither.
    async fn steps(&self, tenant: &Tenant) -> Result<Option<Translation>, Failure> {
        let (form, context) = (&self.form, context(tenant));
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
            return Ok(Some(Translation { first, warnings: Vec::new() }));
        }
        let Some(twiml) = twiml else { return Ok(None) };
        let mut translation = translate(twiml, context).map_err(|why| invalid("Twiml", why))?;
        // It stands in for the first request, and there is none.
        translation.warnings.extend(form.one("FallbackUrl").map(|_| unsupported("FallbackUrl")));
        Ok(Some(translation))
    }

    /// What a new call does before those steps.
    async fn opening(&self, tenant: &Tenant) -> Result<Opening<'_>, Failure> {
        let form = &self.form;
        let status_url = form.one("RecordingStatusCallback");
        if let Some(url) = status_url {
            tenant.check_url("RecordingStatusCallback", url).await?;
        }
        let recorded =
            Recorded { status_url, method: form.method("RecordingStatusCallbackMethod")? };
        let digits = form.one("SendDigits");
        if digits.is_some_and(|digits| !is_dtmf(digits)) {
            let why = "SendDigits must have only 0 to 9, *, #, A to D, and w for a pause.";
            return Err(with_code("21206", why.into()));
        }
        let recorded = form.flag("Record")?.then_some(recorded);
        Ok(Opening { recorded, digits, warnings: left_out(form) })
    }

    pub(super) fn shown_call(&self, call: &CallState) -> Value {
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
pub(super) fn status(call: &CallState) -> &'static str {
    if call.status == Status::Initiated { "queued" } else { call.status.word() }
}

pub(super) async fn create(asked: Asked) -> Result<Response, Failure> {
    let (form, tenant) = (&asked.form, asked.tenant().await?);
    let (to, from) = (form.required("To", "21201")?, form.required("From", "21213")?);
    let to = match to.split_once(':') {
        Some(("client", _)) => {
            return Err(wrong("fipple does not support Twilio's clients.".into()));
        }
        Some(_) => sip_user(to, &tenant.realm).map_err(|why| invalid("To", why))?,
        None => e164(to),
    };
    let steps = asked.steps(&tenant).await?;
    let mut opening = asked.opening(&tenant).await?;
    let longest_seconds = form.number("TimeLimit")?;
    if longest_seconds.is_some_and(|seconds| !(1..=TIME_LIMIT_MAX_S).contains(&seconds)) {
        return Err(wrong(format!("TimeLimit must be 1 to {TIME_LIMIT_MAX_S} seconds.")));
    }
    let events = form.all("StatusCallbackEvent").flat_map(str::split_whitespace);
    let is_known = |name: &&str| Occasion::OF_STATUS.map(Occasion::word).contains(name);
    let other = events.clone().find(|name| !is_known(name));
    opening
        .warnings
        .extend(other.map(|name| unsupported(&format!("StatusCallbackEvent={name:.20}"))));
    let events = events.filter(is_known);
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
    let steps = steps.ok_or_else(|| with_code("21205", "Url or Twiml is required.".into()))?;
    opening.warnings.extend(steps.warnings);
    let wish = Wish {
        to,
        from: e164(from),
        ring_seconds,
        longest_seconds,
        steps: opening.before(steps.first, context(&tenant)),
        variables: Fields::new(),
        status: callback.map(|url| (request(url), events)),
        key: asked.key()?,
    };
    let (call, _) = tenant.place(wish).await?;
    Ok((StatusCode::CREATED, Json(asked.shown_call(&call))).into_response())
}

pub(super) async fn fetch(asked: Asked) -> Result<Response, Failure> {
    asked.form.finish()?;
    Ok(Json(asked.shown_call(&asked.call().await?)).into_response())
}

pub(super) async fn update(asked: Asked) -> Result<Response, Failure> {
    let (state, wanted) = (&asked.state, asked.form.one("Status"));
    let tenant = asked.tenant().await?;
    // As at Twilio, `Status` wins.
    let steps = asked.steps(&tenant).await?.filter(|_| wanted.is_none());
    asked.form.finish()?;
    if steps.is_none() && !matches!(wanted, Some("completed" | "canceled")) {
        return Err(wrong("Give Url, Twiml, or Status=completed or canceled.".into()));
    }
    let mut call = asked.call().await?;
    match steps {
        Some(Translation { first, warnings }) => {
            let steps = Opening { warnings, ..Opening::default() }.before(first, context(&tenant));
            tenant.check_members(&steps)?;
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
    Ok(Json(asked.shown_call(&call)).into_response())
}
