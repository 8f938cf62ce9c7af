//! Applies a plan to a running switch without dropping calls.
//!
//! What needs a restart waits until no call is up. The switch is never paused to get there, because
//! a paused switch refuses emergency calls too.

use std::time::Duration;

use fipple_base::Error;
use fipple_control::switch::scripts::Script;
use fipple_protocol::inert;
use fipple_services::managed::folder::Process;
use fipple_services::managed::problem::Problem;
use fipple_services::managed::report::{Listener, Profile, Status};
use fipple_services::managed::settings::Choice;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use tokio::time::{sleep, timeout};

use super::addresses::Interfaces;
use super::freeswitch::{Control, presents};
use super::plan::Plan;
use super::{IS_ROUTER, Keeper, configuration};

/// How long a SIP profile may take to start, or to load a certificate.
const PROFILE_TIMEOUT: Duration = Duration::from_secs(10);
const PROFILE_POLL: Duration = Duration::from_millis(100);

/// How many rounds mod_sofia gets to start or restart a profile. It usually needs one to three. A
/// router takes many times as long to read the certificate authorities for its trunks.
const GRACE_ROUNDS: u8 = if IS_ROUTER { 90 } else { 15 };

/// The time within which a replaced gateway has unregistered.
const UNREGISTER_TIME: Duration = Duration::from_secs(4);

/// The pause after a change has failed. Each attempt has the switch parse all of its XML.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

pub(super) struct Changes<'a> {
    keeper: &'a Keeper<'a>,
    /// The plan in force.
    pub(super) applied: Option<Plan>,
    /// Whether this keeper has loaded it. An earlier one may be of another release.
    is_loaded: bool,
    /// For how many more rounds a profile may be missing.
    grace_rounds: u8,
    /// The profiles that still have an earlier certificate, or earlier options for trunks.
    stale: Vec<Profile>,
    /// Whether restarting the switch has been tried since all profiles last ran.
    has_restarted: bool,
}

impl<'a> Changes<'a> {
    pub(super) fn new(keeper: &'a Keeper<'a>) -> Self {
        let applied = keeper.folder.read().ok().flatten().inspect(|it| keeper.capture.follow(it));
        Self {
            keeper,
            applied,
            is_loaded: false,
            grace_rounds: GRACE_ROUNDS,
            stale: Vec::new(),
            has_restarted: false,
        }
    }

    pub(super) fn listeners(&self) -> Vec<Listener> {
        self.applied.as_ref().map(|plan| plan.listeners.clone()).unwrap_or_default()
    }

    pub(super) fn save(&mut self, plan: Plan) {
        if let Err(error) = self.keeper.folder.write(&plan) {
            tracing::warn!(%error, "the public address will be forgotten at the next restart");
        }
        self.keeper.capture.follow(&plan);
        self.applied = Some(plan);
    }

    pub(super) fn switch_started(&mut self) {
        (self.is_loaded, self.grace_rounds, self.stale) = (false, GRACE_ROUNDS, Vec::new());
    }

    /// Whether a profile that is not `up` may be starting or restarting. Its port would look busy,
    /// and starting it too would leave a nameless copy on that port.
    pub(super) fn is_starting(&mut self, up: &[Listener]) -> bool {
        let is_complete = up == self.listeners();
        self.grace_rounds =
            if is_complete { GRACE_ROUNDS } else { self.grace_rounds.saturating_sub(1) };
        !is_complete && self.grace_rounds > 0
    }

    /// True if nothing is left that can be applied now.
    pub(super) async fn converge(
        &mut self,
        wanted: Plan,
        interfaces: &Interfaces,
        status: &mut Status,
    ) -> Result<bool, Error> {
        let is_current =
            self.is_loaded && self.stale.is_empty() && status.profiles == wanted.listeners;
        if is_current && self.applied.as_ref() == Some(&wanted) {
            self.has_restarted = false;
            return Ok(true);
        }
        let Keeper { host, machine, .. } = self.keeper;
        let Some(control) = Control::open_for_changes(host, machine).await else {
            return Ok(false);
        };
        let changed = self.change(&control, &wanted, interfaces, status).await;
        if changed.is_err() {
            sleep(RETRY_PAUSE).await;
        }
        changed
    }

