//! Text that no parser of FreeSWITCH reads as syntax.
//!
//! Escaping cannot work, because nobody knows how often FreeSWITCH will parse a value: it expands
//! `${…}` in a variable's value, removes `\'` on the way, splits a dial string five times, and
//! pastes a script's arguments into Lua source. Its API includes a shell. So foreign text reaches
//! it only in a form that none of these parsers changes.
//!
//! `fipple_inert.lua` is the twin for the switch's scripts.

mod name;
#[cfg(test)]
mod tests;
mod xml;

use std::borrow::Cow;
use std::fmt::{self, Display, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::ops::Deref;
use std::sync::Arc;

pub use name::{NAME_MAX, plain_name};
pub use xml::{is_xml_character, without_directives};

use crate::NodeId;
use crate::gate::Tenure;

/// The longest number: the 15 digits of E.164, with whatever prefixes a carrier wants.
const NUMBER_MAX: usize = 32;

/// What a token can have beside letters, digits and characters beyond ASCII.
const TOKEN_PUNCTUATION: &str = "+*#._-@:/=~%!?()";

/// What a variable's value cannot contain, and what stands in its place. Backslashes and quotes
/// vanish when FreeSWITCH parses a value, so they could bring a `$` and a `{` together.
const VALUE_ESCAPES: [(&str, &str); 6] = [
    ("${", "%24{"),
    ("$'", "%24'"),
    (r"$\{", r"%24\{"),
    (r"$\'", r"%24\'"),
    (r"$\\", r"%24\\"),
    ("ARRAY::", "ARRAY%3A:"),
];

/// A command, a dial string, a variable's value or an XML attribute, in which all syntax is
/// fipple's own. Build one from a literal, with [`inert!`](crate::inert!), or with a constructor.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Inert(Cow<'static, str>);

/// Like `format!`, but each argument becomes a [token](Inert::token) unless it is [`Inert`].
///
/// ```
/// let command = fipple_protocol::inert!("uuid_kill {} {}", "a b", 16);
/// assert_eq!(command, "uuid_kill a%20b 16");
/// ```
#[macro_export]
macro_rules! inert {
    ($template:literal $(, $part:expr)* $(,)?) => {
        // `concat!` keeps the template from capturing a variable, which would not be checked.
        $crate::inert::Inert::trusted(format!(
            concat!($template) $(, $crate::inert::Written(&$part))*
        ))
    };
}

impl Inert {
    /// One argument, or one value in a dial string. IDs, addresses and plain paths stay as they
    /// are. Anything else is percent-encoded, and so names nothing that exists.
    pub fn token(text: &str) -> Self {
        inert!("{}", text)
    }

    /// Whether [`Self::token`] leaves this text as it is.
    pub fn is_token(text: &str) -> bool {
        !text.is_empty() && Self::token(text) == text
    }

    /// A phone number, or the username that some callers have instead.
    pub fn number(text: &str) -> Self {
        let fits = |c: &char| c.is_ascii_alphanumeric() || "+*#._-".contains(*c);
        Self::trusted(text.chars().filter(fits).take(NUMBER_MAX).collect::<String>())
    }

    /// The value of a SIP header in a dial string; `None` if it cannot be written there unchanged.
    pub fn header(text: &str) -> Option<Self> {
        let fits = |c: char| c.is_ascii_alphanumeric() || " !#%&()*+-./:;<=>?@_~".contains(c);
        let is_inert = !text.is_empty() && text.chars().all(fits) && !text.contains(":_:");
        is_inert.then(|| Self::trusted(text))
    }

    /// Any bytes, for a script that decodes them.
    pub fn hex(bytes: impl AsRef<[u8]>) -> Self {
        const DIGITS: &[u8; 16] = b"0123456789abcdef";
        let halves = bytes.as_ref().iter().flat_map(|byte| [byte >> 4, byte & 0xf]);
        Self::trusted(halves.map(|half| char::from(DIGITS[usize::from(half)])).collect::<String>())
    }

    /// Text that a script sets as a variable's value, or passes as an application's whole argument.
    /// Nothing expands it, but it can have spaces, commas and quotes, so it fits no dial string.
    pub fn value(text: &str) -> Self {
        let mut value: String = text.chars().filter(|c| !c.is_control()).collect();
        for (syntax, escaped) in VALUE_ESCAPES {
            if value.contains(syntax) {
                value = value.replace(syntax, escaped);
            }
        }
        Self::trusted(value)
    }

    /// Text that only the operator or fipple itself can have chosen, such as a path on the switch.
    pub fn trusted(text: impl Into<String>) -> Self {
        Self(Cow::Owned(text.into()))
    }

    /// The parts, with a separator between them.
    pub fn join<P: Part>(parts: impl IntoIterator<Item = P>, separator: &'static str) -> Self {
        let mut joined = Self::default();
        for (index, part) in parts.into_iter().enumerate() {
            joined.push(if index == 0 { "" } else { separator }, &part);
        }
        joined
    }

    /// Appends a separator and a part.
    pub fn push(&mut self, separator: &'static str, part: &dyn Part) {
        // Writing to a string cannot fail.
        let _ = write!(self.0.to_mut(), "{separator}{}", Written(part));
    }
}

/// The text that [`Inert::value`] was given, without its control characters.
pub fn plain_value(value: &str) -> String {
    let restore = |text: String, (syntax, escaped)| text.replace(escaped, syntax);
    match value.contains('%') {
        true => VALUE_ESCAPES.into_iter().fold(value.to_owned(), restore),
        false => value.to_owned(),
    }
}

fn write_token(text: &str, output: &mut fmt::Formatter<'_>) -> fmt::Result {
    let mut unwritten = 0;
    let mut address_end = 0;
    for (index, byte) in text.bytes().enumerate() {
        if byte == b'[' {
            address_end = index + ipv6_length(&text[index..]);
        }
        let is_allowed = index < address_end
            || byte.is_ascii_alphanumeric()
            || !byte.is_ascii()
            || TOKEN_PUNCTUATION.contains(char::from(byte));
        // `:_:` separates the calls of an `originate`, even between quotes.
        let separates =
            byte == b'_' && text[..index].ends_with(':') && text[index + 1..].starts_with(':');
        if separates || !is_allowed {
            write!(output, "{}%{byte:02X}", &text[unwritten..index])?;
            unwritten = index + 1;
        }
    }
    output.write_str(&text[unwritten..])
}

/// The length of the IPv6 address in brackets with which a text begins; 0 if there is none.
fn ipv6_length(text: &str) -> usize {
    let inside = &text[1..];
    let length = inside.find(|c: char| !c.is_ascii_hexdigit() && c != ':' && c != '.');
    match length.map(|length| inside.split_at(length)) {
        Some((address, rest)) if address.contains(':') && rest.starts_with(']') => {
            address.len() + "[]".len()
        }
        _ => 0,
    }
}

/// What can be an argument of [`inert!`](crate::inert!).
pub trait Part {
    /// Writes it in its inert form.
    ///
    /// # Errors
    /// If `output` fails.
    fn write(&self, output: &mut fmt::Formatter<'_>) -> fmt::Result;
}

/// Shows a [`Part`] in its inert form.
#[doc(hidden)]
pub struct Written<'a>(pub &'a dyn Part);

impl Display for Written<'_> {
    fn fmt(&self, output: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.write(output)
    }
}

