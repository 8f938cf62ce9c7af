//! Trunks, and the prepaid credit that pays for calls through them.

use fipple_base::message;

use super::facts::{Prepaid, Trunk};
use super::outage::Topic::{Credit, Trunks};
use super::outage::{Answer, Answers, Outage, restore_or_add};

pub(super) fn judge(outage: &Outage<'_>, answers: &mut Answers) {
    let facts = outage.facts;
    for trunk in facts.trunks.iter().filter(|trunk| is_affected(outage, trunk)) {
        answers.add_for(&trunk.name, successor(outage, trunk));
    }
    answers.otherwise(Trunks.ok("No trunk depends on it."));
    for prepaid in &facts.credit {
        if let Some(answer) = share(outage, prepaid) {
            answers.add_for(&prepaid.account, answer);
        }
    }
    if facts.lacks_credit {
        answers.add(Credit.unchecked());
    }
}

/// A standby may hold the registration although the first switch is running.
fn is_affected(outage: &Outage<'_>, Trunk { placed, .. }: &Trunk) -> bool {
    let holder = placed.holder_without(|switch| !outage.works_now(switch));
    placed.succession.iter().filter(|switch| outage.hits(switch)).any(|name| {
        placed.active.contains(name)
            || holder == Some(name.as_str())
            || outage.facts.switches.get(name).is_some_and(|it| it.registers(&placed.gateway))
    })
}

fn successor(outage: &Outage<'_>, trunk: &Trunk) -> Answer {
    let backup = trunk.for_phones.iter().find(|switch| outage.leaves(switch));
    // The backup can call out through any other switch that has the trunk.
    let is_lost = trunk.placed.switches.iter().all(|switch| outage.running(switch).is_none());
    if let Some(name) = backup.filter(|backup| is_lost && !trunk.placed.switches.contains(backup)) {
        return Trunks.fails(
            message!("Trunks are pinned to other switches, so switch {0} cannot use them.", name),
            "Remove `switches` from the carrier, or add the backup switch to it.",
        );
    }
    let holder = trunk.placed.holder_without(|switch| outage.running(switch).is_none());
    let Some(switch) = holder.and_then(|holder| outage.running(holder)) else {
        let remedy = match trunk.is_in_xml {
            true => "Replace the gateway's XML file with `fipple carrier add`.".into(),
            false => restore_or_add(outage, &trunk.placed.succession),
        };
        return Trunks.fails("Trunks have no other switch.", remedy);
    };
    let name = &switch.name;
    let Some(gateways) = &switch.gateways else {
        return Trunks.unreported(name);
    };
    if outage.hits(name) {
        Trunks.fails(
            message!("Trunks are left on switch {0}, which has no node.", name),
            "Connect a second node to that switch.",
        )
    } else if !gateways.states.get(&trunk.placed.gateway).is_some_and(|state| state.is_up) {
        Trunks.fails(
            message!("Trunks are down or missing on switch {0}.", name),
            "`fipple carriers` says why.",
        )
    } else if let Some(doubt) = switch.doubt_about(&trunk.placed.gateway) {
        Trunks.doubted(doubt)
    } else if gateways.states.get(&trunk.placed.gateway).is_some_and(|state| state.is_silent) {
        Trunks.unknown(
            message!("Carriers answer no OPTIONS requests from switch {0}.", name),
            "Check that SIP can pass between that switch and the carrier.",
        )
    } else if !trunk.registers {
        Trunks.unknown(
            message!("IP-authenticated trunks work only if the carrier knows switch {0}.", name),
            "Have the carrier accept that switch's address, and fail over to it for inbound calls.",
        )
    } else {
        Trunks.ok(message!("Trunks register from switch {0}.", name))
    }
}

/// None if none of the account's money is on a switch that fails.
fn share(outage: &Outage<'_>, prepaid: &Prepaid) -> Option<Answer> {
    let sum = |is_counted: &dyn Fn(&str) -> bool| -> u64 {
        prepaid.free.iter().filter(|(switch, _)| is_counted(switch)).map(|(_, free)| free).sum()
    };
    let (frozen, left) = (sum(&|switch| outage.hits(switch)), sum(&|switch| outage.leaves(switch)));
    (frozen > 0).then(|| match left {
        0 => Credit.fails(
            "Prepaid accounts have no credit on another switch.",
            "Give them a backup switch, or top up there with `fipple credit pay --at SWITCH`.",
        ),
        _ => {
            // In steps of ten, so that many accounts share an answer.
            let percent = (10.0 * left as f64 / (left + frozen) as f64).round() * 10.0;
            Credit.limited(message!(
                "Prepaid accounts can spend about {0} % of their balance.",
                percent
            ))
        }
    })
}
