//! Members in one process, and a network between them that loses messages.

use super::*;
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128};

/// Members in one process, and a network between them that loses messages.
struct Simulation {
    now_ms: u64,
    nodes: BTreeMap<NodeId, Prober>,
    /// By time and order: to, from, message.
    under_way: BTreeMap<(u64, u64), (NodeId, NodeId, ProbeMessage)>,
    sent: u64,
    /// Milliseconds that a message takes.
    latency_ms: u64,
    lost_percent: u64,
    /// From, to.
    cut: BTreeSet<(NodeId, NodeId)>,
    /// Those whose machine gives them no time at all, and loses what arrives.
    still: BTreeSet<NodeId>,
    /// Who found whom to be what, and when.
    verdicts: Vec<(u64, NodeId, NodeId, Verdict)>,
}

fn id(n: u8) -> NodeId {
    NodeId::from_bytes(xxh3_128(&[n]).to_le_bytes())
}

impl Simulation {
    fn new(count: u8, lost_percent: u64) -> Self {
        Self::at_a_distance(count, lost_percent, 20)
    }

    fn at_a_distance(count: u8, lost_percent: u64, latency_ms: u64) -> Self {
        let nodes = (0..count).map(|n| (id(n), Prober::new(id(n), 100))).collect();
        let mut simulation = Self {
            now_ms: 0,
            nodes,
            under_way: BTreeMap::new(),
            sent: 0,
            latency_ms,
            lost_percent,
            cut: BTreeSet::new(),
            still: BTreeSet::new(),
            verdicts: Vec::new(),
        };
        for node in 0..count {
            for other in 0..count {
                simulation.input(
                    id(node),
                    Input::Joined { node: id(other), incarnation: 100, is_full: true },
                );
                simulation.input(id(node), Input::Heard(id(other)));
            }
        }
        simulation.run(1_000);
        simulation.verdicts.clear();
        simulation
    }

    fn input(&mut self, node: NodeId, input: Input) {
        let Some(prober) = self.nodes.get_mut(&node) else { return };
        for effect in prober.handle(self.now_ms, input) {
            match effect {
                Effect::Send { to, message } => self.send(node, to, message),
                Effect::Changed { node: about, verdict } => {
                    self.verdicts.push((self.now_ms, node, about, verdict));
                }
                Effect::Refuted { .. } => {}
            }
        }
    }

    fn send(&mut self, from: NodeId, to: NodeId, message: ProbeMessage) {
        self.sent += 1;
        let lost = xxh3_64_with_seed(&self.sent.to_le_bytes(), 7) % 100 < self.lost_percent;
        if !lost && !self.cut.contains(&(from, to)) {
            self.under_way.insert((self.now_ms + self.latency_ms, self.sent), (to, from, message));
        }
    }

    fn run(&mut self, duration_ms: u64) {
        let end_ms = self.now_ms + duration_ms;
        while self.now_ms < end_ms {
            self.now_ms += 10;
            while let Some(first) =
                self.under_way.first_entry().filter(|first| first.key().0 <= self.now_ms)
            {
                let (to, from, message) = first.remove();
                if !self.still.contains(&to) {
                    self.input(to, Input::Received { from, message });
                }
            }
            let is_due = |(node, prober): &(&NodeId, &Prober)| {
                prober.next_tick_ms() <= self.now_ms && !self.still.contains(node)
            };
            for node in self.nodes.iter().filter(is_due).map(|(node, _)| *node).collect::<Vec<_>>()
            {
                self.input(node, Input::Tick);
            }
        }
    }

    fn all_agree(&self, about: NodeId, verdict: Verdict) -> bool {
        let others = self.nodes.iter().filter(|(node, _)| **node != about);
        others.into_iter().all(|(_, prober)| prober.verdict(about) == Some(verdict))
    }
}

