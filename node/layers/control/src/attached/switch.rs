//! A configured switch, whether this node is attached to it or not.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use fipple_cluster::keeper::KeeperLink;
use fipple_cluster::net::{Host, Locked};
use fipple_protocol::NodeId;
use fipple_protocol::call::Flow;
use fipple_protocol::esl::{Event, names};
use fipple_protocol::limits::GATE_CHECK_MS;
use fipple_protocol::peer::Refusal;
use tokio::sync::Notify;
use tokio::time::Instant;

use super::claims::{Appointment, Deciders};
use super::congestion::Congestion;
use super::deaths::Deaths;
use super::keyed::Keys;
use super::link_health::LinkMonitor;
use super::measure::Takeovers;
use super::metrics::SwitchMetrics;
use super::outcomes::Outcomes;
use super::peers::Peers;
use super::reach::OwnerReach;
use super::spare_cpu::SpareCpu;
use super::table::{Change, Table};
use super::trace::{Trace, What, Why, short};
use crate::switch::answers::Answers;
use crate::switch::attachment::Attachment;
use crate::switch::commands::SwitchFacts;
use crate::switch::connection::{Connection, EventSink, Traffic};
use crate::switch::dump::ChannelDump;
use crate::switch::fence::InEpoch;
use crate::switch::loss::Loss;
use crate::switch::service::Services;
use crate::switch::{Fence, SwitchConfig};

/// How long a call is left alone after another party has raised its epoch, in milliseconds. By then
/// this node has read the gate twice, and knows whether it may still appoint owners. The scripts
/// need no pause, because they check the gate for every new owner.
pub const EPOCH_RAISED_PAUSE_MS: u64 = 2 * GATE_CHECK_MS;

/// A switch, and how this node reaches it.
#[derive(Clone, PartialEq)]
pub struct Route {
    pub config: SwitchConfig,
    /// Takes the place of its address and password.
    pub keeper: Option<KeeperLink>,
}

/// One switch. While this node is attached, it has a table of channels and a connection.
pub(crate) struct Switch {
    pub(crate) config: SwitchConfig,
    pub(crate) keeper: Option<KeeperLink>,
    pub(crate) host: Host,
    pub(crate) metrics: SwitchMetrics,
    pub(crate) peers: Arc<dyn Peers>,
    trace: Arc<Trace>,
    takeovers: Takeovers,
    keys: Mutex<Keys>,
    table: Mutex<Table>,
    attachment: Mutex<Option<Arc<Attachment>>>,
    /// The results of commands, across all attachments.
    pub(crate) answers: Arc<Mutex<Answers>>,
    /// The outcomes of commands in progress.
    pub(crate) outcomes: Outcomes,
    /// Wakes the task in `appoint`.
    pub(crate) work: Notify,
    /// The services that other modules run on the switch.
    pub(crate) services: Services,
    pub(crate) spare_cpu: SpareCpu,
    pub(crate) congestion: Congestion,
    pub(super) link: LinkMonitor,
    /// Which owners of its calls this node reaches.
    pub(super) reach: OwnerReach,
    /// Which nodes can own the calls of accounts.
    pub(crate) deciders: Option<Box<dyn Deciders>>,
    /// The flows that this node is configured with, by name.
    pub(crate) flows: BTreeMap<String, Arc<Flow>>,
}

/// What a [`Switch`] is made of.
pub(crate) struct SwitchParts {
    pub(crate) route: Route,
    pub(crate) host: Host,
    pub(crate) metrics: SwitchMetrics,
    pub(crate) peers: Arc<dyn Peers>,
    pub(crate) trace: Arc<Trace>,
    pub(crate) deaths: Arc<Deaths>,
    pub(crate) services: Services,
}

impl Switch {
    pub(crate) fn new(parts: SwitchParts) -> Self {
        let SwitchParts { route, host, metrics, peers, trace, deaths, services } = parts;
        let Route { config, keeper } = route;
        let table = Mutex::new(Table::new(&config.name));
        Self {
            config,
            keeper,
            host,
            metrics,
            peers,
            trace,
            takeovers: Takeovers::new(deaths),
            keys: Mutex::default(),
            table,
            attachment: Mutex::default(),
            answers: Arc::default(),
            outcomes: Outcomes::default(),
            work: Notify::new(),
            services,
            spare_cpu: SpareCpu::default(),
            congestion: Congestion::default(),
            link: LinkMonitor::default(),
            reach: OwnerReach::new(),
            deciders: None,
            flows: BTreeMap::new(),
        }
    }

    /// Opens one more connection to it.
    pub(super) async fn connect(&self, sink: EventSink) -> Result<Connection, Loss> {
        self.connect_with(self.metrics.traffic.clone(), sink).await
    }

