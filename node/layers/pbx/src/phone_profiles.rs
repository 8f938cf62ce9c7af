//! The SIP profiles in which phones register: mod_sofia binds each to one local address.

/// Those for a managed switch's extra addresses. Each costs a command whenever a phone is looked
/// up or logged out, so there are few.
pub const EXTRA: [&str; 4] = ["internal-2", "internal-3", "internal-4", "internal-5"];

/// The main one is first. A switch refuses commands for those that it lacks.
pub const ALL: [&str; 6] = ["internal", "internal-ipv6", EXTRA[0], EXTRA[1], EXTRA[2], EXTRA[3]];
