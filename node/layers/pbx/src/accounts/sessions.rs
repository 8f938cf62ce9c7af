//! Logins and sessions.
//!
//! A session exists only as a token, which the client keeps. It contains the user, the time when it
//! expires, and a signature (HMAC). Every node that keeps the account can check the signature, even
//! while all other nodes are down. The signature covers the password or key: changing it ends all
//! of its sessions. Revoking a node ends everybody's. Sessions that end early, by a logout, are
//! stored until they would have expired.

use std::collections::BTreeMap;

use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_crdt::Write;
use fipple_model::{Document, Fields, Principal, Role, Scope, User};
pub use fipple_rest::account::UserLogin;
use fipple_store::documents::{ACCOUNT_DATABASE, CLUSTER_DATABASE, database_of};
use ring::hmac;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::credentials::{digests, former_plain_name, plain_name};
use super::numbers::in_login;
use super::rate_limits::{Attempt, source};
use super::rights::Standing;
use super::second_factor::Holder;
use super::token::{self, Token};
use super::types::{API_KEY, USER};
use super::{Accounts, Caller, Rejection, is_id};

/// How long a session lasts, in seconds: as long as Kazoo's.
pub const SESSION_SECONDS: u64 = 3_600;

/// How many logouts of an account are stored. One more ends all sessions of the account.
pub const ENDED_SESSIONS_KEPT: usize = 1_000;

/// How many of them one user can have. One more ends all sessions of the user, so that nobody can
/// log out the whole account.
pub(super) const USER_ENDED_KEPT: usize = 200;

/// The length of the shortest API keys that fipple creates: 128 random bits in hex.
const UNGUESSABLE_KEY_BYTES: usize = 32;

/// The document with the sessions that have ended early.
pub(super) const SESSIONS: &str = "sessions";

/// Separates the parts of a token. It is in no ID, and is safe in headers and URLs.
pub(super) const SEPARATOR: char = '~';

/// A user or program that has logged in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Session {
    /// Its account.
    pub account: String,
    /// The ID of the user or API key.
    pub subject: String,
    /// Whether that is an API key, which an application uses.
    pub is_api_key: bool,
    /// Whether it may do everything in the account.
    pub is_admin: bool,
    /// What a user may do beyond that, unless they are an admin.
    pub role: Option<Role>,
    /// What a limited API key may do. It has no rights until [`Caller::within`] grants them.
    pub scopes: Option<Vec<Scope>>,
    /// Its name.
    pub name: String,
    /// When the session expires, in Unix seconds.
    pub expires_s: u64,
    /// The ID of the session.
    pub(super) id: String,
}

/// The result of a login.
#[derive(Clone, Debug)]
pub struct Login {
    /// The token that the client must send.
    pub token: String,
    /// The new session.
    pub session: Session,
    /// The name of the account.
    pub account_name: String,
}

/// How many accounts a login tries that have the same name: a stolen edge can claim the name of
/// another account, and must not keep its people out.
const CLAIMANTS: usize = 4;

/// The document of a user or API key.
struct Subject(Fields);

impl Subject {
    fn is_admin(&self) -> bool {
        Document(&self.0).kind() == API_KEY || User::new("", &self.0).is_admin()
    }

    fn scopes(&self) -> Option<Vec<Scope>> {
        Principal(&self.0).scopes().filter(|_| Document(&self.0).kind() == API_KEY)
    }

    fn may_log_in(&self) -> bool {
        let principal = Principal(&self.0);
        principal.allows_logins()
            && !Document(&self.0).is_undeleted()
            && principal.prints().next().is_some()
            && [USER, API_KEY].contains(&Document(&self.0).kind())
    }

    /// What a token's signature covers: the rest of the token, the password or key, a salt that no
    /// revoked node knows, and the second factor.
    fn signed(&self, head: &str, salt: &str) -> Vec<u8> {
        let prints: Vec<_> = Principal(&self.0).prints().collect();
        let factor = Principal(&self.0).second_factor_stamp();
        format!("{head}\n{}{salt}{factor}", prints.join(" ")).into_bytes()
    }
}

/// The sessions of an account that have ended early.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Ended {
    /// By session ID: when the session would have expired, in Unix seconds.
    ended: BTreeMap<String, u64>,
    /// By session ID: whose it was.
    subjects: BTreeMap<String, String>,
    /// By user or key: all of its sessions that expire by then have ended.
    all_of: BTreeMap<String, u64>,
    /// All sessions that expire by then have ended, too.
    all_until_s: u64,
}

impl Accounts {
    /// Logs a user in.
    ///
    /// # Errors
    /// [`Rejection::WrongCredentials`], whichever of them is wrong. [`Rejection::TooManyRequests`]
    /// after too many failed attempts.
    pub async fn log_in(&self, login: &UserLogin, from: &str) -> Result<Login, Error> {
        self.log_in_with_code(login, "", from).await
    }

