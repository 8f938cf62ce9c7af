//! Lets one request at a time work on an idempotency key.
//!
//! Two that overlap could each find no call, and then choose different switches.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};

use fipple_cluster::net::Locked;
use tokio::sync::{Mutex as Turn, OwnedMutexGuard};

/// The keys in use, by their calls' IDs. There are no more than REST has requests.
#[derive(Default)]
pub struct KeyTurns(Mutex<BTreeMap<String, Weak<Turn<()>>>>);

impl KeyTurns {
    pub(super) async fn wait_for(&self, id: &str) -> OwnedMutexGuard<()> {
        let turn = {
            let mut all = self.0.locked();
            all.retain(|_, turn| turn.strong_count() > 0);
            let turn = all.get(id).and_then(Weak::upgrade).unwrap_or_default();
            all.insert(id.to_owned(), Arc::downgrade(&turn));
            turn
        };
        turn.lock_owned().await
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_repeat_waits_for_the_first_request_but_other_keys_do_not() {
        let turns = KeyTurns::default();
        let first = turns.wait_for("one").await;
        assert!(turns.wait_for("one").now_or_never().is_none());
        assert!(turns.wait_for("other").now_or_never().is_some());
        drop(first);
        assert!(turns.wait_for("one").now_or_never().is_some());
        assert_eq!(turns.0.locked().len(), 1);
    }
}
