//! Where a managed switch gets the console's certificate. A router has none.

use fipple_base::Error;

use super::folder::Certificate;
#[cfg(feature = "server")]
use crate::https::Https;
use crate::runtime::feature::Startup;

#[derive(Clone)]
pub(super) struct Certificates {
    #[cfg(feature = "server")]
    https: Https,
}

#[cfg(feature = "server")]
impl Certificates {
    pub(super) fn of(node: &Startup<'_>) -> Result<Self, Error> {
        Ok(Self { https: node.service::<Https>()? })
    }

    /// Replaces a switch's certificate, unless this node cannot tell the current one yet.
    pub(super) async fn update(&self, certificate: &mut Option<Certificate>) {
        if let Some(current) = self.https.for_switch().await {
            *certificate = current.map(|(name, pem)| Certificate { name, pem });
        }
    }
}

#[cfg(not(feature = "server"))]
impl Certificates {
    pub(super) fn of(_: &Startup<'_>) -> Result<Self, Error> {
        Ok(Self {})
    }

    pub(super) async fn update(&self, _: &mut Option<Certificate>) {}
}
