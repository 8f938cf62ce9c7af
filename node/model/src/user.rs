//! The people in an account.

use crate::{Entries, Fields, List, Settings, view, words};

/// A person in an account.
#[derive(Clone, Copy, Debug)]
pub struct User<'a> {
    /// The document's ID.
    pub id: &'a str,
    /// The document.
    pub fields: &'a Fields,
}

impl<'a> User<'a> {
    /// Views a document.
    pub fn new(id: &'a str, fields: &'a Fields) -> Self {
        Self { id, fields }
    }

    /// The settings that devices, users and accounts have in common.
    pub fn settings(self) -> Settings<'a> {
        Settings { kind: "user", id: self.id, fields: self.fields }
    }

    /// First and last name.
    pub fn full_name(self) -> String {
        full_name(self.first_name(), self.last_name())
    }

    /// Whether a patch sets or removes the email address.
    pub fn has_email_field(self) -> bool {
        self.fields.contains_key("email")
    }

    /// Whether the user administers the account and its sub-accounts.
    pub fn is_admin(self) -> bool {
        self.privilege() == Privilege::Admin
    }
}

/// Joins two names, either of which may be empty.
pub fn full_name(first: &str, last: &str) -> String {
    format!("{first} {last}").trim().to_owned()
}

view! {
    impl User {
        /// The first name.
        first_name: &'a str = "first_name";
        /// The last name.
        last_name: &'a str = "last_name";
        /// The login name.
        username: Option<&'a str> = "username";
        /// A new password in a request. It is never stored.
        password: Option<&'a serde_json::Value> = "password";
        /// The email address.
        email: Option<&'a str> = "email";
        /// What the user may do.
        privilege: Privilege = "priv_level" or Privilege::User;
        /// Whether voicemail is sent to that address.
        wants_voicemail_email: bool = "vm_to_email_enabled" or true;
        /// The directories that list the user, each with the callflow that it dials.
        directories: Entries<'a, &'a str> = "directories";
        /// The hot desking settings.
        hotdesk: Hotdesk<'a> = "hotdesk";
        /// The queues in which the user is an agent.
        queue_ids: List<'a, &'a str> = "queues";
        /// The user's last login, logout or pause, by queue.
        queue_logins: Entries<'a, crate::AgentLogin<'a>> = "pvt_queues";
    }
}

words! {
    /// A user's rights.
    pub enum Privilege {
        User = "user",
        Admin = "admin",
    }
}

view! {
    /// How a user logs in at another phone.
    pub struct Hotdesk {
        /// Whether the user may.
        is_enabled: bool = "enabled" or true;
        /// The number that the user enters.
        id: Option<&'a str> = "id";
        /// The PIN, once it is unsealed.
        pin: Option<&'a str> = "pin";
        /// Whether the phone asks for the PIN.
        requires_pin: bool = "require_pin" or true;
        /// Whether earlier logins remain.
        stays_logged_in_elsewhere: bool = "keep_logged_in_elsewhere";
    }
}

impl<'a> Hotdesk<'a> {
    /// The number with which the user logs in; none if they cannot.
    pub fn login(self) -> Option<&'a str> {
        self.id().filter(|_| self.is_enabled())
    }
}
