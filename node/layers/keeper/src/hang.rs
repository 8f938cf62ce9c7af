//! Kills a FreeSWITCH that hangs, so that its calls can be restored.
//!
//! It hangs if both SIP and media have stopped. The Event Socket says nothing about that: under
//! load it is the first to slow down, while people still talk.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use fipple_cluster::net::activity::{cpu_ticks, udp_backlogs};
use fipple_services::managed::folder::Process;
use fipple_services::managed::problem::Problem;
use tokio::time::{Instant, sleep, sleep_until};

use super::addresses::Interfaces;
use super::plan::Plan;
use super::recovery::State;
use super::sip_ping::Pinger;
use super::{Keeper, ProblemSlot};

/// Pings are counted, not seconds, because the keeper may have stood still too.
const PING_INTERVAL: Duration = Duration::from_secs(1);

/// Unanswered pings after which a switch without media is killed.
const PATIENCE: u32 = 5;

/// The same if it has no calls, and nobody is waiting. After as many, SIP is reported as down.
const IDLE_PATIENCE: u32 = 30;

const HANDOVER_TIME: Duration = Duration::from_millis(500);

/// A switch's activity at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Sample {
    cpu_ticks: u64,
    /// The unread bytes of each RTP socket.
    backlogs: BTreeMap<u16, u64>,
}

/// The RTP sockets that are open, with their unread bytes. None if the system does not tell.
pub(super) fn rtp_sockets(ports: RangeInclusive<u16>) -> Option<BTreeMap<u16, u64>> {
    let is_rtp = |(port, _): &(u16, u64)| ports.contains(port) && port % 2 == 0;
    Some(udp_backlogs().ok()?.into_iter().filter(is_rtp).collect())
}

/// Whether the process has not run between the samples, or has left most of its RTP unread.
fn has_stopped(samples: &[Sample]) -> bool {
    let (Some(first), Some(last)) = (samples.first(), samples.last()) else { return false };
    let is_stuck = |port: &&u16| {
        let backlogs = samples.iter().map(|it| it.backlogs.get(port).copied().unwrap_or_default());
        backlogs.clone().is_sorted() && backlogs.min() > Some(0)
    };
    first.cpu_ticks == last.cpu_ticks
        || 2 * last.backlogs.keys().filter(is_stuck).count() > last.backlogs.len()
}

pub(super) async fn watch(keeper: &Keeper<'_>, problem: &ProblemSlot) -> Infallible {
    let (mut samples, mut missed, mut has_answered) = (Vec::new(), 0, false);
    let mut pinger = Pinger::default();
    loop {
        let (next, state) = (Instant::now() + PING_INTERVAL, *keeper.recovery.state.borrow());
        let is_watched = matches!(state, State::Serving(_) | State::Unknown);
        has_answered &= is_watched;
        let plan = keeper.folder.read::<Plan>().ok().flatten().filter(|_| is_watched);
        let is_local = |plan: &Plan| Interfaces::now().is_ok_and(|own| own.has(plan.core.address));
        match plan.filter(is_local) {
            Some(plan) if !pinger.ping(&keeper.host, &sip_ports(&plan), next).await => {
                // A firewall may drop the pings, and an idle switch hardly runs.
                missed += u32::from(has_answered || state == State::Unknown);
                samples.extend(sample(keeper, &plan));
                samples.drain(..samples.len().saturating_sub(PATIENCE as usize));
            }
            plan => {
                (missed, has_answered) = (0, plan.is_some());
                samples.clear();
            }
        }
        let is_idle = samples.last().is_some_and(|it| it.backlogs.is_empty());
        if missed >= PATIENCE && has_stopped(&samples) || missed >= IDLE_PATIENCE && is_idle {
            kill(keeper).await;
            (missed, has_answered) = (0, false);
            samples.clear();
        }
        problem.send_replace((missed >= IDLE_PATIENCE).then(|| Problem::unresponsive("SIP")));
        sleep_until(next).await;
    }
}

async fn kill(Keeper { folder, machine, recovery, .. }: &Keeper<'_>) {
    tracing::error!("FreeSWITCH has stopped handling SIP and media: killing it");
    let pid = || folder.pid(Process::Switch).ok().flatten();
    let hung = pid();
    if machine.pair.is_some() {
        // With a standby, the pair kills it once it has given up the address.
        recovery.is_hung.store(true, Relaxed);
        sleep(HANDOVER_TIME).await;
        recovery.is_hung.store(false, Relaxed);
    }
    if pid() == hung
        && let Err(error) = folder.kill(Process::Switch).await
    {
        tracing::error!(%error, "cannot kill FreeSWITCH");
    }
}

fn sip_ports(plan: &Plan) -> Vec<SocketAddr> {
    plan.listeners.iter().map(|it| SocketAddr::new(it.address, it.sip_port)).collect()
}

fn sample(keeper: &Keeper<'_>, plan: &Plan) -> Option<Sample> {
    let (pid, (first, last)) = (keeper.folder.pid(Process::Switch).ok()??, plan.core.rtp_ports);
    Some(Sample { cpu_ticks: cpu_ticks(pid).ok()?, backlogs: rtp_sockets(first..=last)? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn media_has_stopped_if_the_process_does_not_run_or_most_rtp_stays_unread() {
        let stopped = |ticks: [u64; 3], legs: &[[u64; 3]]| {
            let backlogs = |at: usize| (0..).zip(legs.iter().map(|leg| leg[at])).collect();
            has_stopped(
                &[0, 1, 2].map(|at| Sample { cpu_ticks: ticks[at], backlogs: backlogs(at) }),
            )
        };
        let (stuck, slow, drained) = ([900, 1_800, 1_800], [900, 1_800, 200], [0, 0, 0]);
        assert!(stopped([7, 7, 7], &[]) && stopped([7, 8, 9], &[stuck, stuck, drained]));
        for legs in [&[][..], &[slow, slow], &[stuck, drained], &[drained]] {
            assert!(!stopped([7, 8, 9], legs), "{legs:?}");
        }
    }
}
