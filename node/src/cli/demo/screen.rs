//! What the demo prints: on a terminal a table that it updates in place, elsewhere a line per
//! second, and the summary.

use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use fipple_emulator::Counts;
use serde_json::{Value, json};

use super::DemoArguments;
use super::figures::milliseconds;
use super::nodes::{NodeState, Nodes};
use super::observe::ClusterView;
use super::traffic::Traffic;
use crate::Error;
use crate::cli::terminal::table::{Table, or_dash};

/// Where lines scroll, the link is repeated this often, so that 24 rows always have it.
const LINK_EVERY_LINES: usize = 12;

/// Where the output goes.
pub(super) struct Screen {
    /// Standard output may be reserved for JSON.
    to_stderr: bool,
    /// A scripted call prints only its transcript.
    is_muted: bool,
    /// Whether it can update the table in place.
    redraws: bool,
    /// The console's.
    link: String,
    /// Height of the last table, or the lines since the link.
    lines: usize,
    last_events: u64,
    /// The number of the last kill whose takeover a line has shown to its end.
    kills_shown: usize,
}

/// Everything that a table shows.
pub(super) struct Moment<'a> {
    pub(super) arguments: &'a DemoArguments,
    pub(super) nodes: &'a Nodes,
    pub(super) traffic: &'a Traffic,
    /// One for each switch.
    pub(super) counts: Vec<Counts>,
    /// An error if no node answers.
    pub(super) view: Result<ClusterView, Error>,
    pub(super) elapsed: Duration,
}

impl Screen {
    /// With `json`, only the summary goes to standard output.
    pub(super) fn new(json: bool) -> Self {
        Self {
            to_stderr: json,
            is_muted: false,
            redraws: !json && io::stdout().is_terminal(),
            link: String::new(),
            lines: 0,
            last_events: 0,
            kills_shown: 0,
        }
    }

    /// One that prints nothing.
    pub(super) fn muted() -> Self {
        Self { is_muted: true, ..Self::new(false) }
    }

    /// Prints a line that stays.
    pub(super) fn note(&mut self, text: &str) {
        self.lines = 0;
        self.write(&format!("{text}\n"));
    }

    /// Prints the link to the console, and keeps it in view from now on.
    pub(super) fn invite(&mut self, link: String) {
        self.note(&format!(
            "\nOpen the live office (real nodes, emulated switch, no audio):\n\n    {link}\n"
        ));
        self.link = format!("Live office: {link}");
    }

    /// Shows the current state, once a second.
    pub(super) fn draw(&mut self, moment: &Moment<'_>) {
        let events: u64 = moment.counts.iter().map(|counts| counts.events_sent).sum();
        let events_a_second = events - self.last_events;
        self.last_events = events;
        if !self.redraws {
            let mut text = format!("{}\n", line(moment, events_a_second));
            if let Some(orphans) = &moment.traffic.orphans
                && self.kills_shown < moment.nodes.kills
            {
                text.push_str(&format!("        {orphans}\n"));
                if orphans.is_settled() {
                    self.kills_shown = moment.nodes.kills;
                }
            }
            self.lines += text.lines().count();
            self.write(&text);
            if self.lines >= LINK_EVERY_LINES {
                self.note(&self.link.clone());
            }
            return;
        }
        let picture = format!("{}\n\n{}", picture(moment, events_a_second), self.link);
        // Moves up to the first line of the last table, and erases it.
        let erase =
            if self.lines > 0 { format!("\x1b[{}A\x1b[J", self.lines) } else { String::new() };
        self.lines = picture.lines().count();
        self.write(&format!("{erase}{picture}\n"));
    }

    /// If the output has been closed, the demo still goes on.
    fn write(&self, text: &str) {
        if self.is_muted {
            return;
        }
        let _unseen = if self.to_stderr {
            io::stderr().write_all(text.as_bytes())
        } else {
            io::stdout().write_all(text.as_bytes())
        };
    }
}

fn line(moment: &Moment<'_>, events_a_second: u64) -> String {
    let traffic = moment.traffic;
    format!(
        "{:>4} s  {} of {} nodes running  {}  {events_a_second} events/s  {}",
        moment.elapsed.as_secs(),
        moment.nodes.alive().count(),
        moment.nodes.all.len(),
        calls(traffic),
        time_to_answer(traffic),
    )
}

/// What has become of the calls so far.
fn calls(traffic: &Traffic) -> String {
    format!(
        "{} calls started, {} completed, {} active, {} failed",
        traffic.placed,
        traffic.controlled,
        traffic.under_way(),
        traffic.faulty,
    )
}

fn time_to_answer(traffic: &Traffic) -> String {
    let time = &traffic.time_to_answer;
    if time.longest().is_zero() {
        return "no call answered yet".into();
    }
    format!(
        "time to answer: p50 {}, p99 {}, longest {}",
        milliseconds(time.percentile(50)),
        milliseconds(time.percentile(99)),
        milliseconds(time.longest()),
    )
}

