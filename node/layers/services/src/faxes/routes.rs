//! `/v2/accounts/{account_id}/faxes`: faxes in Kazoo's folders.

use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_callflow::number::{account_country, normalized};
use fipple_crdt::{Edit, Write};
use fipple_model::{Account, Document, Fax, FaxStatus, Fields};
use fipple_pbx::accounts::{Problems, Rejection};
use fipple_rest::account as rest;
use fipple_store::documents::{TYPE_INDEX, database_of};
use fipple_store::journal::Key;

use super::{FAX, Faxes, Order, Rejected};
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::lists::Paging;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::paging::{invalid, log_page, log_search, number};
use crate::runtime::http::refusal::{conflict, sentence, try_again};
use crate::runtime::http::route::Access::AccountAdmin;
use crate::runtime::http::route::Content::{Data, List, Other};
use crate::runtime::http::route::{Route, account_route};

/// The largest PDF, in bytes: a hundred scanned pages.
const PDF_MAX_BYTES: usize = 32 * 1024 * 1024;

/// How often a fax is tried again unless the client says, and at most.
const USUAL_RETRIES: u64 = 2;
const RETRIES_MAX: u64 = 5;

/// What has arrived, what has been sent or has failed, and what is still to be sent.
const FOLDERS: [&str; 3] = ["inbox", "outbox", "outgoing"];

pub(super) fn routes() -> Vec<Route> {
    let path = |rest: &str| format!("/v2/accounts/{{account_id}}/faxes/{rest}");
    let of_folder = |folder: &'static str| {
        let (one, get) = (path(&format!("{folder}/{{id}}")), Method::GET);
        [
            account_route(
                get.clone(),
                &path(folder),
                AccountAdmin,
                move |request| list(request, folder),
                format!("List the faxes in {folder}"),
            )
            .paged_by(Paging::StartKey)
            .returns(List("Fax")),
            account_route(get.clone(), &one, AccountAdmin, read, "Get a fax").returns(Data("Fax")),
            account_route(
                get,
                &format!("{one}/attachment"),
                AccountAdmin,
                download,
                "Download a fax as a PDF",
            )
            .returns(Other),
            account_route(Method::DELETE, &one, AccountAdmin, delete, "Delete a fax")
                .returns(Data("Fax")),
        ]
    };
    let send = account_route(Method::POST, &path("raw"), AccountAdmin, send, "Send a PDF as a fax")
        .describe("The body is the file. The fax is in `outgoing` until it is sent or has failed.")
        .parameters(&["FaxTo", "FaxFrom", "FaxFromName", "FaxRetries"])
        .creates("Fax");
    FOLDERS.into_iter().flat_map(of_folder).chain([send]).collect()
}

fn database(request: &AccountRequest) -> String {
    database_of(request.account())
}

fn shown(id: &str, fax: &Fields) -> rest::Fax {
    let stored = |name: &str| fax.get(name).cloned().unwrap_or_default();
    rest::Fax {
        id: id.to_owned(),
        folder: Fax(fax).folder(),
        created: Fax(fax).timestamp(),
        status: stored("status"),
        error: stored("error"),
        pages: stored("pages"),
        attempts: stored("attempts"),
        retries: stored("retries"),
        owner_id: stored("owner_id"),
        from_number: stored("from_number"),
        from_name: stored("from_name"),
        to_number: stored("to_number"),
        email_problem: stored("email_problem"),
    }
}

async fn list(request: AccountRequest, folder: &str) -> Result<Response, Failure> {
    let wanted = log_search(&request)?;
    let all = request.state.documents.find_all(&database(&request), TYPE_INDEX, FAX).await?;
    let faxes = all.iter().filter_map(|entry| {
        let fax = entry.fields();
        let at_s = Fax(&fax).timestamp();
        let key = Key { at_ms: at_s, id: entry.document.clone() };
        let is_wanted = key < wanted.before && Fax(&fax).folder() == folder;
        is_wanted.then(|| (key, shown(&entry.document, &fax)))
    });
    let mut faxes: Vec<_> = faxes.collect();
    faxes.sort_by(|one, other| other.0.cmp(&one.0));
    let rest = faxes.split_off(faxes.len().min(wanted.limit.max(1) as usize));
    let next = faxes.last().filter(|_| !rest.is_empty()).map(|(key, _)| key.clone());
    log_page(&request, &faxes.into_iter().map(|(_, fax)| fax).collect::<Vec<_>>(), next, &[])
}

