//! Flaws of an emergency gateway that the operator wrote in XML, which fipple does not edit.

use super::scripts::{Reply, Script};

/// The command that reports them.
pub fn flaws_command(gateway: &str) -> String {
    Script::RESOLVER.verb("flaws").arg(gateway).line()
}

/// Each flaw in the reply, with its remedy. An older script reports none.
pub fn flaws(switch: &str, gateway: &str, reply: &str) -> Vec<String> {
    let words = Reply(reply).body().unwrap_or_default().split_whitespace();
    let described = words.filter_map(|word| match word {
        "slow" => Some(format!(
            "emergency calls on {switch} wait up to 32 s if {gateway} does not respond: set \
             `timer-T1X64` to 5000 in its SIP profile, and restart the profile"
        )),
        "dns" => Some(format!(
            "emergency calls on {switch} cannot use {gateway} while DNS is down: give it an IP \
             address, or replace it with `fipple carrier add`"
        )),
        _ => None,
    });
    described.collect()
}
