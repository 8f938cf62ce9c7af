//! Who may do what.
//!
//! The operator, who has the node's admin key or a login, may do everything. An admin of an account
//! may do everything in the account and the accounts below it. Other users can see what belongs to
//! them and change its self-service fields, and a role adds the routes that name it. An API key
//! with scopes is an admin on the routes that they open, and nobody elsewhere. For everyone else,
//! an account that exists looks like one that does not.

use fipple_base::Error;
use fipple_base::fair_share::Who;
use fipple_callflow::schema::{Field, Kind, Writer};
use fipple_crdt::Entry;
use fipple_model::{Account, Document, Mailbox, Principal, Scope};
use fipple_store::documents::redacted;
use serde_json::{Map, Value};

use super::types::{ACCOUNT, CONTACT, Type, USER};
use super::{Accounts, Place, Rejection, Session};

/// Who sends a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Caller {
    /// Someone with the node's admin key, or an operator who has logged in.
    Operator,
    /// A user or program that has logged in.
    Member(Session),
}

impl Caller {
    /// The caller for an action that this scope opens to limited API keys, or none does.
    ///
    /// # Errors
    /// [`Rejection::Forbidden`] for a limited key without that scope.
    pub fn within(mut self, needed: Option<Scope>) -> Result<Self, Rejection> {
        if let Self::Member(Session { scopes: Some(scopes), is_admin, .. }) = &mut self {
            *is_admin = needed.is_some_and(|it| scopes.iter().any(|scope| scope.includes(it)));
            if !*is_admin {
                return Err(Rejection::Forbidden);
            }
        }
        Ok(self)
    }

    /// Whether it is an API key with scopes, which never sees a secret.
    pub fn is_limited(&self) -> bool {
        matches!(self, Self::Member(Session { scopes: Some(_), .. }))
    }

    /// Whether it is an application with an API key, and not a person.
    pub fn is_application(&self) -> bool {
        matches!(self, Self::Member(session) if session.is_api_key)
    }

    /// Whose share of the node its requests use.
    pub fn who(&self) -> Who {
        match self {
            Self::Operator => Who::Operator,
            Self::Member(session) => Who::Account(session.account.clone()),
        }
    }
}

/// What a caller can reach in an account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rights {
    /// Everything.
    All,
    /// The documents of this user.
    Own(String),
}

/// The fields of an account's document that matter for rights.
pub(super) struct Standing {
    /// The accounts above it, starting at the top.
    pub(super) pvt_tree: Vec<String>,
    pub(super) enabled: bool,
    /// When it was last enabled again, in Unix seconds. Earlier sessions have ended.
    pub(super) pvt_enabled_at: u64,
    pub(super) name: String,
}

impl Standing {
    pub(super) fn of(entry: &Entry) -> Self {
        let fields = entry.fields();
        let (account, principal) = (Account::new(&entry.document, &fields), Principal(&fields));
        Self {
            pvt_tree: account.ancestors().map(str::to_owned).collect(),
            enabled: principal.allows_logins(),
            pvt_enabled_at: principal.enabled_at_s(),
            name: account.name().to_owned(),
        }
    }
}

/// What fipple reads in a user, device or mailbox although its kind may not declare it. It is for
/// admins, like any declared field that is not self-service.
pub(super) const UNDECLARED: [&str; 17] = [
    // Devices and users are read through one view.
    "access_lists",
    "call_restriction",
    "caller_id",
    "enabled",
    "owner_id",
    "priv_level",
    crate::location::LOCATION,
    // Indexes cover documents of all kinds.
    "mailbox",
    "mailbox_id",
    "notify",
    "numbers",
    "realm",
    "sip",
    "username",
    // Nodes collect and keep the audio that any document names.
    "path",
    "sound",
    "uncollected",
];

