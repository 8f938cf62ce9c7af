//! Sentences that clients can translate: a code with arguments, and its English text.
//!
//! Responses and stored data hold the text, which every release reads. The [`Codes`] travel beside
//! it.

#[cfg_attr(not(feature = "server"), path = "no_codes.rs")]
mod codes;

use std::fmt::{Display, Write};
use std::ops::Deref;

pub use codes::*;

/// Like `format!`, for a template of `messages.json`. An argument that is a [`Message`] is
/// translated too. Any other is a literal.
#[macro_export]
macro_rules! message {
    ($template:literal $(, $argument:expr)* $(,)?) => {{
        const _: () = assert!(
            $crate::message::holes($template) == <[&str]>::len(&[$(stringify!($argument)),*]),
            "each hole needs one argument"
        );
        $crate::message::Message::new($template, &[$(&$argument),*])
    }};
}

/// A value, with the codes of the sentences in it.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Coded<T> {
    pub value: T,
    pub codes: Codes,
}

impl<T> Coded<T> {
    /// Returns the value, and adds its codes to those of a larger one.
    pub fn into_part(self, whole: &mut Codes) -> T {
        whole.include(&self.codes);
        self.value
    }
}

impl<T> Deref for Coded<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

impl<T> FromIterator<Coded<T>> for Coded<Vec<T>> {
    fn from_iter<I: IntoIterator<Item = Coded<T>>>(parts: I) -> Self {
        let mut codes = Codes::default();
        Self { value: parts.into_iter().map(|it| it.into_part(&mut codes)).collect(), codes }
    }
}

/// A sentence. It has no `Display`, so that `format!` cannot drop its codes.
pub type Message = Coded<String>;

impl Message {
    /// Use [`message!`](crate::message!), which counts the arguments.
    pub fn new(template: &'static str, arguments: &[&dyn Argument]) -> Self {
        let (mut value, mut codes, mut rest) = (String::new(), Codes::of(template), template);
        for (place, argument) in arguments.iter().enumerate() {
            let (before, after) = rest.split_once(&format!("{{{place}}}")).unwrap_or((rest, ""));
            value.push_str(before);
            let start = value.len();
            let inner = argument.append_to(&mut value);
            codes.add_argument(&value[start..], inner);
            rest = after;
        }
        value.push_str(rest);
        codes.rename("", &value);
        Self { value, codes }
    }

    /// A name, in a place that can also hold a sentence.
    pub fn literal(name: &str) -> Self {
        message!("{0}", name)
    }

    /// A sentence that arrives as plain text. The API looks for its code.
    pub fn uncoded(text: &dyn Display) -> Self {
        text.to_string().into()
    }

    pub fn capitalized(mut self) -> Self {
        let before = self.value.clone();
        if let Some(first) = self.value.get_mut(..1) {
            first.make_ascii_uppercase();
        }
        self.codes.rename(&before, &self.value);
        self
    }
}

impl From<String> for Message {
    fn from(value: String) -> Self {
        Self { value, codes: Codes::default() }
    }
}

/// A sentence without arguments is its own template, so it need not carry a code.
impl From<&str> for Message {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

/// What can fill a template's hole.
pub trait Argument {
    /// Returns the codes, if it is a message.
    fn append_to(&self, text: &mut String) -> Option<&Codes>;
}

impl<T: Display> Argument for T {
    fn append_to(&self, text: &mut String) -> Option<&Codes> {
        let _infallible = write!(text, "{self}");
        None
    }
}

impl Argument for Message {
    fn append_to(&self, text: &mut String) -> Option<&Codes> {
        text.push_str(&self.value);
        Some(&self.codes)
    }
}

impl Argument for &Message {
    fn append_to(&self, text: &mut String) -> Option<&Codes> {
        Message::append_to(self, text)
    }
}

/// Counts `{0}`, `{1}` and so on, in this order. Other braces are plain text.
pub const fn holes(template: &str) -> usize {
    let (mut rest, mut count) = (template.as_bytes(), 0);
    while let [_, after @ ..] = rest {
        if matches!(rest, [b'{', digit, b'}', ..] if *digit == b'0' + count) {
            count += 1;
        }
        rest = after;
    }
    count as usize
}
