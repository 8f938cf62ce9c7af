//! Emergency calls whose alert has gone no further than the console, which nobody may have open.

use std::collections::BTreeMap;

use fipple_base::{Error, message};
use fipple_model::MailServer;
use fipple_pbx::webhook_events::EMERGENCY_CALL;
use fipple_store::documents::{CLUSTER_DATABASE, MAIL_SERVER};
use fipple_store::journal::{Entry, Kind, Search};

use crate::emergency::alerts::{Alert, Office};
use crate::notices::{Notice, Notices};

/// For how long such a call is a notice, in milliseconds: as long as a callback is expected.
const SHOWN_MS: u64 = 3_600_000;

pub(super) async fn about_unalerted_calls(notices: &Notices) -> Result<Vec<Notice>, Error> {
    let search = Search {
        kind: Some(Kind::Alert.name().to_owned()),
        since_ms: notices.log.now_ms().saturating_sub(SHOWN_MS),
        spares_edges: true,
        ..Search::all(None)
    };
    let mut latest = BTreeMap::new();
    for Entry { content, .. } in notices.log.page(search).await?.entries() {
        let call: Alert = serde_json::from_value(content.into()).unwrap_or_default();
        if !call.is_test {
            latest.entry(call.account_id.clone()).or_insert(call);
        }
    }
    let server = notices.document(CLUSTER_DATABASE, MAIL_SERVER).await;
    let mut found = Vec::new();
    for (account, Alert { number, device_id, .. }) in latest {
        let office = Office::read(&notices.documents, &account).await?;
        let emails = office.emails(&[office.phone(&device_id).await?]).await?;
        let has_email = MailServer(&server).server().is_some() && !emails.is_empty();
        let name = office.account().name();
        if has_email
            || name.is_empty()
            || notices.announcer.has_hook(&account, EMERGENCY_CALL).await?
        {
            continue;
        }
        let notice = Notice::new(
            format!("emergency_unalerted/{account}"),
            message!(
                "Somebody at {0} has dialed {1}, and no email or webhook said so",
                name,
                number
            ),
            "The alert is only in the console and in `fipple emergency calls`.",
            "Look after the caller. Then name who is alerted, on the Emergency calls page.",
        );
        found.push(notice.of_account(&account));
    }
    Ok(found)
}
