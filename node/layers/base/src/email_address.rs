//! Email addresses. The check of a field and the code that sends to it use the same rule.

/// Whether this is one address, such as `ann@office.example`.
pub fn is_address(text: &str) -> bool {
    let is_made_of = |text: &str, signs: &str| {
        let fits = |letter: char| letter.is_alphanumeric() || signs.contains(letter);
        text.split('.').all(|part| !part.is_empty() && part.chars().all(fits))
    };
    text.split_once('@').is_some_and(|(name, host)| {
        let has_labels = host.split('.').all(|label| label.trim_matches('-') == label);
        name.len() <= NAME_MAX_BYTES
            && is_made_of(name, "!#$%&'*+-/=?^_`{|}~")
            && is_made_of(host, "-")
            && has_labels
    })
}

/// The longest part before the `@`, by RFC 5321.
const NAME_MAX_BYTES: usize = 64;

/// The addresses in a field. Earlier releases and imports accept several, as mail programs do.
pub fn addresses(text: &str) -> impl Iterator<Item = &str> {
    text.split([',', ';']).map(str::trim).filter(|one| !one.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mailer_can_read_every_address_that_a_field_accepts() {
        for good in ["ann@office.example", "o'brien+vm@a-b.example", "jörg@büro.example", "a@b"] {
            assert!(is_address(good) && good.parse::<lettre::Address>().is_ok(), "{good}");
        }
        for bad in ["a@x.example,b@x.example", "a@x;b@x", "a..b@x", "a@x.", "<a@x>", "a@-x", "@x"] {
            assert!(!is_address(bad), "{bad}");
        }
        assert_eq!(addresses("a@x, b@x;").collect::<Vec<_>>(), ["a@x", "b@x"]);
    }
}
