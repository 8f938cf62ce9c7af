//! Customers' PBXs that call through an account.

use serde_json::Value;

use crate::{Entries, List, view};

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
        /// Its SIP username.
        username: &'a str = "auth.auth_user";
        /// Its SIP password.
        password: Option<&'a Value> = "auth.auth_password";
        /// Its address, if it authenticates by IP.
        ip: &'a str = "auth.ip";
        /// Whether it is in service.
        is_enabled: bool = "options.enabled" or true;
        /// The number format that it expects.
        inbound_format: &'a str = "options.inbound_format";
        /// Where calls go that it does not take.
        failover_number: Option<&'a str> = "options.failover.e164";
    }
}