    async fn change(
        &mut self,
        control: &Control,
        wanted: &Plan,
        interfaces: &Interfaces,
        status: &mut Status,
    ) -> Result<bool, Error> {
        let loaded = self.load(control, wanted, &status.profiles).await;
        self.start_profiles(control, status).await?;
        loaded?;
        let (up, hour) = (&status.profiles, self.restart_hour(wanted));
        let is_core_current = self.applied.as_ref().is_some_and(|it| it.core == wanted.core);
        if !is_core_current {
            let would_work = wanted.listener(Profile::Phones).is_some() || self.applied.is_none();
            if self.is_cut_off(control, wanted, interfaces).await
                || would_work && self.may_restart(control, hour).await
            {
                return self.restart_switch(control, "a change needs it").await.map(|()| false);
            }
        }
        let options = self.applied.as_ref().map(Plan::trunk_options);
        let mut outdated = up.clone();
        outdated.retain(|old| {
            !wanted.listeners.contains(old)
                || self.stale.contains(&old.profile)
                || old.profile == Profile::Trunks && options != Some(wanted.trunk_options())
        });
        for old in &outdated {
            let is_trunks = old.profile.is_for_trunks();
            let new = wanted.listener(old.profile).map(|new| new.address);
            let is_urgent = match new.filter(|new| *new != old.address && interfaces.has(*new)) {
                // Calls on an address that is gone are dead already.
                Some(_) if !interfaces.has(old.address) => is_core_current || is_trunks,
                // Emergency calls may fail until trunks have moved, so internal calls do not count.
                Some(new) if is_trunks && (is_core_current || new != wanted.core.address) => {
                    control.is_idle(old.profile).await
                }
                _ => false,
            };
            if is_urgent || is_core_current && self.may_restart(control, hour).await {
                return self.restart_profile(control, *old, wanted, up).await.map(|()| false);
            }
        }
        let is_pending = !is_core_current || !outdated.is_empty();
        status.problems.extend(is_pending.then(|| Problem::restart_pending(hour)));
        Ok(true)
    }

    /// Whether the main address has been replaced, and no phone talks at an extra one.
    async fn is_cut_off(&self, control: &Control, wanted: &Plan, interfaces: &Interfaces) -> bool {
        let Some(old) = self.applied.as_ref().filter(|it| !interfaces.has(it.core.address)) else {
            return false;
        };
        for Listener { profile, address, .. } in old.listeners.iter().copied() {
            let is_extra = matches!(profile, Profile::ExtraPhones(_));
            if is_extra && interfaces.has(address) && !control.is_idle(profile).await {
                return false;
            }
        }
        interfaces.has(wanted.core.address)
    }

    /// None if the change cannot wait: phones look for the switch at the new address, or a pair's
    /// other machine would take it meanwhile.
    fn restart_hour(&self, wanted: &Plan) -> Option<i8> {
        let is_urgent = |old: &Plan| {
            self.keeper.is_paired(old) != self.keeper.is_paired(wanted)
                || wanted.settings.address == Choice::Auto
                    && old.core.address != wanted.core.address
        };
        wanted.settings.restart_hour.filter(|_| !self.applied.as_ref().is_some_and(is_urgent))
    }

    async fn may_restart(&self, control: &Control, hour: Option<i8>) -> bool {
        let now = Timestamp::from_millisecond(self.keeper.host.clock.unix_ms().cast_signed());
        let is_now = |hour| {
            now.is_ok_and(|now| TimeZone::system().to_offset(now).to_datetime(now).hour() == hour)
        };
        hour.is_none_or(is_now) && control.status().await.is_some_and(|it| it.sessions == 0)
    }

    /// Loads as much of `wanted` as leaves the profiles that are `up` running.
    async fn load(
        &mut self,
        control: &Control,
        wanted: &Plan,
        up: &[Listener],
    ) -> Result<(), Error> {
        let Keeper { folder, machine, .. } = self.keeper;
        let Some(old) = self.applied.clone() else { return Ok(()) };
        let new = wanted.clone().without_restart(&old, up);
        if self.is_loaded && new == old {
            return Ok(());
        }
        // After a failure halfway, everything is loaded again.
        let was_loaded = std::mem::take(&mut self.is_loaded);
        if !was_loaded {
            configuration::write_scripts(folder)?;
            control.compile_scripts(folder).await?;
        }
        configuration::write(folder, machine, &new)?;
        control.reload_xml(self.keeper.folder).await?;
        control.run(inert!("fsctl loglevel {}", new.settings.log_level)).await?;
        control.run(inert!("fsctl max_sessions {}", new.settings.hard_session_limit())).await?;
        for listener in up {
            control.profile(listener.profile, "rescan").await?;
        }
        if !was_loaded || new.has_capture != old.has_capture {
            // A rescan never turns it off, and leaves out the tie lines' profile.
            control.run(inert!("sofia global capture {}", new.has_capture)).await?;
        }
        #[cfg(feature = "server")]
        if self.keeper.capture.needs_test(new.settings.sip_capture, !was_loaded)
            && let Some(first) = up.first()
        {
            let Keeper { host, capture, .. } = self.keeper;
            let test =
                super::capture::self_test::is_harmless(host, control, *first, new.has_capture);
            capture.tested(test.await?);
        }
        if !new.settings.extra_addresses.is_empty() {
            control.run(Script::PRESENCE.verb("profiles").detached()).await?;
        }
        let advertised = |plan: &Plan| plan.trunks_public.or(plan.public.map(Into::into));
        if advertised(&new) != advertised(&old)
            || new.settings.local_networks != old.settings.local_networks
        {
            tracing::info!(public_address = ?advertised(&new), "re-registering the trunks");
            replace_gateways(control).await?;
        }
        if let Some(certificate) = &new.certificate
            && (!was_loaded || new.certificate != old.certificate)
        {
            self.reload_certificate(control, &certificate.pem, up).await?;
        }
        self.save(new);
        self.is_loaded = true;
        Ok(())
    }

