//! The steward of a switch: the node that looks after its prepaid credit, text messages and faxes.
//!
//! That is the attached node, if it is a full member that keeps all accounts. For an edge, a router
//! or an older release, another full member does the work through it, and polls instead of hearing
//! events. Nodes can disagree for a while, so everything that a steward does is safe to repeat.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_base::duty::{Duty, prefer};
use fipple_cluster::{Cluster, Member, Members, Role};
use fipple_control::calls::Calls;
use fipple_control::switch::service::SwitchService;
use fipple_pbx::catalog::Catalog;
use fipple_protocol::esl::{Event, names};
use fipple_protocol::{Inert, NodeId};
use fipple_store::documents::{ACCOUNT_DATABASE, Documents};
use futures_util::StreamExt;
use futures_util::future::{AbortHandle, abortable};
use futures_util::stream::FuturesUnordered;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::feature::{Feature, Inboxes, Startup};

/// How often an attached steward looks without an event. One can be lost with a connection.
const LOOK_INTERVAL: Duration = Duration::from_secs(10);

/// The shortest time between two looks, so that many events make one.
const LOOK_PAUSE: Duration = Duration::from_millis(20);

/// Signals that an attached switch has work for its steward.
#[derive(Clone, Default)]
pub(crate) struct Wakeups {
    /// A pot needs a node.
    pub(crate) credit: watch::Sender<()>,
    /// A text message waits in a file.
    pub(crate) spool: watch::Sender<()>,
}

#[async_trait]
impl SwitchService for Wakeups {
    fn subclasses(&self) -> &'static [&'static str] {
        &["fipple::credit", "fipple::spool"]
    }

    fn event(&self, _: &str, event: Event<'_>) {
        let is_credit = event.get(names::EVENT_SUBCLASS).is_some_and(|it| it.is("fipple::credit"));
        if is_credit { &self.credit } else { &self.spool }.send_replace(());
    }
}

/// The switches, as stewards reach them. Cloning is cheap.
#[derive(Clone)]
pub(crate) struct Stewards {
    pub(crate) cluster: Cluster,
    pub(crate) calls: Calls,
    pub(crate) documents: Documents,
    pub(crate) catalog: Catalog,
    pub(crate) wakeups: Wakeups,
}

fn has_switch(member: &Member, switch: &str) -> bool {
    member.switches.iter().any(|fact| fact.name == switch)
}

impl Stewards {
    /// The members at this moment.
    pub(crate) fn members(&self) -> Arc<Members> {
        self.cluster.members().borrow().clone()
    }

    /// The names of all switches. The catalog lags behind the members' facts, and nodes of earlier
    /// releases choose an account's home switch from those.
    pub(crate) fn switches(&self) -> BTreeSet<String> {
        let (members, listed) = (self.members(), self.catalog.now());
        let facts = members.all.values().flat_map(|one| &one.switches).map(|fact| &fact.name);
        facts.chain(listed.iter().map(|switch| &switch.name)).cloned().collect()
    }

    /// Whether a living node is attached to a switch.
    pub(crate) fn is_reachable(&self, switch: &str) -> bool {
        self.members().attached_to(switch).next().is_some()
    }

    /// Whether an edge can control a switch. A thief can make a stolen edge report anything.
    pub(crate) fn is_of_edge(&self, switch: &str) -> bool {
        self.catalog.now().get(switch).is_some_and(|switch| switch.edge.is_some())
            || self
                .members()
                .all
                .values()
                .any(|one| one.role == Role::Edge && has_switch(one, switch))
    }

    /// Whether a switch may spend an account's money, whichever node is attached.
    pub(crate) fn may_serve(&self, switch: &str, account: &str) -> bool {
        self.catalog.may_serve(switch, account)
    }

    /// The order in which members would do some work: those that keep all accounts, if any do.
    fn ranking(&self, work: &str) -> Vec<NodeId> {
        let keep_all = self.documents.replicas(ACCOUNT_DATABASE);
        Duty::Steward { work }.ranking(&self.cluster, keep_all.as_ref())
    }

    /// The node for some work that one node should do, such as binding to an SMSC.
    pub(crate) fn chosen_for(&self, work: &str) -> Option<NodeId> {
        self.cluster.elect(&self.ranking(work))
    }

