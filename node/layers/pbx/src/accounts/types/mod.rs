//! The kinds of documents in an account. The kinds and their fields have the names that Kazoo uses.
//!
//! To add a kind, declare it in one of the files here and name it in [`TYPES`]. The routes, the
//! schema, the defaults, the columns of lists and the OpenAPI description follow from that.

mod call_rules;
mod callflows;
mod carriers;
mod emergency;
mod numbers;
mod paths;
mod people;
mod prices;
mod programs;
#[cfg(test)]
mod schema_tests;
mod schemas;
mod shared;
mod speech;
mod tenants;
#[cfg(test)]
mod view_tests;

pub use callflows::LIST_ENTRY_FIELDS;
use fipple_callflow::schema::{Field, Writer};
#[cfg(test)]
pub(crate) use programs::HOOK_NAMES;
pub(super) use programs::webhook_problem;
pub use schemas::schema_named;
pub(crate) use speech::SERVICE_FIELDS;
pub use tenants::APP_PERMISSION_FIELDS;

/// A kind of document, such as devices.
#[derive(Clone, Copy, Debug)]
pub struct Type {
    /// The value of `pvt_type` in documents of this kind.
    pub name: &'static str,
    /// The name in paths, such as `devices`.
    pub collection: &'static str,
    /// What people call a document of this kind, such as "a device".
    pub one: &'static str,
    /// The plural of `one`.
    pub many: &'static str,
    /// What such a document describes.
    pub about: &'static str,
    /// The fields that fipple knows. Documents may have others.
    pub fields: &'static [Field],
    /// The fields that lists show.
    pub summary: &'static [&'static str],
    /// How a new document gets its ID.
    pub naming: Naming,
    /// Who writes such documents, apart from their self-service fields.
    pub writer: Writer,
}

/// How a new document gets its ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Naming {
    /// The node chooses a random one.
    Random,
    /// It is a phone number, which the client sends.
    Number,
    /// There is only one in each account, with this ID.
    Single(&'static str),
    /// Clients cannot create documents of this kind.
    ReadOnly,
}

/// The kind for accounts themselves.
pub const ACCOUNT: &str = "account";
/// The kind for users.
pub const USER: &str = "user";
/// The kind for call flows.
pub const CALLFLOW: &str = "callflow";
/// The kind for greetings, prompts and music.
pub const MEDIA: &str = "media";
/// The kind for entries of the shared phone book.
pub const CONTACT: &str = crate::contacts::CONTACT;
/// The kind for API keys.
pub const API_KEY: &str = "api_key";
/// The kind for phone numbers.
pub const NUMBER: &str = "number";
/// The kind for click-to-call buttons.
pub const CLICK_TO_CALL: &str = "clicktocall";
/// The kind for the branding of Monster UI.
pub const WHITELABEL: &str = "whitelabel";
/// The kind for tasks, which change many documents.
pub const TASK: &str = "task";
/// The kind for the trunks of telephone systems.
pub const CONNECTIVITY: &str = "connectivity";
/// The kind for carriers.
pub const RESOURCE: &str = "resource";
/// The kind for single prices.
pub const RATE: &str = "rate";
/// The kind for price lists.
pub const RATEDECK: &str = "ratedeck";
/// The kind for recordings of calls.
pub const RECORDING: &str = "recording";
/// The kind for numbers that have replied STOP.
pub const SMS_OPT_OUT: &str = "sms_opt_out";
/// The kind for an account's speech settings.
pub const SPEECH: &str = fipple_store::documents::SPEECH_SERVICE;
/// The kind for entries of the audit log.
pub const AUDIT: &str = "audit";

/// A kind whose documents get random IDs.
const fn kind(
    (name, collection): (&'static str, &'static str),
    (one, many): (&'static str, &'static str),
    about: &'static str,
    fields: &'static [Field],
    summary: &'static [&'static str],
) -> Type {
    Type {
        name,
        collection,
        one,
        many,
        about,
        fields,
        summary,
        naming: Naming::Random,
        writer: Writer::Admin,
    }
}

/// All kinds.
pub static TYPES: [Type; 34] = [
    tenants::ACCOUNTS,
    people::USERS,
    people::DEVICES,
    callflows::CALLFLOWS,
    numbers::PHONE_NUMBERS,
    people::VMBOXES,
    callflows::MEDIA,
    callflows::MENUS,
    callflows::CONFERENCES,
    people::GROUPS,
    callflows::TEMPORAL_RULES,
    callflows::TEMPORAL_RULES_SETS,
    callflows::BLACKLISTS,
    callflows::LISTS,
    programs::CLICKTOCALL,
    programs::CALL_BUTTONS,
    tenants::BRANDING,
    numbers::TRUNKS,
    tenants::ALERTS,
    programs::TASKS,
    callflows::DIRECTORIES,
    callflows::QUEUES,
    carriers::RESOURCES,
    tenants::LIMITS,
    prices::RATES,
    prices::RATEDECKS,
    programs::WEBHOOKS,
    programs::SWITCHES,
    tenants::API_KEYS,
    programs::RECORDINGS,
    programs::SMS_OPT_OUTS,
    tenants::AUDIT_LOG,
    people::CONTACTS,
    speech::SPEECH_SETTINGS,
];

/// Finds a kind by its name in paths.
pub fn type_of_collection(collection: &str) -> Option<&'static Type> {
    TYPES.iter().find(|one| one.collection == collection)
}

impl Type {
    /// Whether users may change anything in their own documents of this kind.
    pub(crate) fn is_self_service(&self) -> bool {
        self.fields.iter().any(Field::has_self_service)
    }

    /// The paths of its fields, such as `sip.username`.
    pub fn paths(&self) -> Vec<String> {
        paths::paths_of(self.fields)
    }

    /// Whether a path leads into a field in which clients choose the names.
    pub fn is_open_at(&self, path: &str) -> bool {
        paths::is_open_at(self.fields, path)
    }

    /// Whether a path leads to a flag.
    pub fn is_flag_at(&self, path: &str) -> bool {
        paths::is_flag_at(self.fields, path)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_of_kinds_and_fields_are_unique() {
        let names: BTreeSet<_> = TYPES.iter().flat_map(|one| [one.name, one.collection]).collect();
        // Seven have the same name as their collections, such as media.
        assert_eq!(names.len(), 2 * TYPES.len() - 7);
        for one in &TYPES {
            let fields: BTreeSet<_> = one.fields.iter().map(|field| field.name).collect();
            assert_eq!(fields.len(), one.fields.len(), "{}", one.name);
        }
    }
}
