//! Routes that add, configure and drain switches.

pub(super) mod added;
pub(super) mod sip_proxies;
