//! Prepaid credit that no call can reach any more.

use async_trait::async_trait;
use fipple_base::{Error, message};

use super::Credit;
use crate::runtime::health::{HealthCheck, Notice};

#[async_trait]
impl HealthCheck for Credit {
    /// One notice for each switch that was removed with its pots.
    async fn in_depth(&self) -> Result<Vec<Notice>, Error> {
        let stranded = |switch: String| {
            Notice::new(
                format!("stranded_credit/{switch}"),
                message!("The removed switch {0} still holds prepaid credit", switch),
                "Accounts cannot spend their whole balance.",
                message!("If it is gone for good, run `fipple credit write-off {0}`.", switch),
            )
        };
        Ok(self.removed_switches().await.into_iter().map(stranded).collect())
    }
}