/// Lets time pass for a prober to which nothing comes.
fn pass(prober: &mut Prober, until_ms: u64) -> Vec<Effect> {
    let since_ms = prober.clock_ms.unwrap_or_default();
    let ticks = (since_ms..=until_ms).step_by(PROBE_TICK_MS as usize).chain([until_ms]);
    ticks.flat_map(|now_ms| prober.handle(now_ms, Input::Tick)).collect()
}

#[test]
fn a_death_is_known_everywhere_within_a_second_and_a_little_later_where_much_is_lost() {
    for (count, lost_percent, within_ms) in
        [(2, 0, 1_000), (3, 0, 1_000), (10, 0, 1_000), (10, 5, 1_500), (40, 5, 1_500)]
    {
        let mut simulation = Simulation::new(count, lost_percent);
        let dead = id(1);
        simulation.nodes.remove(&dead);
        simulation.run(within_ms);
        assert!(simulation.all_agree(dead, Verdict::Down), "{count} nodes, {lost_percent}% lost");
        let accused: BTreeSet<_> =
            simulation.verdicts.iter().map(|(_, _, about, _)| *about).collect();
        assert_eq!(accused, BTreeSet::from([dead]), "{count} nodes, {lost_percent}% lost");
    }
}

#[test]
fn a_death_is_known_a_little_later_if_one_of_the_watchers_dies_too() {
    for count in [3, 5, 20] {
        for phase_ms in (0..PROBE_TURNS_MS).step_by(70) {
            let mut simulation = Simulation::new(count, 0);
            simulation.run(phase_ms);
            let neighbours: Vec<_> = simulation.nodes.keys().copied().take(2).collect();
            neighbours.iter().for_each(|node| drop(simulation.nodes.remove(node)));
            simulation.run(1_000 + PROBE_INTERVAL_MS);
            let are_missed =
                neighbours.iter().all(|node| simulation.all_agree(*node, Verdict::Down));
            assert!(are_missed, "{count} nodes, {phase_ms} ms later");
        }
    }
}

#[test]
fn half_of_all_may_die_at_once_and_their_watchers_with_them() {
    let mut simulation = Simulation::new(40, 0);
    (0..20).for_each(|n| drop(simulation.nodes.remove(&id(n))));
    simulation.run(2_500);
    assert!((0..20).all(|n| simulation.all_agree(id(n), Verdict::Down)));
    assert!((20..40).all(|n| simulation.all_agree(id(n), Verdict::Alive)));
}

#[test]
fn a_node_that_is_cut_off_knows_within_two_seconds_that_it_is_alone() {
    let mut simulation = Simulation::new(30, 0);
    for other in (1..30).map(id) {
        simulation.cut.extend([(id(0), other), (other, id(0))]);
    }
    simulation.run(2_000);
    let alone = &simulation.nodes[&id(0)];
    assert!(alone.members.values().all(|member| member.verdict == Verdict::Down));
    assert!(
        (1..30).map(id).all(|node| simulation.nodes[&id(1)].verdict(node) != Some(Verdict::Down))
    );
}

#[test]
fn a_node_that_stood_still_takes_nobody_for_dead() {
    let mut simulation = Simulation::new(10, 0);
    simulation.still.insert(id(3));
    simulation.run(10_000);
    simulation.still.clear();
    simulation.verdicts.clear();
    simulation.run(5_000);
    let accused = simulation.verdicts.iter().filter(|(.., verdict)| *verdict == Verdict::Down);
    assert_eq!(accused.count(), 0, "{:?}", simulation.verdicts);
    assert!((0..10).all(|n| simulation.all_agree(id(n), Verdict::Alive)));
}

#[test]
fn loss_kills_nobody_in_ten_minutes() {
    for count in [2, 10] {
        let mut simulation = Simulation::new(count, 5);
        simulation.run(600_000);
        assert_eq!(simulation.verdicts, []);
    }
}

#[test]
fn loss_kills_nobody_who_is_as_far_away_as_a_satellite() {
    for latency_ms in [225, 300] {
        let mut simulation = Simulation::at_a_distance(5, 5, latency_ms);
        simulation.run(600_000);
        assert_eq!(simulation.verdicts, [], "{latency_ms} ms away");
    }
}

