//! Operators: people who may do everything, and who log in with a name and a password.
//!
//! They are in a database that only full members keep, because edges get stolen. Their sessions
//! are signed tokens like those of users, without an account.

use std::collections::BTreeMap;

use fipple_base::message::Coded;
use fipple_base::{Error, message};
use fipple_callflow::schema::Form;
use fipple_crdt::{Edit, Write};
use fipple_store::documents::{OPERATORS_DATABASE, TYPE_INDEX};
use ring::hmac;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::second_factor::Holder;
use super::sessions::{SEPARATOR, SESSION_SECONDS, USER_ENDED_KEPT};
use super::token::{self, Token};
use super::{Accounts, Problems, Rejection};

/// The kind of these documents. Their names are this, a dot, and the operator's name.
const OPERATOR: &str = "operator";

/// The longest name, in bytes.
const NAME_MAX_BYTES: usize = 64;

/// An operator who has logged in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OperatorSession {
    pub name: String,
    /// In Unix seconds.
    pub expires_s: u64,
    id: String,
}

#[derive(Deserialize)]
pub(super) struct Operator {
    /// The sealed hash of the password.
    password: Value,
    /// Random. Signatures cover it, so a new one ends all sessions.
    stamp: String,
    /// Until when the IDs of sessions that have ended are refused, in Unix seconds.
    #[serde(default)]
    ended: BTreeMap<String, u64>,
    /// Whether a concurrent edit has undone their removal. They cannot log in then.
    #[serde(default, rename = "pvt_undeleted")]
    is_undeleted: bool,
}

impl OperatorSession {
    /// What a token says, before anybody has checked its signature.
    fn claimed(head: &str) -> Option<Self> {
        let parts: Vec<_> = head.split(SEPARATOR).collect();
        let ["", name, expires_s, id] = parts[..] else { return None };
        Some(Self { name: name.to_owned(), expires_s: expires_s.parse().ok()?, id: id.to_owned() })
    }
}

/// A name as it is stored. Capital letters make no difference.
pub(super) fn operator_name(typed: &str) -> Result<String, Rejection> {
    let name = typed.trim().to_ascii_lowercase();
    if (1..=NAME_MAX_BYTES).contains(&name.len()) && Form::Username.fits(&name) {
        return Ok(name);
    }
    Err(Rejection::Invalid(Problems::coded("name", "pattern", Form::Username.problem())))
}

impl Holder {
    pub(super) fn operator(name: &str) -> Self {
        let document = format!("{OPERATOR}.{}", name.to_ascii_lowercase());
        Self { database: OPERATORS_DATABASE.to_owned(), document }
    }
}

fn write_to(name: &str, edit: Edit) -> Write {
    Write::new(OPERATORS_DATABASE, format!("{OPERATOR}.{name}"), edit)
}

impl Accounts {
    /// The names of all operators.
    ///
    /// # Errors
    /// On an edge, or if the disk cannot be read.
    pub async fn operators(&self) -> Result<Vec<String>, Error> {
        let all = self.documents().find_all(OPERATORS_DATABASE, TYPE_INDEX, OPERATOR).await?;
        let names = all.iter().filter_map(|entry| entry.document.split_once('.'));
        Ok(names.map(|(_, name)| name.to_owned()).collect())
    }

    /// Removes an operator, whose sessions end with that.
    ///
    /// # Errors
    /// [`Rejection::Unknown`], or if the document cannot be written.
    pub async fn remove_operator(&self, name: &str) -> Result<(), Coded<Error>> {
        let name = name.to_ascii_lowercase();
        if self.operator(&name).await?.is_none() {
            let what = message!("operator {0}", format!("{name:?}"));
            let message = message!("there is no {0}", what);
            return Err(message.map(|_| Rejection::Unknown(what.value).into()));
        }
        Ok(self.documents().write(write_to(&name, Edit::Delete)).await.map(drop)?)
    }

