//! The agents of mod_fifo (its outbound members), with the `ringall` strategy and one call per
//! agent. This follows the module's source, not a recording, and fires no `fifo::info` for agents.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use crate::api::ReplyTo;
use crate::attempt::AttemptId;
use crate::cause::Cause;
use crate::channel::{Channel, DialPurpose, Doing, Uuid};
use crate::dial_string::{DialLeg, DialString};
use crate::ledger::HungUpBy;
use crate::separate;
use crate::switch::{Switch, Timer};
use crate::time::Time;

/// Agents in all queues together: more than one switch has sessions for.
const AGENTS_MAX: usize = 10_000;

/// How often mod_fifo looks for free agents while callers wait.
const POLL: Duration = Duration::from_secs(1);

/// The variable that identifies an agent, in its dial string and on its leg.
const AGENT_ID: &str = "fifo_outbound_uuid";

/// The agents of all queues.
#[derive(Debug, Default)]
pub(crate) struct Agents {
    all: Vec<Agent>,
    /// By caller.
    ringing: BTreeMap<Uuid, Round>,
    last_round: u64,
    is_polling: bool,
}

/// One attempt to reach the free agents for a caller.
#[derive(Debug)]
struct Round {
    number: u64,
    ring_seconds: u64,
    /// The agents whose dial strings have yet to be expanded.
    unexpanded: VecDeque<Agent>,
    legs: Vec<DialLeg>,
    attempt: Option<AttemptId>,
}

/// Splits a dial string that ends with `${lua(...)}` into its start and the script's command line.
/// Scripts can take time, which an ordinary expansion in the emulator cannot.
fn split_script(dial_string: &str) -> Option<(&str, &str)> {
    dial_string.strip_suffix(")}")?.split_once("${lua(")
}

#[derive(Debug, Clone)]
struct Agent {
    queue: String,
    id: String,
    /// Expanded for each call.
    dial_string: String,
    ring_seconds: u64,
    wrap_up: Duration,
    /// Failed attempts since the last answer.
    failures: u64,
    state: State,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum State {
    FreeFrom(Time),
    RingsFor(Uuid),
    /// Busy until this leg has ended and the wrap-up time is over.
    Answered(Uuid),
}

impl Agents {
    /// Agents are in a database, so they stay logged in when the switch restarts.
    pub(crate) fn restart(&mut self) {
        self.all.iter_mut().for_each(|agent| agent.state = State::FreeFrom(Time(0)));
        self.ringing.clear();
        self.is_polling = false;
    }

    fn of<'a>(&'a self, queue: &'a str) -> impl Iterator<Item = &'a Agent> {
        self.all.iter().filter(move |agent| agent.queue == queue)
    }

    /// Frees the agents that ring for a caller, and then lets `update` change each.
    fn release(&mut self, caller: &Uuid, mut update: impl FnMut(&mut Agent)) -> Option<AttemptId> {
        let ringing = State::RingsFor(caller.clone());
        for agent in self.all.iter_mut().filter(|agent| agent.state == ringing) {
            agent.state = State::FreeFrom(Time(0));
            update(agent);
        }
        self.ringing.remove(caller)?.attempt
    }
}

impl Switch {
    /// `fifo_member add <queue> <dial string> [<calls> [<ring seconds> [<wrap-up seconds>]]]` and
    /// `fifo_member del <queue> <dial string>`
    pub(crate) fn api_fifo_member(&mut self, argument: &str) -> String {
        let words = separate::words(argument, 8);
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let [verb @ ("add" | "del"), queue, dial_string, ref numbers @ ..] = words[..] else {
            return "-ERR Invalid!\n".into();
        };
        let id = DialString::parse(dial_string).variable(AGENT_ID).map(str::to_owned);
        let id = id.unwrap_or_else(|| format!("{:x}", md5::compute(dial_string)));
        self.agents.all.retain(|agent| agent.queue != queue || agent.id != id);
        if verb == "add" {
            if self.agents.all.len() >= AGENTS_MAX {
                return "-ERR too many members\n".into();
            }
            let number = |index: usize| numbers.get(index)?.parse().ok();
            self.agents.all.push(Agent {
                queue: queue.to_owned(),
                id,
                dial_string: dial_string.to_owned(),
                ring_seconds: number(1).unwrap_or(60),
                wrap_up: Duration::from_secs(number(2).unwrap_or(5)),
                failures: 0,
                state: State::FreeFrom(self.now),
            });
            self.wake_fifo();
        }
        "+OK\n".into()
    }

