//! Fields that only the Kazoo-compatible routes read.

use crate::fields::at;
use crate::{Account, Entries, Fields, List, Media, MediaSource, User, view};

view! {
    /// The cluster's settings for Monster UI.
    pub struct MonsterUi {
        /// The operator's additional apps: their labels, by folder.
        apps: Entries<'a, &'a str> = "apps";
    }
}

impl<'a> Account<'a> {
    /// The IDs of the apps that its sub-accounts do not see.
    pub fn hidden_app_ids(self) -> List<'a, &'a str> {
        at(self.fields, "hidden_apps").unwrap_or_default()
    }

    /// Who may use each app, by the app's ID.
    pub fn app_permissions(self) -> Entries<'a, &'a Fields> {
        at(self.fields, "apps").unwrap_or_default()
    }
}

impl User<'_> {
    /// Whether a new user is to get an email with a link to choose a password.
    pub fn wants_welcome_email(self) -> bool {
        at(self.fields, "send_email_on_creation").unwrap_or_default()
    }
}

impl Media<'_> {
    /// Whether an edit gives it a new text to speak.
    pub fn gets_new_text(self, edit: Media<'_>) -> bool {
        let source = at(edit.0, "media_source").unwrap_or(self.source());
        let text = at::<&Fields>(edit.0, "tts").and_then(|tts| tts.get("text"));
        source == MediaSource::Tts
            && (self.source() != source || text.is_some_and(|text| text != self.text()))
    }
}
