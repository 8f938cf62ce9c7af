//! Tie lines: the paths on which switches send each other calls, also through NAT.
//!
//! The attached node publishes its switch's public key and, after `discovery`, its addresses. From
//! those of the others it derives the switch's `peers`. `fipple_ties.lua` does the rest, so the
//! lines stay up without a node. The private key is on the switch, because an edge and a full
//! member that take turns there have no secret in common.

mod certificate;
mod discovery;
mod peers;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

pub use certificate::PORT_OFFSET;
use fipple_base::Error;
use fipple_cluster::net::Random;
use fipple_control::switch::families::IPV6_ADDRESS_VARIABLE;
use fipple_control::switch::scripts::{Command, Feature, FileSet, Reply, Script, SwitchFiles};
use fipple_control::switch::service::SwitchApi;
use fipple_protocol::inert;
pub(crate) use peers::direct_address;
use peers::{Peer, Secret};
pub use peers::{are_tied, tie_address};
use serde::{Deserialize, Serialize};
use tokio::time::{sleep, timeout};

use crate::catalog::observed::{Observed, RELAYS_MAX};
use crate::catalog::{Catalog, Listed, Origin, Sip, Switches};

/// The extension that answers probes from other switches.
pub const ECHO: &str = "fipple~echo";

/// How often the lines are checked and, if they are down, retried.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The shortest time between two rounds, while many switches join.
const ROUND_PAUSE: Duration = Duration::from_millis(300);

/// What is wrong with calls to another switch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Fault {
    NoRoute,
    NoAudio,
    /// They work, but both switches are managed, and TLS does not get through.
    Unencrypted,
}

/// By the name of the other switch.
pub type Faults = BTreeMap<String, Fault>;

pub(crate) struct Ties {
    pub(crate) catalog: Catalog,
    pub(crate) random: Arc<dyn Random>,
}

impl Ties {
    /// Keeps an attached switch's lines up to date and reports on them, until it is canceled.
    pub(crate) async fn keep(&self, switch: &str, api: &SwitchApi, report: impl Fn(Faults)) {
        let (mut catalog, mut files, mut last_problem) = (self.catalog.watch(), None, None);
        loop {
            let all = catalog.borrow_and_update().clone();
            let Some(own) = all.get(switch).filter(|own| is_automatic(own, &all)) else {
                let _never_closed = catalog.changed().await;
                continue;
            };
            let done = self.round(own, &all, api, &mut files).await.map(&report);
            let problem = done.err().map(|error| error.to_string());
            if problem.is_some() && problem != last_problem {
                tracing::warn!(switch, problem, "cannot update the tie lines to other switches");
            }
            last_problem = problem;
            sleep(ROUND_PAUSE).await;
            let _is_due = timeout(CHECK_INTERVAL, catalog.changed()).await;
        }
    }

    /// `files` is none until the switch has been asked: another node may have set up its lines.
    async fn round(
        &self,
        own: &Listed,
        all: &Switches,
        api: &SwitchApi,
        files: &mut Option<SwitchFiles>,
    ) -> Result<Faults, Error> {
        let known = all.observed.get(&own.name).cloned().unwrap_or_default();
        let sip = match own.origin {
            Origin::Managed(_) => Sip::default(),
            _ => discovery::addresses(api).await?.unwrap_or(known.sip),
        };
        let (mut found, mut faults) = (Observed { sip, ..Observed::default() }, Faults::new());
        // The switch would log an error for each run of a script that it lacks.
        let features = api.features().await?;
        if own.sip.trunks.is_some() && features.has(Feature::TIES) {
            let secret = self.secret(api).await?;
            let ipv6 = api.run(inert!("global_getvar {}", IPV6_ADDRESS_VARIABLE)).await?;
            found.ipv6 = ipv6.trim().parse().ok();
            let peers = peers::of(own, all, &secret);
            let list: String = peers.iter().map(|peer| format!(" {peer}")).collect();
            let list = format!("{}{list}", own.name);
            let has_tls = own.home().is_some() && features.has(Feature::TIE_TLS);
            let tls = has_tls.then(|| secret.certificate()).transpose();
            let tls = tls.map_err(|it| Error::Usage(format!("cannot make a certificate: {it}")))?;
            let set = if has_tls { FileSet::TLS_TIES } else { FileSet::PLAIN_TIES };
            let files = match files {
                Some(files) => files,
                None => files.insert(set.read(api).await?),
            };
            if !files.has("peers", &list) {
                if let Some((key, certificate)) = &tls {
                    let own = Script::TIE_TLS.command().hex(format!("{key}{certificate}"));
                    let trusted = peers.iter().filter_map(Peer::trust);
                    run(api, trusted.fold(own, Command::arg)).await?;
                }
                files.put(api, "peers", &list).await?;
            }
            found.tie_certificate = tls.map(|(_, certificate)| certificate);
            let up;
            (up, faults) = check(api, &peers).await?;
            (found.tie_key, found.relays) = (Some(secret.public_key()), relays(known.relays, &up));
        }
        self.catalog.observe(&own.name, found).await?;
        Ok(faults)
    }