    /// `fifo count|list [<queue>]`, with the fields that fipple reads.
    pub(crate) fn api_fifo(&self, argument: &str) -> String {
        let mut words = argument.split_ascii_whitespace();
        let (verb, wanted) = (words.next(), words.next());
        let waiting = self.waiting_callers();
        let staffed = self.agents.all.iter().map(|agent| agent.queue.as_str());
        let mut queues: BTreeSet<_> =
            staffed.chain(waiting.iter().map(|(queue, _)| *queue)).collect();
        queues.retain(|queue| wanted.is_none_or(|wanted| wanted == *queue));
        let callers = |queue: &str| -> Vec<&Channel> {
            waiting.iter().filter(|(own, _)| *own == queue).map(|(_, caller)| *caller).collect()
        };
        let count = |queue: &&str| {
            format!("{queue}:0:{}:{}:0:0\n", callers(queue).len(), self.agents.of(queue).count())
        };
        match verb {
            Some("count") if queues.is_empty() => "none\n".into(),
            Some("count") => queues.iter().map(count).collect(),
            Some("list") => {
                let all = queues.iter().map(|queue| self.fifo_xml(queue, &callers(queue)));
                format!("<fifo_report>\n{}</fifo_report>\n", all.collect::<String>())
            }
            _ => "-USAGE: list|count [<fifo name>]\n".into(),
        }
    }

    fn fifo_xml(&self, queue: &str, callers: &[&Channel]) -> String {
        let mut xml = format!("<fifo name=\"{queue}\">\n<outbound>\n");
        for Agent { failures, dial_string, .. } in self.agents.of(queue) {
            xml += &format!("<member outbound-fail-count=\"{failures}\">{dial_string}</member>\n");
        }
        xml += "</outbound>\n<callers>\n";
        for Channel { uuid, variables, .. } in callers {
            let since = variables.get("fifo_timestamp").unwrap_or_default();
            xml += &format!("<caller uuid=\"{uuid}\" timestamp=\"{since}\"></caller>\n");
        }
        xml + "</callers>\n</fifo>\n"
    }

    /// The callers and their queues, the longest wait first.
    fn waiting_callers(&self) -> Vec<(&str, &Channel)> {
        let mut waiting = Vec::new();
        for channel in self.channels.values().filter(|channel| channel.hangup.is_none()) {
            for frame in &channel.stack {
                if let Doing::Fifo { name } = &frame.doing {
                    waiting.push((frame.since, name.as_str(), channel));
                }
            }
        }
        waiting.sort_by_key(|(since, ..)| *since);
        waiting.into_iter().map(|(_, queue, channel)| (queue, channel)).collect()
    }

    /// Makes sure that mod_fifo looks for free agents soon.
    pub(crate) fn wake_fifo(&mut self) {
        if !self.agents.all.is_empty() && !self.agents.is_polling {
            self.agents.is_polling = true;
            self.arm(self.now + POLL, Timer::Fifo);
        }
    }

    /// Rings the free agents of each queue for its first caller.
    pub(crate) fn ring_agents(&mut self) {
        self.agents.is_polling = false;
        let mut first = BTreeMap::new();
        for (queue, caller) in self.waiting_callers() {
            first.entry(queue.to_owned()).or_insert_with(|| caller.uuid.clone());
        }
        for (queue, caller) in first {
            self.wake_fifo();
            if !self.agents.ringing.contains_key(&caller) {
                self.ring_for(&queue, &caller);
            }
        }
    }

    fn is_free(&self, agent: &Agent) -> bool {
        match &agent.state {
            State::FreeFrom(time) => *time <= self.now,
            State::RingsFor(_) => false,
            State::Answered(leg) => self.ledger.call(leg).is_none_or(|record| {
                record.ended.is_some_and(|ended| ended + agent.wrap_up <= self.now)
            }),
        }
    }

    fn ring_for(&mut self, queue: &str, caller: &Uuid) {
        let free = self.agents.of(queue).filter(|agent| self.is_free(agent));
        let unexpanded: VecDeque<Agent> = free.cloned().collect();
        let Some(ring_seconds) = unexpanded.iter().map(|agent| agent.ring_seconds).max() else {
            return;
        };
        for agent in &mut self.agents.all {
            if unexpanded.iter().any(|free| free.id == agent.id) {
                agent.state = State::RingsFor(caller.clone());
            }
        }
        self.agents.last_round += 1;
        let number = self.agents.last_round;
        let round = Round { number, ring_seconds, unexpanded, legs: Vec::new(), attempt: None };
        self.agents.ringing.insert(caller.clone(), round);
        self.expand_agents(caller);
    }

