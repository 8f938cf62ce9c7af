//! Collects the emergency calls that `fipple_alert.lua` keeps on a switch.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use fipple_cluster::is_dated;
use fipple_cluster::net::Locked;
use fipple_control::switch::scripts::{Consumer, Fate, Feature, Link, Spool, SpoolError};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::Inert;
use fipple_protocol::esl::Event;
use fipple_protocol::peer::Refusal;
use tokio::time::timeout;

use super::{Alert, Alerts};

/// The first pause after a failure. It doubles up to [`POLL_INTERVAL`].
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// How often the switch is asked without an event. An overloaded one drops events.
const POLL_INTERVAL: Duration = Duration::from_secs(30);

/// How long a call waits for an account that this node lacks, which may have been deleted.
const WAITING_MAX_MS: u64 = 7 * 86_400_000;

/// The calls in the spool's lines.
pub(crate) fn waiting(lines: &[String], switch: &str) -> Vec<Alert> {
    lines.iter().filter_map(|line| read(line, switch)).collect()
}

fn read(line: &str, switch: &str) -> Option<Alert> {
    let mut words = line.split(' ').map(|word| if word == "-" { "" } else { word }.to_owned());
    let is_id = |id: &String| id.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    Some(Alert {
        started_at_ms: words.next()?.parse().ok()?,
        call_id: words.next().filter(is_id)?,
        number: words.next()?,
        account_id: words.next()?,
        device_id: words.next()?,
        callback_number: words.next()?,
        caller_number: words.next()?,
        is_test: words.next()? == "test",
        switch: switch.to_owned(),
        ..Alert::default()
    })
}

#[async_trait]
impl SwitchService for Alerts {
    fn subclasses(&self) -> &'static [&'static str] {
        &["fipple::alert"]
    }

    fn event(&self, _: &str, _: Event<'_>) {
        self.bell.send_replace(());
    }

    async fn serve(&self, switch: &str, api: SwitchApi) {
        let (mut bell, mut pause) = (self.bell.subscribe(), RETRY_PAUSE);
        let mut collector = Collector { alerts: self, switch, api: &api, raised: BTreeSet::new() };
        let mut has_rung = false;
        loop {
            // Asking for a missing script would fill the switch's log with errors.
            let has_script = has_rung || api.0.has_feature(Feature::ALERT);
            let is_done = has_script
                && Spool::ALERTS.drain(&mut collector).await.is_ok_and(|round| round.listed == 0);
            let wait = if is_done { POLL_INTERVAL } else { pause };
            has_rung = timeout(wait, bell.changed()).await.is_ok();
            pause = if is_done || has_rung { RETRY_PAUSE } else { POLL_INTERVAL.min(pause * 2) };
        }
    }
}

struct Collector<'a> {
    alerts: &'a Alerts,
    switch: &'a str,
    api: &'a SwitchApi,
    /// Keeps a call that the switch cannot delete from being raised again.
    raised: BTreeSet<String>,
}

#[async_trait]
impl Link for Collector<'_> {
    async fn api(&self, line: Inert) -> Result<String, Refusal> {
        self.api.run(&line).await
    }
}

#[async_trait]
impl Consumer for Collector<'_> {
    fn select(&mut self, lines: &mut Vec<String>) {
        lines.retain(|line| read(line, self.switch).is_some());
        let calls = waiting(lines, self.switch);
        let is_waiting = |id: &String| calls.iter().any(|call| call.call_id == *id);
        self.raised.retain(is_waiting);
        self.alerts.unstored.locked().retain(|id, it| it.switch != self.switch || is_waiting(id));
    }

    async fn store(&mut self, lines: &[String]) -> Result<Vec<Fate>, SpoolError> {
        let Some(call) = read(&lines[0], self.switch) else { return Ok(vec![Fate::Keep]) };
        if self.raised.contains(&call.call_id) || call.account_id.is_empty() {
            return Ok(vec![Fate::Delete]);
        }
        let age_ms = self.alerts.documents.expiry_ms().saturating_sub(call.started_at_ms);
        let fate = match self.alerts.raise(call.clone()).await {
            Ok(false) if age_ms < WAITING_MAX_MS || !is_dated(call.started_at_ms) => Fate::Keep,
            Ok(_) => {
                self.raised.insert(call.call_id);
                Fate::Delete
            }
            Err(error) => {
                tracing::error!(switch = self.switch, %error, "an emergency alert has to wait");
                Fate::Keep
            }
        };
        Ok(vec![fate])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_damaged_line_hides_no_other_call() {
        let lines = ["5 a;b 911 acme d - - real", "6 cut", "7 c-1 933 acme d - 101 test"];
        let calls = waiting(&lines.map(str::to_owned), "fs1");
        let [call] = &calls[..] else { panic!("{calls:?}") };
        assert_eq!((&*call.call_id, &*call.callback_number, call.is_test), ("c-1", "", true));
    }
}