    /// The same with a second factor.
    pub async fn log_in_with_code(
        &self,
        login: &UserLogin,
        code: &str,
        from: &str,
    ) -> Result<Login, Error> {
        let accounts = self.accounts_named(login).await?;
        let who = format!("login {} {}", accounts.first().map_or("", String::as_str), source(from));
        let attempt = self.attempt(&who).await?;
        let begun = async {
            let mut found = None;
            for account in accounts {
                let user = self.user_by(&account, &login.credentials.to_ascii_lowercase()).await?;
                found = found.or(user.map(|user| (account, user)));
            }
            self.begin(found, code).await
        };
        judge(attempt, begun.await)
    }

    /// Logs a user in whom somebody else vouches for.
    ///
    /// # Errors
    /// [`Rejection::WrongCredentials`] if the user may not log in.
    pub async fn log_in_as(&self, account: &str, user: &str) -> Result<Login, Error> {
        self.check_logouts(account, user)?;
        let mut number = [0; 8];
        self.inner.host.random.fill(&mut number).map_err(Error::io("create a session ID"))?;
        self.sign(account.to_owned(), user.to_owned(), to_hex(&number)).await
    }

    /// The accounts that a login can mean.
    pub(super) async fn accounts_named(&self, login: &UserLogin) -> Result<Vec<String>, Error> {
        let named = [
            ("account_name", login.account_name.as_deref().map(plain_name)),
            ("realm", login.account_realm.clone()),
            ("phone_number", login.phone_number.as_deref().map(in_login)),
        ];
        let named = named.into_iter().find_map(|(index, value)| Some((index, value?)));
        let (index, value) = named.ok_or(Rejection::WrongCredentials)?;
        let mut places = self.documents().claimants(index, "", &value).await?;
        if places.is_empty() && index == "realm" {
            let plain = value.to_lowercase();
            places = self.documents().claimants("plain_realm", "", &plain).await?;
        }
        if let Some(name) = login.account_name.as_deref().filter(|_| places.is_empty()) {
            places = self.documents().claimants(index, "", &former_plain_name(name)).await?;
        }
        let accounts =
            places.iter().filter_map(|place| place.database.strip_prefix(ACCOUNT_DATABASE));
        Ok(accounts.take(CLAIMANTS).map(str::to_owned).collect())
    }

    /// Finds out who sends the digest of a username and password with each request, or both in
    /// plain text.
    ///
    /// # Errors
    /// As for [`Accounts::log_in`].
    pub async fn authenticate_basic(
        &self,
        account: &str,
        credentials: &str,
        from: &str,
    ) -> Result<Caller, Error> {
        let all = match credentials.split_once(':') {
            Some((username, password)) => digests(username, password).to_vec(),
            None => vec![credentials.to_ascii_lowercase()],
        };
        let who = format!("login {account} {}", source(from));
        let attempt = self.attempt(&who).await?;
        let begun = async {
            let mut found = None;
            for digest in all.iter().filter(|_| is_id(account)) {
                found = found.or(self.user_by(account, digest).await?);
            }
            self.begin(found.map(|user| (account.to_owned(), user)), "").await
        };
        let login = judge(attempt, begun.await)?;
        self.count_request(account)?;
        Ok(Caller::Member(login.session))
    }

    /// Finds the user with this digest.
    pub(super) async fn user_by(
        &self,
        account: &str,
        credentials: &str,
    ) -> Result<Option<String>, Error> {
        let database = database_of(account);
        for print in self.prints(&database, &[credentials]).await? {
            let found = self.documents().find_entries(&database, "login", &print, None, 1).await?;
            if let Some(user) = found.first() {
                return Ok(Some(user.document.clone()));
            }
        }
        Ok(None)
    }

    /// Logs a program in.
    ///
    /// # Errors
    /// As for [`Accounts::log_in`].
    pub async fn log_in_by_key(&self, key: &str, from: &str) -> Result<Login, Error> {
        let who = format!("login key {}", source(from));
        // A program with an outdated key must not shut out the others at its address.
        if key.len() >= UNGUESSABLE_KEY_BYTES
            && let Some(found) = self.find_key(key).await?
        {
            return self.begin(Some(found), "").await;
        }
        let attempt = self.attempt(&who).await?;
        let begun = async { self.begin(self.find_key(key).await?, "").await };
        judge(attempt, begun.await)
    }

    /// The account and the document of an API key.
    async fn find_key(&self, key: &str) -> Result<Option<(String, String)>, Error> {
        let mut found = None;
        for print in self.prints(CLUSTER_DATABASE, &[key]).await? {
            let claimants = self.documents().claimants("api_key", "", &print).await?;
            found = found.or(claimants.into_iter().next());
        }
        Ok(found.and_then(|found| {
            Some((found.database.strip_prefix(ACCOUNT_DATABASE)?.to_owned(), found.document))
        }))
    }