    /// Expands dial strings up to the next script, and dials after the last one.
    fn expand_agents(&mut self, caller: &Uuid) {
        while let Some(round) = self.agents.ringing.get(caller) {
            let Some(agent) = round.unexpanded.front() else { return self.dial_agents(caller) };
            let dial_string = agent.dial_string.clone();
            if let Some((_, script)) = split_script(&dial_string) {
                return self.run_api(ReplyTo::Fifo(round.number), &format!("lua {script}"));
            }
            let expanded = self.expand(caller, None, &dial_string);
            self.add_agent_legs(caller, &expanded);
        }
    }

    /// The script in a dial string has ended. The caller may have left meanwhile.
    pub(crate) fn agent_expanded(&mut self, number: u64, output: &str) {
        let found = self.agents.ringing.iter().find(|(_, round)| round.number == number);
        if let Some((caller, round)) = found
            && let Some(agent) = round.unexpanded.front()
            && let Some((start, _)) = split_script(&agent.dial_string)
        {
            let (caller, expanded) = (caller.clone(), format!("{start}{output}"));
            self.add_agent_legs(&caller, &expanded);
            self.expand_agents(&caller);
        }
    }

    fn add_agent_legs(&mut self, caller: &Uuid, expanded: &str) {
        let Some(round) = self.agents.ringing.get_mut(caller) else { return };
        let Some(agent) = round.unexpanded.pop_front() else { return };
        let own = DialString::parse(expanded);
        for mut leg in own.groups.into_iter().flatten() {
            leg.variables.extend(own.variables.iter().cloned());
            leg.variables.push((AGENT_ID.to_owned(), agent.id.clone()));
            round.legs.push(leg);
        }
    }

    fn dial_agents(&mut self, caller: &Uuid) {
        let Some(round) = self.agents.ringing.get_mut(caller) else { return };
        let (seconds, legs) = (round.ring_seconds, std::mem::take(&mut round.legs));
        let mut variables = vec![("originate_timeout".to_owned(), seconds.to_string())];
        for name in ["caller_id_name", "caller_id_number"] {
            let value = self.variable(caller, name).unwrap_or_default();
            variables.push((format!("origination_{name}"), value));
        }
        let purpose = DialPurpose::Fifo { caller: caller.clone() };
        match self.begin_attempt(DialString { variables, groups: vec![legs] }, purpose) {
            Ok(attempt) => {
                if let Some(round) = self.agents.ringing.get_mut(caller) {
                    round.attempt = Some(attempt);
                }
            }
            Err(_) => self.agents_failed(caller),
        }
    }

    /// No agent has answered. The caller keeps waiting.
    pub(crate) fn agents_failed(&mut self, caller: &Uuid) {
        let now = self.now;
        self.agents.release(caller, |agent| {
            agent.failures += 1;
            agent.state = State::FreeFrom(now + agent.wrap_up + POLL);
        });
    }

    /// The caller has left the queue.
    pub(crate) fn stop_ringing_agents(&mut self, caller: &Uuid) {
        if let Some(attempt) = self.agents.release(caller, |_| {}) {
            self.abandon_attempt(attempt, Cause::named("ORIGINATOR_CANCEL"));
        }
    }

    /// Bridges the caller to the agent's leg. The call ends with that bridge.
    pub(crate) fn agent_answered(&mut self, caller: &Uuid, attempt: AttemptId, leg: &Uuid) {
        let id = self.variable(leg, AGENT_ID).unwrap_or_default();
        self.agents.release(caller, |agent| {
            if agent.id == id {
                (agent.failures, agent.state) = (0, State::Answered(leg.clone()));
            }
        });
        let frames = self.channels.get_mut(caller).map(|channel| &mut channel.stack);
        let mut frames = frames.into_iter().flatten();
        let Some(frame) = frames.find(|frame| matches!(frame.doing, Doing::Fifo { .. })) else {
            return self.hang_up(leg, Cause::named("ORIGINATOR_CANCEL"), HungUpBy::Switch);
        };
        (frame.doing, frame.until) = (Doing::Dialling { attempt, outlives_caller: false }, None);
        let now_s = self.wall_micros() / 1_000_000;
        self.set_variable(caller, "fifo_status", "TALKING");
        self.set_variable(caller, "fifo_epoch_start_bridge", now_s.to_string());
        self.set_variable(caller, "hangup_after_bridge", "true");
        self.dialled_leg_won(caller, attempt, leg, "");
    }
}
