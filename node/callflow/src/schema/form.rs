//! The forms that a text can have.

use std::net::IpAddr;

use fipple_message::{Message, message};

/// The form of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// Anything.
    Free,
    /// A DNS name.
    Realm,
    /// A username.
    Username,
    /// The username of a phone.
    SipUsername,
    /// An email address.
    Email,
    /// An HTTP or HTTPS URL.
    Url,
    /// A ws or wss URL, or nothing.
    WebSocket,
    /// An IP network, such as 192.0.2.0/24, or a single address.
    Network,
    /// The name of a time zone.
    Timezone,
    /// The code of a country.
    Country,
    /// A country or state whose holidays fipple knows.
    Region,
    /// A day.
    Date,
    /// A time of day.
    Time,
    /// A MAC address, or nothing.
    Mac,
    /// What fits [`Self::Url`] or [`Self::WebSocket`].
    UrlOrWebSocket,
}

impl Form {
    /// Whether a text has this form.
    pub fn fits(self, text: &str) -> bool {
        let all = |also: &[u8]| {
            text.bytes().all(|byte| byte.is_ascii_alphanumeric() || also.contains(&byte))
        };
        match self {
            Self::Free
            | Self::Timezone
            | Self::Country
            | Self::Region
            | Self::Date
            | Self::Time
            | Self::Mac => true,
            Self::Realm => all(b".-_") && text.split('.').all(|label| !label.is_empty()),
            Self::Username | Self::SipUsername => all(b"+@.-_"),
            Self::Network => {
                let (address, length) = text.split_once('/').unwrap_or((text, "0"));
                let longest = address.parse().map(|ip: IpAddr| if ip.is_ipv4() { 32 } else { 128 });
                longest.is_ok_and(|longest| length.parse::<u8>().is_ok_and(|bits| bits <= longest))
            }
            Self::Email => text.split_once('@').is_some_and(|(name, host)| {
                !name.is_empty()
                    && !host.is_empty()
                    && !text.contains(|c: char| c.is_whitespace() || c.is_control())
            }),
            Self::WebSocket => text.is_empty() || crate::is_stream_url(text),
            Self::UrlOrWebSocket => {
                Self::WebSocket.fits(text)
                    || Self::Url.fits(text) && super::advice::service_url(text).is_none()
            }
            Self::Url => {
                let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"));
                rest.is_some_and(|rest| {
                    !rest.is_empty()
                        && !rest.contains(|c: char| c.is_whitespace() || c.is_control())
                })
            }
        }
    }

    /// What a text of this form must be, for people.
    pub const fn rule(self) -> &'static str {
        match self {
            Self::Free => "any text",
            Self::Realm => "a domain name",
            Self::Username => "made of letters, digits and + @ . - _",
            Self::Email => "an email address. A mailbox takes several in notify_email_addresses",
            Self::Timezone => "a time zone such as Europe/Vienna",
            Self::Country => "the code of a country, such as DE",
            Self::Region => "a region from GET /v2/accounts/ID/holidays, such as DE-BY",
            Self::Date => "a day such as 2026-12-24",
            Self::Time => "a time such as 13:00",
            Self::SipUsername => "made of letters, digits and + . - _, without @ or a final dot",
            Self::Mac => "a MAC address such as 80:5e:c0:12:34:56",
            Self::Url => "a URL that starts with http:// or https://",
            Self::WebSocket => "a URL that starts with ws:// or wss://, without a password",
            Self::UrlOrWebSocket => {
                "a URL that starts with http(s):// or ws(s)://, without a password"
            }
            Self::Network => "an IP network such as 192.0.2.0/24",
        }
    }

    /// The error for a text of another form. The console has its own words for the usual ones.
    pub fn problem(self) -> Message {
        match self {
            Self::Email | Self::Timezone | Self::Mac => format!("must be {}", self.rule()).into(),
            _ => message!("must be {0}", Message::from(self.rule())),
        }
    }

    /// The form as a regular expression, for JSON Schema.
    pub const fn pattern(self) -> Option<&'static str> {
        match self {
            Self::Realm => Some(r"^[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*$"),
            Self::Username | Self::SipUsername => Some("^[A-Za-z0-9+@._-]*$"),
            Self::Email => Some(r"^[^@\s]+@\S+$"),
            Self::Url => Some(r"^https?://\S+$"),
            Self::WebSocket => Some(r"^(wss?://\S+)?$"),
            Self::UrlOrWebSocket => Some(r"^((https?|wss?)://\S+)?$"),
            _ => None,
        }
    }
}
