//! The Messages resource.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use fipple_base::peer_requests::PeerResult;
use fipple_callflow::GREGORIAN_1970_S;
use fipple_cluster::TWILIO_FORMAT;
use fipple_model::no_fields;
use fipple_pbx::accounts::Rejection;
use fipple_rest::sms::{Direction, State};
use fipple_services::runtime::calls::history::end_at;
use fipple_services::runtime::calls::placing::call_id;
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::http::paging::place;
use fipple_services::sms::{Draft, Listener, Message, NO_CARRIER, OPTED_OUT, Refused, Sms};
use fipple_store::journal::{Key, Kind, Search};
use fipple_twiml::{API_VERSION, date, e164, sid};
use serde_json::{Value, json};

use super::errors::with_code;
use super::{Asked, SCANS_MAX};

/// Twilio's code for a message that has failed for a reason without one of its own.
const UNKNOWN_ERROR: u32 = 30_008;

fn shown(asked: &Asked, message: &Message) -> Value {
    let sms = message.for_clients();
    let sid = sid::of_message(sms.id);
    let time = date(sms.created.saturating_sub(GREGORIAN_1970_S) * 1_000);
    let direction = match sms.direction {
        Direction::Inbound => "inbound",
        _ if message.is_reply() => "outbound-reply",
        _ => "outbound-api",
    };
    let has_failed = ["failed", "undelivered"].contains(&message.twilio_status());
    let is_waiting = sms.state == State::Queued && sms.direction != Direction::Inbound;
    json!({
        "sid": sid,
        "account_sid": sid::of_account(&asked.account),
        "api_version": API_VERSION,
        "status": message.twilio_status(),
        "direction": direction,
        "from": sms.from,
        "to": sms.to,
        "body": sms.body,
        "num_media": "0",
        "num_segments": sms.parts.max(1).to_string(),
        "date_created": time,
        "date_updated": time,
        "date_sent": (!is_waiting).then_some(&time),
        "error_code": has_failed.then_some(UNKNOWN_ERROR),
        "error_message": has_failed.then_some(sms.reason),
        "messaging_service_sid": null,
        "price": sms.price.map(|price| format!("-{price}")),
        "price_unit": Some(sms.currency).filter(|currency| !currency.is_empty()),
        "uri": asked.path(&format!("Messages/{sid}.json")),
        "subresource_uris": {},
    })
}

fn refusal(refused: Refused) -> Failure {
    let (code, name) = match &refused {
        Refused::Invalid(_, why) if why == OPTED_OUT => ("21610", "To"),
        Refused::Invalid(_, why) if why == NO_CARRIER => ("21612", "To"),
        Refused::Invalid("to", _) => ("21211", "To"),
        Refused::Invalid("from", _) => ("21606", "From"),
        Refused::Invalid(..) => ("21617", "Body"),
        _ => return refused.into(),
    };
    with_code(code, format!("{name}: {refused}."))
}

pub(super) async fn create(asked: Asked) -> Result<Response, Failure> {
    let (form, sms) = (&asked.form, asked.state.service::<Sms>()?);
    let status_url = form.one("StatusCallback");
    // An unsupported way to give the sender or the content explains why that is missing.
    for name in ["To", "From", "Body"] {
        form.one(name);
    }
    form.finish()?;
    let (tenant, key) = (asked.tenant().await?, asked.key()?);
    if let Some(url) = status_url {
        tenant.check_format(no_fields(), TWILIO_FORMAT)?;
        tenant.check_url("StatusCallback", url).await?;
    }
    let draft = Draft {
        id: call_id(&asked.state, &asked.account, key.as_ref())?.replace('-', ""),
        account: asked.account.clone(),
        to: e164(form.required("To", "21604")?),
        from: e164(form.required("From", "21603")?),
        body: form.required("Body", "21602")?.to_owned(),
        listener: status_url
            .map(|url| Listener { url: url.to_owned(), api_key_id: tenant.api_key_id }),
        ..Draft::default()
    };
    let earlier = match key {
        Some(_) => sms.get(&draft.account, &draft.id).await?,
        None => PeerResult::Absent,
    };
    let message = match earlier {
        PeerResult::Found(message) => message,
        // One silent member must not stop all messages.
        PeerResult::Absent | PeerResult::Unknown => sms.accept(&draft).await.map_err(refusal)?,
    };
    Ok((StatusCode::CREATED, Json(shown(&asked, &message))).into_response())
}

pub(super) async fn fetch(asked: Asked) -> Result<Response, Failure> {
    asked.form.finish()?;
    let unknown = || Rejection::Unknown("such message".to_owned());
    let id = sid::message_of(&asked.sid).ok_or_else(unknown)?;
    let message = asked.state.service::<Sms>()?.get(&asked.account, id).await?.known()?;
    Ok(Json(shown(&asked, &message.ok_or_else(unknown)?)).into_response())
}

pub(super) async fn list(asked: Asked) -> Result<Response, Failure> {
    let form = &asked.form;
    let [to, from, token] = ["To", "From", "PageToken"].map(|name| form.one(name));
    let (sent_ms, size) = (form.times("DateSent")?, form.page_size()? as usize);
    form.finish()?;
    let search = Search {
        kind: Some(Kind::Sms.name().to_owned()),
        terms: to.into_iter().chain(from).map(Message::with_number).collect(),
        since_ms: sent_ms.start,
        ..Search::all(Some(asked.account.clone()))
    };
    let is_wanted = |message: &Message| {
        let sms = message.for_clients();
        sms.direction != Direction::Report
            && to.is_none_or(|to| to == sms.to)
            && from.is_none_or(|from| from == sms.from)
    };
    let mut next = Some(place("PageToken", token)?.min(end_at(sent_ms.end)));
    let mut entries = Vec::new();
    for _ in 0..SCANS_MAX {
        let Some(before) = next.clone().filter(|_| entries.len() < size) else { break };
        let page = asked.state.log.page(Search { before, ..search.clone() }).await?;
        next = page.next.clone();
        for entry in page.entries() {
            let key = Key { at_ms: entry.at_ms, id: entry.id.clone() };
            entries.extend(Message::read(entry).filter(is_wanted).map(|it| shown(&asked, &it)));
            if entries.len() == size {
                next = Some(key);
                break;
            }
        }
    }
    Ok(asked.page(("messages", "Messages.json"), entries, next.map(|key| key.to_string())))
}
