//! The salt in the signatures of users' sessions. It changes when a member is revoked, because a
//! thief of that node still has the signing keys.

use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_crdt::{Edit, Write};
use fipple_protocol::NodeId;
use serde_json::{Map, Value};

use super::scope::{REVOCATION_DOCUMENT, SALT_FIELD};
use super::{CLUSTER_DATABASE, Documents};

impl Documents {
    /// The salt, which no revoked member knows. It is empty before the first revocation.
    pub fn session_salt(&self) -> String {
        self.inner.said().session_salt()
    }

    /// Changes the salt, which ends all sessions, after a member was revoked.
    ///
    /// # Errors
    /// If the salt cannot be written.
    pub async fn change_session_salt(&self, revoked: NodeId) -> Result<(), Error> {
        let mut salt = [0; 16];
        self.inner.host.random.fill(&mut salt).map_err(Error::io("end all sessions"))?;
        let fields = Map::from_iter([(SALT_FIELD.to_owned(), Value::from(to_hex(&salt)))]);
        let document = format!("{REVOCATION_DOCUMENT}{revoked}");
        let write = |edit| self.write(Write::new(CLUSTER_DATABASE, document.clone(), edit));
        match write(Edit::Create(fields.clone())).await {
            Err(Error::Documents(fipple_crdt::Error::AlreadyExists { .. })) => {
                write(Edit::Replace(fields)).await.map(drop)
            }
            written => written.map(drop),
        }
    }
}
