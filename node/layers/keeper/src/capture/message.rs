//! Finds the parts of a SIP message, and keeps its spelling.

use std::borrow::Cow;

/// RFC 3261, section 7.3.3, for the headers that are looked up.
const COMPACT_FORMS: [(&str, &str); 6] = [
    ("call-id", "i"),
    ("content-length", "l"),
    ("content-type", "c"),
    ("from", "f"),
    ("to", "t"),
    ("via", "v"),
];

/// The same number of bytes, with `?` for what is not UTF-8 or could control a terminal.
pub(super) fn printable(bytes: &[u8]) -> Cow<'_, str> {
    let is_plain = |byte: &u8| matches!(byte, b' '..=b'~' | b'\r' | b'\n' | b'\t');
    if let (true, Ok(text)) = (bytes.iter().all(is_plain), str::from_utf8(bytes)) {
        return text.into();
    }
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        for letter in chunk.valid().chars() {
            match letter.is_control() && !"\r\n\t".contains(letter) {
                true => text += &"?".repeat(letter.len_utf8()),
                false => text.push(letter),
            }
        }
        text += &"?".repeat(chunk.invalid().len());
    }
    text.into()
}

/// A message, a sipfrag, or a MIME part from the end of its boundary on.
pub(super) struct Message<'a> {
    /// Everything before the body.
    pub(super) head: &'a str,
    pub(super) start: &'a str,
    /// The rest of the head: each name, and all from its colon to the next name.
    pub(super) headers: Vec<(&'a str, &'a str)>,
    pub(super) body: &'a str,
}

impl<'a> Message<'a> {
    pub(super) fn parse(text: &'a str) -> Self {
        let mut lines = text.split_inclusive('\n').peekable();
        let start = lines.next().unwrap_or_default();
        let (mut headers, mut end) = (Vec::with_capacity(24), start.len());
        while let Some(line) = lines.next() {
            let (begin, is_last) = (end, matches!(line, "\r\n" | "\n"));
            end += line.len();
            while let Some(folded) = lines.next_if(|it| !is_last && it.starts_with([' ', '\t'])) {
                end += folded.len();
            }
            headers.push(text[begin..end].split_at(line.find(':').unwrap_or_default()));
            if is_last {
                break;
            }
        }
        let (head, body) = text.split_at(end);
        Self { head, start, headers, body }
    }

    /// Takes the first message off a text. Some versions of Sofia-SIP capture TCP as they read it,
    /// so there may be several. The rest of an earlier one yields none: it cannot be masked.
    pub(super) fn take(text: &mut &'a str) -> Option<Self> {
        let mut message = Self::parse(Some(text.trim_start()).filter(|it| !it.is_empty())?);
        let length = message.header("content-length").parse().unwrap_or(usize::MAX);
        (message.body, *text) = message.body.split_at_checked(length).unwrap_or((message.body, ""));
        message.has_start_line().then_some(message)
    }

    pub(super) fn has_start_line(&self) -> bool {
        self.status().is_some() || self.start.trim_end().ends_with(" SIP/2.0")
    }

    /// The first value of a header, by its lowercase name. Empty if there is none.
    pub(super) fn header(&self, name: &str) -> &'a str {
        let compact = COMPACT_FORMS.iter().find(|(long, _)| *long == name).map_or(name, |it| it.1);
        let is_it = |it: &str| it.eq_ignore_ascii_case(name) || it.eq_ignore_ascii_case(compact);
        let found = self.headers.iter().find(|(name, _)| is_it(name.trim_ascii_end()));
        found.map_or("", |(_, value)| value.trim_start_matches(':').trim())
    }

    /// A response's code and reason phrase.
    pub(super) fn status(&self) -> Option<&'a str> {
        self.start.strip_prefix("SIP/2.0 ").map(str::trim)
    }

    /// For a response, that of its request.
    pub(super) fn method(&self) -> &'a str {
        let method = match self.status() {
            Some(_) => self.header("cseq").split_ascii_whitespace().nth(1),
            None => self.start.split_ascii_whitespace().next(),
        };
        method.unwrap_or_default()
    }

    /// The user and host in `from` or `to`.
    pub(super) fn party(&self, header: &str) -> &'a str {
        let uri = self.header(header).rsplit('<').next().unwrap_or_default();
        let address = uri.split_once(':').map_or(uri, |(_, address)| address);
        address.split([';', '>', '?']).next().unwrap_or_default()
    }

    /// The label of its arrow in a ladder.
    pub(super) fn summary(&self) -> String {
        let (method, has_sdp) = (self.method(), self.body.contains("\nm="));
        match (self.status(), has_sdp) {
            (Some(status), true) => format!("{status} ({method}, SDP)"),
            (Some(status), false) => format!("{status} ({method})"),
            (None, true) => format!("{method} (SDP)"),
            (None, false) => method.to_owned(),
        }
    }
}
