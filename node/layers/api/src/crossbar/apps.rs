//! Who sees which app of Monster UI.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_model::Account;
use fipple_pbx::accounts::types::APP_PERMISSION_FIELDS;
use fipple_pbx::accounts::{Edit, Place};
use fipple_rest::crossbar::AppBlacklist;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::below;
use super::monster_ui::{HIDDEN_APPS, app_named};

pub(super) fn routes() -> Vec<Route> {
    let permission_route = |method: Method, summary: &str| {
        account_route(method, &below("apps_store/{id}"), AccountAdmin, permit, summary)
            .returns(Data("AppPermission"))
    };
    let blacklist_route = |method: Method, summary: &str| {
        account_route(method, &below("apps_store/blacklist"), AccountAdmin, blacklist, summary)
            .returns(Data("AppBlacklist"))
    };
    vec![
        blacklist_route(Method::GET, "List the apps that the accounts below do not see"),
        blacklist_route(Method::POST, "Hide apps from the accounts below").takes("AppBlacklist"),
        permission_route(Method::PUT, "Show an app to users").takes("AppPermission"),
        permission_route(Method::POST, "Change which users see an app").takes("AppPermission"),
        permission_route(Method::DELETE, "Hide an app from all users"),
    ]
}

/// `PUT`, `POST` and `DELETE` on an app. The account has the permissions.
async fn permit(request: AccountRequest) -> Result<Response, Failure> {
    let id = app_named(&request).await?;
    let permission = match request.method {
        Method::DELETE => json!({ "allowed_users": "specific", "users": [] }),
        _ => {
            let mut fields = request.fields()?;
            fields.retain(|name, _| APP_PERMISSION_FIELDS.iter().any(|field| field.name == name));
            fields.entry("users").or_insert_with(|| json!([]));
            Value::Object(fields)
        }
    };
    let change = json!({ "apps": { id: permission } });
    let change: Map<String, Value> = change.as_object().cloned().unwrap_or_default();
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let place = Place::of_account(request.account());
    accounts.change(&requester, request.rights()?, place, Edit::Patch, change, None).await?;
    Ok(Success::ok(&permission)?.into_response())
}

/// `GET` and `POST` on the apps that accounts below do not see.
async fn blacklist(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, place) = (&request.state.accounts, Place::of_account(request.account()));
    if request.method == Method::POST {
        let sent = AppBlacklist::deserialize(&request.fields()?).unwrap_or_default();
        let change = Map::from_iter([(HIDDEN_APPS.to_owned(), sent.blacklist)]);
        let (requester, rights) = (request.requester()?, request.rights()?);
        accounts.change(&requester, rights, place, Edit::Patch, change, None).await?;
    }
    let shown = accounts.read(request.rights()?, place).await?;
    let account = shown.data.as_object().map(|fields| Account::new(request.account(), fields));
    let blacklist = account.into_iter().flat_map(Account::hidden_app_ids).collect();
    Ok(Success::ok(&AppBlacklist { blacklist })?.into_response())
}
