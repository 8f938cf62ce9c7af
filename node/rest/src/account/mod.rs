//! Responses about accounts and their calls.

mod billing;
mod carriers;
mod conferences;
mod credit;
mod documents;
mod emergency;
mod import;
mod lists;
mod messages;
mod people;
mod phones;
mod probes;
mod propagation;
mod rates;
mod records;
mod retention;
mod route;
mod sessions;
mod settings;
mod usage;

pub use billing::{Charge, LedgerService, LedgerTotal, NewLedgerEntry, Statement, StatementLine};
pub use carriers::{GatewayState, RefusedCall, TrunkPreset, TrunkTestStep};
pub use conferences::{
    ConferenceAction, ConferenceCommand, Participant, ParticipantAction, ParticipantCommand,
};
pub use credit::{Credit, FraudAlarm, LedgerAccount, LedgerEntry, LedgerSource, SwitchBalance};
pub use documents::{
    Changed, CollectionName, DocumentSchema, HistoryEntry, Import, LostValue, NumberList,
    NumberSummary, ReadOnly,
};
pub use emergency::{EmergencyCall, EmergencyStatus, EmergencySwitch, PhoneLocation};
pub use import::{FieldChange, ImportedAudio, ImportedDocument};
pub use lists::{
    ContactSample, ContactsImport, ImportColumn, ImportLayout, ImportSheet, ImportedExtension,
    PeopleImport, RefusedRow,
};
pub use messages::{
    Fax, FiledMessages, FolderChange, MailboxMessages, MessagesToFile, NewSms, VoicemailFolder,
    VoicemailMessage,
};
pub use people::{DeletedDocument, Mention, Person, PersonPhone, PhoneSettings};
pub use phones::{
    AccountSwitches, DeviceStatus, Phone, PhoneListing, PhoneServer, RefusedLogin, ZoneServers,
};
pub use probes::{
    Probe, ProbeCost, ProbeLimits, ProbeListing, ProbePath, ProbePeriod, ProbeResult,
};
pub use propagation::{Propagation, PropagationTarget, PropagationWait};
pub use rates::{
    Rate, RateChange, RatedeckColumn, RatedeckImport, RatedeckSample, RatedeckUser, Tariff,
};
pub use records::{AudioQuality, Moment, RecordNews, StoredTotal, Story};
pub use retention::{Erasure, ErasurePreview, ErasureProgress, KeptSetting, RetentionPeriod};
pub use route::{
    CallRoute, RouteForward, RouteLeg, RoutePrice, RouteRefusal, RouteReport, RouteRule, RouteTrunk,
};
pub use sessions::{KeyLogin, PasswordLogin, Session, UserLogin};
pub use settings::{AllowedAddresses, StarCode};
pub use usage::Usage;

/// Adds the schemas that routes refer to. Those of their fields follow.
#[cfg(test)]
pub(crate) fn describe(schemas: &mut schemars::SchemaGenerator) {
    schemas.subschema_for::<AccountSwitches>();
    schemas.subschema_for::<AllowedAddresses>();
    schemas.subschema_for::<RouteReport>();
    schemas.subschema_for::<ContactsImport>();
    schemas.subschema_for::<Credit>();
    schemas.subschema_for::<DeviceStatus>();
    schemas.subschema_for::<EmergencyCall>();
    schemas.subschema_for::<EmergencyStatus>();
    schemas.subschema_for::<Erasure>();
    schemas.subschema_for::<ErasurePreview>();
    schemas.subschema_for::<FraudAlarm>();
    schemas.subschema_for::<GatewayState>();
    schemas.subschema_for::<ImportedAudio>();
    schemas.subschema_for::<ImportedDocument>();
    schemas.subschema_for::<LedgerEntry>();
    schemas.subschema_for::<PeopleImport>();
    schemas.subschema_for::<Person>();
    schemas.subschema_for::<Phone>();
    schemas.subschema_for::<PhoneSettings>();
    schemas.subschema_for::<Probe>();
    schemas.subschema_for::<ProbeCost>();
    schemas.subschema_for::<ProbePeriod>();
    schemas.subschema_for::<ProbeResult>();
    schemas.subschema_for::<RatedeckImport>();
    schemas.subschema_for::<RatedeckUser>();
    schemas.subschema_for::<RefusedCall>();
    schemas.subschema_for::<RefusedLogin>();
    schemas.subschema_for::<RetentionPeriod>();
    schemas.subschema_for::<StarCode>();
    schemas.subschema_for::<StoredTotal>();
    schemas.subschema_for::<Story>();
    schemas.subschema_for::<Tariff>();
    schemas.subschema_for::<TrunkPreset>();
    schemas.subschema_for::<TrunkTestStep>();
    schemas.subschema_for::<Usage>();
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::read;

    #[test]
    fn an_unknown_time_is_null_with_a_reason_and_absent_without() {
        let mut status: DeviceStatus = read(&json!({ "device_id": "d" })).unwrap();
        let mut sent =
            json!({ "device_id": "d", "registered": false, "switch": null, "address": null });
        assert_eq!(json!(status), sent);
        (status.reason, status.since_ms) = (Some("disabled".into()), Some(None));
        (sent["reason"], sent["since_ms"]) = (json!("disabled"), json!(null));
        assert_eq!(json!(status), sent);
    }

    #[test]
    fn the_keywords_and_fields_of_a_later_release_are_no_error() {
        let route = json!({ "outcome": "federated", "rule": { "kind": "enum", "naptr": [] } });
        let CallRoute { outcome, rule, .. } = read(&route).unwrap();
        assert_eq!([outcome, rule.kind], ["federated", "enum"]);
        let story = json!({ "moments": [{ "kind": "video", "text": "On", "codec": "VP8" }] });
        assert_eq!(read::<Story>(&story).unwrap().moments[0].text, "On");
    }

    #[test]
    fn a_missing_amount_is_not_taken_for_zero() {
        let error = read::<Credit>(&json!({ "prepaid": true })).err().unwrap();
        assert!(error.to_string().starts_with("balance: "), "{error}");
    }
}
