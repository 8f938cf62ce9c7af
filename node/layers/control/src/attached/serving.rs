//! A node's work on a switch while it is attached to it.

use std::future::{Future, pending};
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use fipple_cluster::planted::Planted;
use fipple_cluster::{SwitchLink, SwitchTrouble};
use fipple_protocol::gate::GateMessage;
use fipple_protocol::limits::GATE_ANSWER_MS;
use fipple_protocol::peer::Refusal;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::time::{Instant, sleep};

use super::appoint::keep_calls_owned;
use super::fenced::{BEGUN_EVENT, STEP_EVENT};
use super::flow_lengths;
use super::inventory::Inventory;
use super::lease::Leases;
use super::links::{Known, Links};
use super::reach::watch_owners;
use super::reconcile::{rebuild, reconcile};
use super::session::GateListener;
use super::switch::Switch;
use crate::switch::Fence;
use crate::switch::attachment::Attachment;
use crate::switch::connection::{Connection, EventSink};
use crate::switch::detection::missing_script;
use crate::switch::held_gate::HeldGate;
use crate::switch::loss::Loss;
use crate::switch::service::{SwitchApi, deliver};

/// How often the event connection is checked, in milliseconds.
pub const EVENTS_CHECK_MS: u64 = 10_000;

/// How often the table of channels is compared with the switch, in milliseconds, to find changes
/// that no event reported. `show channels` is 3 MB for 4,000 channels, so twice a minute costs
/// 0.1 MB/s.
pub const RECONCILE_INTERVAL_MS: u64 = 30_000;

/// How often a switch without fipple's scripts is checked for them again, in milliseconds. Each
/// failed check writes an error to the switch's log.
pub const SCRIPTS_INTERVAL_MS: u64 = 300_000;

/// How long `show channels` may lag, in milliseconds: 90 to 400 were measured
/// (`tests/fixtures/freeswitch/README.md`, "Commands that bite"). After this time the table is
/// compared again, to find calls that began just before this node attached.
pub const SHOW_CHANNELS_LAG_MS: u64 = 1_000;

/// The events that change what is known of a channel. FreeSWITCH copies and writes up to 300
/// headers for each, so `CHANNEL_HANGUP_COMPLETE` is not among them: `CHANNEL_HANGUP` says the
/// same (`tests/fixtures/freeswitch/README.md`, "What costs a switch CPU time").
const EVENTS: &[&str] = &[
    "CHANNEL_CREATE",
    "CHANNEL_UUID",
    "CHANNEL_CALLSTATE",
    "CHANNEL_ANSWER",
    "CHANNEL_PARK",
    "CHANNEL_UNPARK",
    "CHANNEL_BRIDGE",
    "CHANNEL_UNBRIDGE",
    "CHANNEL_EXECUTE",
    "CHANNEL_EXECUTE_COMPLETE",
    "DTMF",
    "CHANNEL_HANGUP",
    "CHANNEL_DESTROY",
    "SHUTDOWN",
];

/// Events that fipple's own scripts in the switch fire, and that nodes send each other over it.
const SUBCLASSES: &[&str] = &[BEGUN_EVENT, STEP_EVENT, GateMessage::SUBCLASS, Inventory::SUBCLASS];

/// Headers and values that mark long events which a switch with the scripts need not send.
const REDUNDANT_EVENTS: &[(&str, &str)] = &[
    // `fipple_step.lua` sends short events for a step. With older scripts, no event has this.
    ("Application-UUID-Name", "fipple_step"),
    // `CHANNEL_PARK` and `CHANNEL_UNPARK` say the same.
    ("Application", "park"),
];

/// All that a node needs to serve a switch.
#[derive(Clone)]
pub(super) struct Parts {
    pub(super) switch: Arc<Switch>,
    pub(super) links: Arc<Links>,
    pub(super) known: Known,
    pub(super) connection: Arc<Connection>,
    pub(super) listener: GateListener,
    pub(super) gate: Arc<HeldGate>,
    /// When this node was started.
    pub(super) started: Instant,
}

