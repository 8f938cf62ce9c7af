//! Takes over all calls of a switch in one go: a script on the switch raises their epochs and
//! reports every channel, in events of up to 100 channels.
//!
//! A busy switch may take many seconds for this. Each event shows progress, and the node keeps the
//! channels that it has received.

use std::sync::Arc;
use std::time::Duration;

use fipple_protocol::esl::{Event, names};
use fipple_protocol::peer::Refusal;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::lease::Leases;
use super::switch::Switch;
use super::trace::What;
use crate::switch::attachment::{Attachment, SWITCH_JOB_TIMEOUT_MS, job_timeout};
use crate::switch::dump::{ChannelDump, HEADERS};
use crate::switch::fallback::LEASE_RENEWAL_SECONDS;
use crate::switch::fence::is_refused_by_gate;
use crate::switch::identifiers::random_id;
use crate::switch::scripts::{Reply, Script};

/// How long a switch may report nothing before the node gives up, in milliseconds. With 2,000
/// waiting calls on two cores, it takes up to a second to list the channels and to describe the
/// first 100.
pub const INVENTORY_SILENT_MS: u64 = 15_000;

/// How long the node waits for the last events after the script has ended, in milliseconds. If an
/// event is lost, the next comparison with the switch reads its channels.
pub const INVENTORY_LATE_MS: u64 = 1_000;

/// The events that report channels.
const SUBCLASS: &str = "fipple::channels";

/// Collects the reports on channels that existed before this node attached.
pub(super) struct Inventory {
    switch: Arc<Switch>,
    /// The value of the gate, which the events repeat.
    gate: String,
    /// Follows each value. Callers choose some of the values, and cannot guess this.
    separator: String,
    /// How many events have come.
    events: watch::Sender<u32>,
}

impl Inventory {
    /// The subclass to subscribe to.
    pub(super) const SUBCLASS: &str = SUBCLASS;

    pub(super) fn new(switch: Arc<Switch>, gate: String) -> Result<Self, Refusal> {
        let separator = format!("{:016x}", random_id(&switch.host)?);
        Ok(Self { switch, gate, separator, events: watch::Sender::new(0) })
    }

    /// Handles an event. Returns whether it is a channel report.
    pub(super) fn hear(&self, event: Event<'_>) -> bool {
        if !event.get(names::EVENT_SUBCLASS).is_some_and(|subclass| subclass.is(SUBCLASS)) {
            return false;
        }
        let is_answer = event.get("Gate").is_some_and(|gate| gate.is(&self.gate));
        if is_answer && !event.is_sent_by_client() {
            let text = String::from_utf8_lossy(event.body());
            let values: Vec<&str> = text.split(&self.separator).collect();
            for record in values.as_chunks::<{ 1 + HEADERS.len() }>().0 {
                self.note(record[0] == "1", &ChannelDump::of_headers(&record[1..]));
            }
            self.events.send_modify(|events| *events += 1);
        }
        true
    }

    fn note(&self, is_raised: bool, channel: &ChannelDump) {
        // A channel that has ended meanwhile has no headers.
        let Some(uuid) = channel.uuid() else { return };
        self.switch.refresh(&uuid, channel, is_raised);
        if is_raised && let Some(epoch) = self.switch.epoch(&uuid) {
            self.switch.note(&uuid, What::Raised { epoch });
        }
    }

    /// Asks the switch to report all channels, and waits for the report. False if its scripts are
    /// too old for that. Renews the leases of all nodes as long as the switch makes progress.
    ///
    /// # Errors
    /// If the switch does not answer, or this node has lost its gate.
    pub(super) async fn take(
        &self,
        attachment: &Attachment,
        leases: &Leases,
    ) -> Result<bool, Refusal> {
        let (gate, separator) = (&self.gate, &self.separator);
        let line = Script::FENCE.verb("takeover").arg(gate).arg(separator).args(HEADERS).line();
        let deadline = job_timeout(SWITCH_JOB_TIMEOUT_MS);
        let mut script = Box::pin(attachment.connection().background(&line, deadline));
        let mut events = self.events.subscribe();
        let mut renewed = Instant::now();
        loop {
            let silence = Duration::from_millis(INVENTORY_SILENT_MS);
            tokio::select! {
                biased;
                answer = &mut script => {
                    let answer = answer?;
                    if is_refused_by_gate(&answer) {
                        return Err(attachment.gate().refuse());
                    }
                    let total = Reply(answer.trim()).text().and_then(|n| n.parse().ok());
                    let Some(total) = total else { return Ok(false) };
                    let late = Duration::from_millis(INVENTORY_LATE_MS);
                    let _ = timeout(late, events.wait_for(|events| *events >= total)).await;
                    return Ok(true);
                }
                heard = timeout(silence, events.changed()) => if heard.is_err() {
                    let detail = format!(
                        "the switch has reported no channel for {} s",
                        INVENTORY_SILENT_MS / 1_000
                    );
                    return Err(Refusal::TimedOut { detail });
                }
            }
            if renewed.elapsed() >= Duration::from_secs(LEASE_RENEWAL_SECONDS) {
                renewed = Instant::now();
                leases.renew_all().await;
            }
        }
    }
}
