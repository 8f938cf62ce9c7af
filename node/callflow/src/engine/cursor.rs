//! Where a call is in its callflow. The switch stores it with each step, so that any node can
//! continue the call.

use std::fmt;
use std::str::FromStr;

use super::HOPS_MAX;

/// The longest cursor, in bytes: it is a channel variable, and part of an event for each step.
pub const CURSOR_MAX_BYTES: usize = 512;

/// The longest number that selects a callflow, in characters: twice as long as any that a callflow
/// can have.
const NUMBER_MAX: usize = 72;

/// How often phones may forward a call, so that it ends somewhere if they forward to each other.
pub(crate) const FORWARDINGS_MAX: u32 = 3;

/// As how many hops a forwarding to another callflow counts. The cursor has one number for both,
/// which nodes of earlier releases read, too. As many hops are left for menus and transfers.
pub(super) const HOPS_OF_FORWARDING: u32 = HOPS_MAX / (FORWARDINGS_MAX + 1);

/// How the call came to its callflow.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Route {
    /// The number that selected the callflow: an extension, or `+14155550100`.
    pub number: String,
    /// Whether the account chose the number, for example in a `transfer`. Such a call may go where
    /// only the account's own phones can, such as to an outside line.
    pub is_trusted: bool,
    /// Whether an earlier callflow has set variables, such as a prefix for the caller's name.
    pub has_variables: bool,
    /// How often a callflow has sent the call to another number. A phone that forwards the call to
    /// a callflow counts as several times.
    pub hops: u32,
    /// Whether an application has chosen these steps, or any that have led here. They cannot reach
    /// an emergency number. A phone that transfers the call begins a new route.
    pub is_from_application: bool,
}

impl Route {
    /// How often phones have forwarded the call.
    pub(crate) fn forwardings(&self) -> u32 {
        self.hops / HOPS_OF_FORWARDING
    }
}

/// A position in a [`Program`](super::Program), and what the module there has to remember.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cursor {
    /// Which program it is: the name under which the switch stores its text.
    pub program: String,
    /// The step.
    pub node: u32,
    /// How the call came here.
    pub route: Route,
    /// What the module remembers, in words of its own.
    pub memory: String,
}

/// The text is not a cursor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this is not a position in a callflow")]
pub struct InvalidCursor;

impl Cursor {
    /// Where a call begins.
    pub fn start(program: &str, mut route: Route) -> Self {
        route.number = route.number.chars().take(NUMBER_MAX).collect();
        Self { program: program.to_owned(), route, ..Self::default() }
    }
}

/// Characters that need no encoding in a channel variable, an event or a script's argument.
fn is_plain(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"_*#+".contains(&byte)
}

/// Writes a text with every unusual byte as `-` and two hex digits.
fn encode(text: &str, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    for byte in text.bytes() {
        if is_plain(byte) {
            write!(f, "{}", char::from(byte))?;
        } else {
            write!(f, "-{byte:02x}")?;
        }
    }
    Ok(())
}

impl fmt::Display for Cursor {
    /// `program.node.route.memory`. A route is its hops, `t` if it is trusted or else `u`, in upper
    /// case if there are variables, and the number: `0u1002`. An application's route has a zero
    /// before its hops, which earlier releases read as the same number.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Route { number, is_trusted, has_variables, hops, is_from_application } = &self.route;
        let origin = if *is_from_application { "0" } else { "" };
        let trust = match (is_trusted, has_variables) {
            (true, false) => 't',
            (false, false) => 'u',
            (true, true) => 'T',
            (false, true) => 'U',
        };
        write!(f, "{}.{}.{origin}{hops}{trust}", self.program, self.node)?;
        encode(number, f)?;
        write!(f, ".")?;
        encode(&self.memory, f)
    }
}

impl FromStr for Cursor {
    type Err = InvalidCursor;

    fn from_str(text: &str) -> Result<Self, InvalidCursor> {
        let read = || {
            let mut parts = text.splitn(4, '.');
            let (program, node) = (parts.next()?.to_owned(), parts.next()?.parse().ok()?);
            let route = parts.next()?;
            let at = route.find(['t', 'u', 'T', 'U'])?;
            let (hops, rest) = route.split_at(at);
            let route = Route {
                number: decoded(&rest[1..])?,
                is_trusted: rest.starts_with(['t', 'T']),
                has_variables: rest.starts_with(['T', 'U']),
                hops: hops.parse().ok()?,
                is_from_application: hops.len() > 1 && hops.starts_with('0'),
            };
            Some(Self { program, node, route, memory: decoded(parts.next()?)? })
        };
        read().ok_or(InvalidCursor)
    }
}

/// Reads what [`Cursor`]'s `Display` and the switch's script encode.
pub(super) fn decoded(text: &str) -> Option<String> {
    let mut bytes = Vec::with_capacity(text.len());
    let mut rest = text.as_bytes();
    while let Some((&first, after)) = rest.split_first() {
        if first == b'-' {
            let (digits, after) = after.split_at_checked(2)?;
            let digits = std::str::from_utf8(digits).ok()?;
            bytes.push(u8::from_str_radix(digits, 16).ok()?);
            rest = after;
        } else {
            bytes.push(first);
            rest = after;
        }
    }
    String::from_utf8(bytes).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_survives_the_switch() {
        for text in ["", "2", "try=2,digits=1*#", "O'Brien; ${x}\n", "grüß"] {
            let (is_trusted, has_variables) = (text.len() == 1, text.len() < 5);
            let route = Route {
                number: text.into(),
                is_trusted,
                has_variables,
                hops: 7,
                is_from_application: text.len() > 3,
            };
            let cursor = Cursor { program: "0a1b".into(), node: 17, route, memory: text.into() };
            let written = cursor.to_string();
            assert!(written.bytes().all(|byte| is_plain(byte) || b".-".contains(&byte)));
            assert_eq!(written.parse(), Ok(cursor), "{written}");
        }
    }

    #[test]
    fn a_leading_zero_marks_the_route_of_an_application() {
        for (text, hops, is_from_application) in [
            ("a.1.0u.", 0, false),
            ("a.1.00u.", 0, true),
            ("a.1.10u.", 10, false),
            ("a.1.010u.", 10, true),
        ] {
            let cursor: Cursor = text.parse().unwrap();
            assert_eq!(cursor.route, Route { hops, is_from_application, ..Route::default() });
            assert_eq!(cursor.to_string(), text);
        }
    }

    #[test]
    fn anything_else_is_refused() {
        for text in
            ["", "a", "a.1", "a.1.0u", "a.x.0u.", "a.-1.0u.", "a.1.u1.", "a.1.0x1.", "a.1.0u.-g0"]
        {
            assert_eq!(text.parse::<Cursor>(), Err(InvalidCursor), "{text}");
        }
    }
}
