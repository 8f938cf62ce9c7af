//! Plays a script on an emulated switch. The transcript comes from the switch, so it is true
//! whichever nodes die.

use std::collections::VecDeque;
use std::time::Duration;

use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::party::{Note, PartyId, PartyState, Situation};
use fipple_emulator::stream_leg::AGENT;
use fipple_emulator::{Switch, SwitchHandle};
use fipple_rest::account::Story;
use fipple_rest::read;
use serde_json::json;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};

use super::agent::{Agent, transcript};
use super::numbers;
use super::script::{Action, Response, Role, Script, Transcriber};
use super::stage::Stage;
use super::transcript::{Kind, Line, Outcome, Report, lines_of};
use crate::Error;
use crate::cli::demo::callers::from_customer;
use crate::cli::demo::console::controls;
use crate::cli::demo::nodes::{NodeState, replicate, running};
use crate::cli::demo::observe::ClusterView;
use crate::cli::demo::office::CALL_MAX;
use crate::cli::demo::sandbox::Sandbox;
use crate::cli::demo::show::DEMO_START_TIMEOUT;

/// How often a party looks at its call: each RTP packet.
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// How long a callee's phone takes to ring, and then the callee to answer.
const RINGS_AFTER: Duration = Duration::from_millis(50);
const ANSWERS_AFTER: Duration = Duration::from_millis(500);

/// How long a party without further actions stays in a conversation. The office's staff would talk
/// for ten minutes.
const TALKS_FOR: Duration = Duration::from_secs(5);

/// A call with more lines is in a loop.
const LINES_MAX: usize = 2_000;

/// How long the timeline may take after the call, and how often the party asks for it. It needs the
/// CDR, which waits for a takeover.
const TIMELINE_TIMEOUT: Duration = Duration::from_secs(30);
const TIMELINE_POLL: Duration = Duration::from_millis(200);

/// The moments of a timeline that fail the test, and those that only get a line.
const FAILURES: [&str; 2] = ["pivot_failed", "download_failed"];
const WARNINGS: [&str; 5] = ["warning", "speech_failed", "skipped", "refused", "fallback"];

/// Plays a script, and reports each line and then the outcome.
pub(super) async fn play(
    stage: &Stage,
    sandbox: &Sandbox,
    script: Script,
    reports: mpsc::Sender<Report>,
) {
    let mut party = Party {
        stage,
        sandbox,
        reports: &reports,
        seats: Vec::new(),
        actions: script.actions.into(),
        is_callee: matches!(script.role, Role::Callee { .. }),
        is_answered: false,
        runs_steps: false,
        began_ms: stage.host.clock.unix_ms(),
        since: None,
        lines: Vec::new(),
        expected: 0,
        killed: None,
        agent: Agent::default(),
        has_lost_agent: false,
        transcribes: script.transcriber.is_some(),
        outcome: Outcome::default(),
    };
    let limit = script.timeout.min(CALL_MAX);
    let played = async {
        party.use_transcriber(script.transcriber).await?;
        party.enter(script.role).await?;
        timeout(limit, party.act()).await.unwrap_or_else(|_| Err(party.late(limit)))
    };
    let played = tokio::select! {
        biased;
        () = reports.closed() => Err(failed("the command has gone")),
        played = played => played,
    };
    let left = party.leave().await;
    // The application's failure explains why a script could not finish.
    let result = left.and(party.review().await).and(played);
    let outcome = Outcome { error: result.err().map(|error| error.to_string()), ..party.outcome };
    let _gone = reports.send(Report::Done(outcome)).await;
}

fn failed(why: impl Into<String>) -> Error {
    Error::Demo(why.into())
}

async fn on<R: Send + 'static>(
    switch: &SwitchHandle,
    work: impl FnOnce(&mut Switch) -> R + Send + 'static,
) -> Result<R, Error> {
    switch.with(work).await.map_err(|_| failed("the demo is ending"))
}

