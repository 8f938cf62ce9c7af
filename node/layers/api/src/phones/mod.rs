//! Routes for directory lookups, provisioning and registrations.

pub(super) mod account_switches;
pub(super) mod provision;
pub(super) mod registered;
pub(super) mod servers;
pub(super) mod states;
pub(super) mod xml_curl;
