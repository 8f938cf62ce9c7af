//! The file in the data directory that tells the command line how to reach the node.

use std::net::SocketAddr;

use fipple_base::Error;
use fipple_cluster::Remedy;
use fipple_cluster::net::Host;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::tls::TlsMaterial;

/// The file's name.
const FILE: &str = "api.json";

/// The field that is true if the node answers challenges.
const PROVES_KEY: &str = "proves_key";

/// How to reach a node's REST API.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishedApi {
    /// The address that it listens on. If port 0 was configured, this has the actual port.
    pub address: SocketAddr,
    /// Its certificate chain as PEM; `None` for plain HTTP.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_pem: Option<String>,
}

impl PublishedApi {
    /// Describes a server.
    pub fn of(address: SocketAddr, tls: Option<&TlsMaterial>) -> Self {
        let text = |tls: &TlsMaterial| String::from_utf8_lossy(&tls.certificate_pem).into_owned();
        Self { address, certificate_pem: tls.map(text) }
    }

    /// Writes it to the data directory.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write(&self, host: &Host) -> Result<(), Error> {
        // Strings always serialize.
        let mut fields = serde_json::to_value(self).unwrap_or_default();
        fields[PROVES_KEY] = true.into();
        let bytes = fields.to_string();
        host.disk.replace(FILE, bytes.as_bytes()).map_err(Error::file("write", &FILE))
    }

    /// Reads what the node wrote when it last started; `None` if it has never run.
    ///
    /// # Errors
    /// If the file cannot be read or is damaged.
    pub fn read(host: &Host) -> Result<Option<Self>, Error> {
        read(host)
    }

    /// Whether the node can prove that it has the admin key. Older nodes cannot.
    pub fn proves_key(host: &Host) -> Result<bool, Error> {
        let fields: Option<Value> = read(host)?;
        Ok(fields.is_some_and(|fields| fields[PROVES_KEY] == true))
    }
}

fn read<T: DeserializeOwned>(host: &Host) -> Result<Option<T>, Error> {
    let Some(bytes) = host.disk.read(FILE).map_err(Error::file("read", &FILE))? else {
        return Ok(None);
    };
    let remedy = Remedy::Discard("restart the node");
    serde_json::from_slice(&bytes).map(Some).map_err(|error| Error::damaged(FILE, &error, remedy))
}
