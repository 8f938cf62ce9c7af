//! The name and certificate that all full members serve HTTPS with.
//!
//! Both are documents in the database of the operators (`stored`), so the name can have the
//! addresses of several nodes. The operator uploads a `certificate`, or a node orders one when
//! `schedule` says so, by `acme`.

mod acme;
mod certificate;
mod client;
mod feature;
mod health;
pub mod listener;
mod routes;
mod schedule;
mod stored;
pub(crate) mod switches;
pub(crate) mod trunks;

use std::sync::Arc;
use std::time::Duration;

use certificate::Certificate;
pub(crate) use feature::HttpsFeature;
use fipple_base::Error;
use fipple_base::message::{Coded, Codes, Message};
use fipple_cluster::net::Host;
use fipple_cluster::{Cluster, Role};
use fipple_pbx::accounts::{Problems, Rejection};
use fipple_rest::console::CertificateStatus;
use fipple_store::documents::{Documents, OPERATORS_DATABASE};
use rustls::sign::CertifiedKey;
use serde::Deserialize;
use serde_json::{Value, json};
use stored::{Settings, Stored};
use tokio::sync::watch;
use tokio::time::sleep;

/// Where certificates are ordered unless the operator names another authority.
const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";

/// The pause after the documents could not be read, or their secrets not be opened yet.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// What the operator asks for: a name, and either `agree_to_terms` or two files.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "HttpsSettings", extend("required" = ["name"])))]
#[serde(default, deny_unknown_fields)]
pub struct CertificateSettings {
    /// A domain name with the addresses of the full members.
    name: String,
    /// The terms of the certificate authority. Required for ACME.
    agree_to_terms: bool,
    /// The contact for a new account at the authority.
    email: Option<String>,
    /// The URL of an ACME directory. The default is Let's Encrypt.
    directory: Option<String>,
    /// Instead of ACME: the chain, as PEM.
    certificate: Option<String>,
    /// Its key, as PEM.
    private_key: Option<String>,
}

/// HTTPS for the cluster. Cloning is cheap: clones share what they know.
#[derive(Clone)]
pub struct Https {
    host: Host,
    documents: Documents,
    cluster: Cluster,
    stored: watch::Sender<Arc<Stored>>,
    /// Why this node cannot listen.
    listen_problem: watch::Sender<Option<String>>,
}

fn invalid(field: &str, why: impl Into<Message>) -> Error {
    Rejection::Invalid(Problems::coded(field, "invalid", why.into())).into()
}

impl Https {
    pub(crate) fn new(host: Host, documents: Documents, cluster: Cluster) -> Self {
        let (stored, listen_problem) = Default::default();
        Self { host, documents, cluster, stored, listen_problem }
    }

    fn stored(&self) -> Arc<Stored> {
        self.stored.borrow().clone()
    }

    /// Waits until HTTPS is turned on, or off.
    pub async fn turned(&self, is_on: bool) {
        let mut stored = self.stored.subscribe();
        let _never_closed = stored.wait_for(|stored| stored.settings.is_some() == is_on).await;
    }

    /// The name, if there is a certificate for it.
    pub fn name(&self) -> Option<String> {
        let stored = self.stored();
        stored.fitting().and(stored.settings.as_ref()).map(|settings| settings.name.clone())
    }

    /// What a client gets in its handshake. While the name changes, that is the old certificate.
    pub fn certificate(&self) -> Option<Arc<CertifiedKey>> {
        self.stored().certificate.as_ref().map(|certificate| certificate.key.clone())
    }

    /// The name and PEM for a managed switch, or none if HTTPS is off. It is itself none while that
    /// is not known, or a certificate is on order: the switch keeps what it has.
    #[cfg(unix)]
    pub(crate) async fn for_switch(&self) -> Option<Option<(String, String)>> {
        match self.name().zip(self.stored().fitting()) {
            Some((name, certificate)) => Some(Some((name, certificate.pem.clone()))),
            None => Stored::read(&self.documents).await.ok()?.settings.is_none().then_some(None),
        }
    }

    /// What the certificate authority gets when it checks the name.
    pub fn challenge(&self) -> Option<Arc<CertifiedKey>> {
        self.stored().challenge.clone()
    }

    pub fn set_listen_problem(&self, problem: Option<String>) {
        self.listen_problem.send_replace(problem);
    }

    pub(crate) fn listen_problem(&self) -> Option<String> {
        self.listen_problem.borrow().clone()
    }

