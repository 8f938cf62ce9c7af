//! Plugs text messages into a node.

use std::sync::Arc;

use fipple_base::Error;
use fipple_base::topic::Topic;
use fipple_pbx::Pbx;

use super::{Inbox, Sms};
use crate::billing::StatementLines;
use crate::runtime::feature::{Feature, Inboxes, Startup};
use crate::runtime::http::route::Route;
use crate::runtime::outbox::Outbox;

#[derive(Default)]
pub(crate) struct SmsFeature {
    inbox: Inbox,
}

impl Feature for SmsFeature {
    fn routes(&self) -> Vec<Route> {
        super::routes::routes()
    }

    fn listen(&self, inboxes: &mut Inboxes) {
        inboxes.subscribe(Topic::Texts, &self.inbox, Inbox::receive);
    }

    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let Pbx { accounts, announcer, rates, router, .. } = node.pbx;
        let stewards = node.service()?;
        let credit = node.service()?;
        let sms = Sms::new(
            (Outbox::new(node), stewards),
            (accounts.clone(), router.chains.clone(), rates.clone(), credit),
            announcer.clone(),
            self.inbox.clone(),
        );
        node.tasks.start("text messages", sms.clone(), Sms::run);
        node.check(self.inbox);
        node.provide(Arc::new(sms.clone()) as Arc<dyn StatementLines>);
        node.provide(sms);
        Ok(())
    }
}