#[test]
fn a_link_that_is_cut_one_way_or_both_kills_nobody() {
    let mut simulation = Simulation::new(6, 0);
    simulation.cut.insert((id(0), id(1)));
    simulation.cut.extend([(id(2), id(3)), (id(3), id(2))]);
    simulation.run(60_000);
    assert_eq!(simulation.verdicts, []);
}

#[test]
fn every_member_watches_three_and_is_watched_by_three() {
    let simulation = Simulation::new(20, 0);
    let mut watchers = BTreeMap::new();
    for prober in simulation.nodes.values() {
        assert_eq!(prober.watched.as_ref().unwrap().len(), PROBE_WATCHERS);
        prober.watched.iter().flatten().for_each(|node| *watchers.entry(*node).or_insert(0) += 1);
    }
    assert_eq!(watchers.len(), 20);
    assert!(watchers.values().all(|count| *count == PROBE_WATCHERS), "{watchers:?}");
}

#[test]
fn a_member_is_pinged_as_often_by_three_watchers_as_by_one() {
    for count in [2, 3, 5, 20] {
        let mut simulation = Simulation::new(count, 0);
        let before = simulation.sent;
        simulation.run(60_000);
        let pings_of_each = (simulation.sent - before) / 2 / u64::from(count);
        let expected = 60_000 / PROBE_INTERVAL_MS;
        assert!(
            (expected * 3 / 4..=expected).contains(&pings_of_each),
            "{pings_of_each} pings, {count} nodes"
        );
    }
}

#[test]
fn a_prober_rests_until_the_next_ping_is_due() {
    let mut prober = Prober::new(id(0), 1);
    prober.handle(0, Input::Joined { node: id(1), incarnation: 1, is_full: true });
    prober.handle(0, Input::Heard(id(1)));
    assert_eq!(prober.next_tick_ms(), PROBE_TICK_MS, "it has not yet chosen whom to watch");
    let effects = prober.handle(PROBE_TICK_MS, Input::Tick);
    let [Effect::Send { message: ProbeMessage::Ping { nonce }, .. }] = effects[..] else {
        panic!("{effects:?}")
    };
    assert_eq!(prober.next_tick_ms(), PROBE_TICK_MS + PROBE_INTERVAL_MS, "for the answer");
    let message = ProbeMessage::Ack { nonce, next_ping_ms: Some(u64::MAX) };
    prober.handle(60, Input::Received { from: id(1), message });
    assert_eq!(prober.next_tick_ms(), 60 + PROBE_TURNS_MS);
}

#[test]
fn the_accused_refutes_and_everybody_believes_it() {
    let mut simulation = Simulation::new(8, 0);
    let (liar, accused) = (id(2), id(5));
    // Nobody else has heard from the accused of late, or they would not believe it.
    for other in (0..8).map(id).filter(|other| *other != accused) {
        let prober = simulation.nodes.get_mut(&other).unwrap();
        prober.members.get_mut(&accused).unwrap().heard_at_ms = None;
    }
    for other in (0..8).map(id) {
        let message = ProbeMessage::Down { target: accused, incarnation: 100 };
        simulation.send(liar, other, message);
    }
    simulation.run(1_000);
    let believed =
        simulation.verdicts.iter().filter(|(.., verdict)| *verdict == Verdict::Down).count();
    assert!(believed > 0, "nobody believed the accusation, so nothing was refuted");
    assert!(simulation.all_agree(accused, Verdict::Alive));
    assert!(simulation.nodes[&accused].incarnation > 100);
}

