//! Links with which people choose a password: invitations, and resets for those who have forgotten
//! theirs. A link works once, and only until the user's password, username or address changes.

use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_crdt::{Edit, Write};
use fipple_model::{Document, PasswordReset, Principal, User, is_enabled};
pub use fipple_rest::crossbar::RecoveryRequest;
use fipple_store::documents::{NOTIFY_INDEX, TYPE_INDEX, database_of};
use ring::digest::{SHA256, digest};
use serde_json::{Map, Value, json};

use super::rate_limits::source;
use super::sessions::judge;
use super::types::USER;
use super::{Accounts, GREGORIAN_S, Login, Rejection, UserLogin, is_id};

/// The kind of these documents, and what `notify` says of them.
pub(crate) const RECOVERY: &str = "recovery";

/// How long a link is valid, in seconds.
const VALID_S: u64 = 3_600;

/// How long an invitation is: over a weekend.
pub(super) const INVITATION_S: u64 = 3 * 86_400;

/// How many links of an account are valid at the same time: one import's worth of invitations.
const LINKS_MAX: usize = 1_000;

/// How many links a new one checks for their expiry.
const LINKS_CHECKED: usize = 100;

/// Makes Monster UI ask for a new password.
pub(super) const MUST_CHANGE: &str = "require_password_update";

/// Separates the account from the secret in a link.
const SEPARATOR: char = '-';

impl Accounts {
    /// Sends a link by email, if there is such a user. Nobody learns whether there is.
    pub async fn request_recovery(
        &self,
        request: &RecoveryRequest,
        from: &str,
    ) -> Result<(), Error> {
        let login = UserLogin {
            account_name: request.account_name.clone(),
            account_realm: request.account_realm.clone(),
            phone_number: request.phone_number.clone(),
            ..UserLogin::default()
        };
        let accounts = self.accounts_named(&login).await?;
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
        let Some(user) = self.user_named(account, &request.username).await? else {
            return Ok(false);
        };
        self.send_reset(account, &user, &request.ui_url).await
    }

    /// The ID of the user with this username.
    pub(super) async fn user_named(
        &self,
        account: &str,
        name: &str,
    ) -> Result<Option<String>, Error> {
        let (database, name) = (database_of(account), name.to_lowercase());
        let user = self.documents().holder(&database, "plain_username", &name).await?;
        Ok(user.map(|user| user.document.clone()))
    }

    /// Returns false if the user cannot get one.
    pub(super) async fn send_reset(
        &self,
        account: &str,
        user: &str,
        ui_url: &str,
    ) -> Result<bool, Error> {
        let fields = self.enabled_user(account, user).await?.unwrap_or_default();
        let known = User::new(user, &fields);
        if known.email().is_none() || known.username().is_none() {
            return Ok(false);
        }
        let about = json!({ "ui_url": ui_url, NOTIFY_INDEX: RECOVERY });
        self.add_link((account, user), VALID_S, about).await.map(|_| true)
    }

    pub(super) async fn enabled_user(
        &self,
        account: &str,
        id: &str,
    ) -> Result<Option<Map<String, Value>>, Error> {
        let fields = self.documents().get(&database_of(account), id).await?.map(|it| it.fields());
        Ok(fields.filter(|fields| Document(fields).kind() == USER && is_enabled(fields)))
    }

    /// Sends a new user a link to choose a password.
    pub async fn welcome(&self, account: &str, user: &str, ui_url: &str) -> Result<(), Error> {
        let about = json!({ "ui_url": ui_url, "is_new": true, NOTIFY_INDEX: RECOVERY });
        self.add_link((account, user), VALID_S, about).await.map(drop)
    }

    /// Deletes links that have expired. Fails if too many are left.
    pub async fn make_room_for_link(&self, account: &str) -> Result<(), Error> {
        let (database, documents) = (database_of(account), self.documents());
        let now_s = self.now_ms()? / 1_000;
        let mut count =
            documents.find(&database, TYPE_INDEX, RECOVERY, None, LINKS_MAX).await?.len();
        let checked = if count < LINKS_MAX { LINKS_CHECKED } else { LINKS_MAX };
        for link in documents.find_entries(&database, TYPE_INDEX, RECOVERY, None, checked).await? {
            if PasswordReset(&link.fields()).expires_s().unwrap_or(0) <= now_s {
                documents.write(Write::new(database.clone(), &link.document, Edit::Delete)).await?;
                count = count.saturating_sub(1);
            }
        }
        if count < LINKS_MAX { Ok(()) } else { Err(Rejection::TooManyRequests.into()) }
    }

