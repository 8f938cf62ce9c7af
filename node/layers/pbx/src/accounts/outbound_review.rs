//! Finds the settings of an account's outbound calls that work, but probably not as intended.

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_callflow::number::normalized;
use fipple_model::{Account, Callflow, ClickToCall, Fields, Limits, Step, Trunk, User};

use super::Accounts;
use super::reviews::Named;
use super::types::{CALLFLOW, CLICK_TO_CALL, NUMBER, USER};
use crate::emergency_numbers;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OutboundReview {
    /// The PSTN numbers that it presents, but does not own.
    pub foreign_caller_ids: Named,
    /// Whether its calls get another number instead.
    pub replaces_caller_ids: bool,
    pub concurrent_calls: Option<u64>,
    pub ancestors: Vec<String>,
}

impl Accounts {
    pub(super) async fn review_outbound(
        &self,
        id: &str,
        fields: &Fields,
        limits: &Fields,
    ) -> Result<OutboundReview, Error> {
        let (account, limits) = (Account::new(id, fields), Limits(limits));
        let (country, mut foreign_caller_ids) =
            (emergency_numbers::country(account.fields), Named::default());
        let public = |numbers: BTreeSet<String>| -> BTreeSet<String> {
            let numbers = numbers.iter().map(|number| normalized(number, &country));
            numbers.filter(|number| number.starts_with('+')).collect()
        };
        let presented = public(self.presented_numbers(account).await?);
        if !presented.is_empty() {
            let mut allowed = public(self.owned_numbers(account.id).await?);
            allowed.extend(limits.approved_caller_ids().map(str::to_owned));
            for number in presented.difference(&allowed) {
                foreign_caller_ids.add(|| number.clone());
            }
        }
        Ok(OutboundReview {
            foreign_caller_ids,
            replaces_caller_ids: limits.has_own_caller_ids()
                && !self.suppliers(id).await?.is_empty(),
            concurrent_calls: limits.concurrent_calls(),
            ancestors: account.ancestors().map(str::to_owned).collect(),
        })
    }

    async fn presented_numbers(&self, account: Account<'_>) -> Result<BTreeSet<String>, Error> {
        let mut numbers = BTreeSet::new();
        let mut add = |_: &str, fields: &Fields| {
            // Each type of document has only one of these.
            numbers
                .insert(User::new("", fields).settings().caller_id("external").number.to_owned());
            numbers.extend(ClickToCall(fields).caller_id_number().map(str::to_owned));
            if let Some(flow) = Callflow(fields).first_step() {
                add_rewritten(flow, "", &mut numbers);
            }
        };
        add(account.id, account.fields);
        for kind in [USER, "device", CLICK_TO_CALL, CALLFLOW] {
            self.each(account.id, kind, &mut add).await?;
        }
        Ok(numbers)
    }

    /// On a provider's trunks only assigned numbers count: a tenant can put any in a callflow.
    async fn owned_numbers(&self, account: &str) -> Result<BTreeSet<String>, Error> {
        let mut numbers = BTreeSet::new();
        self.each(account, NUMBER, |number, _| numbers.extend([number.to_owned()])).await?;
        if self.suppliers(account).await?.is_empty() {
            self.each(account, CALLFLOW, |_, fields| {
                numbers.extend(Callflow(fields).numbers().map(str::to_owned));
            })
            .await?;
            self.each(account, "resource", |id, fields| {
                numbers.extend(Trunk::new(id, fields).fixed_caller_id().map(str::to_owned));
            })
            .await?;
        }
        Ok(numbers)
    }
}

/// Adds the numbers that `set_cid` steps pass on to a trunk.
fn add_rewritten<'a>(step: Step<'a>, mut number: &'a str, numbers: &mut BTreeSet<String>) {
    if step.module() == "set_cid" {
        number = step.data().caller_id_number();
    } else if Step::is_trunk_module(step.module()) {
        numbers.insert(number.to_owned());
    }
    for (_, child) in step.children() {
        add_rewritten(child, number, numbers);
    }
}
