//! The handlers of `/v2/accounts` and `/v2/schemas`. These routes follow Kazoo's Crossbar.
//!
//! `router` checks who sends a request before it calls them.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_model::{Account, Device, Document};
use fipple_pbx::accounts::types::{TYPES, Type, USER, schema_named};
use fipple_pbx::accounts::{Below, Caller, Edit, Place, Rejection, Rights, Shown};
use fipple_rest::About;
use fipple_rest::account::{CollectionName, DocumentSchema, LostValue};
use fipple_rest::computed::{ListedRegistration, add_fields};
use fipple_services::runtime::accounts::reach::Reach;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::action::Action;
use fipple_services::runtime::http::lists::Paging;
use fipple_services::runtime::http::outcome::{Failure, Success, to_the_end};
use fipple_services::runtime::http::route::Access::{AccountAdmin, AccountUser, LoggedIn, Open};
use fipple_services::runtime::http::route::Content::{Data, List};
use fipple_services::runtime::http::route::{LIST, Route, account_route};
use serde_json::{Map, json};

use super::own_login::LoginChange;
use crate::crossbar::recovery::Welcome;
use crate::crossbar::{derived, secrets, speech};
use crate::phones::registered::registered_devices;

pub(crate) fn routes() -> Vec<Route> {
    const ACCOUNT: &str = "/v2/accounts/{account_id}";
    let above = |path: &str| {
        let (path, what) = (format!("{ACCOUNT}/{path}"), "List the accounts above");
        account_route(Method::GET, &path, AccountAdmin, ancestors, what).returns(List("accounts"))
    };
    vec![
        account_route(Method::GET, "/v2/schemas", Open, schemas, "List the kinds of documents")
            .returns(List("CollectionName")),
        account_route(
            Method::GET,
            "/v2/schemas/{name}",
            Open,
            schema,
            "Get the JSON Schema of a collection, of callflows.MODULE, or of all",
        )
        .returns(Data("JsonSchema")),
        account_route(Method::GET, "/v2/about", LoggedIn, about, "Get the version")
            .returns(Data("About")),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/about",
            AccountUser,
            about,
            "Get the version",
        )
        .returns(Data("About")),
        account_route(Method::GET, "/v2/accounts", LoggedIn, list_accounts, "List the accounts")
            .parameters(LIST)
            .paged_by(Paging::StartKey)
            .returns(List("accounts")),
        account_route(Method::PUT, "/v2/accounts", LoggedIn, create_account, "Create an account")
            .with_dry_run()
            .describe("With the token of an admin, the new account is below the admin's account.")
            .takes("accounts")
            .creates("accounts"),
        account_route(Method::GET, ACCOUNT, AccountUser, read_account, "Get an account")
            .does(Action::ReadSettings)
            .returns(Data("accounts")),
        account_route(Method::PUT, ACCOUNT, AccountAdmin, create_child, "Create an account below")
            .with_dry_run()
            .takes("accounts")
            .creates("accounts"),
        account_route(Method::POST, ACCOUNT, AccountUser, replace_account, "Replace an account")
            .with_dry_run()
            .takes("accounts")
            .returns(Data("accounts")),
        account_route(
            Method::PATCH,
            ACCOUNT,
            AccountUser,
            patch_account,
            "Change some fields of an account",
        )
        .with_dry_run()
        .takes("accounts")
        .returns(Data("accounts")),
        account_route(
            Method::DELETE,
            ACCOUNT,
            AccountAdmin,
            delete_account,
            "Delete an account and everything in it",
        )
        .with_dry_run()
        .returns(Data("accounts")),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/children",
            AccountAdmin,
            children,
            "List the accounts directly below",
        )
        .does(Action::ReadSettings)
        .parameters(LIST)
        .paged_by(Paging::StartKey)
        .returns(List("accounts")),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/descendants",
            AccountAdmin,
            descendants,
            "List all accounts below",
        )
        .does(Action::ReadSettings)
        .parameters(LIST)
        .paged_by(Paging::StartKey)
        .returns(List("accounts")),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/siblings",
            AccountAdmin,
            siblings,
            "List the other accounts below the same one",
        )
        .parameters(LIST)
        .paged_by(Paging::StartKey)
        .returns(List("accounts")),
        above("parents"),
        above("tree"),
        // Old programs ask for this.
        above("ancestors"),
    ]
}

