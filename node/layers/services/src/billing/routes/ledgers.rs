//! `/v2/accounts/{account_id}/ledgers` and `credit`: prepaid credit.

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_model::Limits;
use fipple_rates::Money;
use fipple_rest::account::{LedgerAccount, LedgerService, LedgerTotal, NewLedgerEntry};
use fipple_store::documents::database_of;
use serde_json::{Value, json};

use crate::billing::credit::{CALLS_SERVICE, Credit, Payment, Refused, SMS_SERVICE, Source};
use crate::runtime::accounts::reach::check_above;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::calls::history::{search_of, until_ms};
use crate::runtime::http::lists::Paging;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::paging::{coded_page, invalid};
use crate::runtime::http::refusal::{conflict, missing, sentence, try_again};
use crate::runtime::http::route::Access::{AccountAdmin, Operator};
use crate::runtime::http::route::Content::{Data, List};
use crate::runtime::http::route::{Route, account_route};

/// The largest payment, in millionths: a hundred million of the currency.
const AMOUNT_MAX: u64 = 100_000_000_000_000;

/// The longest source and description, and all other details together, in bytes. A node reads all
/// payments of an account whenever it moves its money.
const TEXT_MAX_BYTES: usize = 256;
const DETAILS_MAX_BYTES: usize = 1_024;

pub(crate) fn routes() -> Vec<Route> {
    let path = |rest: &str| format!("/v2/accounts/{{account_id}}/{rest}");
    let get = |rest: &str, summary| (Method::GET, path(rest), summary);
    let list = |(method, path, summary): (Method, String, &str)| {
        account_route(method, &path, AccountAdmin, list, summary)
            .paged_by(Paging::StartKey)
            .parameters(&["CreatedFrom"])
            .returns(List("LedgerEntry"))
    };
    let record = |rest: &str, summary: &str, description| {
        account_route(Method::PUT, &path(rest), AccountAdmin, record, summary)
            .describe(description)
            .takes("NewLedgerEntry")
            .creates("LedgerEntry")
    };
    vec![
        list(get("ledgers", "List payments, and what calls and messages have cost")),
        list(get("ledgers/{service}", "List the entries of one source.service")),
        account_route(Method::GET, &path("ledgers/total"), AccountAdmin, total, "Get the balance")
            .returns(Data("LedgerTotal")),
        account_route(
            Method::GET,
            &path("ledgers/available"),
            AccountAdmin,
            available,
            "List the billed services",
        )
        .returns(List("LedgerService")),
        record(
            "ledgers/credit",
            "Top up",
            "For operators and parent accounts. A repeated source counts once.",
        ),
        record(
            "ledgers/debit",
            "Take credit back",
            "For operators and parent accounts. Debits at most the unreserved balance.",
        ),
        account_route(Method::GET, &path("credit"), AccountAdmin, credit, "Get the credit's pots")
            .returns(Data("Credit")),
        account_route(
            Method::DELETE,
            &path("credit/{switch}"),
            Operator,
            write_off,
            "Write off a switch that will never come back",
        )
        .describe("Needs the admin key. Another switch gets the money of its last copy.")
        .returns(Data("Credit")),
    ]
}

impl From<Refused> for Failure {
    fn from(refused: Refused) -> Self {
        let message = sentence(&refused);
        match refused {
            Refused::NoCredit => Self::new(StatusCode::PAYMENT_REQUIRED, "no_credit", message),
            Refused::UnknownSwitch(name) => Self {
                status: StatusCode::CONFLICT,
                ..missing("conflict", &format!("switch {name:?}"), None)
            },
            Refused::Conflict(_) => conflict("conflict", message),
            Refused::Unavailable(_) => try_again("credit_unavailable", message),
            Refused::Node(error) => error.into(),
        }
    }
}

async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let service = request.optional_param("service");
    let (search, until_ms) = (search_of(&request)?, until_ms(&request)?);
    let page = request.state.service::<Credit>()?.ledger(search, service, until_ms).await?;
    let (mut entries, next, unanswered) = page;
    for entry in &mut entries.value {
        entry.account = Some(LedgerAccount { id: request.account().to_owned() });
    }
    coded_page(&request, entries, next, &unanswered)
}

async fn total(request: AccountRequest) -> Result<Response, Failure> {
    let balance = request.state.service::<Credit>()?.balance(request.account()).await?.balance;
    Ok(Success::ok(&LedgerTotal { amount: balance.to_number() })?.into_response())
}

async fn available(_: AccountRequest) -> Result<Response, Failure> {
    let services = [(CALLS_SERVICE, "Calls"), (SMS_SERVICE, "Text messages")];
    let services = services.map(|(name, friendly_name)| LedgerService { name, friendly_name });
    Ok(Success::ok(&services)?.into_response())
}

async fn is_prepaid(request: &AccountRequest) -> Result<bool, Failure> {
    let database = database_of(request.account());
    let limits = request.state.documents.get(&database, Limits::ID).await?;
    Ok(limits.is_some_and(|limits| Limits(&limits.fields()).is_prepaid()))
}

async fn credit(request: AccountRequest) -> Result<Response, Failure> {
    let (state, account) = (&request.state, request.account());
    let balance = state.service::<Credit>()?.balance(account).await?;
    let credit = balance.shown(is_prepaid(&request).await?, state.rates.currency(account).await?);
    Ok(Success::ok(&credit)?.into_response())
}

async fn write_off(request: AccountRequest) -> Result<Response, Failure> {
    let switch = request.param("switch")?;
    request.state.service::<Credit>()?.write_off(request.account(), switch).await?;
    credit(request).await
}

/// `PUT` on `credit` and `debit`
async fn record(request: AccountRequest) -> Result<Response, Failure> {
    check_above(&request)?;
    let NewLedgerEntry { amount, source, description, switch, mut details } = request.data()?;
    let is_debit = request.route().ends_with("/debit");
    let amount = match &amount {
        Value::String(text) => text.parse().ok(),
        other => other.as_f64().map(Money::from_number),
    };
    let amount = amount.filter(|amount| (1..=AMOUNT_MAX).contains(&amount.0));
    let amount = amount.ok_or_else(|| invalid("amount", "must be above 0, such as 12.50"))?;
    let text = |name: &str| {
        let text = source[name].as_str().filter(|text| (1..=TEXT_MAX_BYTES).contains(&text.len()));
        let missing = || invalid(&format!("source.{name}"), "must be a text of up to 256 bytes");
        text.map(str::to_owned).ok_or_else(missing)
    };
    let source = Source { service: text("service")?, id: text("id")? };
    details.retain(|name, value| {
        ["usage", "period", "metadata"].contains(&&**name) && value.is_object()
    });
    if description.len() > TEXT_MAX_BYTES || json!(details).to_string().len() > DETAILS_MAX_BYTES {
        return Err(invalid("description", "may have 256 bytes, and the other details 1,024"));
    }
    if is_debit && switch.is_some() {
        return Err(invalid("switch", "only a payment can name a switch"));
    }
    if !is_debit && !is_prepaid(&request).await? {
        let message = "The account is not prepaid: set `prepaid` in its limits, or run \
                       `fipple credit enable`.";
        return Err(conflict("not_prepaid", message.to_owned()));
    }
    let payment = Payment { amount, is_debit, source, description, switch, at_ms: 0, details };
    let requester = request.requester()?.describe();
    let recorded =
        request.state.service::<Credit>()?.record(request.account(), payment, requester).await?;
    Ok(Success::ok(&recorded.shown())?.status(StatusCode::CREATED).into_response())
}
