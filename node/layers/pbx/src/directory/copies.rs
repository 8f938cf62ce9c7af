//! Keeps the switch's own copies of its phones up to date (`offline` says what they are for).

use std::collections::BTreeSet;
use std::future::pending;
use std::mem::take;
use std::time::Duration;

use fipple_base::Error;
use fipple_control::switch::scripts::{FileSet, PutError, SwitchFiles};
use fipple_control::switch::service::SwitchApi;
use tokio::time::{Instant, sleep_until};

use super::{Directory, shared_logins};

/// How often changed accounts are copied while changes keep coming. The switch then reads its whole
/// configuration, which takes it some 50 ms.
const ROUND_INTERVAL: Duration = Duration::from_secs(60);

/// How many rounds may come sooner after a quiet time: a phone without a copy cannot be called
/// while no node answers the switch.
const EARLY_ROUNDS: u32 = 10;

/// How long a round waits for changes that belong together, such as a user and his phone.
const GATHERING: Duration = Duration::from_millis(500);

/// How long a node that has just attached copies accounts before the switch forgets what it knows
/// about phones. Phones that were disabled meanwhile are to be locked out within five seconds.
const COPYING_FIRST: Duration = Duration::from_secs(2);

/// How long the node pauses after each command, compared with how long it took. Without the pause,
/// calls would wait while thousands of accounts are copied, or one with thousands of phones.
const PAUSE_FACTOR: u32 = 5;

/// How many steps of a round go without that pause: enough for an office's account. A busy switch
/// makes the pauses long, and a new phone needs its copy to call 911 without a node.
const UNPAUSED_STEPS: u32 = 32;

/// The pause before an account is tried again whose key is missing, as on a node that has just
/// joined.
const KEY_WAIT: Duration = Duration::from_secs(5);

/// What the switch has copies of.
pub(super) struct Copies {
    accounts: BTreeSet<String>,
    /// Of these, those to copy again in the next round.
    outdated: BTreeSet<String>,
    /// Of these, those whose key this node lacks. They must not hold up the others.
    locked: BTreeSet<String>,
    /// The accounts whose phones have not changed since a barrier confirmed them.
    pub(super) confirmed: BTreeSet<String>,
    files: SwitchFiles,
    /// Whether the switch still has to read some of them.
    is_unread: bool,
    /// When the round that is under way has begun.
    round: Option<Instant>,
    /// The steps taken in that round.
    steps: u32,
    /// When the next round could begin if none had come early.
    regular_round: Instant,
    /// None while there is nothing to copy.
    next_copy: Option<Instant>,
}

impl Copies {
    pub(super) fn new() -> Self {
        Self {
            accounts: BTreeSet::new(),
            outdated: BTreeSet::new(),
            locked: BTreeSet::new(),
            confirmed: BTreeSet::new(),
            files: SwitchFiles::new(FileSet::PHONES),
            is_unread: false,
            round: None,
            steps: 0,
            regular_round: Instant::now(),
            next_copy: Some(Instant::now()),
        }
    }

    /// Waits until it is time for [`Directory::copy_next`].
    pub(super) async fn due(&self) {
        match self.next_copy {
            Some(time) => sleep_until(time).await,
            None => pending().await,
        }
    }

    /// The phones of these accounts have changed.
    pub(super) fn outdate(&mut self, mut accounts: BTreeSet<String>) {
        for account in &accounts {
            self.confirmed.remove(account);
        }
        accounts.retain(|account| self.accounts.contains(account));
        if !accounts.is_empty() {
            self.outdated.extend(accounts);
            self.plan_round();
        }
    }

    pub(super) fn outdate_all(&mut self) {
        self.confirmed.clear();
        self.outdate(self.accounts.clone());
    }

    /// Plans a round, unless one is planned or under way.
    pub(super) fn plan_round(&mut self) {
        let now = Instant::now();
        let regular = self.regular_round.saturating_duration_since(now);
        let wait = regular.saturating_sub(ROUND_INTERVAL * EARLY_ROUNDS).max(GATHERING);
        self.next_copy.get_or_insert(now + wait);
    }