#[test]
fn who_has_just_heard_a_member_does_not_believe_that_it_is_down_and_lets_it_know() {
    let mut prober = Prober::new(id(0), 1);
    for node in [id(1), id(2)] {
        prober.handle(0, Input::Joined { node, incarnation: 1, is_full: true });
        prober.handle(0, Input::Heard(node));
    }
    let message = ProbeMessage::Down { target: id(2), incarnation: 1 };
    let accusation = Input::Received { from: id(1), message: message.clone() };
    pass(&mut prober, PROBE_RECENT_MS - 1);
    let effects = prober.handle(PROBE_RECENT_MS - 1, accusation.clone());
    assert_eq!(effects, [Effect::Send { to: id(2), message }]);
    assert_eq!(prober.verdict(id(2)), Some(Verdict::Alive));
    prober.handle(PROBE_RECENT_MS, accusation);
    assert_eq!(prober.verdict(id(2)), Some(Verdict::Down));
}

#[test]
fn an_edge_is_not_believed_about_others() {
    let (edge, accused) = (id(1), id(2));
    let mut prober = Prober::new(id(0), 1);
    for node in [edge, accused, id(3)] {
        prober.handle(0, Input::Joined { node, incarnation: 1, is_full: node != edge });
        prober.handle(0, Input::Heard(node));
    }
    pass(&mut prober, PROBE_RECENT_MS);
    let mut hear = |message| {
        let effects = prober.handle(PROBE_RECENT_MS, Input::Received { from: edge, message });
        (prober.verdict(accused), effects)
    };
    let (verdict, _) = hear(ProbeMessage::Down { target: accused, incarnation: 1 });
    assert_eq!(verdict, Some(Verdict::Alive));
    hear(ProbeMessage::Alive { target: accused, incarnation: u64::MAX });
    let (_, effects) = hear(ProbeMessage::Down { target: id(0), incarnation: u64::MAX });
    assert_eq!(effects, [], "nobody could outbid that");

    let check = prober.members[&accused].check.as_ref().expect("this node looks for itself");
    let message = ProbeMessage::AckFor { target: accused, nonce: check.nonce };
    prober.handle(PROBE_RECENT_MS, Input::Received { from: edge, message });
    pass(&mut prober, PROBE_RECENT_MS + PROBE_CHECK_MS);
    assert_eq!(prober.verdict(accused), Some(Verdict::Down), "it answers nobody but the edge");
    assert_eq!(prober.members[&accused].incarnation, 1);
}

#[test]
fn a_member_that_was_just_down_is_not_believed_about_others() {
    let (returned, accused) = (id(1), id(2));
    let mut prober = Prober::new(id(0), 1);
    for node in [returned, accused] {
        prober.handle(0, Input::Joined { node, incarnation: 1, is_full: true });
        prober.handle(0, Input::Heard(node));
    }
    prober.handle(0, Input::Stopped(returned));
    pass(&mut prober, PROBE_RECENT_MS);
    let message = ProbeMessage::Down { target: accused, incarnation: 1 };
    prober.handle(PROBE_RECENT_MS, Input::Received { from: returned, message });
    assert_eq!(prober.verdict(accused), Some(Verdict::Alive));
    assert!(prober.members[&accused].check.is_some(), "this node looks for itself");
}

#[test]
fn everybody_is_told_until_they_say_that_they_know() {
    let mut prober = Prober::new(id(0), 1);
    for node in [id(1), id(2), id(3)] {
        prober.handle(0, Input::Joined { node, incarnation: 1, is_full: true });
        prober.handle(0, Input::Heard(node));
    }
    let told = |effects: &[Effect], node| {
        let is_told = |effect: &&Effect| {
            matches!(
                effect,
                Effect::Send { to, message: ProbeMessage::Down { .. } } if *to == node
            )
        };
        effects.iter().filter(is_told).count()
    };
    let effects = prober.handle(0, Input::Stopped(id(3)));
    assert_eq!([id(1), id(2)].map(|node| told(&effects, node)), [1, 1]);
    let message = ProbeMessage::Noted { target: id(3), incarnation: 1 };
    prober.handle(10, Input::Received { from: id(1), message });
    let effects = pass(&mut prober, PROBE_INTERVAL_MS + 10);
    assert_eq!([id(1), id(2)].map(|node| told(&effects, node)), [0, 1]);
}

