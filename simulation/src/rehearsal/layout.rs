//! The machines and switches of a system, and their sites.

use std::collections::BTreeSet;
use std::str::FromStr;

use fipple::cluster::DEFAULT_ZONE;
use fipple_pbx::catalog::Sip;
use fipple_pbx::catalog::preference::takes_remote_phones;
use fipple_pbx::catalog::stored::{ADDED_PREFIX, Added, Announced};
use fipple_services::managed::settings::Settings;
use fipple_store::documents::{CLUSTER_DATABASE, SavedDocument};

use super::saved::Saved;
use super::unusable;
use crate::engine::Place;
use crate::error::Error;

/// A zone and its machines, each of which has a node and a managed switch.
#[derive(Debug, Clone)]
pub struct Site {
    /// The zone's name.
    pub zone: String,
    /// The machines' names, the primary first.
    pub machines: Vec<String>,
    /// Whether they are edges.
    pub is_branch: bool,
}

/// Reads `ZONE=MACHINE,...`.
impl FromStr for Site {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_name = |name: &str| {
            let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
            !name.is_empty() && name.bytes().all(is_allowed)
        };
        match text.split_once('=') {
            Some((zone, machines)) if is_name(zone) && machines.split(',').all(is_name) => {
                let machines = machines.split(',').map(str::to_owned).collect();
                Ok(Self { zone: zone.to_owned(), machines, is_branch: false })
            }
            _ => Err("write a zone and its machines, such as hq=alpha,beta".to_owned()),
        }
    }
}

/// A machine with a node.
pub(super) struct Machine {
    pub(super) name: String,
    pub(super) zone: String,
    pub(super) is_edge: bool,
}

impl Machine {
    /// An edge is a branch even if nobody gave it a zone.
    pub(super) fn site(&self) -> &str {
        if self.is_edge && self.zone == DEFAULT_ZONE { &self.name } else { &self.zone }
    }
}

/// How nodes come to a switch.
pub(super) enum Control {
    /// It runs on the machine with this number.
    Managed { home: usize, is_paired: bool },
    /// `fipple switch add`.
    Added,
    /// It is in the settings of nodes.
    Configured,
}

pub(super) struct Switch {
    pub(super) name: String,
    pub(super) zone: String,
    pub(super) control: Control,
    /// Whether phones at other sites can reach it.
    pub(super) is_public: bool,
    /// Its own emergency gateways, in the order in which it tries them.
    pub(super) emergency_gateways: Vec<String>,
    /// When it came to the cluster. The oldest is the primary.
    since_ms: u64,
}

impl Switch {
    fn new(name: &str, zone: &str, control: Control, sip: &Sip, since_ms: u64) -> Self {
        Self {
            name: name.to_owned(),
            zone: zone.to_owned(),
            control,
            is_public: takes_remote_phones(sip),
            emergency_gateways: Vec::new(),
            since_ms,
        }
    }

    /// The machine on which a managed switch runs.
    pub(super) fn home(&self) -> Option<usize> {
        match self.control {
            Control::Managed { home, .. } => Some(home),
            Control::Added | Control::Configured => None,
        }
    }
}

/// Machines and switches have the numbers that they have in the simulated world.
#[derive(Default)]
pub(super) struct Layout {
    /// The first is a full member.
    pub(super) machines: Vec<Machine>,
    /// The oldest first.
    pub(super) switches: Vec<Switch>,
}

impl Layout {
    pub(super) fn of_backup(saved: &Saved) -> Self {
        let members = members(&saved.documents);
        let mut layout = Self::default();
        for (home, machine) in saved.machines.iter().enumerate() {
            // A backup does not say which member's document belongs to which machine.
            let is_own = |(_, switch): &&(bool, Announced)| match &machine.switch {
                Some(name) => switch.is_managed && switch.name == *name,
                None => !switch.is_managed && switch.zone == machine.zone,
            };
            let member = members.iter().filter(is_own).max_by_key(|(_, switch)| switch.since_ms);
            let is_edge = home > 0 && member.is_some_and(|(is_edge, _)| *is_edge);
            // A member that has been down since its peers started has no known zone.
            let zone = member.map_or(&machine.zone, |(_, switch)| &switch.zone);
            let zone = if zone.is_empty() { DEFAULT_ZONE } else { zone };
            let name = machine.name.clone();
            layout.machines.push(Machine { name, zone: zone.to_owned(), is_edge });
            let Some(name) = &machine.switch else { continue };
            let announced = member.map(|(_, switch)| switch.clone()).unwrap_or_default();
            let control = Control::Managed { home, is_paired: machine.pair.is_some() };
            let mut switch = Switch::new(name, zone, control, &announced.sip, announced.since_ms);
            let settings = Settings::salvage(machine.switch_settings.clone());
            switch.emergency_gateways.extend(settings.emergency_gateway);
            switch.emergency_gateways.extend(settings.second_emergency_gateway);
            layout.switches.push(switch);
        }
        let configured = members.iter().map(|(_, switch)| switch).filter(|it| !it.is_managed);
        let configured = configured.map(|Announced { name, zone, sip, since_ms, .. }| {
            Switch::new(name, zone, Control::Configured, sip, *since_ms)
        });
        for switch in saved.documents.iter().filter_map(added_switch).chain(configured) {
            if layout.switch_named(&switch.name).is_none() {
                layout.switches.push(switch);
            }
        }
        layout.switches.sort_by_key(|switch| switch.since_ms);
        layout
    }

