//! What a switch's scripts have noted about trunks: oversized INVITEs, and carriers that may bill
//! the wrong account.

use std::collections::BTreeMap;

use fipple_base::message;
use fipple_model::{Account, Document, Fields, Transport, Trunk};
use fipple_pbx::carriers::Server;
use fipple_store::documents::database_of;

use super::{Notice, Notices};

impl Notices {
    pub(super) async fn about_trunks(&self) -> Vec<Notice> {
        let mut found = Vec::new();
        for (account, id, fields) in self.noted_trunks("fipple_oversized").await {
            let trunk = Trunk::new(&id, &fields);
            if trunk.gateways().any(|it| it.is_enabled() && it.transport() == Transport::Udp) {
                found.push(oversized(&account, trunk));
            }
        }
        for (account, id, fields) in self.noted_trunks("fipple_shared_carriers").await {
            let trunk = Trunk::new(&id, &fields);
            let mut hops = trunk.gateways().filter(|it| it.is_enabled()).flat_map(Server::of);
            if hops.any(|(server, proxy)| !proxy.unwrap_or(server).is_approved_by(trunk)) {
                let owner = self.document(&database_of(&account), &account).await;
                found.push(shared(Account::new(&account, &owner), trunk));
            }
        }
        found
    }

    /// The account, ID and document of each trunk that has a gateway in this realm.
    async fn noted_trunks(&self, realm: &str) -> Vec<(String, String, Fields)> {
        let mut found = BTreeMap::new();
        for switch in self.health.reports().await.keys() {
            for gateway in self.noted(switch, realm).await.keys() {
                if let Some((trunk, _position)) = gateway.rsplit_once('-')
                    && let Some((account, id)) = trunk.split_once('-')
                    && self.catalog.may_serve(switch, account)
                {
                    let fields = self.document(&database_of(account), id).await;
                    found.insert(trunk.to_owned(), (account.to_owned(), id.to_owned(), fields));
                }
            }
        }
        found.into_values().collect()
    }
}

fn oversized(account: &str, trunk: Trunk<'_>) -> Notice {
    Notice::new(
        format!("trunk_oversized/{account}/{}", trunk.id),
        message!("INVITEs to trunk {0} are too large for UDP", trunk.name()),
        "Calls can fail on a network that drops IP fragments.",
        "Change the trunk to TCP or TLS, or remove custom headers.",
    )
    .of_account(account)
}

fn shared(account: Account<'_>, trunk: Trunk<'_>) -> Notice {
    let (name, owner) = (trunk.name(), Document(account.fields).name());
    Notice::new(
        format!("trunk_shared/{}/{}", account.id, trunk.id),
        message!(
            "Trunk {0} of {1} is registered at a carrier that trusts your IP address",
            name,
            owner
        ),
        "The carrier may bill its calls to another account's trunk.",
        "Disable the trunk, or approve its server if the carrier bills by login: see \
         docs/office/carriers.md.",
    )
}
