//! What a module remembers between two applications.
//!
//! The switch stores it in the cursor, and a node of another release may take over the call at any
//! step. So a state's stored form must never change.

use fipple_model::{Folder, Greeting};

/// A state, or a part of one.
pub(crate) trait Stored<'a>: Copy {
    /// None if this release does not know the text.
    fn parse(text: &'a str) -> Option<Self>;

    fn stored(self) -> String;
}

/// Declares a module's states. Each is stored as its text, followed by its fields with spaces
/// between them. The first variant that parses wins.
macro_rules! states {
    ($(#[$doc:meta])* $vis:vis enum $name:ident $(<$life:lifetime>)? {
        $($(#[$about:meta])* $variant:ident $(($($field:ident: $type:ty),+))? = $text:literal,)+
    }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        $vis enum $name $(<$life>)? {
            $($(#[$about])* $variant $(($($type),+))?,)+
        }

        impl<'a> $crate::engine::Stored<'a> for $name $(<$life>)? {
            fn parse(text: &'a str) -> Option<Self> {
                None$(.or_else(|| {
                    let [$($($field),+)?] = $crate::engine::fields_after($text, text)?;
                    Some(Self::$variant $(($($crate::engine::Stored::parse($field)?),+))?)
                }))+
            }

            fn stored(self) -> String {
                match self {
                    $(Self::$variant $(($($field),+))? => $crate::engine::with_fields(
                        $text,
                        &[$($($crate::engine::Stored::stored($field)),+)?],
                    ),)+
                }
            }
        }
    };
}
pub(crate) use states;

/// The last field takes the rest, so it can be another state.
pub(crate) fn fields_after<'a, const N: usize>(
    prefix: &str,
    text: &'a str,
) -> Option<[&'a str; N]> {
    let rest = text.strip_prefix(prefix).filter(|rest| N > 0 || rest.is_empty())?;
    Vec::from_iter(rest.splitn(N, ' ')).try_into().ok()
}

pub(crate) fn with_fields(prefix: &str, fields: &[String]) -> String {
    prefix.to_owned() + &fields.join(" ")
}

states! {
    /// What a step has done last, for the modules that only answer and run one application.
    pub(crate) enum Last {
        Answered = "answered",
        Asked = "asked",
        Listens = "listens",
        Played = "played",
        Said = "said",
        Set = "set",
        Slept = "slept",
        Waited = "waited",
    }
}

impl<'a> Stored<'a> for &'a str {
    fn parse(text: &'a str) -> Option<Self> {
        Some(text)
    }

    fn stored(self) -> String {
        self.to_owned()
    }
}

impl Stored<'_> for u64 {
    fn parse(text: &str) -> Option<Self> {
        text.parse().ok()
    }

    fn stored(self) -> String {
        self.to_string()
    }
}

impl Stored<'_> for usize {
    fn parse(text: &str) -> Option<Self> {
        text.parse().ok()
    }

    fn stored(self) -> String {
        self.to_string()
    }
}

impl Stored<'_> for Folder {
    fn parse(text: &str) -> Option<Self> {
        Self::of(text)
    }

    fn stored(self) -> String {
        self.word().to_owned()
    }
}

impl Stored<'_> for Greeting {
    fn parse(text: &str) -> Option<Self> {
        Self::of(text)
    }

    fn stored(self) -> String {
        self.word().to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    states! {
        enum State<'a> {
            Arrived = "",
            Asked(time: u64) = "ask",
            Pin(time: u64, user: &'a str) = "pin ",
            Inner(state: Last) = "in ",
        }
    }

    #[test]
    fn a_state_reads_back_and_other_texts_do_not() {
        for (state, text) in [
            (State::Arrived, ""),
            (State::Asked(2), "ask2"),
            (State::Pin(1, "ann lee"), "pin 1 ann lee"),
            (State::Pin(1, ""), "pin 1 "),
            (State::Inner(Last::Said), "in said"),
        ] {
            assert_eq!((&*state.stored(), State::parse(text)), (text, Some(state)));
        }
        for text in [" ", "ask", "ask2 3", "pin 1", "pin x ann", "in saidx"] {
            assert_eq!(State::parse(text), None, "{text}");
        }
    }
}
