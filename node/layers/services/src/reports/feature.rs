//! Plugs reports into a node.

use crate::runtime::feature::Feature;
use crate::runtime::http::route::Route;

pub(crate) struct ReportsFeature;

impl Feature for ReportsFeature {
    fn routes(&self) -> Vec<Route> {
        let declared = [
            super::cdrs::routes(),
            super::trace::routes(),
            #[cfg(feature = "server")]
            super::calls::routes(),
            #[cfg(feature = "server")]
            super::queues::routes(),
        ];
        declared.into_iter().flatten().collect()
    }
}