    /// Why the certificate needs attention: it cannot be ordered, or it ends soon.
    pub(crate) fn problem(&self) -> Option<Message> {
        self.stored().problem(self.documents.now_ms()?)
    }

    /// The state, as clients see it.
    pub fn shown(&self) -> Coded<Value> {
        let stored = self.stored();
        let (settings, problem) = (stored.settings.as_ref(), self.problem());
        let state = match (settings, stored.fitting(), &problem) {
            (None, ..) => "off",
            (_, Some(_), _) => "on",
            (_, None, Some(_)) => "failed",
            (_, None, None) => "ordering",
        };
        let mut codes = Codes::default();
        let problem = problem.map(|it| it.into_part(&mut codes));
        let value = json!(CertificateStatus {
            state,
            name: settings.map(|settings| settings.name.as_str()),
            directory: settings.and_then(|settings| settings.directory.as_deref()),
            email: settings.and_then(|settings| settings.email.as_deref()),
            expires_at_ms: stored.fitting().map(|certificate| certificate.expires_ms),
            problem,
            listen_problem: self.listen_problem(),
        });
        Coded { value, codes }
    }

    /// Turns HTTPS on, or changes it. An order goes on afterwards.
    ///
    /// # Errors
    /// [`Rejection::Invalid`], on an edge, or if the documents cannot be written.
    pub async fn turn_on(&self, wanted: CertificateSettings) -> Result<(), Error> {
        let CertificateSettings {
            name,
            agree_to_terms,
            email,
            directory,
            certificate,
            private_key,
        } = wanted;
        let name = name.trim().trim_end_matches('.').to_ascii_lowercase();
        if !certificate::is_domain(&name) {
            return Err(invalid("name", "must be a domain name, such as phones.example.com"));
        }
        let asked_ms = self.documents.now_ms().ok_or(Rejection::ClockUnknown)?;
        let filled = |text: Option<String>| text.filter(|text| !text.trim().is_empty());
        let mut settings = Settings { name, directory: None, email: None, asked_ms };
        match (filled(certificate), filled(private_key)) {
            (Some(chain), Some(key)) => {
                let pem = format!("{chain}\n{key}");
                let read = Certificate::read(&pem, None);
                let checked = read.and_then(|one| one.check(&settings.name, asked_ms));
                checked.map_err(|why| invalid("certificate", why))?;
                stored::write_upload(&self.documents, &pem).await?;
            }
            (None, None) if !agree_to_terms => {
                return Err(invalid("agree_to_terms", "the certificate authority requires this"));
            }
            (None, None) => {
                let directory = filled(directory).unwrap_or_else(|| LETS_ENCRYPT.to_owned());
                if !directory.starts_with("https://") {
                    return Err(invalid("directory", "must start with https://"));
                }
                (settings.directory, settings.email) = (Some(directory), filled(email));
            }
            (None, Some(_)) => return Err(invalid("certificate", "this field is required")),
            (Some(_), None) => return Err(invalid("private_key", "this field is required")),
        }
        stored::write_settings(&self.documents, &settings).await?;
        self.reload().await
    }

    /// Turns HTTPS off, and deletes the certificate.
    ///
    /// # Errors
    /// On an edge, or if the documents cannot be written.
    pub async fn turn_off(&self) -> Result<(), Error> {
        stored::delete(&self.documents).await?;
        self.reload().await
    }

    async fn reload(&self) -> Result<(), Error> {
        self.stored.send_replace(Arc::new(Stored::read(&self.documents).await?));
        Ok(())
    }

    /// Follows the documents and renews the certificate, until it is canceled.
    pub(crate) async fn run(self) {
        let own =
            self.cluster.members().borrow().all.get(&self.cluster.local()).map(|own| own.role);
        if own == Some(Role::Edge) {
            return std::future::pending().await;
        }
        tokio::join!(self.follow(), self.keep_renewing());
    }

    async fn follow(&self) {
        let (mut changed, mut count) = (self.documents.changed(), None);
        loop {
            changed.borrow_and_update();
            let (latest, places) = self.documents.changed_since(count);
            let concerns = |(database, _): &(String, String)| database == OPERATORS_DATABASE;
            if places.is_none_or(|places| places.iter().any(concerns))
                && let Err(error) = self.reload().await
            {
                tracing::debug!(%error, "cannot read the certificate for HTTPS yet");
                sleep(RETRY_PAUSE).await;
                continue;
            }
            count = Some(latest);
            if changed.changed().await.is_err() {
                return;
            }
        }
    }
}

#[cfg(test)]
fipple_schemas::generate!("https_settings", reads: [CertificateSettings]);
