//! Notices about the outbound policy: foreign caller IDs, and what parent accounts impose.

use std::collections::BTreeMap;

use fipple_base::message;
use fipple_pbx::accounts::quantities::ACCOUNT_PAID_CALLS;
use fipple_pbx::accounts::reviews::Named;

use super::{Notice, Notices};

impl Notices {
    /// Call it after the accounts have been reviewed.
    pub(super) fn about_outbound_calls(&self) -> Vec<Notice> {
        let (reviews, mut found) = (self.accounts.outbound_reviews(), Vec::new());
        let mut capped: BTreeMap<_, (Named, bool)> = BTreeMap::new();
        for (id, (name, review)) in &reviews {
            let numbers = &review.foreign_caller_ids;
            if numbers.count > 0 {
                let effect = if review.replaces_caller_ids {
                    "These calls present its main number instead, or none."
                } else {
                    "The calls still go out, but carriers may reject them or flag them as spoofed."
                };
                let notice = Notice::new(
                    format!("foreign_caller_id/{id}"),
                    message!(
                        "{0} presents caller IDs that it does not own: {1}",
                        name,
                        numbers.message()
                    ),
                    effect,
                    "Change the caller ID, or have the number added to the account.",
                );
                found.push(notice.of_account(id));
            }
            for ancestor in &review.ancestors {
                if let Some((parent, above)) = reviews.get(ancestor)
                    && let Some(limit) = above.concurrent_calls
                {
                    let (names, is_too_low) = capped.entry((ancestor, parent, limit)).or_default();
                    names.add(|| name.clone());
                    // The default is meant for a single office.
                    *is_too_low |= review.concurrent_calls.is_some_and(|own| own > limit)
                        || limit == ACCOUNT_PAID_CALLS
                            && (names.count > 1 || review.concurrent_calls.is_none());
                }
            }
        }
        capped.retain(|_, (_, is_too_low)| *is_too_low);
        found.extend(capped.into_iter().map(|((id, parent, limit), (names, _))| {
            Notice::new(
                format!("parent_limit/{id}"),
                message!(
                    "The call limit of {0} also caps its sub-accounts: {1}",
                    parent,
                    names.message()
                ),
                message!("Together with it, they get no more than {0} concurrent calls.", limit),
                message!("If that is too few, run `fipple account limit {0} CALLS`.", id),
            )
        }));
        found
    }

    /// What a branch finds if no full member has sent it the policy of a parent account.
    pub(super) async fn about_missing_policy(&self) -> Option<Notice> {
        if self.documents.keeps_everything() {
            return None;
        }
        let mut names = Named::default();
        for account in self.documents.accounts_kept_apart() {
            if self.router.chains.is_incomplete(&account).await.unwrap_or(false) {
                let name = self.accounts.name_or_id(&account).await;
                names.add(|| name);
            }
        }
        (names.count > 0).then(|| {
            Notice::new(
                "branch_policy",
                message!(
                    "A branch lacks the outbound policy of the accounts above {0}",
                    names.message()
                ),
                "Calls go out there without the parent accounts' restrictions and limits.",
                "Upgrade a full member that keeps all accounts, and check the branch's link.",
            )
        })
    }
}
