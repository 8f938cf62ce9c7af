//! `/v2/accounts/{account_id}/customers`: a sub-account that can call and be called at once.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_rest::console::Customer;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success, to_the_end};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::{Route, account_route};

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/customers";
    vec![
        account_route(Method::PUT, path, AccountAdmin, add, "Add a customer")
            .describe(
                "Adds an account with a main number, an admin with a phone, feature codes and a \
                 default route. If anything is refused, nothing is added.",
            )
            .takes("NewCustomer")
            .creates("Customer"),
    ]
}

async fn add(request: AccountRequest) -> Result<Response, Failure> {
    to_the_end(async move {
        let (accounts, requester) = (&request.state.accounts, request.requester()?);
        let adding = accounts.add_customer(&requester, request.account(), request.data()?);
        let (id, admin) = Box::pin(adding).await?;
        let admin = super::people::shown(&request, &id, admin).await?;
        let customer = Customer { id, admin };
        Ok(Success::ok(&customer)?.status(StatusCode::CREATED).into_response())
    })
    .await
}
