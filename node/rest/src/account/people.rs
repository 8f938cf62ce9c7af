//! People: users with their phones, mailbox and numbers.

use serde::{Deserialize, Serialize};

/// A user with their phones, mailbox and numbers.
#[derive(Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Person {
    /// The user's ID.
    pub id: String,
    /// The first name.
    pub first_name: String,
    /// The last name.
    pub last_name: String,
    /// Where voicemail is sent.
    pub email: String,
    /// Empty if they have none.
    pub extension: String,
    /// The other extensions of their callflow, such as a predecessor's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_extensions: Vec<String>,
    /// Their DIDs. The first one is their caller ID.
    pub numbers: Vec<String>,
    /// Whether their mailbox takes unanswered calls.
    pub voicemail: bool,
    /// Their class of service. Emergency calls always work.
    #[cfg_attr(test, schemars(extend("enum" = [
        "inside", "national", "everywhere",
    ])))]
    pub may_call: String,
    /// `inside` or `national`, if their account or one above it allows less than `may_call`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limited_to: Option<String>,
    /// Whether they administer the account.
    pub is_admin: bool,
    /// What they may do beyond an employee.
    #[cfg_attr(test, schemars(extend("enum" = ["receptionist", "supervisor"])))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// True if their login needs a second factor. Otherwise absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub has_second_factor: Option<bool>,
    /// Their username in the console.
    pub username: String,
    /// Whether they have a login to the console.
    pub can_log_in: bool,
    /// Whether call forwarding is on.
    pub is_forwarded: bool,
    /// Whether DND is on.
    pub do_not_disturb: bool,
    /// True if the whole account has DND on, which silences their phones too. Otherwise absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub account_do_not_disturb: Option<bool>,
    /// Their phones, except the one in the browser.
    pub phones: Vec<PersonPhone>,
    /// The zone whose switches their phones use. Absent for the main zone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// The documents that refer to them. Only for admins, and not in lists.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub named_by: Option<Vec<Mention>>,
    /// After saving: the phone that was added.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub phone: Option<PhoneSettings>,
    /// After saving: the mailbox PIN, if the node chose it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pin: Option<String>,
    /// After saving: DIDs that will not ring until the provider assigns them to the account.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unassigned_numbers: Vec<String>,
    /// After DELETE: the documents that were deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deleted: Option<Vec<DeletedDocument>>,
    /// After DELETE: how many voicemail messages were deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deleted_messages: Option<u64>,
    /// After DELETE with `keep_messages`: how many were kept.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept_messages: Option<u64>,
}

impl Person {
    /// The first and the last name.
    pub fn name(&self) -> String {
        format!("{} {}", self.first_name, self.last_name).trim().to_owned()
    }
}

/// One of a person's phones.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PersonPhone {
    /// The device's ID.
    pub id: String,
    /// Its name.
    pub name: String,
    /// Its SIP username.
    pub username: Option<String>,
}

/// A document that refers to a person, or to something that they own.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Mention {
    /// Its collection, such as `groups`.
    pub collection: String,
    /// Its ID.
    pub id: String,
    /// Its name.
    pub name: String,
    /// Whether an admin has to choose a replacement when the person is removed.
    pub needs_attention: bool,
    /// Whether it has their email address as a recipient, which the successor's replaces.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sends_email: bool,
}

/// A document that was deleted with its owner.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DeletedDocument {
    /// Its collection, such as `devices`.
    pub collection: String,
    /// Its ID.
    pub id: String,
}

/// What to enter on a phone. Only the response that creates the password has it.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PhoneSettings {
    /// The device's ID.
    pub id: String,
    /// Its name.
    pub name: String,
    /// Its SIP username.
    pub username: String,
    /// Its SIP password.
    pub password: String,
    /// The account's SIP realm.
    pub realm: String,
    /// The outbound proxy: the account's `provision.registrar`, or the primary switch.
    pub server: Option<String>,
    /// The primary's address on its LAN, if that differs.
    pub local_server: Option<String>,
    /// The primary's public address, if that differs.
    pub public_server: Option<String>,
    /// The backup outbound proxy.
    pub backup_server: Option<String>,
    /// The backup's address on its LAN, if that differs.
    pub local_backup_server: Option<String>,
    /// The backup's public address, if that differs.
    pub public_backup_server: Option<String>,
    /// An outbound proxy whose SRV records name both.
    pub srv_domain: Option<String>,
    /// The registration expiry to enter.
    pub expiry_seconds: u32,
    /// Configures Linphone, and is valid for 15 minutes. Null without HTTPS.
    pub link: Option<String>,
    /// The link as a QR code.
    pub qr_svg: Option<String>,
}