    async fn secret(&self, api: &SwitchApi) -> Result<Secret, Error> {
        let mut offered = [0; 32];
        self.random.fill(&mut offered).map_err(Error::io("generate a key"))?;
        let kept = run(api, Script::TIES.verb("secret").hex(offered)).await?;
        let damaged = || Error::Usage("delete the damaged file fipple_ties.secret there".into());
        Secret::parse(&kept).ok_or_else(damaged)
    }
}

/// A cluster with nothing but `[[switch]]` connects its switches by their `sip` settings, or not at
/// all. A switch that has had peers has to learn that the last one is gone.
fn is_automatic(own: &Listed, all: &Switches) -> bool {
    own.origin == Origin::Added
        || all.observed.contains_key(&own.name)
        || all.iter().count() > 1 && all.iter().any(|it| it.origin != Origin::Configured)
}

async fn run(api: &SwitchApi, command: Command) -> Result<String, Error> {
    let answer = api.send(command.line()).await?;
    let text = Reply(&answer).text().map(str::to_owned);
    text.ok_or_else(|| Error::Usage(format!("the switch answers {:?}", answer.trim())))
}

/// The possible relays whose lines are up, and the faults.
async fn check<'a>(api: &SwitchApi, peers: &[Peer<'a>]) -> Result<(Vec<&'a str>, Faults), Error> {
    let command = peers
        .iter()
        .filter(|it| it.is_tested)
        .fold(Script::TIES.verb("check"), |command, peer| command.arg(peer.name));
    let answer = run(api, command).await?;
    let states: BTreeMap<_, _> = answer.lines().filter_map(|line| line.split_once(' ')).collect();
    let (mut up, mut faults) = (Vec::new(), Faults::new());
    for peer in peers {
        let state = states.get(peer.name).copied().unwrap_or_default();
        up.extend((matches!(state, "up" | "plain") && peer.may_relay).then_some(peer.name));
        let fault = match state {
            "up" | "relayed" => continue,
            "plain" => Fault::Unencrypted,
            "silent" => Fault::NoAudio,
            _ => Fault::NoRoute,
        };
        faults.insert(peer.name.to_owned(), fault);
    }
    Ok((up, faults))
}

/// The relays to publish. All switches hear of a change, so there is none while the first one
/// works and there is no room for another.
fn relays(mut known: Vec<String>, up: &[&str]) -> Vec<String> {
    let new: Vec<_> = up.iter().filter(|name| !known.iter().any(|it| it == *name)).collect();
    known.extend(new.into_iter().map(|name| (*name).to_owned()));
    if known.first().is_some_and(|first| !up.contains(&first.as_str())) {
        known.sort_by_key(|name| !up.contains(&name.as_str()));
    }
    known.truncate(RELAYS_MAX);
    known
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relays_change_only_when_callers_gain_from_it() {
        let after = |known: &str, up: &[&str]| {
            relays(known.chars().map(String::from).collect(), up).concat()
        };
        assert_eq!(after("", &["a", "b"]), "ab");
        assert_eq!(after("ab", &[]), "ab");
        assert_eq!(after("abcd", &["a", "e"]), "abcd");
        assert_eq!(after("abcd", &["c", "e"]), "ceab");
    }
}
