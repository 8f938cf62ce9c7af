//! How each country writes its numbers. The console's `phone-numbers.js` applies the same table.
//!
//! Nothing on a router calls this, so the linker leaves the table out there.

use regex_lite::Regex;

use super::calling_code;

/// The layout of one range of numbers.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Format {
    /// The calling code, such as `49`.
    pub code: &'static str,
    /// A regular expression for the first digits after the code.
    pub leading: &'static str,
    /// One for all digits after the code, which captures their groups.
    pub groups: &'static str,
    /// Such as `0$1 $2`.
    pub national: &'static str,
    /// What follows the code, such as `$1 $2`.
    pub international: &'static str,
}

/// Every country's formats. The first that fits a number applies.
pub fn formats() -> impl Iterator<Item = Format> {
    include_str!("../../numbering/formats.txt").lines().filter_map(|line| {
        let fields: Vec<_> = line.split('\t').collect();
        let [code, leading, groups, national, international] = fields[..] else { return None };
        Some(Format { code, leading, groups, national, international })
    })
}

/// An E.164 number as people in the country `home` read it: `030 123456` in `DE`, and
/// `+49 30 123456` elsewhere. Any other text stays as it is.
pub fn formatted(number: &str, home: &str) -> String {
    let apply = |format: Format| {
        let digits = number.strip_prefix('+')?.strip_prefix(format.code)?;
        Regex::new(&format!("^(?:{})", format.leading)).ok()?.find(digits)?;
        let groups = Regex::new(&format!("^{}$", format.groups)).ok()?.captures(digits)?;
        let (mut text, layout) = match format.code == calling_code(home) {
            true => (String::new(), format.national),
            false => (format!("+{} ", format.code), format.international),
        };
        groups.expand(layout, &mut text);
        Some(text)
    };
    formats().find_map(apply).unwrap_or_else(|| number.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_written_as_libphonenumber_writes_them() {
        let examples = include_str!("../../numbering/examples.txt");
        for line in examples.lines().filter(|line| !line.starts_with('#')) {
            let fields: Vec<_> = line.split('\t').collect();
            let [home, number, national, international] = fields[..] else { panic!("{line}") };
            assert_eq!([formatted(number, home), formatted(number, "")], [national, international]);
        }
    }

    #[test]
    fn other_texts_stay() {
        for text in ["", "+", "101", "*97", "anonymous", "+49", "+4930123456XX", "+999123456"] {
            assert_eq!(formatted(text, "DE"), text);
        }
    }
}
