//! Pictures and pages that belong to documents: photos of users, and the logo, icon and welcome
//! page of the branding.

use axum::http::Method;
use axum::http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS,
};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_base::message;
use fipple_pbx::accounts::types::WHITELABEL;
use fipple_pbx::accounts::{Attachment, Place, Problems, Rejection};
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{AccountAdmin, AccountUser, Open};
use fipple_services::runtime::http::route::Content::{Data, Other};
use fipple_services::runtime::http::route::{Route, account_route};
use serde_json::json;

use super::below;

/// The largest file, in bytes. Every node that keeps the account stores it.
const FILE_MAX_BYTES: usize = 128 * 1024;

/// What browsers can show. Pages run without scripts, and are sent with a policy that blocks them.
const CONTENT_TYPES: [&str; 7] = [
    "image/gif",
    "image/jpeg",
    "image/png",
    "image/svg+xml",
    "image/webp",
    "image/x-icon",
    "text/html",
];

const GET: Method = Method::GET;
const POST: Method = Method::POST;

pub(super) fn routes() -> Vec<Route> {
    let photo_route = |method: Method, summary: &str| {
        account_route(method, &below("users/{id}/photo"), AccountUser, photo, summary)
    };
    let mut routes = vec![
        photo_route(GET, "Get the photo of a user").returns(Other),
        photo_route(POST, "Upload the photo of a user").returns(Data("Empty")),
        photo_route(Method::DELETE, "Delete the photo of a user").returns(Data("Empty")),
    ];
    for (name, what) in
        [("logo", "the logo"), ("icon", "the icon"), ("welcome", "the welcome page")]
    {
        let own = move |request| branding(request, name);
        for path in [format!("whitelabel/{name}"), format!("whitelabel/{{domain}}/{name}")] {
            let (get, upload) = (format!("Get {what}"), format!("Upload {what}"));
            routes.push(account_route(GET, &below(&path), AccountUser, own, get).returns(Other));
            let upload = account_route(POST, &below(&path), AccountAdmin, own, upload);
            routes.push(upload.returns(Data("Empty")));
        }
        let public = format!("/v2/whitelabel/{{domain}}/{name}");
        let summary = format!("Get {what} for the web interface with this domain");
        let handler = move |request| public_branding(request, name);
        routes.push(account_route(GET, &public, Open, handler, summary).returns(Other));
    }
    routes
}

/// `GET`, `POST` and `DELETE` on a user's photo.
async fn photo(request: AccountRequest) -> Result<Response, Failure> {
    let place = request.place(kind("users")?);
    request.state.accounts.read(request.rights()?, place).await?;
    respond(&request, place, "photo").await
}

/// `GET` and `POST` on the files of the account's branding.
async fn branding(request: AccountRequest, name: &str) -> Result<Response, Failure> {
    let place = Place { account: request.account(), kind: kind(WHITELABEL)?, id: WHITELABEL };
    respond(&request, place, name).await
}

/// `GET` on the files of the branding with a domain, which everybody sees before the login.
async fn public_branding(request: AccountRequest, name: &str) -> Result<Response, Failure> {
    let account = request.state.accounts.account_of_domain(request.param("domain")?).await?;
    let place = Place { account: &account, kind: kind(WHITELABEL)?, id: WHITELABEL };
    Ok(sent(request.state.accounts.attachment(place, name).await?))
}

async fn respond(
    request: &AccountRequest,
    place: Place<'_>,
    name: &str,
) -> Result<Response, Failure> {
    let (accounts, method) = (&request.state.accounts, &request.method);
    if *method == GET {
        return Ok(sent(accounts.attachment(place, name).await?));
    }
    let file = if *method == POST { Some(uploaded(request).await?) } else { None };
    let requester = request.requester()?;
    file.iter().try_for_each(|file| accounts.count_file(&requester, file))?;
    accounts.attach(&requester, place, name, file).await?;
    Ok(Success::ok(&json!({}))?.into_response())
}

fn sent(Attachment { content_type, data }: Attachment) -> Response {
    let headers = [
        (CONTENT_TYPE, content_type),
        // Nobody can attack other users with a page or picture.
        (CONTENT_SECURITY_POLICY, "sandbox; default-src 'none'; img-src data:".to_owned()),
        (X_CONTENT_TYPE_OPTIONS, "nosniff".to_owned()),
        (CACHE_CONTROL, "max-age=60".to_owned()),
    ];
    (headers, STANDARD.decode(data).unwrap_or_default()).into_response()
}

/// The file in the body, as it is or as Monster UI sends it: `data:image/png;base64,...`.
async fn uploaded(request: &AccountRequest) -> Result<Attachment, Failure> {
    // Base64 takes a third more.
    let body = request.upload_as_sent(FILE_MAX_BYTES * 4 / 3 + 100).await?;
    let content_type = request.headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let content_type = content_type.unwrap_or_default().split(';').next().unwrap_or_default();
    let file = if content_type == "application/x-base64" {
        let text = String::from_utf8(body).unwrap_or_default();
        let written = text.strip_prefix("data:").and_then(|text| text.split_once(";base64,"));
        let (content_type, data) = written.unwrap_or(("image/png", &text));
        let data = data.trim().to_owned();
        let is_valid = STANDARD.decode(&data).is_ok_and(|file| file.len() <= FILE_MAX_BYTES);
        is_valid.then(|| Attachment { content_type: content_type.to_owned(), data })
    } else {
        let is_valid = body.len() <= FILE_MAX_BYTES;
        let content_type = content_type.to_owned();
        is_valid.then(|| Attachment { content_type, data: STANDARD.encode(body) })
    };
    let is_known = |file: &Attachment| CONTENT_TYPES.contains(&file.content_type.as_str());
    file.filter(is_known).ok_or_else(|| {
        let why = message!(
            "must be a picture or an HTML page of up to {0} KB, with its Content-Type",
            FILE_MAX_BYTES / 1_024
        );
        Rejection::Invalid(Problems::coded("body", "type", why)).into()
    })
}
