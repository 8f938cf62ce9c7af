//! Finds accounts and documents by what people remember of them.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_model::fields::nonempty;
use fipple_model::{Callflow, Document, User};
use fipple_pbx::accounts::types::{ACCOUNT, TYPES};
use fipple_pbx::accounts::{Below, Caller, Problems, Query, Rejection};
use fipple_rest::crossbar::{SearchResults, Summary};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{AccountAdmin, LoggedIn};
use fipple_services::runtime::http::route::Content::{Data, List};
use fipple_services::runtime::http::route::{Route, account_route};
use serde_json::{Map, Value, json};

use super::below;

/// How many results a response has. People look at the first few.
const RESULTS_MAX: usize = 50;

/// What Kazoo calls the fields that can be searched, before their names.
const BY: &str = "by_";

pub(super) fn routes() -> Vec<Route> {
    let search_route = |path: &str, access| {
        account_route(Method::GET, path, access, search, "Find documents by the start of a field")
            .describe(
                "`t` is the type, such as user. `q` is the field (name, number, id or realm), and \
                 `v` how its value begins. `truncated` says whether there are more than 50.",
            )
            .parameters(&["SearchType", "SearchField", "SearchValue"])
            .returns(List("Summary"))
    };
    let multi_route = |path: &str, access| {
        account_route(Method::GET, path, access, search_all, "Search several fields at once")
            .describe("`t` is the type, and `by_name`, `by_number` and others have the values.")
            .parameters(&["SearchType"])
            .returns(Data("SearchResults"))
    };
    vec![
        search_route(&below("search"), AccountAdmin),
        search_route("/v2/search", LoggedIn),
        multi_route(&below("search/multi"), AccountAdmin),
        multi_route("/v2/search/multi", LoggedIn),
    ]
}

fn required<'a>(request: &'a AccountRequest, name: &str) -> Result<&'a str, Failure> {
    let missing = || Rejection::Invalid(Problems::one(name, "required", "is missing"));
    Ok(request.parameter(name).ok_or_else(missing)?)
}

/// `GET` on `search`.
async fn search(request: AccountRequest) -> Result<Response, Failure> {
    let (field, value) = (required(&request, "q")?, required(&request, "v")?);
    let (found, is_cut) = find(&request, field, value).await?;
    Ok(Success::ok(&found)?.truncated(is_cut).into_response())
}

/// `GET` on `search/multi`.
async fn search_all(request: AccountRequest) -> Result<Response, Failure> {
    let (mut results, mut is_any_cut) = (Map::new(), false);
    for field in ["id", "name", "name_and_number", "number", "realm"] {
        if let Some(value) = request.parameter(&format!("{BY}{field}")) {
            let (found, is_cut) = find(&request, field, value).await?;
            results.insert(field.to_owned(), json!(found));
            is_any_cut |= is_cut;
        }
    }
    Ok(Success::ok(&SearchResults(results))?.truncated(is_any_cut).into_response())
}

/// The first results, and whether there are more.
async fn find(
    request: &AccountRequest,
    field: &str,
    value: &str,
) -> Result<(Vec<Summary>, bool), Failure> {
    let (accounts, name) = (&request.state.accounts, required(request, "t")?);
    let account = request.optional_param("account_id");
    let mut found = Vec::new();
    if name == ACCOUNT {
        let below = match (account, request.caller()?) {
            (Some(account), _) => Below::From(account),
            (_, Caller::Operator) => Below::Everything,
            (_, Caller::Member(session)) if session.is_admin => Below::From(&session.account),
            _ => return Err(Rejection::Forbidden.into()),
        };
        let mut query = Query::first(RESULTS_MAX);
        // Each page has the accounts that one reading finds.
        loop {
            let page = accounts.accounts(below, &query).await?;
            let entries = page.entries.iter().filter_map(Value::as_object);
            found.extend(entries.filter(|entry| fits(entry, field, value)).cloned().map(summary));
            query.start_key = page.next_start_key;
            if query.start_key.is_none() || found.len() > RESULTS_MAX {
                break;
            }
        }
    } else if let Some(account) = account {
        let kind = TYPES.iter().find(|kind| kind.name == name || kind.collection == name);
        let kind = kind.ok_or_else(|| Rejection::Unknown(format!("type {name:?}")))?;
        for (id, mut fields) in accounts.all_of(request.rights()?, account, kind).await? {
            fields.insert("id".to_owned(), id.into());
            if fits(&fields, field, value) {
                let shown = |name: &str| name == "id" || kind.summary.contains(&name);
                fields.retain(|name, _| shown(name) && !name.starts_with("pvt_"));
                found.push(summary(fields));
            }
        }
    } else {
        let why = "must be account outside of accounts";
        return Err(Rejection::Invalid(Problems::one("t", "enum", why)).into());
    }
    let is_cut = found.len() > RESULTS_MAX;
    found.truncate(RESULTS_MAX);
    Ok((found, is_cut))
}

fn summary(mut fields: Map<String, Value>) -> Summary {
    let id = Document(&fields).id().to_owned();
    fields.remove("id");
    Summary { id, fields }
}

/// Whether a field begins with the value, in whatever case people write it. For `name`, documents
/// without one have their own: those of a person, or their ID.
fn fits(fields: &Map<String, Value>, field: &str, value: &str) -> bool {
    let wanted = value.to_lowercase();
    let begins = |text: &str| text.to_lowercase().starts_with(&wanted);
    let has_name = || {
        let user = User::new("", fields);
        let person = user.full_name();
        let names = [Document(fields).name(), &person, user.username().unwrap_or_default()];
        names.iter().any(|name| !name.is_empty() && begins(name))
    };
    let has_number = || {
        let digits = wanted.trim_start_matches('+');
        Callflow(fields).numbers().any(|number| number.trim_start_matches('+').starts_with(digits))
    };
    match field {
        "name" => has_name(),
        "number" => has_number(),
        "name_and_number" => has_name() || has_number(),
        other => nonempty(fields, other).is_some_and(begins),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn people_find_documents_by_how_names_and_numbers_begin() {
        let user = json!({ "first_name": "Ann", "last_name": "O'Hara", "id": "u1" });
        let callflow = json!({ "numbers": ["100", "+14155550100"], "id": "c1" });
        for (document, field, value, expected) in [
            (&user, "name", "ann o'", true),
            (&user, "name", "bob", false),
            (&user, "id", "u1", true),
            (&user, "realm", "", false),
            (&callflow, "number", "1415", true),
            (&callflow, "name_and_number", "10", true),
            (&callflow, "number", "2", false),
        ] {
            let found = fits(document.as_object().unwrap(), field, value);
            assert_eq!(found, expected, "{field} {value}");
        }
    }
}
