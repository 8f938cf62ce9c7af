//! The private addresses that the streams and webhooks of one account may reach.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::message;
use fipple_pbx::accounts::{Problems, Rejection};
use fipple_rest::account::AllowedAddresses;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{AccountAdmin, Operator};
use fipple_services::runtime::http::route::Content::Data;
use fipple_services::runtime::http::route::{Route, account_route};
use fipple_services::runtime::web_client::{allow, allowed};
use serde::Deserialize;

/// More than an account has programs. Each connection reads the list.
const ADDRESSES_MAX: usize = 100;

pub(crate) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/allowed_addresses";
    let list = "List the private addresses that an account's streams and webhooks may reach";
    vec![
        account_route(Method::GET, path, AccountAdmin, show, list)
            .returns(Data("AllowedAddresses")),
        account_route(Method::POST, path, Operator, replace, "Replace those private addresses")
            .takes("AllowedAddresses")
            .returns(Data("AllowedAddresses")),
    ]
}

async fn show(request: AccountRequest) -> Result<Response, Failure> {
    let addresses = allowed(&request.state.documents, request.account()).await?;
    let addresses = addresses.iter().map(ToString::to_string).collect();
    Ok(Success::ok(&AllowedAddresses { addresses })?.into_response())
}

async fn replace(mut request: AccountRequest) -> Result<Response, Failure> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Written {
        addresses: Vec<String>,
    }
    // This finds an account that does not exist.
    request.authorize(&[]).await?;
    let wrong = |rule, why| Rejection::Invalid(Problems::coded("addresses", rule, why));
    let read = |text: &String| {
        let why = message!(
            "{0} is not an IP address with a port, such as 127.0.0.1:9300",
            format!("{text:?}")
        );
        text.parse().map_err(|_| wrong("format", why))
    };
    let Written { addresses } = request.data()?;
    let addresses: BTreeSet<SocketAddr> = addresses.iter().map(read).collect::<Result<_, _>>()?;
    if addresses.len() > ADDRESSES_MAX {
        return Err(wrong("maxItems", message!("can have {0} at most", ADDRESSES_MAX)).into());
    }
    allow(&request.state.documents, request.account(), &addresses).await?;
    show(request).await
}
