//! The gate as held by the attached node, which presents it to the switch with every new owner.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use fipple_protocol::Inert;
use fipple_protocol::gate::{GateKey, Holder, Tenure};
use fipple_protocol::peer::Refusal;
use tokio::sync::Notify;

/// One tenure of this node, for as long as it is attached in it.
pub(crate) struct HeldGate {
    switch: String,
    key: GateKey,
    tenure: Tenure,
    is_refused: AtomicBool,
    /// Wakes the session, which reads the gate then.
    refused: Arc<Notify>,
}

impl HeldGate {
    pub(crate) fn new(switch: &str, key: GateKey, tenure: Tenure, refused: Arc<Notify>) -> Self {
        Self { switch: switch.to_owned(), key, tenure, is_refused: AtomicBool::new(false), refused }
    }

    /// The tenure, which the switch compares with its gate.
    pub(crate) fn tenure(&self) -> Tenure {
        self.tenure
    }

    /// The API command that reads the gate.
    pub(crate) fn read(&self) -> Inert {
        self.key.read()
    }

    /// Whether the switch has said that another tenure holds the gate.
    pub(crate) fn is_refused(&self) -> bool {
        self.is_refused.load(Ordering::Relaxed)
    }

    /// Judges what the switch answered to [`HeldGate::read`].
    ///
    /// # Errors
    /// If another tenure holds the gate.
    pub(crate) fn check(&self, reply: &str) -> Result<(), Refusal> {
        if GateKey::holder(reply) == Holder::Node(self.tenure) {
            Ok(())
        } else {
            Err(self.refuse())
        }
    }

    /// Triggers an immediate read of the gate, because the switch has refused this tenure. Returns
    /// the refusal for the caller.
    pub(crate) fn refuse(&self) -> Refusal {
        self.is_refused.store(true, Ordering::Relaxed);
        self.refused.notify_one();
        let detail = "this node has lost the gate".to_owned();
        Refusal::SwitchUnavailable { switch: self.switch.clone(), detail }
    }
}
