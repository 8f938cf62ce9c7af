//! Requests and responses of the routes that follow Kazoo's Crossbar.

mod agents;
mod channels;
mod documents;
mod monster_ui;
mod phone_numbers;
mod phones;
mod users;
mod webhooks;

pub use agents::{
    AgentAction, AgentCall, AgentQueue, AgentState, AgentStates, AgentVerb, QueueLoad, QueueStats,
};
pub use channels::{
    AccountChannel, ChannelAction, ChannelVerb, ClickToCallEntry, ClickedCall, ParkedCalls,
};
pub use documents::{
    Carriers, Count, Ids, NewCarriers, Notification, NotificationKind, SearchResults, Services,
    Setting, Summary, TaskCatalogue, TaskFailure,
};
pub use monster_ui::{App, AppBlacklist, TokenToCheck};
pub use phone_numbers::{
    Availability, AvailableNumbers, ChangedPhoneNumbers, Classifier, Classifiers, PhoneNumberOwner,
    PhoneNumbers,
};
pub use phones::{DialogState, PresenceAction, PresenceSummary, PresenceVerb, Registration};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};
use serde_json::Value;
pub use users::{Contact, Hotdesk, RecoveryLink, RecoveryRequest};
pub use webhooks::{Hook, ReEnable, WebhookAttempt};

/// Reads a value of the wrong type as a missing one. The handler then names the field and what it
/// needs, as Crossbar does, instead of refusing the whole body.
fn lenient<'de, D: Deserializer<'de>, T: DeserializeOwned + Default>(
    deserializer: D,
) -> Result<T, D::Error> {
    Ok(T::deserialize(&Value::deserialize(deserializer)?).unwrap_or_default())
}

#[cfg(test)]
fipple_schemas::generate!(
    "crossbar",
    writes: [
        AccountChannel<'_>, AgentStates, App<'_>, AvailableNumbers, Carriers, ChangedPhoneNumbers,
        Classifier<'_>, Classifiers, ClickToCallEntry<'_>, ClickedCall, Contact<'_>, Count, Hook,
        Hotdesk<'_>, Ids, ParkedCalls, PhoneNumberOwner<'_>, PresenceSummary, QueueStats<'_>,
        Registration<'_>, SearchResults, Services, Setting, TaskCatalogue, TaskFailure,
        WebhookAttempt,
    ],
    reads: [
        AgentAction, AppBlacklist, ChannelAction, NewCarriers, Notification, PhoneNumbers,
        PresenceAction, ReEnable, RecoveryLink, RecoveryRequest, TokenToCheck,
    ],
);

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_field_of_the_wrong_type_does_not_hide_the_others() {
        let action = PresenceAction::deserialize(json!({ "action": "reset", "state": 1 })).unwrap();
        assert_eq!([action.action, action.state], ["reset", ""]);
        let sent = json!({ "subject": ["Hi"], "plain": "", "enabled": "yes" });
        let notification = Notification::deserialize(sent).unwrap();
        assert_eq!([notification.subject, notification.plain], [None, Some(String::new())]);
    }
}
