use fipple_control::switch::GatewayState;
use fipple_pbx::catalog::examples::id;

use super::copies::SingleCopies;
use super::facts::{Doubt, Gateways, Node, Phones, Prepaid, RelayedPair, Switch, Trunk};
use super::outage::Topic::{Branches, Calls, Credit, Data, Emergency, Trunks};
use super::outage::Verdict::{Fails, Limited, Unknown};
use super::places::Place;
use super::*;

const OK: Verdict = Verdict::Ok;

fn name(number: u8) -> String {
    format!("m{number}")
}

/// Machines with a node and a managed switch each, and an office that uses the first two.
fn cluster(machines: u8) -> Facts {
    let mut facts = Facts::default();
    for number in 1..=machines {
        let node = Node {
            name: name(number),
            zone: "west".into(),
            place: Place::Node(id(number)),
            is_up: true,
            is_edge: false,
            relays: Vec::new(),
            single_copies: Some(SingleCopies::default()),
        };
        let standby = GatewayState { word: "NOREG".into(), is_up: true, ..GatewayState::default() };
        let states = [("telco".into(), standby)];
        let switch = Switch {
            name: name(number),
            zone: "west".into(),
            place: node.place.clone(),
            has_standby: None,
            is_managed: true,
            is_on_router: false,
            is_working: true,
            nodes: (1..=machines).map(id).collect(),
            asks: Vec::new(),
            hubs: Vec::new(),
            doubt: None,
            standby_doubt: None,
            trunk_doubts: Default::default(),
            gateways: Some(Gateways { emergency: vec!["telco".into()], states: states.into() }),
        };
        facts.nodes.insert(id(number), node);
        facts.switches.insert(name(number), switch);
    }
    let all: Vec<_> = (1..=machines).map(name).collect();
    let offered: Vec<_> = all.iter().take(2).cloned().collect();
    let free = offered.iter().map(|switch| (switch.clone(), 10)).collect();
    facts.credit.push(Prepaid { account: "Office".into(), free });
    facts.trunks.push(Trunk { registers: true, for_phones: offered.clone(), ..Trunk::default() });
    let placed = &mut facts.trunks[0].placed;
    (placed.gateway, placed.active) = ("telco".into(), vec![name(1)]);
    (placed.switches, placed.succession) = (all.clone(), all);
    facts.phones.push(Phones { switch: name(1), offered, is_given: true, ..Phones::default() });
    facts
}

impl Facts {
    fn node(&mut self, number: u8) -> &mut Node {
        self.nodes.get_mut(&id(number)).unwrap()
    }

    fn switch(&mut self, number: u8) -> &mut Switch {
        self.switches.get_mut(&name(number)).unwrap()
    }

    fn power_off(&mut self, number: u8) {
        self.node(number).is_up = false;
        self.switches.values_mut().for_each(|it| it.nodes.retain(|node| *node != id(number)));
        let switch = self.switch(number);
        (switch.is_working, switch.gateways, switch.nodes) = (false, None, Vec::new());
    }

    /// The topics that need attention on a machine. Each must come with a remedy.
    fn bad(&self, machine: &str) -> Vec<(Topic, Verdict)> {
        let machine = assess(self).into_iter().find(|it| it.nodes.join("+") == machine).unwrap();
        let bad = machine.answers.iter().filter(|answer| answer.verdict > Limited);
        bad.inspect(|it| assert!(it.remedy.is_some())).map(|it| (it.topic, it.verdict)).collect()
    }
}

/// What needs attention on the first of two machines, after one change.
fn with(change: impl FnOnce(&mut Facts)) -> Vec<(Topic, Verdict)> {
    let mut facts = cluster(2);
    change(&mut facts);
    facts.bad("m1")
}

fn failing<const N: usize>(topics: [Topic; N]) -> [(Topic, Verdict); N] {
    topics.map(|topic| (topic, Fails))
}

#[test]
fn a_lone_machine_takes_everything_with_it() {
    let all = failing([Topic::Node, Calls, Topic::Phones, Trunks, Emergency, Credit, Data]);
    assert_eq!(cluster(1).bad("m1"), all);
    assert_eq!(with(|facts| facts.power_off(2)), all);
}

