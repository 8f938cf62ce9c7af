//! Brings calls back after FreeSWITCH has died.
//!
//! `reading` keeps a `copy` of each `leg` in memory, because legs contain SRTP keys. When a new
//! FreeSWITCH is ready, `restoring` gives it a `row` for each. `farewell` ends the legs that cannot
//! be saved, and `stand_in` keeps the audio of phones that SIP no longer reaches, which get a
//! `late_bye`. Nodes attach only after the restore, or they would take the calls for lost.

pub(super) mod copy;
pub(super) mod farewell;
mod late_bye;
pub(super) mod leg;
mod reading;
mod restoring;
mod routes;
mod row;
mod stand_in;
#[cfg(test)]
mod tests;
mod variables;

use std::convert::Infallible;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use copy::Copy;
use fipple_cluster::net::Locked;
use fipple_control::switch::variables::{RESTORED, TERM};
use fipple_protocol::inert;
use fipple_services::managed::folder::Process;
use fipple_services::managed::pair::Datagram;
use fipple_services::managed::report::Profile;
use reading::News;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};

use super::Keeper;
use super::freeswitch::Control;
use super::plan::Plan;

/// How often a starting switch is asked whether it is ready. Callers hear silence meanwhile.
const START_POLL: Duration = Duration::from_millis(50);

/// After this, a switch on its own is admitted without its SIP profiles, so that nodes can report
/// what is wrong.
const PROFILES_TIMEOUT: Duration = Duration::from_secs(10);

/// How often a standby's switch is checked, and given the files that have arrived.
const STANDBY_ROUND: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum State {
    /// An earlier keeper has left it running, and it has not answered yet.
    #[default]
    Unknown,
    Down,
    /// It is ready, and waits for its pair's address.
    Standby,
    /// It has the calls, in this term; 0 outside a pair. Only the end of its process ends this.
    Serving(u64),
}

#[derive(Default)]
pub(super) struct Recovery {
    pub(super) copy: Mutex<Copy>,
    pub(super) state: watch::Sender<State>,
    /// The term in which a pair's switch is to serve.
    pub(super) term: watch::Sender<Option<u64>>,
    /// The process has ended.
    pub(super) died: Notify,
    /// Whether it is about to be killed for a hang.
    pub(super) is_hung: AtomicBool,
    /// Set when it has loaded the partner's registrations, which would replace newer ones.
    pub(super) awaits_phones: AtomicBool,
    /// What the VRRP process is to send then.
    pub(super) farewells: Mutex<Vec<Datagram>>,
    /// Whether the partner has sent files that the switch has not read.
    pub(super) has_new_files: AtomicBool,
    control: Mutex<Option<Arc<Control>>>,
}

impl Recovery {
    /// The connection to a switch that serves.
    pub(super) fn control(&self) -> Option<Arc<Control>> {
        self.control.locked().clone()
    }
}

pub(super) async fn run(keeper: &Keeper<'_>) -> Infallible {
    let recovery = &keeper.recovery;
    let pid = || keeper.folder.pid(Process::Switch).ok().flatten();
    let (mut known, mut pause) = (pid(), START_POLL);
    loop {
        let (running, state) = (pid(), *recovery.state.borrow());
        if running != std::mem::replace(&mut known, running) || running.is_none() {
            recovery.state.send_replace(State::Down);
            pause = START_POLL;
            if state != State::Down {
                recovery.died.notify_one();
            }
        } else if state == State::Standby {
            recovery.state.send_replace(State::Down);
        }
        let news = News::default();
        if running.is_some()
            && let Some(control) = Control::listen(&keeper.host, &keeper.machine, news.sink()).await
        {
            let control = Arc::new(control);
            tokio::select! {
                biased;
                () = control.lost() => {}
                _ = Box::pin(attend(keeper, &control, &news)) => {}
            }
            *recovery.control.locked() = None;
            pause = START_POLL;
        }
        sleep(pause).await;
        // A port that another process has taken would be tried without end.
        pause = (pause + START_POLL / 50).min(STANDBY_ROUND);
    }
}

/// Admits the nodes to a router's switch, which has no calls to restore.
#[cfg(not(feature = "server"))]
async fn attend(keeper: &Keeper<'_>, control: &Arc<Control>, _: &News) -> Option<()> {
    wait_until_ready(keeper, control).await?;
    control.api(inert!("global_setvar {}=0", TERM)).await?;
    keeper.recovery.state.send_replace(State::Serving(0));
    control.api(inert!("global_setvar {}=true", RESTORED)).await?;
    std::future::pending().await
}

/// Returns when the switch does not answer.
#[cfg(feature = "server")]
async fn attend(keeper: &Keeper<'_>, control: &Arc<Control>, news: &News) -> Option<()> {
    let recovery = &keeper.recovery;
    let mut stand_in = None;
    if let Ok(term) = control.variable(TERM).await?.parse() {
        recovery.state.send_replace(State::Serving(term));
    } else {
        recovery.state.send_replace(State::Down);
        let plan = wait_until_ready(keeper, control).await?;
        let term = if keeper.is_paired(&plan) { stand_by(keeper, control).await? } else { 0 };
        control.api(inert!("global_setvar {}={}", TERM, term)).await?;
        recovery.state.send_replace(State::Serving(term));
        let jobs = Control::open_for_changes(&keeper.host, &keeper.machine).await?;
        stand_in = restoring::restore(keeper, &jobs, &plan, term).await?.zip(Some(jobs));
    }
    control.api(inert!("global_setvar {}=true", RESTORED)).await?;
    *recovery.control.locked() = Some(control.clone());
    let answering = async {
        if let Some((stand_in, jobs)) = stand_in {
            late_bye::serve(keeper, &jobs, stand_in).await;
        }
        std::future::pending().await
    };
    tokio::select! {
        biased;
        never = answering => never,
        ended = reading::follow(keeper, control, news) => ended,
    }
}

async fn wait_until_ready(keeper: &Keeper<'_>, control: &Control) -> Option<Plan> {
    while control.status().await.is_none() {
        sleep(START_POLL).await;
    }
    let began = Instant::now();
    loop {
        let plan: Plan = keeper.folder.read().ok()??;
        let mut wanted = vec![plan.listener(Profile::Phones), plan.listener(Profile::Trunks)];
        let ipv6 = [Profile::PhonesIpv6, Profile::TrunksIpv6].map(|profile| plan.listener(profile));
        wanted.extend(ipv6.into_iter().filter(Option::is_some));
        let up = control.running(&wanted.iter().copied().flatten().collect::<Vec<_>>()).await?;
        let is_late = began.elapsed() > PROFILES_TIMEOUT;
        if up.len() == wanted.len() || is_late && !keeper.is_paired(&plan) {
            return Some(plan);
        }
        sleep(if is_late { STANDBY_ROUND } else { START_POLL }).await;
    }
}

/// Keeps the switch ready until it is to serve, and returns the term.
async fn stand_by(keeper: &Keeper<'_>, control: &Control) -> Option<u64> {
    let (recovery, mut terms) = (&keeper.recovery, keeper.recovery.term.subscribe());
    recovery.state.send_replace(State::Standby);
    loop {
        if let Ok(term) = timeout(STANDBY_ROUND, terms.wait_for(Option::is_some)).await {
            return *term.ok()?;
        }
        control.status().await?;
        restoring::load_files(keeper).await;
    }
}
