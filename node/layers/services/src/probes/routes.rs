//! Probes and their results: those of an account, and under `/v2/probes` those between switches.

use std::collections::BTreeSet;

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_base::message::Coded;
use fipple_callflow::number::{account_country, normalized};
use fipple_crdt::{Edit, Write};
use fipple_pbx::accounts::{Problems, Rejection};
use fipple_rest::account::{self as rest, ProbeListing};
use serde_json::{Map, Value, json};

use super::{ID_PREFIX, Invalid, Path, Period, Probe, Probes, Stored, database_of, mean_uptime};
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::calls::history::search_of;
use crate::runtime::http::lists::Paging;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::paging::{coded_page, invalid, log_page, number};
use crate::runtime::http::route::Access::{self, AccountAdmin, Operator};
use crate::runtime::http::route::Content::{Data, List};
use crate::runtime::http::route::{Route, account_route};

/// How many probes an account may have. It makes one call at a time, and each can ring for 30 s.
const PROBES_MAX: usize = 20;

/// What a client may send back as it has got it.
const READ_ONLY: [&str; 3] = ["id", "account_id", "paths"];

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/probes";
    let cost = format!("{path}/cost");
    let cost =
        account_route(Method::GET, &cost, AccountAdmin, get_cost, "Estimate the cost of a probe")
            .parameters(&["ProbeTo", "ProbeThrough", "ProbeEvery"])
            .returns(Data("ProbeCost"));
    [routes_at(path, AccountAdmin), routes_at("/v2/probes", Operator), vec![cost]]
        .into_iter()
        .flatten()
        .collect()
}

fn routes_at(path: &str, access: Access) -> Vec<Route> {
    let one = format!("{path}/{{id}}");
    let history = &["ProbePath", "CreatedFrom"];
    vec![
        account_route(
            Method::GET,
            path,
            access,
            list,
            "List probes, with the up-time of each path",
        )
        .describe("`uptime_percent` beside `data` is the up-time over all paths.")
        .returns(List("Probe")),
        account_route(Method::PUT, path, access, create, "Add a probe")
            .takes("ProbeSettings")
            .creates("Probe"),
        account_route(Method::GET, &one, access, read, "Get a probe").returns(Data("Probe")),
        account_route(Method::PATCH, &one, access, change, "Change a probe and run it at once")
            .takes("ProbeSettings")
            .returns(Data("Probe")),
        account_route(Method::DELETE, &one, access, delete, "Delete a probe")
            .returns(Data("Probe")),
        account_route(
            Method::GET,
            &format!("{one}/results"),
            access,
            |request| page(request, Period::Call),
            "List the calls of a path, the latest first",
        )
        .paged_by(Paging::StartKey)
        .parameters(history)
        .returns(List("ProbeResult")),
        account_route(
            Method::GET,
            &format!("{one}/hours"),
            access,
            |request| page(request, Period::Hour),
            "List the up-time, delay and loss of a path by the hour",
        )
        .paged_by(Paging::StartKey)
        .parameters(history)
        .returns(List("ProbePeriod")),
    ]
}

/// The account, which is empty under `/v2/probes`, and the probe's ID if the path has one.
fn place(request: &AccountRequest) -> (&str, &str) {
    let account = request.optional_param("account_id").unwrap_or_default();
    (account, request.optional_param("id").unwrap_or_default())
}

fn refused((field, why): Invalid) -> Failure {
    Rejection::Invalid(Problems::one(field, "invalid", why)).into()
}

async fn stored(request: &AccountRequest) -> Result<Stored, Failure> {
    let (account, id) = place(request);
    let found = request.state.service::<Probes>()?.get(account, id).await?;
    Ok(found.ok_or_else(|| Rejection::Unknown(format!("probe {id:?}")))?)
}

/// The paths of all probes in the request's place.
async fn paths(request: &AccountRequest) -> Result<Vec<Path>, Failure> {
    let probes = request.state.service::<Probes>()?;
    Ok(probes.paths(&probes.list(Some(place(request).0)).await?).await?)
}

async fn shown(
    request: &AccountRequest,
    stored: &Stored,
    all: &[Path],
) -> Result<Coded<rest::Probe>, Failure> {
    let mut own = Vec::new();
    for path in all.iter().filter(|path| path.of == *stored) {
        own.push(request.state.service::<Probes>()?.history.summary(path).await?);
    }
    Ok(Coded::<Vec<_>>::from_iter(own).map(|own| stored.clone().shown(own)))
}

async fn answer(request: &AccountRequest, stored: &Stored) -> Result<Success, Failure> {
    Success::coded(shown(request, stored, &paths(request).await?).await?)
}

async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let probes = request.state.service::<Probes>()?;
    let all = probes.list(Some(place(&request).0).filter(|account| !account.is_empty())).await?;
    let (paths, mut listed) = (probes.paths(&all).await?, Vec::new());
    for stored in &all {
        listed.push(shown(&request, stored, &paths).await?);
    }
    let summaries = listed.iter().flat_map(|probe| &probe.paths);
    let uptimes: Vec<_> = summaries.filter_map(|path| path.uptime_percent).collect();
    let listing = ProbeListing { uptime_percent: mean_uptime(&uptimes) };
    Ok(Success::coded(Coded::<Vec<_>>::from_iter(listed))?.beside(json!(listing)).into_response())
}