/// The work of an attached node. It ends at once when this is dropped.
pub(super) struct Serving {
    work: Pin<Box<dyn Future<Output = Loss> + Send>>,
    leases: Arc<OnceLock<Leases>>,
}

impl Serving {
    pub(super) fn begin(parts: Parts) -> Self {
        let leases = Arc::default();
        Self { work: Box::pin(serve(parts, Arc::clone(&leases))), leases }
    }

    /// Runs until something breaks, and returns the cause.
    pub(super) async fn broken(&mut self) -> Loss {
        self.work.as_mut().await
    }

    /// Stops working. Returns the leases, for a last renewal.
    pub(super) fn stop(self) -> Arc<OnceLock<Leases>> {
        self.leases
    }
}

async fn serve(parts: Parts, shared_leases: Arc<OnceLock<Leases>>) -> Loss {
    match attach(&parts).await {
        Ok((attachment, events, leases)) => {
            let leases = shared_leases.get_or_init(|| leases);
            keep(&parts, &attachment, &events, leases).await
        }
        Err(loss) => {
            if parts.gate.is_refused() {
                // The session reads the gate meanwhile, and ends this if the node has lost it:
                // nothing is wrong with the switch.
                sleep(Duration::from_millis(GATE_ANSWER_MS)).await;
            }
            loss
        }
    }
}

/// Listens to the switch, reads its channels, and lets commands through.
async fn attach(parts: &Parts) -> Result<(Arc<Attachment>, Connection, Leases), Loss> {
    let Parts { switch, connection, .. } = parts;
    let (connection, gate) = (connection.clone(), parts.gate.clone());
    // One after the other: FreeSWITCH can crash if its first two scripts start at the same time
    // (`tests/fixtures/freeswitch/README.md`, "Commands that bite").
    let leases = Leases::begin(switch.clone(), parts.started).await?;
    let attachment =
        Attachment::begin(connection, gate, switch.answers.clone(), &switch.config).await?;
    let attachment = Arc::new(attachment);
    switch.table().fenced_by(attachment.fence());
    if attachment.fence() == Fence::Strict {
        flow_lengths::store(attachment.connection(), &switch.flows)?;
    }
    let inventory = Arc::new(Inventory::new(switch.clone(), parts.gate.tenure().to_string())?);
    let (hearing, listener, reported) = (switch.clone(), parts.listener.clone(), inventory.clone());
    let sink: EventSink = Box::new(move |event| {
        let (services, name) = (&hearing.services, &hearing.config.name);
        services.iter().for_each(|service| service.witness(name, event));
        if !listener.hear(event) && !reported.hear(event) && !deliver(services, name, event) {
            hearing.event(event);
        }
    });
    let events = switch.connect(sink).await?;
    let (wanted, services) = (EVENTS.iter(), switch.services.iter());
    let wanted: Vec<_> =
        wanted.chain(services.clone().flat_map(|service| service.events())).copied().collect();
    let subclasses = services.flat_map(|service| service.subclasses());
    let subclasses: Vec<_> = SUBCLASSES.iter().chain(subclasses).copied().collect();
    if let Some(core_uuid) = &parts.known.core_uuid
        && attachment.fence() == Fence::Strict
    {
        events.exclude(core_uuid, REDUNDANT_EVENTS)?;
    }
    events.subscribe(&wanted, &subclasses).await?;
    if switch.host.bugs().has(Planted::AnswersHastily) {
        switch.attach(attachment.clone());
        parts.links.set(switch, SwitchLink::Attached, &parts.known);
    }
    if !take_over(switch, &attachment, &inventory, &leases).await? {
        Box::pin(rebuild(switch, &attachment)).await?;
    }
    switch.attach(attachment.clone());
    parts.links.set(switch, SwitchLink::Attached, &parts.known);
    let (channels, fence) = (switch.table().len(), attachment.fence().word());
    tracing::info!(switch = switch.config.name, channels, fence, "attached");
    Ok((attachment, events, leases))
}

