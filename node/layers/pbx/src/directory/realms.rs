//! Which account a realm belongs to.

use std::collections::{BTreeMap, BTreeSet};

/// The realms of all accounts, each written backwards in lower case.
#[derive(Debug, Default)]
pub(super) struct Realms {
    /// Each realm with the ID of its account. Those that end in the same way are neighbours.
    sorted: BTreeSet<(String, String)>,
    by_account: BTreeMap<String, String>,
}

fn backwards(realm: &str) -> String {
    realm.chars().rev().map(|letter| letter.to_ascii_lowercase()).collect()
}

impl Realms {
    /// Sets the realm of an account, or removes the account.
    pub(super) fn set(&mut self, account: &str, realm: Option<&str>) {
        if let Some(before) = self.by_account.remove(account) {
            self.sorted.remove(&(before, account.to_owned()));
        }
        if let Some(realm) = realm.map(backwards) {
            self.sorted.insert((realm.clone(), account.to_owned()));
            self.by_account.insert(account.to_owned(), realm);
        }
    }

    /// The accounts with a realm, in any spelling. There are several only if sites that were cut
    /// off from each other gave it away twice.
    pub(super) fn accounts(&self, realm: &str) -> Vec<String> {
        let realm = backwards(realm);
        let from = self.sorted.range((realm.clone(), String::new())..);
        from.take_while(|(known, _)| *known == realm).map(|(_, account)| account.clone()).collect()
    }

    /// Whether FreeSWITCH's user cache could confuse a phone of this realm with one of another. It
    /// joins the username and the realm without a separator: 10@1acme.example and 101@acme.example
    /// are the same to it. A dot before the shorter realm prevents that, because no username ends
    /// in a dot.
    pub(super) fn is_ambiguous(&self, realm: &str) -> bool {
        let realm = backwards(realm);
        let goes_on = |longer: &str, shorter: &str| {
            longer
                .strip_prefix(shorter)
                .is_some_and(|rest| !rest.is_empty() && !rest.starts_with('.'))
        };
        let longer = self.sorted.range((realm.clone(), String::new())..).map(|(known, _)| known);
        let mut longer = longer.take_while(|known| known.starts_with(&realm));
        // These are ASCII, as everything that `is_name` accepts.
        let mut shorter = (1..realm.len()).filter_map(|length| realm.get(..length));
        let is_known = |realm: &str| {
            let next = self.sorted.range((realm.to_owned(), String::new())..).next();
            next.is_some_and(|(known, _)| known == realm)
        };
        longer.any(|known| goes_on(known, &realm))
            || shorter.any(|shorter| goes_on(&realm, shorter) && is_known(shorter))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_realm_is_found_in_any_spelling() {
        let mut realms = Realms::default();
        realms.set("a", Some("Acme.example"));
        realms.set("b", Some("acme.example"));
        realms.set("c", Some("other.example"));
        assert_eq!(realms.accounts("ACME.Example"), ["a", "b"]);
        realms.set("a", Some("other.example"));
        realms.set("b", None);
        assert_eq!(realms.accounts("acme.example"), [""; 0]);
        assert_eq!(realms.accounts("OTHER.example"), ["a", "c"]);
        assert_eq!(realms.accounts("example"), [""; 0]);
    }

    #[test]
    fn realms_that_the_switchs_cache_confuses_are_recognised() {
        let mut realms = Realms::default();
        for realm in ["acme.example", "office.acme.example", "example", "lab.test"] {
            realms.set(realm, Some(realm));
            assert!(!realms.is_ambiguous(realm), "{realm}");
        }
        realms.set("1acme.example", Some("1ACME.example"));
        for (realm, is_ambiguous) in [
            ("acme.example", true),
            ("1acme.example", true),
            ("office.acme.example", false),
            ("example", false),
            ("lab.test", false),
        ] {
            assert_eq!(realms.is_ambiguous(realm), is_ambiguous, "{realm}");
        }
    }
}
