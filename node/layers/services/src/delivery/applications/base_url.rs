//! Where applications reach REST.

use std::net::SocketAddr;

use fipple_cluster::Cluster;

use crate::https::Https;

/// What the node's settings say about it.
#[derive(Clone, Debug, Default)]
pub struct ApiAddress {
    /// What the operator has configured.
    pub url: Option<String>,
    /// The port for the cluster's HTTPS name.
    pub https_port: u16,
    /// The scheme and address at which this node listens.
    pub own: Option<(&'static str, SocketAddr)>,
}

/// The start of the URLs that applications are given.
#[derive(Clone)]
pub struct BaseUrl {
    api: ApiAddress,
    https: Https,
    cluster: Cluster,
}

impl BaseUrl {
    pub(crate) fn new(api: ApiAddress, https: Https, cluster: Cluster) -> Self {
        Self { api, https, cluster }
    }

    /// It changes with the cluster's HTTPS name.
    pub fn now(&self) -> String {
        let ApiAddress { url, https_port, own } = &self.api;
        let named = || {
            let port = if *https_port == 443 { String::new() } else { format!(":{https_port}") };
            Some(format!("https://{}{port}", self.https.name()?))
        };
        let own = || {
            let (scheme, mut address) = (*own)?;
            if address.ip().is_unspecified() {
                address.set_ip(self.cluster.address().ip());
            }
            Some(format!("{scheme}://{address}"))
        };
        url.clone().or_else(named).or_else(own).unwrap_or_default()
    }
}
