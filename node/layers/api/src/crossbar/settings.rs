//! Settings of accounts, users and devices that have a path of their own in Crossbar.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::{Edit, Place};
use fipple_services::runtime::accounts::documents::kind;
use serde_json::{Map, Value, json};

use super::below;
use crate::accounts::request::AccountRequest;
use crate::http::outcome::{Failure, Success};
use crate::http::route::Access::AccountAdmin;
use crate::http::route::Content::Data;
use crate::http::route::{Route, account_route};

pub(super) fn routes() -> Vec<Route> {
    let mut routes = Vec::new();
    for (path, what) in [
        ("access_lists", "the networks from which the account's phones may register"),
        ("devices/{id}/access_lists", "the networks from which a phone may register"),
        ("metaflows", "the feature codes during calls"),
        ("users/{id}/metaflows", "the feature codes during the calls of a user"),
        ("devices/{id}/metaflows", "the feature codes during the calls of a device"),
    ] {
        let path = below(path);
        let get = format!("Get {what}");
        routes.push(account_route(Method::GET, &path, AccountAdmin, get_setting, get));
        let set = format!("Set {what}");
        routes.push(account_route(Method::POST, &path, AccountAdmin, change, set).takes("Setting"));
        let delete = format!("Delete {what}");
        routes.push(account_route(Method::DELETE, &path, AccountAdmin, change, delete));
    }
    routes.into_iter().map(|route| route.returns(Data("Setting"))).collect()
}

/// The document with the setting, and the setting's name.
fn place(request: &AccountRequest) -> Result<(Place<'_>, &str), Failure> {
    let name = request.path.last().map_or("", String::as_str);
    Ok(match request.path.as_slice() {
        [_, _, collection, _, _] => (request.place(kind(collection)?), name),
        _ => (Place::of_account(request.account()), name),
    })
}

async fn setting(request: &AccountRequest) -> Result<Value, Failure> {
    let (place, name) = place(request)?;
    let shown = request.state.accounts.read(request.rights()?, place).await?;
    Ok(shown.data.get(name).cloned().unwrap_or_else(|| json!({})))
}

/// `GET` on a setting.
async fn get_setting(request: AccountRequest) -> Result<Response, Failure> {
    Ok(Success::ok(&setting(&request).await?)?.into_response())
}

/// `POST` and `DELETE` on a setting.
async fn change(request: AccountRequest) -> Result<Response, Failure> {
    let (place, name) = place(&request)?;
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let wanted = match request.method {
        Method::DELETE => Value::Null,
        _ => replacing(&setting(&request).await?, request.fields()?),
    };
    let change: Map<String, Value> = Map::from_iter([(name.to_owned(), wanted)]);
    accounts.change(&requester, request.rights()?, place, Edit::Patch, change, None).await?;
    Ok(Success::ok(&setting(&request).await?)?.into_response())
}

/// A change that merges into the new value: what it leaves out is removed.
fn replacing(before: &Value, mut after: Map<String, Value>) -> Value {
    for (name, value) in before.as_object().into_iter().flatten() {
        let new = match after.remove(name) {
            Some(Value::Object(new)) => replacing(value, new),
            new => new.unwrap_or_default(),
        };
        after.insert(name.clone(), new);
    }
    after.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_setting_replaces_the_old_one() {
        let before = json!({ "numbers": { "1": { "module": "record_call" }, "2": {} } });
        let after = json!({ "numbers": { "2": { "module": "hangup" } }, "timeout": 1 });
        let change = replacing(&before, after.as_object().unwrap().clone());
        let expected =
            json!({ "numbers": { "1": null, "2": { "module": "hangup" } }, "timeout": 1 });
        assert_eq!(change, expected);
    }
}
