//! The carriers that have an SMSC, and the connection to each.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_model::is_enabled;
use serde_json::Value;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};

use super::dispatching::Dispatcher;
use super::link::{Link, Submission, WINDOW};
use super::{Sms, pdu, text_at};
use crate::Error;
use crate::base::external::{Problem, encrypt};
use crate::net::Locked;
use crate::services::outbox::Fields;
use crate::services::webhooks::{Purpose, connect};
use crate::store::documents::database_of;

/// How long connecting may take.
const CONNECT_PATIENCE: Duration = Duration::from_secs(15);

/// The first pause after a connection has failed, and the longest. Each failure doubles it.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(60);

/// A `resource` with the field `smpp`.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Carrier {
    pub(super) account: String,
    pub(super) id: String,
    smpp: Fields,
}

impl Carrier {
    /// None if it is disabled, or has no SMSC.
    pub(super) fn of(account: &str, id: &str, fields: &Fields) -> Option<Self> {
        let smpp = fields.get("smpp")?.as_object()?.clone();
        is_enabled(fields).then(|| Self { account: account.to_owned(), id: id.to_owned(), smpp })
    }

    pub(super) fn name(&self) -> String {
        format!("{}/{}", self.account, self.id)
    }
}

/// The way to a carrier.
#[derive(Clone)]
pub(super) struct Connection {
    pub(super) carrier: Carrier,
    /// None while it is not bound.
    sender: Arc<Mutex<Option<mpsc::Sender<Submission>>>>,
}

impl Connection {
    pub(super) fn new(carrier: Carrier) -> Self {
        Self { carrier, sender: Arc::default() }
    }

    /// Takes submissions, if the connection is bound.
    pub(super) fn bound(&self) -> Option<mpsc::Sender<Submission>> {
        self.sender.locked().clone().filter(|sender| !sender.is_closed())
    }
}

impl Sms {
    /// The carriers that take an SMS to a number, the best first: the account's own ones, or else
    /// those of the nearest account above it that has any.
    pub(super) async fn carriers_for(
        &self,
        account: &str,
        number: &str,
    ) -> Result<Vec<Carrier>, Error> {
        for owner in self.rates.line_of(account).await?.iter().rev() {
            let mut all = self.all(owner, "resource").await?;
            all.retain(|(_, fields)| fields.get("smpp").is_some_and(Value::is_object));
            if all.is_empty() {
                continue;
            }
            all.retain(|(_, fields)| {
                let rules =
                    fields.get("rules").and_then(Value::as_array).filter(|it| !it.is_empty());
                let fits = |rule: &Value| {
                    rule.as_str()
                        .and_then(fipple_callflow::pattern)
                        .is_some_and(|it| it.is_match(number))
                };
                rules.is_none_or(|rules| rules.iter().any(fits))
            });
            all.sort_by_key(|(_, fields)| fields.get("weight_cost").and_then(Value::as_u64));
            return Ok(all
                .iter()
                .filter_map(|(id, fields)| Carrier::of(owner, id, fields))
                .collect());
        }
        Ok(Vec::new())
    }

    async fn bind(&self, Carrier { account, smpp, .. }: &Carrier) -> Result<Link, Problem> {
        let text = |name: &str| text_at(smpp, &[name]).unwrap_or_default();
        let is_encrypted = smpp.get("tls") == Some(&Value::Bool(true));
        let port = smpp.get("port").and_then(Value::as_u64);
        let port = port.unwrap_or(if is_encrypted { 3_550 } else { 2_775 });
        let password = self.outbox.secret(&database_of(account), smpp.get("password")).await?;
        let bind = pdu::bind(text("system_id"), &password.unwrap_or_default(), text("system_type"));
        let too_long = "SMPP allows 15 ASCII characters for system_id and 8 for the password";
        let bind = bind.ok_or_else(|| Problem::Final(too_long.to_owned()))?;
        let server = text("server");
        let host = if server.contains(':') { format!("[{server}]") } else { server.to_owned() };
        let connecting = async {
            let stream =
                connect(&self.outbox, Purpose::Server(account), &format!("{host}:{port}")).await?;
            Ok::<_, Problem>(if is_encrypted { encrypt(stream, server).await? } else { stream })
        };
        let stream =
            timeout(CONNECT_PATIENCE, connecting).await.map_err(|_| Problem::TimedOut)??;
        Link::bind(stream, bind).await
    }
}

impl Dispatcher<'_> {
    /// Keeps a connection bound until it is canceled.
    pub(super) async fn stay_bound(&self, Connection { carrier, sender }: Connection) {
        let mut pause = PAUSE_MIN;
        loop {
            let since = Instant::now();
            let problem = match self.sms.bind(&carrier).await {
                Ok(link) => {
                    let (submit, mut submissions) = mpsc::channel(WINDOW);
                    *sender.locked() = Some(submit);
                    self.sms.inbox.note_problem(&carrier, None);
                    self.hurry();
                    link.run(&mut submissions, |delivered| self.take(&carrier, delivered)).await
                }
                Err(problem) => Err(problem),
            };
            let problem = problem.err().map(|problem| problem.to_string()).unwrap_or_default();
            tracing::warn!(carrier = carrier.name(), problem, "the SMSC is not connected");
            self.sms.inbox.note_problem(&carrier, Some(problem));
            pause = if since.elapsed() > PAUSE_MAX { PAUSE_MIN } else { pause };
            sleep(pause).await;
            pause = (pause * 2).min(PAUSE_MAX);
        }
    }
}
