//! A block of headers, found line by line and otherwise left as it is.

use memchr::{memchr, memchr_iter, memchr2, memrchr_iter};

use super::{Error, Value, names};

/// The most headers in one block. The largest recorded event has 274; 8,192 keep the index of one
/// under 100 KB.
pub const ESL_HEADERS_MAX: usize = 8_192;

/// Where one `Name: value` line lies in its block, in bytes. Blocks are at most
/// [`ESL_BODY_MAX_BYTES`](crate::esl::decoder::ESL_BODY_MAX_BYTES) long, so 32 bits hold every
/// offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Line {
    start: u32,
    colon: u32,
    end: u32,
}

impl Line {
    pub(super) fn new(start: usize, colon: usize, end: usize) -> Self {
        Self { start: start as u32, colon: colon as u32, end: end as u32 }
    }
}

/// Where the headers of one block lie.
#[derive(Debug, Default)]
pub(super) struct Lines {
    lines: Vec<Line>,
    /// The [`mark`] of each line's name. A header is looked for here, in one byte a line and many
    /// bytes at once: an event has 150 lines, and some ten headers are asked for.
    marks: Vec<u8>,
}

impl Lines {
    pub(super) fn clear(&mut self) {
        self.lines.clear();
        self.marks.clear();
    }

    /// Adds a line of `bytes`, up to the limit.
    pub(super) fn push(&mut self, bytes: &[u8], line: Line) -> Result<(), Error> {
        if self.lines.len() == ESL_HEADERS_MAX {
            return Err(Error::TooManyHeaders { limit: ESL_HEADERS_MAX });
        }
        self.marks.push(mark("", &bytes[line.start as usize..line.colon as usize]));
        self.lines.push(line);
        Ok(())
    }
}

/// A hash of a name's length and last letter: equal for names that differ only in case, and rarely
/// for others.
fn mark(prefix: &str, name: &[u8]) -> u8 {
    let last = name.last().or(prefix.as_bytes().last()).copied().unwrap_or_default();
    ((prefix.len() + name.len()) as u8) ^ (last | 0x20).rotate_left(3)
}

/// Fills `lines` with the headers of the block that `bytes` begin with, and returns where the
/// block's blank line ends: at the end of `bytes` if there is none.
///
/// A line without a colon is skipped, as in FreeSWITCH's own client library. Only a newline in a
/// variable's name produces one, and the rest of the event is still useful.
pub(super) fn index_block(bytes: &[u8], lines: &mut Lines) -> Result<usize, Error> {
    lines.clear();
    let mut start = 0;
    while let Some(found) = memchr2(b':', b'\n', &bytes[start..]) {
        let colon = start + found;
        if bytes[colon] == b'\n' {
            if found == 0 {
                return Ok(colon + 1);
            }
            start = colon + 1;
            continue;
        }
        let end = memchr(b'\n', &bytes[colon..]).map_or(bytes.len(), |length| colon + length);
        lines.push(bytes, Line::new(start, colon, end))?;
        start = bytes.len().min(end + 1);
    }
    Ok(bytes.len())
}

/// The headers of a frame or of an event, in the order of the wire.
///
/// Names are compared without regard to case, as FreeSWITCH does. If a name appears more than once,
/// the last one wins, because FreeSWITCH appends its own headers. In an event that a client made
/// with `sendevent`, the client's headers come first and may name themselves
/// `Event-Name: CHANNEL_ANSWER`; the true `Event-Name: CUSTOM`, `Core-UUID` and `Event-Sequence`
/// follow (transcript h_encoding_misc/sendevent_values_plain), though not in every such event: see
/// [`Event::is_sent_by_client`](super::Event::is_sent_by_client). A channel's event puts the
/// switch's headers first, but names everything that a caller can influence `variable_...` or
/// `Caller-...`.
#[derive(Debug, Clone, Copy)]
pub struct Headers<'a> {
    bytes: &'a [u8],
    lines: &'a Lines,
    encoded: bool,
}

impl<'a> Headers<'a> {
    pub(super) fn new(bytes: &'a [u8], lines: &'a Lines, encoded: bool) -> Self {
        Self { bytes, lines, encoded }
    }

    /// How many header lines there are.
    pub fn len(self) -> usize {
        self.lines.lines.len()
    }

    /// Whether there are none.
    pub fn is_empty(self) -> bool {
        self.lines.lines.is_empty()
    }