impl<P: Part + ?Sized> Part for &P {
    fn write(&self, output: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).write(output)
    }
}

macro_rules! text_parts {
    ($($text:ty),*) => {$(
        impl Part for $text {
            fn write(&self, output: &mut fmt::Formatter<'_>) -> fmt::Result {
                write_token(self, output)
            }
        }
    )*};
}

text_parts!(str, String, Cow<'_, str>, Arc<str>);

macro_rules! inert_parts {
    ($($inert:ty),*) => {$(
        impl Part for $inert {
            fn write(&self, output: &mut fmt::Formatter<'_>) -> fmt::Result {
                Display::fmt(self, output)
            }
        }
    )*};
}

inert_parts!(Inert, bool, u8, u16, u32, u64, usize, i32, i64);
inert_parts!(IpAddr, Ipv4Addr, SocketAddr, NodeId, Tenure);

impl From<&'static str> for Inert {
    fn from(literal: &'static str) -> Self {
        Self(Cow::Borrowed(literal))
    }
}

impl From<&Self> for Inert {
    fn from(inert: &Self) -> Self {
        inert.clone()
    }
}

impl From<Inert> for String {
    fn from(inert: Inert) -> Self {
        inert.0.into_owned()
    }
}

impl Deref for Inert {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl PartialEq<&str> for Inert {
    fn eq(&self, other: &&str) -> bool {
        self.0 == *other
    }
}

impl PartialEq<String> for Inert {
    fn eq(&self, other: &String) -> bool {
        self.0 == *other
    }
}

impl Display for Inert {
    fn fmt(&self, output: &mut fmt::Formatter<'_>) -> fmt::Result {
        output.write_str(self)
    }
}

impl fmt::Debug for Inert {
    fn fmt(&self, output: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0, output)
    }
}
