//! Keeps the copy up to date. Events say which leg has changed, and it is read a moment later.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_cluster::net::Locked;
use fipple_control::switch::connection::EventSink;
use fipple_control::switch::scripts::{Command, Reply, Script};
use fipple_control::switch::variables::{MOVE, MOVE_REFUSED};
use fipple_protocol::esl::Event;
use fipple_protocol::inert;
use tokio::time::{Instant, sleep};

use super::copy::Lines;
use super::leg::Leg;
use crate::Keeper;
use crate::freeswitch::Control;

const EVENTS: [&str; 5] =
    ["CHANNEL_CALLSTATE", "CHANNEL_BRIDGE", "CHANNEL_UNBRIDGE", "RECORD_START", "SHUTDOWN"];
const SUBCLASSES: [&str; 3] = ["fipple::step", "fipple::begun", "sofia::reinvite"];
const REGISTRATIONS: [&str; 2] = ["sofia::register", "sofia::unregister"];

const ROUND: Duration = Duration::from_millis(50);

/// Changes come in bursts, and one reading covers a burst.
const ANSWERED_DELAY: Duration = Duration::from_millis(100);

/// A leg that rings is only needed to end it. One that has not been read yet rings on.
const RINGING_DELAY: Duration = Duration::from_millis(500);

/// How often everything is read without an event.
const REFRESH: Duration = Duration::from_secs(30);

/// Legs in one round, so that hangups are noticed in between.
const LEGS_PER_ROUND: usize = 50;

/// The hash and the tables are read whole: at most this often, and in a twentieth of the time.
const LINES_PAUSE: Duration = Duration::from_secs(1);
const LINES_PAUSE_FACTOR: u32 = 20;

/// How often an idle switch confirms the copy, and is asked for a planned move.
const CONFIRM_INTERVAL: Duration = Duration::from_millis(500);

/// A switch that has run this long was not brought down by the calls that it got back.
const STABLE: Duration = Duration::from_secs(15);

/// How long a planned move waits until nothing rings. A busy switch never gets there.
const RINGING_MAX: Duration = Duration::from_secs(15);

/// After this, a move that the standby has not taken is dropped.
const MOVE_MAX: Duration = Duration::from_secs(5);

/// What events have said. Clones share it.
#[derive(Clone, Default)]
pub(super) struct News(Arc<Mutex<Pending>>);

#[derive(Default)]
struct Pending {
    /// Each leg of the switch.
    legs: BTreeMap<String, Due>,
    has_registrations: bool,
}

#[derive(Clone, Copy)]
struct Due {
    at: Instant,
    is_answered: bool,
}

impl Pending {
    fn note(&mut self, uuid: String, is_answered: bool) {
        let now = Instant::now();
        let due = self.legs.entry(uuid).or_insert(Due { at: now + RINGING_DELAY, is_answered });
        due.is_answered |= is_answered;
        due.at = due.at.min(now + if due.is_answered { ANSWERED_DELAY } else { RINGING_DELAY });
    }
}

impl News {
    pub(super) fn sink(&self) -> EventSink {
        let news = self.clone();
        Box::new(move |event| news.hear(event))
    }

    fn hear(&self, event: Event<'_>) {
        let is = |name, text| event.get(name).is_some_and(|value| value.is(text));
        let uuid = |name| event.get(name).map(|uuid| uuid.text().into_owned());
        let mut pending = self.0.locked();
        if is("Event-Name", "SHUTDOWN") {
            pending.legs.clear();
        } else if REGISTRATIONS.iter().any(|name| is("Event-Subclass", name)) {
            pending.has_registrations = true;
        } else if is("Answer-State", "hangup") {
            uuid("Unique-ID").inspect(|uuid| _ = pending.legs.remove(uuid));
        } else {
            for uuid in ["Unique-ID", "Bridge-B-Unique-ID"].into_iter().filter_map(uuid) {
                pending.note(uuid, is("Answer-State", "answered"));
            }
        }
    }
}

/// A list of `fipple_state.lua`, and when to read it again.
pub(super) struct List {
    command: Command,
    not_before: Instant,
    due: Instant,
}

impl List {
    fn keys() -> Self {
        Self::new(Script::STATE.verb("keys"))
    }

    pub(super) fn tables() -> Self {
        Self::new(Script::STATE.verb("tables"))
    }

    fn new(command: Command) -> Self {
        Self { command, not_before: Instant::now(), due: Instant::now() }
    }

    /// None unless it was read.
    pub(super) async fn refresh(&mut self, control: &Control, has_changed: bool) -> Option<Lines> {
        let began = Instant::now();
        // A leg's hooks write to the hash just after its events.
        self.due = if has_changed { self.due.min(began + ANSWERED_DELAY) } else { self.due };
        if began < self.due.max(self.not_before) {
            return None;
        }
        let lines = read_lines(control, self.command.clone()).await;
        self.not_before = Instant::now() + LINES_PAUSE.max(began.elapsed() * LINES_PAUSE_FACTOR);
        self.due = began + REFRESH;
        lines
    }
}

pub(super) async fn read_lines(control: &Control, list: Command) -> Option<Lines> {
    let answer = control.api(&list.line()).await?;
    Some(Arc::new(Reply(&answer).lines()?.map(str::to_owned).collect()))
}

struct Reader<'a> {
    keeper: &'a Keeper<'a>,
    control: &'a Control,
    news: &'a News,
    keys: List,
    /// Only in a pair.
    tables: Option<List>,
}

