//! Supervises one switch: connects, serves it while this node holds its gate, and reconnects after
//! a failure.

use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use fipple_cluster::net::Host;
use fipple_cluster::{SwitchLink, SwitchTrouble};
pub(crate) use fipple_protocol::gate::Intent;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::links::Known;
pub(crate) use super::links::Links;
use super::session::{End, Opened, Session, open};
use super::switch::Switch;
use crate::switch::loss::Loss;

/// The first pause before a switch is tried again, in milliseconds: a reload of mod_event_socket
/// takes less.
pub const SWITCH_RECONNECT_FIRST_MS: u64 = 250;

/// The longest pause before retrying a switch that answers but is unusable, in milliseconds. The
/// pause doubles up to this. Each attempt may reach the gate, and is published to all nodes.
pub const SWITCH_RECONNECT_LONGEST_MS: u64 = 10_000;

/// The longest pause before retrying a switch that is silent or restarting, in milliseconds. Once
/// it is back it gets calls at once, and sends them to the fallback after 10 s. Such an attempt
/// costs a packet or two.
pub const SWITCH_RETURN_MS: u64 = 1_000;

/// How long a switch may take to restart, in milliseconds. Meanwhile, it may answer before it is
/// ready, and its name may be unknown if it runs in a container.
pub const SWITCH_RESTART_MS: u64 = 60_000;

/// How often the log repeats why a switch cannot be used, in milliseconds.
const SAID_AGAIN_MS: u64 = 60_000;

/// Supervises one switch until the node stops.
pub(crate) struct Supervisor {
    pub(super) switch: Arc<Switch>,
    pub(super) links: Arc<Links>,
    pub(super) intent: watch::Receiver<Intent>,
    /// When the node was started.
    pub(super) started: Instant,
    pub(super) known: Known,
    /// The switch has accepted the node's password since the last attempt began.
    is_reached: bool,
    /// When the switch was last in use.
    in_use: Option<Instant>,
    /// The last failure that was logged, and when.
    said: Option<(Loss, Instant)>,
}

impl Supervisor {
    pub(crate) fn new(
        switch: Arc<Switch>,
        links: Arc<Links>,
        intent: watch::Receiver<Intent>,
        started: Instant,
    ) -> Self {
        let known = Known::default();
        Self { switch, links, intent, started, known, is_reached: false, in_use: None, said: None }
    }

    /// Runs until [`Intent::Stop`].
    pub(crate) async fn run(mut self) {
        let mut pause_ms = SWITCH_RECONNECT_FIRST_MS;
        loop {
            let begun = Instant::now();
            self.is_reached = false;
            self.links.set(&self.switch, SwitchLink::Unreachable, &self.known);
            // A live node keeps its gate, so without a new session no node would ever serve the
            // switch again.
            let loss = match isolate(self.session()).await {
                Some(End::Stopped) => return,
                Some(End::Lost(loss)) => loss,
                None => Loss::new(SwitchTrouble::Unusable, "a bug in fipple ended the connection"),
            };
            self.switch.detach();
            self.lost(&loss);
            // A long session shows that the switch is healthy.
            if begun.elapsed() > Duration::from_millis(SWITCH_RECONNECT_LONGEST_MS) {
                pause_ms = SWITCH_RECONNECT_FIRST_MS;
                self.in_use = Some(Instant::now());
            }
            pause_ms = pause_ms.min(self.longest_pause_ms(&loss));
            // Waiting for a silent switch was pause enough.
            let is_silent = !self.is_reached && loss.trouble == SwitchTrouble::Silent;
            let paused = if is_silent { begun.elapsed() } else { Duration::ZERO };
            tokio::select! {
                biased;
                () = intent_is(&mut self.intent, Intent::Stop) => return,
                () = sleep(jittered(&self.switch.host, pause_ms).saturating_sub(paused)) => {}
            }
            pause_ms *= 2;
        }
    }

