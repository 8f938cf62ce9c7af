//! Flaws of an emergency gateway that the operator wrote in XML, which fipple does not edit.

use fipple_base::message;
use fipple_base::message::Message;
use fipple_protocol::Inert;

use super::scripts::{Reply, Script};

/// The command that reports them.
pub fn flaws_command(gateway: &str) -> Inert {
    Script::RESOLVER.verb("flaws").arg(gateway).line()
}

/// Each flaw in the reply, with its remedy. An older script reports none.
pub fn flaws(switch: &str, gateway: &str, reply: &str) -> Vec<Message> {
    let words = Reply(reply).body().unwrap_or_default().split_whitespace();
    let described = words.filter_map(|word| match word {
        "slow" => Some(message!(
            "emergency calls on {0} wait up to 32 s if {1} does not respond: set \
             `timer-T1X64` to 5000 in its SIP profile, and restart the profile",
            switch,
            gateway
        )),
        "dns" => Some(message!(
            "emergency calls on {0} cannot use {1} while DNS is down: give it an IP \
             address, or replace it with `fipple carrier add`",
            switch,
            gateway
        )),
        _ => None,
    });
    described.collect()
}
