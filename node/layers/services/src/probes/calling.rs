//! One node has the switches make the calls of all probes.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_base::Error;
use fipple_control::switch::scripts::{Reply, Script};
use fipple_pbx::catalog::choices::{DRAINED_PREFIX, drained_switches};
use fipple_pbx::routing::outside::limit_argument;
use fipple_pbx::tie_lines::ECHO;
use fipple_protocol::{Inert, inert};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::time::{Instant, sleep, sleep_until};

use super::lines::Lines;
use super::metrics::Known;
use super::result::{DAY_MS, Measured, Verdict};
use super::{ID_PREFIX, Path, ProbeResult, Probes, Stored};

/// The wait before the first call to a managed switch, which may still be registering its lines.
const TIE_LINE_SETUP: Duration = Duration::from_secs(30);

/// The name of the work for which one node is chosen.
const CALLING: &str = "probes";

/// How often a switch is asked for the result, how long it may take to answer, and how long a call
/// may take through all gateways.
const ASK_INTERVAL: Duration = Duration::from_secs(2);
const PATIENCE: Duration = Duration::from_secs(5);
const CALL_MAX: Duration = Duration::from_secs(300);

/// The pause after the documents, the log or a switch have failed.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// How long a node waits before it begins. If it has just started, it has to hear who is attached.
const SETTLES: Duration = Duration::from_secs(5);

/// The longest wait for a due call. The clock may be set meanwhile.
const WAIT_MAX: Duration = Duration::from_secs(600);

/// The paths by their keys, each with when to look at it again.
type Schedule = BTreeMap<String, (Path, Instant)>;

/// The switch that calls next. They take turns, so that both directions of a pair are tried, but
/// one that has failed tries again.
fn next_switch<'a>(able: &'a [String], last: &ProbeResult) -> Option<&'a String> {
    let stays = last.verdict == Verdict::Failed;
    let is_next = |switch: &&String| **switch > last.from || stays && **switch == last.from;
    able.iter().find(is_next).or(able.first())
}

impl Probes {
    /// Makes the calls whenever this node is chosen for that, until it is canceled.
    pub(crate) async fn run(self) {
        loop {
            self.stewards.wait_until(|| self.stewards.is_chosen_for(CALLING)).await;
            tokio::select! {
                biased;
                () = self.stewards.wait_until(|| !self.stewards.is_chosen_for(CALLING)) => {}
                () = self.keep_calling() => {}
            }
            self.latest.lock().clear();
        }
    }

    async fn keep_calling(&self) {
        sleep(SETTLES).await;
        let (mut changed, mut count) = (self.documents.changed(), None);
        let (mut schedule, mut switches) = (Schedule::new(), self.routes.catalog.watch());
        let mut calls = FuturesUnordered::new();
        let mut lines = Lines::default();
        loop {
            changed.mark_unchanged();
            let (next, places) = self.documents.changed_since(count);
            let followed = self.follow(places, &mut schedule).await;
            count = followed.is_ok().then_some(next);
            let mut waiting: Vec<_> = schedule.values().collect();
            waiting.sort_by_key(|(_, due)| *due);
            let now = Instant::now();
            let (due, later) = waiting.split_at(waiting.partition_point(|(_, due)| *due <= now));
            let latest = now + if count.is_some() { WAIT_MAX } else { RETRY_PAUSE };
            let wake = later.first().map_or(latest, |(_, due)| latest.min(*due));
            let due = due.iter().map(|(path, _)| path);
            let all = waiting.iter().map(|(path, _)| path);
            for path in lines.seize(due, all, &self.routes.catalog.now()) {
                calls.push(self.attend(path.clone()));
            }
            tokio::select! {
                biased;
                Some((path, pause)) = calls.next() => {
                    lines.release(&path);
                    // A probe that was changed during its call stays due.
                    let same = schedule.get_mut(&path.key()).filter(|(known, _)| *known == path);
                    if let Some((_, due)) = same {
                        *due = Instant::now() + pause;
                    }
                    self.latest.lock().retain(|key, _| schedule.contains_key(key));
                }
                Ok(()) = changed.changed() => {}
                Ok(()) = switches.changed() => count = None,
                () = sleep_until(wake) => {}
            }
        }
    }

    /// Updates the paths after these documents have changed, or any.
    async fn follow(
        &self,
        places: Option<Vec<(String, String)>>,
        schedule: &mut Schedule,
    ) -> Result<(), Error> {
        let matters = |id: &String| id.starts_with(ID_PREFIX) || id.starts_with(DRAINED_PREFIX);
        if places.is_some_and(|places| !places.iter().any(|(_, id)| matters(id))) {
            return Ok(());
        }
        let paths = self.paths(&self.list(None).await?).await?;
        let mut before = std::mem::take(schedule);
        for path in paths.into_iter().filter(|path| !path.is_paused) {
            let same = before.remove(&path.key()).filter(|(known, _)| *known == path);
            let all = self.routes.catalog.now();
            let is_managed = |name: &String| all.get(name).is_some_and(|it| it.home().is_some());
            let is_tied = path.switches.iter().flatten().any(is_managed);
            let due = Instant::now() + if is_tied { TIE_LINE_SETUP } else { Duration::ZERO };
            schedule.insert(path.key(), same.unwrap_or((path, due)));
        }
        self.latest.lock().retain(|key, _| schedule.contains_key(key));
        Ok(())
    }

    /// Makes a path's call if it is due. Returns the path, and when to look at it again.
    async fn attend(&self, path: Path) -> (Path, Duration) {
        let pause = self.call_if_due(&path).await.unwrap_or_else(|error| {
            tracing::warn!(path = path.key(), %error, "a probe has to wait");
            RETRY_PAUSE
        });
        (path, pause.min(WAIT_MAX))
    }