/// Responds with a document that was just created.
fn created(shown: Shown) -> Result<Response, Failure> {
    let success = Success::ok(&shown.data)?.revision(shown.revision);
    Ok(success.status(StatusCode::CREATED).into_response())
}

/// `GET /v2/schemas`
async fn schemas(_: AccountRequest) -> Result<Response, Failure> {
    let names: Vec<_> = TYPES.iter().map(|kind| CollectionName(kind.collection)).collect();
    Ok(Success::ok(&names)?.into_response())
}

/// `GET /v2/schemas/{name}`
async fn schema(request: AccountRequest) -> Result<Response, Failure> {
    let name = request.param("name")?;
    let schema =
        schema_named(name).ok_or_else(|| Rejection::Unknown(format!("schema {name:?}")))?;
    Ok(Success::ok(&DocumentSchema(schema))?.into_response())
}

/// `GET /v2/about`, and the same below an account.
async fn about(request: AccountRequest) -> Result<Response, Failure> {
    let nodes = request.state.cluster.members().borrow().all.len();
    let about = About { version: env!("CARGO_PKG_VERSION"), nodes };
    Ok(Success::ok(&about)?.into_response())
}

/// `GET /v2/accounts`
async fn list_accounts(request: AccountRequest) -> Result<Response, Failure> {
    let below = match request.caller()? {
        Caller::Operator => Below::Everything,
        Caller::Member(session) if session.is_admin => Below::From(&session.account),
        Caller::Member(_) => return Err(Rejection::Forbidden.into()),
    };
    list_below(&request, below).await
}

/// `GET /v2/accounts/{account_id}/children`
async fn children(request: AccountRequest) -> Result<Response, Failure> {
    list_below(&request, Below::Children(request.account())).await
}

/// `GET /v2/accounts/{account_id}/siblings`
async fn siblings(request: AccountRequest) -> Result<Response, Failure> {
    let accounts = &request.state.accounts;
    let account = accounts.account(request.account()).await?;
    let account = account.map(|entry| entry.fields()).unwrap_or_default();
    let above = Account::new(request.account(), &account).ancestors().last();
    // Only those who may see the account above learn what else is below it.
    let above = above.ok_or(Rejection::Forbidden)?;
    accounts.rights(request.caller()?, above).await?;
    let mut page = accounts.accounts(Below::Children(above), &request.query()?).await?;
    page.entries.retain(|entry| Document::of(entry).id() != request.account());
    request.page(&page)
}

/// `GET /v2/accounts/{account_id}/descendants`
async fn descendants(request: AccountRequest) -> Result<Response, Failure> {
    list_below(&request, Below::Descendants(request.account())).await
}

async fn list_below(request: &AccountRequest, below: Below<'_>) -> Result<Response, Failure> {
    request.page(&request.state.accounts.accounts(below, &request.query()?).await?)
}

/// `GET /v2/accounts/{account_id}/tree`
async fn ancestors(request: AccountRequest) -> Result<Response, Failure> {
    let accounts = &request.state.accounts;
    let above = accounts.above(request.caller()?, request.account()).await?;
    Ok(Success::ok(&above)?.into_response())
}

/// `PUT /v2/accounts`: for the operator an account at the top, for an admin one below its own.
async fn create_account(request: AccountRequest) -> Result<Response, Failure> {
    let parent = match request.caller()? {
        Caller::Operator => None,
        Caller::Member(session) => Some(session.account.as_str()),
    };
    create_below(&request, parent).await
}

