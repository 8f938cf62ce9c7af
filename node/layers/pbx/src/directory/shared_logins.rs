//! Phones that got the same username on both sides of a partition.
//!
//! Inbound calls go to the one that had it first, but each must be able to call for help.
//! FreeSWITCH takes one password per username, so the digest in the lookup selects the phone. A
//! managed switch's keeper does the same from a file while no node answers.

use fipple_base::Error;
use fipple_store::documents::ACCOUNT_DATABASE;

use super::answer::domain;
use super::guessing::Attempt;
use super::{Directory, Found};

/// The name of that file among the offline copies, in place of an account's ID.
pub const COPY: &str = "+shared";

impl Directory {
    /// The one of these devices whose password made the digest.
    pub(super) async fn authenticated(
        &self,
        account: &str,
        devices: &[String],
        login: (&str, &str),
        attempt: &Attempt<'_>,
    ) -> Result<Option<Found>, Error> {
        for device in devices {
            if let Some(found) = self.find(account, device).await?
                && let Some(entry) = self.entry(&found, login, None).await?
                && attempt.matches(entry.a1_hash())
            {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// The file's content, with a `<domain>` for each such phone; empty if there is none.
    pub(super) async fn shared_logins(&self, switch: &str) -> Result<String, Error> {
        let mut conflicts = self.documents.conflicts().await?;
        conflicts.retain(|conflict| conflict.index == "sip_username");
        let mut domains = String::new();
        for conflict in conflicts {
            for device in conflict.claimants {
                if let Some(account) = device.database.strip_prefix(ACCOUNT_DATABASE)
                    && self.may_serve(switch, account)
                    && let Some(found) = self.find(account, &device.document).await?
                    && let Some((user, realm)) = found.login()
                    && let Some(entry) = self.entry(&found, (user, realm), None).await?
                {
                    domains += &domain(realm, std::iter::once(entry.user(user, false)));
                }
            }
        }
        // FreeSWITCH includes the file too, and ignores the unknown element.
        Ok(match domains.is_empty() {
            true => domains,
            false => format!("<include>\n<shared>\n{domains}</shared>\n</include>\n"),
        })
    }
}

/// Answers a lookup from the file; none unless the digest is from one of its phones.
pub fn answer(file: &str, form: &[u8]) -> Option<String> {
    // The hash covers the username and the realm too.
    let attempt = super::Request::read(form)?.attempt?;
    let (_, domains) = file.split_once("<shared>\n")?;
    let matches = |domain: &&str| {
        let hash = domain.split_once("name=\"a1-hash\" value=\"").and_then(|it| it.1.get(..32));
        hash.is_some_and(|hash| attempt.matches(hash))
    };
    domains.split_inclusive("</domain>\n").find(matches).map(super::document)
}
