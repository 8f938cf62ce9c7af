//! Checks a document or a step's settings without saving anything.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_callflow::schema::check::flow_findings;
use fipple_callflow::schema::{Finding, step_type};
use fipple_model::{Document, Fields};
use fipple_pbx::accounts::checker::findings;
use fipple_pbx::accounts::types::type_of_collection;
use fipple_pbx::accounts::{Place, Rejection, checked};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{AccountAdmin, Open};
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};

pub(crate) fn routes() -> Vec<Route> {
    let alone = account_route(
        Method::PUT,
        "/v2/schemas/{name}/validation",
        Open,
        validate,
        "Validate a document without saving it",
    );
    let in_account = account_route(
        Method::PUT,
        "/v2/accounts/{account_id}/schemas/{name}/validation",
        AccountAdmin,
        validate_in_account,
        "Check a document and its references",
    )
    .describe("Saves nothing, and reports every fault as a warning.");
    [alone, in_account].map(|it| it.takes("Fields").returns(Data("Fields")).with_dry_run()).into()
}

fn unknown(name: &str) -> Rejection {
    Rejection::Unknown(format!("schema {name:?}"))
}

async fn validate(request: AccountRequest) -> Result<Response, Failure> {
    let name = request.param("name")?;
    let (found, fields) = match name.strip_prefix("callflows.").and_then(step_type) {
        Some(step) => {
            let data = request.fields()?;
            (setting_findings(step.name, &data), data)
        }
        None => {
            let kind = type_of_collection(name).ok_or_else(|| unknown(name))?;
            let fields = checked(kind.fields, request.fields()?)?;
            (findings(kind.fields, &fields), fields)
        }
    };
    request.scrutiny.judge(found, &[])?;
    Ok(Success::ok(&fields)?.into_response())
}

fn setting_findings(module: &str, data: &Fields) -> Vec<Finding> {
    let step = [("module".to_owned(), module.into()), ("data".to_owned(), data.clone().into())];
    let found = flow_findings(&Fields::from_iter(step)).into_iter();
    let inside = found.filter(|it| it.path.starts_with("data"));
    inside.map(|it| Finding { path: it.path.replacen("data.", "", 1), ..it }).collect()
}

async fn validate_in_account(request: AccountRequest) -> Result<Response, Failure> {
    let name = request.param("name")?;
    let kind = type_of_collection(name).ok_or_else(|| unknown(name))?;
    let sent = request.fields()?;
    let place = Place { account: request.account(), kind, id: Document(&sent).id() };
    let fields = checked(kind.fields, sent.clone()).unwrap_or_else(|_| sent.clone());
    request.scrutiny.judge(request.state.accounts.findings(place, &fields).await?, &[])?;
    Ok(Success::ok(&fields)?.into_response())
}
