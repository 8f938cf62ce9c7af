//! What Monster UI needs before it shows anything, in the form of Kazoo's Crossbar.

use std::collections::BTreeMap;
use std::future::ready;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_model::{Account, Document, MonsterUi};
use fipple_pbx::accounts::{Caller, Rejection};
use fipple_rest::crossbar::{App, TokenToCheck};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{AccountUser, Open};
use fipple_services::runtime::http::route::Content::{Data, List};
use fipple_services::runtime::http::route::{Route, account_route};
use fipple_store::documents::CLUSTER_DATABASE;
use serde_json::{Value, json};

use super::below;
use crate::accounts::logins::described;

const GET: Method = Method::GET;

/// The apps that work with fipple: the folder of each in Monster UI, and its label.
const APPS: [(&str, &str); 7] = [
    ("accounts", "Accounts"),
    ("callflows", "Callflows"),
    ("numbers", "Numbers"),
    ("pbxs", "PBX Connector"),
    ("voicemails", "Voicemails"),
    ("voip", "SmartPBX"),
    ("webhooks", "Webhooks"),
];

/// The document in the database `cluster` whose `apps` has the operator's further apps, in the
/// same way.
const OTHER_APPS: &str = "monster_ui";

/// The field of an account with the apps that the accounts below it do not see.
pub(super) const HIDDEN_APPS: &str = "hidden_apps";

pub(super) fn routes() -> Vec<Route> {
    let token_route = |method: Method| {
        account_route(method, "/v2/auth/tokeninfo", Open, token, "Get the session of a token")
            .returns(Data("Session"))
    };
    // What fipple does not have, so that Monster UI shows the rest of its page.
    let nothing = |path: &str, summary: &str, data: Value| {
        let answer = move |_| ready(Success::ok(&data).map(IntoResponse::into_response));
        account_route(GET, &below(path), AccountUser, answer, summary).returns(Data("Empty"))
    };
    vec![
        token_route(GET),
        token_route(Method::POST).takes("TokenToCheck"),
        account_route(GET, "/v2/user_auth/{token}", Open, token, "Get the session of a token")
            .returns(Data("Session")),
        account_route(
            GET,
            &below("apps_store"),
            AccountUser,
            apps,
            "List the apps of Monster UI that work with fipple",
        )
        .returns(List("App")),
        account_route(GET, &below("apps_store/{id}"), AccountUser, app, "Get an app of Monster UI")
            .returns(Data("App")),
        account_route(
            GET,
            &below("faxboxes"),
            AccountUser,
            no_list,
            "List fax boxes. fipple has none",
        )
        .returns(List("Summary")),
        account_route(
            GET,
            &below("external_numbers"),
            AccountUser,
            no_list,
            "List verified caller IDs of other providers. fipple has none",
        )
        .returns(List("Summary")),
        nothing(
            "multi_factor",
            "List second factors of logins. fipple has none",
            json!({ "configured": [], "multi_factor_providers": [] }),
        ),
        nothing(
            "configs/kazoo_endpoint",
            "Get the defaults for phones. fipple has none",
            json!({}),
        ),
        nothing(
            "security",
            "Get the rules for logins. fipple has none",
            json!({ "account": {}, "inherited_config": {} }),
        ),
    ]
}

/// An app as Monster UI reads it.
fn shown((name, label): (&str, &str)) -> Value {
    let app = App {
        id: format!("{:x}", md5::compute(format!("fipple app {name}"))),
        name,
        i18n: json!({ "en-US": { "label": label, "description": "" } }),
        tags: Vec::new(),
        masqueradable: true,
        // Others would only get errors in these apps.
        allowed_users: "admins",
        users: Vec::new(),
    };
    json!(app)
}

async fn all_apps(request: &AccountRequest) -> Result<Vec<Value>, Failure> {
    let others = request.state.documents.get(CLUSTER_DATABASE, OTHER_APPS).await?;
    let others = others.map(|entry| entry.fields()).unwrap_or_default();
    let others = MonsterUi(&others).apps();
    let all: BTreeMap<_, _> = APPS.into_iter().chain(others).collect();
    Ok(all.into_iter().map(shown).collect())
}

/// The ID of the app whose ID or name is in the path.
pub(super) async fn app_named(request: &AccountRequest) -> Result<String, Failure> {
    let id = request.param("id")?;
    let apps = all_apps(request).await?;
    let found = apps.iter().map(Document::of).find(|app| app.id() == id || app.name() == id);
    let found = found.map(|app| app.id().to_owned());
    Ok(found.ok_or_else(|| Rejection::Unknown(format!("app {id:?}")))?)
}

/// The apps, with those who see them.
async fn shown_to(request: &AccountRequest) -> Result<Vec<Value>, Failure> {
    let account = request.state.accounts.account(request.account()).await?;
    let account = account.map(|entry| entry.fields()).unwrap_or_default();
    let account = Account::new(request.account(), &account);
    let mut visible = all_apps(request).await?;
    for id in account.ancestors() {
        let above = request.state.accounts.account(id).await?;
        let above = above.map(|entry| entry.fields()).unwrap_or_default();
        for hidden in Account::new(id, &above).hidden_app_ids() {
            visible.retain(|app| Document::of(app).id() != hidden);
        }
    }
    let shown = visible.into_iter().map(|mut app| {
        let permission = account.app_permissions().get(Document::of(&app).id());
        for (name, value) in permission.into_iter().flatten() {
            app[name] = value.clone();
        }
        app
    });
    Ok(shown.collect())
}

/// `GET /v2/accounts/{account_id}/apps_store`
async fn apps(request: AccountRequest) -> Result<Response, Failure> {
    Ok(Success::ok(&shown_to(&request).await?)?.into_response())
}

/// `GET /v2/accounts/{account_id}/apps_store/{id}`
async fn app(request: AccountRequest) -> Result<Response, Failure> {
    let id = app_named(&request).await?;
    let found = shown_to(&request).await?.into_iter().find(|app| Document::of(app).id() == id);
    Ok(Success::ok(&found)?.into_response())
}

/// `GET` and `POST /v2/auth/tokeninfo`
async fn token(request: AccountRequest) -> Result<Response, Failure> {
    let token = match request.optional_param("token").or_else(|| request.parameter("token")) {
        Some(token) => token.to_owned(),
        None => request.data::<TokenToCheck>().map_err(|_| Rejection::NotAuthenticated)?.token,
    };
    let Caller::Member(session) = request.state.accounts.authenticate(&token).await? else {
        return Err(Rejection::NotAuthenticated.into());
    };
    let data = described(&request.state, &session).await?;
    Ok(Success::ok(&data)?.auth_token(token).into_response())
}

/// An empty list of something that fipple does not have.
async fn no_list(_: AccountRequest) -> Result<Response, Failure> {
    Ok(Success::ok(&json!([]))?.into_response())
}