/// Checks whether the caller may change what only someone above the account decides.
///
/// # Errors
/// [`Rejection::ForAccountAbove`]
pub(super) fn check_from_above(
    caller: &Caller,
    place: Place<'_>,
    before: &Map<String, Value>,
    after: &Map<String, Value>,
) -> Result<(), Rejection> {
    let is_above = match caller {
        Caller::Operator => true,
        Caller::Member(session) => session.account != place.account,
    };
    let mut reserved = place.kind.fields.iter().filter(|field| field.writer == Writer::Parent);
    let is_from_above = place.kind.writer == Writer::Parent
        || reserved.any(|field| before.get(field.name) != after.get(field.name));
    if is_from_above && !is_above { Err(Rejection::ForAccountAbove) } else { Ok(()) }
}

impl Accounts {
    /// The caller's rights in an account.
    ///
    /// # Errors
    /// [`Rejection::Forbidden`] if there are none, whether the account exists or not. Only the
    /// operator gets [`Rejection::Unknown`] for an account that does not exist.
    pub async fn rights(&self, caller: &Caller, account: &str) -> Result<Rights, Error> {
        let session = match caller {
            Caller::Operator => {
                let known = self.account(account).await?;
                return known
                    .map(|_| Rights::All)
                    .ok_or_else(|| Rejection::Unknown("such account".into()).into());
            }
            Caller::Member(session) => session,
        };
        if caller.is_limited() && !session.is_admin {
            return Err(Rejection::Forbidden.into());
        }
        if session.account == account {
            return Ok(if session.is_admin {
                Rights::All
            } else {
                Rights::Own(session.subject.clone())
            });
        }
        let standing = self
            .account(account)
            .await?
            .filter(|_| session.is_admin)
            .map(|entry| Standing::of(&entry));
        let is_below =
            standing.is_some_and(|standing| standing.pvt_tree.contains(&session.account));
        is_below.then_some(Rights::All).ok_or_else(|| Rejection::Forbidden.into())
    }

    /// An alias of [`Self::rights`].
    ///
    /// # Errors
    /// Those of [`Self::rights`].
    pub async fn reach(&self, caller: &Caller, account: &str) -> Result<Rights, Error> {
        self.rights(caller, account).await
    }
}

impl Rights {
    /// Whether the caller may read a document.
    pub(super) fn covers(&self, kind: &str, id: &str, fields: &Map<String, Value>) -> bool {
        match self {
            Self::All => true,
            Self::Own(user) => {
                (kind == USER && id == user)
                    || [ACCOUNT, CONTACT].contains(&kind)
                    || Document(fields).owner_id() == Some(user)
                    || (kind == "vmbox" && Mailbox::new(id, fields).is_open_to(user))
            }
        }
    }

    /// Checks whether the caller may make this change to a document that it can read.
    ///
    /// # Errors
    /// [`Rejection::Forbidden`], or [`Rejection::Invalid`] with the field that it may not change.
    pub(super) fn check_change(
        &self,
        kind: &Type,
        before: &Map<String, Value>,
        after: &Map<String, Value>,
    ) -> Result<(), Rejection> {
        let Self::Own(user) = self else { return Ok(()) };
        let is_only_member = kind.name == "vmbox" && Document(before).owner_id() != Some(user);
        if !kind.is_self_service() || is_only_member {
            return Err(Rejection::Forbidden);
        }
        // Clients send secrets back as they were shown.
        let [before, after] = [before, after].map(|fields| redacted(fields.clone().into()));
        let undeclared = UNDECLARED.into_iter().find(|name| before[name] != after[name]);
        let changed = change_for_admins(kind.fields, &before, &after);
        changed.as_deref().or(undeclared).map_or(Ok(()), |path| Err(Rejection::read_only(path)))
    }
}

/// The path of a changed field that is not self-service. An object without any self-service field
/// is protected whole: Kazoo has more ways to write `call_recording` than are declared.
fn change_for_admins(fields: &[Field], before: &Value, after: &Value) -> Option<String> {
    fields.iter().filter(|field| field.writer != Writer::User).find_map(|field| {
        let (before, after) = (&before[field.name], &after[field.name]);
        match field.kind {
            Kind::Object(inner) if field.has_self_service() => {
                Some(format!("{}.{}", field.name, change_for_admins(inner, before, after)?))
            }
            _ => (before != after).then(|| field.name.to_owned()),
        }
    })
}
