//! The classes of numbers as regular expressions, for programs that classify numbers themselves.

use std::collections::BTreeMap;

use super::class::{Class, deciding_prefixes, emergency_numbers};

impl Class {
    /// A regular expression for JavaScript and PCRE that fits the numbers of this class, and those
    /// of no other. A number without a `+` is an emergency number, or internal.
    pub fn pattern(self, home: &str) -> String {
        let emergency = emergency_numbers(home).collect::<Vec<_>>().join("|");
        match self {
            Self::Emergency => return format!("^({emergency})$"),
            Self::Internal => return format!(r"^(?!\+|({emergency})$)"),
            _ => {}
        }
        let class_of = |prefix: String| (prefix.clone(), Self::of(&format!("+{prefix}"), home));
        let classes: BTreeMap<_, _> = deciding_prefixes(home).map(class_of).collect();
        let own = classes.iter().filter(|(_, class)| **class == self).map(|(prefix, _)| {
            let others = classes.iter().filter(|(_, class)| **class != self);
            let longer = others.filter_map(|(other, _)| other.strip_prefix(prefix.as_str()));
            match longer.collect::<Vec<_>>().join("|") {
                longer if longer.is_empty() => prefix.clone(),
                longer => format!("{prefix}(?!{longer})"),
            }
        });
        match own.collect::<Vec<_>>() {
            own if own.is_empty() => "(?!)".to_owned(),
            own => format!(r"^\+({})", own.join("|")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_longer_prefix_of_another_class_is_left_out() {
        assert_eq!(Class::Mobile.pattern("DE"), r"^\+(4915|4916|4917)");
        assert_eq!(Class::National.pattern("DE"), r"^\+(49(?!137|138|15|16|17|180|800|900))");
        assert_eq!(Class::Mobile.pattern("US"), "(?!)");
        assert_eq!(Class::Emergency.pattern("DE"), "^(110|112|911)$");
    }
}
