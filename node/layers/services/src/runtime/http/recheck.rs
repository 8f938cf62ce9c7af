//! Ends a long response when its client has lost the right to it.

use fipple_pbx::accounts::{Accounts, Caller, Rights};

use super::action::Action;
use crate::runtime::accounts::request::AccountRequest;

pub struct Recheck {
    accounts: Accounts,
    /// None for the admin key, which does not change while the node runs.
    token: Option<String>,
    account: String,
    action: Action,
}

impl Recheck {
    pub fn new(request: &AccountRequest, account: String) -> Self {
        let (state, token) = (&request.state, request.credential().unwrap_or_default());
        let token = (!state.admin_key.matches(token.as_bytes())).then(|| token.to_owned());
        Self { accounts: state.accounts.clone(), token, account, action: request.action }
    }

    /// Whether the client may still see everything in the account.
    pub async fn is_allowed(&self) -> bool {
        let Some(token) = &self.token else { return true };
        match self.accounts.authenticate(token).await {
            Ok(Caller::Operator) => true,
            Ok(caller) => {
                let Ok(caller) = self.action.admit(caller) else { return false };
                matches!(self.accounts.rights(&caller, &self.account).await, Ok(Rights::All))
            }
            Err(_) => false,
        }
    }
}