    /// None on an edge too.
    pub(super) async fn operator(&self, name: &str) -> Result<Option<Operator>, Error> {
        let Ok(name) = operator_name(name) else { return Ok(None) };
        match self.documents().get(OPERATORS_DATABASE, &format!("{OPERATOR}.{name}")).await {
            Err(Error::NotKept { .. }) => Ok(None),
            found => Ok(found?.and_then(|entry| serde_json::from_str(&entry.json).ok())),
        }
    }

    /// Creates an operator, or replaces one, who then has no second factor.
    pub(super) async fn set_operator(&self, name: &str, hash: String) -> Result<(), Error> {
        let fields = json!({ TYPE_INDEX: OPERATOR, "password": hash, "stamp": self.new_id()? });
        self.documents().put(OPERATORS_DATABASE, &format!("{OPERATOR}.{name}"), fields).await
    }

    pub(super) async fn has_password(
        &self,
        operator: &Operator,
        password: &str,
    ) -> Result<bool, Error> {
        let hash = self.documents().open_secret(OPERATORS_DATABASE, &operator.password).await?;
        let hash = hash.ok_or(Error::SecretsLocked)?;
        self.is_hash_of(hash.as_str().unwrap_or_default(), password).await
    }

    /// A token for a new session, or a later one for a session that goes on.
    pub(super) async fn operator_token(
        &self,
        name: &str,
        goes_on: Option<&OperatorSession>,
    ) -> Result<String, Error> {
        let operator = self.operator(name).await?.filter(|operator| !operator.is_undeleted);
        let operator = operator.ok_or(Rejection::WrongCredentials)?;
        let session = OperatorSession {
            name: operator_name(name)?,
            expires_s: self.now_ms()? / 1_000 + SESSION_SECONDS,
            id: goes_on.map_or_else(|| self.new_id(), |session| Ok(session.id.clone()))?,
        };
        let keys = self.keys(OPERATORS_DATABASE).await?;
        let key = keys.first().ok_or(Error::SecretsLocked)?;
        let code = hmac::sign(key, &self.signed(&session, &operator));
        Ok(token::write("", &session.name, session.expires_s, &session.id, code.as_ref()))
    }

    /// The session of a token, if it is an operator's and still valid.
    pub(super) async fn operator_session(
        &self,
        token: &str,
    ) -> Result<Option<OperatorSession>, Error> {
        let Some(Token { head, code }) = Token::read(token) else { return Ok(None) };
        let Some(session) = OperatorSession::claimed(&head) else { return Ok(None) };
        let Some(operator) = self.operator(&session.name).await? else { return Ok(None) };
        let signed = self.signed(&session, &operator);
        let keys = self.keys(OPERATORS_DATABASE).await?;
        let is_valid = keys.iter().any(|key| hmac::verify(key, &signed, &code).is_ok())
            && self.is_running(session.expires_s)?
            && !operator.is_undeleted
            && !operator.ended.contains_key(&session.id);
        Ok(is_valid.then_some(session))
    }

    /// Ends a session on all nodes.
    pub(super) async fn log_operator_out(&self, session: &OperatorSession) -> Result<(), Error> {
        let Some(operator) = self.operator(&session.name).await? else { return Ok(()) };
        let now_s = self.now_ms()? / 1_000;
        let expiry_s = self.documents().expiry_ms() / 1_000;
        let over = operator.ended.iter().filter(|(_, until_s)| **until_s <= expiry_s);
        let mut ended: Map<_, _> = over.map(|(id, _)| (id.clone(), Value::Null)).collect();
        let change = if operator.ended.len() - ended.len() < USER_ENDED_KEPT {
            ended.insert(session.id.clone(), (now_s + SESSION_SECONDS).into());
            json!({ "ended": ended })
        } else {
            // Forgetting a session would revive it, so all end.
            json!({ "ended": null, "stamp": self.new_id()? })
        };
        let change = Edit::Patch(change.as_object().cloned().unwrap_or_default());
        self.documents().write(write_to(&session.name, change)).await.map(drop)
    }

    fn signed(&self, session: &OperatorSession, operator: &Operator) -> Vec<u8> {
        let OperatorSession { name, expires_s, id } = session;
        let salt = self.documents().session_salt();
        format!("{name}\n{expires_s}\n{id}\n{}\n{salt}", operator.stamp).into_bytes()
    }
}
