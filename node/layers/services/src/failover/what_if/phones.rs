//! Where phones go, and whether they can make emergency calls there.

use fipple_base::message;
use fipple_base::message::Message;

use super::facts::{Phones, Switch};
use super::outage::Topic::{self, Emergency};
use super::outage::{Answer, Answers, Outage, restore_or_add};

pub(super) fn judge(outage: &Outage<'_>, answers: &mut Answers) {
    for phones in outage.facts.phones.iter().filter(|phones| is_affected(outage, phones)) {
        for answer in [registration(outage, phones), emergency(outage, phones)] {
            answers.add(answer).extend(&phones.names, &phones.account);
        }
    }
    for topic in [Topic::Phones, Emergency] {
        answers.otherwise(topic.ok("No phone depends on it."));
    }
}

/// The switches that the phones try, if their settings are up to date.
fn servers(phones: &Phones) -> impl Iterator<Item = &String> {
    [&phones.switch].into_iter().chain(&phones.offered)
}

/// Phones whose own switch is down depend on their backup.
fn is_affected(outage: &Outage<'_>, phones: &Phones) -> bool {
    outage.hits(&phones.switch)
        || servers(phones).find(|it| outage.works_now(it)).is_some_and(|it| outage.hits(it))
}

/// Phones stay with a switch as long as it answers SIP, even if it has no node.
fn destination<'a>(outage: &Outage<'a>, phones: &Phones) -> Option<&'a Switch> {
    servers(phones).find_map(|switch| outage.running(switch))
}

fn remedy_without_backup(outage: &Outage<'_>, phones: &Phones) -> Message {
    let zone = outage.facts.switches.get(&phones.switch).map(|switch| &switch.zone);
    let is_spare = |it: &Switch| Some(&it.zone) == zone && outage.leaves(&it.name);
    if outage.facts.switches.values().any(is_spare) {
        "Choose a working backup with `fipple account switches`.".into()
    } else {
        restore_or_add(outage, &phones.offered)
    }
}

fn registration(outage: &Outage<'_>, phones: &Phones) -> Answer {
    let topic = Topic::Phones;
    let Some(Switch { name, doubt, .. }) = destination(outage, phones) else {
        let remedy = remedy_without_backup(outage, phones);
        return topic.fails("Phones have no working backup server.", remedy);
    };
    if outage.hits(name) {
        topic.fails(
            message!("Phones are left on switch {0}, which has no node.", name),
            "Connect a second node to that switch.",
        )
    } else if let Some(doubt) = doubt {
        topic.doubted(doubt)
    } else if phones.is_given {
        topic.ok(message!("Phones move to switch {0}, which they have been given.", name))
    } else {
        topic.unknown(
            message!("Phones move to switch {0} only if they or their proxy know it.", name),
            "Provisioned phones fetch it within an hour. For the others, `fipple account switches \
             ACCOUNT` shows what to enter.",
        )
    }
}

fn emergency(outage: &Outage<'_>, phones: &Phones) -> Answer {
    let Some(switch) = destination(outage, phones) else {
        let remedy = remedy_without_backup(outage, phones);
        return Emergency.fails("Phones have no switch left for emergency calls.", remedy);
    };
    let name = &switch.name;
    let Some(gateways) = &switch.gateways else {
        return Emergency.unreported(name);
    };
    let mut tried = phones.gateway.iter().chain(&gateways.emergency).chain(&phones.fallbacks);
    let working = tried.find_map(|it| Some((it, gateways.states.get(it).filter(|it| it.is_up)?)));
    let Some((gateway, state)) = working else {
        let verb = if switch.is_managed { "set" } else { "install" };
        return Emergency.fails(
            message!("Switch {0} has no working emergency gateway.", name),
            message!("Run `fipple switch {0} --emergency-gateway NAME` on its machine.", verb),
        );
    };
    let is_own_site = match &phones.gateway {
        Some(own) => own == gateway,
        None => outage.facts.switches.get(&phones.switch).is_none_or(|it| it.zone == switch.zone),
    };
    if let Some(doubt) = switch.doubt_about(gateway) {
        Emergency.doubted(doubt)
    } else if state.is_silent {
        Emergency.unknown(
            message!("The emergency gateway of switch {0} answers no OPTIONS requests.", name),
            "Call the carrier's test number through that switch.",
        )
    } else if is_own_site {
        Emergency
            .ok(message!("Phones that reach switch {0} have a working emergency gateway.", name))
    } else {
        Emergency.unknown(
            message!(
                "Emergency calls use the gateway of switch {0}, which may serve another site.",
                name
            ),
            "Set `pvt_emergency_gateway` of these phones to a trunk that this switch has too.",
        )
    }
}
