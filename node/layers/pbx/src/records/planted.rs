//! Bugs that the simulator plants here, to test its checkers.

use fipple_cluster::net::Host;
use fipple_cluster::planted::Planted;
use fipple_crdt::Write;

/// The voicemail messages that a node stores.
pub(super) fn stored_messages(host: &Host, messages: Vec<Write>) -> Vec<Write> {
    let again = |message: Write| {
        let document = format!("{}-{}", message.document, host.clock.unix_ms());
        [message.clone(), Write { document, ..message }]
    };
    match host.planted {
        Some(Planted::LosesMessages) => Vec::new(),
        Some(Planted::DoublesMessages) => messages.into_iter().flat_map(again).collect(),
        _ => messages,
    }
}
