//! `/v2/accounts/{account_id}/export` and `import`: an account as lines of JSON.

use axum::body::{Body, Bytes};
use axum::http::Method;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use futures_util::stream;
use serde::Deserialize;
use serde_json::{Value, json};

use super::account_request::AccountRequest;
use super::outcome::{Failure, Success};
use super::route::Access::Operator;
use super::route::Content::{Lines, List};
use super::route::{Route, account_route};
use crate::Error;
use crate::accounts::{Accounts, Caller, Place, Rights};

pub(super) fn routes() -> Vec<Route> {
    vec![
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/export",
            Operator,
            export,
            "Export an account",
        )
        .describe("Sends lines of JSON. Needs the admin key.")
        .parameters(&["Secrets"])
        .returns(Lines),
        account_route(
            Method::POST,
            "/v2/accounts/{account_id}/import",
            Operator,
            import,
            "Import documents into an account",
        )
        .describe("Needs the admin key.")
        .takes("Import")
        .returns(List("ImportedDocument")),
    ]
}

/// The version of the export format.
const EXPORT_FORMAT: u32 = 1;

/// Sends one line about the account, one line for each document, and one line with the number of
/// documents. If the last line is missing, the export is incomplete.
async fn export(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, account) = (request.state.accounts.clone(), request.account());
    accounts.rights(&Caller::Operator, account).await?;
    let name = accounts.read(&Rights::All, Place::of_account(account)).await?.data["name"].take();
    let first = json!({ "fipple_export": EXPORT_FORMAT, "account_id": account, "name": name });
    let first = stream::once(async move { Ok::<_, Error>(Bytes::from(format!("{first}\n"))) });
    #[cfg(feature = "stewards")]
    let balance = request.state.credit.balance(account).await?.exported(request.state.log.now_ms());
    #[cfg(not(feature = "stewards"))]
    let balance = None;
    let rest = Rest {
        balance,
        accounts,
        account: account.to_owned(),
        after: None,
        count: 0,
        with_secrets: request.parameter("secrets") == Some("true"),
        is_complete: false,
    };
    let lines = futures_util::StreamExt::chain(first, stream::try_unfold(rest, Rest::next));
    Ok(([(CONTENT_TYPE, "application/x-ndjson")], Body::from_stream(lines)).into_response())
}

/// What has not been sent yet.
struct Rest {
    accounts: Accounts,
    account: String,
    /// The last document that was sent.
    after: Option<String>,
    count: usize,
    /// The payment that stands for the account's prepaid credit.
    balance: Option<Value>,
    with_secrets: bool,
    is_complete: bool,
}

impl Rest {
    async fn next(mut self) -> Result<Option<(Bytes, Self)>, Error> {
        if self.is_complete {
            return Ok(None);
        }
        let (mut documents, last) =
            self.accounts.export(&self.account, self.after.take(), self.with_secrets).await?;
        documents.extend(self.balance.take_if(|_| last.is_some()));
        self.count += documents.len();
        let mut text: String =
            documents.into_iter().map(|document| format!("{document}\n")).collect();
        if last.is_none() {
            text = format!("{}\n", json!({ "documents": self.count }));
        }
        (self.is_complete, self.after) = (last.is_none(), last);
        Ok(Some((Bytes::from(text), self)))
    }
}

/// Writes documents into an account.
async fn import(request: AccountRequest) -> Result<Response, Failure> {
    #[derive(Deserialize)]
    struct Documents {
        documents: Vec<Value>,
    }
    let Documents { documents } = request.data()?;
    let (accounts, requester) = (&request.state.accounts, request.requester()?);
    let outcomes = accounts.import(&requester, request.account(), documents).await?;
    Ok(Success::ok(&outcomes)?.into_response())
}
