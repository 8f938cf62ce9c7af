//! Keeps an application's steps from members that would mishandle them.

use fipple_base::message;
use fipple_base::message::Message;
use fipple_callflow::is_for_twilio;
use fipple_cluster::{Cluster, TWILIO_FORMAT};
use fipple_model::Step;

/// Why a call cannot have these steps yet. Members need at least the format `least` for any. One
/// that is down runs none.
pub fn older_member(cluster: &Cluster, first: Step<'_>, least: u32) -> Option<Message> {
    let format = if has_recent_step(first) { TWILIO_FORMAT } else { least };
    let members = cluster.members().borrow().clone();
    let mut live = members.all.values().filter(|member| members.is_alive(member.id));
    let node = live.find(|member| (1..format).contains(&member.document_format))?;
    Some(message!("start or upgrade node {0} first: it cannot run such calls", node.name))
}

fn has_recent_step(step: Step<'_>) -> bool {
    is_for_twilio(step) || step.children().any(|(_, child)| has_recent_step(child))
}
