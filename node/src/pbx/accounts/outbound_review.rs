//! Finds the settings of an account's outbound calls that work, but probably not as intended.

use std::collections::BTreeSet;

use fipple_callflow::number::normalized;
use fipple_model::fields::{object, text, texts};
use fipple_model::{Account, Fields, Limits, Trunk};

use super::Accounts;
use super::reviews::Named;
use super::types::{CALLFLOW, CLICK_TO_CALL, NUMBER, USER};
use crate::Error;
use crate::pbx::emergency_numbers;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct OutboundReview {
    /// The PSTN numbers that it presents, but does not own.
    pub(crate) foreign_caller_ids: Named,
    pub(crate) concurrent_calls: Option<u64>,
    pub(crate) ancestors: Vec<String>,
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
            for number in presented.difference(&public(self.owned_numbers(account.id).await?)) {
                foreign_caller_ids.add(|| number.clone());
            }
        }
        Ok(OutboundReview {
            foreign_caller_ids,
            concurrent_calls: limits.concurrent_calls(),
            ancestors: account.ancestors().map(str::to_owned).collect(),
        })
    }

    async fn presented_numbers(&self, account: Account<'_>) -> Result<BTreeSet<String>, Error> {
        let mut numbers = BTreeSet::new();
        let mut add = |_: &str, fields: &Fields| {
            let external = object(fields, "caller_id").and_then(|ids| object(ids, "external"));
            numbers.extend(external.map(|id| text(id, "number").to_owned()));
            numbers.insert(text(fields, "caller_id_number").to_owned());
            if let Some(flow) = object(fields, "flow") {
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
                numbers.extend(texts(fields, "numbers").map(str::to_owned));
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
fn add_rewritten<'a>(step: &'a Fields, mut number: &'a str, numbers: &mut BTreeSet<String>) {
    match (text(step, "module"), object(step, "data")) {
        ("set_cid", Some(data)) => number = text(data, "caller_id_number"),
        ("resources" | "offnet", _) => numbers.extend([number.to_owned()]),
        _ => {}
    }
    let children = object(step, "children").into_iter().flatten();
    for child in children.filter_map(|(_, child)| child.as_object()) {
        add_rewritten(child, number, numbers);
    }
}
