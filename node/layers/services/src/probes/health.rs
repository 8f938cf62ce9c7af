//! Paths whose probes fail.

use async_trait::async_trait;
use fipple_base::message::Message;
use fipple_base::{Error, message};

use super::{Path, Probes, Stored};
use crate::runtime::health::{HealthCheck, Notice, name_of};

#[async_trait]
impl HealthCheck for Probes {
    async fn in_depth(&self) -> Result<Vec<Notice>, Error> {
        let mut found = Vec::new();
        let paths = self.paths(&self.list(None).await?).await?;
        for path in paths.iter().filter(|path| !path.is_paused) {
            if let Some(outage) = self.history.last(path).await?.and_then(|last| last.outage()) {
                found.push(self.about_path(path, &outage).await);
            }
        }
        Ok(found)
    }
}

impl Probes {
    async fn about_path(&self, path: &Path, outage: &Message) -> Notice {
        let (key, Stored { account, probe, .. }) = (format!("probe/{}", path.key()), &path.of);
        if let Some([one, other]) = &path.switches {
            return Notice::new(
                key,
                message!("Test calls between {0} and {1} fail: {2}", one, other, outage),
                "Calls between the phones of these switches fail, or sound bad.",
                "Check both switches, and that the network lets SIP and RTP pass between them.",
            )
            .critical();
        }
        let title = match name_of(&self.documents, account, &probe.through).await {
            Some(carrier) => {
                message!("Test calls to {0} through {1} fail: {2}", probe.to, carrier, outage)
            }
            None => message!("Test calls to {0} fail: {1}", probe.to, outage),
        };
        let notice = Notice::new(
            key,
            title,
            "Outside calls on this path fail, or sound bad.",
            "Check that the number still answers with an echo. Then tell the carrier, or \
             disable it.",
        );
        notice.critical().of_account(account)
    }
}