    /// The machines of these sites. A switch keeps what is `known` about its namesake, and a new
    /// one inherits the emergency gateways of its zone.
    pub(super) fn of_sites(sites: &[Site], known: &Self) -> Result<Self, Error> {
        let mut sites = Vec::from_iter(sites);
        sites.sort_by_key(|site| site.is_branch);
        if sites.first().is_none_or(|site| site.is_branch) {
            return Err(unusable("a branch needs a main site: add --site ZONE=MACHINE"));
        }
        let mut layout = Self::default();
        for Site { zone, machines, is_branch } in sites {
            for name in machines {
                if layout.switch_named(name).is_some() {
                    return Err(unusable(format!("two machines are named {name}")));
                }
                let control = Control::Managed { home: layout.machines.len(), is_paired: false };
                let mut switch = Switch::new(name, zone, control, &Sip::default(), 0);
                let namesake = known.switch_named(name).map(|number| &known.switches[number]);
                switch.is_public = namesake.is_some_and(|known| known.is_public);
                if let Some(known) = namesake.or(known.switches.iter().find(|it| it.zone == *zone))
                {
                    switch.emergency_gateways.clone_from(&known.emergency_gateways);
                }
                layout.switches.push(switch);
                let machine =
                    Machine { name: name.clone(), zone: zone.clone(), is_edge: *is_branch };
                layout.machines.push(machine);
            }
        }
        Ok(layout)
    }

    pub(super) fn switch_named(&self, name: &str) -> Option<usize> {
        self.switches.iter().position(|switch| switch.name == name)
    }

    pub(super) fn site_of(&self, switch: usize) -> &str {
        let switch = &self.switches[switch];
        match switch.home() {
            Some(home) => self.machines[home].site(),
            None if switch.zone.is_empty() => self.machines[0].site(),
            None => &switch.zone,
        }
    }

    /// The sites, that of the first machine first.
    pub(super) fn sites(&self) -> Vec<&str> {
        let of_switches = (0..self.switches.len()).map(|switch| self.site_of(switch));
        let all = self.machines.iter().map(Machine::site).chain(of_switches);
        let mut seen = BTreeSet::new();
        all.filter(|site| seen.insert(*site)).collect()
    }

    /// Whether a site has only edges.
    pub(super) fn is_branch(&self, site: &str) -> bool {
        let mut own = self.machines.iter().filter(|machine| machine.site() == site).peekable();
        own.peek().is_some() && own.all(|machine| machine.is_edge)
    }

    /// The nodes and switches of a site.
    pub(super) fn places(&self, site: &str) -> Vec<Place> {
        let nodes = (0..self.machines.len()).filter(|node| self.machines[*node].site() == site);
        let switches = (0..self.switches.len()).filter(|switch| self.site_of(*switch) == site);
        nodes.map(Place::Node).chain(switches.map(Place::Switch)).collect()
    }

    /// The nodes that a switch asks about phones. Those of a self-managed one are not in a backup,
    /// so they are taken to be the nodes of its site, or else all full members.
    pub(super) fn nodes_of(&self, switch: usize) -> Vec<usize> {
        let nodes = |is_wanted: &dyn Fn(&Machine) -> bool| -> Vec<usize> {
            (0..self.machines.len()).filter(|node| is_wanted(&self.machines[*node])).collect()
        };
        let near = nodes(&|machine| machine.site() == self.site_of(switch));
        match self.switches[switch].control {
            Control::Managed { home, .. } => vec![home],
            Control::Configured if !near.is_empty() => near,
            Control::Added | Control::Configured => nodes(&|machine| !machine.is_edge),
        }
    }

    /// What the user calls each simulated machine.
    pub(super) fn names(&self) -> Vec<(Place, String)> {
        let nodes = self.machines.iter().zip(0..);
        let nodes =
            nodes.map(|(machine, node)| (Place::Node(node), format!("node {}", machine.name)));
        let switches = self.switches.iter().zip(0..);
        let switches = switches
            .map(|(switch, number)| (Place::Switch(number), format!("switch {}", switch.name)));
        nodes.chain(switches).collect()
    }
}

/// The switches that members have announced, each with whether that member is an edge.
fn members(documents: &[SavedDocument]) -> Vec<(bool, Announced)> {
    let of_cluster = || documents.iter().filter(|saved| saved.database == CLUSTER_DATABASE);
    // Only edges get keys in these documents, and keep their switch's settings in their own.
    let keys = of_cluster().filter(|saved| saved.document.starts_with("edge_secret."));
    let edges: BTreeSet<_> = keys
        .flat_map(|saved| saved.fields.values().filter_map(|wrapped| wrapped.as_object()))
        .flat_map(|wrapped| wrapped.keys().map(String::as_str))
        .collect();
    let mut all = Vec::new();
    for saved in of_cluster() {
        let Some(id) = saved.document.strip_prefix("member.") else { continue };
        let is_edge = edges.contains(id) || saved.fields.contains_key("switch_settings");
        let switches = saved.fields.get("switches").cloned().unwrap_or_default();
        let switches: Vec<Announced> = serde_json::from_value(switches).unwrap_or_default();
        all.extend(switches.into_iter().map(|switch| (is_edge, switch)));
    }
    all
}

fn added_switch(saved: &SavedDocument) -> Option<Switch> {
    let name = saved.document.strip_prefix(ADDED_PREFIX);
    let name = name.filter(|_| saved.database == CLUSTER_DATABASE)?;
    let added: Added = serde_json::from_value(saved.fields.clone().into()).ok()?;
    Some(Switch::new(name, &added.zone, Control::Added, &added.sip, added.added_at_ms))
}
