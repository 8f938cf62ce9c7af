//! What keeps browsers from reaching the console over HTTPS.

use super::{Notice, Notices};

impl Notices {
    pub(super) fn about_certificate(&self) -> Option<Notice> {
        let problem = self.https.problem()?;
        Some(Notice::new(
            "https",
            format!("HTTPS needs a new certificate: {problem}"),
            "Without a valid one, browsers and Linphone refuse the name. Calls go on.",
            "Check that the name leads to port 443 of the full members, or upload new files.",
        ))
    }

    pub(super) fn about_https_port(&self, node: &str) -> Option<Notice> {
        let problem = self.https.listen_problem()?;
        Some(Notice::new(
            "https_port",
            format!("Node {node} does not serve HTTPS: {problem}"),
            "Browsers cannot reach this node over HTTPS.",
            "Stop the program that has the port, or choose another one with the setting `https`.",
        ))
    }
}
