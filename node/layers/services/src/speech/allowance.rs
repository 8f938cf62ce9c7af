//! What accounts may have a node render, transcribe and download in an hour.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_model::{Account, Limits};
use fipple_store::documents::database_of;
use tokio::time::Instant;

use crate::runtime::outbox::Outbox;

const HOUR: Duration = Duration::from_secs(3_600);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Resource {
    /// Sent to the operator's speech service, which may charge for them.
    Characters,
    /// The same for fipple's prompts, which are rendered in advance and must not silence calls.
    PromptCharacters,
    /// Sent to the account's own speech service.
    OwnCharacters,
    /// Of voicemail that is sent to the operator's transcription service.
    Seconds,
    /// Put on switches, whose disks hold them for a while.
    Bytes,
}

/// An hourly limit, and the account whose use counts against it.
pub(super) struct Quota {
    pub(super) account: String,
    pub(super) limit: u64,
}

impl Quota {
    /// The quotas on the operator's services that apply to an account. Each covers the account that
    /// has it and all below, so creating sub-accounts gains nothing. A top-level account without a
    /// limit of its own has the `default`.
    pub(super) async fn of_tree(
        outbox: &Outbox,
        account: &str,
        default: u64,
        limit_of: fn(Limits<'_>) -> Option<u64>,
    ) -> Result<Vec<Self>, Error> {
        // The operator's own test.
        if account.is_empty() {
            return Ok(Vec::new());
        }
        let own = outbox.fields(&database_of(account), account).await?.unwrap_or_default();
        let mut chain: Vec<_> = Account::new(account, &own).ancestors().collect();
        chain.push(account);
        let mut quotas = Vec::new();
        for id in chain {
            let database = database_of(id);
            // As for calls, an ancestor that was not imported with the account imposes nothing.
            if id != account && matches!(outbox.documents.get(&database, id).await, Ok(None)) {
                continue;
            }
            let limits = outbox.fields(&database, Limits::ID).await?.unwrap_or_default();
            let limit = limit_of(Limits(&limits)).or(quotas.is_empty().then_some(default));
            quotas.extend(limit.map(|limit| Self { account: id.to_owned(), limit }));
        }
        Ok(quotas)
    }
}

/// When an hour began, and how much was used in it.
type Hour = (Instant, u64);

/// Each account's use. Clones share it.
#[derive(Clone, Default)]
pub(super) struct Allowance(Arc<Mutex<BTreeMap<(String, Resource), Hour>>>);

impl Allowance {
    /// Counts an amount against all of the quotas, or against none.
    ///
    /// # Errors
    /// The limit that it would exceed.
    pub(super) fn take(&self, quotas: &[Quota], what: Resource, amount: usize) -> Result<(), u64> {
        let mut all = self.0.locked();
        all.retain(|_, (since, _)| since.elapsed() < HOUR);
        for Quota { account, limit } in quotas {
            let used = all.get(&(account.clone(), what)).map_or(0, |(_, used)| *used);
            if used + amount as u64 > *limit {
                return Err(*limit);
            }
        }
        for Quota { account, .. } in quotas {
            let (_, used) = all.entry((account.clone(), what)).or_insert((Instant::now(), 0));
            *used += amount as u64;
        }
        Ok(())
    }

    /// Returns an amount that was taken, but not used.
    pub(super) fn refund(&self, quotas: &[Quota], what: Resource, amount: usize) {
        let mut all = self.0.locked();
        for Quota { account, .. } in quotas {
            if let Some((_, used)) = all.get_mut(&(account.clone(), what)) {
                *used = used.saturating_sub(amount as u64);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn quota(account: &str, limit: u64) -> Quota {
        Quota { account: account.to_owned(), limit }
    }

    #[tokio::test(start_paused = true)]
    async fn each_account_has_its_own_hour() {
        let allowance = Allowance::default();
        let take = |account, amount| {
            allowance.take(&[quota(account, 10)], Resource::Characters, amount).is_ok()
        };
        assert_eq!(
            [take("a", 8), take("a", 3), take("a", 2), take("b", 9)],
            [true, false, true, true]
        );
        tokio::time::advance(HOUR).await;
        assert!(take("a", 10));
    }

    #[tokio::test(start_paused = true)]
    async fn a_parent_pays_for_what_its_sub_accounts_get_and_for_nothing_else() {
        let allowance = Allowance::default();
        let limited = [quota("parent", 10), quota("child", 4)];
        let sibling = [quota("parent", 10)];
        assert_eq!(allowance.take(&limited, Resource::Seconds, 5), Err(4));
        assert_eq!(allowance.take(&limited, Resource::Seconds, 4), Ok(()));
        assert_eq!(allowance.take(&sibling, Resource::Seconds, 7), Err(10));
        allowance.refund(&limited, Resource::Seconds, 4);
        assert_eq!(allowance.take(&sibling, Resource::Seconds, 10), Ok(()));
    }
}
