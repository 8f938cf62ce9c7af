//! Reads replies of mod_sofia.

/// Whether a command about a SIP profile was refused because that profile is not running.
pub fn is_profile_missing(reply: &str) -> bool {
    reply.starts_with("Invalid Profile")
}