    async fn call_if_due(&self, path: &Path) -> Result<Duration, Error> {
        let (probe, known) = (&path.of.probe, self.latest.lock().get(&path.key()).cloned());
        // Another node may have called meanwhile, and the log may not answer in full.
        let stored = self
            .history
            .last(path)
            .await?
            .into_iter()
            .chain(known.as_ref().map(|it| it.last.clone()));
        let mut last = stored.max_by_key(|result| result.at_ms).unwrap_or_default();
        if last.due_ms(probe) <= self.history.log.now_ms() {
            let Some(result) = self.call(path, &last).await? else { return Ok(RETRY_PAUSE) };
            self.history.store(path, &last, &result).await?;
            last = result;
        }
        let pause =
            Duration::from_millis(last.due_ms(probe).saturating_sub(self.history.log.now_ms()));
        // Earlier days do not change, so they are read once a day.
        let today_ms = last.at_ms / DAY_MS * DAY_MS;
        let mut days = match known.filter(|known| known.last.at_ms >= today_ms) {
            Some(known) => known.days,
            None => self.history.days(path, None).await?,
        };
        days.insert(today_ms, last.day);
        self.latest.lock().insert(path.key(), Known { path: path.clone(), last, days });
        Ok(pause)
    }

    /// The switches that can make a path's call, in alphabetical order.
    async fn able(&self, path: &Path) -> Result<Vec<String>, Error> {
        let Stored { account, probe, .. } = &path.of;
        let mut able: Vec<_> = match &path.switches {
            Some(both) => both.to_vec(),
            None => {
                let drained = drained_switches(&self.documents).await?;
                let all = self.stewards.switches().into_iter();
                all.filter(|switch| probe.from.is_empty() || *switch == probe.from)
                    .filter(|it| self.stewards.may_serve(it, account) && !drained.contains(it))
                    .collect()
            }
        };
        able.retain(|switch| self.stewards.is_reachable(switch));
        Ok(able)
    }

    /// The arguments of `fipple_probe.lua call` after the attempt, or why there is no call.
    async fn arguments(&self, path: &Path, from: &str) -> Result<Result<Inert, String>, Error> {
        let Stored { account, probe, .. } = &path.of;
        if let Some((field, why)) = probe.problem(account) {
            return Ok(Err(format!("`{field}` {why}")));
        }
        if let Some(both) = &path.switches {
            let far =
                both.iter().find(|it| *it != from).and_then(|it| self.routes.between(from, it));
            let leg = far.map(|route| route.dial_string(ECHO, "process_cdr=false", ""));
            return Ok(Ok(inert!("- - {}", Inert::hex(leg.unwrap_or_default()))));
        }
        let legs = match self.router.authorize(&probe.call(account)).await? {
            Ok(legs) => legs,
            Err(denial) => return Ok(Err(denial.to_string())),
        };
        let hex = Inert::join(legs.dial_strings.iter().map(Inert::hex), " ");
        Ok(Ok(inert!("{} {} {}", account, limit_argument(&legs), hex)))
    }

    /// None if the switch stops answering: the node's way to it is not the path.
    async fn call(&self, path: &Path, last: &ProbeResult) -> Result<Option<ProbeResult>, Error> {
        let probe = &path.of.probe;
        let result = |from: &str, age_ms: u64, measured: Measured| {
            let at_ms = self.history.log.now_ms().saturating_sub(age_ms);
            Ok(Some(last.then(probe, from, at_ms, measured)))
        };
        let able = self.able(path).await?;
        let Some(from) = next_switch(&able, last) else {
            return result(
                "",
                0,
                Measured::prevented("no node is attached to a switch that can call"),
            );
        };
        let command = match self.arguments(path, from).await? {
            Ok(arguments) => {
                let attempt = last.next_attempt(&path.key(), probe);
                Script::PROBE.verb("call").arg(attempt).arg(arguments).line()
            }
            Err(obstacle) => return result(from, 0, Measured::prevented(obstacle)),
        };
        let ends = Instant::now() + CALL_MAX;
        while Instant::now() < ends {
            let Ok(answer) = self.stewards.run(from, command.clone(), PATIENCE).await else {
                break;
            };
            if Reply(&answer).text() != Some("running") {
                let old = || Measured::prevented(format!("run `fipple switch install` on {from}"));
                let (age_ms, measured) = read(&answer).unwrap_or_else(|| (0, old()));
                return result(from, age_ms, measured);
            }
            sleep(ASK_INTERVAL).await;
        }
        Ok(None)
    }
}

/// The age and the result in an answer of the script. The switch may belong to a stolen edge, so
/// both have a limit.
fn read(answer: &str) -> Option<(u64, Measured)> {
    let (age_ms, json) = Reply(answer).text().filter(|it| it.len() < 1_000)?.split_once(' ')?;
    let age_ms = age_ms.parse::<u64>().ok()?.min(WAIT_MAX.as_millis() as u64);
    Some((age_ms, serde_json::from_str(json).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn switches_take_turns_unless_one_has_failed() {
        let next = |able: &[&str], from: &str, verdict| {
            let able: Vec<_> = able.iter().map(|switch| (*switch).to_owned()).collect();
            let mut last = ProbeResult::default();
            (last.from, last.verdict) = (from.to_owned(), verdict);
            next_switch(&able, &last).cloned().unwrap_or_default()
        };
        assert_eq!(next(&["a", "b"], "a", Verdict::Good), "b");
        assert_eq!(next(&["a", "b"], "b", Verdict::NotTried), "a");
        assert_eq!(next(&["a", "b"], "a", Verdict::Failed), "a");
        assert_eq!(next(&["a"], "b", Verdict::Failed), "a");
    }
}
