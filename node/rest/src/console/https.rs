//! The cluster's name and certificate.

use serde::Serialize;
use serde_json::Value;

/// What the HTTPS service knows.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CertificateStatus<'a> {
    /// Whether there is a certificate.
    #[cfg_attr(test, schemars(extend("enum" = ["off", "ordering", "failed", "on"])))]
    pub state: &'static str,
    /// The domain name.
    pub name: Option<&'a str>,
    /// Null if the certificate was uploaded.
    pub directory: Option<&'a str>,
    /// The contact at the certificate authority.
    pub email: Option<&'a str>,
    /// When the certificate expires, in Unix time.
    pub expires_at_ms: Option<u64>,
    /// Why the last order has failed, or that the certificate ends soon.
    pub problem: Option<String>,
    /// Why this node cannot listen at `listen`.
    pub listen_problem: Option<String>,
}

/// The state of HTTPS.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Https"))]
pub struct HttpsStatus {
    /// A [`CertificateStatus`].
    #[serde(flatten)]
    #[cfg_attr(test, schemars(with = "CertificateStatus<'static>"))]
    pub certificate: Value,
    /// The console's address.
    pub url: Option<String>,
    /// The setting `https` of this node.
    pub listen: String,
}

#[cfg(test)]
fipple_schemas::generate!("https", writes: [HttpsStatus]);
