//! Twilio's REST resources, so that its libraries only need another base URL.

mod call_lists;
mod calls;
pub(crate) mod errors;
mod form;
mod messages;
mod recordings;

use std::sync::Arc;

use axum::Json;
use axum::extract::{RawPathParams, Request, State};
use axum::http::{HeaderMap, Method};
use axum::response::{IntoResponse, Response};
use fipple_pbx::accounts::{Caller, Rejection, Requester, Rights, Scrutiny};
use fipple_protocol::peer::IdempotencyKey;
use fipple_services::runtime::accounts::request::basic_login;
use fipple_services::runtime::http::action::Action;
use fipple_services::runtime::http::body;
use fipple_services::runtime::http::envelope::RequestId;
use fipple_services::runtime::http::idempotency::{IDEMPOTENCY_KEY, key_in};
use fipple_services::runtime::http::outcome::{Failure, to_the_end};
use fipple_services::runtime::http::route::Content::Other;
use fipple_services::runtime::http::route::{Route, route};
use fipple_services::runtime::http::server::Peer;
use fipple_services::runtime::state::ApiState;
use fipple_twiml::{API_VERSION, sid};
use form::Form;
use serde_json::{Value, json};

use super::requests::Tenant;

/// How many pages of the log a list reads to fill its own. Libraries follow a short page's link.
const SCANS_MAX: usize = 20;

/// The longest form, in bytes: the longest TwiML, percent-encoded.
const FORM_MAX_BYTES: usize = 192 * 1024;

pub(crate) fn routes() -> Vec<Route> {
    let (get, post) = (Method::GET, Method::POST);
    let (call, recording) = ("Calls/{call_sid}", "Recordings/{recording_sid}");
    let of_call = "Calls/{call_sid}/Recordings.json";
    vec![
        twilio_route(post.clone(), "Calls.json", Action::PlaceCall, calls::create, "Place a call"),
        twilio_route(get.clone(), "Calls.json", Action::ReadCalls, call_lists::list, "List calls"),
        twilio_route(get.clone(), call, Action::ReadCalls, calls::fetch, "Get a call"),
        twilio_route(
            post.clone(),
            call,
            Action::ControlCall,
            calls::update,
            "Redirect or end a call",
        ),
        twilio_route(
            get.clone(),
            of_call,
            Action::FetchRecording,
            recordings::list,
            "List a call's recordings",
        ),
        twilio_route(
            get.clone(),
            "Recordings.json",
            Action::FetchRecording,
            recordings::list,
            "List recordings",
        ),
        twilio_route(
            get.clone(),
            recording,
            Action::FetchRecording,
            recordings::fetch,
            "Get a recording or its audio",
        ),
        twilio_route(
            Method::DELETE,
            recording,
            Action::Administer,
            recordings::delete,
            "Delete a recording",
        ),
        twilio_route(
            get.clone(),
            "Transcriptions/{transcription_sid}",
            Action::FetchRecording,
            recordings::transcript,
            "Get a recording's transcript",
        ),
        twilio_route(post, "Messages.json", Action::Administer, messages::create, "Send a text"),
        twilio_route(
            get.clone(),
            "Messages.json",
            Action::Administer,
            messages::list,
            "List texts",
        ),
        twilio_route(
            get,
            "Messages/{message_sid}",
            Action::Administer,
            messages::fetch,
            "Get a text",
        ),
    ]
}

/// A request whose key may use the account.
struct Asked {
    state: Arc<ApiState>,
    requester: Requester,
    account: String,
    /// The last part of the path that names something, and what follows its dot.
    sid: String,
    extension: String,
    /// The query and the body.
    form: Form,
    headers: HeaderMap,
}

