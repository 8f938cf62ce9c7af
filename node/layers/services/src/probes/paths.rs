//! The paths of probes: one to a number, or some between switches.

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_pbx::catalog::choices::drained_switches;
use fipple_pbx::tie_lines::are_tied;

use super::Probes;
use super::definition::{EVERY_SWITCH, Stored};

/// How many others each switch calls for a probe from `*` to `*`. That is every pair of up to seven
/// switches. A hundred have 300 paths instead of 4,950.
const PARTNERS: usize = 3;

/// A way that calls take, with a history of its own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Path {
    pub of: Stored,
    /// Its two switches, in alphabetical order; none if it leads to a number.
    pub(crate) switches: Option<[String; 2]>,
    /// Whether its probe is disabled, or one of its switches is drained.
    pub(crate) is_paused: bool,
}

impl Path {
    /// Its name among the paths of its probe, such as `chicago~denver`.
    pub fn name(&self) -> String {
        self.switches.as_ref().map(|both| both.join("~")).unwrap_or_default()
    }

    /// Its name among all paths.
    pub(crate) fn key(&self) -> String {
        format!("{}/{}/{}", self.of.account, self.of.id, self.name())
    }
}

/// How many of a probe's ends are one switch. Of two probes for a pair, the narrower one counts.
pub(super) fn narrowness(stored: &Stored) -> usize {
    [&stored.probe.from, &stored.probe.to].into_iter().filter(|end| *end != EVERY_SWITCH).count()
}

fn has_pair(Stored { account, probe, .. }: &Stored, [one, other]: [&str; 2]) -> bool {
    let fits = |end: &str, switch: &str| end == EVERY_SWITCH || end == switch;
    let goes = |from, to| fits(&probe.from, from) && fits(&probe.to, to);
    account.is_empty() && (goes(one, other) || goes(other, one))
}

/// `switches` are sorted.
fn paths_of(probes: &[Stored], switches: &[&str], drained: &BTreeSet<String>) -> Vec<Path> {
    let mut paths = Vec::new();
    for (place, one) in switches.iter().enumerate() {
        for pair in switches[place + 1..].iter().map(|other| [*one, *other]) {
            let own = probes.iter().filter(|stored| has_pair(stored, pair));
            paths.extend(own.max_by_key(|stored| narrowness(stored)).map(|stored| Path {
                of: stored.clone(),
                switches: Some(pair.map(str::to_owned)),
                is_paused: !stored.probe.enabled || pair.iter().any(|it| drained.contains(*it)),
            }));
        }
    }
    paths.extend(probes.iter().filter(|stored| !stored.account.is_empty()).map(|stored| Path {
        of: stored.clone(),
        switches: None,
        is_paused: !stored.probe.enabled || drained.contains(&stored.probe.from),
    }));
    paths
}

/// Pairs each of these sorted switches with the next ones that it may call, in a ring.
fn neighbors<'a>(
    switches: &[&'a str],
    may_call: impl Fn(&str, &str) -> bool,
) -> BTreeSet<[&'a str; 2]> {
    let mut pairs = BTreeSet::new();
    for (place, &one) in switches.iter().enumerate() {
        let others = switches[place + 1..].iter().chain(&switches[..place]);
        let next = others.filter(|other| may_call(one, other)).take(PARTNERS);
        pairs.extend(next.map(|&other| [one.min(other), one.max(other)]));
    }
    pairs
}

impl Probes {
    /// The paths of some probes. Give it all of the cluster's own, or none.
    ///
    /// # Errors
    /// If the documents cannot be read.
    pub async fn paths(&self, probes: &[Stored]) -> Result<Vec<Path>, Error> {
        if probes.is_empty() {
            return Ok(Vec::new());
        }
        let all = self.routes.catalog.now();
        let switches = all.iter().filter(|it| it.sip.trunks.is_some());
        let switches: Vec<_> = switches.map(|it| it.name.as_str()).collect();
        let mut paths = paths_of(probes, &switches, &drained_switches(&self.documents).await?);
        let branch = |name: &str| all.get(name).filter(|it| it.edge.is_some());
        let mut chosen = neighbors(&switches, |_, other| branch(other).is_none());
        // Other branches call each other over lines that have paths of their own.
        chosen.extend(neighbors(&switches, |one, other| {
            let pair = branch(one).zip(branch(other));
            pair.is_some_and(|(one, other)| one.zone == other.zone || !are_tied(&all, [one, other]))
        }));
        let is_chosen = |[one, other]: &[String; 2]| chosen.contains(&[one.as_str(), other]);
        paths.retain(|it| narrowness(&it.of) > 0 || it.switches.as_ref().is_none_or(is_chosen));
        Ok(paths)
    }
}

#[cfg(test)]
mod tests {
    use super::super::Probe;
    use super::*;

    fn paths(probes: &[(&str, &str, &str)], drained: &[&str]) -> Vec<String> {
        let probes = probes.iter().map(|&(account, from, to)| Stored {
            account: account.into(),
            id: format!("{from}>{to}"),
            probe: Probe { from: from.into(), to: to.into(), ..Probe::default() },
        });
        let drained = drained.iter().map(|switch| (*switch).to_owned()).collect();
        let all = paths_of(&probes.collect::<Vec<_>>(), &["a", "b", "c"], &drained);
        all.iter().filter(|path| !path.is_paused).map(Path::key).collect()
    }

    #[test]
    fn each_pair_has_one_path_of_its_narrowest_probe() {
        let all = [("", "c", "a"), ("", "*", "*"), ("", "c", "*")];
        assert_eq!(paths(&all, &[]), ["/*>*/a~b", "/c>a/a~c", "/c>*/b~c"]);
        assert_eq!(paths(&all, &["c"]), ["/*>*/a~b"]);
    }

    #[test]
    fn a_switch_has_six_paths_however_many_there_are() {
        for (count, each) in [(2, 1), (7, 6), (100, 6)] {
            let names: Vec<_> = (0..count).map(|number| format!("{number:02}")).collect();
            let names: Vec<_> = names.iter().map(String::as_str).collect();
            let pairs = neighbors(&names, |_, _| true);
            for name in &names {
                assert_eq!(pairs.iter().filter(|pair| pair.contains(name)).count(), each);
            }
        }
    }

    #[test]
    fn an_account_gets_no_path_between_switches() {
        assert_eq!(paths(&[("acme", "a", "b")], &[]), ["acme/a>b/"]);
    }
}
