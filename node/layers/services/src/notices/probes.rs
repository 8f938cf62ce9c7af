//! Paths whose probes fail.

use fipple_base::Error;

use super::{Notice, Notices};
use crate::probes::{Path, Stored};

impl Notices {
    pub(super) async fn about_probes(&self) -> Result<Vec<Notice>, Error> {
        let mut found = Vec::new();
        let paths = self.probes.paths(&self.probes.list(None).await?).await?;
        for path in paths.iter().filter(|path| !path.is_paused) {
            if let Some(outage) = self.probes.history.last(path).await?.and_then(|last| last.outage)
            {
                found.push(self.about_path(path, &outage).await);
            }
        }
        Ok(found)
    }

    async fn about_path(&self, path: &Path, outage: &str) -> Notice {
        let (key, Stored { account, probe, .. }) = (format!("probe/{}", path.key()), &path.of);
        if let Some([one, other]) = &path.switches {
            return Notice::new(
                key,
                format!("Test calls between {one} and {other} fail: {outage}"),
                "Calls between the phones of these switches fail, or sound bad.",
                "Check both switches, and that the network lets SIP and RTP pass between them.",
            )
            .critical();
        }
        let way = match self.name_of(account, &probe.through).await {
            Some(carrier) => format!("{} through {carrier}", probe.to),
            None => probe.to.clone(),
        };
        let notice = Notice::new(
            key,
            format!("Test calls to {way} fail: {outage}"),
            "Outside calls on this path fail, or sound bad.",
            "Check that the number still answers with an echo. Then tell the carrier, or \
             disable it.",
        );
        notice.critical().of_account(account)
    }
}
