//! Prepaid credit that no call can reach any more.

use super::{Notice, Notices};

impl Notices {
    /// One notice for each switch that was removed with its pots.
    pub(super) async fn about_credit(&self) -> Vec<Notice> {
        let stranded = |switch: String| {
            Notice::new(
                format!("stranded_credit/{switch}"),
                format!("The removed switch {switch} still holds prepaid credit"),
                "Accounts cannot spend their whole balance.",
                format!("If it is gone for good, run `fipple credit write-off {switch}`."),
            )
        };
        self.credit.removed_switches().await.into_iter().map(stranded).collect()
    }
}
