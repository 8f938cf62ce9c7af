//! An account's emergency calls, and whether the next one would work.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::message::Coded;
use fipple_pbx::accounts::Rights;
use fipple_pbx::carriers::emergency::standard_test_number;
use fipple_pbx::emergency_numbers::country;
use fipple_rest::account::{EmergencyStatus, EmergencySwitch, PhoneLocation};

use super::alerts::{Alerts, Office};
use super::readiness::Readiness;
use crate::runtime::accounts::request::{AccountRequest, malformed};
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::route::Access::{AccountAdmin, AccountUser};
use crate::runtime::http::route::Content::{Data, List};
use crate::runtime::http::route::{Route, account_route};

pub(super) fn routes() -> Vec<Route> {
    vec![
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/emergency",
            AccountAdmin,
            status,
            "Check the routes, addresses and alerts of emergency calls",
        )
        .returns(Data("EmergencyStatus")),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/emergency_calls",
            AccountUser,
            calls,
            "List the latest 100 emergency calls",
        )
        .describe("The list is empty for a user who is not in the account's `emergency_alerts`.")
        .parameters(&["AlertDays"])
        .returns(List("EmergencyCall")),
    ]
}

async fn status(request: AccountRequest) -> Result<Response, Failure> {
    let (state, account) = (&request.state, request.account());
    let office = Office::read(&state.documents, account).await?;
    let phones = state.service::<Alerts>()?.phones(account).await?;
    let readiness = state.service::<Readiness>()?;
    let surveyed = readiness.survey(Some(account)).await;
    let Coded { value: problems, codes } = readiness.problems(&office, &phones, &surveyed).await?;
    let emails = office.emails(&phones).await?;
    let standard = match standard_test_number(&country(&office.fields)) {
        Some(number) if !state.accounts.has_callflow(account, number).await? => Some(number),
        _ => None,
    };
    let switches = surveyed.iter().map(|switch| EmergencySwitch {
        name: switch.name.clone(),
        test_number: switch.site.test_number.as_deref().or(standard).map(str::to_owned),
    });
    let phones = phones.iter().cloned().map(|phone| PhoneLocation {
        id: phone.id,
        name: phone.name,
        user_name: phone.user_name,
        site: phone.location.site,
        address: phone.location.address,
        callback_number: phone.location.callback_number,
    });
    let status = EmergencyStatus {
        problems,
        switches: switches.collect(),
        phones: phones.collect(),
        emails: emails.into_iter().collect(),
    };
    Ok(Success::coded(Coded { value: status, codes })?.into_response())
}

async fn calls(request: AccountRequest) -> Result<Response, Failure> {
    let (state, account) = (&request.state, request.account());
    let days = request.parameter("days").map_or(Ok(30), str::parse::<u16>);
    let days = days.map_err(|_| malformed("days must be a number from 0 to 65535"))?;
    let may_see = match request.rights()? {
        Rights::All => true,
        Rights::Own(user) => {
            Office::read(&state.documents, account).await?.users().await?.contains_key(user)
        }
    };
    let age_ms = u64::from(days) * 86_400_000;
    let calls =
        if may_see { state.service::<Alerts>()?.list(account, age_ms).await? } else { Vec::new() };
    Ok(Success::ok(&calls)?.into_response())
}
