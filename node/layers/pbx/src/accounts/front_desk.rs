//! What writes to night service need beyond their schema.

use fipple_base::Error;
use fipple_callflow::override_end;
use fipple_model::{Account, Fields, TimeRule};

use super::Accounts;

impl Accounts {
    /// Lets a time rule's override last until its `reset_time`, unless the client has set an end.
    pub(super) async fn end_override(
        &self,
        account: &str,
        before: Option<&Fields>,
        after: &mut Fields,
    ) -> Result<(), Error> {
        let (old, new) = (before.map(TimeRule).unwrap_or_default(), TimeRule(after));
        let is_left_over = old.forced() != new.forced() && old.forced_until() == new.forced_until();
        if new.forced().is_none() || (new.forced_until().is_some() && !is_left_over) {
            return Ok(());
        }
        let own = self.account(account).await?.map(|entry| entry.fields()).unwrap_or_default();
        if let Some(end) = override_end(new, self.now_ms()?, Account::new(account, &own).timezone())
        {
            after.insert("enabled_until".to_owned(), end.into());
        }
        Ok(())
    }
}
