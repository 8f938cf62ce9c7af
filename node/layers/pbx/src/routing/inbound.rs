//! What a call from the PSTN meets before its callflow: the number's assignment, blacklists, and
//! the callback after an emergency call.

use fipple_base::Error;
use fipple_callflow::engine::{Account, Fields};
use fipple_control::calls::AccountCall;
use fipple_store::documents::{TYPE_INDEX, database_of};
use serde_json::json;

use super::Router;
use super::origin::{forms, is_within};
use super::selection::{Rule, Selection};
use crate::emergency_callback::EmergencyCaller;

/// How long a callback rings the phone before the number's callflow takes over.
const CALLBACK_RING_SECONDS: u64 = 30;

impl Router {
    /// What an outside caller reaches; none if the caller is blacklisted in any of these forms.
    /// `device` is the one [`Self::awaiting_callback`].
    pub(super) async fn inbound_selection(
        &self,
        account: &Account,
        callers: &[&str],
        (dialed, default): (&str, Option<&str>),
        device: Option<&str>,
        call: Option<&AccountCall<'_>>,
    ) -> Result<Option<Selection>, Error> {
        let is_blocked = self.is_blocked(account, callers, call).await?;
        // Dispatchers often withhold their number, so no blacklist stops a callback.
        if is_blocked && device.is_none() {
            return Ok(None);
        }
        let mut selection = self.selection(account, dialed, false).await?;
        if let (Rule::Nothing, Some(extension)) = (&selection.rule, default) {
            selection = self.selection(account, extension, false).await?;
        }
        if let Some(id) = device {
            let data =
                json!({ "id": id, "timeout": CALLBACK_RING_SECONDS, "emergency_callback": true });
            let mut step =
                Fields::from_iter([("module".into(), "device".into()), ("data".into(), data)]);
            if let (Rule::Callflow(id), false) = (&selection.rule, is_blocked) {
                let usual = json!({ "_": { "module": "callflow", "data": { "id": id } } });
                step.insert("children".to_owned(), usual);
            }
            selection.program = self.compile_step(&selection.program, step).await?;
        }
        Ok(Some(selection))
    }

    /// The device that last gave this number to a dispatcher. No call fails for want of a document.
    ///
    /// # Errors
    /// If the call's switch may know one, and cannot be reached.
    pub(super) async fn awaiting_callback(
        &self,
        account: &Account,
        dialed: &str,
        call: Option<&AccountCall<'_>>,
    ) -> Result<Option<String>, Error> {
        let now_ms = self.host.clock.unix_ms();
        let at_switch = match call {
            Some(call) => EmergencyCaller::at_switch(call, account, now_ms).await?,
            None => Vec::new(),
        };
        let read = async { Ok(EmergencyCaller::all(&self.documents, &account.id).await?.into()) };
        let stored = self.emergency_callers.get(&self.documents, &account.id, read).await;
        let stored = stored.unwrap_or_default();
        let waiting = stored.iter().chain(&at_switch).filter(|caller| {
            caller.is_recent(now_ms)
                && forms(dialed, &[&account.country]).contains(&caller.callback_number)
        });
        Ok(waiting.max_by_key(|caller| caller.called_at_ms).map(|caller| caller.device_id.clone()))
    }

    /// Whether a carrier's call to this number arrives in this account.
    pub async fn receives(&self, account: &str, number: &str) -> Result<bool, Error> {
        let trunks = self.documents.find_all(&database_of(account), TYPE_INDEX, "resource").await?;
        if !trunks.iter().any(|trunk| fipple_model::is_enabled(&trunk.fields())) {
            return Ok(self.number_owner(number, &[]).await?.is_some_and(|it| it.id == account));
        }
        let own = self.account(account).await?;
        match self.number_owner(number, &[&own.country]).await? {
            Some(owner) if is_within(&owner, account) => Ok(owner.id == account),
            _ => Ok(self.select(&own, number, false).await?.is_some()),
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn constants_match_the_shared_vectors() {
        crate::vectors::assert_constant("callback", "RING_SECONDS", super::CALLBACK_RING_SECONDS);
    }
}
