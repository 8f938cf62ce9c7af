//! Webhooks and emails that do not arrive.

use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_store::journal::MAIL;

use super::{Notice, Notices};

/// How long a receiver has to fail, in milliseconds. A server that restarts is back sooner.
const FAILING_MS: u64 = 120_000;

impl Notices {
    pub(super) async fn about_deliveries(&self) -> Result<Vec<Notice>, Error> {
        let (mut found, before_ms) = (Vec::new(), self.log.now_ms().saturating_sub(FAILING_MS));
        for (receiver, progress) in self.log.failing().await? {
            let is_lasting = progress.failing_since_ms.is_some_and(|since| since <= before_ms);
            let Some((account, id)) = receiver.split_once('/').filter(|_| is_lasting) else {
                continue;
            };
            let problem = progress.problem.unwrap_or_default();
            if id == MAIL {
                found.push(Notice::new(
                    "email",
                    message!("Emails do not arrive: {0}", Message::plain(&problem)),
                    "Nobody gets voicemail or links for new passwords by email. They wait for \
                     seven days.",
                    "Check the mail server and its settings: `fipple docs get cluster email`.",
                ));
            } else if let Some(name) = self.name_of(account, id).await {
                let failing = Notice::new(
                    format!("webhook/{account}/{id}"),
                    message!("The webhook {0} fails: {1}", name, Message::plain(&problem)),
                    "Its application gets nothing. Events wait for seven days, and after three the \
                     webhook is disabled.",
                    "Mend the server or the webhook's `uri`, and enable it; or delete it.",
                );
                found.push(failing.of_account(account));
            }
        }
        Ok(found)
    }
}
