//! Turns the parameters of a request into a query of the call history.

use fipple_callflow::GREGORIAN_1970_S;
use fipple_cluster::net::Locked;
use fipple_model::Device;
use fipple_pbx::accounts::types::type_of_collection;
use fipple_pbx::accounts::{Rejection, Rights};
use fipple_pbx::history::{Owners, Query};
use fipple_pbx::records::words;
use fipple_store::journal::{Key, Search, Term};

use crate::runtime::accounts::reach::Reach;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::outcome::Failure;
use crate::runtime::http::paging::{log_search, number};
use crate::runtime::state::ApiState;

/// The words that records must have, the rarest first.
pub fn terms(number: Option<&str>, text: Option<&str>) -> Vec<Vec<Term>> {
    let text = text.map(words::typed).unwrap_or_default();
    number.map(words::number).into_iter().chain(text).collect()
}

/// The place in the list where legs follow that ended before a time.
pub fn end_at(until_ms: u64) -> Key {
    Key { at_ms: until_ms, id: String::new() }
}

/// The requested time and page of an account's log, with the requested `number` and `text`.
pub fn search_of(request: &AccountRequest) -> Result<Search, Failure> {
    let unix_ms =
        |gregorian_s: u64| gregorian_s.saturating_sub(GREGORIAN_1970_S).saturating_mul(1_000);
    let mut page = log_search(request)?;
    if let Some(last_s) = number(request, "created_to")? {
        page.before = page.before.min(end_at(unix_ms(last_s.saturating_add(1))));
    }
    Ok(Search {
        terms: terms(request.parameter("number"), request.parameter("text")),
        since_ms: number(request, "created_from")?.map_or(0, unix_ms),
        ..page
    })
}

/// Where the requested time ends, on every page.
pub fn until_ms(request: &AccountRequest) -> Result<u64, Failure> {
    let last_s = number(request, "created_to")?.unwrap_or(u64::MAX);
    Ok(last_s.saturating_sub(GREGORIAN_1970_S - 1).saturating_mul(1_000))
}

/// The requested calls of an account. Users get only their own. Without a user it has no `owners`,
/// which take long to read in a large account.
pub async fn query_of(request: &AccountRequest) -> Result<Query, Failure> {
    let user = match request.rights()? {
        Rights::Own(user) => Some(user.as_str()),
        Rights::All => request.parameter("user"),
    };
    Ok(Query {
        search: search_of(request)?,
        call: request.parameter("call").map(str::to_owned),
        user: user.map(str::to_owned),
        is_missed: request.parameter("missed") == Some("true"),
        owners: if user.is_some() { owners(request).await? } else { Owners::new() },
        reach: Reach::of(request).await?.0,
    })
}

/// The users of the account's devices. All pages of a CSV file share one reading.
pub async fn owners(request: &AccountRequest) -> Result<Owners, Failure> {
    if let Some(owners) = request.kept.locked().get::<Owners>() {
        return Ok(owners.clone());
    }
    let owners = owners_in(&request.state, request.rights()?, request.account()).await?;
    if request.wants_csv() {
        request.kept.locked().insert(owners.clone());
    }
    Ok(owners)
}

pub async fn owners_in(
    state: &ApiState,
    rights: &Rights,
    account: &str,
) -> Result<Owners, Failure> {
    let kind = type_of_collection("devices").ok_or(Rejection::Unknown("devices".to_owned()))?;
    let mut owners = Owners::new();
    for (id, device) in state.accounts.all_of(rights, account, kind).await? {
        owners.extend(Device::new("", &device).owner_id().map(|owner| (id, owner.to_owned())));
    }
    Ok(owners)
}