    /// Logs in whoever has proven a password or key. Every such login passes the second factor.
    pub(super) async fn begin(
        &self,
        found: Option<(String, String)>,
        code: &str,
    ) -> Result<Login, Error> {
        let (account, subject) = found.ok_or(Rejection::WrongCredentials)?;
        let login = self.log_in_as(&account, &subject).await?;
        self.check_code(&Holder { database: database_of(&account), document: subject }, code)
            .await?;
        Ok(login)
    }

    /// A token for the session with this ID, from now on.
    pub(super) async fn sign(
        &self,
        account: String,
        subject: String,
        id: String,
    ) -> Result<Login, Error> {
        let expires_s = self.now_ms()? / 1_000 + SESSION_SECONDS;
        let head =
            [account.as_str(), &subject, &expires_s.to_string(), &id].join(&SEPARATOR.to_string());
        let (Some(standing), Some(present)) =
            (self.standing(&account).await?, self.subject(&account, &subject).await?)
        else {
            return Err(Rejection::WrongCredentials.into());
        };
        let keys = self.keys(&database_of(&account)).await?;
        let key = keys.first().ok_or(Error::SecretsLocked)?;
        let salt = self.documents().session_salt();
        let code = hmac::sign(key, &present.signed(&head, &salt));
        let token = token::write(&account, &subject, expires_s, &id, code.as_ref());
        if self.documents().get(&database_of(&account), SESSIONS).await?.is_none() {
            // Every request reads this document. Once it exists, it is read from memory.
            self.create_sessions(&account).await?;
        }
        let session = session_of(account, subject, &present, expires_s, id);
        Ok(Login { token, session, account_name: standing.name })
    }

