//! Tells an account's admins about SIP usernames and extensions that two sites have both assigned.

use std::collections::BTreeMap;

use fipple_base::{Error, message};
use fipple_crdt::Conflict;
use fipple_pbx::accounts::reviews::Named;
use fipple_store::documents::ACCOUNT_DATABASE;

use super::{Notice, Notices};

impl Notices {
    pub(super) async fn about_collisions(&self) -> Result<Vec<Notice>, Error> {
        let [mut usernames, mut extensions]: [BTreeMap<String, Named>; 2] = Default::default();
        for Conflict { index, value, claimants } in self.documents.conflicts().await? {
            let by_account = match index.as_str() {
                "sip_username" => &mut usernames,
                "number" => &mut extensions,
                _ => continue,
            };
            for later in claimants.iter().skip(1) {
                let Some(account) = later.database.strip_prefix(ACCOUNT_DATABASE) else { continue };
                let name = self.name_of(account, &later.document).await;
                let label = || format!("{value} {}", name.as_ref().unwrap_or(&later.document));
                by_account.entry(account.to_owned()).or_default().add(label);
            }
        }
        let usernames = usernames.into_iter().map(|(account, phones)| {
            Notice::new(
                format!("username_conflict/{account}"),
                message!("Phones have another phone's SIP username: {0}", phones.message()),
                "They can make calls, including emergency calls, but their inbound calls ring the \
                 other phone.",
                "Add each of them again with a new username, set the phone up with it, and then \
                 remove the old entry.",
            )
            .critical()
            .of_account(&account)
        });
        let extensions = extensions.into_iter().map(|(account, callflows)| {
            Notice::new(
                format!("extension_conflict/{account}"),
                message!(
                    "Extensions were already assigned at another site: {0}",
                    callflows.message()
                ),
                "Calls go to whoever had the extension first.",
                "Give them other extensions, on the People or Numbers page or with `fipple person \
                 change ACCOUNT NAME --extension NUMBER`.",
            )
            .of_account(&account)
        });
        Ok(usernames.chain(extensions).collect())
    }
}
