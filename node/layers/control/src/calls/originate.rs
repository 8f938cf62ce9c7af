//! Starts a call from any node.

use std::time::Duration;

use fipple_protocol::NodeId;
use fipple_protocol::call::Flow;
use fipple_protocol::peer::{IdempotencyKey, OriginateCommand, Refusal, Request};
use tokio::time::{Instant, sleep};

use super::route::{COMMAND_DEADLINE_MS, COMMAND_RETRY_MS, text};
use super::{Calls, Running};
use crate::switch::attachment::originate_deadline;
use crate::switch::identifiers::random_uuid;

/// A call that has been started.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Originated {
    /// The channel that was answered.
    pub uuid: String,
    /// This request did nothing: the call had already been started under the same key.
    pub repeated: bool,
}

impl Calls {
    /// As [`Calls::originate_once`], without a key.
    ///
    /// # Errors
    /// If the call was not started.
    pub async fn originate(&self, originate: OriginateCommand) -> Result<String, Refusal> {
        self.originate_once(originate, None).await.map(|originated| originated.uuid)
    }

    /// Starts a call, only once for each key, and waits for an answer. Returns the uuid of the
    /// channel that answered.
    ///
    /// # Errors
    /// If the call was not started. With a key, also if it is unknown whether the call already
    /// exists.
    pub async fn originate_once(
        &self,
        originate: OriginateCommand,
        key: Option<&IdempotencyKey>,
    ) -> Result<Originated, Refusal> {
        let running = self.running()?;
        if let Some(flow) = originate.flow.as_deref().filter(|flow| !self.has_flow(flow)) {
            let flows: Vec<_> = self.inner.flows.keys().map(String::as_str).collect();
            let detail = format!("there is no flow {flow:?}, only {}", flows.join(", "));
            return Err(Refusal::InvalidArgument { detail });
        }
        let uuid = key.map(IdempotencyKey::call_uuid);
        let started = match &uuid {
            Some(uuid) => self.started(&running, uuid).await?,
            None => None,
        };
        let (switch, node) = match started {
            Some(there) => there,
            None => running.attached_to(originate.switch.as_deref()).await?,
        };
        let deadline = originate_deadline(&originate);
        let request = Request::Originate { switch, originate, uuid: uuid.clone() };
        match (text(running.peers.request(node, request, deadline).await), uuid) {
            (Err(Refusal::Repeated { started, .. }), Some(uuid)) => {
                Ok(Originated { uuid: started.unwrap_or(uuid), repeated: true })
            }
            (started, _) => started.map(|uuid| Originated { uuid, repeated: false }),
        }
    }

    /// Starts an account's call on the first of its switches that a node reaches, and waits for an
    /// answer. A takeover delays the call, but neither loses it nor moves it away from the
    /// account's queues and parked calls. A call that rings through a takeover counts as answered.
    ///
    /// # Errors
    /// If the call was not started, or not answered.
    pub async fn originate_among(
        &self,
        switches: &[String],
        originate: OriginateCommand,
    ) -> Result<(), Refusal> {
        let running = self.running()?;
        let members = running.peers.members().borrow().clone();
        let mut switch = switches.iter().find(|it| members.reach(it)).cloned();
        let uuid = random_uuid(&self.inner.host)?;
        let until = Instant::now() + Duration::from_millis(COMMAND_DEADLINE_MS);
        loop {
            let (name, node) = running.attached_to(switch.as_deref()).await?;
            switch = Some(name.clone());
            let (originate, deadline) = (originate.clone(), originate_deadline(&originate));
            let request = Request::Originate { switch: name, originate, uuid: Some(uuid.clone()) };
            let refusal = match text(running.request(node, request, deadline).await) {
                Ok(_) | Err(Refusal::Repeated { .. }) => return Ok(()),
                Err(
                    refusal @ (Refusal::TimedOut { .. }
                    | Refusal::Unreachable { .. }
                    | Refusal::SwitchUnavailable { .. }),
                ) => refusal,
                Err(refusal) => return Err(refusal),
            };
            sleep(Duration::from_millis(COMMAND_RETRY_MS)).await;
            if self.started(&running, &uuid).await?.is_some() {
                return Ok(());
            }
            if Instant::now() >= until {
                return Err(refusal);
            }
        }
    }

    /// Whether calls can follow a flow. Every node has the same flows.
    fn has_flow(&self, name: &str) -> bool {
        name.is_empty() || name == Flow::ACCOUNT || self.inner.flows.contains_key(name)
    }

    /// The switch that has a call under this uuid, and the node attached to it. Any attached switch
    /// would do for a new call, but an earlier request under the same key may have chosen another
    /// one.
    async fn started(
        &self,
        running: &Running,
        uuid: &str,
    ) -> Result<Option<(String, NodeId)>, Refusal> {
        let deadline = Instant::now() + Duration::from_millis(COMMAND_DEADLINE_MS);
        match self.locate(running, uuid, deadline).await {
            Ok((_, location)) => Ok(Some((location.switch, location.attached))),
            Err(Refusal::UnknownChannel { .. }) => Ok(None),
            Err(refusal) => Err(refusal),
        }
    }
}