/// `PUT /v2/accounts/{account_id}`
async fn create_child(request: AccountRequest) -> Result<Response, Failure> {
    create_below(&request, Some(request.account())).await
}

async fn create_below(request: &AccountRequest, parent: Option<&str>) -> Result<Response, Failure> {
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let shown = accounts.create_account(&requester, parent, request.fields()?).await?;
    created(shown)
}

/// `GET /v2/accounts/{account_id}`
async fn read_account(request: AccountRequest) -> Result<Response, Failure> {
    read_at(&request, Place::of_account(request.account())).await
}

/// `POST /v2/accounts/{account_id}`
async fn replace_account(request: AccountRequest) -> Result<Response, Failure> {
    change_at(&request, Place::of_account(request.account()), Edit::Replace).await
}

/// `PATCH /v2/accounts/{account_id}`
async fn patch_account(request: AccountRequest) -> Result<Response, Failure> {
    change_at(&request, Place::of_account(request.account()), Edit::Patch).await
}

/// `DELETE /v2/accounts/{account_id}`
async fn delete_account(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let deleted = accounts.delete_account(&requester, request.account(), request.expected()?);
    request.document(deleted.await?)
}

/// `GET` on a collection of documents.
pub(crate) async fn list(
    request: AccountRequest,
    kind: &'static Type,
) -> Result<Response, Failure> {
    let (accounts, query) = (&request.state.accounts, request.query()?);
    let mut page = accounts.list(request.rights()?, request.account(), kind, &query).await?;
    if kind.name == "queue" {
        let reach = Reach::of(&request).await?;
        page.entries.retain(|queue| reach.has_queue(Document::of(queue).id()));
    }
    // The list is there even if a switch does not answer.
    if kind.name == "device"
        && request.parameter("with_status") == Some("true")
        && let Ok(registered) = registered_devices(&request).await
    {
        for device in &mut page.entries {
            let shown = Document::of(device);
            let (is_registered, kind) =
                (registered.contains(shown.id()), Device::new("", shown.0).device_type());
            let can_register = !["cellphone", "landline", "sip_uri"].contains(&kind);
            let status =
                ListedRegistration { registered: is_registered, registrable: can_register };
            add_fields(device, json!(status));
        }
    }
    // A client may send whole documents back.
    if kind.name == "vmbox" && !query.is_full {
        for mailbox in &mut page.entries {
            derived::count_messages(&request, mailbox).await?;
        }
    }
    request.page(&page)
}

/// `GET` on the documents of a kind that belong to a user.
pub(crate) async fn list_of_user(
    request: AccountRequest,
    kind: &'static Type,
) -> Result<Response, Failure> {
    let user = request.param("user_id")?;
    let (accounts, query) = (&request.state.accounts, request.query()?.of_owner(user));
    request.page(&accounts.list(request.rights()?, request.account(), kind, &query).await?)
}

/// `PUT` on a collection of documents. The node chooses the ID.
pub(crate) async fn create(
    request: AccountRequest,
    kind: &'static Type,
) -> Result<Response, Failure> {
    create_with_id(&request, kind, None).await
}

/// `PUT` on a phone number, which is its own ID. The body may be missing.
pub(crate) async fn create_number(
    request: AccountRequest,
    kind: &'static Type,
) -> Result<Response, Failure> {
    create_with_id(&request, kind, Some(request.place(kind).id)).await
}

async fn create_with_id(
    request: &AccountRequest,
    kind: &'static Type,
    id: Option<&str>,
) -> Result<Response, Failure> {
    let mut fields = if id.is_some() { request.optional_fields()? } else { request.fields()? };
    derived::remove(kind, &mut fields);
    if kind.name == "media" {
        speech::take_text(request, (&Map::new(), Edit::Replace), &mut fields).await?;
    }
    let welcome = Welcome::wanted(request, kind, &mut fields).await?;
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let (rights, account) = (request.rights()?, request.account());
    let mut shown = accounts.create(&requester, rights, account, kind, id, fields).await?;
    if request.scrutiny.is_dry_run {
        return created(shown);
    }
    if let Some(welcome) = welcome {
        welcome.send(request, &shown.data).await?;
    }
    derived::add(request, kind, &mut shown.data).await?;
    created(shown)
}

