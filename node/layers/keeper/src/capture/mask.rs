//! Overwrites the secrets in a SIP message with `X`.
//!
//! Any header or body can carry one, such as a trunk's token or a stream's ticket, so only those
//! that are known to be harmless stay. Lengths do not change: `Content-Length` remains true, and an
//! INVITE that is too large for the path still is.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use super::message::Message;

/// The headers that stay, with their compact forms.
static HEADERS: LazyLock<BTreeSet<&str>> = LazyLock::new(|| {
    let names = "accept accept-contact accept-encoding accept-language alert-info allow \
        allow-events answer-mode call-id call-info contact content-disposition content-encoding \
        content-id content-length content-type cseq date diversion event expires from \
        geolocation-routing history-info identity info-package max-forwards mime-version \
        min-expires min-se p-asserted-identity p-attestation-indicator p-called-party-id \
        p-charge-info p-charging-vector p-early-media p-preferred-identity path priority privacy \
        proxy-authenticate proxy-require rack reason record-route recv-info refer-sub refer-to \
        referred-by remote-party-id replaces require resource-priority retry-after route rseq \
        server service-route session-expires session-id subscription-state supported timestamp to \
        unsupported user-agent via warning www-authenticate x-auth-ip x-fipple-leg x-fipple-phone \
        x-fs-support a b c e f i k l m o r t u v x y";
    names.split(' ').collect()
});

/// How the headers end in which carriers explain a failure, or name the call or the DID.
const HEADER_ENDINGS: [&str; 6] = ["-error", "-reason", "cause", "-call-id", "-callsid", "-did"];

/// What stays of digest credentials.
const DIGEST_PARAMETERS: [&str; 8] =
    ["algorithm", "nc", "nonce", "opaque", "qop", "realm", "uri", "username"];

/// How the URI parameters end that have push tokens, DTMF or credentials.
const SECRET_PARAMETERS: [&str; 9] =
    ["pn-prid", "pn-tok", "postd", "token", "password", "secret", "key", "pin", "authorization"];

/// The SDP lines whose whole value is a key.
const SDP_KEYS: [&str; 3] = ["a=ice-pwd", "a=key-mgmt", "k="];

pub(super) fn masked(message: &Message<'_>) -> String {
    let mut out = Masked(String::with_capacity(message.head.len() + message.body.len()));
    out.head(message);
    // These carry DTMF and texts, whatever type they claim.
    match ["INFO", "MESSAGE"].iter().any(|it| it.eq_ignore_ascii_case(message.method())) {
        true => out.hide(message.body),
        false => out.body(message, true),
    }
    out.0
}

struct Masked(String);

impl Masked {
    fn keep(&mut self, text: &str) {
        self.0.push_str(text);
    }

    /// Line breaks and folding stay.
    fn hide(&mut self, text: &str) {
        for line in text.split_inclusive('\n') {
            let rest = self.keep_first(line, line.len() - line.trim_ascii_start().len());
            let secret = rest.trim_ascii_end().len();
            self.0.extend(std::iter::repeat_n('X', secret));
            self.keep(&rest[secret..]);
        }
    }

