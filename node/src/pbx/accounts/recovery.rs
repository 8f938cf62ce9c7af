//! New passwords for people who have forgotten theirs: a node sends them a link by email, which
//! logs them in once.

use std::collections::BTreeMap;

use fipple_crdt::{Edit, Write};
use fipple_model::{Document, PasswordReset, User, is_enabled};
use ring::digest::{SHA256, digest};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::rate_limits::source;
use super::types::USER;
use super::{Accounts, GREGORIAN_S, Login, Rejection, UserLogin, is_id};
use crate::Error;
use crate::base::hex::to_hex;
use crate::store::documents::{NOTIFY_INDEX, TYPE_INDEX, database_of};

/// The kind of these documents, and what `notify` says of them.
pub(crate) const RECOVERY: &str = "recovery";

/// How long a link is valid, in seconds.
const VALID_S: u64 = 3_600;

/// How many links of an account are valid at the same time. People use one.
const LINKS_MAX: usize = 100;

/// Separates the account from the secret in a link.
const SEPARATOR: char = '-';

/// What somebody sends who has forgotten the password.
#[derive(Debug, Deserialize)]
pub(crate) struct RecoveryRequest {
    username: String,
    /// The address of the web interface that the link leads to.
    pub(crate) ui_url: String,
    #[serde(flatten)]
    account: UserLogin,
}

impl Accounts {
    /// Sends a link by email, if there is such a user. Nobody learns whether there is.
    pub(crate) async fn request_recovery(
        &self,
        request: &RecoveryRequest,
        from: &str,
    ) -> Result<(), Error> {
        let accounts = self.accounts_named(&request.account).await?;
        let first = accounts.first().map_or("", String::as_str);
        // Each one counts, so that nobody can fill a mailbox with them.
        self.attempt(&format!("{RECOVERY} {first} {}", source(from))).await?;
        for account in accounts {
            if self.send_link(&account, request).await? {
                break;
            }
        }
        Ok(())
    }

    async fn send_link(&self, account: &str, request: &RecoveryRequest) -> Result<bool, Error> {
        let (database, documents) = (database_of(account), self.documents());
        let username = request.username.to_lowercase();
        let found = documents.find_entries(&database, "plain_username", &username, None, 1).await?;
        let Some(user) = found.first() else { return Ok(false) };
        let fields = user.fields();
        if Document(&fields).kind() != USER
            || !is_enabled(&fields)
            || User::new("", &fields).email().is_none()
        {
            return Ok(false);
        }
        self.add_link(account, json!({ "user": user.document, "ui_url": request.ui_url })).await?;
        Ok(true)
    }

    /// Sends a new user a link to choose his password.
    pub(crate) async fn welcome(
        &self,
        account: &str,
        user: &str,
        ui_url: &str,
    ) -> Result<(), Error> {
        self.add_link(account, json!({ "user": user, "ui_url": ui_url, "is_new": true })).await
    }

    /// Deletes the links that have expired. Fails if too many are left.
    pub(crate) async fn make_room_for_link(&self, account: &str) -> Result<(), Error> {
        let (database, documents) = (database_of(account), self.documents());
        let now_s = self.now_ms()? / 1_000;
        let links = documents.find_entries(&database, TYPE_INDEX, RECOVERY, None, LINKS_MAX);
        let links: BTreeMap<String, u64> = links
            .await?
            .iter()
            .map(|entry| {
                (entry.document.clone(), PasswordReset(&entry.fields()).expires_s().unwrap_or(0))
            })
            .collect();
        if links.len() == LINKS_MAX && links.values().all(|until_s| *until_s > now_s) {
            return Err(Rejection::TooManyRequests.into());
        }
        for (expired, _) in links.into_iter().filter(|(_, until_s)| *until_s <= now_s) {
            documents.write(Write::new(database.clone(), expired, Edit::Delete)).await?;
        }
        Ok(())
    }

    /// Writes the document of a link, with these further fields.
    async fn add_link(&self, account: &str, about: Value) -> Result<(), Error> {
        let (database, documents) = (database_of(account), self.documents());
        let now_s = self.now_ms()? / 1_000;
        self.make_room_for_link(account).await?;
        let secret = self.new_id()?;
        let link = format!("{account}{SEPARATOR}{secret}");
        let fields = json!({
            TYPE_INDEX: RECOVERY,
            NOTIFY_INDEX: RECOVERY,
            "timestamp": now_s + GREGORIAN_S,
            "expires_s": now_s + VALID_S,
            // Encrypted, as everything with this name is, and deleted when it was sent.
            "secret": link,
        });
        let fields = [fields, about].into_iter().filter_map(|part| part.as_object().cloned());
        let create = Edit::Create(fields.flatten().collect());
        documents.write(Write::new(database, document_of(&secret), create)).await.map(drop)
    }

    /// Logs somebody in with the end of a link. The user then has to choose a new password.
    pub(crate) async fn recover(&self, link: &str, from: &str) -> Result<Login, Error> {
        let parts = link.rsplit_once(SEPARATOR).filter(|(account, _)| is_id(account));
        let (account, secret) = parts.ok_or(Rejection::WrongCredentials)?;
        let who = format!("login {account} {}", source(from));
        let attempt = self.attempt(&who).await?;
        let (database, document) = (database_of(account), document_of(secret));
        let found = self.documents().get(&database, &document).await?;
        let fields = found.map(|entry| entry.fields()).unwrap_or_default();
        let now_s = self.now_ms()? / 1_000;
        // A stolen edge could leave a link behind that never expires.
        let is_valid = (now_s + 1..=now_s + VALID_S)
            .contains(&PasswordReset(&fields).expires_s().unwrap_or(0));
        if !is_valid || Document(&fields).kind() != RECOVERY {
            return Err(Rejection::WrongCredentials.into());
        }
        attempt.forgive();
        self.documents().write(Write::new(database.clone(), document, Edit::Delete)).await?;
        let user = PasswordReset(&fields).user_id();
        let change = Map::from_iter([("require_password_update".to_owned(), true.into())]);
        self.documents().write(Write::new(database, user, Edit::Patch(change))).await?;
        self.log_in_as(account, user).await
    }
}

/// The ID of the document for a link. It does not reveal the secret.
fn document_of(secret: &str) -> String {
    format!("{RECOVERY}-{}", &to_hex(digest(&SHA256, secret.as_bytes()).as_ref())[..32])
}
