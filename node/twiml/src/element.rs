//! Reads the attributes of an element, and accounts for those that nobody has read.

use std::cell::RefCell;
use std::ops::RangeInclusive;

use fipple_callflow::is_dtmf;
use fipple_message::{Message, message};
use roxmltree::Node;

/// Attributes that a call cannot do without. A coach would be heard by all.
const ESSENTIAL: [&str; 2] = ["coach", "password"];

/// Attributes of features that fipple leaves out, each with the value that asks for nothing. Any
/// other unknown attribute is only a warning, as at Twilio.
const SIDE_FEATURES: [(&str, &str); 15] = [
    ("amdStatusCallback", ""),
    ("byoc", ""),
    ("enhanced", "false"),
    ("eventCallbackUrl", ""),
    ("machineDetection", ""),
    ("partialResultCallback", ""),
    ("profanityFilter", "false"),
    ("record", "do-not-record"),
    ("recordingStatusCallback", ""),
    ("referUrl", ""),
    ("sequential", "false"),
    ("speechModel", "default"),
    ("statusCallback", ""),
    ("statusCallbackEvent", ""),
    ("statusCallbackMethod", "post"),
];

/// Where each warning is, and what it says. A feature that is left out has no place.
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

    /// The call continues without a feature.
    pub(crate) fn leave_out(&self, why: Message) {
        self.warnings.borrow_mut().push((String::new(), why));
    }

    /// Says that an attribute, or one of its values, is not supported.
    pub(crate) fn without(&self, attribute: &str) -> Message {
        message!("{0} in <{1}> is not supported", short(attribute), short(self.name()))
    }

    /// Judges the attributes that have not been read.
    pub(crate) fn finish(&self) -> Result<(), Message> {
        let read = self.read.borrow();
        let own = self.node.attributes().filter(|it| it.namespace().is_none());
        for attribute in own.filter(|it| !read.contains(&it.name()) && !it.value().is_empty()) {
            let name = attribute.name();
            match SIDE_FEATURES.iter().find(|(known, _)| *known == name) {
                _ if ESSENTIAL.contains(&name) => return Err(self.without(name)),
                Some((_, harmless)) if attribute.value().trim().eq_ignore_ascii_case(harmless) => {}
                Some(_) => self.leave_out(self.without(name)),
                None => {
                    self.warn(message!("`{0}` is unknown here, and has no effect", short(name)))
                }
            }
        }
        Ok(())
    }

    /// `get` or `post`.
    pub(crate) fn method(&self, name: &'static str) -> &'static str {
        let known = |value: &str| {
            ["get", "post"].into_iter().find(|method| method.eq_ignore_ascii_case(value))
        };
        self.parsed(name, known).unwrap_or("post")
    }

    /// The digits and pauses to send.
    pub(crate) fn dtmf(&self, name: &'static str) -> Option<&'a str> {
        self.parsed(name, |digits| is_dtmf(digits).then_some(digits))
    }
}

/// The start of a text that a server has chosen. Messages travel in a channel variable.
pub(crate) fn short(text: &str) -> String {
    text.chars().take(40).collect()
}