    async fn reload_certificate(
        &mut self,
        control: &Control,
        pem: &str,
        up: &[Listener],
    ) -> Result<(), Error> {
        let can_reload = control.run("reloadcert").await?.starts_with("+OK");
        self.stale.clear();
        for listener in up {
            let is_current = async || presents(&self.keeper.host, *listener, pem).await;
            if !(is_current().await || can_reload && comes_true(is_current).await) {
                self.stale.push(listener.profile);
            }
        }
        Ok(())
    }

    /// Only mod_sofia knows when the old profile is gone, so it starts the new one itself.
    async fn restart_profile(
        &mut self,
        control: &Control,
        old: Listener,
        wanted: &Plan,
        up: &[Listener],
    ) -> Result<(), Error> {
        let (Keeper { folder, machine, .. }, name) = (self.keeper, old.profile.name());
        let Some(running) = &self.applied else { return Ok(()) };
        let others: Vec<_> = up.iter().copied().filter(|listener| *listener != old).collect();
        let new = wanted.clone().without_restart(running, &others);
        control.reload_xml(self.keeper.folder).await?;
        configuration::write(folder, machine, &new)?;
        if !control.run(inert!("sofia profile {} restart", name)).await?.contains("restarting") {
            // mod_sofia refuses during a profile's first ten seconds.
            return configuration::write(folder, machine, running);
        }
        tracing::info!("restarting the SIP profile {name} to apply a change");
        self.stale.retain(|stale| *stale != old.profile);
        if new.trunk_options() != running.trunk_options() {
            self.stale.push(Profile::TrunksIpv6);
        }
        self.grace_rounds = GRACE_ROUNDS;
        self.save(new);
        Ok(())
    }

    async fn restart_switch(&self, control: &Control, reason: &str) -> Result<(), Error> {
        // With malformed XML it would not come back.
        control.reload_xml(self.keeper.folder).await?;
        tracing::info!("restarting FreeSWITCH: {reason}");
        self.keeper.folder.stop(Process::Switch).await.map(drop)
    }

    /// Starts the profiles of the plan in force that are not running, whoever stopped them.
    async fn start_profiles(
        &mut self,
        control: &Control,
        status: &mut Status,
    ) -> Result<(), Error> {
        let (all, folder) = (self.listeners(), self.keeper.folder);
        self.stale.retain(|stale| status.profiles.iter().any(|up| up.profile == *stale));
        if status.profiles == all {
            return Ok(());
        }
        if control.run("module_exists mod_sofia").await?.trim() == "true" {
            for down in all.iter().filter(|listener| !status.profiles.contains(listener)) {
                control.profile(down.profile, "start").await?;
            }
        } else {
            control.run("load mod_sofia").await?;
        }
        comes_true(async || control.running(&all).await.is_none_or(|up| up == all)).await;
        let Some(up) = control.running(&all).await else { return Ok(()) };
        for name in all.iter().filter(|it| !up.contains(it)).map(|down| down.profile.name()) {
            status.problems.push(Problem::profile_fails(name, &folder.path().join("log")));
        }
        // A profile that fails halfway can keep its port until the process ends.
        if up != all && !self.has_restarted && self.may_restart(control, None).await {
            self.has_restarted = true;
            self.restart_switch(control, "a SIP profile does not start").await?;
        }
        status.profiles = up;
        Ok(())
    }
}

/// A gateway keeps the Contact that it was created with. Its replacement is there within
/// milliseconds, and calls through it continue.
async fn replace_gateways(control: &Control) -> Result<(), Error> {
    if !control.run("sofia status gateway").await?.contains("external::") {
        return Ok(());
    }
    control.profile(Profile::Trunks, "killgw _all_").await?;
    control.profile(Profile::Trunks, "rescan").await?;
    // At a carrier that keeps one binding, the old gateway's un-REGISTER removes the new one.
    sleep(UNREGISTER_TIME).await;
    // Not `register all`, which would revive an old gateway that is still unregistering.
    let gateways = control.run("sofia status gateway").await?;
    for line in gateways.lines().filter(|line| line.split_whitespace().any(|it| it == "REGED")) {
        let name = line.split_whitespace().next().unwrap_or_default();
        control.profile(Profile::Trunks, inert!("register {}", name)).await?;
    }
    Ok(())
}

async fn comes_true(condition: impl AsyncFn() -> bool) -> bool {
    let wait = async {
        while !condition().await {
            sleep(PROFILE_POLL).await;
        }
    };
    timeout(PROFILE_TIMEOUT, wait).await.is_ok()
}
