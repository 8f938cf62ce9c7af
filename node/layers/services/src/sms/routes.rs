//! `/v2/accounts/{account_id}/sms`: text messages.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::{Problems, Rejection};
use fipple_rest::account::NewSms;
use fipple_store::journal::{Kind, Search};

use super::{Draft, Message, Refused, Sms};
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::calls::history::search_of;
use crate::runtime::http::lists::Paging;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::paging::log_page;
use crate::runtime::http::refusal::sentence;
use crate::runtime::http::route::Access::AccountAdmin;
use crate::runtime::http::route::Content::{Data, List};
use crate::runtime::http::route::{Route, account_route};

pub(super) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/sms";
    vec![
        account_route(
            Method::GET,
            path,
            AccountAdmin,
            list,
            "List text messages, the latest first",
        )
        .paged_by(Paging::StartKey)
        .parameters(&["CreatedFrom", "CreatedTo", "SmsNumber"])
        .returns(List("Sms")),
        account_route(Method::PUT, path, AccountAdmin, send, "Send a text message")
            .describe("To an extension, or as SMS to a public number. 402 without credit.")
            .takes("NewSms")
            .creates("Sms"),
        account_route(
            Method::GET,
            &format!("{path}/{{id}}"),
            AccountAdmin,
            get,
            "Get a text message",
        )
        .returns(Data("Sms")),
    ]
}

impl From<Refused> for Failure {
    fn from(refused: Refused) -> Self {
        match refused {
            Refused::Invalid(field, why) => {
                Rejection::Invalid(Problems::one(field, "invalid", why)).into()
            }
            Refused::DailyLimit(_) => {
                Self::new(StatusCode::FORBIDDEN, "limit_reached", sentence(&refused))
            }
            Refused::Credit(refused) => refused.into(),
            Refused::Node(error) => error.into(),
        }
    }
}

async fn list(request: AccountRequest) -> Result<Response, Failure> {
    // A + that is not escaped arrives as a space.
    let number = request.parameter("number").map(|number| number.replacen(' ', "+", 1));
    let search = Search {
        kind: Some(Kind::Sms.name().to_owned()),
        terms: number.iter().map(|number| Message::with_number(number)).collect(),
        ..search_of(&request)?
    };
    let page = request.state.log.page(search).await?;
    let messages: Vec<_> = page.entries().filter_map(Message::read).map(|it| it.shown()).collect();
    log_page(&request, &messages, page.next, &page.unanswered)
}

async fn get(request: AccountRequest) -> Result<Response, Failure> {
    let id = request.param("id")?;
    let message = request.state.service::<Sms>()?.get(request.account(), id).await?.known()?;
    let message = message.ok_or_else(|| Rejection::Unknown(format!("text message {id:?}")))?;
    Ok(Success::ok(&message.shown())?.into_response())
}

async fn send(request: AccountRequest) -> Result<Response, Failure> {
    let NewSms { from, to, body } = request.data()?;
    let (id, account) = (request.state.accounts.new_id()?, request.account().to_owned());
    let draft = Draft { id, account, from, to, body, ..Draft::default() };
    let message = request.state.service::<Sms>()?.accept(&draft).await?;
    Ok(Success::ok(&message.shown())?.status(StatusCode::CREATED).into_response())
}