    /// Whether that is this node.
    pub(crate) fn is_chosen_for(&self, work: &str) -> bool {
        self.chosen_for(work) == Some(self.cluster.local())
    }

    /// Waits until something is true that depends on the members.
    pub(crate) async fn wait_until(&self, is_true: impl Fn() -> bool) {
        let mut members = self.cluster.members();
        while !is_true() {
            // What members keep is in documents.
            if let Ok(Err(_stopped)) = timeout(LOOK_INTERVAL, members.changed()).await {
                sleep(LOOK_INTERVAL).await;
            }
        }
    }

    /// Whether this node is the steward of a switch.
    pub(crate) fn is_steward(&self, switch: &str) -> bool {
        let (members, local) = (self.members(), self.cluster.local());
        let attached: Vec<_> = members.attached_to(switch).map(|member| member.id).collect();
        let mut ranking = self.ranking(switch);
        prefer(&mut ranking, &|node| attached.contains(&node));
        // During a takeover two are attached, and each puts itself first.
        prefer(&mut ranking, &|node| node == local && attached.contains(&node));
        !attached.is_empty() && self.cluster.elect(&ranking) == Some(local)
    }

    /// Runs an API command on a switch, through whichever node is attached.
    ///
    /// # Errors
    /// Why there is no answer. The command may have run all the same.
    pub(crate) async fn run(
        &self,
        switch: &str,
        command: Inert,
        patience: Duration,
    ) -> Result<String, String> {
        if !self.is_reachable(switch) {
            return Err(format!("no node is attached to switch {switch}"));
        }
        let (calls, name) = (self.calls.clone(), switch.to_owned());
        let ask = async move { calls.ask_switch(&name, command).await };
        match timeout(patience, self.calls.on_control_thread(ask)).await {
            Ok(answer) => answer.map_err(|refusal| refusal.to_string()),
            Err(_) => Err(format!("switch {switch} did not answer in time")),
        }
    }

    /// Waits until a switch may have work. Without events, that is after `interval`.
    pub(crate) async fn wait_for_work(
        &self,
        switch: &str,
        wakeup: &mut watch::Receiver<()>,
        interval: Duration,
    ) {
        let local = self.cluster.local();
        if self.members().attached_to(switch).any(|member| member.id == local) {
            // With or without a signal, it is time to look.
            let _ = timeout(LOOK_INTERVAL, wakeup.changed()).await;
            sleep(LOOK_PAUSE).await;
            wakeup.mark_unchanged();
        } else {
            sleep(interval).await;
        }
    }

    /// Works for each switch while this node is its steward, until it is canceled.
    pub(crate) async fn for_each_switch<Work: Future<Output = ()>>(
        &self,
        work: impl Fn(String) -> Work,
    ) {
        let mut members = self.cluster.members();
        let mut own: BTreeMap<String, AbortHandle> = BTreeMap::new();
        let mut working = FuturesUnordered::new();
        loop {
            members.mark_unchanged();
            let mut wanted = self.switches();
            wanted.retain(|switch| self.is_steward(switch));
            own.retain(|switch, handle| {
                let goes_on = wanted.remove(switch);
                if !goes_on {
                    handle.abort();
                }
                goes_on
            });
            for switch in wanted {
                let (work, handle) = abortable(work(switch.clone()));
                working.push(work);
                own.insert(switch, handle);
            }
            tokio::select! {
                biased;
                Some(_) = working.next() => {}
                Ok(()) = members.changed() => {}
                // What members keep is in documents.
                () = sleep(LOOK_INTERVAL) => {}
            }
        }
    }
}

impl Feature for Wakeups {
    fn listen(&self, inboxes: &mut Inboxes) {
        inboxes.pbx.calls.add_service(Arc::new(self.clone()));
    }

    fn start(self: Box<Self>, node: &mut Startup<'_>) -> Result<(), Error> {
        node.provide(Stewards {
            cluster: node.tasks.cluster.clone(),
            calls: node.pbx.calls.clone(),
            documents: node.pbx.store.documents.clone(),
            catalog: node.pbx.catalog.clone(),
            wakeups: *self,
        });
        Ok(())
    }
}
