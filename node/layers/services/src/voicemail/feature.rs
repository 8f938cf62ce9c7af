//! Plugs voicemail into a node.

use std::sync::Arc;

#[cfg(feature = "server")]
use fipple_base::Error;

#[cfg(feature = "server")]
use super::health::Mailboxes;
use super::mwi::Lamps;
#[cfg(feature = "server")]
use crate::runtime::feature::Startup;
use crate::runtime::feature::{Feature, Inboxes};
use crate::runtime::http::route::Route;

pub(crate) struct VoicemailFeature;

impl Feature for VoicemailFeature {
    fn routes(&self) -> Vec<Route> {
        super::routes::routes()
    }

    fn listen(&self, inboxes: &mut Inboxes) {
        let pbx = &inboxes.pbx;
        let lamps = Lamps::new(pbx.store.documents.clone(), pbx.directory.clone());
        pbx.calls.add_service(Arc::new(lamps));
    }

    #[cfg(feature = "server")]
    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        node.check(Mailboxes {
            accounts: node.pbx.accounts.clone(),
            documents: node.pbx.store.documents.clone(),
        });
        Ok(())
    }
}