#[test]
fn a_partition_heals_without_a_word_from_gossip() {
    let mut simulation = Simulation::new(9, 0);
    let cut_off = id(4);
    for other in (0..9).map(id) {
        simulation.cut.extend([(cut_off, other), (other, cut_off)]);
    }
    simulation.run(10_000);
    assert!(simulation.all_agree(cut_off, Verdict::Down));
    simulation.cut.clear();
    simulation.run(3_000);
    for node in (0..9).map(id) {
        assert!(simulation.all_agree(node, Verdict::Alive), "{node}");
    }
}

#[test]
fn a_new_life_counts_at_once_and_an_old_one_never() {
    let mut prober = Prober::new(id(0), 1);
    prober.handle(0, Input::Joined { node: id(1), incarnation: 50, is_full: true });
    prober.handle(0, Input::Heard(id(1)));
    prober.handle(10, Input::Stopped(id(1)));
    assert_eq!(prober.verdict(id(1)), Some(Verdict::Down));
    prober.handle(20, Input::Joined { node: id(1), incarnation: 50, is_full: true });
    assert_eq!(prober.verdict(id(1)), Some(Verdict::Down));
    prober.handle(30, Input::Joined { node: id(1), incarnation: 51, is_full: true });
    assert_eq!(prober.verdict(id(1)), Some(Verdict::Alive));
    let message = ProbeMessage::Down { target: id(1), incarnation: 50 };
    let effects = prober.handle(40, Input::Received { from: id(2), message });
    assert_eq!(prober.verdict(id(1)), Some(Verdict::Alive), "that was its earlier life");
    let message = ProbeMessage::Alive { target: id(1), incarnation: 51 };
    assert_eq!(effects, [Effect::Send { to: id(2), message }], "the accuser learns of the new one");
}

#[test]
fn who_is_only_heard_of_is_down_after_a_while() {
    let mut prober = Prober::new(id(0), 1);
    prober.handle(0, Input::Joined { node: id(1), incarnation: 1, is_full: true });
    pass(&mut prober, PROBE_UNHEARD_MS - 1);
    assert_eq!(prober.verdict(id(1)), Some(Verdict::Unheard));
    pass(&mut prober, PROBE_UNHEARD_MS);
    assert_eq!(prober.verdict(id(1)), Some(Verdict::Down));
}

#[test]
fn a_member_that_cannot_be_dialled_is_checked_though_nobody_has_said_that_it_died() {
    let mut prober = Prober::new(id(0), 1);
    let all: Vec<_> = (1..=PROBE_WATCHERS as u8 + 1).map(id).collect();
    for node in all.iter().copied() {
        prober.handle(0, Input::Joined { node, incarnation: 1, is_full: true });
        prober.handle(0, Input::Heard(node));
    }
    let watched = prober.choose_watched();
    let dead = *all.iter().find(|node| !watched.contains(node)).unwrap();
    let mut now_ms = 0;
    let mut later = |prober: &mut Prober, by_ms: u64| {
        let end_ms = now_ms + by_ms;
        while now_ms < end_ms {
            now_ms += PROBE_TICK_MS;
            watched.iter().for_each(|node| drop(prober.handle(now_ms, Input::Heard(*node))));
            prober.handle(now_ms, Input::Tick);
        }
        now_ms
    };
    let at_ms = later(&mut prober, PROBE_UNREACHED_MS / 2);
    prober.handle(at_ms, Input::Unreached(dead));
    later(&mut prober, 2 * PROBE_CHECK_MS);
    assert_eq!(prober.verdict(dead), Some(Verdict::Alive), "it was heard a moment ago");
    let at_ms = later(&mut prober, PROBE_UNREACHED_MS);
    prober.handle(at_ms, Input::Unreached(dead));
    later(&mut prober, 2 * PROBE_CHECK_MS);
    assert_eq!(prober.verdict(dead), Some(Verdict::Down));
}
