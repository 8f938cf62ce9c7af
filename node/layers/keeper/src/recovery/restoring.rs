//! Gives a new FreeSWITCH the calls of the copy.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use fipple_cluster::net::{Disk, Locked};
use fipple_control::switch::scripts::{Command, Reply, Script};
use fipple_protocol::Inert;
use fipple_services::managed::report::Profile;
use tokio::time::{Instant, sleep};

use super::copy::{Copy, Legs};
use super::farewell;
use super::leg::Leg;
use super::reading::read_lines;
use super::routes::Routes;
use super::row::{Fate, Occasion, Route, row};
use super::stand_in::StandIn;
use crate::freeswitch::Control;
use crate::plan::Plan;
use crate::{Keeper, databases, pair};

/// After so many restores that the switch has not survived, only emergency calls come back. After
/// one more, all are hung up, and after another even that is given up.
const FAILURES_MAX: u32 = 2;

/// Calls in one `fsctl recover`. The first ones need not wait for the rows of all others.
const CALLS_PER_BATCH: usize = 20;

/// How long a call waits for its phone to connect again. Linphone needs about a second.
const RECONNECT_TIMEOUT: Duration = Duration::from_millis(1_500);
const RECONNECT_POLL: Duration = Duration::from_millis(100);

/// How long a leg lives that only says BYE. A node that found it would dial its callee again.
const HANGUP_TIME: Duration = Duration::from_millis(1_500);

/// Two legs that are bridged, or one.
pub(super) type Call<'a> = Vec<(&'a Leg, Fate<'a>)>;

/// The calls that come back, in the order in which they do: emergency calls, then the oldest.
pub(super) fn calls(legs: &Legs, failures: u32) -> Vec<Call<'_>> {
    let restorable = |uuid: &str| legs.get(uuid).map(|leg| &**leg).filter(|leg| leg.has_dialog());
    let order = |leg: &Leg| (!leg.is_call(), leg.is_outbound(), leg.uuid().to_owned());
    let mut calls: Vec<Call<'_>> = Vec::new();
    for leg in legs.keys().filter_map(|uuid| restorable(uuid)) {
        let other = leg.partner().and_then(restorable);
        let talks = |partner, is_first| Fate::Talks { partner, is_first };
        calls.push(match other.filter(|other| other.partner() == Some(leg.uuid())) {
            Some(other) if order(other) < order(leg) => continue,
            Some(other) => {
                vec![(leg, talks(other.uuid(), true)), (other, talks(leg.uuid(), false))]
            }
            None if leg.is_call() && leg.partner().is_none() => vec![(leg, Fate::Waits)],
            None => vec![(leg, Fate::Ends)],
        });
    }
    let is_emergency = |call: &Call<'_>| call.iter().any(|(leg, _)| leg.is_emergency());
    for call in &mut calls {
        let is_suspect = failures >= FAILURES_MAX + u32::from(is_emergency(call));
        if is_suspect || call.iter().any(|(leg, _)| leg.is_fax()) {
            call.iter_mut().for_each(|(_, fate)| *fate = Fate::Ends);
        }
    }
    calls.retain(|_| failures <= FAILURES_MAX + 1);
    calls.sort_by_key(|call| (!is_emergency(call), call[0].0.time("Created")));
    calls
}

/// Returns the stand-in, if a phone needs it; none if the switch does not answer.
pub(super) async fn restore(
    keeper: &Keeper<'_>,
    control: &Control,
    plan: &Plan,
    term: u64,
) -> Option<Option<StandIn>> {
    let mut copy = {
        let mut kept = keeper.recovery.copy.locked();
        kept.legs.retain(|uuid, _| !farewell::has_record(keeper.folder, uuid));
        let copy = kept.clone();
        kept.failures += u32::from(!kept.legs.is_empty());
        (kept.is_foreign, kept.moves_since) = (false, None);
        copy
    };
    if !copy.is_recent() {
        farewell::abandon(keeper, &std::mem::take(&mut copy.legs), &copy);
    }
    *keeper.recovery.farewells.locked() = farewell::for_ringing(&copy.legs, plan);
    let mut restoring = Restoring::new(keeper, control, plan, term);
    let (loaded, routes) =
        tokio::join!(restoring.load_state(&copy), Routes::find(&keeper.host, &copy));
    loaded?;
    let calls = calls(&copy.legs, copy.failures);
    if !calls.is_empty() {
        tracing::warn!(calls = calls.len(), failures = copy.failures, term, "restoring calls");
    }
    let restored: BTreeSet<_> = calls.iter().flatten().map(|(leg, _)| leg.uuid()).collect();
    let lost = copy.legs.iter().filter(|(uuid, _)| !restored.contains(uuid.as_str()));
    let lost: Vec<_> = lost.map(|(_, leg)| &**leg).collect();
    let hangs_up = calls.iter().flatten().any(|(leg, fate)| *fate == Fate::Ends && leg.is_call());
    let trunks = async {
        if keeper.is_paired(plan) {
            start_trunks(keeper, control).await;
        }
    };
    let (done, ()) = tokio::join!(restoring.recover_all(calls, routes, plan), trunks);
    let ended_ms = copy.read_at_ms(keeper.host.clock.unix_ms());
    lost.iter().for_each(|leg| farewell::write_record(keeper.folder, leg, ended_ms, term));
    if hangs_up {
        sleep(HANGUP_TIME).await;
    }
    done.map(|()| restoring.stand_in)
}

