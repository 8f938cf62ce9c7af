//! Where phones go, and whether they can make emergency calls there.

use fipple_base::message;
use fipple_base::message::Message;
use fipple_control::switch::GatewayState;

use super::facts::{Phones, Switch};
use super::outage::Topic::{self, Emergency};
use super::outage::{Answer, Answers, Outage, restore_or_add};

pub(super) fn judge(outage: &Outage<'_>, answers: &mut Answers) {
    for phones in &outage.facts.phones {
        let is_affected = is_affected(outage, phones);
        if is_affected {
            answers.add(registration(outage, phones)).extend(&phones.names, &phones.account);
        }
        if is_affected || loses_emergency_route(outage, phones) {
            answers.add(emergency(outage, phones)).extend(&phones.names, &phones.account);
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

/// Where an emergency call leaves the cluster.
struct Exit<'a> {
    switch: &'a Switch,
    gateway: &'a str,
    state: &'a GatewayState,
}

/// The first working gateway for a phone on `switch`, in the order of `fipple_emergency.lua`: those
/// of that switch, and then trunks on the other switches that `is_running` accepts.
fn exit<'a>(
    outage: &Outage<'a>,
    phones: &'a Phones,
    switch: &'a Switch,
    is_running: impl Fn(&str) -> bool,
) -> Option<Exit<'a>> {
    let own = &switch.gateways.as_ref()?.emergency;
    let mut tried = phones.gateway.iter().chain(own).chain(&phones.fallbacks);
    let through = |switch: &'a Switch, gateway: &'a String| {
        let state = switch.gateways.as_ref()?.states.get(gateway).filter(|state| state.is_up)?;
        Some(Exit { switch, gateway, state })
    };
    let relayed = |gateway: &'a String| {
        let trunk = outage.facts.trunks.iter().find(|trunk| trunk.placed.gateway == *gateway)?;
        let mut relays = trunk.placed.relays_for(&switch.name)?.into_iter();
        relays.find_map(|name| {
            through(outage.facts.switches.get(&name).filter(|_| is_running(&name))?, gateway)
        })
    };
    tried.clone().find_map(|gateway| through(switch, gateway)).or_else(|| tried.find_map(relayed))
}

/// Whether the phones keep their switch, but it sends their emergency calls through the machine.
fn loses_emergency_route(outage: &Outage<'_>, phones: &Phones) -> bool {
    let today = destination(outage, phones)
        .and_then(|switch| exit(outage, phones, switch, |name| outage.works_now(name)));
    today.is_some_and(|exit| exit.switch.depends_on(outage.place))
}

fn emergency(outage: &Outage<'_>, phones: &Phones) -> Answer {
    let Some(switch) = destination(outage, phones) else {
        let remedy = remedy_without_backup(outage, phones);
        return Emergency.fails("Phones have no switch left for emergency calls.", remedy);
    };
    let name = &switch.name;
    if switch.gateways.is_none() {
        return Emergency.unreported(name);
    }
    let working = exit(outage, phones, switch, |name| outage.running(name).is_some());
    let Some(Exit { switch: last, gateway, state }) = working else {
        let verb = if switch.is_managed { "set" } else { "install" };
        return Emergency.fails(
            message!("Switch {0} has no working emergency gateway.", name),
            message!("Run `fipple switch {0} --emergency-gateway NAME` on its machine.", verb),
        );
    };
    let is_own_site = match &phones.gateway {
        Some(own) => own == gateway,
        None => outage.facts.switches.get(&phones.switch).is_none_or(|it| it.zone == last.zone),
    };
    if let Some(doubt) = switch.doubt.as_ref().or(last.doubt_about(gateway)) {
        Emergency.doubted(doubt)
    } else if state.is_silent {
        Emergency.unknown(
            message!(
                "The emergency gateway of switch {0} answers no OPTIONS requests.",
                &last.name
            ),
            "Call the carrier's test number through that switch.",
        )
    } else if is_own_site {
        Emergency
            .ok(message!("Phones that reach switch {0} have a working emergency gateway.", name))
    } else {
        Emergency.unknown(
            message!(
                "Emergency calls use the gateway of switch {0}, which may serve another site.",
                &last.name
            ),
            "Set `pvt_emergency_gateway` of these phones to a trunk that this switch has too.",
        )
    }
}