    /// One connection to the switch, for as long as it lasts.
    async fn session(&mut self) -> End {
        let mut stop = self.intent.clone();
        let opened = tokio::select! {
            biased;
            () = intent_is(&mut stop, Intent::Stop) => return End::Stopped,
            opened = open(self) => opened,
        };
        match opened {
            Ok(opened) => {
                self.reached(&opened);
                match Session::new(self, opened) {
                    Ok(session) => session.run().await,
                    Err(loss) => End::Lost(loss),
                }
            }
            Err(loss) => End::Lost(loss),
        }
    }

    /// The longest pause after this loss.
    fn longest_pause_ms(&self, loss: &Loss) -> u64 {
        let restart = Duration::from_millis(SWITCH_RESTART_MS);
        let restarts = self.in_use.is_some_and(|in_use| in_use.elapsed() < restart);
        // A node that keeps sending a wrong password may be locked out.
        let is_absent = !self.is_reached
            && !matches!(loss.trouble, SwitchTrouble::Refused | SwitchTrouble::Unusable);
        if restarts || is_absent { SWITCH_RETURN_MS } else { SWITCH_RECONNECT_LONGEST_MS }
    }

    /// Notes that the switch answers, and whether it has restarted.
    fn reached(&mut self, opened: &Opened) {
        (self.is_reached, self.said) = (true, None);
        self.known.trouble = None;
        let before = self.known.core_uuid.replace(opened.core_uuid.clone());
        if let Some(before) = before.filter(|before| *before != opened.core_uuid) {
            self.known.restarted_at_ms = Some(self.switch.host.clock.unix_ms());
            self.switch.link.reset();
            self.switch.metrics.gate.restarts.inc();
            self.switch.note_gate("the switch was restarted");
            let (switch, core_uuid) = (&self.switch.config.name, &opened.core_uuid);
            tracing::warn!(switch, %before, core_uuid, "the switch was restarted");
        }
    }

    fn lost(&mut self, loss: &Loss) {
        let next = loss.trouble;
        let trouble = self.known.trouble.map_or(next, |before| before.then(next));
        if self.known.trouble != Some(trouble) {
            self.switch.note_gate(&format!("cannot use the switch ({}): {loss}", trouble.word()));
        }
        self.known.trouble = Some(trouble);
        self.links.set(&self.switch, SwitchLink::Unreachable, &self.known);
        let again = Duration::from_millis(SAID_AGAIN_MS);
        if self.said.as_ref().is_some_and(|(said, at)| said == loss && at.elapsed() < again) {
            return;
        }
        self.said = Some((loss.clone(), Instant::now()));
        let config = &self.switch.config;
        tracing::warn!(
            switch = config.name,
            address = config.address,
            state = trouble.word(),
            "cannot use the switch: {loss}"
        );
    }
}

/// The result of the work; none if it panicked.
async fn isolate<T>(work: impl Future<Output = T>) -> Option<T> {
    let mut work = pin!(work);
    poll_fn(|context| match catch_unwind(AssertUnwindSafe(|| work.as_mut().poll(context))) {
        Ok(poll) => poll.map(Some),
        Err(_) => Poll::Ready(None),
    })
    .await
}

/// Waits until the node's intent is `wanted`, or the node is being dropped.
async fn intent_is(intent: &mut watch::Receiver<Intent>, wanted: Intent) {
    let _ = intent.wait_for(|intent| *intent == wanted).await;
}

/// Between half of a pause and all of it, so that nodes that lost a switch together do not return
/// together.
fn jittered(host: &Host, pause_ms: u64) -> Duration {
    let mut byte = [0];
    // Without randomness every node waits the whole pause, which is no worse than no jitter.
    let part = if host.random.fill(&mut byte).is_ok() { u64::from(byte[0]) } else { 255 };
    Duration::from_millis(pause_ms / 2 + pause_ms / 2 * part / 255)
}
