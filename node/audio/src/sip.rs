//! The messages of SIP (RFC 3261), as FreeSWITCH writes them over UDP.

use std::fmt::Write;

/// The headers that have a short name too.
const SHORT_NAMES: [(&str, &str); 5] =
    [("Call-ID", "i"), ("Contact", "m"), ("From", "f"), ("To", "t"), ("Via", "v")];

/// A request or a response.
#[derive(Clone, Copy, Debug)]
pub struct Message<'a> {
    start: &'a str,
    headers: &'a str,
    /// What follows the headers.
    pub body: &'a str,
}

impl<'a> Message<'a> {
    /// None if it is not SIP.
    pub fn read(bytes: &'a [u8]) -> Option<Self> {
        let (head, body) = str::from_utf8(bytes).ok()?.split_once("\r\n\r\n")?;
        let (start, headers) = head.split_once("\r\n")?;
        let message = Self { start, headers, body };
        let is_sip = start.starts_with("SIP/2.0 ") || start.ends_with(" SIP/2.0");
        (is_sip && !message.call_id().is_empty()).then_some(message)
    }

    /// The status of a response; none for a request.
    pub fn status(&self) -> Option<u16> {
        self.start.strip_prefix("SIP/2.0 ")?.split(' ').next()?.parse().ok()
    }

    /// The method of a request, or of the request that a response answers.
    pub fn method(&self) -> &'a str {
        self.header("CSeq").rsplit(' ').next().unwrap_or_default()
    }

    /// Which call it belongs to.
    pub fn call_id(&self) -> &'a str {
        self.header("Call-ID")
    }

    /// Whether it is a request that begins a call.
    pub fn is_new_call(&self) -> bool {
        self.start.starts_with("INVITE ") && !self.header("To").contains(";tag=")
    }

    /// The user that a request is for.
    pub fn called_user(&self) -> &'a str {
        self.start.split([':', '@']).nth(1).unwrap_or_default()
    }

    /// The first header of this name; empty if there is none.
    pub fn header(&self, name: &str) -> &'a str {
        self.all(name).next().unwrap_or_default()
    }

    fn all(&self, name: &str) -> impl Iterator<Item = &'a str> {
        let short = SHORT_NAMES.iter().find(|(long, _)| *long == name).map(|(_, short)| *short);
        self.headers.split("\r\n").filter_map(move |line| {
            let (found, value) = line.split_once(':')?;
            (found.eq_ignore_ascii_case(name) || Some(found) == short).then(|| value.trim())
        })
    }

    /// The response to a request, with a status such as `200 OK`. `headers` are whole lines.
    pub fn response(&self, status: &str, tag: &str, headers: &str, body: &str) -> String {
        let mut text = format!("SIP/2.0 {status}\r\n");
        for name in ["Via", "From", "Call-ID", "CSeq"] {
            for value in self.all(name) {
                // Writing to a string cannot fail.
                let _ = write!(text, "{name}: {value}\r\n");
            }
        }
        let (to, length) = (self.tagged_to(tag), body.len());
        format!("{text}To: {to}\r\n{headers}Content-Length: {length}\r\n\r\n{body}")
    }

    /// The response that refuses a request; none if it must not be answered.
    pub fn refusal(&self, status: &str) -> Option<String> {
        let is_answered = self.status().is_none() && self.method() != "ACK";
        is_answered.then(|| self.response(status, "fipple", "", ""))
    }

    /// The header `To`, with this tag unless it has one.
    pub(crate) fn tagged_to(&self, tag: &str) -> String {
        match self.header("To") {
            to if to.contains(";tag=") => to.to_owned(),
            to => format!("{to};tag={tag}"),
        }
    }
}
