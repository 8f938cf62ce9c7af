//! Servers that fail are paused, so that they take no place from others.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_store::journal::MAIL;
use tokio::time::Instant;

/// The first pause after a failure, and the longest. Each failure doubles it.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(300);

/// The longest pause that a server can ask for.
const ASKED_PAUSE_MAX: Duration = Duration::from_secs(3_600);

/// How many servers that have failed before are tried at a time. A thousand that hang are tried
/// every 20 minutes then, and delay nobody else.
const TRIALS_MAX: usize = 8;

/// How many emails are under way at a time. All accounts share the operator's server, and mail
/// servers refuse clients with many connections.
const EMAILS_MAX: usize = 8;

/// A server of one account. Thousands of accounts share the servers of some services, and one wrong
/// address there must not stop the others.
pub(super) type Server = (String, String);

/// The server for all emails.
pub(super) fn mail_server() -> Server {
    (String::new(), MAIL.to_owned())
}

#[derive(Debug)]
struct Failing {
    failures: u32,
    until: Instant,
    is_tried: bool,
    /// Whether the server has asked for this pause.
    is_asked: bool,
}

/// The servers that have failed last time.
#[derive(Debug, Default)]
pub(super) struct Servers {
    failing: BTreeMap<Server, Failing>,
    /// How many emails are under way.
    emails: usize,
}

/// Whether a request may go to a server.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Permission {
    Now,
    /// Not before this time.
    At(Instant),
    /// When a trial or an email has ended.
    AfterTrial,
}

impl Servers {
    /// Whether a request may go to a server.
    pub(super) fn ask(&self, server: &Server, now: Instant) -> Permission {
        match self.failing.get(server) {
            None if self.emails >= EMAILS_MAX && *server == mail_server() => Permission::AfterTrial,
            None => Permission::Now,
            Some(failing) if failing.until > now => Permission::At(failing.until),
            Some(failing) if failing.is_tried => Permission::AfterTrial,
            Some(_) => {
                let trials = self.failing.values().filter(|failing| failing.is_tried).count();
                if trials < TRIALS_MAX { Permission::Now } else { Permission::AfterTrial }
            }
        }
    }

    /// Notes that a request goes to a server.
    pub(super) fn begin(&mut self, server: &Server) {
        self.emails += usize::from(*server == mail_server());
        if let Some(failing) = self.failing.get_mut(server) {
            failing.is_tried = true;
        }
    }

    fn end(&mut self, server: &Server) {
        self.emails = self.emails.saturating_sub(usize::from(*server == mail_server()));
    }

    /// Ends a server's pause, unless it has asked for that since this request began.
    pub(super) fn succeeded(&mut self, server: &Server, now: Instant) {
        self.end(server);
        if !self.failing.get(server).is_some_and(|it| it.is_asked && it.until > now) {
            self.failing.remove(server);
        }
    }

    /// Pauses a server, for as long as it says, if it says so. Requests that were already on their
    /// way when it failed do not make the pause longer.
    pub(super) fn failed(&mut self, server: &Server, asked: Option<Duration>, now: Instant) {
        self.end(server);
        let failing = self.failing.entry(server.clone());
        let failing = failing.or_insert(Failing {
            failures: 0,
            until: now,
            is_tried: false,
            is_asked: false,
        });
        if failing.until > now && !failing.is_tried {
            return;
        }
        let usual = PAUSE_MIN.saturating_mul(1 << failing.failures.min(16)).min(PAUSE_MAX);
        failing.until = now + asked.map_or(usual, |asked| asked.clamp(PAUSE_MIN, ASKED_PAUSE_MAX));
        failing.failures += 1;
        failing.is_tried = false;
        failing.is_asked = asked.is_some();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(name: &str) -> Server {
        ("acme".into(), name.into())
    }

    #[test]
    fn a_server_that_fails_is_tried_with_one_request_after_growing_pauses() {
        let (mut servers, mut now, one) = (Servers::default(), Instant::now(), server("one"));
        // Four requests were on their way.
        (0..4).for_each(|_| servers.failed(&one, None, now));
        for seconds in [1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300] {
            let until = now + Duration::from_secs(seconds);
            assert_eq!(servers.ask(&one, now), Permission::At(until));
            assert_eq!(servers.ask(&server("other"), now), Permission::Now);
            now = until;
            assert_eq!(servers.ask(&one, now), Permission::Now);
            servers.begin(&one);
            assert_eq!(servers.ask(&one, now), Permission::AfterTrial);
            servers.failed(&one, None, now);
        }
        servers.succeeded(&one, now);
        assert_eq!(servers.ask(&one, now), Permission::Now);
        servers.failed(&one, Some(Duration::from_secs(7)), now);
        // Another request was already on its way.
        servers.succeeded(&one, now);
        assert_eq!(servers.ask(&one, now), Permission::At(now + Duration::from_secs(7)));
    }

    #[test]
    fn the_mail_server_gets_few_connections_from_all_accounts_together() {
        let (mut servers, now, mail) = (Servers::default(), Instant::now(), mail_server());
        (0..EMAILS_MAX).for_each(|_| servers.begin(&mail));
        assert_eq!(servers.ask(&mail, now), Permission::AfterTrial);
        assert_eq!(servers.ask(&server("web"), now), Permission::Now);
        servers.succeeded(&mail, now);
        assert_eq!(servers.ask(&mail, now), Permission::Now);
    }

    #[test]
    fn few_failing_servers_are_tried_at_a_time() {
        let (mut servers, now) = (Servers::default(), Instant::now());
        let all: Vec<_> = (0..100).map(|number| server(&number.to_string())).collect();
        all.iter().for_each(|server| servers.failed(server, None, now));
        let later = now + PAUSE_MAX;
        for server in &all {
            if servers.ask(server, later) == Permission::Now {
                servers.begin(server);
            }
        }
        let tried = all.iter().filter(|server| servers.failing[*server].is_tried).count();
        assert_eq!(tried, TRIALS_MAX);
        servers.failed(&all[0], None, later);
        assert_eq!(servers.ask(&all[50], later), Permission::Now);
    }
}
