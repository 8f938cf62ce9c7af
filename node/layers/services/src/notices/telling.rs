//! Tells people and programs of a notice: by an event, by webhooks and by email.

use fipple_base::Error;
use fipple_model::{Account, NoticeSettings};
use fipple_pbx::webhook_events::{Announcement, NOTICE};
use fipple_rest::hooks::NoticeHook;
use fipple_rest::operator::Notice;
use fipple_store::documents::{CLUSTER_DATABASE, database_of};
use fipple_store::journal::{Entry, Kind};
use serde_json::{Value, json};

use super::Notices;

/// The document in the cluster's database that says who hears of the cluster's notices: `email`,
/// and the `account` whose webhooks get them.
const SETTINGS: &str = "notices";

impl Notices {
    /// Telling the same again sends no second webhook or email.
    pub(super) async fn tell(&self, notice: &Notice) -> Result<(), Error> {
        let Notice { key, account_id, since_ms, is_cleared, severity, .. } = notice;
        let id = format!("notice-{key}-{since_ms}-{severity:?}-{is_cleared}").to_lowercase();
        let id = id.replace(|letter: char| !letter.is_ascii_graphic(), "_");
        let fields;
        let (account, addresses) = if account_id.is_empty() {
            fields = self.document(CLUSTER_DATABASE, SETTINGS).await;
            let settings = NoticeSettings(&fields);
            (settings.account_id().to_owned(), settings.recipients())
        } else {
            fields = self.document(&database_of(account_id), account_id).await;
            (account_id.clone(), Account::new(account_id, &fields).notice_recipients())
        };
        if !account.is_empty() {
            let event = json!(NoticeHook { hook_event: NOTICE, notice });
            let (id, group, switch) = (id.clone(), key.clone(), String::new());
            self.announcer
                .announce(vec![Announcement { account, id, group, switch, event }])
                .await?;
        }
        let emails = addresses.into_iter().map(|to| {
            let content = email(notice, to).as_object().cloned().unwrap_or_default();
            Entry::new(account_id, Kind::Mail, format!("{id}-{to}"), self.log.now_ms(), content)
        });
        self.log.send(&emails.collect::<Vec<_>>()).await?;
        self.events.publish(NOTICE, account_id, key, json!(notice));
        Ok(())
    }
}

fn email(Notice { title, effect, remedy, is_cleared, .. }: &Notice, to: &str) -> Value {
    let (subject, text) = match is_cleared {
        true => (format!("Cleared: {title}"), format!("This is in order again:\n\n{title}\n")),
        false => (
            title.clone(),
            format!("{title}\n\nWhat people notice: {effect}\n\nWhat to do: {remedy}\n"),
        ),
    };
    json!({ "to": to, "subject": format!("[fipple] {subject}"), "text": text })
}
