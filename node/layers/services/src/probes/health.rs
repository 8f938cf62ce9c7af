//! Paths whose probes fail.

use async_trait::async_trait;
use fipple_base::message::Message;
use fipple_base::{Error, message};

use super::paths::narrowness;
use super::{Path, ProbeResult, Probes, Stored};
use crate::runtime::health::{HealthCheck, Notice, name_of};

#[async_trait]
impl HealthCheck for Probes {
    async fn in_depth(&self) -> Result<Vec<Notice>, Error> {
        let mut found = Vec::new();
        let paths = self.paths(&self.list(None).await?).await?;
        for path in paths.iter().filter(|path| !path.is_paused) {
            if let Some(last) = self.history.last(path).await?
                && let Some(outage) = last.outage()
            {
                found.push(self.about_path(path, &last, &outage).await);
            }
        }
        Ok(found)
    }
}

impl Probes {
    async fn about_path(&self, path: &Path, last: &ProbeResult, outage: &Message) -> Notice {
        let (key, Stored { account, probe, .. }) = (format!("probe/{}", path.key()), &path.of);
        let title = if let Some([one, other]) = &path.switches {
            message!("Test calls between {0} and {1} fail: {2}", one, other, outage)
        } else if let Some(carrier) = name_of(&self.documents, account, &probe.through).await {
            message!("Test calls to {0} through {1} fail: {2}", probe.to, carrier, outage)
        } else {
            message!("Test calls to {0} fail: {1}", probe.to, outage)
        };
        let notice = match (&path.switches, last.is_degraded) {
            (_, true) => Notice::new(
                key,
                title,
                "Calls on this path work, but may sound bad or connect slowly.",
                how_to_accept(path),
            ),
            (Some(_), false) => Notice::new(
                key,
                title,
                "Calls between the phones of these switches fail, or sound bad.",
                "Check both switches, and that the network lets SIP and RTP pass between them.",
            )
            .critical(),
            (None, false) => Notice::new(
                key,
                title,
                "Outside calls on this path fail, or sound bad.",
                "Check that the number still answers with an echo. Then tell the carrier, or \
                 disable it.",
            )
            .critical(),
        };
        match path.switches {
            Some(_) => notice,
            None => notice.of_account(account).on([last.from.as_str()].into_iter()),
        }
    }
}

/// The remedy for a path that works, but exceeds its probe's limits.
fn how_to_accept(path: &Path) -> Message {
    match &path.switches {
        // A probe for just this pair takes the path over from a wider one.
        Some([one, other]) if narrowness(&path.of) < 2 => message!(
            "Check the link for congestion. If this is normal for it, raise the limits of this \
             path: `fipple probes add {0} --from {1} --lost-percent 15 --delay-ms 800`.",
            one,
            other
        ),
        _ => {
            "Check the link for congestion. If this is normal for it, raise the probe's limits on \
              the Uptime page, or remove it and add it again with `--lost-percent` or `--delay-ms`."
                .into()
        }
    }
}
