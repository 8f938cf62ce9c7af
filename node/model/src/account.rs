//! An account, and the documents that it has exactly one of.

use serde_json::Value;

use crate::{Address, Entries, Fields, List, Settings, view, words};

/// A tenant, a reseller or the provider.
#[derive(Clone, Copy, Debug)]
pub struct Account<'a> {
    /// The document's ID.
    pub id: &'a str,
    /// The document.
    pub fields: &'a Fields,
}

impl<'a> Account<'a> {
    /// Views a document.
    pub fn new(id: &'a str, fields: &'a Fields) -> Self {
        Self { id, fields }
    }

    /// The settings that devices, users and accounts have in common.
    pub fn settings(self) -> Settings<'a> {
        Settings { kind: "account", id: self.id, fields: self.fields }
    }

    /// The gateway that the operator has chosen for its emergency calls.
    pub fn emergency_gateway(self) -> Option<&'a str> {
        self.settings().emergency_gateway()
    }

    /// What Kazoo's clients take for its reseller: its parent, or else itself.
    pub fn reseller_id(self) -> &'a str {
        self.ancestors().last().unwrap_or(self.id)
    }

    /// Its time zone, such as `America/Chicago`.
    pub fn timezone(self) -> &'a str {
        self.settings().timezone().unwrap_or("UTC")
    }
}

view! {
    impl Account {
        /// Its name.
        name: &'a str = "name";
        /// Its phones' SIP realm.
        realm: &'a str = "realm";
        /// Its country as written. `fipple_callflow::number::account_country` has the rule.
        country: Option<&'a str> = "country";
        /// The IDs of the accounts above it, from the top.
        ancestors: List<'a, &'a str> = "pvt_tree";
        /// The expensive number classes that the operator has unblocked.
        allowed_classes: List<'a, &'a str> = "pvt_allowed_classes";
        /// Whether its admins may add any DID.
        may_add_numbers: bool = "wnm_allow_additions";
        /// The addresses of its other sites, by name.
        emergency_sites: Entries<'a, Address<'a>> = "emergency_sites";
        /// The users whom an emergency call alerts.
        alerted_user_ids: List<'a, &'a str> = "emergency_alerts.users";
        /// The other addresses that it alerts.
        alerted_emails: List<'a, &'a str> = "emergency_alerts.emails";
        /// Its wording for voicemail emails.
        voicemail_email: EmailTemplate<'a> = "voicemail_email";
        /// The extension that 0 reaches during a voicemail greeting.
        operator_number: Option<&'a str> = "operator_number";
        /// Its wording for password resets.
        recovery_email: EmailTemplate<'a> = "recovery_email";
        /// The blacklists for its inbound calls.
        blacklist_ids: List<'a, &'a str> = "blacklists";
        /// After how many missed callers in a row an agent is logged out; 0 for never.
        agent_misses_max: u64 = "max_connect_failures";
        /// Where its phones fetch their configuration.
        provisioning_url: Option<&'a str> = "provision.url";
        /// Where they register instead of the primary switch.
        registrar: Option<&'a str> = "provision.registrar";
        /// The same for the backup switch.
        backup_registrar: Option<&'a str> = "provision.backup_registrar";
        /// The domain with SRV records for both.
        srv_domain: Option<&'a str> = "provision.srv_domain";
        /// When an admin last updated the phones that are set up by hand, in Unix milliseconds.
        phones_updated_ms: u64 = "provision.phones_updated_ms";
        /// An admin's own lines for their configuration, by brand.
        phone_lines: Entries<'a, List<'a, &'a str>> = "provision.lines";
        /// Whether phones that can only add entries or replace them all do the latter.
        replaces_directory: bool = "provision.replace_directory";
        /// The key for new phones, sealed.
        provisioning_secret: Option<&'a Value> = "provision.secret";
    }
}

view! {
    /// Replaces the built-in wording of an email.
    pub struct EmailTemplate {
        /// The subject.
        subject: Option<&'a str> = "subject";
        /// The body.
        text: Option<&'a str> = "text";
    }
}

view! {
    /// An account's limits.
    pub struct Limits {
        /// The maximum number of concurrent outbound calls; none if unlimited.
        concurrent_calls: Option<u64> = "resource_consuming_calls";
        /// What it and its sub-accounts may have each node send to the operator's speech service.
        speech_characters_per_hour: Option<u64> = "speech_characters_per_hour";
        /// The same for the operator's transcription service.
        transcription_minutes_per_hour: Option<u64> = "transcription_minutes_per_hour";
        /// How many documents it may have, by collection.
        quantities: Entries<'a, u64> = "quantities";
        /// The rate deck for its calls.
        ratedeck_id: Option<&'a str> = "ratedeck_id";
        /// The rate deck for its SMS.
        sms_ratedeck_id: Option<&'a str> = "sms_ratedeck_id";
        /// How many SMS it may send in 24 hours; negative if unlimited.
        sms_per_day: Option<i64> = "sms_per_day";
        /// Whether calls and SMS need credit.
        is_prepaid: bool = "prepaid";
        /// The percentage of its credit that each zone gets in advance.
        credit_share: Entries<'a, u64> = "credit_share";
        /// Whether it may present only its own and the approved numbers on a parent's trunks.
        has_own_caller_ids: bool = "own_caller_ids";
        /// The other numbers that it may present.
        approved_caller_ids: List<'a, &'a str> = "approved_caller_ids";
        /// Where it is taxed.
        billing_address: Address<'a> = "billing_address";
        /// Its tax class.
        customer_type: Option<&'a str> = "customer_type";
    }
}

impl Limits<'_> {
    /// The document's ID.
    pub const ID: &'static str = "limits";
}

view! {
    /// An account's fraud alarm.
    pub struct FraudAlarm {
        /// None if the alarm only warns, or has been cleared.
        stops: Option<Stop> = "stops";
        /// The same as it is stored: a later release may know more words.
        written_stops: Option<String> = "stops";
        /// What has raised it.
        reason: Option<&'a str> = "reason";
        /// When, in Unix milliseconds.
        since_ms: Option<u64> = "since_ms";
    }
}

words! {
    /// The calls that a fraud alarm stops.
    pub enum Stop {
        /// International, premium and satellite calls.
        Abroad = "abroad",
        /// All chargeable calls.
        All = "all",
    }
}

impl FraudAlarm<'_> {
    /// The document's ID.
    pub const ID: &'static str = "fraud-alarm";
}
