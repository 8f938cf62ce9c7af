//! Collects the emergency calls that `fipple_alert.lua` keeps on a switch.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use fipple_cluster::is_dated;
use fipple_cluster::net::Locked;
use fipple_control::switch::scripts::{Feature, Spool, SpoolError};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::esl::Event;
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
        let (mut raised, mut has_rung) = (BTreeSet::new(), false);
        loop {
            // Asking for a missing script would fill the switch's log with errors.
            let has_script = has_rung || api.0.has_feature(Feature::ALERT);
            let is_done = has_script && self.collect(switch, &api, &mut raised).await.is_some();
            let wait = if is_done { POLL_INTERVAL } else { pause };
            has_rung = timeout(wait, bell.changed()).await.is_ok();
            pause = if is_done || has_rung { RETRY_PAUSE } else { POLL_INTERVAL.min(pause * 2) };
        }
    }
}

impl Alerts {
    /// Returns none unless the switch had nothing left. `raised` keeps a call that the switch
    /// cannot delete from being raised again.
    async fn collect(
        &self,
        switch: &str,
        api: &SwitchApi,
        raised: &mut BTreeSet<String>,
    ) -> Option<()> {
        let run = |command| api.send(command);
        let calls = waiting(&Spool::ALERTS.list(run).await.ok()?, switch);
        let is_waiting = |id: &String| calls.iter().any(|call| call.call_id == *id);
        raised.retain(is_waiting);
        self.unstored.locked().retain(|id, alert| alert.switch != switch || is_waiting(id));
        for call in &calls {
            if !raised.contains(&call.call_id) && !call.account_id.is_empty() {
                let age_ms = self.documents.expiry_ms().saturating_sub(call.started_at_ms);
                match self.raise(call.clone()).await {
                    Ok(false) if age_ms < WAITING_MAX_MS || !is_dated(call.started_at_ms) => {
                        continue;
                    }
                    Ok(_) => _ = raised.insert(call.call_id.clone()),
                    Err(error) => {
                        tracing::error!(switch, %error, "an emergency alert has to wait");
                        continue;
                    }
                }
            }
            if let Err(SpoolError::Unanswered(_)) = Spool::ALERTS.delete(run, &call.call_id).await {
                return None;
            }
        }
        calls.is_empty().then_some(())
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
