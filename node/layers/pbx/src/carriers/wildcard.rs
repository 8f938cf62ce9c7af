//! Notes which trunks have wildcard certificates.
//!
//! The switch checks a certificate against one name, as text. This only chooses between the two
//! that are valid for a server: its own, and the wildcard. The switch still verifies the rest.

use fipple_base::Error;
use fipple_model::{Fields, Transport, Trunk};
use fipple_store::documents::database_of;
use serde_json::json;

use super::book::name_of;
use super::ping::has_name;
use super::{Carriers, Server};

/// A gateway that uses TLS, with a name that a wildcard could cover.
pub struct TlsGateway {
    pub account: String,
    trunk: String,
    /// Its name on the switches.
    pub name: String,
    pub server: Server,
    /// Whether the operator has named the server.
    pub is_approved: bool,
}

impl Carriers {
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn tls_gateways(&self, switch: &str) -> Result<Vec<TlsGateway>, Error> {
        let mut book = self.book.lock().await;
        book.refresh(&self.documents).await?;
        let mut all = Vec::new();
        for account in book.accounts.keys() {
            let own = book.gateways(account).filter(|it| it.transport() == Transport::Tls);
            all.extend(own.filter(|it| it.trunk.is_for(switch)).filter_map(|gateway| {
                let server = Server::next_hop(gateway).filter(|it| it.wildcard().is_some())?;
                Some(TlsGateway {
                    account: account.clone(),
                    trunk: gateway.trunk.id.to_owned(),
                    name: name_of(account, gateway),
                    is_approved: server.is_approved_by(gateway.trunk),
                    server,
                })
            }));
        }
        Ok(all)
    }

    /// Changes the name that the switch expects, if the certificate has only the other one.
    ///
    /// # Errors
    /// If the trunk cannot be read or written.
    pub async fn note_certificate(&self, gateway: &TlsGateway, der: &[u8]) -> Result<(), Error> {
        let TlsGateway { account, trunk: id, server, .. } = gateway;
        let has_wildcard = server.wildcard().is_some_and(|it| has_name(der, &it));
        let note = |fields: &Fields| {
            let trunk = Trunk::new(id, fields);
            if [has_name(der, server.name()), server.has_wildcard_in(trunk)].contains(&has_wildcard)
            {
                return None;
            }
            let hops = trunk.gateways().filter_map(Server::next_hop).filter(|hop| {
                if hop.name() == server.name() { has_wildcard } else { hop.has_wildcard_in(trunk) }
            });
            let names: Vec<_> = hops.map(|hop| hop.name().to_owned()).collect();
            Some(json!({ "pvt_wildcard_names": names }))
        };
        self.documents.amend(&database_of(account), id, &note).await.map(drop)
    }
}