/// Takes over all calls at once, and fills the table. False if the switch has no scripts for this.
async fn take_over(
    switch: &Switch,
    attachment: &Attachment,
    inventory: &Inventory,
    leases: &Leases,
) -> Result<bool, Refusal> {
    if switch.host.bugs().has(Planted::SnapshotBeforeEpoch) {
        return Ok(false);
    }
    if attachment.fence() != Fence::Strict {
        return Ok(false);
    }
    let taking = inventory.take(attachment, leases);
    #[cfg(feature = "planted")]
    let taking = super::planted::hurry(switch.host.bugs(), taking);
    let is_complete = Box::pin(taking).await?;
    switch.table().forget_ended_partners();
    Ok(is_complete)
}

async fn keep(
    parts: &Parts,
    attachment: &Arc<Attachment>,
    events: &Connection,
    leases: &Leases,
) -> Loss {
    let switch = &parts.switch;
    let api = SwitchApi(attachment.clone());
    let services = switch.services.iter();
    let services = services.map(|service| service.serve(&switch.config.name, api.clone()));
    // `join_all` would poll every service whenever one of them, or any branch below, has work.
    let services: FuturesUnordered<_> = services.collect();
    let ended = |what: &str| Loss::new(SwitchTrouble::Unusable, format_args!("{what} has ended"));
    tokio::select! {
        biased;
        loss = events.lost() => loss,
        refusal = events.prove_alive(Duration::from_millis(EVENTS_CHECK_MS)) => refusal.into(),
        // Before the appointments, so that a node that has just joined has a lease when it gets
        // calls.
        () = leases.keep() => ended("the task that renews leases"),
        () = reconcile_forever(switch, attachment) => ended("the task that compares the channels"),
        () = Box::pin(keep_calls_owned(switch.clone(), parts.started)) => {
            ended("the task that assigns owners")
        }
        () = watch_owners(switch.clone()) => ended("the task that looks after call owners"),
        _ = services.count() => ended("the work of other modules"),
        () = scripts_are_installed(switch, attachment) => {
            Loss::new(
                SwitchTrouble::Unusable,
                "the switch now has fipple's scripts, and the node reattaches to use them",
            )
        }
    }
}

/// Waits until the switch has the scripts that it lacked when this node attached, and no call that
/// reattaching would disturb.
async fn scripts_are_installed(switch: &Switch, attachment: &Attachment) {
    if attachment.fence() == Fence::Strict || switch.config.fence.is_some() {
        return pending().await;
    }
    loop {
        sleep(Duration::from_millis(SCRIPTS_INTERVAL_MS)).await;
        // The session notices a silent switch. A call may arrive while the switch is asked.
        let is_idle = || switch.table().len() == 0;
        if is_idle()
            && matches!(missing_script(attachment.connection()).await, Ok(None))
            && is_idle()
        {
            return;
        }
    }
}

/// Compares the table with the switch periodically, until it is dropped. If a comparison fails, the
/// next one makes up for it.
async fn reconcile_forever(switch: &Arc<Switch>, attachment: &Arc<Attachment>) {
    // Calls that began just before the subscription were not in the first list. The busier the
    // switch, the later they appear.
    let mut pause_ms = SHOW_CHANNELS_LAG_MS;
    loop {
        sleep(Duration::from_millis(pause_ms)).await;
        pause_ms = (3 * pause_ms).min(RECONCILE_INTERVAL_MS);
        if let Err(refusal) = reconcile(switch, attachment).await {
            let switch = &switch.config.name;
            tracing::warn!(switch, "cannot compare the channels with the switch: {refusal}");
        }
        if let Ok(status) = attachment.connection().api("status").await {
            switch.spare_cpu.check(&switch.config.name, &status);
            switch.congestion.check(attachment.connection(), &status).await;
        }
        if let Err(refusal) = attachment.learn_features().await {
            tracing::debug!(switch = switch.config.name, "cannot read script features: {refusal}");
        }
    }
}
