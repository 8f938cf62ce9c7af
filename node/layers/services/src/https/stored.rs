//! The documents about HTTPS. Each has one kind of writer, so that nodes do not undo each other.

use std::sync::Arc;

use fipple_base::hex::from_hex;
use fipple_base::message::{Codes, Message};
use fipple_base::{Error, message};
use fipple_crdt::{Edit, Write};
use fipple_model::Fields;
use fipple_store::documents::{Documents, OPERATORS_DATABASE};
use rustls::sign::CertifiedKey;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::certificate::{Certificate, of_challenge};

const SETTINGS: &str = "https";
const CERTIFICATE: &str = "https.certificate";
const ORDER: &str = "https.order";
const ACCOUNT: &str = "https.account";

/// How many days before an uploaded certificate expires the operator is warned.
const WARNING_DAYS: u64 = 14;

/// What the operator has asked for.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Settings {
    pub(super) name: String,
    /// The ACME directory; none if he uploads certificates.
    pub(super) directory: Option<String>,
    pub(super) email: Option<String>,
    pub(super) asked_ms: u64,
}

/// The latest attempt to get a certificate.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Order {
    pub(super) attempted_ms: u64,
    /// How many attempts in a row have failed.
    pub(super) failures: u32,
    pub(super) problem: Option<String>,
    pub(super) codes: Option<Codes>,
    /// What the authority wants to see at the name, in hexadecimal. It may ask any node.
    pub(super) challenge: Option<String>,
}

/// A secret from a certificate authority. A chain and its key are one field, so that a merge cannot
/// take them from different renewals.
#[derive(Deserialize)]
struct Issued {
    secret: Value,
    directory: Option<String>,
}

/// What the documents say.
#[derive(Default)]
pub(super) struct Stored {
    pub(super) settings: Option<Settings>,
    pub(super) certificate: Option<Certificate>,
    pub(super) order: Order,
    pub(super) challenge: Option<Arc<CertifiedKey>>,
}

async fn read<T: DeserializeOwned>(documents: &Documents, name: &str) -> Result<Option<T>, Error> {
    let entry = documents.get(OPERATORS_DATABASE, name).await?;
    Ok(entry.and_then(|entry| serde_json::from_str(&entry.json).ok()))
}

/// A secret in plain text, and the directory that it is from.
async fn open(
    documents: &Documents,
    name: &str,
) -> Result<Option<(String, Option<String>)>, Error> {
    let Some(Issued { secret, directory }) = read(documents, name).await? else { return Ok(None) };
    let secret = documents.open_secret(OPERATORS_DATABASE, &secret).await?;
    let secret = secret.ok_or(Error::SecretsLocked)?;
    Ok(Some((secret.as_str().unwrap_or_default().to_owned(), directory)))
}

impl Stored {
    pub(super) async fn read(documents: &Documents) -> Result<Self, Error> {
        let Some(settings) = read::<Settings>(documents, SETTINGS).await? else {
            return Ok(Self::default());
        };
        let certificate = open(documents, CERTIFICATE).await?;
        let certificate = certificate.and_then(|(pem, from)| Certificate::read(&pem, from).ok());
        let order: Option<Order> = read(documents, ORDER).await?;
        // What failed before the operator asked again is over.
        let order = order.filter(|one| one.attempted_ms >= settings.asked_ms).unwrap_or_default();
        let digest = order.challenge.as_deref().and_then(|hex| from_hex(hex)?.try_into().ok());
        let challenge = digest.and_then(|digest| of_challenge(&settings.name, &digest));
        Ok(Self { settings: Some(settings), certificate, order, challenge })
    }

    /// The certificate, if it is for the name.
    pub(super) fn fitting(&self) -> Option<&Certificate> {
        let name = &self.settings.as_ref()?.name;
        self.certificate.as_ref().filter(|certificate| certificate.is_for(name))
    }

    pub(super) fn problem(&self, now_ms: u64) -> Option<Message> {
        if self.settings.as_ref()?.directory.is_some() {
            return Some(Message::stored(self.order.problem.as_ref()?, self.order.codes.clone()));
        }
        match self.fitting()?.expires_ms.checked_sub(now_ms).map(|ms| ms / 86_400_000) {
            None => Some("the certificate has expired".into()),
            Some(days) => (days < WARNING_DAYS)
                .then(|| message!("the certificate expires within {0} days", days + 1)),
        }
    }
}

pub(super) async fn write_settings(documents: &Documents, new: &Settings) -> Result<(), Error> {
    // Unconditional: the operator asks for it.
    documents.put(OPERATORS_DATABASE, SETTINGS, json!(new)).await
}

pub(super) async fn write_order(documents: &Documents, order: &Order) -> Result<(), Error> {
    // Unconditional: the authority checks the latest attempt's challenge.
    documents.put(OPERATORS_DATABASE, ORDER, json!(order)).await
}

/// The certificate's document, for [`write_certificate`].
pub(super) async fn certificate_fields(documents: &Documents) -> Result<Option<Fields>, Error> {
    Ok(documents.get(OPERATORS_DATABASE, CERTIFICATE).await?.map(|entry| entry.fields()))
}

/// Stores an authority's certificate, unless another has arrived since the document was `seen`.
pub(super) async fn write_certificate(
    documents: &Documents,
    seen: Option<&Fields>,
    pem: &str,
    directory: Option<&str>,
) -> Result<(), Error> {
    let fields = json!({ "secret": pem, "directory": directory });
    documents.put_if_unchanged(OPERATORS_DATABASE, CERTIFICATE, seen, fields).await.map(drop)
}

pub(super) async fn write_upload(documents: &Documents, pem: &str) -> Result<(), Error> {
    // Unconditional: the operator asks for it.
    documents.put(OPERATORS_DATABASE, CERTIFICATE, json!({ "secret": pem })).await
}

/// The credentials of the cluster's account at an authority, as JSON.
pub(super) async fn account(documents: &Documents, at: &str) -> Result<Option<String>, Error> {
    let found = open(documents, ACCOUNT).await?;
    Ok(found.filter(|(_, directory)| directory.as_deref() == Some(at)).map(|(secret, _)| secret))
}

pub(super) async fn write_account(
    documents: &Documents,
    credentials: &str,
    directory: &str,
) -> Result<(), Error> {
    let fields = json!({ "secret": credentials, "directory": directory });
    // Unconditional: a new account at the authority serves as well as any other.
    documents.put(OPERATORS_DATABASE, ACCOUNT, fields).await
}

pub(super) async fn delete(documents: &Documents) -> Result<(), Error> {
    for name in [SETTINGS, CERTIFICATE, ORDER, ACCOUNT] {
        if documents.get(OPERATORS_DATABASE, name).await?.is_some() {
            // Unconditional: the operator asks for it.
            documents.write(Write::new(OPERATORS_DATABASE, name, Edit::Delete)).await?;
        }
    }
    Ok(())
}