    /// Writes the document of a link, with these further fields, and returns the link's token.
    pub(super) async fn add_link(
        &self,
        (account, user): (&str, &str),
        valid_s: u64,
        about: Value,
    ) -> Result<String, Error> {
        let (database, documents) = (database_of(account), self.documents());
        let now_s = self.now_ms()? / 1_000;
        self.make_room_for_link(account).await?;
        let secret = self.new_id()?;
        let link = format!("{account}{SEPARATOR}{secret}");
        let fields = json!({
            TYPE_INDEX: RECOVERY,
            "user": user,
            "stamp": stamp_of(&self.enabled_user(account, user).await?.unwrap_or_default()),
            "timestamp": now_s + GREGORIAN_S,
            "expires_s": now_s + valid_s,
            // Encrypted, as everything with this name is, and deleted when it was sent.
            "secret": PasswordReset::of(&about).pending_email().map(|_| &link),
        });
        let fields = [fields, about].into_iter().filter_map(|part| part.as_object().cloned());
        let create = Edit::Create(fields.flatten().filter(|(_, value)| !value.is_null()).collect());
        documents.write(Write::new(database, document_of(&secret), create)).await?;
        Ok(link)
    }

    /// What a valid link stands for.
    pub(super) async fn open_link(&self, token: &str, from: &str) -> Result<Link, Error> {
        let parts = token.rsplit_once(SEPARATOR).filter(|(account, _)| is_id(account));
        let (account, secret) = parts.ok_or(Rejection::WrongCredentials)?;
        let who = format!("login {account} {}", source(from));
        let attempt = self.attempt(&who).await?;
        let opened = async {
            let document = document_of(secret);
            let found = self.documents().get(&database_of(account), &document).await?;
            let fields = found.map(|entry| entry.fields()).unwrap_or_default();
            let (link, now_s) = (PasswordReset(&fields), self.now_ms()? / 1_000);
            // A stolen edge could leave a link behind that never expires.
            let valid_s = if link.is_invitation() { INVITATION_S } else { VALID_S };
            if Document(&fields).kind() != RECOVERY
                || !(now_s + 1..=now_s + valid_s).contains(&link.expires_s().unwrap_or(0))
                || self.standing(account).await?.is_none()
            {
                return Err(Rejection::WrongCredentials.into());
            }
            let user = self.enabled_user(account, link.user_id()).await?;
            user.filter(|user| link.stamp().is_none_or(|stamp| stamp == stamp_of(user)))
                .ok_or(Rejection::WrongCredentials)?;
            Ok(Link { account: account.to_owned(), user: link.user_id().to_owned(), document })
        };
        judge(attempt, opened.await)
    }

    pub(super) async fn use_up(&self, link: &Link) -> Result<(), Error> {
        let delete = Write::new(database_of(&link.account), &link.document, Edit::Delete);
        self.documents().write(delete).await.map(drop)
    }

    /// Logs somebody in with a link's token. The user then has to choose a new password.
    pub async fn recover(&self, token: &str, code: &str, from: &str) -> Result<Login, Error> {
        let link = self.open_link(token, from).await?;
        let login = self.begin(Some((link.account.clone(), link.user.clone())), code).await?;
        self.use_up(&link).await?;
        let change = Map::from_iter([(MUST_CHANGE.to_owned(), true.into())]);
        let write = Write::new(database_of(&link.account), &link.user, Edit::Patch(change));
        self.documents().write(write).await?;
        Ok(login)
    }
}

/// A link that is still valid.
pub(super) struct Link {
    pub(super) account: String,
    pub(super) user: String,
    document: String,
}

fn stamp_of(fields: &Map<String, Value>) -> String {
    let user = User::new("", fields);
    let login = json!([user.username(), user.email(), Vec::from_iter(Principal(fields).prints())]);
    to_hex(digest(&SHA256, login.to_string().as_bytes()).as_ref())
}

/// The ID of the document for a link. It does not reveal the secret.
fn document_of(secret: &str) -> String {
    format!("{RECOVERY}-{}", &to_hex(digest(&SHA256, secret.as_bytes()).as_ref())[..32])
}
