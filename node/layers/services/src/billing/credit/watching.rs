//! Finds out when pots need a node.

use std::collections::BTreeSet;
use std::pin::pin;
use std::time::Duration;

use fipple_base::Error;
use fipple_control::switch::scripts::Script;
use fipple_store::documents::{ACCOUNT_DATABASE, PAYMENT_DOCUMENT, TYPE_INDEX};
use futures_util::StreamExt;
use futures_util::future::join3;
use futures_util::stream::FuturesUnordered;
use tokio::time::{Instant, sleep};

use super::Credit;
use super::books::{AboutSwitch, PAYMENT, WRITE_OFF};
use super::script::Attention;

/// How often a steward looks again while a call waits for money, and how often it polls a switch
/// whose events it does not get.
const ASK_INTERVAL: Duration = Duration::from_millis(400);

/// How many jobs a switch has at a time. An account has one for money and one for its copy, so a
/// busy one delays no other.
const ATTENDING_MAX: usize = 128;

/// A pot with hundreds of calls changes all the time, so its copies are this many bytes a second at
/// most, but no further apart than this.
const COPIED_BYTES_PER_S: f64 = 4_000.0;
const COPY_PAUSE_MAX: Duration = Duration::from_secs(10);

/// A copy costs the switch two scripts, and each call changes its pot three times. With the
/// round trips to a distant switch, a change is still copied within a second.
const COPY_PAUSE_MIN: Duration = Duration::from_millis(700);

/// How often all accounts are reconciled that nobody asks for, and the pause after each.
const ROUND_INTERVAL: Duration = Duration::from_secs(30);
const ROUND_PAUSE: Duration = Duration::from_millis(100);

/// The pause after the documents could not be read.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

impl Credit {
    /// Looks after the pots until it is canceled.
    pub(crate) async fn run(self) {
        let switches = self.stewards.for_each_switch(|switch| self.watch(switch));
        join3(switches, self.follow_payments(), self.make_rounds()).await;
    }

    async fn watch(&self, switch: String) {
        let mut wakeup = self.stewards.wakeups.credit.subscribe();
        let ever_woken = wakeup.clone();
        let (mut attending, mut busy) = (FuturesUnordered::new(), BTreeSet::new());
        loop {
            // A cluster without prepaid accounts asks its switches nothing. A call before the first
            // payment needs its answer too, or it would wait as long as for a busy node.
            let is_used = !self.accounts().is_empty() || ever_woken.has_changed().unwrap_or(false);
            let mut look = pin!(async {
                if is_used { self.attention(&switch).await } else { Some(Vec::new()) }
            });
            let wanted = loop {
                tokio::select! {
                    biased;
                    Some(done) = attending.next() => drop(busy.remove(&done)),
                    wanted = &mut look => break wanted,
                }
            };
            let has_failed = wanted.is_none();
            for (account, attention) in wanted.into_iter().flatten() {
                // Money must not wait for the pause between two copies, nor a copy for the money.
                let money = (attention == Attention::Money).then(|| (account.clone(), true));
                for job in money.into_iter().chain([(account, false)]) {
                    if busy.len() < ATTENDING_MAX && busy.insert(job.clone()) {
                        attending.push(self.attend(&switch, job));
                    }
                }
            }
            tokio::select! {
                biased;
                Some(done) = attending.next() => drop(busy.remove(&done)),
                () = sleep(ASK_INTERVAL), if has_failed => {}
                () = self.stewards.wait_for_work(&switch, &mut wakeup, ASK_INTERVAL) => {}
            }
        }
    }

    /// Does what a pot needs, and pauses before it may ask again. Returns its argument.
    async fn attend(&self, switch: &str, (account, needs_money): (String, bool)) -> (String, bool) {
        let done = if needs_money {
            self.reconcile(&account, Some(switch)).await.map(|_| ASK_INTERVAL)
        } else {
            self.copy_pot(&account, switch).await
        };
        let pause = done.unwrap_or_else(|error| {
            tracing::warn!(switch, account, %error, "cannot update a pot, retrying");
            RETRY_PAUSE
        });
        sleep(pause).await;
        (account, needs_money)
    }

    /// Stores a copy of a pot. Returns how long the next one has to wait.
    async fn copy_pot(&self, account: &str, switch: &str) -> Result<Duration, Error> {
        let begun = Instant::now();
        let write_offs: Vec<AboutSwitch> = self.all(account, WRITE_OFF).await?;
        if write_offs.iter().any(|lost| lost.switch == switch)
            || !self.stewards.may_serve(switch, account)
        {
            return self.reconcile(account, Some(switch)).await.map(|_| ASK_INTERVAL);
        }
        let Some(pot) =
            self.change((account, switch), Script::CREDIT.verb("read"), &[&"copy"]).await
        else {
            return Ok(ASK_INTERVAL);
        };
        self.store((account, switch), &pot).await?;
        let pause = Duration::from_secs_f64(pot.text().len() as f64 / COPIED_BYTES_PER_S);
        Ok(pause.clamp(COPY_PAUSE_MIN, COPY_PAUSE_MAX).saturating_sub(begun.elapsed()))
    }

    /// Reconciles an account as soon as it has a payment or a write-off, if that is up to this
    /// node.
    async fn follow_payments(&self) {
        let (mut changed, mut count) = (self.documents.changed(), None);
        loop {
            changed.mark_unchanged();
            let (next, places) = self.documents.changed_since(count);
            let is_news = places.is_some();
            let places = match places {
                Some(places) => Ok(places),
                None => self.documents.find_everywhere(TYPE_INDEX, PAYMENT).await,
            };
            let Ok(places) = places else {
                sleep(RETRY_PAUSE).await;
                continue;
            };
            count = Some(next);
            let own = places.iter().filter(|(_, id)| id.starts_with(PAYMENT_DOCUMENT));
            let accounts = own.filter_map(|(database, _)| database.strip_prefix(ACCOUNT_DATABASE));
            let accounts: BTreeSet<_> = accounts.map(str::to_owned).collect();
            self.accounts().extend(accounts.iter().cloned());
            if !accounts.is_empty() {
                self.stewards.wakeups.credit.send_replace(());
            }
            for account in accounts.iter().filter(|_| is_news) {
                self.reconcile_if_chosen(account).await;
            }
            if changed.changed().await.is_err() {
                return;
            }
        }
    }

    /// Completes what nobody waits for: moves, shares and checkpoints.
    async fn make_rounds(&self) {
        loop {
            sleep(ROUND_INTERVAL).await;
            let accounts = self.accounts().clone();
            for account in accounts {
                if self.reconcile_if_chosen(&account).await {
                    sleep(ROUND_PAUSE).await;
                }
            }
        }
    }

    async fn reconcile_if_chosen(&self, account: &str) -> bool {
        let is_chosen = self.stewards.is_chosen_for(account);
        if is_chosen && let Err(error) = self.reconcile(account, None).await {
            tracing::warn!(account, %error, "cannot reconcile the credit, retrying");
        }
        is_chosen
    }
}
