//! Orders a certificate (RFC 8555). The authority checks the name on the port of HTTPS itself, so
//! no other port has to be open.

use std::time::Duration;

use fipple_base::hex::to_hex;
use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_cluster::net::Host;
use fipple_store::documents::Documents;
use instant_acme::{
    Account, AccountBuilder, AuthorizationStatus, CertificateIdentifier, ChallengeType, Identifier,
    NewAccount, NewOrder, OrderStatus, RetryPolicy,
};
use tokio::time::sleep;

use super::certificate::Certificate;
use super::client::Client;
use super::stored::{self, Order, Settings};

/// How long the other nodes get to hear of a challenge, and to open their ports.
const SPREADING: Duration = Duration::from_secs(3);

/// How long the authority may take to check the name, and to issue the certificate.
const WAITING: RetryPolicy = RetryPolicy::new().timeout(Duration::from_secs(60));

/// The ends of the error types with which an authority refuses an account.
const ACCOUNT_GONE: [&str; 2] = [":accountDoesNotExist", ":unauthorized"];

/// Why there is no certificate.
pub(super) struct Failure(pub(super) Message);

impl Failure {
    fn refused(why: Message) -> Self {
        Self(message!("the certificate authority says: {0}", why))
    }

    fn unreachable(why: String) -> Self {
        Self(message!("cannot reach the certificate authority: {0}", Message::from(why)))
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self(error.message())
    }
}

impl From<instant_acme::Error> for Failure {
    fn from(error: instant_acme::Error) -> Self {
        match error {
            instant_acme::Error::Api(problem) => {
                Self::refused(problem.detail.clone().unwrap_or_else(|| problem.to_string()).into())
            }
            instant_acme::Error::Other(cause) => Self::unreachable(cause.to_string()),
            other => Self::unreachable(other.to_string()),
        }
    }
}

fn builder(host: &Host) -> AccountBuilder {
    Account::builder_with_http(Box::new(Client(host.network.clone())))
}

async fn known_account(
    host: &Host,
    documents: &Documents,
    directory: &str,
) -> Result<Option<Account>, Failure> {
    let known = stored::account(documents, directory).await?;
    match known.and_then(|json| serde_json::from_str(&json).ok()) {
        Some(credentials) => Ok(Some(builder(host).from_credentials(credentials).await?)),
        None => Ok(None),
    }
}

/// From when the authority wants a certificate renewed (RFC 9773), in Unix milliseconds. That is
/// earlier than usual if it is going to revoke it. None if it does not say.
pub(super) async fn advised_ms(
    host: &Host,
    documents: &Documents,
    certificate: &Certificate,
) -> Option<u64> {
    let id = CertificateIdentifier::try_from(certificate.key.cert.first()?).ok()?;
    let account = known_account(host, documents, certificate.directory.as_ref()?).await.ok()??;
    let (advice, _) = account.renewal_info(&id).await.ok()?;
    u64::try_from(advice.suggested_window.start.unix_timestamp()).ok().map(|start| start * 1_000)
}

/// Opens an account if there is none, or the authority has forgotten or closed it.
async fn new_order(
    host: &Host,
    documents: &Documents,
    settings: &Settings,
) -> Result<instant_acme::Order, Failure> {
    let names = [Identifier::Dns(settings.name.clone())];
    let directory = settings.directory.clone().unwrap_or_default();
    if let Some(account) = known_account(host, documents, &directory).await? {
        let is_gone = |kind: &str| ACCOUNT_GONE.iter().any(|word| kind.ends_with(word));
        match account.new_order(&NewOrder::new(&names)).await {
            Err(instant_acme::Error::Api(it)) if it.r#type.as_deref().is_some_and(is_gone) => {}
            order => return Ok(order?),
        }
    }
    let email = settings.email.as_ref().map(|email| format!("mailto:{}", email.trim()));
    let contact = &Vec::from_iter(email.as_deref());
    let new = NewAccount { contact, terms_of_service_agreed: true, only_return_existing: false };
    let (account, credentials) = builder(host).create(&new, directory.clone(), None).await?;
    // Strings always serialize.
    let credentials = serde_json::to_string(&credentials).unwrap_or_default();
    stored::write_account(documents, &credentials, &directory).await?;
    Ok(account.new_order(&NewOrder::new(&names)).await?)
}

/// Returns the chain and its key, as PEM.
pub(super) async fn order(
    host: &Host,
    documents: &Documents,
    settings: &Settings,
    mut noted: Order,
) -> Result<String, Failure> {
    let mut order = new_order(host, documents, settings).await?;
    let mut authorizations = order.authorizations();
    while let Some(authorization) = authorizations.next().await {
        let mut authorization = authorization?;
        if authorization.status == AuthorizationStatus::Valid {
            continue;
        }
        let missing = || Failure::refused("it offers no challenge tls-alpn-01".into());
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
        let status = format!("{:?}", status?).to_lowercase();
        return Err(Failure::refused(message!("the order is {0}", status)));
    }
    let key = order.finalize().await?;
    Ok(format!("{}\n{key}", order.poll_certificate(&WAITING).await?))
}
