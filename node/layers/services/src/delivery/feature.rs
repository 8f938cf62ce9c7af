//! Plugs webhooks, emails and pivots into a node.

use std::sync::Arc;

use fipple_base::Error;

use super::applications::{ApiAddress, Applications, BaseUrl};
use super::mail::Mailer;
use super::{Couriers, Deliveries};
use crate::https::Https;
use crate::runtime::feature::{Feature, Startup};
use crate::runtime::http::route::Route;
use crate::runtime::outbox::Outbox;
use crate::runtime::web_client::WebClient;
use crate::sms::Sms;
use crate::speech::Synthesizer;

pub(crate) struct DeliveryFeature {
    pub(crate) api: ApiAddress,
}

impl Feature for DeliveryFeature {
    fn routes(&self) -> Vec<Route> {
        let declared = [super::routes::email::routes(), super::routes::webhooks::routes()];
        declared.into_iter().flatten().collect()
    }

    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        let pbx = node.pbx;
        let outbox = Outbox::new(node);
        let https: Https = node.service()?;
        let base_url = BaseUrl::new(self.api, https, outbox.cluster.clone());
        let (sms, speech): (Sms, Synthesizer) = (node.service()?, node.service()?);
        let applications = || Applications {
            web: WebClient::new(outbox.clone()),
            base_url: base_url.clone(),
            sms: sms.clone(),
            speech: speech.for_background(),
        };
        pbx.router.ask_through(Box::new(applications()));
        let couriers = Couriers {
            applications: Arc::new(applications()),
            web: Arc::new(WebClient::new(outbox.clone())),
            mail: Arc::new(Mailer::new(outbox.clone(), pbx.sounds.clone())),
        };
        node.tasks.start("deliveries", (outbox.clone(), couriers), |(outbox, couriers)| {
            Deliveries::run_unless_relieved(outbox, couriers)
        });
        node.check(pbx.router.outages().clone());
        node.provide(base_url);
        node.provide(outbox);
        Ok(())
    }
}
