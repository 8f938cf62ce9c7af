//! Tells an account's admins about references that lead nowhere. No check of a write can prevent
//! them, since one site can delete what another one refers to.

use fipple_base::message;

use super::{Notice, Notices};

impl Notices {
    /// Call it after the accounts have been reviewed.
    pub(super) fn about_references(&self) -> Vec<Notice> {
        let accounts = self.accounts.with_dangling_references().into_iter();
        let notices = accounts.map(|(id, name, referrers)| {
            Notice::new(
                format!("dangling_references/{id}"),
                message!(
                    "Settings of {0} point at something that is empty or does not exist: {1}",
                    name,
                    referrers.message()
                ),
                "Calls fail there, or skip the step.",
                "Choose another target for each. The Numbers page lists them.",
            )
            .of_account(&id)
        });
        notices.collect()
    }
}