    /// Creates the document for sessions that end early.
    pub(super) async fn create_sessions(&self, account: &str) -> Result<(), Error> {
        let fields = Map::from_iter([
            ("pvt_type".to_owned(), Value::from("session")),
            ("ended".to_owned(), json!({})),
        ]);
        let create = Write::new(database_of(account), SESSIONS, fipple_crdt::Edit::Create(fields));
        match self.documents().write(create).await {
            Ok(_) | Err(Error::Documents(fipple_crdt::Error::AlreadyExists { .. })) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Finds out who sends a token.
    ///
    /// # Errors
    /// [`Rejection::NotAuthenticated`], or [`Rejection::TooManyRequests`] if the account sends more
    /// requests than its share.
    pub async fn authenticate(&self, token: &str) -> Result<Caller, Error> {
        #[cfg(feature = "server")]
        if self.operator_session(token).await?.is_some() {
            return Ok(Caller::Operator);
        }
        self.session(token)
            .await?
            .map(Caller::Member)
            .ok_or_else(|| Rejection::NotAuthenticated.into())
    }

    /// Whether a token that expires then is valid now.
    pub(super) fn is_running(&self, expires_s: u64) -> Result<bool, Error> {
        let now_s = self.now_ms()? / 1_000;
        // No honest node gives anybody more than an hour, by a clock that may be an hour ahead.
        Ok((now_s + 1..=now_s + 2 * SESSION_SECONDS).contains(&expires_s))
    }

    pub(super) async fn session(&self, token: &str) -> Result<Option<Session>, Error> {
        let Some(Token { head, code }) = Token::read(token) else { return Ok(None) };
        let parts: Vec<_> = head.split(SEPARATOR).collect();
        let [account, subject, expires_s, id] = parts[..] else { return Ok(None) };
        let Ok(expires_s) = expires_s.parse::<u64>() else { return Ok(None) };
        if !self.is_running(expires_s)? {
            return Ok(None);
        }
        let Some(standing) = self.standing(account).await? else { return Ok(None) };
        let Some(present) = self.subject(account, subject).await? else { return Ok(None) };
        let signed = present.signed(&head, &self.documents().session_salt());
        let keys = self.keys(&database_of(account)).await?;
        if !keys.iter().any(|key| hmac::verify(key, &signed, &code).is_ok()) {
            return Ok(None);
        }
        self.count_request(account)?;
        let ended = self.ended(account).await?;
        let all_until_s = ended.all_of.get(subject).copied().unwrap_or(0).max(ended.all_until_s);
        let began_s = expires_s.saturating_sub(SESSION_SECONDS);
        if expires_s <= all_until_s
            || began_s < Principal(&present.0).enabled_at_s().max(standing.pvt_enabled_at)
            || ended.ended.contains_key(id)
        {
            return Ok(None);
        }
        Ok(Some(session_of(
            account.to_owned(),
            subject.to_owned(),
            &present,
            expires_s,
            id.to_owned(),
        )))
    }

    /// Ends a session on all nodes.
    ///
    /// # Errors
    /// If the logout cannot be stored.
    pub async fn log_out(&self, session: &Session) -> Result<(), Error> {
        let now_s = self.now_ms()? / 1_000;
        let expiry_s = self.documents().expiry_ms() / 1_000;
        let Ended { ended, subjects, all_of, .. } = self.ended(&session.account).await?;
        let (over, ended): (BTreeMap<_, _>, BTreeMap<_, _>) =
            ended.into_iter().partition(|(_, until_s)| *until_s <= expiry_s);
        let none = |ids: Vec<String>| -> Map<String, Value> {
            ids.into_iter().map(|id| (id, Value::Null)).collect()
        };
        let is_own = |id: &&String| subjects.get(*id) == Some(&session.subject);
        let own: Vec<String> = ended.keys().filter(is_own).cloned().collect();
        let is_full = own.len() >= USER_ENDED_KEPT;
        let mut removed: Vec<String> = over.into_keys().collect();
        let past = all_of.into_iter().filter(|(_, until_s)| *until_s <= expiry_s);
        let mut all_of = none(past.map(|(subject, _)| subject).collect());
        if is_full {
            removed.extend(own);
            all_of.insert(session.subject.clone(), (now_s + SESSION_SECONDS).into());
        }
        let (mut changes, mut owners) = (none(removed.clone()), none(removed));
        if !is_full {
            // Somebody may have a later token of the same session.
            let until_s = session.expires_s.max(now_s + SESSION_SECONDS);
            changes.insert(session.id.clone(), until_s.into());
            owners.insert(session.id.clone(), session.subject.clone().into());
        }
        let fields = json!({ "ended": changes, "subjects": owners, "all_of": all_of });
        let mut fields = fields.as_object().cloned().unwrap_or_default();
        if ended.len() >= ENDED_SESSIONS_KEPT {
            // There is no room for another one. Forgetting one would revive it, so all end.
            let until_s = now_s + SESSION_SECONDS;
            let all = json!({ "ended": null, "subjects": null, "all_until_s": until_s });
            fields = all.as_object().cloned().unwrap_or_default();
        }
        let database = database_of(&session.account);
        let history_bytes = self.documents().history_bytes(&database, SESSIONS).await?;
        self.count_logout(&session.account, &session.subject, history_bytes);
        let write = Write::new(database, SESSIONS, fipple_crdt::Edit::Patch(fields));
        self.documents().write(write).await.map(drop)
    }

    async fn ended(&self, account: &str) -> Result<Ended, Error> {
        let entry = self.documents().get(&database_of(account), SESSIONS).await?;
        Ok(entry.and_then(|entry| serde_json::from_str(&entry.json).ok()).unwrap_or_default())
    }

    /// The rights of an account, if it exists, and it and the accounts above it are enabled.
    pub(super) async fn standing(&self, account: &str) -> Result<Option<Standing>, Error> {
        let Some(entry) = self.account(account).await? else { return Ok(None) };
        let mut standing = Standing::of(&entry);
        for above in &standing.pvt_tree {
            // An edge may not keep the accounts above.
            let Ok(Some(above)) = self.account(above).await else { continue };
            let above = Standing::of(&above);
            standing.enabled &= above.enabled;
            standing.pvt_enabled_at = standing.pvt_enabled_at.max(above.pvt_enabled_at);
        }
        Ok(Some(standing).filter(|standing| standing.enabled))
    }

    /// A user or API key, if it may log in.
    async fn subject(&self, account: &str, id: &str) -> Result<Option<Subject>, Error> {
        let entry = self.documents().get(&database_of(account), id).await?;
        Ok(entry.map(|entry| Subject(entry.fields())).filter(Subject::may_log_in))
    }
}

/// Counts an attempt to log in as a failure if the credentials were wrong.
pub(super) fn judge<T>(attempt: Attempt<'_>, begun: Result<T, Error>) -> Result<T, Error> {
    if !matches!(begun, Err(Error::Rejected(Rejection::WrongCredentials))) {
        attempt.forgive();
    }
    begun
}

fn session_of(
    account: String,
    subject: String,
    present: &Subject,
    expires_s: u64,
    id: String,
) -> Session {
    let name =
        User::new("", &present.0).username().unwrap_or(Document(&present.0).name()).to_owned();
    let role = Principal(&present.0).role();
    let scopes = present.scopes();
    let is_admin = present.is_admin() && scopes.is_none();
    let is_api_key = Document(&present.0).kind() == API_KEY;
    Session { account, subject, is_api_key, is_admin, role, scopes, name, expires_s, id }
}