fn doubt() -> Doubt {
    Doubt { text: "Blocked.".into(), remedy: "Unblock." }
}

#[test]
fn a_backup_behind_a_firewall_is_not_green() {
    let found = with(|facts| facts.switch(2).doubt = Some(doubt()));
    assert_eq!(found, [Topic::Phones, Trunks, Emergency].map(|topic| (topic, Unknown)));
    assert_eq!(with(|facts| facts.switch(1).doubt = Some(doubt())), []);
}

#[test]
fn a_standby_behind_a_firewall_is_not_green() {
    let found = with(|facts| {
        let pair = facts.switch(1);
        (pair.has_standby, pair.standby_doubt) = (Some(true), Some(doubt()));
    });
    assert_eq!(found, [Calls, Topic::Phones, Trunks, Emergency].map(|topic| (topic, Unknown)));
}

#[test]
fn with_more_machines_only_calls_in_progress_and_a_share_of_the_credit_are_lost() {
    for size in [2, 3, 100] {
        let machines = assess(&cluster(size));
        assert_eq!(machines.len(), usize::from(size));
        assert!(machines.iter().all(|machine| machine.verdict == Limited));
        let lost: Vec<_> = machines[0].answers.iter().filter(|it| it.verdict != OK).collect();
        assert_eq!(lost.iter().map(|it| it.topic).collect::<Vec<_>>(), [Calls, Credit]);
        assert!(lost[1].text.contains("50 %"), "{lost:?}");
    }
}

#[test]
fn a_second_node_is_no_second_switch() {
    let mut facts = cluster(2);
    facts.switches.remove("m2");
    assert_eq!(facts.bad("m1"), failing([Calls, Topic::Phones, Trunks, Emergency, Credit]));
    assert_eq!(assess(&facts)[1].verdict, OK);
}

#[test]
fn two_nodes_on_one_host_are_one_machine() {
    let shared = |size| {
        let mut facts = cluster(size);
        facts.switches.remove("m2");
        facts.node(2).place = Place::Node(id(1));
        facts.bad("m1+m2")
    };
    assert_eq!(shared(2), failing([Calls, Topic::Phones, Trunks, Emergency, Credit, Data]));
    assert!(shared(3).contains(&(Data, Unknown)));
}

#[test]
fn once_the_primary_is_down_its_phones_depend_on_the_backup() {
    let mut facts = cluster(3);
    facts.power_off(1);
    assert!(assess(&facts)[0].is_down);
    assert_eq!(facts.bad("m1"), [(Data, Unknown)]);
    assert_eq!(facts.bad("m2"), failing([Topic::Phones, Emergency, Credit]));
    assert_eq!(facts.bad("m3"), []);
}

#[test]
fn a_standby_counts_only_if_it_is_connected() {
    assert_eq!(with(|facts| facts.switch(1).nodes = vec![id(1)]), failing([Topic::Node]));
}

#[test]
fn a_self_managed_switch_depends_on_the_nodes_that_know_it_and_that_it_asks() {
    let apart = |nodes: &[u8], asks: &[Option<u8>]| {
        with(|facts| {
            let switch = facts.switch(1);
            (switch.is_managed, switch.place) = (false, Place::Host("west".into(), "fs".into()));
            switch.nodes = nodes.iter().copied().map(id).collect();
            switch.asks = asks.iter().map(|node| node.map(id)).collect();
        })
    };
    let both = [Topic::Node, Topic::Phones];
    assert_eq!(apart(&[1, 2], &[Some(1), Some(2)]), []);
    assert_eq!(apart(&[1, 2], &[Some(1)]), failing(both));
    assert_eq!(apart(&[1, 2], &[Some(1), None]), both.map(|topic| (topic, Unknown)));
    // Emergency calls need no node.
    assert_eq!(apart(&[1], &[Some(1)]), failing([Topic::Node, Calls, Topic::Phones, Trunks]));
}

#[test]
fn the_survivor_needs_working_gateways() {
    let change = |change: fn(&mut Gateways)| {
        with(|facts| change(facts.switch(2).gateways.as_mut().unwrap()))
    };
    assert_eq!(change(|it| it.emergency.clear()), failing([Emergency]));
    assert_eq!(change(|it| it.states.clear()), failing([Trunks, Emergency]));
    assert_eq!(with(|facts| facts.trunks[0].placed.switches.truncate(1)), failing([Trunks]));
}

