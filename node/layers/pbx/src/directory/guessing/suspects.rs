//! Evicts logins from the switch's cache when somebody may be guessing their passwords.
//!
//! The switch reports a failed REGISTER or INVITE. For SUBSCRIBE and MESSAGE it reports only the
//! challenge, so a challenge is suspicious if the login has not authenticated from that socket.

use std::collections::BTreeMap;
use std::mem::take;
use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::esl::Event;
use fipple_protocol::inert;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::throttle::{Login, PHONES_MAX, Table};
use crate::directory::Directory;
use crate::directory::changes::FLUSH_ALL;
use crate::directory::phone::is_name;

/// How long a phone has to answer a challenge, with one retransmission.
const CHALLENGE_GRACE: Duration = Duration::from_secs(1);

/// The pause after each eviction: unauthenticated peers must not keep the switch busy.
const PAUSE: Duration = Duration::from_millis(10);

/// The size of each queue: ten seconds of work. A guesser who continues is queued again.
const QUEUED_MAX: usize = 1_000;

/// A challenge names the From user, but the digest can name another one. So while challenges go
/// unanswered, the whole cache is flushed this often.
const FLUSH_ALL_INTERVAL: Duration = Duration::from_secs(600);

/// Sources by username and realm.
type Queue = BTreeMap<(String, String), SocketAddr>;

#[derive(Default)]
struct Seen {
    failed: Queue,
    challenged: Queue,
    authenticated: Table<(Login, SocketAddr), PHONES_MAX>,
}

fn key((user, realm): &(String, String), source: SocketAddr) -> (Login, SocketAddr) {
    (Login::new(&format!("{user}@{realm}")), source)
}

impl Seen {
    /// None unless the event was queued.
    fn note(&mut self, event: Event<'_>) -> Option<()> {
        let header = |name: &str| event.get(name).map(|value| value.text().into_owned());
        let name = |field: &str| header(field).filter(|name| is_name(name));
        let (address, port) = (header("network-ip")?, header("network-port")?);
        let source = SocketAddr::new(address.parse().ok()?, port.parse().ok()?);
        let result = header("auth-result");
        let login = match result {
            Some(_) => (name("username")?, name("realm")?),
            // These events have From and To swapped.
            None => name("to-user").zip(name("to-host")).unwrap_or_default(),
        };
        let queue = match result.as_deref() {
            Some("FORBIDDEN") => &mut self.failed,
            Some("SUCCESS" | "RENEWED") => {
                self.authenticated.set(key(&login, source), Instant::now());
                return None;
            }
            None if self.authenticated.get(&key(&login, source)).is_none() => &mut self.challenged,
            _ => return None,
        };
        (queue.len() < QUEUED_MAX).then(|| _ = queue.insert(login, source))
    }
}

pub(crate) struct Suspects {
    directory: Directory,
    /// By switch.
    seen: Mutex<BTreeMap<String, Seen>>,
    queued: watch::Sender<()>,
}

impl Suspects {
    pub(crate) fn new(directory: Directory) -> Self {
        Self { directory, seen: Mutex::default(), queued: watch::Sender::default() }
    }

    fn with<T>(&self, switch: &str, work: impl FnOnce(&mut Seen) -> T) -> T {
        work(self.seen.locked().entry(switch.to_owned()).or_default())
    }

    async fn evict_failed(&self, switch: &str, api: &SwitchApi) -> Result<(), Error> {
        for ((user, realm), source) in self.with(switch, |seen| take(&mut seen.failed)) {
            // Any other failure was counted when the switch looked the login up.
            if evict(api, &user, &realm).await?
                || self.directory.account_of(&realm).await?.is_none()
            {
                let found = self.directory.found_by(&realm, &user).await?;
                let name = format!("{user}@{realm}");
                self.directory.guard.fail_unseen(switch, &name, found.as_ref(), source);
            }
        }
        Ok(())
    }

    async fn evict_challenged(
        &self,
        switch: &str,
        api: &SwitchApi,
        flushed_at: &mut Instant,
    ) -> Result<(), Error> {
        let mut challenged = self.with(switch, |seen| take(&mut seen.challenged));
        if challenged.is_empty() {
            return Ok(());
        }
        sleep(CHALLENGE_GRACE).await;
        self.with(switch, |seen| {
            challenged.retain(|login, from| seen.authenticated.get(&key(login, *from)).is_none());
        });
        if !challenged.is_empty() && flushed_at.elapsed() >= FLUSH_ALL_INTERVAL {
            *flushed_at = Instant::now();
            api.run(FLUSH_ALL).await?;
        }
        for (user, realm) in challenged.into_keys().filter(|(user, _)| !user.is_empty()) {
            evict(api, &user, &realm).await?;
        }
        Ok(())
    }
}

/// True if the login was cached.
async fn evict(api: &SwitchApi, user: &str, realm: &str) -> Result<bool, Error> {
    let reply = api.run(inert!("{} id {} {}", FLUSH_ALL, user, realm)).await?;
    sleep(PAUSE).await;
    Ok(reply.starts_with("+OK cleared 1 "))
}

#[async_trait]
impl SwitchService for Suspects {
    fn subclasses(&self) -> &'static [&'static str] {
        &["sofia::pre_register", "sofia::register_attempt"]
    }

    fn event(&self, switch: &str, event: Event<'_>) {
        if self.with(switch, |seen| seen.note(event)).is_some() {
            self.queued.send_replace(());
        }
    }

    async fn serve(&self, switch: &str, api: SwitchApi) {
        let log =
            |error: Error| tracing::debug!(switch, %error, "cannot evict a login from the cache");
        let failures = async {
            let mut queued = self.queued.subscribe();
            while queued.changed().await.is_ok() {
                self.evict_failed(switch, &api).await.unwrap_or_else(log);
            }
        };
        let challenges = async {
            let (mut queued, mut flushed_at) = (self.queued.subscribe(), Instant::now());
            while queued.changed().await.is_ok() {
                self.evict_challenged(switch, &api, &mut flushed_at).await.unwrap_or_else(log);
            }
        };
        tokio::join!(failures, challenges);
    }
}
