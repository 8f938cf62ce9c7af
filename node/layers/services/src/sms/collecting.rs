//! Collects the messages that phones have written. They wait in files on their switch.

use std::time::Duration;

use fipple_base::hex::from_hex;
use fipple_control::switch::scripts::{Spool, SpoolError};
use fipple_pbx::accounts::is_id;
use fipple_store::documents::database_of;
use tokio::time::sleep;

use super::{Draft, Refused, Sms};
use crate::credit;

/// How often a steward polls a switch whose events it does not get.
const POLL_INTERVAL: Duration = Duration::from_secs(3);

/// How long a steward leaves a switch alone that lacks the script. Each attempt is an error in the
/// switch's log.
const NO_SCRIPT_PAUSE: Duration = Duration::from_secs(300);

/// The pause after a failure. The messages wait on the switch.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// How long the switch may take to list or delete files.
const PATIENCE: Duration = Duration::from_secs(10);

/// Reads a line of `fipple_messages.lua list`.
fn draft_of(line: &str, switch: &str) -> Option<Draft> {
    let [id, account, device, to, body] = line.split(' ').collect::<Vec<_>>()[..] else {
        return None;
    };
    let text = |hex: &str| Some(String::from_utf8_lossy(&from_hex(hex)?).into_owned());
    let (to, body) = (text(to)?.chars().take(64).collect(), text(body)?);
    [id, account, device].into_iter().all(is_id).then(|| {
        let [id, account, device, switch] = [id, account, device, switch].map(str::to_owned);
        Draft { id, account, from: String::new(), to, body, device, switch }
    })
}

impl Sms {
    pub(super) async fn collect(&self, switch: String) {
        let mut bell = self.stewards.bells.spool.subscribe();
        loop {
            match self.collect_once(&switch).await {
                Ok(0) => self.stewards.wait_for_work(&switch, &mut bell, POLL_INTERVAL).await,
                Ok(_) => {}
                Err(pause) => sleep(pause).await,
            }
        }
    }

    /// Returns how many messages have left the switch, or how long to wait.
    async fn collect_once(&self, switch: &str) -> Result<usize, Duration> {
        let run = |command| self.stewards.run(switch, command, PATIENCE);
        let lines = Spool::MESSAGES.list(run).await.map_err(|error| match error {
            SpoolError::Unanswered(_) => RETRY_PAUSE,
            _ => NO_SCRIPT_PAUSE,
        })?;
        let (mut count, mut stuck) = (0, Vec::new());
        for line in &lines {
            let draft = draft_of(line, switch);
            if let Some(draft) = draft.filter(|it| self.stewards.may_serve(switch, &it.account)) {
                // The messages of a phone stay in order, and other phones do not wait for them.
                let phone = (draft.account.clone(), draft.device.clone());
                if stuck.contains(&phone) {
                    continue;
                }
                if let Err(error) = self.take(&draft).await {
                    tracing::warn!(switch, account = phone.0, %error, "a message has to wait");
                    stuck.push(phone);
                    continue;
                }
            }
            let name = line.split(' ').next().filter(|name| is_id(name)).ok_or(RETRY_PAUSE)?;
            Spool::MESSAGES.delete(run, name).await.map_err(|_| RETRY_PAUSE)?;
            count += 1;
        }
        if stuck.is_empty() { Ok(count) } else { Err(RETRY_PAUSE) }
    }

    /// Stores a message, unless a node has done so and died before it could delete the file.
    async fn take(&self, draft: &Draft) -> Result<(), Refused> {
        self.outbox.documents.check_kept(&database_of(&draft.account))?;
        if let Some(stored) = self.get(&draft.account, &draft.id).await? {
            self.hand_over(&stored);
            return Ok(());
        }
        match self.accept(draft).await {
            Ok(_) => Ok(()),
            Err(passing @ (Refused::Node(_) | Refused::Credit(credit::Refused::Node(_)))) => {
                Err(passing)
            }
            Err(passing @ Refused::Credit(credit::Refused::Unavailable(_))) => Err(passing),
            Err(refused) => Ok(self.refuse(draft, &refused).await?),
        }
    }
}
