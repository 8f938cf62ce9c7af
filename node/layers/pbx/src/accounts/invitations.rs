//! The code in a link that lets somebody become an operator, or choose a new password.
//!
//! It is stored, because a name with several addresses leads to any node. There is one at a time.

use fipple_base::hex::to_hex;
use fipple_base::{Error, passwords};
use fipple_crdt::{Edit, Write};
use fipple_store::documents::OPERATORS_DATABASE;
use ring::digest::{SHA256, digest};
use serde_json::json;

use super::operators::operator_name;
use super::passwords::check_password;
use super::{Accounts, Rejection};

/// How long a code is valid, in minutes.
pub const INVITATION_MINUTES: u64 = 15;

const INVITATION: &str = "invitation";

/// A code has three groups of this many characters: 59 bits.
const GROUP: usize = 4;

/// People may type a code in small letters, or without its dashes.
fn digest_of(code: &str) -> String {
    let plain = code.replace('-', "").to_ascii_lowercase();
    to_hex(digest(&SHA256, plain.as_bytes()).as_ref())
}

impl Accounts {
    /// Creates a code. The previous one stops working.
    ///
    /// # Errors
    /// On an edge, or if the code cannot be stored.
    pub async fn invite(&self) -> Result<String, Error> {
        let group = || passwords::password(&*self.inner.host.random, GROUP);
        let code = [group()?, group()?, group()?].join("-").to_ascii_uppercase();
        let expires_ms = self.now_ms()? + INVITATION_MINUTES * 60_000;
        let fields = json!({ "digest": digest_of(&code), "expires_ms": expires_ms });
        self.documents().put(OPERATORS_DATABASE, INVITATION, fields).await?;
        Ok(code)
    }

    /// Uses up a code, and stores the operator.
    pub(super) async fn accept_invitation(
        &self,
        code: &str,
        name: &str,
        password: &str,
    ) -> Result<(), Error> {
        let (name, now_ms) = (operator_name(name)?, self.now_ms()?);
        check_password(password)?;
        let entry = self.documents().get(OPERATORS_DATABASE, INVITATION).await?;
        let entry = entry.filter(|entry| {
            let fields = entry.fields();
            let invitation = fipple_model::Invitation(&fields);
            invitation.digest() == digest_of(code) && invitation.expires_ms() > now_ms
        });
        let expected = Some(entry.ok_or(Rejection::WrongCredentials)?.revision);
        let hash = self.hash_of(password).await?;
        let delete = Write::new(OPERATORS_DATABASE, INVITATION, Edit::Delete);
        match self.documents().write(Write { expected, ..delete }).await {
            // Somebody else was faster.
            Err(Error::Documents(
                fipple_crdt::Error::Changed { .. } | fipple_crdt::Error::NotFound { .. },
            )) => return Err(Rejection::WrongCredentials.into()),
            deleted => deleted?,
        };
        self.set_operator(&name, hash).await
    }
}
