//! A request to an account route: what the client sent, and who the client is.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{Query as Pairs, RawPathParams, Request};
use axum::http::header::{CONTENT_TYPE, ETAG};
use axum::http::{Extensions, HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_base::fair_share::Who;
use fipple_cluster::net::Locked;
use fipple_crdt::Revision;
use fipple_pbx::accounts::types::{Naming, Type};
use fipple_pbx::accounts::{
    Caller, Page, Place, Query, Rejection, Requester, Rights, Scrutiny, Shown, operator_in,
};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use crate::runtime::http::action::Action;
use crate::runtime::http::admin_key::TOKEN_HEADER;
use crate::runtime::http::body::{self, API_BODY_MAX_BYTES};
use crate::runtime::http::capacity::API_TURN_TIMEOUT;
use crate::runtime::http::cookie::Browser;
use crate::runtime::http::envelope::RequestId;
use crate::runtime::http::headers::{credentials, expected, has_cached};
use crate::runtime::http::lists::value_of;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::route::parameter_in;
use crate::runtime::http::server::Peer;
use crate::runtime::http::slot::{Slot, wait};
use crate::runtime::http::{csv, paging, scrutiny};
use crate::runtime::state::ApiState;

/// The routes that anyone can use, because they check a password or a key.
const LOGINS: [&str; 3] = ["user_auth", "api_auth", "session"];

/// The most JSON objects in a request. Even a short one takes hundreds of bytes of memory.
const OBJECTS_MAX: usize = 32_768;

/// The longest body of a login, in bytes. Names and digests take a few hundred.
const LOGIN_MAX_BYTES: usize = 4 * 1024;

/// How the paths end that take a file instead of JSON.
const FILES: [&str; 5] = ["raw", "photo", "logo", "icon", "welcome"];

/// How long an upload may take: 32 MB over a link of 2 Mbit/s.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(150);

/// A request to an account route.
pub struct AccountRequest {
    pub state: Arc<ApiState>,
    pub method: Method,
    /// The parts of the path after `/v2`. Handlers read them by name: see [`Self::param`].
    path: Vec<String>,
    /// The path as its route declares it, with names in braces.
    route: Arc<str>,
    /// Whether the client asks for CSV.
    wants_csv: bool,
    /// What a handler keeps, by type, for the next pages of a CSV file.
    pub kept: Arc<Mutex<Extensions>>,
    /// The query parameters.
    pairs: Vec<(String, String)>,
    pub scrutiny: Scrutiny,
    pub headers: HeaderMap,
    /// `data` from the body, as JSON. Only a client with an account can make the node parse it all.
    data: Option<Bytes>,
    /// A request that uploads a file. It is only read for clients that may send it.
    upload: Mutex<Option<Request>>,
    /// The token, for clients that send it in the body.
    body_token: Option<String>,
    request_id: String,
    /// The client's IP address.
    pub address: String,
    is_encrypted: bool,
    pub slot: Slot,
    /// What its route does.
    pub action: Action,
    /// Who sends the request. `None` until [`AccountRequest::authenticate`] has found out.
    caller: Option<Caller>,
    /// The caller's rights in the account. `None` until [`AccountRequest::authorize`] has run.
    rights: Option<Rights>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Body<'a> {
    #[serde(borrow)]
    data: Option<&'a RawValue>,
    /// The method, for clients that can only send GET and POST.
    verb: Option<String>,
    auth_token: Option<String>,
    strict: Option<IgnoredAny>,
    dry_run: Option<IgnoredAny>,
}

impl AccountRequest {
    /// Reads the whole request. Nothing is authenticated yet.
    pub async fn read(
        state: Arc<ApiState>,
        parameters: &RawPathParams,
        request: Request,
    ) -> Result<Self, Failure> {
        let first = request.uri().path().split('/').nth(2).unwrap_or_default().to_owned();
        let rest = parameters
            .iter()
            .flat_map(|(_, value)| value.split('/'))
            .filter(|part| !part.is_empty());
        let path = std::iter::once(first.clone()).chain(rest.map(str::to_owned)).collect();
        let pairs = Pairs::<Vec<(String, String)>>::try_from_uri(request.uri());
        let Pairs(pairs) = pairs.map_err(|error| malformed(&error.body_text()))?;
        let (headers, mut method) = (request.headers().clone(), request.method().clone());
        let extensions = request.extensions();
        let request_id = extensions.get::<RequestId>().map(|id| id.0.clone()).unwrap_or_default();
        let (peer, slot) = (extensions.get::<Peer>(), extensions.get::<Slot>().cloned());
        let slot = slot.ok_or_else(|| malformed("it did not come over a connection"))?;
        let address = peer.map(|peer| peer.address.ip().to_string()).unwrap_or_default();
        let is_encrypted = peer.is_some_and(|peer| peer.is_encrypted);
        let max_bytes =
            if LOGINS.contains(&&*first) { LOGIN_MAX_BYTES } else { API_BODY_MAX_BYTES };
        let last = request.uri().path().rsplit('/').next().unwrap_or_default();
        let content_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let is_csv = content_type.is_some_and(|content_type| content_type.starts_with("text/csv"));
        let is_upload = is_csv || (method == Method::POST && FILES.contains(&last));
        let (upload, bytes) = if is_upload {
            (Some(request), Bytes::new())
        } else {
            let bytes = body::read_up_to(max_bytes, request).await?;
            (None, Bytes::from(body::text(&bytes)?))
        };
        let body: Body<'_> = if bytes.is_empty() {
            Body::default()
        } else {
            serde_json::from_slice(&bytes).map_err(|error| malformed(&error.to_string()))?
        };
        if body.strict.or(body.dry_run).is_some() {
            return Err(malformed("strict and dry_run belong in the query"));
        }
        if method == Method::POST {
            let in_query = pairs.iter().find(|(name, _)| name == "verb").map(|(_, verb)| verb);
            if let Some(verb) = in_query.or(body.verb.as_ref()) {
                method = Method::from_bytes(verb.to_ascii_uppercase().as_bytes())
                    .map_err(|_| malformed("verb must be an HTTP method"))?;
            }
        } else if method == Method::HEAD {
            method = Method::GET;
        }
        Ok(Self {
            state,
            method,
            path,
            route: Arc::default(),
            wants_csv: csv::is_wanted(&pairs, &headers),
            kept: Arc::default(),
            scrutiny: scrutiny::wanted(&pairs)?,
            pairs,
            headers,
            data: body.data.map(|data| bytes.slice_ref(data.get().as_bytes())),
            upload: Mutex::new(upload),
            body_token: body.auth_token,
            request_id,
            address,
            is_encrypted,
            slot,
            action: Action::Administer,
            caller: None,
            rights: None,
        })
    }

    /// Whether the request's path is one of those that a route declares.
    pub fn fits(&self, route: &str) -> bool {
        matches(route, &self.path)
    }

    /// The path after `/v2/`, for an error message.
    pub fn path_text(&self) -> String {
        self.path.join("/")
    }

    /// Notes the route that the request is for.
    pub fn enter(&mut self, route: Arc<str>, action: Action) {
        self.route = route;
        self.action = action;
    }

    /// The same request with other query parameters, for a page of a list.
    pub fn with_query(&self, pairs: Vec<(String, String)>) -> Self {
        Self {
            state: self.state.clone(),
            method: self.method.clone(),
            path: self.path.clone(),
            route: self.route.clone(),
            wants_csv: self.wants_csv,
            kept: self.kept.clone(),
            pairs,
            scrutiny: self.scrutiny.clone(),
            headers: self.headers.clone(),
            data: self.data.clone(),
            upload: Mutex::default(),
            body_token: self.body_token.clone(),
            request_id: self.request_id.clone(),
            address: self.address.clone(),
            is_encrypted: self.is_encrypted,
            slot: self.slot.clone(),
            action: self.action,
            caller: self.caller.clone(),
            rights: self.rights.clone(),
        }
    }

    /// Finds out who sends the request. From then on it counts for the caller's account.
    pub async fn authenticate(&mut self) -> Result<(), Failure> {
        let accounts = &self.state.accounts;
        let caller = match (basic_login(&self.headers), self.credential()) {
            (Some((account, credentials)), _) => {
                accounts.authenticate_basic(&account, &credentials, &self.address).await?
            }
            (None, None) => return Err(Rejection::NotAuthenticated.into()),
            (None, Some(key)) if self.state.admin_key.matches(key.as_bytes()) => Caller::Operator,
            (None, Some(token)) => accounts.authenticate(token).await?,
        };
        self.caller = Some(self.action.admit(caller)?);
        if !self.slot.pass_to(self.who()) {
            self.slot.hold(wait(&self.state.places.requests, self.who(), API_TURN_TIMEOUT).await?);
        }
        Ok(())
    }

    /// Whose share of the node the request uses. What visitors of a web site ask for counts for the
    /// account in the path.
    pub fn who(&self) -> Who {
        self.caller.as_ref().map_or_else(|| Who::Account(self.account().to_owned()), Caller::who)
    }

    /// Finds out which rights the caller has in the account. These roles have all, for this
    /// request.
    pub async fn authorize(&mut self, roles: &[fipple_model::Role]) -> Result<(), Failure> {
        let accounts = &self.state.accounts;
        let rights = accounts.rights(self.caller()?, self.account()).await?;
        let has_role = matches!(
            self.caller()?,
            Caller::Member(session) if session.role.is_some_and(|role| roles.contains(&role))
        );
        self.rights = Some(if has_role { Rights::All } else { rights });
        if let [_, account, collection, number, ..] = &mut self.path[..]
            && collection == "phone_numbers"
        {
            if self.method == Method::PUT {
                self.scrutiny.judge_number("id", number)?;
            }
            *number = accounts.number_meant(account, number).await?;
        }
        Ok(())
    }

    /// The session token or admin key that the client sent.
    pub fn token(&self) -> Option<&str> {
        let text = |name: &'static str| self.headers.get(name)?.to_str().ok();
        let bearer = || credentials(&self.headers, "Bearer");
        // A browser can put it only into the URL of a sound.
        let in_query = || self.parameter("auth_token");
        text(TOKEN_HEADER).or_else(bearer).or(self.body_token.as_deref()).or_else(in_query)
    }

    /// The same, or else the token in the console's cookie, which no response may repeat.
    pub(crate) fn credential(&self) -> Option<&str> {
        self.token().or_else(|| self.browser().token())
    }

    pub fn browser(&self) -> Browser<'_> {
        Browser { headers: &self.headers, is_encrypted: self.is_encrypted }
    }

    /// Who sends the request.
    pub fn caller(&self) -> Result<&Caller, Failure> {
        Ok(self.caller.as_ref().ok_or(Rejection::NotAuthenticated)?)
    }

    /// The caller's rights in the account.
    pub fn rights(&self) -> Result<&Rights, Failure> {
        Ok(self.rights.as_ref().ok_or(Rejection::Forbidden)?)
    }

    /// What the audit log says about the request.
    pub fn requester(&self) -> Result<Requester, Failure> {
        Ok(Requester {
            caller: self.caller()?.clone(),
            operator: self.credential().and_then(operator_in),
            request_id: self.request_id.clone(),
            address: self.address.clone(),
            scrutiny: self.scrutiny.clone(),
        })
    }

    /// The path as the route declares it, such as `/v2/accounts/{account_id}/users/{id}`.
    pub fn route(&self) -> &str {
        &self.route
    }

    /// The part of the path that the route declares as `{name}`.
    pub fn param(&self, name: &str) -> Result<&str, Failure> {
        self.optional_param(name).ok_or_else(|| {
            let message = format!("The route {} has no parameter {name}.", self.route());
            Failure::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", message)
        })
    }

    /// The same for a handler that also serves routes without it.
    pub fn optional_param(&self, name: &str) -> Option<&str> {
        let mut parts = self.route.split('/').skip(2).zip(&self.path);
        let found = parts.find(|(declared, _)| parameter_in(declared) == Some(name));
        found.map(|(_, given)| given.as_str())
    }

    /// The account's ID, from the path.
    pub fn account(&self) -> &str {
        self.path.get(1).map_or("", String::as_str)
    }

    /// The document that the path names.
    pub fn place(&self, kind: &'static Type) -> Place<'_> {
        let id = match kind.naming {
            Naming::Single(id) => id,
            _ => self.path.get(3).map_or("", String::as_str),
        };
        Place { account: self.account(), kind, id }
    }

    /// `data` from the body.
    pub fn fields(&self) -> Result<Map<String, Value>, Failure> {
        self.data()
    }

    /// `data` from the body, which may be missing.
    pub fn optional_fields(&self) -> Result<Map<String, Value>, Failure> {
        if self.data.is_none() { Ok(Map::new()) } else { self.fields() }
    }

    /// `data` from the body, as a `T`.
    pub fn data<T: DeserializeOwned>(&self) -> Result<T, Failure> {
        self.data_in("{", r#"the body must have the form {"data": {...}}"#)
    }

    /// `data` from the body, which is a list.
    pub fn list<T: DeserializeOwned>(&self) -> Result<Vec<T>, Failure> {
        self.data_in("[", r#"the body must have the form {"data": [...]}"#)
    }

    fn data_in<T: DeserializeOwned>(&self, start: &str, form: &str) -> Result<T, Failure> {
        let data = self.data.as_ref().filter(|data| data.starts_with(start.as_bytes()));
        let data = data.ok_or_else(|| malformed(form))?;
        if data.iter().filter(|byte| **byte == b'{').count() > OBJECTS_MAX {
            return Err(malformed(&format!("it has more than {OBJECTS_MAX} objects: send fewer")));
        }
        serde_json::from_slice(data).map_err(|error| malformed(&error.to_string()))
    }

    /// Whether the client sends a file instead of JSON.
    pub fn is_upload(&self) -> bool {
        self.upload.locked().is_some()
    }

    /// The file that the client sends, as it is or in base64.
    pub async fn upload(&self, max_bytes: usize) -> Result<Vec<u8>, Failure> {
        let file = self.upload_as_sent(max_bytes).await?;
        if self.headers.get(CONTENT_TYPE).is_none_or(|kind| kind != "application/x-base64") {
            return Ok(file);
        }
        // Programs for Kazoo send `data:audio/wav;base64,...`, or only the last part. PyKazoo puts
        // it in quotes.
        let file = serde_json::from_slice(&file).map_or(file, String::into_bytes);
        let text = file.rsplit(|byte| *byte == b',').next().unwrap_or_default();
        STANDARD.decode(text.trim_ascii()).map_err(|_| malformed("the body must be in base64"))
    }

    /// The body of an upload. Accounts take turns, also if the operator uploads for them.
    pub async fn upload_as_sent(&self, max_bytes: usize) -> Result<Vec<u8>, Failure> {
        let request = self.upload.locked().take();
        let request = request.ok_or_else(|| malformed("the body must be a file"))?;
        let who = match self.who() {
            Who::Operator => Who::Account(self.account().to_owned()),
            who => who,
        };
        self.slot.hold(wait(&self.state.places.uploads, who, UPLOAD_TIMEOUT).await?);
        body::read_file(UPLOAD_TIMEOUT, max_bytes, request, || self.slot.is_wanted()).await
    }

    /// The revision that the document must have, from the header `If-Match`.
    pub fn expected(&self) -> Result<Option<Revision>, Failure> {
        let wrong = || {
            malformed("If-Match must contain a revision")
                .for_commands("The request is malformed: --revision must contain a revision.")
        };
        expected(&self.headers).map(|revision| revision.ok_or_else(wrong)).transpose()
    }

    /// A query parameter.
    pub fn parameter(&self, name: &str) -> Option<&str> {
        value_of(&self.pairs, name)
    }

    /// All query parameters.
    pub fn pairs(&self) -> &[(String, String)] {
        &self.pairs
    }

    /// Whether the client asks for a spreadsheet, in a header or in the query.
    pub fn wants_csv(&self) -> bool {
        self.wants_csv
    }

    /// A query parameter that is `true` or `false`.
    pub fn is_on(&self, name: &str) -> Result<bool, Failure> {
        let wrong = || fipple_pbx::accounts::Problems::one(name, "type", "must be true or false");
        let value = self.parameter(name).unwrap_or("false").parse();
        Ok(value.map_err(|_| Rejection::Invalid(wrong()))?)
    }

    /// The query parameters that select documents of a list.
    pub fn query(&self) -> Result<Query, Failure> {
        Ok(Query::read(&self.pairs)?)
    }

    /// Responds with a document, or with 304 if the client already has this revision.
    pub fn document(&self, shown: Shown) -> Result<Response, Failure> {
        let tag = format!("\"{}\"", shown.revision);
        if self.method == Method::GET && has_cached(&self.headers, &tag) {
            return Ok((StatusCode::NOT_MODIFIED, [(ETAG, tag)]).into_response());
        }
        let data = self.caller()?.masked(shown.data);
        Ok(Success::ok(&data)?.revision(shown.revision).into_response())
    }

    /// Responds with a page of a list.
    pub fn page(&self, page: &Page) -> Result<Response, Failure> {
        self.page_with(page, page.entries.clone().into())
    }

    /// Responds with a page in another form. A CSV file has the entries.
    pub fn page_with(&self, page: &Page, data: Value) -> Result<Response, Failure> {
        let data = if self.wants_csv { page.entries.clone().into() } else { data };
        paging::document_page(self, page, &self.caller()?.masked(data))
    }
}

/// The account's ID and the credentials, for clients that send them with each request.
pub fn basic_login(headers: &HeaderMap) -> Option<(String, String)> {
    let encoded = credentials(headers, "Basic")?;
    let decoded = String::from_utf8(STANDARD.decode(encoded.trim()).ok()?).ok()?;
    let (account, credentials) = decoded.split_once(':')?;
    Some((account.to_owned(), credentials.to_owned()))
}

/// The error for a request that cannot be parsed.
pub fn malformed(why: &str) -> Failure {
    let message = format!("The request is malformed: {why}.");
    Failure::new(StatusCode::BAD_REQUEST, "parse_error", message)
}

/// Whether a path such as `["accounts", "7"]` matches one of the table, such as
/// `/v2/accounts/{account_id}`.
fn matches(of_route: &str, path: &[String]) -> bool {
    let parts = of_route.split('/').skip(2);
    parts.clone().count() == path.len()
        && parts.zip(path).all(|(part, given)| part.starts_with('{') || part == given)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_in_braces_match_anything() {
        let path = |text: &str| text.split('/').map(str::to_owned).collect::<Vec<_>>();
        let template = "/v2/accounts/{account_id}/users/{id}";
        assert!(matches(template, &path("accounts/7/users/ada")));
        for other in ["accounts/7/users", "accounts/7/devices/ada", "accounts/7/users/ada/x"] {
            assert!(!matches(template, &path(other)), "{other}");
        }
    }
}