    /// The same, with these counters.
    pub(super) async fn connect_with(
        &self,
        traffic: Traffic,
        sink: EventSink,
    ) -> Result<Connection, Loss> {
        let (host, config) = (&self.host, &self.config);
        match &self.keeper {
            Some(keeper) => Connection::through(keeper, host, config, traffic, sink).await,
            None => Connection::open(host, config, traffic, sink).await,
        }
    }

    /// Adds to a call's trace, and to the metrics.
    pub(crate) fn note(&self, call: &str, what: What) {
        self.takeovers.measure(&self.metrics.control, call, &what);
        self.trace.note_on(&self.config.name, call, what);
    }

    /// Traces the new owner of a call, and counts a takeover if the call had another owner.
    pub(super) fn note_owner(
        &self,
        call: &str,
        appointment: &Appointment,
        why: Why,
        before: Option<NodeId>,
    ) {
        let Appointment { owner, epoch, .. } = *appointment;
        if let Some(before) = before.filter(|before| *before != owner) {
            self.metrics.control.takeover(why);
            if why == Why::OwnerDied {
                self.takeovers.begin(call, before);
            }
        }
        self.note(call, What::Appointed { owner, epoch, why });
    }

    /// Adds to the trace of all calls on this switch.
    pub(crate) fn note_gate(&self, text: &str) {
        self.trace.note_switch(&self.config.name, text);
    }

