//! Names for receivers that take only ASCII.

use unicode_normalization::UnicodeNormalization;

/// The text without its accents, and without the letters that have no form in printable ASCII.
pub(crate) fn plain(text: &str) -> String {
    text.replace('ß', "ss").nfkd().filter(|it| (' '..='~').contains(it)).collect()
}