fn twilio_route<F>(
    method: Method,
    path: &str,
    action: Action,
    handler: fn(Asked) -> F,
    summary: &str,
) -> Route
where
    F: Future<Output = Result<Response, Failure>> + Send + 'static,
{
    let respond = move |State(state): State<Arc<ApiState>>,
                        names: RawPathParams,
                        request: Request| async move {
        let answer =
            async { to_the_end(handler(read(state, action, &names, request).await?)).await };
        answer.await.unwrap_or_else(errors::response)
    };
    let path = format!("/{API_VERSION}/Accounts/{{account_sid}}/{path}");
    route(method, &path, respond, format!("{summary} (Twilio-compatible)"))
        .describe(
            "Takes a form, and Basic authentication with the account's SID and one of its API \
             keys. A SID in the path ends with `.json`. See docs/developer/twilio.md.",
        )
        .open()
        .does(action)
        .returns(Other)
        .errors(&[400, 401, 404, 503])
}

async fn read(
    state: Arc<ApiState>,
    action: Action,
    names: &RawPathParams,
    request: Request,
) -> Result<Asked, Failure> {
    let param = |wanted| names.iter().find(|(name, _)| *name == wanted).map(|(_, value)| value);
    let account = param("account_sid").and_then(sid::account_of).unwrap_or_default().to_owned();
    let file = names.iter().find(|(name, _)| *name != "account_sid").unwrap_or_default().1;
    let (sid, extension) = file.rsplit_once('.').unwrap_or((file, ""));
    let (headers, extensions) = (request.headers().clone(), request.extensions());
    let address =
        extensions.get::<Peer>().map(|it| it.address.ip().to_string()).unwrap_or_default();
    let request_id = extensions.get::<RequestId>().map(|id| id.0.clone()).unwrap_or_default();
    let caller = action.admit(log_in(&state, &headers, &address).await?)?;
    match state.accounts.rights(&caller, &account).await.map_err(Failure::from) {
        Ok(Rights::All) => {}
        Err(failure) if failure.status.is_server_error() => return Err(failure),
        _ => return Err(Rejection::NotAuthenticated.into()),
    }
    let query = request.uri().query().unwrap_or_default().to_owned();
    let form = Form::read([query.as_bytes(), &body::read_up_to(FORM_MAX_BYTES, request).await?]);
    let scrutiny = Scrutiny::new(false, false);
    let requester = Requester { caller, operator: None, request_id, address, scrutiny };
    let (sid, extension) = (sid.to_owned(), extension.to_owned());
    Ok(Asked { state, requester, account, sid, extension, form, headers })
}

async fn log_in(state: &ApiState, headers: &HeaderMap, address: &str) -> Result<Caller, Failure> {
    let (_, key) = basic_login(headers).ok_or(Rejection::NotAuthenticated)?;
    let login = state.accounts.log_in_by_key(&key, address).await?;
    // This counts the request against the account's rate limit.
    Ok(state.accounts.authenticate(&login.token).await?)
}

/// Whether a path that has no route is one of Twilio's.
pub(crate) fn has_path(path: &str) -> bool {
    path.starts_with(&format!("/{API_VERSION}/"))
}

impl Asked {
    async fn tenant(&self) -> Result<Tenant, Failure> {
        Tenant::of(&self.state, (&self.requester.caller, &self.account), None).await
    }

    fn key(&self) -> Result<Option<IdempotencyKey>, Failure> {
        let mut headers = self.headers.clone();
        let twilio = headers.remove("i-twilio-idempotency-token");
        headers.extend(twilio.map(|key| (IDEMPOTENCY_KEY.parse().ok(), key)));
        key_in(&headers)
    }

    fn path(&self, rest: &str) -> String {
        format!("/{API_VERSION}/Accounts/{}/{rest}", sid::of_account(&self.account))
    }

    /// A page of a list. `next` is where the next one starts.
    fn page(
        &self,
        (name, path): (&str, &str),
        entries: Vec<Value>,
        next: Option<String>,
    ) -> Response {
        let uri =
            |token: Option<&str>| format!("{}?{}", self.path(path), self.form.for_page(token));
        Json(json!({
            "page_size": self.form.page_size().unwrap_or_default(),
            name: entries,
            "uri": uri(self.form.peek("PageToken")),
            "first_page_uri": uri(None),
            "next_page_uri": next.map(|token| uri(Some(&token))),
            "previous_page_uri": null,
        }))
        .into_response()
    }
}
