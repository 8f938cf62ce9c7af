//! Settings of accounts, users and devices that have a path of their own in Crossbar.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::{Edit, Place};
use fipple_rest::crossbar::Setting;
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};
use serde_json::{Map, Value, json};

use super::below;
use super::registrations::Owner;

/// A field of the account, or else of a user or a device.
#[derive(Clone, Copy)]
struct Field {
    owner: Option<Owner>,
    name: &'static str,
}

pub(super) fn routes() -> Vec<Route> {
    let mut routes = Vec::new();
    for (owner, name, what) in [
        (None, "access_lists", "the networks from which the account's phones may register"),
        (Some(Owner::Device), "access_lists", "the networks from which a phone may register"),
        (None, "metaflows", "the feature codes during calls"),
        (Some(Owner::User), "metaflows", "the feature codes during the calls of a user"),
        (Some(Owner::Device), "metaflows", "the feature codes during the calls of a device"),
    ] {
        let path = match owner {
            Some(owner) => below(&format!("{}/{{id}}/{name}", owner.collection())),
            None => below(name),
        };
        let route = |method: Method, verb: &str| {
            let handler = move |request| respond(request, Field { owner, name });
            account_route(method, &path, AccountAdmin, handler, format!("{verb} {what}"))
                .returns(Data("Setting"))
        };
        routes.push(route(Method::GET, "Get"));
        routes.push(route(Method::POST, "Set").takes("Setting"));
        routes.push(route(Method::DELETE, "Delete"));
    }
    routes
}

async fn read(request: &AccountRequest, place: Place<'_>, name: &str) -> Result<Value, Failure> {
    let shown = request.state.accounts.read(request.rights()?, place).await?;
    Ok(shown.data.get(name).cloned().unwrap_or_else(|| json!({})))
}

/// `GET`, `POST` and `DELETE` on a setting.
async fn respond(request: AccountRequest, field: Field) -> Result<Response, Failure> {
    let Field { owner, name } = field;
    let place = match owner {
        Some(owner) => request.place(kind(owner.collection())?),
        None => Place::of_account(request.account()),
    };
    if request.method != Method::GET {
        let wanted = match request.method {
            Method::DELETE => Value::Null,
            _ => replacing(&read(&request, place, name).await?, request.fields()?),
        };
        let change = Map::from_iter([(name.to_owned(), wanted)]);
        let accounts = &request.state.accounts;
        let requester = request.requester()?;
        accounts.change(&requester, request.rights()?, place, Edit::Patch, change, None).await?;
    }
    Ok(Success::ok(&Setting(read(&request, place, name).await?))?.into_response())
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
