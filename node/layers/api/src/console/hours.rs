//! Which time rules apply at a moment, and which public holidays there are.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_callflow::{GREGORIAN_1970_S, REGIONS, holidays, rule_applies};
use fipple_pbx::accounts::{Problems, Rejection};
use fipple_rest::console::{Holiday, Hours, Region};
use fipple_services::runtime::accounts::documents::{all_of, timezone};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::{Data, List};
use fipple_services::runtime::http::route::{Route, account_route};
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

pub(super) fn routes() -> Vec<Route> {
    let below = |path: &str| format!("/v2/accounts/{{account_id}}/{path}");
    let [hours, all, one] = ["hours", "holidays", "holidays/{region}"].map(below);
    vec![
        account_route(Method::GET, &hours, AccountAdmin, applying, "Get the time rules that apply")
            .parameters(&["LocalTime"])
            .returns(Data("Hours")),
        account_route(Method::GET, &all, AccountAdmin, regions, "List regions with holidays")
            .returns(List("Region")),
        account_route(Method::GET, &one, AccountAdmin, coming, "List a region's holidays")
            .describe("Those of the next twelve months.")
            .returns(List("Holiday")),
    ]
}

fn now(request: &AccountRequest) -> Timestamp {
    let now_ms = request.state.host.clock.unix_ms();
    Timestamp::from_millisecond(now_ms.cast_signed()).unwrap_or_default()
}

/// `GET /v2/accounts/{account_id}/hours`
async fn applying(request: AccountRequest) -> Result<Response, Failure> {
    let name = timezone(&request).await?;
    let zone = TimeZone::get(&name).unwrap_or(TimeZone::UTC);
    let moment = match request.parameter("at") {
        Some(text) => text.parse::<DateTime>().ok().and_then(|at| zone.to_timestamp(at).ok()),
        None => Some(now(&request)),
    };
    let why = "must be a time such as 2026-12-27T10:00";
    let moment = moment.filter(|moment| moment.as_second() >= 0);
    let moment = moment.ok_or_else(|| Rejection::Invalid(Problems::one("at", "pattern", why)))?;
    let at_ms = moment.as_millisecond().cast_unsigned();
    let rules = all_of(&request, "temporal_rules").await?;
    let sets = all_of(&request, "temporal_rules_sets").await?;
    let all = rules.iter().chain(&sets);
    let applying = all.filter(|(_, one)| rule_applies(one, |id| rules.get(id), at_ms, &name));
    let hours = Hours {
        at: zone.to_datetime(moment).strftime("%Y-%m-%dT%H:%M").to_string(),
        timestamp: at_ms / 1_000 + GREGORIAN_1970_S,
        applying: applying.map(|(id, _)| id.as_str()).collect(),
    };
    Ok(Success::ok(&hours)?.into_response())
}

/// `GET /v2/accounts/{account_id}/holidays`
async fn regions(_: AccountRequest) -> Result<Response, Failure> {
    let regions = REGIONS.iter().map(|&(id, state)| Region { id, state });
    Ok(Success::ok(&regions.collect::<Vec<_>>())?.into_response())
}

/// `GET /v2/accounts/{account_id}/holidays/{region}`
async fn coming(request: AccountRequest) -> Result<Response, Failure> {
    let region = request.param("region")?;
    if REGIONS.iter().all(|(id, _)| *id != region) {
        return Err(Rejection::Unknown(format!("region {region:?}")).into());
    }
    let today = TimeZone::UTC.to_datetime(now(&request)).date();
    let end = today.saturating_add(jiff::Span::new().years(1));
    let days = [today, end].into_iter().flat_map(|day| holidays(region, day.year()));
    let days = days.filter(|(date, _)| (today..end).contains(date));
    let days = days.map(|(date, name)| Holiday { date: date.to_string(), name });
    Ok(Success::ok(&days.collect::<Vec<_>>())?.into_response())
}
