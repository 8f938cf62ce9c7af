//! The carriers that have an SMSC, and the connection to each.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_base::Error;
use fipple_base::external::{Problem, encrypt};
use fipple_base::outages::Kind;
use fipple_cluster::net::Locked;
use fipple_model::{Document, Fields, Smpp, Trunk, is_enabled};
use fipple_store::documents::database_of;
use rusmpp::CommandId;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};

use super::delivery_queue::DeliveryQueue;
use super::link::{Link, Submission, WINDOW};
use super::pace::Pace;
use super::{Sms, pdu};
use crate::runtime::web_client::{Purpose, connect};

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
    /// What people call it.
    pub(super) label: String,
    smpp: Fields,
}

impl Carrier {
    /// None if it is disabled, or has no SMSC.
    pub(super) fn of(account: &str, id: &str, fields: &Fields) -> Option<Self> {
        let smpp = Trunk::new(id, fields).smpp()?.0.clone();
        let (account, id, label) = (account.into(), id.into(), Document(fields).name().into());
        is_enabled(fields).then_some(Self { account, id, label, smpp })
    }

    /// Whether its default alphabet is Latin-1 instead of GSM.
    pub(super) fn is_latin1(&self) -> bool {
        Smpp(&self.smpp).default_alphabet() == "latin1"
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
    /// When it last refused a part, unless it has taken one since.
    refused: Arc<Mutex<Option<Instant>>>,
}

impl Connection {
    pub(super) fn new(carrier: Carrier) -> Self {
        Self { carrier, sender: Arc::default(), refused: Arc::default() }
    }

    pub(super) fn set_refusing(&self, is_refusing: bool) {
        *self.refused.locked() = is_refusing.then(Instant::now);
    }

    /// Whether other carriers should be tried first.
    pub(super) fn is_refusing(&self) -> bool {
        self.refused.locked().is_some_and(|since| since.elapsed() < PAUSE_MAX)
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
            let documents = self.all(owner, "resource").await?;
            let mut all: Vec<_> = documents.iter().map(|(id, it)| Trunk::new(id, it)).collect();
            all.retain(|trunk| trunk.smpp().is_some());
            if all.is_empty() {
                continue;
            }
            let fits = |rule| fipple_callflow::pattern(rule).is_some_and(|it| it.is_match(number));
            all.retain(|trunk| trunk.rules().next().is_none() || trunk.rules().any(fits));
            all.sort_by_key(|trunk| trunk.sms_weight());
            return Ok(all.iter().filter_map(|it| Carrier::of(owner, it.id, it.fields)).collect());
        }
        Ok(Vec::new())
    }

    async fn bind(&self, Carrier { account, smpp, .. }: &Carrier) -> Result<Link, Problem> {
        let smpp = Smpp(smpp);
        let password = self.outbox.secret(&database_of(account), smpp.password()).await?;
        let bind = pdu::bind(smpp.system_id(), &password.unwrap_or_default(), smpp.system_type());
        let (server, is_encrypted) = (smpp.server(), smpp.uses_tls());
        let connecting = async {
            let stream = connect(&self.outbox, Purpose::Server(account), &smpp.address()).await?;
            Ok::<_, Problem>(if is_encrypted { encrypt(stream, server).await? } else { stream })
        };
        let stream =
            timeout(CONNECT_PATIENCE, connecting).await.map_err(|_| Problem::TimedOut)??;
        Link::bind(stream, bind).await
    }
}

impl DeliveryQueue<'_> {
    fn refused(&self, Carrier { account, label, .. }: &Carrier, command: CommandId) {
        let problem = format!("{command:?} from {label}");
        tracing::warn!(account, problem, "cannot take a PDU of an SMSC");
        self.sms.outbox.outages.note(Kind::Pdu.of(account, &problem), Some(&problem));
    }

    /// Keeps a connection bound until it is canceled.
    pub(super) async fn stay_bound(&self, Connection { carrier, sender, .. }: Connection) {
        let mut pause = PAUSE_MIN;
        loop {
            let since = Instant::now();
            let problem = match self.sms.bind(&carrier).await {
                Ok(link) => {
                    let (submit, mut submissions) = mpsc::channel(WINDOW);
                    *sender.locked() = Some(submit);
                    self.sms.inbox.note_problem(&carrier, None);
                    self.hurry();
                    let pace = Pace::new(Smpp(&carrier.smpp).parts_per_second());
                    let take = |delivered| self.take(&carrier, delivered);
                    link.run((&mut submissions, pace), take, |id| self.refused(&carrier, id)).await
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
