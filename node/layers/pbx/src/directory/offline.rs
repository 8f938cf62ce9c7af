//! The switch's own copy of an account's phones. It lets them register, and call for help, while no
//! node answers, even if the switch has restarted since.

use fipple_base::Error;
use fipple_store::documents::database_of;

use super::Directory;
use super::answer::domain;

impl Directory {
    /// The file with an account's phones. FreeSWITCH reads it when it starts, and with `reloadxml`.
    /// None if this node lacks the account: it would replace the switch's copy with an empty one.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub(crate) async fn offline_copy(
        &self,
        switch: &str,
        account: &str,
    ) -> Result<Option<String>, Error> {
        if self.routes.catalog.has_withdrawn(switch, account) {
            return Ok(Some(String::new()));
        }
        if !self.may_serve(switch, account) || !self.knows(account).await? {
            return Ok(None);
        }
        let mut entries = Vec::new();
        for device in self.devices_of(account, None).await? {
            let Some(mut found) = self.find(account, &device).await? else { continue };
            let is_suspended = !fipple_model::is_enabled(&found.account_fields);
            found.account_fields.remove("enabled");
            let Some((user, realm)) = found.login() else { continue };
            // The copy outlasts what this node knows about who is alive.
            let elsewhere = self.routes.to_phone(switch, &found.device_fields, |_| true);
            if let Some(mut entry) = self.entry(&found, (user, realm), elsewhere).await? {
                if is_suspended {
                    entry.suspend();
                }
                let is_away = found.device().last_switch() != Some(switch);
                entries.push((user.to_owned(), realm.to_owned(), entry, is_away));
            }
        }
        // Of two phones with one username, FreeSWITCH finds the first.
        entries.sort_by_cached_key(|(user, .., is_away)| (user.to_ascii_lowercase(), *is_away));
        let users = entries.iter().map(|(user, _, entry, _)| entry.user(user, false));
        let text = entries.first().map(|(_, realm, ..)| {
            // FreeSWITCH ignores everything else in the line with this tag.
            format!("<include>\n{}</include>\n", domain(realm, users))
        });
        Ok(Some(text.unwrap_or_default()))
    }

    /// False if the account is on other nodes, or was created while this node was away.
    pub(super) async fn knows(&self, account: &str) -> Result<bool, Error> {
        let database = database_of(account);
        Ok(self.documents.check_kept(&database).is_ok()
            && self.documents.has_heard_of(&database, account).await?)
    }
}