    fn begin_round(&mut self) {
        let (now, outdated) = (Instant::now(), take(&mut self.outdated));
        self.accounts.retain(|account| !outdated.contains(account));
        let locked = take(&mut self.locked);
        self.accounts.retain(|account| !locked.contains(account));
        (self.round, self.steps) = (Some(now), 0);
        if locked.is_empty() || !outdated.is_empty() {
            self.regular_round = self.regular_round.max(now) + ROUND_INTERVAL;
        }
    }

    fn pause_after(&mut self, took: Duration) -> Duration {
        self.steps += 1;
        if self.steps > UNPAUSED_STEPS { took * PAUSE_FACTOR } else { Duration::ZERO }
    }

    fn end_round(&mut self) {
        (self.round, self.next_copy) = (None, None);
        if !self.outdated.is_empty() {
            self.plan_round();
        } else if !self.locked.is_empty() {
            self.next_copy = Some(Instant::now() + KEY_WAIT);
        }
    }

    async fn send_next(&mut self, switch: &str, api: &SwitchApi) -> Result<(), Error> {
        let has_changed = self.files.step(api).await.map(|reply| reply.is_some());
        self.is_unread |= tolerate_refusal(switch, has_changed)?;
        Ok(())
    }

    async fn send_queued(&mut self, switch: &str, api: &SwitchApi) -> Result<(), Error> {
        while self.files.is_sending() {
            self.send_next(switch, api).await?;
        }
        Ok(())
    }

    async fn read_by(&mut self, api: &SwitchApi) -> Result<(), Error> {
        if self.is_unread {
            api.run("reloadxml").await?;
            self.is_unread = false;
        }
        Ok(())
    }
}

impl Directory {
    /// Copies as many accounts as a node can when it has just attached.
    pub(super) async fn copy_first(
        &self,
        switch: &str,
        api: &SwitchApi,
        copies: &mut Copies,
    ) -> Result<(), Error> {
        *copies = Copies::new();
        copies.files = FileSet::PHONES.read(api).await?;
        // An account may have changed or been deleted while no node was attached.
        let stored = copies.files.names().filter(|name| *name != shared_logins::COPY);
        self.seen().entry(switch.to_owned()).or_default().extend(stored.cloned());
        let until = Instant::now() + COPYING_FIRST;
        while Instant::now() < until && self.copy_one(switch, api, copies).await? {}
        copies.read_by(api).await
    }

    /// Sends one part of an account, if one is left in this round, and sets when to go on.
    pub(super) async fn copy_next(
        &self,
        switch: &str,
        api: &SwitchApi,
        copies: &mut Copies,
    ) -> Result<(), Error> {
        let begun = Instant::now();
        // A round over thousands of accounts must not hold back later changes.
        if copies.round.is_none_or(|round| begun >= round + ROUND_INTERVAL) {
            copies.read_by(api).await?;
            copies.begin_round();
        }
        if self.copy_one(switch, api, copies).await? {
            copies.next_copy = Some(Instant::now() + copies.pause_after(begun.elapsed()));
        } else {
            copies.read_by(api).await?;
            self.copy_shared_logins(switch, api, copies).await?;
            copies.end_round();
        }
        Ok(())
    }

    /// Brings the copy of one account up to date, outside of a round. False if it cannot.
    pub(super) async fn copy_now(
        &self,
        switch: &str,
        api: &SwitchApi,
        account: &str,
        copies: &mut Copies,
    ) -> Result<bool, Error> {
        if !self.seen().get(switch).is_some_and(|accounts| accounts.contains(account)) {
            return Ok(true);
        }
        // A round may be sending an older text.
        copies.send_queued(switch, api).await?;
        let text = match self.offline_copy(switch, account).await {
            Ok(Some(text)) => text,
            Ok(None) | Err(Error::SecretsLocked) => return Ok(false),
            Err(error) => return Err(error),
        };
        copies.files.want(account, &text);
        copies.send_queued(switch, api).await?;
        copies.read_by(api).await?;
        if copies.next_copy.is_some() {
            self.copy_shared_logins(switch, api, copies).await?;
        }
        Ok(copies.files.has(account, &text))
    }