    /// Returns the rest.
    fn keep_first<'a>(&mut self, text: &'a str, bytes: usize) -> &'a str {
        self.keep(&text[..bytes]);
        &text[bytes..]
    }

    /// Keeps a text through the first `separator`, if it has one, and returns the rest.
    fn keep_through<'a>(&mut self, text: &'a str, separator: char) -> &'a str {
        self.keep_first(text, text.find(separator).map_or(0, |at| at + 1))
    }

    fn hide_until<'a>(&mut self, text: &'a str, ends: &[char]) -> &'a str {
        let (secret, rest) = text.split_at(text.find(ends).unwrap_or(text.len()));
        self.hide(secret);
        rest
    }

    fn head(&mut self, message: &Message<'_>) {
        match message.has_start_line() {
            true => self.uris(message.start),
            false => self.hide(message.start),
        }
        for (name, value) in &message.headers {
            self.keep(name);
            let value = self.keep_first(value, value.starts_with(':').into());
            match &*name.trim_ascii_end().to_ascii_lowercase() {
                name if HEADERS.contains(name) => self.uris(value),
                name if HEADER_ENDINGS.iter().any(|it| name.ends_with(it)) => self.uris(value),
                "authorization" | "proxy-authorization" => self.credentials(value),
                _ => self.hide(value),
            }
        }
    }

    /// Keeps all but the passwords and secret parameters of URIs.
    fn uris(&mut self, mut text: &str) {
        while let Some(at) = text.bytes().position(|byte| matches!(byte, b'=' | b':')) {
            let (before, is_parameter) = (&text.as_bytes()[..at], text[at..].starts_with('='));
            let follows = |end: &&str| {
                before[at.saturating_sub(end.len())..].eq_ignore_ascii_case(end.as_bytes())
            };
            text = self.keep_first(text, at + 1);
            if is_parameter && SECRET_PARAMETERS.iter().any(follows) {
                text = self.hide_until(text, &[';', '&', '>', '@', ' ']);
            } else if ["sip", "sips", "http", "https"].iter().any(follows)
                && let Some(end) = text.find(['@', '>', ' ', ';', '?'])
                && text[end..].starts_with('@')
                && text[..end].contains(':')
            {
                text = self.keep_through(text, ':');
                text = self.hide_until(text, &['@']);
            }
        }
        self.keep(text);
    }

    fn credentials(&mut self, value: &str) {
        let scheme = value.split_ascii_whitespace().next().unwrap_or_default();
        if !scheme.eq_ignore_ascii_case("digest") {
            return self.hide(value);
        }
        let indent = value.len() - value.trim_ascii_start().len();
        for parameter in self.keep_first(value, indent + scheme.len()).split_inclusive(',') {
            let (name, value) = parameter.split_once('=').unwrap_or_default();
            let value = value.trim_end_matches(',').trim().trim_matches('"');
            // After a missing comma, the next parameter would count as part of the value.
            if DIGEST_PARAMETERS.iter().any(|it| it.eq_ignore_ascii_case(name.trim()))
                && !value.contains(['"', ' ', '\t'])
            {
                self.uris(parameter);
                continue;
            }
            for piece in self.keep_through(parameter, '=').split_inclusive(['"', ',']) {
                let punctuation = self.hide_until(piece, &['"', ',']);
                self.keep(punctuation);
            }
        }
    }

    /// Only the outermost body can contain others.
    fn body(&mut self, message: &Message<'_>, is_outermost: bool) {
        let (body, mut parameters) = (message.body, message.header("content-type").split(';'));
        let kind = parameters.next().unwrap_or_default().trim().to_ascii_lowercase();
        let boundary = parameters.filter_map(|it| it.split_once('=')).find_map(|(name, value)| {
            let is_boundary = name.trim().eq_ignore_ascii_case("boundary");
            is_boundary.then(|| format!("--{}", value.trim().trim_matches('"')))
        });
        match (&*kind, boundary) {
            ("application/sdp", _) => body.split_inclusive('\n').for_each(|line| self.sdp(line)),
            ("application/dialog-info+xml" | "application/simple-message-summary", _) => {
                self.uris(body);
            }
            ("message/sipfrag", _) if is_outermost => self.part(body),
            (_, Some(boundary)) if is_outermost => {
                let mut parts = body.split(&boundary);
                self.hide(parts.next().unwrap_or_default());
                for part in parts {
                    self.keep(&boundary);
                    let part = self.keep_first(part, if part.starts_with("--") { 2 } else { 0 });
                    self.part(part);
                }
            }
            _ => self.hide(body),
        }
    }

    fn part(&mut self, text: &str) {
        let part = Message::parse(text);
        self.head(&part);
        self.body(&part, false);
    }

    fn sdp(&mut self, line: &str) {
        let is =
            |start: &str| line.get(..start.len()).is_some_and(|it| it.eq_ignore_ascii_case(start));
        if line.get(1..2) != Some("=") {
            self.hide(line);
        } else if SDP_KEYS.into_iter().any(is) {
            let key = self.keep_through(line, ':');
            self.hide(key);
        } else {
            // `a=crypto` can have several keys, and `a=acap` can wrap it.
            let mut rest = line;
            while let Some(at) = rest.to_ascii_lowercase().find("inline:") {
                rest = self.keep_first(rest, at + "inline:".len());
                rest = self.hide_until(rest, &['|', ';']);
            }
            self.keep(rest);
        }
    }
}
