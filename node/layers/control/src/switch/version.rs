//! Which releases of FreeSWITCH have known security faults.

/// The first release without some thirty known security faults.
pub const SECURE_VERSION: &str = "1.11.2";

/// The version in the switch's reply to `status`, if it is older than [`SECURE_VERSION`].
pub fn insecure_version(status: &str) -> Option<String> {
    let numbers = |version: &str| -> Vec<u32> {
        version.split('.').filter_map(|part| part.parse().ok()).collect()
    };
    let (_, rest) = status.split_once("(Version ")?;
    let version: String = rest.chars().take_while(|c| c.is_ascii_digit() || *c == '.').collect();
    let own = numbers(&version);
    (own.len() >= 3 && own < numbers(SECURE_VERSION)).then_some(version)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_compare_by_number() {
        let judge = |text| insecure_version(&format!("FreeSWITCH (Version {text} 64bit) is ready"));
        assert_eq!(judge("1.10.12-release").as_deref(), Some("1.10.12"));
        assert!(["1.8.7", "1.11.1"].map(judge).iter().all(Option::is_some));
        assert!(["1.11.2", "1.11.10-dev", "2.0.0", "git"].map(judge).iter().all(Option::is_none));
    }
}