struct Party<'a> {
    stage: &'a Stage,
    sandbox: &'a Sandbox,
    reports: &'a mpsc::Sender<Report>,
    /// A callee waits on every switch, and keeps the seat at which the call arrives.
    seats: Vec<(SwitchHandle, PartyId)>,
    /// What is left of the script.
    actions: VecDeque<Action>,
    is_callee: bool,
    is_answered: bool,
    /// False for a callee that is only bridged to somebody else's call.
    runs_steps: bool,
    began_ms: u64,
    /// When the present wait, silence or conversation began.
    since: Option<Instant>,
    lines: Vec<Line>,
    /// `--expect` reads the lines from this one on: after its last match, and the last digits.
    expected: usize,
    /// The node that it has to restart.
    killed: Option<String>,
    agent: Agent,
    /// Whether the last node that has tried could not reach the agent.
    has_lost_agent: bool,
    /// Whether the agent's replies are to be in words.
    transcribes: bool,
    outcome: Outcome,
}

impl Party<'_> {
    fn account(&self) -> String {
        format!("/v2/accounts/{}", self.sandbox.account_id)
    }

    async fn use_transcriber(&self, transcriber: Option<Transcriber>) -> Result<(), Error> {
        let Some(transcriber) = transcriber else { return Ok(()) };
        let settings = json!({ "transcription_service": transcriber });
        let client = self.stage.client()?.with_timeout(DEMO_START_TIMEOUT);
        let saved = client.patch(&format!("{}/speech", self.account()), settings).await;
        saved.map(drop).map_err(|why| failed(format!("--transcriber is refused: {why}")))
    }

    async fn enter(&mut self, role: Role) -> Result<(), Error> {
        if self.actions.contains(&Action::Kill) && self.stage.nodes.borrow().len() < 2 {
            return Err(failed("--kill needs a demo with at least two nodes"));
        }
        match role {
            Role::Caller { from, to } => {
                let client = self.stage.client()?.with_timeout(DEMO_START_TIMEOUT);
                if let Some(did) = numbers::deliver(&client, &self.account(), &to).await? {
                    replicate(&self.stage.nodes, &did).await?;
                }
                self.call(from, to).await
            }
            Role::Tester { from, to, pivot } => {
                let client = self.stage.client()?.with_timeout(DEMO_START_TIMEOUT);
                let mut numbers = self.stage.numbers.lock().await;
                let (did, callflow) = numbers.route(&client, self.sandbox, to, pivot).await?;
                drop(numbers);
                replicate(&self.stage.nodes, &callflow).await?;
                self.call(from, did).await
            }
            Role::Callee { number, response } => self.expect_call(number, response).await,
        }
    }

    async fn call(&mut self, from: String, to: String) -> Result<(), Error> {
        let (switch, call) = (&self.stage.switches[0], from_customer(&from, &from, &to));
        self.began_ms = self.stage.host.clock.unix_ms();
        let id = on(switch, move |switch| switch.party_calls(&call)).await?;
        self.seats.push((switch.clone(), id.map_err(|error| failed(error.to_string()))?));
        self.write(Kind::Call, format!("{to} from {from}")).await;
        Ok(())
    }

    async fn expect_call(&mut self, number: String, response: Response) -> Result<(), Error> {
        let rings = Step::new(RINGS_AFTER, Act::Rings);
        let steps = match response {
            Response::Answer => vec![rings, Step::new(ANSWERS_AFTER, Act::Answers)],
            Response::Busy => vec![Step::new(RINGS_AFTER, Act::Rejects(486, None))],
            Response::NoAnswer => vec![rings],
        };
        for switch in &self.stage.switches {
            let (number, steps) = (number.clone(), steps.clone());
            let id = on(switch, move |switch| switch.party_expects(&number, steps)).await?;
            self.seats.push((switch.clone(), id));
        }
        self.write(Kind::Ready, number).await;
        Ok(())
    }

    /// Follows the script until the call has ended.
    async fn act(&mut self) -> Result<(), Error> {
        loop {
            let situation = self.look().await?;
            if self.outcome.cause.is_some() {
                return self.check_rest();
            } else if self.lines.len() > LINES_MAX {
                return Err(failed(format!("the transcript has more than {LINES_MAX} lines")));
            }
            let has_begun = self.is_answered || !self.is_callee;
            if !(has_begun && self.try_next(situation).await?) {
                self.pass(situation).await?;
                sleep(LOOK_EVERY).await;
            }
        }
    }

    /// Lets a question or a recording time out, unless the script may yet answer it.
    async fn pass(&mut self, situation: Situation) -> Result<(), Error> {
        let ends_action = match (self.actions.front(), situation) {
            (_, Situation::Talking | Situation::Listening)
            | (Some(Action::Press(_) | Action::Say(_)), Situation::Asked) => return Ok(()),
            (Some(Action::Kill), _) if self.is_answered => return Ok(()),
            (Some(Action::NoInput), Situation::Asked)
            | (Some(Action::Speak(..)), Situation::Recorded) => true,
            _ => false,
        };
        let Some((switch, id)) = self.seats.first().cloned() else { return Ok(()) };
        if on(&switch, move |switch| switch.party_passes(id)).await? && ends_action {
            self.actions.pop_front();
            self.since = None;
        }
        Ok(())
    }

    /// Writes down what has happened since the last look.
    async fn look(&mut self) -> Result<Situation, Error> {
        for (switch, id) in self.seats.clone() {
            let state = on(&switch, move |switch| switch.look_at(id)).await?;
            let Some(PartyState { leg: Some(leg), loopback, dialled, situation, notes }) = state
            else {
                continue;
            };
            for (other, id) in self.seats.split_off(0).into_iter().filter(|it| !it.0.is(&switch)) {
                on(&other, move |switch| switch.dismiss(id)).await?;
            }
            self.agent.carry(&self.stage.host, &switch, dialled.first());
            self.seats.push((switch, id));
            let has_ended =
                notes.iter().any(|(_, note)| matches!(note, Note::HungUp(..) | Note::Hears(_)));
            self.write_replies(has_ended).await?;
            // A call that an application has placed runs its steps on a loopback.
            let loopback = loopback.filter(|_| self.is_callee);
            self.runs_steps = !self.is_callee || loopback.is_some();
            self.outcome.call_id = Some(loopback.unwrap_or(leg).to_string());
            for (at_ms, note) in notes {
                self.is_answered |= note == Note::Answered;
                if let Note::Loses(user, cause) = &note
                    && user == AGENT
                {
                    self.has_lost_agent = *cause == "NETWORK_OUT_OF_ORDER";
                }
                if self.outcome.cause.is_some() && !matches!(note, Note::Recorded(_)) {
                    continue;
                } else if let Note::HungUp(cause, _) = note {
                    self.outcome.cause = Some(cause.to_owned());
                }
                for (kind, text) in lines_of(note, &self.sandbox.account_id) {
                    self.write_at(at_ms, kind, text).await;
                }
            }
            return Ok(situation);
        }
        Ok(Situation::Listening)
    }

    async fn write_replies(&mut self, has_ended: bool) -> Result<(), Error> {
        while let Some(reply) = self.agent.take_reply(has_ended) {
            let heard_ms = self.stage.host.clock.unix_ms();
            let length_ms = reply.len() as u64 / 8;
            let text = match self.transcribes {
                true => {
                    let client = self.stage.client()?.with_timeout(TIMELINE_TIMEOUT);
                    let text = transcript(&client, &self.account(), &reply).await;
                    text.map_err(|why| {
                        failed(format!("the agent's reply has no transcript: {why}"))
                    })?
                }
                false => format!("({:.1} s of audio)", length_ms as f64 / 1_000.0),
            };
            self.write_at(heard_ms, Kind::Agent, text).await;
        }
        Ok(())
    }

    /// Does the next action if its time has come, and returns whether it has.
    async fn try_next(&mut self, situation: Situation) -> Result<bool, Error> {
        let Some(action) = self.actions.front().cloned() else {
            if situation != Situation::Talking || !self.agent.is_quiet() && self.agent.is_up() {
                self.since = None;
            } else if self.has_waited(TALKS_FOR) {
                self.does(Act::HangsUp).await?;
            }
            return Ok(false);
        };
        let is_done = match action {
            Action::Press(digits) => situation == Situation::Asked && self.press(digits).await?,
            Action::NoInput if situation == Situation::Asked && self.since.is_none() => {
                self.since = Some(Instant::now());
                self.write(Kind::Silent, String::new()).await;
                false
            }
            Action::NoInput => situation != Situation::Asked && self.since.is_some(),
            Action::Speak(time, key) => self.speak(situation, time, key).await?,
            Action::Say(text) => self.say(situation, text).await?,
            Action::Expect(text) => self.has_heard(&text),
            Action::Wait(time) => self.has_waited(time),
            Action::Kill => match self.victim().await {
                Some(node) => self.kill(node).await.map(|()| true)?,
                None => false,
            },
            Action::HangUp => self.does(Act::HangsUp).await.map(|()| true)?,
        };
        if is_done {
            self.actions.pop_front();
            self.since = None;
        }
        Ok(is_done)
    }

    fn has_waited(&mut self, time: Duration) -> bool {
        self.since.get_or_insert_with(Instant::now).elapsed() >= time
    }

    fn has_heard(&mut self, text: &str) -> bool {
        let found = self.lines[self.expected..].iter().position(|line| line.has(text));
        found.inspect(|index| self.expected += index + 1).is_some()
    }

    async fn does(&self, act: Act) -> Result<(), Error> {
        let Some((switch, id)) = self.seats.first().cloned() else { return Ok(()) };
        on(&switch, move |switch| switch.party_does(id, act)).await
    }

    /// A kill that follows at once finds its node first, so that the digits are still on their way.
    async fn press(&mut self, digits: String) -> Result<bool, Error> {
        let kills = self.actions.get(1) == Some(&Action::Kill);
        let victim = if kills { self.victim().await } else { None };
        if kills && victim.is_none() {
            return Ok(false);
        }
        self.write(Kind::Press, digits.clone()).await;
        self.expected = self.lines.len();
        self.does(Act::Presses(digits)).await?;
        if let Some(node) = victim {
            self.actions.pop_front();
            self.kill(node).await?;
        }
        Ok(true)
    }

    /// Answers a question, or waits until an agent has finished and then speaks to it.
    async fn say(&mut self, situation: Situation, text: String) -> Result<bool, Error> {
        let Some((switch, id)) = self.seats.first().cloned() else { return Ok(false) };
        if self.since.is_some() {
            // The question ends when it is passed.
            let is_asked = situation == Situation::Asked;
            let has_passed = is_asked && on(&switch, move |switch| switch.party_passes(id)).await?;
            return Ok(has_passed || !is_asked && (self.agent.is_quiet() || !self.agent.is_up()));
        } else if situation == Situation::Asked {
            let words = text.clone();
            if !on(&switch, move |switch| switch.party_says(id, &words)).await? {
                return Err(failed(format!(
                    "the question before --say {text:?} takes only digits"
                )));
            }
        } else if self.agent.is_up() && self.agent.is_quiet() {
            let client = self.stage.client()?.with_timeout(TIMELINE_TIMEOUT);
            self.agent.say(&client, &self.account(), &text).await?;
        } else {
            return Ok(false);
        }
        self.since = Some(Instant::now());
        self.write(Kind::Speak, text).await;
        self.expected = self.lines.len();
        Ok(false)
    }

    /// It is done when the recording ends, unless the party hangs up instead of falling silent.
    async fn speak(
        &mut self,
        situation: Situation,
        time: Duration,
        key: Option<char>,
    ) -> Result<bool, Error> {
        let is_recorded = situation == Situation::Recorded;
        if self.since.is_some() {
            let hangs_up = key.is_none() && self.actions.get(1) == Some(&Action::HangUp);
            return Ok(!is_recorded || hangs_up && self.has_waited(time));
        }
        let Some((switch, id)) = self.seats.first().cloned().filter(|_| is_recorded) else {
            return Ok(false);
        };
        self.since = Some(Instant::now());
        match on(&switch, move |switch| switch.party_speaks(id, time, key)).await? {
            true => Ok(false),
            false => Err(failed(format!("{} does not end this recording", String::from_iter(key)))),
        }
    }

    /// The node that controls the answered call, once another is running that can take it over.
    async fn victim(&self) -> Option<String> {
        let call = self.outcome.call_id.as_ref().filter(|_| self.is_answered)?;
        let nodes = running(&self.stage.nodes);
        if nodes.len() < 2 {
            self.restart_last_victim().await;
            return None;
        }
        let view = ClusterView::seen_by(&self.stage.client().ok()?).await.ok()?;
        nodes.into_iter().map(|node| node.name).find(|name| view.owned_by(name).contains(call))
    }

    /// Restarts the node before it, so that a script can kill any number.
    async fn kill(&mut self, node: String) -> Result<(), Error> {
        self.stage.order(&node, controls::Action::Kill).await?;
        self.write(Kind::Kill, node.clone()).await;
        if self.killed.as_ref() != Some(&node) {
            self.restart_last_victim().await;
        }
        self.killed = Some(node);
        Ok(())
    }

    async fn restart_last_victim(&self) {
        if let Some(name) = &self.killed {
            // It may be back already: the demo and its console restart nodes too.
            let _running = self.stage.order(name, controls::Action::Restart).await;
        }
    }

    /// Whether the actions that are left of an ended call were optional.
    fn check_rest(&mut self) -> Result<(), Error> {
        while let Some(action) = self.actions.pop_front() {
            let has_begun = self.since.take().is_some();
            match &action {
                Action::Wait(_) | Action::HangUp => {}
                Action::NoInput | Action::Speak(..) | Action::Say(_) if has_begun => {}
                Action::Expect(text) if self.has_heard(text) => {}
                _ => return Err(failed(format!("the call has ended before {action}"))),
            }
        }
        Ok(())
    }

    fn late(&self, limit: Duration) -> Error {
        let seconds = limit.as_secs_f64();
        failed(match self.actions.front() {
            _ if self.outcome.call_id.is_none() => format!("no call has arrived in {seconds} s"),
            Some(action) => format!("after {seconds} s the script is still at {action}"),
            None => format!("the call has not ended in {seconds} s: add --hang-up, or --timeout"),
        })
    }

    /// Hangs up, and leaves the demo as it was.
    async fn leave(&mut self) -> Result<(), Error> {
        self.does(Act::HangsUp).await?;
        self.look().await?;
        for (switch, id) in self.seats.split_off(0) {
            on(&switch, move |switch| switch.dismiss(id)).await?;
        }
        self.restart_last_victim().await;
        let Some(name) = self.killed.take() else { return Ok(()) };
        let mut nodes = self.stage.nodes.clone();
        let back = nodes.wait_for(|all| all.iter().all(|it| it.state != NodeState::Restarting));
        let back = timeout(DEMO_START_TIMEOUT, back).await.map(drop);
        back.map_err(|_| failed(format!("{name} has not restarted")))
    }

    /// Reads from the call's timeline what has gone wrong: a caller hears no reasons.
    async fn review(&mut self) -> Result<(), Error> {
        let is_wanted = self.runs_steps && !self.reports.is_closed();
        let Some(call) = self.outcome.call_id.clone().filter(|_| is_wanted) else { return Ok(()) };
        let cause = self.outcome.cause.clone().unwrap_or_default();
        if !self.is_answered && cause == "UNALLOCATED_NUMBER" {
            return Err(failed("the office has no callflow for this number"));
        } else if self.has_lost_agent {
            return Err(failed("the voice agent's WebSocket cannot be reached, or has failed"));
        }
        let mut failure = None;
        for moment in self.timeline(&call).await?.moments {
            if FAILURES.contains(&moment.kind.as_str()) {
                failure.get_or_insert(format!("{}: {}", moment.kind, moment.text));
            } else if WARNINGS.contains(&moment.kind.as_str()) {
                self.write_at(moment.at_ms, Kind::Warning, moment.text).await;
            }
        }
        failure.map_or(Ok(()), |why| Err(failed(why)))
    }

    async fn timeline(&self, call: &str) -> Result<Story, Error> {
        let give_up_at = Instant::now() + TIMELINE_TIMEOUT;
        loop {
            match self.stage.client()?.get(&format!("/v2/calls/{call}/story")).await {
                Ok(story) => return Ok(read(&story)?),
                Err(error) if Instant::now() > give_up_at => {
                    return Err(failed(format!("cannot read the call's timeline: {error}")));
                }
                Err(_) => sleep(TIMELINE_POLL).await,
            }
        }
    }

    async fn write(&mut self, kind: Kind, text: String) {
        self.write_at(self.stage.host.clock.unix_ms(), kind, text).await;
    }

    async fn write_at(&mut self, unix_ms: u64, kind: Kind, text: String) {
        let line = Line { at_ms: unix_ms.saturating_sub(self.began_ms), kind, text };
        self.lines.push(line.clone());
        let _gone = self.reports.send(Report::Line(line)).await;
    }
}
