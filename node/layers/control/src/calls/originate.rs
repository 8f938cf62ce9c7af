//! Starts a call from any node.

use std::time::Duration;

use fipple_protocol::NodeId;
use fipple_protocol::call::Flow;
use fipple_protocol::peer::{IdempotencyKey, OriginateCommand, Refusal, Request};
use tokio::time::Instant;

use super::route::{COMMAND_DEADLINE_MS, text};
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

    /// The first of these switches that a node reaches, or else any. A takeover delays a call, but
    /// does not move it away from its account's queues and parked calls.
    ///
    /// # Errors
    /// If no node is attached to it in time.
    pub async fn first_reached(&self, switches: &[String]) -> Result<String, Refusal> {
        let running = self.running()?;
        let members = running.peers.members().borrow().clone();
        let switch = switches.iter().find(|it| members.reach(it));
        Ok(running.attached_to(switch.map(String::as_str)).await?.0)
    }

    /// Makes one attempt to start a call under this uuid, and waits for an answer.
    ///
    /// # Errors
    /// `Repeated` if the attached node knows that it was started. After `TimedOut`, `Unreachable`
    /// or `SwitchUnavailable`, only the switch knows.
    pub async fn originate_as(
        &self,
        (switch, uuid): (&str, &str),
        originate: OriginateCommand,
    ) -> Result<(), Refusal> {
        let running = self.running()?;
        let (switch, node) = running.attached_to(Some(switch)).await?;
        let deadline = originate_deadline(&originate);
        let request = Request::Originate { switch, originate, uuid: Some(uuid.to_owned()) };
        text(running.request(node, request, deadline).await).map(drop)
    }

    /// A uuid for a new call.
    ///
    /// # Errors
    /// If the machine has no random numbers.
    pub fn new_uuid(&self) -> Result<String, Refusal> {
        random_uuid(&self.inner.host)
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
