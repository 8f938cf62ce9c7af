//! Talks to the servers of applications: asks them for steps, and delivers their callbacks.

mod base_url;
mod members;
mod outgoing;
mod response;
mod texts;
mod transcripts;

use std::time::Duration;

use async_trait::async_trait;
pub use base_url::{ApiAddress, BaseUrl};
use fipple_base::external::Problem;
use fipple_base::message;
use fipple_base::message::Message;
use fipple_callflow::application::{Occasion, Report, Request};
use fipple_model::Step;
use fipple_pbx::routing::pivot::{PivotClient, Reply};
use hyper::StatusCode;
use hyper::header::{CONTENT_TYPE, LOCATION, SET_COOKIE};
pub use members::older_member;
pub use response::hand_down;
use tokio::time::{sleep, timeout};
use url::Url;

use crate::runtime::web_client::{ServerResponse, WebClient};
use crate::sms::Sms;
use crate::speech::Synthesizer;

/// The longest response, in bytes, as at Twilio.
const RESPONSE_MAX_BYTES: usize = 64 * 1024;

/// How many redirects a TwiML request follows: enough for HTTPS and a trailing slash.
const REDIRECTS_MAX: usize = 3;

/// The pause before each attempt at a callback. Later ones of the account wait meanwhile, so a
/// server gets only the time for a restart.
const CALLBACK_PAUSES: [Duration; 3] =
    [Duration::ZERO, Duration::from_secs(2), Duration::from_secs(8)];

const CALLBACK_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct Applications {
    pub(super) web: WebClient,
    pub(super) base_url: BaseUrl,
    pub(super) sms: Sms,
    pub(super) speech: Synthesizer,
}

/// A successful response, with the URL that it came from and the call's cookies after it.
struct Fetched {
    status: StatusCode,
    body: Option<hyper::body::Bytes>,
    request: Request,
    has_lost_cookie: bool,
    is_audio: bool,
}

impl Fetched {
    fn body(&self) -> Result<&[u8], Message> {
        let why =
            || message!("the response is truncated, or exceeds {0} bytes", RESPONSE_MAX_BYTES);
        self.body.as_deref().ok_or_else(why)
    }
}

impl Applications {
    /// Sends a callback. The queue gets only final outcomes, so a dead URL pauses no other.
    pub(crate) async fn call_back(
        &self,
        account: &str,
        id: &str,
        request: &Request,
    ) -> Result<(), Problem> {
        match Report(&request.fields).event().and_then(Occasion::of) {
            Some(Occasion::Message) => Box::pin(self.pass_on_text(account, id, request)).await,
            Some(Occasion::Transcription) => Box::pin(self.transcribe(account, id, request)).await,
            _ => self.insist(account, id, request).await.map(drop),
        }
    }

    async fn insist(&self, account: &str, id: &str, request: &Request) -> Result<Fetched, Problem> {
        let mut problem = Problem::TimedOut;
        for pause in CALLBACK_PAUSES {
            sleep(pause).await;
            problem = match timeout(CALLBACK_TIMEOUT, self.fetch(account, id, request)).await {
                Ok(Ok(fetched)) => return Ok(fetched),
                Ok(Err(problem)) => problem,
                Err(_) => Problem::TimedOut,
            };
            let is_refused = |status: StatusCode| status.is_client_error() && status != 429;
            if matches!(problem, Problem::Final(_))
                || matches!(problem, Problem::Answered(status, _) if is_refused(status))
            {
                break;
            }
        }
        let url = fipple_base::address::without_credentials(&request.uri);
        Err(Problem::Final(message!("the callback to {0} has failed: {1}", url, problem.message())))
    }

    async fn fetch(&self, account: &str, id: &str, request: &Request) -> Result<Fetched, Problem> {
        let outbox = self.web.outbox();
        let key = match request.api_key_id.as_str() {
            "" => None,
            id => Some(outbox.api_key(account, id).await?),
        };
        let (mut request, mut has_lost_cookie) = (request.clone(), false);
        let mut redirects = 0;
        loop {
            let (target, sent) =
                outgoing::build(&request, id, key.as_deref(), &self.base_url.now())?;
            let server = (Some(account.to_owned()), target);
            let ServerResponse { status, headers, body } =
                self.web.exchange(server, sent, RESPONSE_MAX_BYTES).await?;
            let url = Url::parse(&request.uri).ok().filter(|_| request.is_twiml);
            if let Some(host) = url.as_ref().and_then(Url::host_str) {
                let now_ms = outbox.host.clock.unix_ms();
                for cookie in headers.get_all(SET_COOKIE).iter().filter_map(|it| it.to_str().ok()) {
                    has_lost_cookie |=
                        !fipple_twiml::cookies::set(&mut request.cookies, host, cookie, now_ms);
                }
            }
            let location = headers.get(LOCATION).and_then(|location| location.to_str().ok());
            match url.zip(location).and_then(|(url, location)| url.join(location).ok()) {
                _ if status.is_success() => {
                    let kind = headers.get(CONTENT_TYPE);
                    let is_audio = kind.is_some_and(|kind| kind.as_bytes().starts_with(b"audio/"));
                    return Ok(Fetched { status, body, request, has_lost_cookie, is_audio });
                }
                Some(next) if status.is_redirection() && redirects < REDIRECTS_MAX => {
                    (request.uri, redirects) = (next.into(), redirects + 1);
                    // As in a browser.
                    if !matches!(status.as_u16(), 307 | 308) {
                        "get".clone_into(&mut request.http_verb);
                    }
                }
                _ => return Err(Problem::Answered(status, None)),
            }
        }
    }
}

#[async_trait]
impl PivotClient for Applications {
    async fn ask(&self, account: &str, id: &str, request: &Request) -> Result<Reply, Message> {
        let limit = Duration::from_millis(request.timeout_ms);
        let fetched = timeout(limit, self.fetch(account, id, request)).await;
        let fetched = fetched.unwrap_or(Err(Problem::TimedOut)).map_err(|it| it.message())?;
        let Fetched { status, ref request, has_lost_cookie, is_audio, .. } = fetched;
        if is_audio && request.is_twiml {
            let step = response::context(account, request, None).play(&request.uri);
            return Ok(Reply { status: status.as_u16(), bytes: 0, step, warnings: Vec::new() });
        }
        let body = fetched.body()?;
        let (step, mut warnings) = response::read(body, account, request)?;
        if let Some(why) = older_member(&self.web.outbox().cluster, Step(&step), 0) {
            return Err(why);
        }
        let most = fipple_twiml::cookies::JAR_MAX_BYTES;
        let lost = || ("Set-Cookie".into(), message!("a call keeps {0} bytes of cookies", most));
        warnings.extend(has_lost_cookie.then(lost));
        Ok(Reply { status: status.as_u16(), bytes: body.len(), step, warnings })
    }
}
