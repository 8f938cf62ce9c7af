//! Draws the machines of a scenario, as far as its settings leave them open.

use fipple_determinism::Stream;

use super::{ClockSetting, Scenario};

/// How many of a million seeds have edges, if they have enough nodes.
const EDGES_PPM: u32 = 300_000;

/// How many of a million seeds with edges let them keep the office's account, as
/// docs/office/phones.md tells operators to.
const EDGES_KEEP_OFFICE_PPM: u32 = 700_000;

/// How many of a million seeds have a second zone.
const FAR_PPM: u32 = 250_000;

/// How many of a million seeds have managed switches.
const MANAGED_PPM: u32 = 150_000;

/// How many of a million seeds begin with two protocol versions, and how many are upgraded later.
const UPGRADED_PPM: u32 = 150_000;

/// How many of a million switches have scripts from the release before.
const OLD_SCRIPTS_PPM: u32 = 150_000;

/// How many of a million nodes have a clock that is slightly off.
const ODD_CLOCK_PPM: u32 = 300_000;

impl Scenario {
    pub(super) fn draw_machines(&mut self, seed: u64) {
        self.draw_counts(&mut Stream::new(seed, "machines"));
        self.draw_roles(&mut Stream::new(seed, "roles"));
        self.draw_versions(&mut Stream::new(seed, "versions"));
        let mut draw = Stream::new(seed, "clocks");
        if self.is_open("clocks") && self.clocks.is_empty() {
            self.clocks = (1..=self.nodes).filter_map(|node| clock(&mut draw, node)).collect();
        }
        if self.is_open("script_pause_ms") {
            self.script_pause_ms = *draw.choose(&[0, 0, 1, 3]).unwrap_or(&0);
        }
    }

    /// Whether the seed may draw a setting.
    pub(super) fn is_open(&self, setting: &str) -> bool {
        !self.given.contains(setting)
    }

    fn draw_counts(&mut self, draw: &mut Stream) {
        // Replacing one of two machines leaves no second copy to judge.
        let nodes = draw.in_range(if self.archive.is_off() { 2..=5 } else { 3..=4 }) as usize;
        let switches = *draw.choose(&[1, 2, 2, 2, 3]).unwrap_or(&2);
        let lists = [
            &self.edges,
            &self.far,
            &self.upgraded,
            &self.upgraded_on_restart,
            &self.managed,
            &self.old_scripts,
        ];
        // Settings that name machines were checked against the default numbers.
        if lists.iter().any(|list| !list.is_empty())
            || !self.clocks.is_empty()
            || !self.faults.is_empty()
        {
            return;
        }
        if self.is_open("nodes") {
            self.nodes = nodes;
        }
        if self.is_open("switches") {
            self.switches = switches;
        }
    }

    fn draw_roles(&mut self, draw: &mut Stream) {
        // The scenario's own faults and roles may need any node to be a plain full member.
        if !self.faults.is_empty() || !self.far.is_empty() || !self.managed.is_empty() {
            return;
        }
        // Two full members are left, through which the edges reach each other.
        if self.is_open("edges") && self.nodes > 2 && draw.happens(EDGES_PPM) {
            self.edges = (draw.in_range(3..=self.nodes as u64) as usize..=self.nodes).collect();
            if self.is_open("edges_keep_office") {
                self.edges_keep_office = draw.happens(EDGES_KEEP_OFFICE_PPM);
            }
        }
        let full: Vec<_> = self.full_members().map(|node| node + 1).collect();
        if self.is_open("far") && full.len() > 1 && draw.happens(FAR_PPM) {
            self.far = full[draw.in_range(1..=full.len() as u64 - 1) as usize..].to_vec();
        }
        // The archive's machines have to be replaceable.
        if self.is_open("managed") && self.archive.is_off() && draw.happens(MANAGED_PPM) {
            self.managed = full.into_iter().filter(|number| *number <= self.switches).collect();
        }
    }

    fn draw_versions(&mut self, draw: &mut Stream) {
        if self.is_open("upgraded") && draw.happens(UPGRADED_PPM) {
            self.upgraded = (1..=self.nodes).filter(|_| draw.happens(500_000)).collect();
        }
        if self.is_open("upgraded_on_restart") && draw.happens(UPGRADED_PPM) {
            self.upgraded_on_restart = (1..=self.nodes).collect();
        }
        // Those scripts have neither streams nor tie lines.
        let needs_new_scripts = !self.streams.is_off() || self.workload.tie_calls_per_100_s > 0;
        if self.is_open("old_scripts") && !needs_new_scripts {
            let switches = 1..=self.switches;
            self.old_scripts = switches.filter(|_| draw.happens(OLD_SCRIPTS_PPM)).collect();
        }
    }
}

fn clock(draw: &mut Stream, node: usize) -> Option<ClockSetting> {
    draw.happens(ODD_CLOCK_PPM).then(|| ClockSetting {
        node,
        offset_ms: draw.in_range(0..=4_000) as i64 - 2_000,
        // Quartz is within 100 ppm.
        drift_ppm: draw.in_range(0..=200) as i32 - 100,
    })
}
