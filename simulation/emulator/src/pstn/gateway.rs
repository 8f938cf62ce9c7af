//! One gateway: its registration and its pings.
//!
//! A server that answers does so at once. Unlike in mod_sofia, the first ping does not wait for the
//! interval, so that a new trunk is confirmed as soon as it has started.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use roxmltree::Node;

use super::{address_of, host_and_port};
use crate::time::Time;

/// mod_sofia's `retry-seconds`. Each failure in a row lengthens the wait by as much.
const RETRY: Duration = Duration::from_secs(30);

/// How long before its end a registration is renewed.
const RENEWAL_MARGIN: Duration = Duration::from_secs(15);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Registration {
    Off,
    Trying { since: Time },
    Accepted { until: Time },
    Failed { until: Time },
}

/// A change that `sofia::gateway_state` reports.
#[derive(Debug, Clone, Copy)]
pub(super) struct Change {
    pub(super) state: &'static str,
    /// The SIP response behind it, if the event names one.
    pub(super) response: Option<(&'static str, &'static str)>,
}

const TIMED_OUT: Option<(&str, &str)> = Some(("408", "Request Timeout"));

#[derive(Debug)]
pub(super) struct Gateway {
    /// Its parameters and variables, whose names never collide.
    settings: BTreeMap<String, String>,
    registration: Registration,
    failures: u32,
    /// Since when calls go there; `None` while it is down.
    up_since: Option<Time>,
    next_ping: Time,
    answered_pings: u64,
}

impl Gateway {
    /// Starts the gateway that an element of a file describes. Returns it with its name.
    pub(super) fn read(gateway: Node<'_, '_>, now: Time) -> Option<(String, Self)> {
        let settings = gateway.descendants().filter_map(|setting| {
            Some((setting.attribute("name")?.to_owned(), setting.attribute("value")?.to_owned()))
        });
        Some((gateway.attribute("name")?.to_owned(), Self::new(settings.collect(), now)))
    }

    pub(super) fn new(settings: BTreeMap<String, String>, now: Time) -> Self {
        let registers = settings.get("register").is_some_and(|value| value == "true");
        let trying = Registration::Trying { since: now };
        Self {
            settings,
            registration: if registers { trying } else { Registration::Off },
            failures: 0,
            up_since: (!registers).then_some(now),
            next_ping: now,
            answered_pings: 0,
        }
    }

    pub(super) fn get(&self, name: &str) -> &str {
        self.settings.get(name).map_or("", String::as_str)
    }

    fn number(&self, name: &str, default: u64) -> u64 {
        self.get(name).parse().unwrap_or(default)
    }

    /// Where its requests go.
    pub(super) fn server(&self) -> SocketAddr {
        let next_hop =
            self.settings.get("outbound-proxy").map_or(self.get("proxy"), String::as_str);
        SocketAddr::new(address_of(next_hop), host_and_port(next_hop).1)
    }

    pub(super) fn is_up(&self) -> bool {
        self.up_since.is_some()
    }

    pub(super) fn is_registered(&self) -> bool {
        matches!(self.registration, Registration::Accepted { .. })
    }

    /// Has it register again, unless it never does.
    pub(super) fn register(&mut self, now: Time) {
        if self.registration != Registration::Off {
            self.registration = Registration::Trying { since: now };
        }
    }

    /// Does what is due. A request is repeated until `timeout`, unless the server `answers`.
    pub(super) fn check(&mut self, now: Time, answers: bool, timeout: Duration) -> Option<Change> {
        if let Registration::Accepted { until } | Registration::Failed { until } = self.registration
            && until <= now
        {
            self.register(now);
        }
        match self.registration {
            // fipple pings the server of a registered gateway through a twin.
            Registration::Off => self.ping(now, answers, timeout),
            Registration::Trying { .. } if answers => {
                let granted = Duration::from_secs(self.number("expire-seconds", 3_600));
                let until = now + granted.saturating_sub(RENEWAL_MARGIN).max(granted / 2);
                self.registration = Registration::Accepted { until };
                self.failures = 0;
                self.up_since.get_or_insert(now);
                Some(Change { state: "REGED", response: None })
            }
            Registration::Trying { since } if since + timeout <= now => {
                self.failures += 1;
                self.registration = Registration::Failed { until: now + RETRY * self.failures };
                self.up_since = None;
                Some(Change { state: "FAILED", response: TIMED_OUT })
            }
            _ => None,
        }
    }

    fn ping(&mut self, now: Time, answers: bool, timeout: Duration) -> Option<Change> {
        let interval = Duration::from_secs(self.number("ping", 0));
        let ends = if answers { self.next_ping } else { self.next_ping + timeout };
        if interval.is_zero() || now < ends {
            return None;
        }
        self.next_ping = now + interval;
        self.answered_pings = match answers {
            true => (self.answered_pings + 1).min(self.number("ping-max", 1)),
            false => self.answered_pings.saturating_sub(1),
        };
        let is_up = self.answered_pings >= self.number("ping-min", 1);
        if is_up == self.is_up() {
            return None;
        }
        self.up_since = is_up.then_some(now);
        Some(Change {
            state: "NOREG",
            response: if is_up { Some(("200", "OK")) } else { TIMED_OUT },
        })
    }

    /// The elements of `sofia xmlstatus gateway` that nodes and scripts read.
    pub(super) fn status(&self, name: &str, now: Time) -> String {
        let state = match self.registration {
            Registration::Off => "NOREG",
            Registration::Trying { .. } => "TRYING",
            Registration::Accepted { .. } => "REGED",
            Registration::Failed { .. } => "FAIL_WAIT",
        };
        let transport = self.settings.get("register-transport").map_or("udp", String::as_str);
        let contact =
            format!("&lt;sip:gw+{name}@127.0.0.1:5080;transport={transport};gw={name}&gt;");
        let elements = [
            ("name", name),
            ("profile", "external"),
            ("username", self.get("username")),
            ("password", if self.get("password").is_empty() { "no" } else { "yes" }),
            ("contact", &contact),
            ("proxy", &format!("sip:{}", self.get("proxy"))),
            ("pingfreq", &self.number("ping", 0).to_string()),
            ("pingcount", &self.answered_pings.to_string()),
            ("state", state),
            ("status", if self.is_up() { "UP" } else { "DOWN" }),
            ("uptime-usec", &self.up_since.map_or(0, |since| now.micros_since(since)).to_string()),
        ];
        let elements = elements.map(|(tag, value)| format!("<{tag}>{value}</{tag}>"));
        format!("<gateway>{}</gateway>\n", elements.concat())
    }
}