/// Returns when the switch does not answer, or the setting `call_recovery` has changed.
pub(super) async fn follow(keeper: &Keeper<'_>, control: &Control, news: &News) -> Option<()> {
    let (copy, is_on, began) = (&keeper.recovery.copy, keeper.recovers_calls(), Instant::now());
    let tables = keeper.machine.pair.map(|_| List::tables());
    let mut reader = Reader { keeper, control, news, keys: List::keys(), tables };
    if is_on {
        reader.begin().await?;
    }
    let (mut confirmed, mut asked_at) = (began, None);
    while keeper.recovers_calls() == is_on {
        reader.round().await?;
        if confirmed.elapsed() >= CONFIRM_INTERVAL {
            let is_asked = control.variable(MOVE).await? == "true";
            asked_at = is_asked.then(|| asked_at.unwrap_or_else(Instant::now));
            if asked_at.is_some_and(|at| at.elapsed() > RINGING_MAX || !reader.is_ringing()) {
                reader.prepare_move().await?;
            }
            let mut copy = copy.locked();
            confirmed = Instant::now();
            copy.read_at = Some(confirmed);
            copy.moves_since.take_if(|since| since.elapsed() > MOVE_MAX);
            copy.failures = if began.elapsed() > STABLE { 0 } else { copy.failures };
        }
        sleep(ROUND).await;
    }
    Some(())
}

impl Reader<'_> {
    async fn begin(&self) -> Option<()> {
        let registrations = REGISTRATIONS.into_iter().filter(|_| self.tables.is_some());
        let subclasses: Vec<_> = SUBCLASSES.into_iter().chain(registrations).collect();
        self.control.listen_to(&EVENTS, &subclasses).await?;
        let listed = self.control.api("show channels as delim |").await?;
        let listed = listed.lines().skip(1).filter_map(|line| Some(line.split_once('|')?.0.into()));
        // The list lags behind a recovery.
        let known: Vec<_> = self.keeper.recovery.copy.locked().legs.keys().cloned().collect();
        let mut pending = self.news.0.locked();
        listed.chain(known).for_each(|uuid| pending.note(uuid, true));
        Some(())
    }

    async fn round(&mut self) -> Option<()> {
        let (copy, now) = (&self.keeper.recovery.copy, Instant::now());
        let (due, mut has_changed, has_registrations) = {
            let mut pending = self.news.0.locked();
            let is_over = |uuid: &String, _: &mut _| !pending.legs.contains_key(uuid);
            let ended = copy.locked().legs.extract_if(.., is_over).count();
            let due = pending.legs.iter().filter(|(_, due)| due.at <= now).take(LEGS_PER_ROUND);
            let due: Vec<_> = due.map(|(uuid, _)| uuid.clone()).collect();
            (due, ended > 0, std::mem::take(&mut pending.has_registrations))
        };
        for uuid in due {
            has_changed |= self.read_leg(uuid).await?;
        }
        if let Some(keys) = self.keys.refresh(self.control, has_changed).await {
            copy.locked().keys = keys;
        }
        if let Some(tables) = &mut self.tables
            && let Some(tables) = tables.refresh(self.control, has_registrations).await
        {
            copy.locked().tables = tables;
        }
        Some(())
    }

    /// Returns whether it has changed.
    async fn read_leg(&self, uuid: String) -> Option<bool> {
        let postpone = |due: &mut Due| due.at = Instant::now() + REFRESH;
        self.news.0.locked().legs.entry(uuid.clone()).and_modify(postpone);
        // Its UUID can be a SIP Call-ID, which the caller chooses.
        let is_plain = !uuid.contains(|it: char| it.is_whitespace() || "/\\".contains(it));
        let leg = match is_plain {
            true => Leg::read(&self.control.api(inert!("uuid_dump {} json", uuid)).await?),
            false => None,
        };
        let (mut pending, mut copy) = (self.news.0.locked(), self.keeper.recovery.copy.locked());
        let Some((mut leg, due)) = leg.zip(pending.legs.get_mut(&uuid)) else {
            pending.legs.remove(&uuid);
            return Some(true);
        };
        due.is_answered = leg.is_answered();
        if leg.awaits_ack() {
            due.at = Instant::now() + ANSWERED_DELAY;
        }
        let known = copy.legs.get(&uuid).inspect(|known| leg.keep_first_parties(known));
        let has_changed = known.is_none_or(|known| **known != leg);
        if has_changed {
            copy.legs.insert(uuid, Arc::new(leg));
        }
        Some(has_changed)
    }

    fn is_ringing(&self) -> bool {
        self.news.0.locked().legs.values().any(|due| !due.is_answered)
    }

    /// Reads everything once more. Even a second of silence is too much for an emergency call.
    async fn prepare_move(&mut self) -> Option<()> {
        let copy = &self.keeper.recovery.copy;
        if copy.locked().legs.values().any(|leg| leg.is_emergency()) {
            return self
                .control
                .api(inert!("global_setvar {}={}", MOVE, MOVE_REFUSED))
                .await
                .map(drop);
        }
        self.control.api(inert!("global_setvar {}=", MOVE)).await?;
        let legs: Vec<_> = self.news.0.locked().legs.keys().cloned().collect();
        for uuid in legs {
            self.read_leg(uuid).await?;
        }
        (self.keys, self.tables) = (List::keys(), Some(List::tables()));
        self.round().await?;
        let mut copy = copy.locked();
        (copy.moves_since, copy.failures) = (Some(Instant::now()), 0);
        Some(())
    }
}
