//! Talks to the servers of applications: asks them for steps, and delivers their callbacks.

mod outgoing;
mod response;

use std::net::SocketAddr;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::external::Problem;
use fipple_base::message;
use fipple_base::message::Message;
use fipple_callflow::application::Request;
use fipple_pbx::routing::pivot::{PivotClient, Reply};
use hyper::StatusCode;
use hyper::header::{LOCATION, SET_COOKIE};
pub use response::hand_down;
use tokio::time::{sleep, timeout};
use url::Url;

use crate::https::Https;
use crate::runtime::web_client::{ServerResponse, WebClient};

/// The longest response, in bytes, as at Twilio.
const RESPONSE_MAX_BYTES: usize = 64 * 1024;

/// How many redirects a TwiML request follows: enough for HTTPS and a trailing slash.
const REDIRECTS_MAX: usize = 3;

/// The pause before each attempt at a callback. Later ones of the account wait meanwhile, so a
/// server gets only the time for a restart.
const CALLBACK_PAUSES: [Duration; 3] =
    [Duration::ZERO, Duration::from_secs(2), Duration::from_secs(8)];

const CALLBACK_TIMEOUT: Duration = Duration::from_secs(10);

/// What tells where applications reach REST.
#[derive(Clone, Debug, Default)]
pub struct ApiAddress {
    /// What the operator has configured.
    pub url: Option<String>,
    /// The port for the cluster's HTTPS name.
    pub https_port: u16,
    /// The scheme and address at which this node listens.
    pub own: Option<(&'static str, SocketAddr)>,
}

pub(crate) struct Applications {
    web: WebClient,
    api: ApiAddress,
    https: Https,
}

/// A successful response, with the URL that it came from and the call's cookies after it.
struct Fetched {
    status: StatusCode,
    body: Option<hyper::body::Bytes>,
    request: Request,
    has_lost_cookie: bool,
}

impl Applications {
    pub(crate) fn new(web: WebClient, api: ApiAddress, https: Https) -> Self {
        Self { web, api, https }
    }

    fn api_url(&self) -> String {
        let ApiAddress { url, https_port, own } = &self.api;
        let named = || {
            let port = if *https_port == 443 { String::new() } else { format!(":{https_port}") };
            Some(format!("https://{}{port}", self.https.name()?))
        };
        let own = || {
            let ((scheme, mut address), cluster) = ((*own)?, &self.web.outbox().cluster);
            if address.ip().is_unspecified() {
                address.set_ip(cluster.address().ip());
            }
            Some(format!("{scheme}://{address}"))
        };
        url.clone().or_else(named).or_else(own).unwrap_or_default()
    }

    /// Sends a callback. The queue gets only final outcomes, so a dead URL pauses no other.
    pub(crate) async fn call_back(
        &self,
        account: &str,
        id: &str,
        request: &Request,
    ) -> Result<(), Problem> {
        let mut problem = Problem::TimedOut;
        for pause in CALLBACK_PAUSES {
            sleep(pause).await;
            problem = match timeout(CALLBACK_TIMEOUT, self.fetch(account, id, request)).await {
                Ok(Ok(_)) => return Ok(()),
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
            let (target, sent) = outgoing::build(&request, id, key.as_deref(), &self.api_url())?;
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
                    return Ok(Fetched { status, body, request, has_lost_cookie });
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
        let Fetched { status, body, request, has_lost_cookie } =
            fetched.unwrap_or(Err(Problem::TimedOut)).map_err(|it| it.message())?;
        let body = body.ok_or_else(|| {
            format!("the response is truncated, or exceeds {RESPONSE_MAX_BYTES} bytes")
        })?;
        let (step, mut warnings) = response::read(&body, account, &request)?;
        let most = fipple_twiml::cookies::JAR_MAX_BYTES;
        let lost = || ("Set-Cookie".into(), message!("a call keeps {0} bytes of cookies", most));
        warnings.extend(has_lost_cookie.then(lost));
        Ok(Reply { status: status.as_u16(), bytes: body.len(), step, warnings })
    }
}
