//! Sends an example to a webhook, so that people need not make a call to try it.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_base::message::Coded;
use fipple_model::Webhook;
use fipple_pbx::webhook_events::{NOTICE, sample};
use fipple_rest::console::WebhookTest;

use crate::runtime::accounts::documents::kind;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::route::Access::AccountAdmin;
use crate::runtime::http::route::Content::Data;
use crate::runtime::http::route::{Route, account_route};
use crate::runtime::outbox::Outbox;
use crate::runtime::web_client::WebClient;

pub(crate) fn routes() -> Vec<Route> {
    let path = "/v2/accounts/{account_id}/webhooks/{id}/test";
    vec![
        account_route(Method::POST, path, AccountAdmin, test, "Send an example to a webhook")
            .describe("The event has `\"test\": true`. It is sent once, and not repeated.")
            .returns(Data("WebhookTest")),
    ]
}

async fn test(request: AccountRequest) -> Result<Response, Failure> {
    let (state, place) = (&request.state, request.place(kind("webhooks")?));
    let webhook = state.accounts.stored(request.rights()?, place).await?;
    let now_ms = state.host.clock.unix_ms();
    let event = sample(Webhook(&webhook).hook(), now_ms).or_else(|| sample(NOTICE, now_ms));
    let mut event = event.and_then(|event| event.as_object().cloned()).unwrap_or_default();
    event.insert("account_id".into(), place.account.into());
    event.insert("test".into(), true.into());
    let client = WebClient::new(state.service::<Outbox>()?.clone());
    let id = state.accounts.new_id()?;
    let problem = client.send(place.account, (place.id, &webhook), &id, &event).await.err();
    let Coded { value, codes } = super::email::test_delivery(problem);
    Ok(Success::coded(Coded { value: WebhookTest(value), codes })?.into_response())
}