/// Three machines, of which only these have the trunk.
fn pinned_to(machines: &[u8]) -> Facts {
    let mut facts = cluster(3);
    let names: Vec<_> = machines.iter().copied().map(name).collect();
    let placed = &mut facts.trunks[0].placed;
    placed.active.clone_from(&names);
    placed.succession.clone_from(&names);
    placed.switches = names;
    for other in (1..=3).filter(|number| !machines.contains(number)) {
        facts.switch(other).gateways.as_mut().unwrap().states.clear();
    }
    facts
}

#[test]
fn emergency_calls_depend_on_the_switch_that_has_their_trunk() {
    let facts = pinned_to(&[3]);
    assert_eq!(facts.bad("m3"), failing([Trunks, Emergency]));
    assert_eq!(facts.bad("m1"), []);
}

#[test]
fn a_backup_without_the_trunk_calls_through_a_switch_that_has_it() {
    assert_eq!(pinned_to(&[1, 3]).bad("m1"), []);
    assert_eq!(pinned_to(&[1]).bad("m1"), failing([Trunks, Emergency]));
}

#[test]
fn a_trunk_depends_on_the_standby_that_has_taken_it_over() {
    let mut facts = cluster(2);
    facts.switch(1).gateways = Some(Gateways::default());
    assert_eq!(facts.bad("m2"), []);
    let gateways = facts.switch(2).gateways.as_mut().unwrap();
    gateways.states.get_mut("telco").unwrap().word = "REGED".into();
    assert_eq!(facts.bad("m2"), failing([Trunks]));
}

#[test]
fn what_cannot_be_checked_is_unknown() {
    let unknown = |topics: &[Topic]| topics.iter().map(|it| (*it, Unknown)).collect::<Vec<_>>();
    assert_eq!(with(|it| it.phones[0].is_given = false), unknown(&[Topic::Phones]));
    assert_eq!(with(|it| it.trunks[0].registers = false), unknown(&[Trunks]));
    assert_eq!(with(|it| it.switch(2).gateways = None), unknown(&[Trunks, Emergency]));
    assert_eq!(with(|it| it.switch(2).zone = "east".into()), unknown(&[Emergency]));
    assert_eq!(with(|it| it.node(1).single_copies = None), unknown(&[Data]));
    assert_eq!(with(|it| it.lacks_credit = true), unknown(&[Credit]));
    let of_accounts = unknown(&[Topic::Phones, Trunks, Emergency, Data]);
    assert_eq!(with(|it| it.lacks_accounts = true), of_accounts);
}

#[test]
fn each_kind_of_data_with_one_copy_is_named() {
    let found = with(|facts| {
        facts.keys = vec![[id(1)].into(), [id(1), id(2)].into()];
        facts.databases.entry([id(1)].into()).or_default().add(|| "account.a".into());
        facts.node(1).single_copies = Some(SingleCopies { recordings: true, cdrs: true });
    });
    assert_eq!(found, failing([Data; 4]));
}

#[test]
fn a_branch_depends_on_the_full_members_that_it_reaches() {
    let mut facts = cluster(3);
    facts.node(3).is_edge = true;
    facts.node(3).relays = vec![id(1), id(2)];
    assert_eq!(facts.bad("m1"), []);
    facts.switch(3).hubs = vec![name(1)];
    assert_eq!((facts.bad("m1"), facts.bad("m2")), (failing([Branches]).into(), vec![]));
    facts.switch(3).hubs.push(name(2));
    assert_eq!(facts.bad("m1"), []);
    facts.node(3).relays.pop();
    assert_eq!((facts.bad("m1"), facts.bad("m2")), (failing([Branches]).into(), vec![]));
}

#[test]
fn members_without_a_direct_path_depend_on_their_relays() {
    let mut facts = cluster(4);
    facts.relayed.push(RelayedPair { ends: [id(1), id(2)], relays: vec![id(3), id(4)] });
    assert_eq!(facts.bad("m3"), []);
    facts.relayed[0].relays.pop();
    assert_eq!((facts.bad("m3"), facts.bad("m4")), (failing([Branches]).into(), vec![]));
}
