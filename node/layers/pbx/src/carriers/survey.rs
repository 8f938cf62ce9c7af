//! Asks switches about their gateways, through whichever nodes are attached.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use fipple_cluster::Members;
use fipple_control::calls::Calls;
use fipple_control::switch::families::TRUNK_PROFILE;
use fipple_control::switch::{PROBE, REGISTRARS, gateway_lists, gateway_names, states_of_gateways};
use fipple_protocol::{Inert, inert};
use tokio::time::timeout;

use super::gateway::MARK;
use super::trunk::Trunk;

/// How long a switch may take to reply. It normally takes milliseconds.
const REPLY_TIMEOUT: Duration = Duration::from_secs(3);

/// One round of questions. A switch lists its gateways once, however many trunks there are.
pub(super) struct Survey<'a> {
    calls: &'a Calls,
    /// The attached switches that have not failed to reply.
    reachable: BTreeSet<String>,
    /// Whether each gateway is up, by switch and place in [`gateway_lists`].
    lists: BTreeMap<(String, usize), BTreeMap<String, bool>>,
    /// Where each gateway of a switch has last registered.
    registrars: BTreeMap<String, BTreeMap<String, SocketAddr>>,
}

impl<'a> Survey<'a> {
    pub(super) fn new(calls: &'a Calls, members: &Members) -> Self {
        let reachable = members.attachments().map(|(_, fact)| fact.name.clone()).collect();
        Self { calls, reachable, lists: BTreeMap::new(), registrars: BTreeMap::new() }
    }

    async fn run(&mut self, switch: &str, command: Inert) -> Option<String> {
        let (calls, name) = (self.calls.clone(), self.reachable.get(switch)?.clone());
        let ask = async move { calls.ask_switch(&name, command).await.ok() };
        let reply = timeout(REPLY_TIMEOUT, self.calls.on_control_thread(ask)).await.ok().flatten();
        if reply.is_none() {
            self.reachable.remove(switch);
        }
        reply
    }

    /// None if the switch is out of reach, its SIP profile is down, or it lacks the gateway.
    pub(super) async fn is_up(&mut self, switch: &str, gateway: &str) -> Option<bool> {
        let profiles = gateway_lists("down").into_iter().zip(gateway_lists("up"));
        for (profile, (down, up)) in profiles.enumerate() {
            let key = (switch.to_owned(), profile);
            if !self.lists.contains_key(&key) {
                let mut all = BTreeMap::new();
                for (command, is_up) in [(down, false), (up, true)] {
                    let list = self.run(switch, command).await?;
                    all.extend(gateway_names(&list).map(|name| (name.to_owned(), is_up)));
                }
                self.lists.insert(key.clone(), all);
            }
            if let Some(is_up) = self.lists.get(&key)?.get(gateway) {
                return Some(*is_up);
            }
        }
        None
    }

    /// The first of these switches that reaches the carrier. One that the carrier refuses counts:
    /// a wrong password fails everywhere, and the standby's own registration may be in the way.
    pub(super) async fn first_able<'s>(
        &mut self,
        switches: &'s [String],
        gateway: &str,
    ) -> Option<&'s String> {
        for switch in switches {
            let Some(is_up) = self.is_up(switch, gateway).await else { continue };
            if is_up || self.is_up(switch, &format!("{gateway}{PROBE}")).await != Some(false) {
                return Some(switch);
            }
        }
        None
    }

    /// Whether a switch is set to register a gateway; none if it does not reply.
    pub(super) async fn is_registering(&mut self, switch: &str, gateway: &str) -> Option<bool> {
        let xml = self.run(switch, inert!("sofia xmlstatus gateway {}", gateway)).await?;
        Some(states_of_gateways(&xml).get(gateway).is_some_and(|state| state.registers()))
    }

    /// Whether a switch is registered with the trunk's current settings, and not earlier ones.
    pub(super) async fn is_registered(&mut self, switch: &str, trunk: &Trunk) -> bool {
        let Trunk { gateway, mark, .. } = trunk;
        let settings = inert!("sofia_gateway_data {} ivar {}", gateway, MARK);
        let status = inert!("sofia xmlstatus gateway {}", gateway);
        self.is_up(switch, gateway).await == Some(true)
            && self.run(switch, settings).await.is_some_and(|running| running.trim() == mark)
            && self.run(switch, status).await.is_some_and(|xml| xml.contains("<state>REGED<"))
    }

    /// The address that has last accepted a switch's registration.
    pub(super) async fn registrar(&mut self, switch: &str, gateway: &str) -> Option<SocketAddr> {
        if !self.registrars.contains_key(switch) {
            let dump = self.run(switch, inert!("hash_dump db {}", REGISTRARS)).await?;
            let prefix = format!("D/{REGISTRARS}_");
            let all = dump.lines().filter_map(|line| {
                let (gateway, address) = line.strip_prefix(&prefix)?.split_once('/')?;
                Some((gateway.to_owned(), address.parse().ok()?))
            });
            self.registrars.insert(switch.to_owned(), all.collect());
        }
        self.registrars.get(switch)?.get(gateway).copied()
    }

    /// Makes a switch register now. If this gets lost, it does so within two minutes.
    pub(super) async fn register(&mut self, switch: &str, gateway: &str) {
        self.run(switch, inert!("sofia profile {} register {}", TRUNK_PROFILE, gateway)).await;
    }
}
