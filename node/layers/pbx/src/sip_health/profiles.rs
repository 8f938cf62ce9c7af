//! Notices SIP profiles that are not running, and starts them.

use std::time::Duration;

use fipple_control::switch::service::SwitchApi;
use fipple_control::switch::sofia::is_profile_missing;
use fipple_protocol::peer::Refusal;
use fipple_protocol::{Inert, inert};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::Report;
use super::setup::Setup;

/// The profiles that fipple uses. Any others are the operator's business.
const WATCHED: [&str; 4] = ["internal", "external", IPV6, "fipple_visitors"];

/// The stock configuration has this profile even where it cannot start for lack of IPv6. So it only
/// counts once it has been seen running.
const IPV6: &str = "internal-ipv6";

const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// While a profile is down, so that its return shows at once.
const DOWN_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How often the configuration is read while nothing changes. It includes every gateway.
const SETUP_INTERVAL: Duration = Duration::from_secs(300);

/// How long a profile is down before each of the first attempts to start it. A deliberate restart
/// is over sooner.
const START_DELAY: Duration = Duration::from_secs(20);

/// After this many attempts they are [`SLOW_START_DELAY`] apart, because each reloads the whole
/// configuration. They never stop: the uplink may return after hours.
const QUICK_STARTS: u32 = 15;
const SLOW_START_DELAY: Duration = Duration::from_secs(300);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Running,
    Down,
    SofiaMissing,
}

/// Interprets the reply to `sofia status profile NAME`.
fn state(reply: &str) -> State {
    if is_profile_missing(reply) {
        State::Down
    } else if reply.starts_with('-') && reply.contains("Command not found") {
        State::SofiaMissing
    } else {
        State::Running
    }
}

/// Keeps the report's profiles and settings current. Only returns with an error.
pub(super) async fn watch(api: &SwitchApi, report: &watch::Sender<Report>) -> Result<(), Refusal> {
    let (mut setup, mut read_at) = (Setup::read(api).await?, Instant::now());
    let mut has_ipv6 = false;
    loop {
        let (mut down, mut is_sofia_missing) = (Vec::new(), false);
        for name in WATCHED.map(str::to_owned) {
            if !setup.profiles.contains(&name) {
                continue;
            }
            let state = state(&api.run(inert!("sofia status profile {}", name)).await?);
            has_ipv6 |= name == IPV6 && state == State::Running;
            is_sofia_missing |= state == State::SofiaMissing;
            if state != State::Running && (name != IPV6 || has_ipv6) {
                down.push(name);
            }
        }
        // A profile may have stopped because it was removed from the configuration.
        let has_changed = down != report.borrow().profiles_down;
        if has_changed || read_at.elapsed() >= SETUP_INTERVAL {
            (setup, read_at) = (Setup::read(api).await?, Instant::now());
            down.retain(|name| setup.profiles.contains(name));
        }
        let interval = if down.is_empty() { POLL_INTERVAL } else { DOWN_POLL_INTERVAL };
        let Setup { is_managed, insecure_version, logins, .. } = setup.clone();
        report.send_modify(|report| {
            *report = Report {
                profiles_down: down,
                is_sofia_missing,
                is_managed,
                insecure_version,
                logins,
                ..std::mem::take(report)
            };
        });
        sleep(interval).await;
    }
}

/// The commands that start what is down. On a managed switch, the keeper does that.
fn start_commands(report: &Report) -> Vec<Inert> {
    if report.is_managed {
        Vec::new()
    } else if report.is_sofia_missing {
        vec!["load mod_sofia".into()]
    } else {
        report.profiles_down.iter().map(|name| inert!("sofia profile {} start", name)).collect()
    }
}

/// Waits until the next attempt to start SIP is due, and returns its commands. None once the
/// reports have ended.
async fn next_start(
    reports: &mut watch::Receiver<Report>,
    attempts: &mut u32,
) -> Option<Vec<Inert>> {
    let is_well = |report: &Report| start_commands(report).is_empty();
    loop {
        if is_well(&reports.borrow()) {
            *attempts = 0;
        }
        reports.wait_for(|report| !is_well(report)).await.ok()?;
        let delay = if *attempts < QUICK_STARTS { START_DELAY } else { SLOW_START_DELAY };
        let recovery = async { reports.wait_for(is_well).await.ok().map(drop) };
        let Ok(recovered) = timeout(delay, recovery).await else {
            *attempts = attempts.saturating_add(1);
            return Some(start_commands(&reports.borrow()));
        };
        recovered?;
    }
}

/// Starts the profiles that stay down, until it is canceled.
pub(super) async fn revive(switch: &str, api: &SwitchApi, mut reports: watch::Receiver<Report>) {
    let mut attempts = 0;
    while let Some(commands) = next_start(&mut reports, &mut attempts).await {
        // A switch that is booting or shutting down must be left alone.
        if !api.run("status").await.is_ok_and(|status| status.contains("is ready")) {
            continue;
        }
        for command in commands {
            let reply = api.run(&command).await.unwrap_or_else(|error| error.to_string());
            tracing::warn!(switch, %command, reply, attempts, "SIP is down: tried to start it");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn down() -> Report {
        Report { profiles_down: vec!["internal".to_owned()], ..Report::default() }
    }

    #[test]
    fn the_replies_of_a_switch_are_understood() {
        assert_eq!(state("Invalid Profile!\n"), State::Down);
        assert_eq!(state("-ERR sofia Command not found!\n"), State::SofiaMissing);
        assert_eq!(state("=====\nName             \tinternal\n"), State::Running);
    }

    #[test]
    fn only_a_self_managed_switch_is_started() {
        assert_eq!(start_commands(&down()), ["sofia profile internal start"]);
        let unloaded = Report { is_sofia_missing: true, ..down() };
        assert_eq!(start_commands(&unloaded), ["load mod_sofia"]);
        assert!(start_commands(&Report { is_managed: true, ..unloaded }).is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn attempts_slow_down_and_a_short_restart_causes_none() {
        let ((report, mut reports), mut attempts) = (watch::channel(down()), 0);
        let began = Instant::now();
        for _ in 0..QUICK_STARTS + 2 {
            next_start(&mut reports, &mut attempts).await.unwrap();
        }
        assert_eq!(began.elapsed(), START_DELAY * QUICK_STARTS + SLOW_START_DELAY * 2);

        let restart = async {
            for state in [Report::default(), down(), Report::default()] {
                report.send_replace(state);
                sleep(START_DELAY / 2).await;
            }
        };
        let next = timeout(SLOW_START_DELAY * 2, next_start(&mut reports, &mut attempts));
        assert!(tokio::join!(next, restart).0.is_err());
        assert_eq!(attempts, 0);
    }
}