fn picture(moment: &Moment<'_>, events_a_second: u64) -> String {
    let Moment { arguments, nodes, traffic, counts, view, elapsed } = moment;
    let length = arguments.duration.map(|length| format!(" of {} s", length.as_secs()));
    let length = length.unwrap_or_default();
    let mut parts = vec![format!(
        "fipple demo: running for {} s{length}, {} calls/s. Ctrl-C stops it.\n",
        elapsed.as_secs(),
        arguments.rate
    )];
    parts.push(node_table(nodes, view.as_ref().ok()));
    parts.push(String::new());
    parts.push(switch_table(traffic, counts, view.as_ref().ok()));
    parts.push(format!(
        "\n{}\n{}\nevents sent to the nodes: {events_a_second}/s",
        calls(traffic),
        time_to_answer(traffic)
    ));
    parts.extend(traffic.orphans.as_ref().map(ToString::to_string));
    parts.extend(view.as_ref().err().map(|error| format!("no node answers right now: {error}")));
    parts.join("\n")
}

fn node_table(nodes: &Nodes, view: Option<&ClusterView>) -> String {
    let mut table = Table::new(["NODE", "PID", "STATE", "CALLS OWNED", "ATTACHED TO"]);
    for node in &nodes.all {
        let state = match node.state {
            NodeState::Running => or_dash(view.and_then(|view| view.members.get(&node.name))),
            NodeState::Killed => "killed".to_owned(),
            NodeState::Restarting => "restarting".to_owned(),
        };
        let owned = view.map(|view| view.owned_by(&node.name).len());
        let attached = view
            .map(|view| view.attached_to(&node.name).join(" "))
            .filter(|names| !names.is_empty());
        table.row([
            node.name.clone(),
            node.pid().to_string(),
            state,
            or_dash(owned),
            or_dash(attached),
        ]);
    }
    table.render()
}

fn switch_table(traffic: &Traffic, counts: &[Counts], view: Option<&ClusterView>) -> String {
    let mut table =
        Table::new(["SWITCH", "ADDRESS", "ATTACHED NODE", "ACTIVE CALLS", "ENDED CALLS"]);
    for (switch, counts) in traffic.switches.iter().zip(counts) {
        let attached = view.and_then(|view| view.attached.get(&switch.name)?.clone());
        table.row([
            switch.name.clone(),
            switch.address.to_string(),
            or_dash(attached),
            counts.channels.to_string(),
            counts.channels_ended.to_string(),
        ]);
    }
    table.render()
}

/// The result of the demo.
pub(super) struct Summary {
    pub(super) lasted: Duration,
    pub(super) nodes: usize,
    pub(super) killed: usize,
    pub(super) traffic: Traffic,
}

impl Summary {
    /// For people.
    pub(super) fn text(&self) -> String {
        let Traffic { placed, controlled, faulty, steps_repeated, .. } = &self.traffic;
        let mut lines = vec![
            format!(
                "\n{placed} calls in {:.1} s on {} nodes ({} killed): {controlled} completed, \
                 {faulty} failed, {steps_repeated} steps repeated",
                self.lasted.as_secs_f64(),
                self.nodes,
                self.killed,
            ),
            time_to_answer(&self.traffic),
        ];
        lines.extend(self.traffic.orphans.as_ref().map(ToString::to_string));
        lines.extend(self.traffic.faults.iter().cloned());
        lines.join("\n")
    }

    /// For programs.
    pub(super) fn json(&self) -> Value {
        let Traffic {
            placed,
            controlled,
            faulty,
            faults,
            steps_repeated,
            time_to_answer,
            orphans,
            ..
        } = &self.traffic;
        let ms = |duration: Duration| duration.as_secs_f64() * 1000.0;
        json!({
            "duration_seconds": self.lasted.as_secs_f64(),
            "nodes": self.nodes,
            "nodes_killed": self.killed,
            "calls_started": placed,
            "calls_controlled": controlled,
            "calls_faulty": faulty,
            "faults": faults,
            "steps_repeated": steps_repeated,
            "time_to_answer_ms": {
                "p50": ms(time_to_answer.percentile(50)),
                "p99": ms(time_to_answer.percentile(99)),
                "longest": ms(time_to_answer.longest()),
            },
            "takeover": orphans.as_ref().map(|orphans| json!({
                "killed": orphans.node,
                "calls_owned": orphans.owned,
                "calls_taken_over": orphans.taken_over,
                "longest_wait_ms": ms(orphans.waits.longest()),
            })),
        })
    }

    /// An error if a call failed, or none was placed.
    pub(super) fn judge(&self) -> Result<(), Error> {
        let Traffic { placed, controlled, .. } = &self.traffic;
        if *placed == 0 {
            return Err(Error::Demo("the demo was stopped before the first call".into()));
        }
        if controlled == placed {
            return Ok(());
        }
        Err(Error::Demo(format!("{} of {placed} calls failed", placed - controlled)))
    }
}
