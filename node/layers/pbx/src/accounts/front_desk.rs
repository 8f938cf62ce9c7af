//! What overrides routing for a while: night service, and emergency callbacks.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_callflow::override_end;
use fipple_model::{Account, Document, Fields, TimeRule};
use fipple_store::documents::database_of;

use super::Accounts;
use crate::emergency_callback::EmergencyCaller;

impl Accounts {
    /// For each callback number, the emergency caller whom it rings now, and the phone's name.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn awaited_callbacks(
        &self,
        account: &str,
        now_ms: u64,
    ) -> Result<Vec<(EmergencyCaller, String)>, Error> {
        let mut callers = EmergencyCaller::all(self.documents(), account).await?;
        callers.retain(|caller| caller.is_recent(now_ms));
        callers.sort_by_key(|caller| caller.called_at_ms);
        let mut latest = BTreeMap::new();
        for caller in callers {
            if let Some(phone) =
                self.documents().get(&database_of(account), &caller.device_id).await?
            {
                let name = Document(&phone.fields()).name().to_owned();
                latest.insert(caller.callback_number.clone(), (caller, name));
            }
        }
        Ok(latest.into_values().collect())
    }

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