async fn read(request: AccountRequest) -> Result<Response, Failure> {
    Ok(answer(&request, &stored(&request).await?).await?.into_response())
}

/// A probe with these fields changed. `null` changes nothing.
fn merged(probe: &Probe, given: Map<String, Value>) -> Result<Probe, Failure> {
    let mut fields = json!(probe);
    for (name, value) in given {
        match (fields.get_mut(&name), value) {
            (_, Value::Null) => {}
            (None, _) if READ_ONLY.contains(&&*name) => {}
            (None, _) => return Err(invalid(&name, "is no field of a probe")),
            (Some(Value::Object(limits)), Value::Object(new)) => limits.extend(new),
            (Some(field), value) => *field = value,
        }
        // One at a time, because serde does not name the field.
        serde_json::from_value::<Probe>(fields.clone())
            .map_err(|why| invalid(&name, &why.to_string()))?;
    }
    Ok(serde_json::from_value(fields).unwrap_or_default())
}

/// Writes the number as carriers want it, and checks that the probe can call.
async fn checked(request: &AccountRequest, mut probe: Probe) -> Result<Probe, Failure> {
    let (state, (account, _)) = (&request.state, place(request));
    if !account.is_empty() {
        let own = state.documents.get(&database_of(account), account).await?;
        let own = own.map(|entry| entry.fields()).unwrap_or_default();
        probe.to = normalized(&probe.to, &account_country(&own));
    }
    state
        .service::<Probes>()?
        .check(account, &probe)
        .await?
        .map_or(Ok(probe), |why| Err(refused(why)))
}

async fn write(request: &AccountRequest, stored: &Stored, edit: Edit) -> Result<(), Failure> {
    let write = Write::new(database_of(&stored.account), &*stored.id, edit);
    let requester = Some(request.requester()?.describe());
    Ok(request.state.documents.write(Write { requester, ..write }).await.map(drop)?)
}

/// Refuses a second probe between the same switches, which would never call, and too many.
async fn check_room(request: &AccountRequest, new: &Stored) -> Result<(), Failure> {
    let mut others = request.state.service::<Probes>()?.list(Some(&new.account)).await?;
    others.retain(|other| other.id != new.id);
    let ends = |it: &Stored| BTreeSet::from([it.probe.from.clone(), it.probe.to.clone()]);
    if !new.account.is_empty() && others.len() >= PROBES_MAX {
        return Err(Rejection::LimitReached { many: "probes", most: PROBES_MAX as u64 }.into());
    }
    match others.iter().find(|other| new.account.is_empty() && ends(other) == ends(new)) {
        Some(same) => Err(refused(("to", format!("these switches have the probe {}", same.id)))),
        None => Ok(()),
    }
}

async fn create(request: AccountRequest) -> Result<Response, Failure> {
    let account = place(&request).0.to_owned();
    let usual = if account.is_empty() { Probe::between_switches() } else { Probe::default() };
    let probe = checked(&request, merged(&usual, request.fields()?)?).await?;
    let id = format!("{ID_PREFIX}{}", &request.state.accounts.new_id()?[..12]);
    let new = Stored { account, id, probe };
    check_room(&request, &new).await?;
    write(&request, &new, Edit::Create(new.probe.fields())).await?;
    Ok(answer(&request, &new).await?.status(StatusCode::CREATED).into_response())
}

async fn change(request: AccountRequest) -> Result<Response, Failure> {
    let old = stored(&request).await?;
    let new =
        Stored { probe: checked(&request, merged(&old.probe, request.fields()?)?).await?, ..old };
    check_room(&request, &new).await?;
    write(&request, &new, Edit::Patch(new.probe.fields())).await?;
    Ok(answer(&request, &new).await?.into_response())
}

async fn delete(request: AccountRequest) -> Result<Response, Failure> {
    let old = stored(&request).await?;
    write(&request, &old, Edit::Delete).await?;
    Ok(answer(&request, &old).await?.into_response())
}

async fn page(request: AccountRequest, period: Period) -> Result<Response, Failure> {
    let (stored, mut own) = (stored(&request).await?, paths(&request).await?);
    let wanted = request.parameter("path").filter(|name| !name.is_empty());
    own.retain(|path| path.of == stored && wanted.is_none_or(|name| name == path.name()));
    let [path] = &own[..] else {
        return Err(invalid("path", "must be one of the probe's paths, such as fs1~fs2"));
    };
    let search = search_of(&request)?;
    let history = &request.state.service::<Probes>()?.history;
    if period == Period::Call {
        let (calls, next, unanswered) = history.calls(path, search).await?;
        return coded_page(&request, calls.into_iter().collect(), next, &unanswered);
    }
    let (periods, next, unanswered) = history.periods(path, period, search).await?;
    log_page(&request, &periods, next, &unanswered)
}

async fn get_cost(request: AccountRequest) -> Result<Response, Failure> {
    let text = |name: &str| request.parameter(name).unwrap_or_default().to_owned();
    // A + that is not escaped arrives as a space.
    let to = text("to").strip_prefix(' ').map_or_else(|| text("to"), |rest| format!("+{rest}"));
    let mut probe = Probe { to, through: text("through"), ..Probe::default() };
    probe.every_minutes = number(&request, "every_minutes")?.unwrap_or(probe.every_minutes);
    let probe = checked(&request, probe).await?;
    let cost = request.state.service::<Probes>()?.cost(request.account(), &probe).await?;
    Ok(Success::ok(&cost)?.into_response())
}
