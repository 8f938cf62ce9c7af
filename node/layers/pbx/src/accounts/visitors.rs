//! Sessions of the console, where operators and users log in with the same form.

use fipple_base::Error;
use fipple_model::User;
use serde::Deserialize;

use super::addresses::UserId;
use super::credentials::digests;
use super::operators::OperatorSession;
use super::rate_limits::source;
use super::second_factor::Holder;
use super::sessions::judge;
use super::{Accounts, Session, UserLogin};

/// How many users with the same address a login tries. The others have to name their account.
const NAMESAKES: usize = 16;

/// What somebody sends to log in to the console.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct PasswordLogin {
    /// A username, or a user's email address.
    #[serde(default)]
    name: String,
    password: String,
    /// The name or realm of a user's account. Not needed by operators, with an email address, or if
    /// the cluster has only one.
    #[serde(default)]
    account: String,
    /// The code of an invitation. With it, `name` becomes an operator with this password.
    code: Option<String>,
    /// What follows recovery= in an invitation or a reset link. With it, the user gets this
    /// password.
    link: Option<String>,
    /// The second factor: the app's code, or a recovery code.
    #[serde(default)]
    otp: String,
}

impl PasswordLogin {
    /// Anybody can name another account to get more attempts, so operators have none.
    pub fn may_be_operator(&self) -> bool {
        self.account.trim().is_empty() && self.link.is_none()
    }
}

/// Who has logged in.
pub enum Visitor {
    Operator(OperatorSession),
    Member(Session),
}

impl Accounts {
    /// Logs an operator or a user in, and returns the token.
    ///
    /// # Errors
    /// As for [`Accounts::log_in`].
    pub async fn log_in_with_password(
        &self,
        login: &PasswordLogin,
        from: &str,
    ) -> Result<String, Error> {
        if let Some(link) = &login.link {
            return self.choose_password(link, (&login.password, &login.otp), from).await;
        }
        let accounts = self.accounts_meant(login.account.trim()).await?;
        let who = format!("login {} {}", accounts.first().map_or("", String::as_str), source(from));
        let may_be_operator = login.may_be_operator();
        let attempt = self.attempt(&who).await?;
        let (name, password) = (login.name.trim(), &login.password);
        let token = async {
            if may_be_operator && let Some(code) = &login.code {
                self.accept_invitation(code, name, password).await?;
                return self.operator_token(name, None).await;
            }
            if may_be_operator
                && let Some(operator) = self.operator(name).await?
                && self.has_password(&operator, password).await?
            {
                self.check_code(&Holder::operator(name), &login.otp).await?;
                return self.operator_token(name, None).await;
            }
            let mut found = None;
            for (account, username) in self.logins_meant(name, &login.account, &accounts).await? {
                for digest in digests(&username, password) {
                    let user = self.user_by(&account, &digest).await?;
                    found = found.or(user.map(|user| (account.clone(), user)));
                }
            }
            Ok(self.begin(found, &login.otp).await?.token)
        };
        judge(attempt, token.await)
    }

    /// The accounts and usernames that a name can stand for. `accounts` are those that `office`
    /// can.
    pub(super) async fn logins_meant(
        &self,
        name: &str,
        office: &str,
        accounts: &[String],
    ) -> Result<Vec<(String, String)>, Error> {
        let mut all: Vec<_> = accounts.iter().map(|it| (it.clone(), name.to_owned())).collect();
        let users = if name.contains('@') { self.users_at(name).await? } else { Vec::new() };
        let fits = |(account, _): &UserId| office.trim().is_empty() || accounts.contains(account);
        for (account, id) in users.into_iter().filter(fits).take(NAMESAKES) {
            let user = self.enabled_user(&account, &id).await?.unwrap_or_default();
            all.extend(User::new(&id, &user).username().map(|name| (account, name.to_owned())));
        }
        Ok(all)
    }

    /// The accounts with this name or realm. Without one, the only account that there is.
    pub(super) async fn accounts_meant(&self, typed: &str) -> Result<Vec<String>, Error> {
        if typed.is_empty() {
            return Ok(Vec::from_iter(self.only_account().await));
        }
        let typed = Some(typed.to_owned());
        let by_name = UserLogin { account_name: typed.clone(), ..UserLogin::default() };
        let by_realm = UserLogin { account_realm: typed, ..UserLogin::default() };
        Ok([self.accounts_named(&by_name).await?, self.accounts_named(&by_realm).await?].concat())
    }

    /// Whose token this is; none if it is not valid.
    ///
    /// # Errors
    /// If this node cannot tell.
    pub async fn visitor(&self, token: &str) -> Result<Option<Visitor>, Error> {
        if let Some(session) = self.operator_session(token).await? {
            return Ok(Some(Visitor::Operator(session)));
        }
        Ok(self.session(token).await?.map(Visitor::Member))
    }

    /// A later token for the same session.
    ///
    /// # Errors
    /// If the visitor may not log in any more.
    pub async fn renew(&self, visitor: &Visitor) -> Result<String, Error> {
        match visitor {
            Visitor::Operator(session) => self.operator_token(&session.name, Some(session)).await,
            Visitor::Member(Session { account, subject, id, .. }) => {
                Ok(self.sign(account.clone(), subject.clone(), id.clone()).await?.token)
            }
        }
    }

    /// Ends a session on all nodes.
    ///
    /// # Errors
    /// If the logout cannot be stored.
    pub async fn log_visitor_out(&self, visitor: &Visitor) -> Result<(), Error> {
        match visitor {
            Visitor::Operator(session) => self.log_operator_out(session).await,
            Visitor::Member(session) => self.log_out(session).await,
        }
    }
}

#[cfg(test)]
fipple_schemas::generate!("password_login", reads: [PasswordLogin]);
