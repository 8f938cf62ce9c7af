//! Sends events to webhooks.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use fipple_base::external::{Problem, encrypt};
use fipple_base::http_client::{Connection, Request, Response};
use fipple_cluster::net::Locked;
use fipple_model::{Fields, Webhook};
use fipple_store::documents::database_of;
use hyper::body::Bytes;
use hyper::header::RETRY_AFTER;
use hyper::{HeaderMap, StatusCode};
use tokio::time::{Instant, timeout};

use super::address::{Purpose, connect};
use super::request::{Secrets, Target, request, target};
use super::tax_answer;
use crate::runtime::outbox::Outbox;

/// How long a server may take for one event.
const SEND_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a connection is kept for the next event. Most servers close idle ones after a minute.
const KEPT_FOR: Duration = Duration::from_secs(30);

/// How many idle connections are kept, at some 20 KB each.
const KEPT_MAX: usize = 256;

/// How much of other responses is read so that their connections can be kept.
const READ_MAX_BYTES: usize = 64 * 1024;

/// An account and its server, or one of the operator's. Another account may not be allowed to use
/// the same connection.
type Server = (Option<String>, Target);

/// What a server answers.
pub(crate) struct ServerResponse {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    /// None if it is too long, or breaks off.
    pub(crate) body: Option<Bytes>,
}

/// How long a server wants to be left alone.
fn pause(status: StatusCode, headers: &HeaderMap) -> Option<Duration> {
    let asks_to_wait =
        matches!(status, StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE);
    let pause = headers.get(RETRY_AFTER).filter(|_| asks_to_wait)?;
    pause.to_str().ok()?.parse().ok().map(Duration::from_secs)
}

/// Tells the servers of webhooks what has happened.
pub struct WebClient {
    outbox: Outbox,
    /// Idle connections, and since when.
    idle: Mutex<BTreeMap<Server, Vec<(Instant, Connection)>>>,
}

impl WebClient {
    pub fn new(outbox: Outbox) -> Self {
        Self { outbox, idle: Mutex::default() }
    }

    pub(crate) fn outbox(&self) -> &Outbox {
        &self.outbox
    }

    /// Sends an event to a webhook of an account.
    pub async fn send(
        &self,
        account: &str,
        (webhook_id, webhook): (&str, &Fields),
        id: &str,
        event: &Fields,
    ) -> Result<(), Problem> {
        let webhook = Webhook(webhook);
        let (database, is_tax) = (&database_of(account), webhook.is_tax_engine());
        let secrets = Secrets {
            key: self.outbox.secret(database, webhook.secret()).await?,
            password: self.outbox.secret(database, webhook.url_password()).await?,
        };
        let (target, uri) = target(webhook.uri())?;
        let mut request = request(webhook, &secrets, &uri, id, event)?;
        // Receivers made for Kazoo tell webhooks apart by them.
        for (name, value) in [("x-account-id", account), ("x-hook-id", webhook_id)] {
            if let Ok(value) = value.parse() {
                request.headers_mut().insert(name, value);
            }
        }
        let max_bytes = if is_tax { tax_answer::ANSWER_MAX_BYTES } else { READ_MAX_BYTES };
        let answer = timeout(
            SEND_TIMEOUT,
            self.exchange((Some(account.to_owned()), target), request, max_bytes),
        )
        .await;
        let ServerResponse { status, headers, body } = answer.map_err(|_| Problem::TimedOut)??;
        // A redirect could lead anywhere.
        if status.is_success() {
            if is_tax {
                let body = body.unwrap_or_default();
                let taxes = tax_answer::entries(account, event, &body)
                    .map_err(|why| Problem::Later(why.into()))?;
                self.outbox.log.append(&taxes).await?;
            }
            return Ok(());
        }
        Err(Problem::Answered(status, pause(status, &headers)))
    }

    /// Sends a request over a connection that was kept, or over a new one.
    pub(crate) async fn exchange(
        &self,
        server: Server,
        mut request: Request,
        max_bytes: usize,
    ) -> Result<ServerResponse, Problem> {
        if let Some(mut connection) = self.take(&server) {
            match connection.try_send(request).await? {
                Ok(answer) => return Ok(self.read(server, connection, answer, max_bytes).await),
                // The server has closed it meanwhile, and got nothing.
                Err(unsent) => request = unsent,
            }
        }
        let mut connection = self.connect(&server).await?;
        let answer = connection.send(request).await?;
        Ok(self.read(server, connection, answer, max_bytes).await)
    }

    /// Reads the rest of a response. Only then the connection can be used again.
    async fn read(
        &self,
        server: Server,
        connection: Connection,
        answer: Response,
        max_bytes: usize,
    ) -> ServerResponse {
        let (head, body) = answer.into_parts();
        let body = body.read(max_bytes).await.ok();
        if body.is_some() {
            self.keep(server, connection);
        }
        ServerResponse { status: head.status, headers: head.headers, body }
    }

    async fn connect(&self, (account, target): &Server) -> Result<Connection, Problem> {
        let purpose = account.as_deref().map_or(Purpose::Operator, Purpose::Server);
        let mut stream = connect(&self.outbox, purpose, &target.address).await?;
        if let Some(name) = &target.tls_name {
            stream = encrypt(stream, name).await?;
        }
        Ok(Connection::open(stream).await?)
    }

    fn idle(&self) -> MutexGuard<'_, BTreeMap<Server, Vec<(Instant, Connection)>>> {
        self.idle.locked()
    }

    fn take(&self, server: &Server) -> Option<Connection> {
        let mut idle = self.idle();
        let kept = idle.get_mut(server)?;
        while let Some((since, connection)) = kept.pop() {
            if since.elapsed() < KEPT_FOR && connection.is_ready() {
                return Some(connection);
            }
        }
        None
    }

    fn keep(&self, server: Server, connection: Connection) {
        let mut idle = self.idle();
        idle.retain(|_, kept| {
            kept.retain(|(since, connection)| {
                since.elapsed() < KEPT_FOR && !connection.is_closed()
            });
            !kept.is_empty()
        });
        if idle.values().map(Vec::len).sum::<usize>() < KEPT_MAX {
            idle.entry(server).or_default().push((Instant::now(), connection));
        }
    }
}
