//! Phones and the people who use them.

use crate::Settings;
use crate::fields::{Fields, nonempty, object};

/// A desk phone, a softphone or a PBX that registers.
#[derive(Clone, Copy, Debug)]
pub struct Device<'a> {
    /// The document's ID.
    pub id: &'a str,
    /// The document.
    pub fields: &'a Fields,
}

impl<'a> Device<'a> {
    /// Views a document.
    pub fn new(id: &'a str, fields: &'a Fields) -> Self {
        Self { id, fields }
    }

    /// The settings that devices, users and accounts have in common.
    pub fn settings(self) -> Settings<'a> {
        Settings { kind: "device", id: self.id, fields: self.fields }
    }

    /// Its SIP username.
    pub fn sip_username(self) -> Option<&'a str> {
        nonempty(object(self.fields, "sip")?, "username")
    }

    /// The ID of the user who is hot desking there.
    pub fn guest_id(self) -> Option<&'a str> {
        object(object(self.fields, "hotdesk")?, "users")?.keys().next().map(String::as_str)
    }

    /// The ID of its current user: the guest, or else the owner.
    pub fn user_id(self) -> Option<&'a str> {
        self.guest_id().or_else(|| nonempty(self.fields, "owner_id"))
    }
}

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
}