/// Has a standby's switch read the phones and trunks that have arrived.
pub(super) async fn load_files(keeper: &Keeper<'_>) {
    if keeper.recovery.has_new_files.swap(false, Relaxed)
        && let Some(control) = Control::open_for_changes(&keeper.host, &keeper.machine).await
        && let Err(error) = control.reload_xml(keeper.folder).await
    {
        tracing::warn!(%error, "the standby cannot load the phones and trunks");
    }
}

/// Without the address, the gateways have failed, and would wait before they try again.
async fn start_trunks(keeper: &Keeper<'_>, control: &Control) {
    load_files(keeper).await;
    for command in ["killgw _all_", "rescan"] {
        if let Err(error) = control.profile(Profile::Trunks, command).await {
            tracing::warn!(%error, "cannot restart the trunks");
        }
    }
}

pub(super) struct Restoring<'a> {
    keeper: &'a Keeper<'a>,
    control: &'a Control,
    occasion: Occasion,
    stand_in: Option<StandIn>,
}

impl<'k> Restoring<'k> {
    pub(super) fn new(
        keeper: &'k Keeper<'k>,
        control: &'k Control,
        plan: &Plan,
        term: u64,
    ) -> Self {
        let own = [plan.core.address].into_iter().chain(plan.public.map(Into::into));
        let own = own.chain(plan.listeners.iter().map(|listener| listener.address)).collect();
        let occasion = Occasion { own, now_ms: keeper.host.clock.unix_ms(), term };
        Self { keeper, control, occasion, stand_in: None }
    }

    /// Runs a script on some lines. They pass through the databases' folder, which is in memory.
    async fn run(&self, command: Command, lines: String, option: &str) -> Option<()> {
        const FILE: &str = "recovery.txt";
        let folder = databases::folder(self.keeper.folder, &self.keeper.machine);
        let answer = match folder.put(FILE, &lines) {
            Ok(()) => {
                let path = folder.path().join(FILE);
                let command =
                    command.clone().arg(Inert::trusted(path.to_string_lossy())).arg(option).line();
                self.control.run(&command).await.ok()
            }
            Err(error) => Some(error.to_string()),
        };
        let _gone = folder.create("").map(|disk| disk.remove(FILE));
        let answer = answer?;
        if !Reply(&answer).is_ok() {
            tracing::error!(answer = answer.trim(), "`{}` has failed", command.line());
        }
        Some(())
    }

    async fn load_state(&self, copy: &Copy) -> Option<()> {
        let tables = copy.tables.iter().filter(|_| copy.is_foreign);
        let keys = pair::books::with_marks(self.keeper, copy);
        let lines: String = keys.iter().chain(tables).map(|it| format!("{it}\n")).collect();
        let option = if copy.is_foreign { "tables" } else { "" };
        self.run(Script::STATE.verb("load"), lines, option).await?;
        self.keeper.recovery.awaits_phones.store(true, Relaxed);
        Some(())
    }

    async fn recover_all(
        &mut self,
        calls: Vec<Call<'_>>,
        mut routes: Routes,
        plan: &Plan,
    ) -> Option<()> {
        let began = Instant::now();
        let direct = |leg: &Leg| routes.of(leg).map(Route::Peer);
        let mut waiting = self.recover(calls, direct).await?;
        while !waiting.is_empty() {
            sleep(RECONNECT_POLL).await;
            routes.update(
                &read_lines(self.control, Script::STATE.verb("tables")).await.unwrap_or_default(),
            );
            let route = |leg: &Leg| routes.of(leg);
            let mut instead = None;
            if began.elapsed() > RECONNECT_TIMEOUT {
                let legs = waiting.iter().flatten().map(|(leg, _)| *leg);
                let unreachable = legs.filter(|leg| route(leg).is_none());
                self.stand_in = StandIn::open(&self.keeper.host, plan.core.address, unreachable);
                instead = Some(Route::StandIn(self.stand_in.as_ref()?.address));
            }
            waiting = self.recover(waiting, |leg| route(leg).map(Route::Peer).or(instead)).await?;
        }
        // The script looks for recovered prepaid legs only in the first hour after it has started.
        for command in ["sched_del fipple-credit", "hash delete/fipple_sweeps/since"] {
            self.control.api(command).await?;
        }
        self.control.api(Script::CREDIT.verb("start").detached()).await.map(drop)
    }

    /// Returns the calls for which a route is missing.
    pub(super) async fn recover<'a>(
        &self,
        calls: Vec<Call<'a>>,
        route: impl Fn(&Leg) -> Option<Route>,
    ) -> Option<Vec<Call<'a>>> {
        let is_ready = |call: &Call<'_>| call.iter().all(|(leg, _)| route(leg).is_some());
        let (ready, waiting): (Vec<_>, _) = calls.into_iter().partition(is_ready);
        for batch in ready.chunks(CALLS_PER_BATCH) {
            let legs = batch.iter().flatten();
            let line = |(leg, fate): &(&Leg, Fate<'_>)| {
                Some(row(leg, *fate, route(leg)?, &self.occasion)? + "\n")
            };
            self.run(Script::RECOVERY.verb("restore"), legs.clone().filter_map(line).collect(), "")
                .await?;
            let uuids: Vec<_> = legs.map(|(leg, _)| leg.uuid()).collect();
            let attend = Script::RECOVERY.verb("attend").args(uuids).detached();
            self.control.api(&attend).await?;
        }
        Some(waiting)
    }
}
