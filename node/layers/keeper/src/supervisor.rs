//! Keeps FreeSWITCH running, and decides which plan it should have.

use std::net::Ipv4Addr;
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::CLOCK_TOLERANCE_MS;
use fipple_cluster::net::{Disk, Locked};
use fipple_control::switch::families::IPV6_GATEWAY_FILES;
use fipple_services::managed::folder::{Desired, Process};
use fipple_services::managed::problem::Problem;
use fipple_services::managed::report::{Listener, Report, Status};
use tokio::time::Instant;

use super::addresses::Interfaces;
use super::anchor::{Anchor, Tracker};
use super::changes::Changes;
use super::child::{Child, last_line, rotate};
use super::freeswitch::{self, CONSOLE_LOG, Control};
use super::installation::Installation;
use super::plan::{self, Core, Plan};
use super::public::{Lookup, Public};
use super::recovery::farewell::RECORDS;
use super::{IS_ROUTER, Keeper, configuration, databases, hang, overrides, ports, recordings};

/// How long the Event Socket may stay silent before a switch without calls is killed. Its first
/// start generates an RSA key, which has taken 68 s under load. A frozen node can stall it too, and
/// is restarted well before.
const SILENCE_MAX: Duration = Duration::from_secs(180);

/// How often the installation is examined. A change counts once it is seen twice, so that the
/// switch does not restart in the middle of a package upgrade.
const EXAMINE_INTERVAL: Duration = Duration::from_secs(30);

/// An upgraded FreeSWITCH waits for this long a lull, because a restart refuses emergency calls for
/// some seconds. On a switch that has no such lull in a day, any gap will do.
const LULL: Duration = Duration::from_secs(900);
const LULL_WAIT_MAX: Duration = Duration::from_secs(86_400);

/// The first start, and one after each repair. A failure is reported once these are used up.
const ATTEMPTS_WITH_REPAIRS: u32 = 3;

pub(super) struct Supervisor<'a> {
    keeper: &'a Keeper<'a>,
    child: Child,
    control: Option<Control>,
    /// When the switch last responded, or was started.
    heard: Instant,
    /// Whether another process had the Event Socket's port. Emergency calls work regardless.
    is_port_taken: bool,
    installation: Option<Installation>,
    /// What the last examination found, and when.
    examined: (Option<Installation>, Instant),
    /// Since when a changed installation has been waiting.
    upgraded: Option<Instant>,
    last_call: Option<Instant>,
    changes: Changes<'a>,
    tracker: Tracker<'a>,
    /// Set while phones look for the switch at another address. It lasts through the restart.
    moved: Option<Problem>,
}

impl<'a> Supervisor<'a> {
    pub(super) fn new(keeper: &'a Keeper<'a>) -> Self {
        let (now, changes) = (Instant::now(), Changes::new(keeper));
        let running = changes.applied.as_ref().map(|plan| plan.core.installation.clone());
        let installation = examine(keeper).ok().or(running);
        let mut tracker = Tracker::new(keeper.folder);
        if keeper.machine.pair.is_some() {
            tracker.set(Anchor::default());
        }
        Self {
            keeper,
            child: Child::default(),
            control: None,
            heard: now,
            is_port_taken: false,
            installation,
            examined: (None, now),
            upgraded: None,
            last_call: None,
            changes,
            tracker,
            moved: None,
        }
    }

    pub(super) async fn round(
        &mut self,
        desired: Desired,
        lookup: Option<Lookup>,
        report: &mut Report,
    ) {
        let (folder, status) = (self.keeper.folder, &mut report.status);
        let logs = folder.path().join("log");
        let remembered = self.changes.applied.as_ref().and_then(|plan| plan.public);
        let public = Public::of(&desired.settings, lookup, remembered);
        let pair = self.keeper.machine.pair;
        // Without a NAT, STUN finds this machine's own address.
        let is_own = |ip: &Ipv4Addr| Interfaces::now().is_ok_and(|own| own.has((*ip).into()));
        status.public_address = public.address.map(|it| pair.filter(|_| is_own(&it)).unwrap_or(it));
        let outcome = if self.child.is_alive() || !matches!(folder.pid(Process::Switch), Ok(None)) {
            self.follow(&desired, status).await.map_err(Problem::not_applied)
        } else {
            let started = self.start(&desired, status).await;
            started.map(|()| false).map_err(|error| Problem::not_running(error, &logs))
        };
        status.is_ipv6_only = self.changes.applied.as_ref().and_then(Plan::only_ipv6).is_some();
        if status.is_ipv6_only {
            // IPv6 has no NAT.
            status.public_address = None;
        } else {
            status.problems.extend(public.problem);
        }
        let failure =
            self.child.failure.as_ref().filter(|_| self.child.attempts > ATTEMPTS_WITH_REPAIRS);
        let failure = failure
            .map(|exit| Problem::not_running(self.last_words().as_ref().unwrap_or(exit), &logs));
        let is_done = outcome == Ok(true) && !public.is_pending;
        let failure = outcome.err().or(failure);
        let codecs = desired.settings.codecs.clone();
        report.settings = (is_done || failure.is_some()).then_some(desired.settings);
        status.problems.extend(failure.into_iter().chain(overrides::problems(folder)));
        status.problems.extend(self.moved.clone());
        status.rtp_ports = self.changes.applied.as_ref().map(|plan| plan.core.rtp_ports);
        if let Some(installation) = &self.installation {
            status.problems.extend(installation.missing_modules(&codecs));
            if !self.keeper.machine.has_supplied_prompts(folder) {
                status.problems.extend(installation.missing_prompts());
            }
            report.installation = installation.fingerprint();
            report.sounds = Some(installation.sounds.clone());
        }
        if let Err(error) = rotate(&logs, CONSOLE_LOG) {
            tracing::debug!(%error, "cannot rotate FreeSWITCH's console log");
        }
    }