    /// The commands that had an idempotency key, across all attachments.
    pub(super) fn keys(&self) -> MutexGuard<'_, Keys> {
        self.keys.locked()
    }

    /// The epoch of a call; none if it is not known.
    pub(crate) fn epoch(&self, call: &str) -> Option<u64> {
        self.table().get(call).map(|known| known.info.epoch)
    }

    /// The call that a channel belongs to; the channel itself if it is unknown.
    pub(super) fn call_of(&self, channel: &str) -> String {
        let table = self.table();
        table.get(channel).map_or(channel, |known| table.call_of(known)).to_owned()
    }

    pub(crate) fn table(&self) -> MutexGuard<'_, Table> {
        self.table.locked()
    }

    /// The attachment that sends commands to the switch.
    ///
    /// # Errors
    /// If this node is not attached to it.
    pub(crate) fn attachment(&self) -> Result<Arc<Attachment>, Refusal> {
        let attachment = self.attachment.locked().clone();
        attachment.ok_or_else(|| Refusal::SwitchUnavailable {
            switch: self.config.name.clone(),
            detail: "this node is not attached to it".to_owned(),
        })
    }

    /// Whether this node is attached.
    pub(crate) fn is_attached(&self) -> bool {
        self.attachment.locked().is_some()
    }

    /// Whether the switch is behind with this node's commands.
    pub(super) fn is_behind(&self) -> bool {
        self.attachment().is_ok_and(|attachment| attachment.connection().is_behind())
    }

    /// Lets commands through, now that the table is complete.
    pub(crate) fn attach(&self, attachment: Arc<Attachment>) {
        self.metrics.control.fence(attachment.fence());
        self.note_gate("this node attached to the switch");
        *self.attachment.locked() = Some(attachment);
        self.metrics.attached.set(1);
        self.metrics.attachments.inc();
        self.work.notify_one();
    }

    /// Forgets the channels, which another node will track.
    pub(crate) fn detach(&self) {
        let before = { self.attachment.locked().take() };
        if before.is_some() {
            self.note_gate("this node detached from the switch");
        }
        self.table().clear();
        self.takeovers.forget_all();
        self.metrics.attached.set(0);
        self.metrics.control.fence(Fence::None);
        self.metrics.channels.set(0);
    }

    /// Handles an event from the switch, in the task that reads the socket.
    pub(crate) fn event(&self, event: Event<'_>) {
        let (change, channels, fence) = {
            let mut table = self.table();
            let change = table.apply(event);
            (change, table.len(), table.fence())
        };
        self.metrics.channels.set(channels as u64);
        self.follow(change);
        if let Some(failed) = self.outcomes.hear(fence, event)
            && let Some(channel) = event.get(names::UNIQUE_ID)
        {
            self.note(&self.call_of(&channel.text()), failed);
        }
    }

    /// Reads a channel that no event has described.
    pub(crate) async fn learn(&self, uuid: &str) -> Result<(), Refusal> {
        if let Some(dump) = self.attachment()?.dump(uuid).await? {
            self.refresh(uuid, &dump, false);
        }
        Ok(())
    }

    /// Applies a channel's `uuid_dump`. `raised` says whether this node raised its epoch
    /// beforehand.
    pub(crate) fn refresh(&self, uuid: &str, dump: &ChannelDump, raised: bool) {
        let change = self.table().refresh(uuid, dump, raised);
        self.follow(change);
    }

    /// Rereads a call whose epoch another party has raised, to learn who controls it.
    pub(crate) async fn read_again(&self, call: &str) {
        let Ok(attachment) = self.attachment() else { return };
        match attachment.dump(call).await {
            Ok(Some(dump)) => {
                let is_strict = attachment.fence() == Fence::Strict;
                let pause_ms = if is_strict { 0 } else { EPOCH_RAISED_PAUSE_MS };
                let not_before = Instant::now() + Duration::from_millis(pause_ms);
                let is_claimed =
                    |table: &Table| table.get(call).is_some_and(|known| known.claim.is_some());
                let (change, is_ejected) = {
                    let mut table = self.table();
                    let was_claimed = is_claimed(&table);
                    let change = table.read_again(call, &dump, not_before);
                    (change, was_claimed && !is_claimed(&table))
                };
                if is_ejected {
                    let text =
                        "the switch took the call from its owner and sent it to the fallback";
                    self.note(call, What::Lease { text: short(text) });
                }
                self.follow(change);
            }
            Ok(None) => self.vanished(call),
            Err(refusal) => {
                self.table().unread.insert(call.to_owned());
                tracing::debug!(call, "cannot read the call from the switch again: {refusal}")
            }
        }
    }

    /// Reads the call's progress and flow from its channel.
    pub(crate) async fn read_progress(&self, call: &str) {
        let Ok(attachment) = self.attachment() else { return };
        let parked_us = self.table().parked_us(call);
        let (progress, flow) = tokio::join!(attachment.progress(call), attachment.flow(call));
        if let Ok(flow) = flow {
            self.table().note_flow(call, parked_us, flow);
        }
        match progress {
            Ok(Some(progress)) => self.table().note_progress(call, parked_us, &progress),
            Ok(None) => self.vanished(call),
            // The owner will soon ask too.
            Err(refusal) => tracing::debug!(
                call,
                "cannot read from the switch how far the call's flow is: {refusal}"
            ),
        }
    }

    /// Ends a channel that the switch does not know any more.
    pub(crate) fn vanished(&self, uuid: &str) {
        let change = self.table().vanished(uuid);
        if change.for_owner.is_some() {
            tracing::info!(
                switch = self.config.name,
                channel = uuid,
                "a call ended, but the switch sent no event about it"
            );
            self.metrics.traffic.gaps.inc();
        }
        self.follow(change);
    }

    pub(super) fn follow(&self, change: Change) {
        if change.lost {
            self.metrics.traffic.gaps.inc();
            tracing::debug!(
                switch = self.config.name,
                "cannot control a channel: there are too many channels, or its UUID cannot be used"
            );
        }
        if change.needs_work {
            self.work.notify_one();
        }
        if change.recorded {
            self.services.iter().for_each(|service| service.recorded(&self.config.name));
        }
        if let Some((_, event)) = &change.for_owner
            && let Some(what) = What::of_event(&event.kind)
        {
            self.note(&event.call, what);
        }
        if let Some((owner, event)) = change.for_owner
            && let Err(refusal) = self.peers.send_event(owner, event)
        {
            // The owner asks for a snapshot when it has not heard of a step for too long.
            self.metrics.traffic.gaps.inc();
            tracing::debug!(
                switch = self.config.name, %owner,
                "cannot send an event to the call's owner: {refusal}"
            );
        }
    }
}

impl SwitchFacts for (&Switch, &Attachment) {
    fn has_channel(&self, uuid: &str) -> bool {
        self.0.table().get(uuid).is_some()
    }

    fn is_parked(&self, uuid: &str) -> bool {
        self.0.table().get(uuid).is_some_and(|channel| channel.info.parked)
    }

    fn is_bridged(&self, uuid: &str) -> bool {
        self.0.table().get(uuid).is_some_and(|channel| channel.info.bridged_to.is_some())
    }

    fn has_application(&self, name: &str) -> bool {
        self.1.has_application(name)
    }

    fn fence(&self) -> Fence {
        self.1.fence()
    }

    fn in_epochs(&self, channels: &[&str]) -> Vec<InEpoch> {
        self.0.table().in_epochs(channels)
    }

    fn epoch_in(&self, uuid: &str) -> Option<InEpoch> {
        self.0.table().epoch_in(uuid)
    }

    fn enqueue(&self, uuid: &str, event_uuid: &str) -> Result<(), Refusal> {
        self.0.table().enqueue(uuid, event_uuid)
    }

    fn dequeue(&self, uuid: &str, event_uuid: &str) {
        self.0.table().dequeue(uuid, event_uuid);
    }
}
