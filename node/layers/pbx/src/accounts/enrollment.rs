//! People change their own password, and turn their second factor on and off. Each change needs
//! the password, and ends their other sessions.

use data_encoding::BASE32_NOPAD;
use fipple_base::hex::to_hex;
use fipple_base::{Error, passwords};
use fipple_crdt::{Edit, Write};
use fipple_model::Principal;
use fipple_store::documents::database_of;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::credentials::digests;
use super::passwords::check_own_password;
use super::second_factor::{Factor, Holder, SECOND_FACTOR, digest_of, step_of};
use super::visitors::Visitor;
use super::{Accounts, Place, Problems, Rejection, Requester};

/// What RFC 4226 recommends.
const SECRET_BYTES: usize = 20;

/// Each has three groups of this many characters: 74 bits, so that a plain digest is enough.
const RECOVERY_CODES: usize = 10;
const GROUP: usize = 5;

/// What turns a second factor on.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Enrollment {
    pub current_password: String,
    /// In base32.
    secret: String,
    /// The code that the app shows.
    otp: String,
}

fn invalid(field: &str, why: &str) -> Error {
    Rejection::Invalid(Problems::one(field, "invalid", why)).into()
}

impl Visitor {
    pub fn name(&self) -> &str {
        match self {
            Self::Operator(session) => &session.name,
            Self::Member(session) => &session.name,
        }
    }

    fn holder(&self) -> Holder {
        match self {
            Self::Operator(session) => Holder::operator(&session.name),
            Self::Member(session) => Holder {
                database: database_of(&session.account),
                document: session.subject.clone(),
            },
        }
    }
}

impl Accounts {
    /// Checks that a session's user is at the keyboard. `field` is where the request has it.
    ///
    /// # Errors
    /// [`Rejection::Invalid`], or [`Rejection::TooManyRequests`].
    pub async fn confirm_password(
        &self,
        visitor: &Visitor,
        (field, password): (&str, &str),
    ) -> Result<(), Error> {
        let Holder { database, document } = visitor.holder();
        let who = ["password", &database, &document].join(" ");
        let attempt = self.attempt(&who).await?;
        let mut is_right = false;
        match visitor {
            Visitor::Operator(session) => {
                let operator = self.operator(&session.name).await?.ok_or(Rejection::Forbidden)?;
                is_right = self.has_password(&operator, password).await?;
            }
            Visitor::Member(session) => {
                for digest in digests(&session.name, password) {
                    let user = self.user_by(&session.account, &digest).await?;
                    is_right |= user.as_ref() == Some(&session.subject);
                }
            }
        }
        is_right.then(|| attempt.forgive()).ok_or_else(|| invalid(field, "the password is wrong"))
    }

    /// # Errors
    /// [`Rejection::Invalid`] if the password is too weak.
    pub async fn change_password(
        &self,
        requester: &Requester,
        visitor: &Visitor,
        password: &str,
    ) -> Result<(), Error> {
        check_own_password(password, visitor.name())?;
        if let Visitor::Member(session) = visitor {
            return self.set_password(requester, session, password).await;
        }
        let hash = self.hash_of(password).await?;
        self.replace_field(&visitor.holder(), "password", Some(hash.into())).await
    }

    /// A secret for an authenticator app, in base32.
    ///
    /// # Errors
    /// If the machine has no randomness.
    pub fn new_secret(&self) -> Result<String, Error> {
        let mut bytes = [0; SECRET_BYTES];
        self.inner.host.random.fill(&mut bytes).map_err(Error::io("create a secret"))?;
        Ok(BASE32_NOPAD.encode(&bytes))
    }

    /// Turns the second factor on, or replaces it. Returns the recovery codes.
    ///
    /// # Errors
    /// [`Rejection::Invalid`], or while a member would let people in without it.
    pub async fn enroll(
        &self,
        requester: &Requester,
        visitor: &Visitor,
        wanted: &Enrollment,
    ) -> Result<Vec<String>, Error> {
        // Audio files came with the same release.
        if !self.documents().members_without_audio_files().is_empty() {
            let why = "a node runs an older release, or has not been heard from. It could let \
                       people in without a code: ask the operator";
            return Err(invalid("secret", why));
        }
        let secret = BASE32_NOPAD.decode(wanted.secret.as_bytes()).ok();
        let secret = secret.filter(|secret| secret.len() == SECRET_BYTES);
        let secret = secret.ok_or_else(|| invalid("secret", "must be 20 bytes in base32"))?;
        let why = "the code is wrong. Check that the phone's clock is right";
        let step =
            step_of(&wanted.otp, &secret, self.now_ms()?).ok_or_else(|| invalid("otp", why))?;
        let group = || passwords::password(&*self.inner.host.random, GROUP);
        let code = |_| Ok([group()?, group()?, group()?].join("-"));
        let codes = (0..RECOVERY_CODES).map(code).collect::<Result<Vec<_>, Error>>()?;
        let recovery: Map<_, _> = codes.iter().map(|code| (digest_of(code), true.into())).collect();
        let factor = json!({
            "secret": to_hex(&secret), "stamp": self.new_id()?, "step": step, "recovery": recovery,
        });
        self.set_factor(requester, visitor, Some(factor)).await?;
        Ok(codes)
    }

    /// With none, turns the second factor off.
    ///
    /// # Errors
    /// If the document cannot be written.
    pub async fn set_factor(
        &self,
        requester: &Requester,
        visitor: &Visitor,
        factor: Option<Value>,
    ) -> Result<(), Error> {
        let Visitor::Member(session) = visitor else {
            return self.replace_field(&visitor.holder(), SECOND_FACTOR, factor).await;
        };
        let place = Place::of_user(&session.account, &session.subject);
        self.set_private(requester, place, (SECOND_FACTOR, factor)).await
    }

    /// For an admin, when a user has lost both the app and the recovery codes.
    ///
    /// # Errors
    /// If there is no such user.
    pub async fn reset_factor(&self, requester: &Requester, user: Place<'_>) -> Result<(), Error> {
        self.set_private(requester, user, (SECOND_FACTOR, None)).await
    }

    /// How many recovery codes are left; none without a second factor.
    ///
    /// # Errors
    /// If the disk cannot be read.
    pub async fn recovery_codes(&self, visitor: &Visitor) -> Result<Option<usize>, Error> {
        let Holder { database, document } = visitor.holder();
        let entry = self.documents().get(&database, &document).await?;
        let fields = entry.map(|entry| entry.fields()).unwrap_or_default();
        let factor = Principal(&fields).second_factor();
        Ok(factor.map(|it| Factor::deserialize(it).unwrap_or_default().recovery.len()))
    }

    /// Changes an operator, whose sessions end with the new stamp.
    async fn replace_field(
        &self,
        Holder { database, document }: &Holder,
        name: &str,
        value: Option<Value>,
    ) -> Result<(), Error> {
        let entry = self.documents().get(database, document).await?.ok_or(Rejection::Forbidden)?;
        let mut fields = entry.fields();
        fields.remove(name);
        fields.extend(value.map(|value| (name.to_owned(), value)));
        fields.insert("stamp".to_owned(), self.new_id()?.into());
        let write = Write::new(database.as_str(), document, Edit::Replace(fields));
        self.documents().write(Write { expected: Some(entry.revision), ..write }).await.map(drop)
    }
}

#[cfg(test)]
fipple_schemas::generate!("enrollment", reads: [Enrollment]);
