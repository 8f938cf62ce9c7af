//! Plugs wallboards and supervision into a node.

use crate::runtime::feature::Feature;
use crate::runtime::http::route::Route;

pub(crate) struct QueuesFeature;

impl Feature for QueuesFeature {
    fn routes(&self) -> Vec<Route> {
        let declared = [super::wallboard::routes(), super::eavesdrop::routes()];
        declared.into_iter().flatten().collect()
    }
}