/// `GET` on a document.
pub(crate) async fn read(
    request: AccountRequest,
    kind: &'static Type,
) -> Result<Response, Failure> {
    let place = request.place(kind);
    if kind.name == "queue" && !Reach::of(&request).await?.has_queue(place.id) {
        return Err(Rejection::Unknown(format!("queue {:?}", place.id)).into());
    }
    read_at(&request, place).await
}

async fn read_at(request: &AccountRequest, place: Place<'_>) -> Result<Response, Failure> {
    let mut shown = request.state.accounts.read(request.rights()?, place).await?;
    if place.kind.name == "webhook" {
        // The nodes note this elsewhere, so that a server that is down makes no history.
        let receiver = format!("{}/{}", place.account, place.id);
        let progress = request.state.log.progress(&receiver).await?;
        if let Some(problem) = progress.and_then(|progress| progress.problem) {
            shown.data["last_problem"] = problem.into();
        }
    }
    let database = fipple_store::documents::database_of(place.account);
    let lost = request.state.documents.lost_values(&database, place.id).await?;
    if !lost.is_empty() {
        let lost = lost.into_iter().map(|(kind, value)| json!(LostValue { kind, value }));
        shown.data["_read_only"]["conflicts"] = lost.collect();
    }
    derived::add(request, place.kind, &mut shown.data).await?;
    request.document(shown)
}

/// `POST` on a document.
pub(crate) async fn replace(
    request: AccountRequest,
    kind: &'static Type,
) -> Result<Response, Failure> {
    change(request, kind, Edit::Replace).await
}

/// `PATCH` on a document.
pub(crate) async fn patch(
    request: AccountRequest,
    kind: &'static Type,
) -> Result<Response, Failure> {
    change(request, kind, Edit::Patch).await
}

async fn change(
    request: AccountRequest,
    kind: &'static Type,
    edit: Edit,
) -> Result<Response, Failure> {
    let work = Box::pin(async move {
        let place = request.place(kind);
        let login = LoginChange::of(&request, place, edit).await?;
        let login = login.filter(|_| !request.scrutiny.is_dry_run);
        if let Some(login) = &login {
            request.state.accounts.count_login_change(login.session)?;
        }
        let response = change_at(&request, place, edit).await?;
        if let Some(login) = login {
            login.report(&request).await?;
        }
        Ok(response)
    });
    // Closing the connection must not suppress the report.
    if kind.name == USER { to_the_end(work).await } else { work.await }
}

async fn change_at(
    request: &AccountRequest,
    place: Place<'_>,
    edit: Edit,
) -> Result<Response, Failure> {
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let (expected, mut fields) = (request.expected()?, request.fields()?);
    derived::remove(place.kind, &mut fields);
    if place.kind.name == "media" {
        let before = accounts.stored(request.rights()?, place).await?;
        speech::take_text(request, (&before, edit), &mut fields).await?;
    }
    let fields = secrets::hide_unchanged(request, place, fields).await?;
    let changed = accounts.change(&requester, request.rights()?, place, edit, fields, expected);
    let mut changed = changed.await?;
    if !request.scrutiny.is_dry_run {
        derived::add(request, place.kind, &mut changed.data).await?;
    }
    request.document(changed)
}

/// `DELETE` on a document.
pub(crate) async fn delete(
    request: AccountRequest,
    kind: &'static Type,
) -> Result<Response, Failure> {
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let (rights, expected) = (request.rights()?, request.expected()?);
    if *rights == Rights::All {
        accounts.judge_deletion(&request.scrutiny, request.place(kind)).await?;
    }
    let deleted = accounts.delete(&requester, rights, request.place(kind), expected).await?;
    request.document(deleted)
}
