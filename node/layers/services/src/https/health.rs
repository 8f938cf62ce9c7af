//! What keeps browsers from reaching the console over HTTPS.

use async_trait::async_trait;
use fipple_base::message::Message;
use fipple_base::{Error, message};

use super::Https;
use crate::runtime::health::{HealthCheck, Notice};

#[async_trait]
impl HealthCheck for Https {
    async fn in_cluster(&self) -> Result<Vec<Notice>, Error> {
        let Some(problem) = self.problem() else { return Ok(Vec::new()) };
        Ok(vec![Notice::new(
            "https",
            message!("HTTPS needs a new certificate: {0}", problem),
            "Without a valid one, browsers and Linphone refuse the name. Calls go on.",
            "Check that the name leads to port 443 of the full members, or upload new files.",
        )])
    }

    fn on_node(&self, node: &str) -> Vec<Notice> {
        let Some(problem) = self.listen_problem() else { return Vec::new() };
        vec![Notice::new(
            "https_port",
            message!("Node {0} does not serve HTTPS: {1}", node, Message::plain(&problem)),
            "Browsers cannot reach this node over HTTPS.",
            "Stop the program that has the port, or choose another one with the setting `https`.",
        )]
    }
}
