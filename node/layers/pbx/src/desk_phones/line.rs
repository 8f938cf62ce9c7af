//! An admin's own lines for a phone's configuration. They are `name = value` for every brand, so a
//! typo cannot break the XML that has the phone's login.

use super::Brand;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Line {
    pub(crate) name: String,
    /// Snom's `idx`, written as `name[1]`.
    pub(crate) index: Option<u16>,
    pub(crate) value: String,
}

impl Line {
    /// The most lines in one document. Each costs a pass over the file at every fetch.
    pub(crate) const MAX: usize = 200;

    /// Whether a line is blank or a comment.
    pub(crate) fn is_remark(text: &str) -> bool {
        text.trim_start().chars().next().is_none_or(|first| first == '#')
    }

    /// None if the brand's file cannot express it. A brand may be unknown until the phone asks.
    pub(crate) fn parse(text: &str, brand: Option<Brand>) -> Option<Self> {
        let (name, value) = text.split_once('=')?;
        let (name, value) = (name.trim(), value.trim());
        let (name, index) = match name.strip_suffix(']').and_then(|it| it.split_once('[')) {
            Some((name, index)) => (name, Some(index.parse().ok()?)),
            None => (name, None),
        };
        let is_valid = name.starts_with(|c: char| c.is_ascii_alphabetic())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
            && !value.contains(char::is_control);
        let is_p_value = name.strip_prefix('P').is_some_and(|it| it.parse::<u32>().is_ok());
        let fits = match brand {
            Some(Brand::Grandstream) => index.is_none() && is_p_value,
            Some(Brand::Polycom | Brand::Yealink) => index.is_none(),
            Some(Brand::Snom) | None => true,
        };
        // Polycom's manuals quote every value.
        let value = value.strip_prefix('"').and_then(|it| it.strip_suffix('"')).unwrap_or(value);
        (is_valid && fits).then(|| Self { name: name.to_owned(), index, value: value.to_owned() })
    }

    /// A valid line, for error messages.
    pub(crate) fn example(brand: Option<Brand>) -> &'static str {
        match brand {
            Some(Brand::Grandstream) => "P122 = 1",
            Some(Brand::Polycom) => "up.oneTouchVoiceMail = 1",
            Some(Brand::Snom) => "user_ringer[1] = Ringer2",
            Some(Brand::Yealink) | None => "call_waiting.enable = 0",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_settings_are_accepted() {
        for brand in Brand::ALL.map(Some) {
            assert!(Line::parse(Line::example(brand), brand).is_some());
            for text in ["P1", "= 1", "<P1 a=\"b\">", "P1 = a\nP2 = b", "P1[x] = 1", "# P1 = 1"] {
                assert_eq!(Line::parse(text, brand), None, "{text}");
            }
        }
        assert_eq!(Line::parse("a.b=\"c=d\"\r", None).unwrap().value, "c=d");
    }
}