    /// Why FreeSWITCH says it cannot start.
    fn last_words(&self) -> Option<String> {
        last_line(&self.keeper.folder.path().join("log"), CONSOLE_LOG, |line| {
            line.starts_with("Cannot ") || line.contains("error while loading")
        })
    }

    /// Removes the usual causes of a failed start, one for each attempt.
    fn repair(&self) -> Result<(), Error> {
        let Keeper { folder, machine, .. } = self.keeper;
        match self.child.attempts {
            1 if self.last_words().is_some_and(|it| it.contains("near line")) => {
                overrides::set_aside(folder)?
            }
            // A power failure can corrupt it, and it holds nothing that lasts. There may be none.
            2 => drop(
                databases::folder(folder, machine).create("")?.rename("core.db", "core.db.old"),
            ),
            _ => {}
        }
        Ok(())
    }

    /// Whether a trunk or a tie line uses IPv6. The switch's files say so even without a node.
    fn has_ipv6_peers(&self, desired: &Desired) -> bool {
        let is_for_ipv6 = |name: String| name.starts_with(IPV6_GATEWAY_FILES);
        desired.settings.carrier_networks.iter().any(|network| network.addr().is_ipv6())
            || self.keeper.folder.names("storage").any(is_for_ipv6)
    }

    /// `current` is where the switch is configured to listen, and `status` has what it holds.
    async fn plan(
        &mut self,
        desired: &Desired,
        interfaces: &Interfaces,
        current: &[Listener],
        status: &mut Status,
    ) -> Plan {
        let Status { problems, profiles, public_address, .. } = status;
        let settings = desired.settings.clone();
        let certificate = desired.certificate.clone().filter(|_| settings.tls);
        let mut addresses = interfaces.choose(&settings, self.tracker.anchor, current, problems);
        if addresses.ipv6.is_some() && self.has_ipv6_peers(desired) {
            addresses = addresses.with_ipv6_trunks();
        }
        self.moved = self.tracker.anchor.problem(&settings, addresses.ipv4);
        let listeners = plan::listeners(&settings, addresses, certificate.is_some());
        Plan {
            core: Core {
                installation: self.installation.clone().unwrap_or_default(),
                address: addresses.ipv4,
                rtp_ports: (settings.rtp_start_port, settings.rtp_end_port),
            },
            listeners: ports::available(&self.keeper.host, listeners, profiles, problems).await,
            subnets: interfaces.subnets(),
            public: *public_address,
            trunks_public: interfaces.trunks_public(&settings, addresses),
            has_capture: !IS_ROUTER
                && self.keeper.capture.is_wanted(
                    settings.sip_capture,
                    &self.keeper.machine,
                    problems,
                ),
            settings,
            certificate,
        }
    }

    async fn start(&mut self, desired: &Desired, status: &mut Status) -> Result<(), Error> {
        let Keeper { folder, machine, host, recovery, .. } = self.keeper;
        (self.control, self.installation) = (None, Some(examine(self.keeper)?));
        self.upgraded = None;
        let interfaces = Interfaces::of_switch(machine.pair, machine.lan.as_deref())?;
        let mut before = self.changes.listeners();
        before.retain(|listener| interfaces.has(listener.address));
        let plan = self.plan(desired, &interfaces, &before, status).await;
        if !self.child.may_start() {
            return Ok(());
        }
        self.repair()?;
        let written = configuration::write(folder, machine, &plan);
        let written = written.and(configuration::write_scripts(folder));
        // On a full disk, the previous configuration is better than no phones.
        if self.changes.applied.is_none() || written.is_ok() {
            written?;
            self.changes.save(plan.clone());
        }
        folder.create(RECORDS)?;
        recordings::finish(folder, &*host.disk);
        #[cfg(feature = "server")]
        if !self.keeper.is_paired(&plan) {
            super::recovery::farewell::stop_ringing(self.keeper, &plan).await;
        }
        self.is_port_taken = ports::is_tcp_busy(host, machine.event_socket).await;
        let restores_calls = machine.pair.is_some() || !recovery.copy.locked().legs.is_empty();
        let mut command = freeswitch::command(folder, machine, &plan.core.installation)?;
        self.child.start(command.env("FIPPLE_RESTORES_CALLS", restores_calls.to_string()));
        self.heard = Instant::now();
        self.changes.switch_started();
        Ok(())
    }

