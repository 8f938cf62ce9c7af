//! Finds an account's contacts by their numbers.

use std::collections::BTreeSet;
use std::time::Duration;

use fipple_base::Error;
use fipple_callflow::display_name;
use fipple_callflow::engine::Account;
use fipple_model::{Contact, Fields};
use fipple_store::documents::{Documents, database_of};
use tokio::time::timeout;

use super::{CONTACT, canonical};
use crate::followed::{Followed, Keys, holders};

/// How long a step waits for a name. The next one continues reading where this one has stopped.
const WAIT: Duration = Duration::from_millis(500);

/// How many contacts with the same number are compared. A display has room for fewer.
const SHARING_MAX: usize = 5;

/// Clones share one index.
#[derive(Clone)]
pub(crate) struct ContactNumbers(Followed);

impl Default for ContactNumbers {
    fn default() -> Self {
        Self(Followed::new(CONTACT, |contact, country| {
            Contact(contact).numbers().map(|number| canonical(number, country)).collect()
        }))
    }
}

impl ContactNumbers {
    /// The name to show for a PSTN number. No call fails for want of it.
    pub(crate) async fn name_of(
        &self,
        documents: &Documents,
        account: &Account,
        number: &str,
    ) -> Option<String> {
        let number = Some(canonical(number, &account.country)).filter(|it| it.starts_with('+'))?;
        let sharing =
            |keys: &Keys| Vec::from_iter(holders(keys, &number).take(SHARING_MAX).cloned());
        let lookup = async {
            let ids =
                self.0.look(documents, (&account.id, &account.country), sharing).await.ok()?;
            let mut found = Vec::new();
            for id in ids {
                found.push(documents.get(&database_of(&account.id), &id).await.ok()??.fields());
            }
            Some(display_name(&shared_name(&found)))
        };
        timeout(WAIT, lookup).await.ok()?.filter(|name| !name.is_empty())
    }

    /// The IDs of the contacts that may dial into the account: those with one of these DIDs, or
    /// with a number that is not in E.164.
    pub(crate) async fn dialing_in(
        &self,
        documents: &Documents,
        (account, country): (&str, &str),
        dids: &[&str],
    ) -> Result<BTreeSet<String>, Error> {
        let first_with = |sign: &str| (sign.to_owned(), String::new());
        let find = |keys: &Keys| {
            // The comma follows the plus.
            let others = keys.range(..first_with("+")).chain(keys.range(first_with(",")..));
            let mut ids: BTreeSet<_> = others.map(|(_, id)| id.clone()).collect();
            for did in dids {
                ids.extend(holders(keys, &canonical(did, country)).cloned());
            }
            ids
        };
        self.0.look(documents, (account, country), find).await
    }
}

/// A switchboard's number is named after the company, and a family's after all its members.
fn shared_name(contacts: &[Fields]) -> String {
    let (mut names, mut companies) = (BTreeSet::new(), BTreeSet::new());
    for contact in contacts.iter().map(Contact) {
        names.insert(contact.name());
        companies
            .insert(Some(contact.company()).filter(|it| !it.is_empty()).unwrap_or(contact.name()));
    }
    let is_switchboard = names.len() > 1 && companies.len() == 1;
    Vec::from_iter(if is_switchboard { companies } else { names }).join(", ")
}
