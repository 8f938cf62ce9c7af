//! Phones that the account does not know: desk phones that wait to be accepted, and logins that a
//! switch has refused.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_model::Device;
use fipple_pbx::accounts::{Caller, Rejection};
use fipple_pbx::provisioning::mac_address;
use fipple_rest::Empty;
use fipple_rest::console::NewPhone;
use fipple_services::runtime::accounts::documents::all_of;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::AccountAdmin;
use fipple_services::runtime::http::route::Content::{Data, List};
use fipple_services::runtime::http::route::{Route, account_route};

use crate::phones::states::unknown_logins;

const NEW: &str = "/v2/accounts/{account_id}/devices/new";

pub(super) fn routes() -> Vec<Route> {
    let (one, logins) = (format!("{NEW}/{{mac}}"), "/v2/accounts/{account_id}/devices/refused");
    vec![
        account_route(Method::GET, NEW, AccountAdmin, waiting, "List the desk phones that wait")
            .describe("To accept one, give a device its `mac_address`.")
            .returns(List("NewPhone")),
        account_route(
            Method::DELETE,
            &one,
            AccountAdmin,
            forget,
            "Take a desk phone off that list",
        )
        .returns(Data("Empty")),
        account_route(Method::GET, logins, AccountAdmin, refused, "List unknown logins of phones")
            .describe("The operator also gets those with a realm that no account has.")
            .returns(List("RefusedLogin")),
    ]
}

async fn waiting(request: AccountRequest) -> Result<Response, Failure> {
    let devices = all_of(&request, "devices").await?;
    let waiting = request.state.phones.provisioning.waiting(request.account()).await?;
    let shown = waiting.into_iter().filter_map(|(mac, noted)| {
        let known = devices.iter().find(|(_, device)| mac_address(device).as_ref() == Some(&mac));
        if let Some((id, device)) = known {
            // Without a key of its own, it was accepted, and gets its configuration next time.
            Device::new(id, device).provisioning_secret()?;
        }
        let device_id = known.map(|(id, _)| id.clone());
        Some(NewPhone { mac_address: mac, device_id, ..fipple_rest::read(&noted).ok()? })
    });
    Ok(Success::ok(&shown.collect::<Vec<_>>())?.into_response())
}

async fn forget(request: AccountRequest) -> Result<Response, Failure> {
    let written = request.param("mac")?;
    let mac = fipple_base::hex::mac(written).unwrap_or_default();
    if !request.state.phones.provisioning.forget(request.account(), &mac).await? {
        return Err(Rejection::Unknown(format!("waiting phone {written:?}")).into());
    }
    Ok(Success::ok(&Empty {})?.into_response())
}

async fn refused(request: AccountRequest) -> Result<Response, Failure> {
    let mut all = unknown_logins(&request.state, Some(request.account())).await;
    if *request.caller()? == Caller::Operator {
        all.extend(unknown_logins(&request.state, None).await);
    }
    all.sort_by_key(|login| std::cmp::Reverse(login.at_ms));
    Ok(Success::ok(&all)?.into_response())
}