/// A fax, in whichever folder it is by now.
async fn fax(request: &AccountRequest, id: &str) -> Result<Fields, Failure> {
    let found = request.state.documents.get(&database(request), id).await?;
    let fax = found.map(|entry| entry.fields()).filter(|fax| Document(fax).kind() == FAX);
    Ok(fax.ok_or_else(|| Rejection::Unknown(format!("fax {id:?}")))?)
}

async fn read(request: AccountRequest) -> Result<Response, Failure> {
    let id = request.param("id")?;
    Ok(Success::ok(&shown(id, &fax(&request, id).await?))?.into_response())
}

async fn download(request: AccountRequest) -> Result<Response, Failure> {
    let fax = fax(&request, request.param("id")?).await?;
    let missing = "No running node has this fax yet: try again.";
    let pdf = request.state.service::<Faxes>()?.pdf(request.account(), &fax).await?;
    let pdf = pdf.ok_or_else(|| try_again("fax_unavailable", missing.to_owned()))?;
    let headers = [
        (CONTENT_TYPE, "application/pdf"),
        (CONTENT_DISPOSITION, "attachment; filename=\"fax.pdf\""),
    ];
    Ok((headers, pdf).into_response())
}

async fn delete(request: AccountRequest) -> Result<Response, Failure> {
    let id = request.param("id")?;
    let fax = fax(&request, id).await?;
    if Fax(&fax).status() == Some(FaxStatus::Processing) {
        let message = "The fax is being sent: delete it when this attempt is over.";
        return Err(conflict("fax_in_progress", message.to_owned()));
    }
    let (write, requester) =
        (Write::new(database(&request), id, Edit::Delete), request.requester()?);
    request.state.documents.write(Write { requester: Some(requester.describe()), ..write }).await?;
    Ok(Success::ok(&shown(id, &fax))?.into_response())
}

async fn send(request: AccountRequest) -> Result<Response, Failure> {
    let (state, account) = (&request.state, request.account());
    let own = state.documents.get(&database(&request), account).await?;
    let own = own.map(|entry| entry.fields()).unwrap_or_default();
    let own = Account::new(account, &own);
    let phone_number = |name: &str, usual: &str| {
        // A + that is not escaped arrives as a space.
        let given = request
            .parameter(name)
            .map(|it| it.strip_prefix(' ').map_or(it.into(), |it| format!("+{it}")));
        let given = given.filter(|it| !it.is_empty());
        let number = normalized(given.as_deref().unwrap_or(usual), &account_country(own.fields));
        let digits = number.strip_prefix('+').filter(|digits| (7..=15).contains(&digits.len()));
        let is_public =
            digits.is_some_and(|digits| digits.bytes().all(|byte| byte.is_ascii_digit()));
        is_public.then_some(number).ok_or_else(|| invalid(name, "must be a public phone number"))
    };
    let retries = number(&request, "retries")?.unwrap_or(USUAL_RETRIES);
    if retries > RETRIES_MAX {
        return Err(invalid("retries", "must be 0 to 5"));
    }
    let order = Order {
        to_number: phone_number("to_number", "")?,
        from_number: phone_number("from_number", own.settings().caller_id("external").number)?,
        from_name: request.parameter("from_name").unwrap_or(own.name()).to_owned(),
        retries,
        requester: request.requester()?.describe(),
    };
    let (pdf, id) = (request.upload(PDF_MAX_BYTES).await?, state.accounts.new_id()?);
    let id =
        state.service::<Faxes>()?.accept((account, &id), order, pdf).await.map_err(
            |it| match it {
                Rejected::Invalid(name, why) => {
                    Rejection::Invalid(Problems::coded(name, "invalid", why)).into()
                }
                Rejected::Full(why) => conflict("quota_exceeded", sentence(&why)),
                Rejected::Node(error) => Failure::from(error),
            },
        )?;
    Ok(Success::ok(&shown(&id, &fax(&request, &id).await?))?
        .status(StatusCode::CREATED)
        .into_response())
}
