//! What other modules do with an attached switch, and the events that belong to no channel.

use std::sync::Arc;

use async_trait::async_trait;
use fipple_protocol::Inert;
use fipple_protocol::esl::{Event, names};
use fipple_protocol::peer::{ChannelInfo, Refusal};

use super::attachment::Attachment;
use super::scripts::{Feature, Features, Link};

/// Work on every switch that this node is attached to.
#[async_trait]
pub trait SwitchService: Send + Sync {
    /// The subclasses of `CUSTOM` events that it needs, such as `sofia::register`. The switch sends
    /// no others.
    fn subclasses(&self) -> &'static [&'static str] {
        &[]
    }

    /// The names of other events that it needs, such as `MESSAGE_QUERY`.
    fn events(&self) -> &'static [&'static str] {
        &[]
    }

    /// Takes an event of these subclasses or names. It runs in the task that reads the socket, so
    /// it must not wait.
    fn event(&self, _switch: &str, _event: Event<'_>) {}

    /// Sees every event from these switches, including those for other services. It must not wait
    /// either.
    fn witness(&self, _switch: &str, _event: Event<'_>) {}

    /// Notes a leg that died with its switch, which cannot report it.
    fn lost(&self, _leg: &ChannelInfo, _account: &str) {}

    /// A leg whose caller was recorded has ended. Its record names the message.
    fn recorded(&self, _switch: &str) {}

    /// Works until it is canceled, which happens when this node detaches from the switch.
    async fn serve(&self, _switch: &str, _api: SwitchApi) {
        std::future::pending().await
    }
}

/// Runs API commands on an attached switch.
#[derive(Clone)]
pub struct SwitchApi(pub Arc<Attachment>);

impl SwitchApi {
    /// The whole result of a command, whatever it says.
    pub async fn run(&self, command: impl Into<Inert>) -> Result<String, Refusal> {
        self.0.api(&command.into()).await
    }

    /// [`Self::run`], for a closure that is handed its command.
    pub async fn send(&self, command: Inert) -> Result<String, Refusal> {
        self.0.api(&command).await
    }

    /// Whether its scripts had a feature when they were last asked.
    pub fn has(&self, feature: Feature) -> bool {
        self.0.has_feature(feature)
    }

    /// What its scripts can do.
    pub async fn features(&self) -> Result<Features, Refusal> {
        self.run(Features::QUESTION).await.map(Features)
    }
}

#[async_trait]
impl Link for SwitchApi {
    async fn api(&self, line: Inert) -> Result<String, Refusal> {
        self.0.api(&line).await
    }
}

/// All services of a node.
pub(crate) type Services = Arc<[Arc<dyn SwitchService>]>;

/// Gives an event to the services that need it; false if none does.
pub(crate) fn deliver(services: &Services, switch: &str, event: Event<'_>) -> bool {
    let (name, subclass) = (event.get(names::EVENT_NAME), event.get(names::EVENT_SUBCLASS));
    let mut is_delivered = false;
    for service in services.iter() {
        let (text, wanted) = match subclass {
            Some(subclass) => (Some(subclass), service.subclasses()),
            None => (name, service.events()),
        };
        if text.is_some_and(|text| wanted.iter().any(|wanted| text.is(wanted))) {
            service.event(switch, event);
            is_delivered = true;
        }
    }
    is_delivered
}
