//! Limits the test calls that run together, so that they fill neither an account's lines nor a
//! site's uplink.

use std::collections::BTreeMap;

use fipple_pbx::catalog::Switches;

use super::Path;

/// How many calls run at a time: enough for the pairs of 30 switches each minute.
const CALLS_MAX: usize = 64;

/// How many calls fit into a minute, one after the other. A switch with more paths to other sites
/// gets more calls at a time.
const PATHS_PER_CALL: usize = 5;

/// What a call occupies.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Line {
    /// An account has one call at a time.
    Account(String),
    /// A switch's link to other sites.
    Uplink(String),
}

fn lines_of(path: &Path, switches: &Switches) -> Vec<Line> {
    let Some([one, other]) = &path.switches else {
        return vec![Line::Account(path.of.account.clone())];
    };
    match switches.get(one).zip(switches.get(other)) {
        Some((one, other)) if one.shares_site(other) => Vec::new(),
        _ => vec![Line::Uplink(one.clone()), Line::Uplink(other.clone())],
    }
}

/// The calls in progress, by the keys of their paths.
#[derive(Default)]
pub(super) struct Lines(BTreeMap<String, Vec<Line>>);

impl Lines {
    /// Returns those of the `due` paths that can call now, and counts them as calling.
    pub(super) fn seize<'a>(
        &mut self,
        due: impl Iterator<Item = &'a Path>,
        all: impl Iterator<Item = &'a Path>,
        switches: &Switches,
    ) -> Vec<&'a Path> {
        let mut paths: BTreeMap<Line, usize> = BTreeMap::new();
        for line in all.flat_map(|path| lines_of(path, switches)) {
            *paths.entry(line).or_default() += 1;
        }
        let capacity = |line: &Line| match line {
            Line::Account(_) => 1,
            Line::Uplink(_) => paths.get(line).map_or(1, |paths| paths.div_ceil(PATHS_PER_CALL)),
        };
        let mut seized = Vec::new();
        for path in due {
            let key = path.key();
            let lines = lines_of(path, switches);
            let calls_on = |line: &Line| self.0.values().filter(|it| it.contains(line)).count();
            let is_free = self.0.len() < CALLS_MAX
                && !self.0.contains_key(&key)
                && lines.iter().all(|line| calls_on(line) < capacity(line));
            if is_free {
                self.0.insert(key, lines);
                seized.push(path);
            }
        }
        seized
    }

    pub(super) fn release(&mut self, path: &Path) {
        self.0.remove(&path.key());
    }
}

#[cfg(test)]
mod tests {
    use fipple_pbx::catalog::examples::listed;
    use fipple_pbx::catalog::{Listed, Origin};

    use super::super::{Probe, Stored};
    use super::*;

    fn path(account: &str, id: &str, switches: Option<[&str; 2]>) -> Path {
        let of = Stored { account: account.into(), id: id.into(), probe: Probe::default() };
        Path { of, switches: switches.map(|both| both.map(str::to_owned)), is_paused: false }
    }

    /// Each switch is in the zone of its first letter.
    fn seize(lines: &mut Lines, paths: &[Path]) -> Vec<String> {
        let names = paths.iter().flat_map(|path| path.switches.iter().flatten());
        let switch =
            |name: &String| Listed { zone: name[..1].into(), ..listed(name, Origin::Added) };
        let switches = Switches::of(names.map(switch).collect());
        lines.seize(paths.iter(), paths.iter(), &switches).into_iter().map(Path::name).collect()
    }

    #[test]
    fn a_switch_tests_one_other_site_at_a_time() {
        let pairs = [["a1", "a2"], ["a1", "b"], ["a1", "c"], ["a2", "b"], ["a2", "c"]];
        let paths = pairs.map(|pair| path("", "*", Some(pair)));
        let mut lines = Lines::default();
        assert_eq!(seize(&mut lines, &paths), ["a1~a2", "a1~b", "a2~c"]);
        assert!(seize(&mut lines, &paths).is_empty());
        paths.iter().for_each(|path| lines.release(path));
        assert_eq!(seize(&mut lines, &paths[2..]), ["a1~c", "a2~b"]);
    }

    #[test]
    fn a_hub_tests_all_its_branches_within_a_minute() {
        let branches = ('b'..='u').map(|name| path("", "*", Some(["a", &name.to_string()])));
        assert_eq!(seize(&mut Lines::default(), &branches.collect::<Vec<_>>()).len(), 4);
    }

    #[test]
    fn an_account_has_one_call_at_a_time() {
        let paths = [path("acme", "1", None), path("acme", "2", None), path("bakery", "1", None)];
        assert_eq!(seize(&mut Lines::default(), &paths).len(), 2);
    }
}
