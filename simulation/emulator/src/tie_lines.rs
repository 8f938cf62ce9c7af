//! The gateways and registrations of tie lines, from the files that `fipple_ties.lua` writes.
//!
//! Whoever runs several switches carries each [`Register`] between them. TLS is only a port and a
//! profile here: there are no certificates and no TCP connections.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use roxmltree::{Document, Node};

use crate::switch::Switch;
use crate::time::Time;

const TLS_PROFILE: &str = "fipple_ties";

/// Each profile, and the file with its gateways.
const FILES: [(&str, &str); 2] =
    [("external", "fipple_gateways.ties.xml"), (TLS_PROFILE, "fipple_ties.gateways.xml")];

/// How much longer mod_sofia keeps a registration than it has granted.
const LATE_MARGIN: Duration = Duration::from_secs(60);

/// A gateway's REGISTER.
#[derive(Debug, Clone)]
pub struct Register {
    /// Where it is sent.
    pub proxy: SocketAddr,
    gateway: String,
    profile: &'static str,
    user: String,
    realm: String,
    password: String,
    expires: Duration,
    retry: Duration,
}

impl Register {
    fn read(gateway: Node<'_, '_>, profile: &'static str) -> Option<Self> {
        let param = |name| {
            gateway.children().find(|it| it.attribute("name") == Some(name))?.attribute("value")
        };
        let seconds = |name| param(name)?.parse().ok().map(Duration::from_secs);
        Some(Self {
            proxy: param("proxy")?.parse().ok()?,
            gateway: gateway.attribute("name")?.to_owned(),
            profile,
            user: param("username")?.to_owned(),
            realm: param("realm")?.to_owned(),
            password: param("password")?.to_owned(),
            expires: seconds("expire-seconds")?,
            retry: seconds("retry-seconds")?,
        })
    }
}

#[derive(Debug)]
struct Gateway {
    register: Register,
    due: Time,
    is_up: bool,
    failures: u32,
}

#[derive(Debug, Default)]
pub(crate) struct TieLines {
    gateways: BTreeMap<String, Gateway>,
    /// The source and the end of each peer's registration, by profile and user.
    peers: BTreeMap<(String, String), (SocketAddr, Time)>,
    has_tls: bool,
}

impl Switch {
    /// The requests that are due. Each stays due until [`Switch::finish_register`].
    pub fn due_registers(&mut self, now: Time) -> Vec<Register> {
        self.advance(now);
        let due = self.tie_lines.gateways.values().filter(|it| it.due <= now);
        due.map(|it| it.register.clone()).collect()
    }

    /// A peer registers. Returns whether the directory has its login.
    pub fn accept_register(&mut self, now: Time, register: &Register, source: SocketAddr) -> bool {
        let user = self.user_in_files(&register.user, &register.realm);
        let is_accepted = (register.profile != TLS_PROFILE || self.tie_lines.has_tls)
            && user.is_some_and(|user| user.param("password") == Some(&register.password));
        if is_accepted {
            let key = (register.profile.to_owned(), register.user.clone());
            self.tie_lines.peers.insert(key, (source, now + register.expires + LATE_MARGIN));
        }
        is_accepted
    }

    /// Takes the outcome of a request. As in mod_sofia, each failure lengthens the next wait.
    pub fn finish_register(&mut self, now: Time, register: &Register, is_accepted: bool) {
        let Some(gateway) = self.tie_lines.gateways.get_mut(&register.gateway) else { return };
        gateway.is_up = is_accepted;
        gateway.failures = if is_accepted { 0 } else { gateway.failures + 1 };
        gateway.due = now
            + if is_accepted { register.expires / 2 } else { register.retry * gateway.failures };
    }

    /// The custom headers of a leg's INVITE, as the variables that the called switch gets.
    pub fn custom_headers(&self, uuid: &str) -> Vec<(String, String)> {
        let all = self.channels.get(uuid).into_iter().flat_map(|it| it.variables.headers());
        all.filter_map(|(name, value)| Some((name.strip_prefix("variable_sip_h_X-")?, value)))
            .map(|(name, value)| (format!("sip_h_X-{name}"), value.to_owned()))
            .collect()
    }

    /// Starts both profiles from the files on disk.
    pub(crate) fn restart_tie_lines(&mut self) {
        self.tie_lines = TieLines::default();
        self.rescan("external");
        self.start_tls();
    }

    fn start_tls(&mut self) {
        self.tie_lines.has_tls = self.stored_file("fipple_ties.profile.xml").is_some();
        self.tie_lines.gateways.retain(|_, it| it.register.profile != TLS_PROFILE);
        self.rescan(TLS_PROFILE);
    }

    /// Adds a profile's new gateways.
    pub(crate) fn rescan(&mut self, profile: &str) {
        let Some((profile, file)) = FILES.into_iter().find(|it| it.0 == profile) else { return };
        let Some(Ok(xml)) = self.stored_file(file).map(Document::parse) else { return };
        let all = xml.root_element().children().filter_map(|it| Register::read(it, profile));
        for register in all.collect::<Vec<_>>() {
            let entry = self.tie_lines.gateways.entry(register.gateway.clone());
            entry.or_insert(Gateway { register, due: self.now, is_up: false, failures: 0 });
        }
        self.read_copies();
    }

    /// The reply to a `sofia` command; `None` unless it is about a tie line.
    pub(crate) fn api_tie_lines(&mut self, words: &[&str]) -> Option<String> {
        let lines = &mut self.tie_lines;
        match *words {
            ["xmlstatus", ref subject @ ..] => return lines.status(subject, self.now),
            ["profile", TLS_PROFILE, "start" | "restart"] => self.start_tls(),
            ["profile", TLS_PROFILE, "rescan"] if lines.has_tls => self.rescan(TLS_PROFILE),
            ["profile", _, "killgw", name] => drop(lines.gateways.remove(name)?),
            ["profile", _, "register", name] => lines.gateways.get_mut(name)?.due = self.now,
            _ => return None,
        }
        Some("+OK\n".into())
    }
}

impl TieLines {
    /// The elements of `sofia xmlstatus` that the scripts read.
    fn status(&self, subject: &[&str], now: Time) -> Option<String> {
        Some(match *subject {
            ["gateway", name] => {
                let is_up = self.gateways.get(name)?.is_up;
                let (state, status) = if is_up { ("REGED", "UP") } else { ("FAIL_WAIT", "DOWN") };
                format!("<gateway><state>{state}</state><status>{status}</status></gateway>\n")
            }
            ["profile", TLS_PROFILE] if self.has_tls => "<profile></profile>\n".into(),
            ["profile", profile, "user", user] => {
                let key = (profile.to_owned(), user.trim_end_matches('@').to_owned());
                let (source, ends) = self.peers.get(&key).filter(|(_, ends)| *ends > now)?;
                format!(
                    "<registration><status>Registered expsecs({})</status>\
                     <network-ip>{}</network-ip><network-port>{}</network-port></registration>\n",
                    ends.micros_since(now) / 1_000_000,
                    source.ip(),
                    source.port()
                )
            }
            _ => return None,
        })
    }
}
