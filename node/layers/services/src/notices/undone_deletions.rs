//! Tells admins about what one site has deleted, and an edit at another has brought back.

use std::collections::BTreeMap;

use fipple_base::{Error, message};
use fipple_pbx::accounts::reviews::Named;
use fipple_pbx::accounts::undone_deletions::UndoneDeletion;

use super::{Notice, Notices};

/// What one notice is about.
#[derive(Default)]
struct Found {
    names: Named,
    blocked: Named,
}

impl Notices {
    /// One notice for each account, and one for what only the operator can decide.
    pub(super) async fn about_undone_deletions(&self) -> Result<Vec<Notice>, Error> {
        let all = UndoneDeletion::list(&self.documents, None).await?;
        let mut by_account: BTreeMap<Option<&str>, Found> = BTreeMap::new();
        for undone in &all {
            let mut account = undone.account().filter(|_| undone.is_for_admins());
            if let Some(id) = account
                && self.documents.get(&undone.head.place.database, id).await?.is_none()
            {
                account = None;
            }
            let found = by_account.entry(account).or_default();
            found.names.add(|| undone.name.clone());
            if undone.is_blocked() {
                found.blocked.add(|| undone.name.clone());
            }
        }
        Ok(by_account.into_iter().map(|(account, found)| notice(account, &found)).collect())
    }
}

fn notice(account: Option<&str>, Found { names, blocked }: &Found) -> Notice {
    let title = message!("Deleted at one site, but restored by an edit: {0}", names.message());
    let effect = match blocked.count {
        0 => message!("They work as if they had never been deleted."),
        _ => message!(
            "Logins and chargeable calls are refused for {0}. Phones still register, ring and \
             reach emergency numbers.",
            blocked.message()
        ),
    };
    let Some(account) = account else {
        let remedy = "Keep or delete each of them on the Machines page, or with `fipple docs \
                      conflicts` and `fipple docs resolve`.";
        return Notice::new("conflicts/deletions", title, effect, remedy);
    };
    let remedy = "Keep or delete each of them on the People page, or with `fipple docs conflicts` \
                  and `fipple docs resolve`.";
    Notice::new(format!("undone_deletion/{account}"), title, effect, remedy).of_account(account)
}
