//! Orders a certificate (RFC 8555). The authority checks the name on the port of HTTPS itself, so
//! no other port has to be open.

use std::time::Duration;

use instant_acme::{
    Account, AuthorizationStatus, ChallengeType, Identifier, NewAccount, NewOrder, OrderStatus,
    RetryPolicy,
};
use tokio::time::sleep;

use super::client::Client;
use super::stored::{self, Order, Settings};
use crate::Error;
use crate::base::hex::to_hex;
use crate::net::Host;
use crate::store::documents::Documents;

/// How long the other nodes get to hear of a challenge, and to open their ports.
const SPREADING: Duration = Duration::from_secs(3);

/// How long the authority may take to check the name, and to issue the certificate.
const WAITING: RetryPolicy = RetryPolicy::new().timeout(Duration::from_secs(60));

/// Why there is no certificate.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error("the certificate authority says: {0}")]
    Refused(String),
    #[error("cannot reach the certificate authority: {0}")]
    Unreachable(String),
    #[error(transparent)]
    Node(#[from] Error),
}

impl From<instant_acme::Error> for Failure {
    fn from(error: instant_acme::Error) -> Self {
        match error {
            instant_acme::Error::Api(problem) => {
                Self::Refused(problem.detail.clone().unwrap_or_else(|| problem.to_string()))
            }
            instant_acme::Error::Other(cause) => Self::Unreachable(cause.to_string()),
            other => Self::Unreachable(other.to_string()),
        }
    }
}

async fn account(
    host: &Host,
    documents: &Documents,
    settings: &Settings,
) -> Result<Account, Failure> {
    let builder = Account::builder_with_http(Box::new(Client(host.network.clone())));
    let directory = settings.directory.clone().unwrap_or_default();
    let known = stored::account(documents, &directory).await?;
    if let Some(credentials) = known.and_then(|json| serde_json::from_str(&json).ok()) {
        return Ok(builder.from_credentials(credentials).await?);
    }
    let email = settings.email.as_ref().map(|email| format!("mailto:{}", email.trim()));
    let contact = &Vec::from_iter(email.as_deref());
    let new = NewAccount { contact, terms_of_service_agreed: true, only_return_existing: false };
    let (account, credentials) = builder.create(&new, directory.clone(), None).await?;
    // Strings always serialize.
    let credentials = serde_json::to_string(&credentials).unwrap_or_default();
    stored::write_account(documents, &credentials, &directory).await?;
    Ok(account)
}

/// Returns the chain and its key, as PEM.
pub(super) async fn order(
    host: &Host,
    documents: &Documents,
    settings: &Settings,
    mut noted: Order,
) -> Result<String, Failure> {
    let names = [Identifier::Dns(settings.name.clone())];
    let account = account(host, documents, settings).await?;
    let mut order = account.new_order(&NewOrder::new(&names)).await?;
    let mut authorizations = order.authorizations();
    while let Some(authorization) = authorizations.next().await {
        let mut authorization = authorization?;
        if authorization.status == AuthorizationStatus::Valid {
            continue;
        }
        let missing = || Failure::Refused("it offers no challenge tls-alpn-01".to_owned());
        let mut challenge =
            authorization.challenge(ChallengeType::TlsAlpn01).ok_or_else(missing)?;
        noted.challenge = Some(to_hex(challenge.key_authorization().digest().as_ref()));
        stored::write_order(documents, &noted).await?;
        sleep(SPREADING).await;
        challenge.set_ready().await?;
    }
    let status = order.poll_ready(&WAITING).await;
    if !matches!(status, Ok(OrderStatus::Ready)) {
        // The challenge has the cause, such as a name without an address.
        let mut authorizations = order.authorizations();
        while let Some(authorization) = authorizations.next().await {
            let mut authorization = authorization?;
            let challenges = &authorization.refresh().await?.challenges;
            if let Some(problem) = challenges.iter().find_map(|one| one.error.clone()) {
                return Err(instant_acme::Error::Api(problem).into());
            }
        }
        return Err(Failure::Refused(format!("the order is {:?}", status?).to_lowercase()));
    }
    let key = order.finalize().await?;
    Ok(format!("{}\n{key}", order.poll_certificate(&WAITING).await?))
}