    /// True if nothing is left that can be applied now.
    async fn follow(&mut self, desired: &Desired, status: &mut Status) -> Result<bool, Error> {
        if self.ask(status).await.is_none() {
            if self.is_port_taken {
                status.problems.push(Problem::control_port_busy(self.keeper.machine.event_socket));
                return Ok(true);
            } else if self.heard.elapsed() > SILENCE_MAX {
                if self.has_media() {
                    status.problems.push(Problem::unresponsive("ESL"));
                    return Ok(true);
                }
                tracing::error!("FreeSWITCH does not respond: restarting it");
                self.keeper.folder.kill(Process::Switch).await?;
            }
            return Ok(false);
        }
        (self.heard, self.is_port_taken) = (Instant::now(), false);
        self.child.responded();
        if self.changes.is_starting(&status.profiles) {
            return Ok(false);
        }
        if self.examined.1.elapsed() >= EXAMINE_INTERVAL {
            self.look_for_upgrade(desired.settings.restart_hour.is_some());
            self.follow_clock().await;
        }
        status.problems.extend(self.upgraded.map(|_| Problem::upgrade_pending()));
        status.problems.extend(databases::problem(self.keeper.folder, &self.keeper.machine));
        let machine = &self.keeper.machine;
        let interfaces = Interfaces::of_switch(machine.pair, machine.lan.as_deref())?;
        if let (Some(control), Some(running), None) =
            (&self.control, &self.changes.applied, self.keeper.machine.pair)
        {
            self.tracker.update(control, running, &interfaces).await;
        }
        let had_moved = self.moved.is_some();
        let wanted = self.plan(desired, &interfaces, &self.changes.listeners(), status).await;
        if self.moved.is_some() && !had_moved {
            // Report it first: FreeSWITCH can take half a minute to stop.
            return Ok(false);
        }
        self.changes.converge(wanted, &interfaces, status).await
    }

    fn look_for_upgrade(&mut self, has_restart_hour: bool) {
        let found = examine(self.keeper).ok();
        let is_new = found.is_some() && found == self.examined.0 && found != self.installation;
        self.upgraded = is_new.then(|| self.upgraded.unwrap_or_else(Instant::now));
        let is_time = has_restart_hour || self.last_call.is_none_or(|at| at.elapsed() >= LULL);
        if self.upgraded.take_if(|at| is_time || at.elapsed() >= LULL_WAIT_MAX).is_some() {
            self.installation.clone_from(&found);
        }
        self.examined = (found, Instant::now());
    }

    /// FreeSWITCH keeps the time at which it has started, and NTP may have set the clock since. A
    /// step would fire the timers of calls, so it waits until there are none.
    async fn follow_clock(&self) -> Option<()> {
        let control = self.control.as_ref()?;
        let switch_s: u64 = control.api("strepoch").await?.trim().parse().ok()?;
        let off_ms = (switch_s * 1_000).abs_diff(self.keeper.host.clock.unix_ms());
        if off_ms > CLOCK_TOLERANCE_MS && control.status().await?.sessions == 0 {
            tracing::info!("setting FreeSWITCH's clock");
            control.api("fsctl sync_clock").await?;
        }
        Some(())
    }

    fn has_media(&self) -> bool {
        let ports = self.changes.applied.as_ref().map(|plan| plan.core.rtp_ports);
        let sockets = ports.and_then(|(first, last)| hang::rtp_sockets(first..=last));
        sockets.is_some_and(|sockets| !sockets.is_empty())
    }

    /// Fills in what the switch says about itself; none if it is not ready.
    async fn ask(&mut self, status: &mut Status) -> Option<()> {
        let control = match self.control.take() {
            Some(control) => control,
            None => Control::open_with_log(&self.keeper.host, &self.keeper.machine).await?,
        };
        let state = control.status().await?;
        if state.sessions > 0 {
            self.last_call = Some(Instant::now());
        }
        status.profiles = control.running(&self.changes.listeners()).await?;
        control.store_script_error().await?;
        (status.version, self.control) = (Some(state.version), Some(control));
        Some(())
    }
}

fn examine(keeper: &Keeper<'_>) -> Result<Installation, Error> {
    Installation::examine(&keeper.machine.freeswitch, keeper.machine.sounds.as_deref())
}
