//! Collects the messages that phones have written. They wait in files on their switch.

use std::time::Duration;

use async_trait::async_trait;
use fipple_base::hex::from_hex;
use fipple_base::peer_requests::PeerResult;
use fipple_control::switch::scripts::{Consumer, Fate, Link, Spool, SpoolError};
use fipple_pbx::accounts::is_id;
use fipple_pbx::media::switch_copies::{Content, SwitchCopies, SwitchCopy};
use fipple_protocol::Inert;
use fipple_protocol::peer::Refusal;
use fipple_store::documents::database_of;
use tokio::time::sleep;

use super::{Draft, Message, Refused, Sms};
use crate::billing::credit;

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
        Draft { id, account, to, body, device, switch, ..Draft::default() }
    })
}

/// One round at a switch.
struct Collector<'a> {
    sms: &'a Sms,
    switch: &'a str,
    /// By account and device. A phone's messages stay in order, and other phones do not wait.
    stuck: Vec<(String, String)>,
}

impl Collector<'_> {
    /// Has the switch keep a message that only one full member has.
    async fn leave_copy(&self, message: &Message) -> Result<(), SpoolError> {
        let log = &self.sms.outbox.log;
        let lines = vec![message.switch_copy()];
        if log.count_holders(&lines).await.is_ok_and(|holders| holders > 1) {
            return Ok(());
        }
        let Some(copies) = SwitchCopies::open(self).await? else { return Ok(()) };
        copies.add(&[SwitchCopy::new(&message.account, Content::Lines(lines))]).await
    }
}

#[async_trait]
impl Link for Collector<'_> {
    async fn api(&self, line: Inert) -> Result<String, Refusal> {
        let answer = self.sms.stewards.run(self.switch, line, PATIENCE).await;
        answer.map_err(|detail| Refusal::TimedOut { detail })
    }
}

#[async_trait]
impl Consumer for Collector<'_> {
    async fn store(&mut self, lines: &[String]) -> Result<Vec<Fate>, SpoolError> {
        let switch = self.switch;
        let Some(draft) = draft_of(&lines[0], switch) else {
            tracing::warn!(switch, "discarding an unreadable text message");
            return Ok(vec![Fate::Delete]);
        };
        if self.sms.stewards.catalog.excludes(switch, &draft.account) {
            tracing::warn!(
                switch,
                account = draft.account,
                "discarding a text message: this switch does not serve the sender's account"
            );
            return Ok(vec![Fate::Delete]);
        }
        let phone = (draft.account.clone(), draft.device.clone());
        if self.sms.stewards.may_serve(switch, &draft.account) && !self.stuck.contains(&phone) {
            let error = match self.sms.take(&draft).await {
                Ok(message) => return self.leave_copy(&message).await.map(|()| vec![Fate::Delete]),
                Err(error) => error,
            };
            tracing::warn!(switch, account = phone.0, %error, "a message has to wait");
            self.stuck.push(phone);
        }
        Ok(vec![Fate::Keep])
    }
}

impl Sms {
    pub(super) async fn collect(&self, switch: String) {
        let mut wakeup = self.stewards.wakeups.spool.subscribe();
        loop {
            let mut collector = Collector { sms: self, switch: &switch, stuck: Vec::new() };
            match Spool::MESSAGES.drain(&mut collector).await {
                Ok(round) if round.listed == 0 => {
                    self.stewards.wait_for_work(&switch, &mut wakeup, POLL_INTERVAL).await;
                }
                Ok(round) if round.deleted == round.listed => {}
                Ok(_) | Err(SpoolError::Unanswered(_)) => sleep(RETRY_PAUSE).await,
                Err(_) => sleep(NO_SCRIPT_PAUSE).await,
            }
        }
    }

    /// Stores a message, unless a node has done so and died before it could note that.
    pub(crate) async fn take(&self, draft: &Draft) -> Result<Message, Refused> {
        self.outbox.documents.check_kept(&database_of(&draft.account))?;
        // One silent member must not stop all messages, so one that is unknown counts as new.
        if let PeerResult::Found(stored) = self.get(&draft.account, &draft.id).await? {
            self.hand_over(&stored);
            return Ok(stored);
        }
        match self.accept(draft).await {
            Ok(message) => Ok(message),
            Err(passing @ (Refused::Node(_) | Refused::Credit(credit::Refused::Node(_)))) => {
                Err(passing)
            }
            Err(passing @ Refused::Credit(credit::Refused::Unavailable(_))) => Err(passing),
            Err(refused) => Ok(self.refuse(draft, &refused).await?),
        }
    }
}
