//! The faults of a rehearsal. Each strikes alone, and is never repaired.

use std::net::IpAddr;

use fipple_emulator::pstn::address_of;

use super::layout::{Control, Layout};
use super::office::Trunk;
use super::system::System;
use crate::engine::Place;
use crate::scenario::Fault;

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Outage {
    /// A machine loses power.
    Machine(usize),
    /// Only its node stops.
    Node(usize),
    /// A self-managed switch loses power.
    Switch(usize),
    /// A site reaches no other, but still its carriers.
    Link(String),
    /// A branch reaches nothing outside its own network.
    Uplink(String),
    /// The servers of the trunk with this name answer nothing.
    Carrier(String),
}

impl Outage {
    pub(super) fn all(system: &System) -> Vec<Self> {
        let layout = &system.layout;
        let mut all = Vec::from_iter((0..layout.machines.len()).map(Self::Machine));
        for (number, switch) in layout.switches.iter().enumerate() {
            all.push(switch.home().map_or(Self::Switch(number), Self::Node));
        }
        let sites = layout.sites();
        // Two sites have only one link.
        let cut_off = sites.iter().skip(usize::from(sites.len() <= 2));
        all.extend(cut_off.map(|site| Self::Link((*site).to_owned())));
        let branches = sites.iter().filter(|site| layout.is_branch(site));
        all.extend(branches.map(|site| Self::Uplink((*site).to_owned())));
        // Without a second trunk, the result is obvious.
        let trunks = system.dialed.iter().map(|office| system.trunks_of(*office));
        for trunk in trunks.filter(|trunks| trunks.len() > 1).flatten() {
            let outage = Self::Carrier(trunk.name.clone());
            if !all.contains(&outage) {
                all.push(outage);
            }
        }
        all
    }

    pub(super) fn name(&self, system: &System) -> String {
        let layout = &system.layout;
        match self {
            Self::Machine(machine) => format!("machine {} fails", layout.machines[*machine].name),
            Self::Node(machine) => format!("the node on {} stops", layout.machines[*machine].name),
            Self::Switch(switch) => format!("switch {} fails", layout.switches[*switch].name),
            Self::Link(site) => match layout.sites()[..] {
                [one, other] => format!("the link between {one} and {other} fails"),
                _ => format!("the links between {site} and the other sites fail"),
            },
            Self::Uplink(site) => format!("{site} loses its internet connection"),
            Self::Carrier(trunk) => format!("the carrier of trunk {trunk} is down"),
        }
    }

    /// What it does to the simulated machines and the network between them.
    pub(super) fn faults(&self, layout: &Layout) -> Vec<Fault> {
        match self {
            Self::Machine(machine) => {
                // The standby of a pair takes the switch over.
                let is_lost = |switch: &usize| match layout.switches[*switch].control {
                    Control::Managed { home, is_paired } => home == *machine && !is_paired,
                    Control::Added | Control::Configured => false,
                };
                let switches = (0..layout.switches.len()).filter(is_lost).map(Place::Switch);
                let places = switches.chain([Place::Node(*machine)]);
                places.map(|place| Fault::PowerOff { place }).collect()
            }
            Self::Node(machine) => vec![Fault::Kill { place: Place::Node(*machine) }],
            Self::Switch(switch) => vec![Fault::PowerOff { place: Place::Switch(*switch) }],
            Self::Link(site) | Self::Uplink(site) => {
                let others = layout.sites().into_iter().filter(|other| other != site);
                let others = others.flat_map(|other| layout.places(other)).collect();
                vec![Fault::Split { some: layout.places(site), others }]
            }
            Self::Carrier(_) => Vec::new(),
        }
    }

    /// Whether a phone at one site cannot reach a switch at another.
    pub(super) fn separates(&self, one: &str, other: &str) -> bool {
        matches!(self, Self::Link(site) | Self::Uplink(site) if (site == one) != (site == other))
    }

    /// The carriers' servers that a site no longer reaches.
    pub(super) fn silences(&self, system: &System, site: &str) -> Vec<IpAddr> {
        let servers = |trunk: &Trunk| {
            Vec::from_iter(trunk.gateways.iter().map(|gateway| address_of(&gateway.server)))
        };
        match self {
            Self::Uplink(own) if own == site => {
                let is_local =
                    |server: &IpAddr| matches!(server, IpAddr::V4(ip) if ip.is_private());
                system.trunks().flat_map(servers).filter(|server| !is_local(server)).collect()
            }
            Self::Carrier(name) => {
                system.trunks().filter(|trunk| trunk.name == *name).flat_map(servers).collect()
            }
            _ => Vec::new(),
        }
    }
}
