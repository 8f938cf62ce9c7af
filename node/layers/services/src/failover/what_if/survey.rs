//! Asks the switches what their configuration and their gateways really are.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use fipple_control::calls::Calls;
use fipple_control::switch::{EMERGENCY_GATEWAYS, PROBE, states_of_gateways};
use fipple_pbx::carriers::state::GATEWAYS;
use fipple_pbx::catalog::Listed;
use fipple_protocol::{Inert, inert};
use futures_util::future::join_all;
use tokio::time::timeout;

use super::facts::Gateways;

/// How long a switch may take for all its replies. They normally take milliseconds.
const REPLY_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Default)]
pub(super) struct Survey {
    pub(super) gateways: Gateways,
    pub(super) own_ip: Option<IpAddr>,
    /// Where a self-managed switch asks about phones.
    pub(super) urls: Vec<String>,
}

/// The surveys of those switches that reply in time, by name.
pub(super) async fn of_all(calls: &Calls, switches: Vec<Listed>) -> BTreeMap<String, Survey> {
    let own = calls.clone();
    let ask = async move {
        let one = async |switch: Listed| {
            let survey = timeout(REPLY_TIMEOUT, survey(&own, &switch)).await.ok()??;
            Some((switch.name, survey))
        };
        join_all(switches.into_iter().map(one)).await
    };
    calls.on_control_thread(ask).await.into_iter().flatten().collect()
}

async fn survey(calls: &Calls, switch: &Listed) -> Option<Survey> {
    let ask = async |command: Inert| calls.ask_switch(&switch.name, command).await.ok();
    let mut found = Survey::default();
    let states = states_of_gateways(&ask(GATEWAYS.into()).await?);
    found.gateways.states.clone_from(&states);
    // A standby's gateway is always up. Only its pings show whether it reaches the carrier.
    for (name, state) in found.gateways.states.iter_mut().filter(|(_, it)| !it.registers()) {
        state.is_silent |= states.get(&format!("{name}{PROBE}")).is_some_and(|it| !it.is_up);
    }
    for variable in EMERGENCY_GATEWAYS {
        let name = ask(inert!("global_getvar {}", variable)).await?;
        found.gateways.emergency.push(name.trim().to_owned());
    }
    if switch.home().is_none() {
        found.own_ip = ask("global_getvar local_ip_v4".into()).await?.trim().parse().ok();
        let xml = ask("xml_locate configuration configuration name xml_curl.conf".into()).await?;
        found.urls = xml.split('"').filter(|it| it.ends_with("/fetch")).map(Into::into).collect();
    }
    Some(found)
}
