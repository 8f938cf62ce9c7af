//! Tells a switch how many steps each flow has. Its channels do not show whether a call waits for
//! its next step, and gets the comfort tone, or has finished its flow and waits for commands.

use std::collections::BTreeMap;
use std::sync::Arc;

use fipple_protocol::call::Flow;
use fipple_protocol::esl::Command;
use fipple_protocol::inert;
use fipple_protocol::peer::Refusal;

use crate::switch::connection::Connection;

/// Stores the lengths in the switch's hash, for `fipple_comfort.lua`. A takeover does not wait for
/// the replies: later commands on this connection run after these.
///
/// # Errors
/// If the connection takes no commands.
pub(super) fn store(
    connection: &Connection,
    flows: &BTreeMap<String, Arc<Flow>>,
) -> Result<(), Refusal> {
    for (name, flow) in flows.iter().filter(|(name, _)| *name != Flow::PARK) {
        let line = inert!("hash insert/fippleflows/{}/{}", name, flow.steps.len());
        connection.send(&[Command::Api(&line)])?;
    }
    Ok(())
}