    /// Only the keeper of a managed switch reads them.
    async fn copy_shared_logins(
        &self,
        switch: &str,
        api: &SwitchApi,
        copies: &mut Copies,
    ) -> Result<(), Error> {
        if self.routes.catalog.now().get(switch).is_none_or(|switch| switch.home().is_none()) {
            return Ok(());
        }
        let text = self.shared_logins(switch).await?;
        tolerate_refusal(switch, copies.files.put(api, shared_logins::COPY, &text).await).map(drop)
    }

    /// False if the switch has a copy of all accounts.
    async fn copy_one(
        &self,
        switch: &str,
        api: &SwitchApi,
        copies: &mut Copies,
    ) -> Result<bool, Error> {
        if copies.files.is_sending() {
            copies.send_next(switch, api).await?;
            return Ok(true);
        }
        let Some(account) = self.account_without_copy(switch, &copies.accounts) else {
            return Ok(false);
        };
        let copy = self.offline_copy(switch, &account).await;
        if matches!(copy, Err(Error::SecretsLocked)) {
            tracing::warn!(switch, account, "cannot copy an account's phones without its key");
            copies.accounts.insert(account.clone());
            copies.locked.insert(account);
            return Ok(true);
        }
        if let Some(text) = copy? {
            copies.files.want(&account, &text);
        } else {
            tracing::warn!(
                switch,
                account,
                "this node cannot update the switch's copy of the account's phones: let it keep \
                 the account and reach a node that has it, or new phones cannot register or call \
                 911 while no node answers"
            );
        }
        copies.accounts.insert(account);
        Ok(true)
    }
}

/// A copy that the switch refuses counts as unchanged, and does not hold up the others.
fn tolerate_refusal(switch: &str, has_changed: Result<bool, PutError>) -> Result<bool, Error> {
    let Err(PutError::Refused { name, problem }) = has_changed else { return Ok(has_changed?) };
    tracing::warn!(
        switch,
        account = name,
        answer = problem,
        "the switch has no copy of the account's phones: they cannot register or call 911 while \
         no node answers"
    );
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn changes_are_copied_at_once_until_they_keep_coming() {
        let mut copies = Copies::new();
        copies.end_round();
        let mut waits = Vec::new();
        for _ in 0..EARLY_ROUNDS + 3 {
            let changed = Instant::now();
            copies.accounts.insert("acme".to_owned());
            copies.outdate(BTreeSet::from(["acme".to_owned()]));
            copies.due().await;
            waits.push(changed.elapsed());
            copies.begin_round();
            assert!(copies.accounts.is_empty());
            copies.end_round();
        }
        assert!(waits[..EARLY_ROUNDS as usize].iter().all(|wait| *wait == GATHERING), "{waits:?}");
        assert_eq!(waits.last(), Some(&ROUND_INTERVAL));
    }

    #[tokio::test]
    async fn only_a_long_round_pauses() {
        let (mut copies, took) = (Copies::new(), Duration::from_millis(200));
        for _ in 0..2 {
            copies.begin_round();
            assert!((0..UNPAUSED_STEPS).all(|_| copies.pause_after(took).is_zero()));
            assert_eq!(copies.pause_after(took), Duration::from_secs(1));
        }
    }

    #[tokio::test]
    async fn changes_of_accounts_without_phones_on_the_switch_cost_no_round() {
        let mut copies = Copies::new();
        copies.end_round();
        copies.outdate(BTreeSet::from(["elsewhere".to_owned()]));
        assert_eq!(copies.next_copy, None);
    }
}
