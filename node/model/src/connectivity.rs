//! Customers' PBXs that call through an account.

use serde_json::Value;

use crate::fields::at;
use crate::{Entries, InviteFormat, List, view};

view! {
    /// An account's PBX trunks.
    pub struct Connectivity {
        /// The PBXs.
        servers: List<'a, Pbx<'a>> = "servers";
    }
}

view! {
    /// A customer's PBX.
    pub struct Pbx {
        /// Its name.
        name: &'a str = "server_name";
        /// Its numbers are the keys.
        dids: Entries<'a, &'a Value> = "DIDs";
        /// `password` or `ip`, in any case.
        auth_method: &'a str = "auth.auth_method";
        /// Whether it is in service.
        is_enabled: bool = "options.enabled" or true;
        /// The number format that it expects.
        inbound_format: &'a str = "options.inbound_format";
        /// Its caller ID on PSTN calls.
        caller_id: Option<PbxCallerId<'a>> = "options.caller_id";
        /// Its caller ID on emergency calls.
        emergency_caller_id: Option<PbxCallerId<'a>> = "options.emergency_caller_id";
        /// Where calls go that it does not take.
        failover_number: Option<&'a str> = "options.failover.e164";
    }
}

view! {
    /// A caller ID in the options of a PBX.
    pub struct PbxCallerId {
        /// The display name.
        name: Option<&'a str> = "cid_name";
        /// The number.
        number: Option<&'a str> = "cid_number";
    }
}

impl<'a> Pbx<'a> {
    /// Clients put it in either of two fields.
    pub fn display_name(self) -> Option<&'a str> {
        Some(self.name()).filter(|name| !name.is_empty()).or_else(|| at(self.0, "name"))
    }

    /// Whether it is authenticated by its IP address instead of a password.
    pub fn authenticates_by_ip(self) -> bool {
        self.auth_method().eq_ignore_ascii_case("ip")
    }

    /// Its IP address or username as entered. A blank one is kept, for validation to reject.
    pub fn login(self) -> Option<&'a Value> {
        self.0.get("auth")?.get(if self.authenticates_by_ip() { "ip" } else { "auth_user" })
    }

    /// Its password, sealed. A blank one is kept too.
    pub fn password(self) -> Option<&'a Value> {
        self.0.get("auth")?.get("auth_password")
    }

    /// How it wants the called number.
    pub fn invite_format(self) -> InviteFormat {
        match self.inbound_format() {
            "strip_plus" | "1npan" => InviteFormat::OneNpan,
            "npan" => InviteFormat::Npan,
            "username" => InviteFormat::Username,
            _ => InviteFormat::E164,
        }
    }
}
