//! Reads the attributes of an element, and accounts for those that nobody has read.

use std::cell::RefCell;
use std::ops::RangeInclusive;

use fipple_message::{Message, message};
use roxmltree::Node;

/// Attributes without which an application would not work as its author means, each with the values
/// that ask for nothing. Any other unknown attribute is only a warning, as at Twilio.
const UNSUPPORTED: [(&str, &[&str]); 19] = [
    ("amdStatusCallback", &[]),
    ("byoc", &[]),
    ("coach", &[]),
    ("digits", &[]),
    ("eventCallbackUrl", &[]),
    ("hangupOnStar", &["false"]),
    ("input", &["dtmf"]),
    ("machineDetection", &[]),
    ("partialResultCallback", &[]),
    ("password", &[]),
    ("record", &["do-not-record", "false"]),
    ("recordingStatusCallback", &[]),
    ("referUrl", &[]),
    ("sendDigits", &[]),
    ("sequential", &["false"]),
    ("statusCallback", &[]),
    ("transcribe", &["false"]),
    ("transcribeCallback", &[]),
    ("url", &[]),
];

/// Where each warning is, and what it says.
pub(crate) type Warnings = RefCell<Vec<(String, Message)>>;

/// An element of a response.
pub(crate) struct Element<'a> {
    node: Node<'a, 'a>,
    read: RefCell<Vec<&'static str>>,
    warnings: &'a Warnings,
}

impl<'a> Element<'a> {
    pub(crate) fn new(node: Node<'a, 'a>, warnings: &'a Warnings) -> Self {
        Self { node, read: RefCell::default(), warnings }
    }

    pub(crate) fn name(&self) -> &'a str {
        self.node.tag_name().name()
    }

    pub(crate) fn node(&self) -> Node<'a, 'a> {
        self.node
    }

    pub(crate) fn children(&self) -> impl Iterator<Item = Self> + use<'a> {
        let warnings = self.warnings;
        self.node.children().filter(Node::is_element).map(move |node| Self::new(node, warnings))
    }

    /// Its own text, without that of its children.
    pub(crate) fn text(&self) -> String {
        let parts = self.node.children().filter(Node::is_text).filter_map(|node| node.text());
        parts.collect::<String>().trim().to_owned()
    }

    pub(crate) fn attribute(&self, name: &'static str) -> Option<&'a str> {
        self.read.borrow_mut().push(name);
        self.node.attribute(name).map(str::trim)
    }

    /// The same, unless it is empty.
    pub(crate) fn filled(&self, name: &'static str) -> Option<&'a str> {
        self.attribute(name).filter(|value| !value.is_empty())
    }

    /// None also for a value that `read` does not take, which is a warning.
    pub(crate) fn parsed<T>(
        &self,
        name: &'static str,
        read: impl FnOnce(&'a str) -> Option<T>,
    ) -> Option<T> {
        let value = self.filled(name)?;
        let parsed = read(value);
        if parsed.is_none() {
            self.warn(message!("`{0}` cannot be {1}, so its default applies", name, short(value)));
        }
        parsed
    }

    /// Python's templates write `True`.
    pub(crate) fn flag(&self, name: &'static str) -> Option<bool> {
        self.parsed(name, |value| value.to_ascii_lowercase().parse().ok())
    }

    /// A number beyond the range counts as its nearest end.
    pub(crate) fn number(&self, name: &'static str, range: RangeInclusive<u64>) -> Option<u64> {
        let wanted = self.parsed(name, |value| value.parse::<u64>().ok())?;
        let used = wanted.clamp(*range.start(), *range.end());
        if used != wanted {
            self.warn(message!("`{0}` is out of range, so {1} applies", name, used));
        }
        Some(used)
    }

    pub(crate) fn warn(&self, why: Message) {
        self.warnings.borrow_mut().push((format!("<{}>", short(self.name())), why));
    }

    /// The error for an element that fipple does not have, or not at this place.
    pub(crate) fn unsupported(&self) -> Message {
        let parent = self.node.parent_element().map_or("", |it| it.tag_name().name());
        message!("<{0}> in <{1}> is not supported", short(self.name()), short(parent))
    }

    pub(crate) fn lacks(&self, what: &str) -> Message {
        message!("<{0}> needs {1}", short(self.name()), Message::plain(&what))
    }

    /// Judges the attributes that have not been read.
    pub(crate) fn finish(&self) -> Result<(), Message> {
        let read = self.read.borrow();
        let own = self.node.attributes().filter(|it| it.namespace().is_none());
        for attribute in own.filter(|it| !read.contains(&it.name()) && !it.value().is_empty()) {
            let (name, value) = (attribute.name(), attribute.value().trim().to_ascii_lowercase());
            match UNSUPPORTED.iter().find(|(known, _)| *known == name) {
                Some((_, harmless)) if harmless.contains(&value.as_str()) => {}
                Some(_) => {
                    // A URL or a password is not for everybody who reads the timeline.
                    let is_word =
                        value.chars().all(|it| it.is_ascii_lowercase() || " -".contains(it));
                    let shown = if is_word && name != "password" { &value } else { "…" };
                    let written = format!("{name}=\"{}\"", short(shown));
                    return Err(message!("{0} in <{1}> is not supported", written, self.name()));
                }
                None => {
                    self.warn(message!("`{0}` is unknown here, and has no effect", short(name)))
                }
            }
        }
        Ok(())
    }
}

/// The start of a text that a server has chosen. Messages travel in a channel variable.
pub(crate) fn short(text: &str) -> String {
    text.chars().take(40).collect()
}
