//! Outside services that keep failing. Whoever uses one reports each outcome, and a notice names
//! those that have not recovered.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_cluster::net::Locked;
use tokio::time::Instant;

use crate::message::Message;

/// So many failures in a row, the first this long ago, are more than a restart.
const FAILURES_MIN: u32 = 3;
const LASTING: Duration = Duration::from_secs(120);

/// A service that nobody has used for this long may have been repaired or removed.
const FORGOTTEN: Duration = Duration::from_secs(3_600);

/// How many are remembered in all and for one account, which chooses its own URLs.
const OUTAGES_MAX: usize = 1_000;
const PER_ACCOUNT_MAX: usize = 20;

/// The longest name or problem, in characters. Servers choose their own words.
const TEXT_MAX: usize = 300;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// The S3 store for recordings.
    Store,
    /// A program that gets a stream.
    Program,
    Pivot,
    /// A speech service, or the local engine.
    Speech,
    /// The same service, when it transcribes.
    Transcription,
    /// The server of a URL in `play`.
    Audio,
    /// An SMSC that is bound, and refuses what it is sent.
    Smsc,
    /// An SMSC whose PDUs are refused. Each may have been a message, so one is enough.
    Pdu,
    /// `fipple records follow` or `fipple rabbitmq`.
    Sink,
    /// A feature that an application has asked for in vain. Once is enough.
    LeftOut,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Service {
    pub kind: Kind,
    /// Empty for the operator's.
    pub account: String,
    pub name: String,
}

impl Kind {
    /// Of a URL, the name leaves out the query, which may have a key or differ for each call.
    pub fn of(self, account: &str, name: &str) -> Service {
        let name = name.chars().take_while(|it| *it != '?').take(TEXT_MAX).collect();
        Service { kind: self, account: account.to_owned(), name }
    }
}

struct Outage {
    since: Instant,
    latest: Instant,
    failures: u32,
    problem: Message,
}

/// Clones share their outages.
#[derive(Clone, Default)]
pub struct Outages(Arc<Mutex<BTreeMap<Service, Outage>>>);

impl Outages {
    /// Notes how a use of a service has ended.
    pub fn note(&self, service: Service, problem: Option<&dyn ToString>) {
        self.note_coded(service, problem.map(|it| it.to_string().into()));
    }

    /// The same for a problem with arguments.
    pub fn note_coded(&self, service: Service, problem: Option<Message>) {
        let (mut all, now) = (self.0.locked(), Instant::now());
        let known = all.remove(&service);
        let Some(problem) = problem else { return };
        let own = all.keys().filter(|other| other.account == service.account).count();
        if all.len() < OUTAGES_MAX && own < PER_ACCOUNT_MAX {
            let (since, before) = known.map_or((now, 0), |known| (known.since, known.failures));
            let problem = problem.map(|text| text.chars().take(TEXT_MAX).collect());
            let failures = before.saturating_add(1);
            all.insert(service, Outage { since, latest: now, failures, problem });
        }
    }

    /// Forgets an account's services of one kind, because their settings have changed.
    pub fn forget(&self, kind: Kind, account: &str) {
        self.0.locked().retain(|service, _| service.kind != kind || service.account != account);
    }

    /// The services that keep failing, each with its latest problem.
    pub fn lasting(&self) -> Vec<(Service, Message)> {
        let mut all = self.0.locked();
        all.retain(|_, outage| outage.latest.elapsed() < FORGOTTEN);
        let lasting = all.iter().filter(|(service, outage)| {
            matches!(service.kind, Kind::Pdu | Kind::LeftOut)
                || outage.failures >= FAILURES_MIN && outage.since.elapsed() >= LASTING
        });
        lasting.map(|(service, outage)| (service.clone(), outage.problem.clone())).collect()
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_outage_lasts_until_the_service_works_or_is_no_longer_used() {
        let outages = Outages::default();
        let fail = |name: &str| outages.note(Kind::Pivot.of("acme", name), Some(&"refused"));
        ["a?1", "a?2", "a?3", "b", "b", "b", "once"].into_iter().for_each(fail);
        assert_eq!(outages.lasting(), []);
        advance(LASTING).await;
        assert_eq!(outages.lasting().len(), 2);
        outages.note(Kind::Pivot.of("acme", "b"), None);
        assert_eq!(outages.lasting(), [(Kind::Pivot.of("acme", "a"), "refused".into())]);
        advance(FORGOTTEN).await;
        assert_eq!(outages.lasting(), []);
    }
}
