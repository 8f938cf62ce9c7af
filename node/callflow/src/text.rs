//! Makes texts from documents, callers and carriers harmless for the switch.
//!
//! The switch expands `${variables}` wherever it reads a text, even inside the value of another
//! variable, and takes arguments apart at spaces, commas, quotes and brackets.

/// The longest name that is shown. Displays of phones have room for fewer characters.
const NAME_MAX: usize = 64;

/// The longest number: 15 digits, as of E.164, with whatever prefixes a carrier wants.
const NUMBER_MAX: usize = 32;

/// A name as phones show it. It loses only what could end the name in a SIP header or begin a
/// variable: O'Brien stays O'Brien.
pub(crate) fn name(text: &str) -> String {
    let fits = |c: &char| !c.is_control() && !"\"\\<>{}".contains(*c);
    text.trim().chars().filter(fits).take(NAME_MAX).collect()
}

/// A name for a SIP header. The switch would drop all up to the last `:` or `/`, and all after `@`.
pub fn display_name(text: &str) -> String {
    name(&text.replace(": ", " - ").replace([':', '/'], "-").replace('@', " at "))
}

/// A number, or the user name that some callers have instead.
pub(crate) fn number(text: &str) -> String {
    let fits = |c: &char| c.is_ascii_alphanumeric() || "+*#._-".contains(*c);
    text.chars().filter(fits).take(NUMBER_MAX).collect()
}

/// A name for a variable in a dial string, where commas and quotes have a meaning.
pub(crate) fn dial_string_name(text: &str) -> String {
    name(text).replace('\'', "’").replace(|c: char| "$,;|=^:[]()".contains(c), " ")
}

/// The value of a variable, without the beginning of another one.
pub(crate) fn value(text: &str) -> String {
    let mut clean: String = text.chars().filter(|c| !c.is_control()).collect();
    while clean.contains("${") {
        clean = clean.replace("${", "$");
    }
    clean
}

/// Whether this can be one word of an argument, such as a file name.
pub(crate) fn is_word(text: &str) -> bool {
    !text.is_empty()
        && !text.contains(|c: char| c.is_whitespace() || c.is_control() || "'\"\\$!".contains(c))
}

/// Whether this consists of letters, digits and a few more characters only.
pub(crate) fn is_plain(text: &str, others: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || others.contains(c))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn names_stay_readable() {
        assert_eq!(name(" Conan O'Brien, \"Team\" <Coco>\n"), "Conan O'Brien, Team Coco");
        assert_eq!(display_name("24/7: Hansen A/S ann@home"), "24-7 - Hansen A-S ann at home");
        assert_eq!(dial_string_name("O'Brien, Conan"), "O’Brien  Conan");
        assert_eq!(number("+1 (415) 555-0100"), "+1415555-0100");
        assert_eq!(value("A$AP ${${x}}"), "A$AP $$x}}");
    }

    proptest! {
        #[test]
        fn no_text_begins_a_variable(text in "[$\\{\\}a\n'\"]{0,12}") {
            for clean in [name(&text), number(&text), dial_string_name(&text), value(&text)] {
                prop_assert!(!clean.contains("${") && !clean.contains('\n'), "{clean}");
            }
        }
    }
}
