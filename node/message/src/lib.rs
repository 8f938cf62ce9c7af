//! Sentences that clients can translate: a code with arguments, and its English text.
//!
//! Responses and stored data hold the text, which every release reads. The [`Codes`] travel beside
//! it. They name templates, and only the API has the catalog with the code of each.

mod codes;

use std::fmt::Display;
use std::ops::Deref;

pub use codes::{Codes, Parts};

/// The template of [`Message::literal`].
const VERBATIM: &str = "{0}";

/// Like `format!`, for a template of `messages.json`. An argument that is a [`Message`] is
/// translated too. Any other is a literal.
#[macro_export]
macro_rules! message {
    ($template:literal $(, $argument:expr)* $(,)?) => {{
        const _: () = assert!(
            $crate::holes($template) == <[&str]>::len(&[$(stringify!($argument)),*]),
            "each hole needs one argument"
        );
        $crate::Message::new($template, &[$(&$argument),*])
    }};
}

/// A value, with the codes of the sentences in it.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Coded<T> {
    /// Its sentences are in English.
    pub value: T,
    /// What they were built from.
    pub codes: Codes,
}

impl<T> Coded<T> {
    /// Puts the value into another, with the same sentences.
    pub fn map<U>(self, change: impl FnOnce(T) -> U) -> Coded<U> {
        Coded { value: change(self.value), codes: self.codes }
    }

    /// Returns the value, and adds its codes to those of a larger one.
    pub fn into_part(self, whole: &mut Codes) -> T {
        whole.include(&self.codes);
        self.value
    }
}

impl<T> From<T> for Coded<T> {
    fn from(value: T) -> Self {
        Self { value, codes: Codes::default() }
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
    #[inline(never)]
    pub fn new(template: &'static str, arguments: &[&dyn Argument]) -> Self {
        let mut own = Parts { template: Some(template.to_owned()), ..Parts::default() };
        let (mut codes, mut rest) = (Codes::default(), template);
        for (place, argument) in arguments.iter().enumerate() {
            let (before, after) = rest.split_once(&*format!("{{{place}}}")).unwrap_or((rest, ""));
            let (text, inner) = argument.parts();
            let text = text.to_string();
            let is_name = |it: &Parts| it.template.as_deref() == Some(VERBATIM);
            match inner.filter(|inner| !inner.get(&text).is_some_and(is_name)) {
                Some(inner) => codes.include(inner),
                None => own.literals.push(place),
            }
            own.text.push_str(before);
            own.text.push_str(&text);
            own.arguments.push(text);
            rest = after;
        }
        own.text.push_str(rest);
        let value = own.text.clone();
        codes.add(&[own]);
        Self { value, codes }
    }

    /// A name, in a place that can also hold a sentence.
    pub fn literal(name: &str) -> Self {
        message!("{0}", name)
    }

    /// A text without arguments: a fixed sentence, or what the system or a remote server said.
    pub fn plain(text: &dyn Display) -> Self {
        text.to_string().into()
    }

    /// Reads a sentence back. See [`Codes::stored`].
    pub fn stored(text: &str, codes: Option<Codes>) -> Self {
        Self { value: text.to_owned(), codes: Codes::stored(codes, &[text]) }
    }

    /// Begins it with a capital.
    pub fn capitalized(self) -> Self {
        self.finished("")
    }

    /// Begins it with a capital, and ends it with a period.
    pub fn sentence(self) -> Self {
        self.finished(".")
    }

    fn finished(mut self, end: &str) -> Self {
        let mut rest = self.value.chars();
        let first: String = rest.next().into_iter().flat_map(char::to_uppercase).collect();
        let value = first + rest.as_str() + end;
        self.codes.rename(&self.value, &value);
        Self { value, codes: self.codes }
    }
}

/// A sentence without arguments is its own template, so it need not carry a code.
impl From<&str> for Message {
    #[inline(never)]
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

/// What can fill a template's hole.
pub trait Argument {
    /// Its text, and its codes if it is a message.
    fn parts(&self) -> (&dyn Display, Option<&Codes>);
}

impl<T: Display> Argument for T {
    fn parts(&self) -> (&dyn Display, Option<&Codes>) {
        (self, None)
    }
}

impl Argument for Message {
    fn parts(&self) -> (&dyn Display, Option<&Codes>) {
        (&self.value, Some(&self.codes))
    }
}

impl Argument for &Message {
    fn parts(&self) -> (&dyn Display, Option<&Codes>) {
        Message::parts(self)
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