    /// The last header of this name.
    pub fn get(self, name: &str) -> Option<Value<'a>> {
        self.last("", name)
    }

    /// A channel's variable by its bare name: the last header `variable_<name>`.
    pub fn variable(self, name: &str) -> Option<Value<'a>> {
        self.last(names::VARIABLE_PREFIX, name)
    }

    fn last(self, prefix: &str, name: &str) -> Option<Value<'a>> {
        let mut marked = memrchr_iter(mark(prefix, name.as_bytes()), &self.lines.marks);
        marked.find_map(|index| self.value_if_named(index, prefix, name))
    }

    /// Every header of this name, in the order of the wire.
    pub fn get_all(self, name: &str) -> impl Iterator<Item = Value<'a>> {
        let marked = memchr_iter(mark("", name.as_bytes()), &self.lines.marks);
        marked.filter_map(move |index| self.value_if_named(index, "", name))
    }

    /// The elements of an array, in any format: XML has a header for each, plain and JSON have one
    /// for all.
    pub fn elements(self, name: &str) -> impl Iterator<Item = Value<'a>> {
        self.get_all(name).flat_map(Value::elements)
    }

    /// Every header, in the order of the wire.
    pub fn iter(self) -> impl Iterator<Item = (&'a [u8], Value<'a>)> {
        self.lines.lines.iter().map(move |line| (self.name(line), self.value(line)))
    }

    fn name(self, line: &Line) -> &'a [u8] {
        &self.bytes[line.start as usize..line.colon as usize]
    }

    fn value(self, line: &Line) -> Value<'a> {
        let text = &self.bytes[line.colon as usize + 1..line.end as usize];
        Value::new(text.strip_prefix(b" ").unwrap_or(text), self.encoded)
    }

    fn value_if_named(self, index: usize, prefix: &str, name: &str) -> Option<Value<'a>> {
        let line = self.lines.lines.get(index)?;
        let (start, end) = self.name(line).split_at_checked(prefix.len())?;
        let same = end.eq_ignore_ascii_case(name.as_bytes())
            && start.eq_ignore_ascii_case(prefix.as_bytes());
        same.then(|| self.value(line))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(bytes: &[u8]) -> (Vec<(String, String)>, usize) {
        let mut lines = Lines::default();
        let end = index_block(bytes, &mut lines).unwrap();
        let headers = Headers::new(bytes, &lines, true);
        let owned = headers
            .iter()
            .map(|(name, value)| (String::from_utf8_lossy(name).into(), value.text().into()));
        (owned.collect(), end)
    }

    fn pairs(expected: &[(&str, &str)]) -> Vec<(String, String)> {
        expected.iter().map(|&(name, value)| (name.into(), value.into())).collect()
    }

    #[test]
    fn a_block_ends_at_its_blank_line() {
        assert_eq!(parse(b"a: 1\nb:2\n\nc: 3\n"), (pairs(&[("a", "1"), ("b", "2")]), 10));
        assert_eq!(parse(b"a: 1\nb: 2\n"), (pairs(&[("a", "1"), ("b", "2")]), 10));
        assert_eq!(parse(b"a: 1\nb: 2"), (pairs(&[("a", "1"), ("b", "2")]), 9));
        assert_eq!(parse(b"\na: 1"), (pairs(&[]), 1));
        assert_eq!(parse(b""), (pairs(&[]), 0));
    }

    #[test]
    fn values_are_split_first_and_decoded_afterwards() {
        let (headers, _) = parse(b"a: x%0AEvent-Name: FORGED\nb:  two: c \n: nameless\nd:\n\n");
        let expected =
            [("a", "x\nEvent-Name: FORGED"), ("b", " two: c "), ("", "nameless"), ("d", "")];
        assert_eq!(headers, pairs(&expected));
    }

    #[test]
    fn a_line_without_a_colon_is_passed_over() {
        assert_eq!(parse(b"a: 1\nnonsense\nb: 2\nmore").0, pairs(&[("a", "1"), ("b", "2")]));
    }

    #[test]
    fn the_last_of_one_name_counts() {
        let bytes = b"Event-Name: CHANNEL_ANSWER\nUnique-ID: x\nevent-name: CUSTOM\n\n";
        let mut lines = Lines::default();
        index_block(bytes, &mut lines).unwrap();
        let headers = Headers::new(bytes, &lines, true);
        assert!(headers.get("EVENT-NAME").unwrap().is("CUSTOM"));
        let all: Vec<_> = headers.get_all("Event-Name").map(Value::raw).collect();
        assert_eq!(all, [b"CHANNEL_ANSWER".as_slice(), b"CUSTOM"]);
        assert_eq!(headers.get("Event-Nam"), None);
        assert_eq!((headers.len(), headers.is_empty()), (3, false));
    }

    #[test]
    fn headers_are_counted() {
        let mut lines = Lines::default();
        let at_limit = b":\n".repeat(ESL_HEADERS_MAX);
        assert_eq!(index_block(&at_limit, &mut lines), Ok(at_limit.len()));
        let over = b":\n".repeat(ESL_HEADERS_MAX + 1);
        let error = Error::TooManyHeaders { limit: ESL_HEADERS_MAX };
        assert_eq!(index_block(&over, &mut lines), Err(error));
    }
}
