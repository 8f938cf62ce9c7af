//! Compares the copies on a switch with what the nodes have. The switch's steward does this.
//!
//! A copy is released once two full members have its item, restored if none has, and deleted with
//! its item. `audit` decides that for one copy; this file says when.

mod audit;

use std::collections::BTreeSet;
use std::time::Duration;

use fipple_control::switch::scripts::{Link, SpoolError};
use fipple_model::Audio;
use fipple_pbx::media::switch_copies::{SwitchCopies, SwitchCopy};
use fipple_pbx::media::{Sounds, may_have_recording};
use fipple_protocol::NodeId;
use fipple_protocol::peer::Refusal;
use fipple_store::documents::ACCOUNT_DATABASE;
use fipple_store::journal::{Log, day_of};
use fipple_store::retention::Retention;
use futures_util::future::join;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use self::audit::{Audit, Missing};
use crate::runtime::stewards::Stewards;

/// The pause between audits while there is progress. An empty folder costs the switch one script.
const AUDIT_INTERVAL: Duration = Duration::from_secs(10);

/// The pause doubles up to this while copies stay as they are: an audit reads all of them.
const RETRY_MAX: Duration = Duration::from_secs(3_600);

/// The pause while no second member can store anything. Only expiry changes a copy then.
const LONE_INTERVAL: Duration = Duration::from_secs(24 * 3_600);

/// The pause for a switch whose scripts keep no copies. Without any, each look logs an error there.
const NO_SCRIPT_PAUSE: Duration = Duration::from_secs(300);

/// How often the steward checks whether the members or the rules have changed, in memory.
const TICK: Duration = Duration::from_secs(2);

/// How long the switch may take for one command.
const PATIENCE: Duration = Duration::from_secs(10);

#[derive(Clone)]
pub(crate) struct Auditor {
    pub(crate) stewards: Stewards,
    pub(crate) log: Log,
    pub(crate) sounds: Sounds,
    pub(crate) retention: Retention,
}

/// What decides the fate of copies. Any change calls for an audit.
#[derive(PartialEq)]
struct Circumstances {
    /// The running full members, each with its start and whether it can store.
    members: Vec<(NodeId, u64, bool)>,
    periods: String,
    orders: usize,
    day: Option<u32>,
}

impl Auditor {
    pub(crate) async fn run(self) {
        self.stewards.for_each_switch(|switch| self.look_after(switch)).await;
    }

    async fn look_after(&self, switch: String) {
        let link = |command| async {
            let answer = self.stewards.run(&switch, command, PATIENCE).await;
            answer.map_err(|detail| Refusal::TimedOut { detail })
        };
        let audit_due = Notify::new();
        let following = self.follow_changes(&switch, &link, &audit_due);
        join(following, self.keep_auditing(&switch, &link, &audit_due)).await;
    }

    fn circumstances(&self) -> Circumstances {
        let all = self.stewards.members();
        let rules = self.retention.rules();
        let running = self.log.holders().into_iter().filter(|one| one.is_full && one.is_up);
        let members = running.map(|holder| {
            let started_at_ms = all.all.get(&holder.node).map_or(0, |one| one.started_at_ms);
            (holder.node, started_at_ms, holder.can_store)
        });
        Circumstances {
            members: members.collect(),
            periods: rules.version(),
            orders: rules.orders().len(),
            day: rules.now_ms.map(day_of),
        }
    }

    async fn keep_auditing(&self, switch: &str, link: &dyn Link, audit_due: &Notify) {
        let mut missing = Missing::default();
        let mut retry_pause = AUDIT_INTERVAL;
        loop {
            let before = self.circumstances();
            let is_lone = before.members.iter().filter(|(.., can_store)| *can_store).count() < 2;
            let outcome = match SwitchCopies::open(link).await {
                Ok(Some(copies)) => {
                    let audit = Audit { auditor: self, switch, link, copies };
                    audit.all(&mut missing).await.map(Some)
                }
                Ok(None) => Ok(None),
                Err(error) => Err(error),
            };
            let pause = match outcome {
                Ok(None) => NO_SCRIPT_PAUSE,
                Ok(Some(tally)) if is_lone && tally.undecided == 0 => LONE_INTERVAL,
                Ok(Some(tally)) if tally.has_progress || tally.undecided + tally.single == 0 => {
                    retry_pause = AUDIT_INTERVAL;
                    AUDIT_INTERVAL
                }
                Err(SpoolError::Unanswered(_)) => AUDIT_INTERVAL,
                stuck => {
                    if let Err(error) = stuck {
                        tracing::warn!(switch, ?error, "cannot check the copies on the switch");
                    }
                    let pause = retry_pause;
                    retry_pause = RETRY_MAX.min(2 * pause);
                    pause
                }
            };
            let due = Instant::now() + pause;
            while Instant::now() < due {
                let is_prompted = timeout(TICK, audit_due.notified()).await.is_ok();
                if is_prompted || self.circumstances() != before {
                    retry_pause = AUDIT_INTERVAL;
                    break;
                }
            }
        }
    }

    /// Passes each change of a document on to its copy at once: if this node's disk died before the
    /// next audit, nobody would know that a message was deleted.
    async fn follow_changes(&self, switch: &str, link: &dyn Link, audit_due: &Notify) {
        let documents = &self.stewards.documents;
        let mut changed = documents.changed();
        let mut count = documents.changed_since(None).0;
        while changed.changed().await.is_ok() {
            let (latest, places) = documents.changed_since(Some(count));
            count = latest;
            let mut needs_audit = places.is_none();
            for (database, document) in places.into_iter().flatten().collect::<BTreeSet<_>>() {
                let Some(account) = database.strip_prefix(ACCOUNT_DATABASE) else { continue };
                if may_have_recording(&document) {
                    let place = (database.as_str(), account, document.as_str());
                    // After a failure, the audit does the rest.
                    needs_audit = needs_audit || self.follow(switch, link, place).await.is_err();
                } else if account == document {
                    let is_gone = matches!(documents.get(&database, account).await, Ok(None));
                    needs_audit |= is_gone;
                }
            }
            if needs_audit {
                audit_due.notify_one();
            }
        }
    }

    async fn follow(
        &self,
        switch: &str,
        link: &dyn Link,
        (database, account, document): (&str, &str, &str),
    ) -> Result<(), SpoolError> {
        if let Some(entry) = self.stewards.documents.get(database, document).await?
            && Audio(&entry.fields()).switch().is_some_and(|origin| origin != switch)
        {
            return Ok(());
        }
        let Some(copies) = SwitchCopies::open(link).await? else { return Ok(()) };
        if let Some(copy) = copies.get(SwitchCopy::name_of_media(account, document)).await? {
            Audit { auditor: self, switch, link, copies }.one(&copy, None).await?;
        }
        Ok(())
    }
}
