//! The schema for the fields of all documents.

use fipple_crdt::{Index, Schema, Scope};

/// The name of an account's database begins with this, and ends with the account's ID.
pub const ACCOUNT_DATABASE: &str = "account.";

/// The database of an account.
pub fn database_of(account: &str) -> String {
    format!("{ACCOUNT_DATABASE}{account}")
}

/// The cluster's own database: what concerns all nodes.
pub const CLUSTER_DATABASE: &str = "cluster";

/// The operators' logins and the certificate for HTTPS. All full members keep it, and no edge.
pub const OPERATORS_DATABASE: &str = "cluster.operators";

/// The document in the cluster's database with the SMTP server for emails.
pub const MAIL_SERVER: &str = "email";

/// The document with a speech service, in the cluster's database or in an account's.
pub const SPEECH_SERVICE: &str = "speech";

/// The name prefix of all documents about an account's prepaid credit. No edge may write them.
pub const PAYMENT_DOCUMENT: &str = "payment-";

/// The field by which documents of a kind are found, as Kazoo's documents have it.
pub const TYPE_INDEX: &str = "pvt_type";

/// The field by which the messages of a mailbox are found.
pub const MAILBOX_INDEX: &str = "mailbox_id";

/// The field in which a document with a new recording names its switch.
pub const UNCOLLECTED_INDEX: &str = "uncollected";

/// The field of a message that says how its owner is still to be notified.
pub const NOTIFY_INDEX: &str = "notify";

/// The field with the recording of a document, which is found by its hash.
pub const SOUND_INDEX: &str = "sound";

/// The documents of a type in one database.
const fn of_type(name: &'static str) -> Option<Scope> {
    Some(Scope::OfType { within: &Scope::Database, field: TYPE_INDEX, name })
}

const ACCOUNTS: Scope =
    Scope::OfType { within: &Scope::Everywhere, field: TYPE_INDEX, name: "account" };

/// How documents merge, how they are indexed, and which values are unique.
pub const SCHEMA: Schema = Schema {
    sets: &["numbers", "endpoints", "zones"],
    registers: &["flow"],
    indexes: &[
        Index { name: TYPE_INDEX, path: &["pvt_type"], unique: None },
        Index { name: "realm", path: &["realm"], unique: Some(ACCOUNTS) },
        Index { name: "number", path: &["numbers"], unique: of_type("callflow") },
        Index { name: "sip_username", path: &["sip", "username"], unique: of_type("device") },
        Index { name: "mailbox", path: &["mailbox"], unique: of_type("vmbox") },
        Index { name: MAILBOX_INDEX, path: &[MAILBOX_INDEX], unique: None },
        Index { name: NOTIFY_INDEX, path: &[NOTIFY_INDEX], unique: None },
        Index { name: UNCOLLECTED_INDEX, path: &[UNCOLLECTED_INDEX], unique: None },
        Index { name: SOUND_INDEX, path: &[SOUND_INDEX, "hash"], unique: None },
        Index { name: "username", path: &["username"], unique: of_type("user") },
        Index {
            name: "account_name",
            path: &["pvt_account_name"],
            unique: Some(Scope::Everywhere),
        },
        Index { name: "plain_realm", path: &["pvt_realm"], unique: Some(Scope::Everywhere) },
        Index { name: "plain_username", path: &["pvt_username"], unique: Some(Scope::Database) },
        Index { name: "phone_number", path: &["pvt_number"], unique: Some(Scope::Everywhere) },
        Index { name: "api_key", path: &["pvt_key_prints"], unique: Some(Scope::Everywhere) },
        Index { name: "login", path: &["pvt_prints"], unique: None },
    ],
};

/// The ID prefix of a user's phone in the browser. The user's ID follows.
pub const BROWSER_DEVICE: &str = "browser-";
