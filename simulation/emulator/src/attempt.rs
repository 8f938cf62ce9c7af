//! The course of one `originate` or `bridge`: groups of legs, one group after the other, until a
//! leg wins.

mod handover;
mod locating;
mod terms;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use crate::cause::Cause;
use crate::channel::{Channel, DialPurpose, Uuid};
use crate::dial_string::{DialLeg, DialString};
use crate::ledger::HungUpBy;
use crate::switch::{Switch, Timer};
use crate::time::Time;
use terms::{EarlySound, Terms};

/// Legs in one dial string. FreeSWITCH's bound (MAX_PEERS) is 128 in a group; hunting through more
/// is no real use.
pub const DIALLED_LEGS_MAX: usize = 128;

/// An attempt's number, never used twice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct AttemptId(u64);

/// The attempts that have not come to an end.
#[derive(Debug, Default)]
pub(crate) struct Attempts {
    running: BTreeMap<AttemptId, Attempt>,
    last: u64,
}

impl Attempts {
    /// For whom the attempt dials.
    pub(crate) fn purpose(&self, id: AttemptId) -> Option<&DialPurpose> {
        self.running.get(&id).map(|attempt| &attempt.purpose)
    }

    /// The legs of the group that is being dialled.
    pub(crate) fn legs(&self, id: AttemptId) -> impl Iterator<Item = &Uuid> {
        let legs = self.running.get(&id).into_iter().flat_map(|attempt| &attempt.legs);
        legs.filter_map(|(uuid, _)| uuid.as_ref())
    }

    /// Whether the caller hears what a leg sends before its answer.
    pub(crate) fn passes_sound(&self, id: AttemptId) -> bool {
        let attempt = self.running.get(&id);
        attempt.is_some_and(|attempt| attempt.terms.early_sound == EarlySound::Heard)
    }
}

#[derive(Debug)]
struct Attempt {
    purpose: DialPurpose,
    terms: Terms,
    variables: Vec<(String, String)>,
    /// The dial string has more than one leg. Then of each user only one phone is called.
    is_forked: bool,
    /// Groups that were not dialled yet.
    waiting: VecDeque<Vec<DialLeg>>,
    /// The next group while its users are looked up, one after the other, and what is known of it.
    sought: VecDeque<DialLeg>,
    located: Vec<DialLeg>,
    /// The group that is being dialled: what became of each leg. A leg that leads nowhere has no
    /// uuid.
    legs: Vec<(Option<Uuid>, Option<Cause>)>,
    /// `originate_causes`: every leg that failed, of every group.
    causes: Vec<(Uuid, Cause)>,
    /// When the group is given up.
    ends_at: Time,
    /// When it is given up if nobody rings.
    progress_by: Option<Time>,
    /// It was given up, with this result.
    over: Option<Cause>,
    /// Who gets the leg that answers, instead of the channel that dialled.
    held: Option<Uuid>,
}

impl Attempt {
    fn is_dialling(&self) -> bool {
        self.legs.iter().any(|(_, cause)| cause.is_none())
    }

    /// Why the group failed: for what its first leg did. Those that lead nowhere count if there is
    /// no other.
    fn cause(&self) -> Cause {
        let first = self.legs.iter().find(|(uuid, _)| uuid.is_some());
        let last = || self.legs.iter().rev().find_map(|(_, cause)| *cause);
        let cause = self.over.or_else(|| first.and_then(|(_, cause)| *cause)).or_else(last);
        cause.unwrap_or(Cause::named("DESTINATION_OUT_OF_ORDER"))
    }

    /// Notes what became of a leg.
    fn failed(&mut self, uuid: &Uuid, cause: Cause) {
        if let Some(leg) = self.legs.iter_mut().find(|(leg, _)| leg.as_ref() == Some(uuid)) {
            leg.1.get_or_insert(cause);
            self.causes.push((uuid.clone(), cause));
        }
    }
}

/// Why nobody was reached.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Failure {
    pub(crate) cause: Cause,
    /// FreeSWITCH stopped in the middle of a group, because of a leg that leads nowhere
    /// (`fail_on_single_reject`). It forgets the legs before that one, and nothing ends them.
    pub(crate) is_broken_off: bool,
}

impl Failure {
    pub(crate) fn of(cause: Cause) -> Self {
        Self { cause, is_broken_off: false }
    }
}

/// What came of dialling a group.
enum Group {
    IsDialled,
    HasFailed,
    IsBrokenOff(Cause),
}

impl Switch {
    /// Starts dialling. If no leg can be dialled, returns the reason and notifies no one; otherwise
    /// the outcome is reported later, according to `purpose`.
    pub(crate) fn begin_attempt(
        &mut self,
        mut dial_string: DialString,
        purpose: DialPurpose,
    ) -> Result<AttemptId, Failure> {
        if dial_string.leg_count() > DIALLED_LEGS_MAX {
            return Err(Failure::of(Cause::named("SWITCH_CONGESTION")));
        }
        let originator = match &purpose {
            DialPurpose::Bridge { originator } => self.channels.get(originator),
            DialPurpose::Originate { .. } => None,
        };
        if let Some(originator) = originator {
            terms::inherit(&mut dial_string, originator);
        }
        let attempt = Attempt {
            terms: Terms::of(&dial_string, originator),
            is_forked: dial_string.leg_count() > 1,
            purpose,
            variables: dial_string.variables,
            waiting: dial_string.groups.into(),
            sought: VecDeque::new(),
            located: Vec::new(),
            legs: Vec::new(),
            causes: Vec::new(),
            ends_at: self.now,
            progress_by: None,
            over: None,
            held: None,
        };
        self.attempts.last += 1;
        let id = AttemptId(self.attempts.last);
        self.attempts.running.insert(id, attempt);
        match self.dial_next_group(id) {
            None => Ok(id),
            Some(failure) => {
                self.attempts.running.remove(&id);
                Err(failure)
            }
        }
    }

    /// When `seconds` have passed for FreeSWITCH, which counts how often the clock's second has
    /// changed.
    pub(crate) fn after_seconds(&self, seconds: u64) -> Time {
        let begun = self.wall_micros() % 1_000_000;
        self.now + Duration::from_micros(seconds.saturating_mul(1_000_000).saturating_sub(begun))
    }

    /// Dials groups until one of them has a leg that is on its way. Gives why the last failed if
    /// there is none.
    fn dial_next_group(&mut self, id: AttemptId) -> Option<Failure> {
        loop {
            let attempt = self.attempts.running.get_mut(&id)?;
            let last_cause = attempt.cause();
            let group = if attempt.over.is_some() { None } else { attempt.waiting.pop_front() };
            let Some(group) = group else { return Some(Failure::of(last_cause)) };
            attempt.legs.clear();
            attempt.sought = group.into();
            if !self.locate_legs(id) {
                return None;
            }
            match self.dial_group(id) {
                Group::IsDialled => return None,
                Group::HasFailed => {}
                Group::IsBrokenOff(cause) => return Some(Failure { cause, is_broken_off: true }),
            }
        }
    }

    /// Dials a group whose phones are known.
    fn dial_group(&mut self, id: AttemptId) -> Group {
        let Some(attempt) = self.attempts.running.get_mut(&id) else { return Group::IsDialled };
        let group = std::mem::take(&mut attempt.located);
        let (variables, purpose) = (attempt.variables.clone(), attempt.purpose.clone());
        let mut legs = Vec::new();
        for leg in &group {
            let created = self.create_leg(leg, &variables, &purpose);
            let is_fatal = |cause| {
                self.attempts.running.get(&id).is_some_and(|attempt| attempt.terms.is_fatal(cause))
            };
            match created {
                Ok(uuid) => legs.push((Some(uuid), None)),
                Err(cause) if is_fatal(cause) => {
                    for ((uuid, _), leg) in legs.iter().zip(&group) {
                        uuid.iter().for_each(|uuid| self.strand_leg(uuid, leg, id));
                    }
                    return Group::IsBrokenOff(cause);
                }
                Err(cause) => legs.push((None, Some(cause))),
            }
        }
        let (seconds, progress_seconds) = match self.attempts.running.get(&id) {
            Some(attempt) => (attempt.terms.seconds, attempt.terms.progress_seconds),
            None => return Group::IsDialled,
        };
        let by_default = self.now + self.config.originate_timeout;
        let ends_at = seconds.map_or(by_default, |seconds| self.after_seconds(seconds));
        let progress_by = progress_seconds.map(|seconds| self.after_seconds(seconds + 1));
        let Some(attempt) = self.attempts.running.get_mut(&id) else { return Group::IsDialled };
        attempt.legs.clone_from(&legs);
        (attempt.ends_at, attempt.progress_by) = (ends_at, progress_by);
        if !attempt.is_dialling() {
            return Group::HasFailed;
        }
        for ((uuid, _), leg) in legs.iter().zip(&group) {
            if let Some(uuid) = uuid {
                self.start_leg(uuid, leg, id);
            }
        }
        for at in [Some(ends_at), progress_by].into_iter().flatten() {
            self.arm(at, Timer::Attempt(id));
        }
        Group::IsDialled
    }

    /// A leg rings, and nobody waits for it any more.
    fn strand_leg(&mut self, uuid: &Uuid, leg: &DialLeg, id: AttemptId) {
        self.start_leg(uuid, leg, id);
        self.modify(uuid, |channel| {
            channel.dialling = None;
            channel.is_stranded = true;
        });
    }

    /// The time of a group may be over, or that of a leg.
    pub(crate) fn attempt_timeout(&mut self, id: AttemptId) {
        let now = self.now;
        let Some(attempt) = self.attempts.running.get(&id) else { return };
        let legs: Vec<Uuid> = self.attempts.legs(id).cloned().collect();
        if attempt.ends_at <= now {
            return self.give_up(id, Cause::named("NO_ANSWER"));
        }
        let progresses = |channel: &Channel| {
            let times = channel.profile.as_ref().map(|profile| &profile.times);
            times.is_some_and(|times| times.progress + times.progress_media + times.answered > 0)
        };
        let is_late = attempt.progress_by.is_some_and(|at| at <= now);
        if is_late && !legs.iter().any(|leg| self.channels.get(leg).is_some_and(progresses)) {
            return self.give_up(id, Cause::named("PROGRESS_TIMEOUT"));
        }
        for leg in legs {
            let Some(channel) = self.channels.get(&leg) else { continue };
            let Some(dialling) = &channel.dialling else { continue };
            if dialling.gives_up_at.is_some_and(|at| at <= now) {
                self.hang_up(&leg, Cause::named("ALLOTTED_TIMEOUT"), HungUpBy::Switch);
            } else if dialling.progress_by.is_some_and(|at| at <= now) && !progresses(channel) {
                self.hang_up(&leg, Cause::named("PROGRESS_TIMEOUT"), HungUpBy::Switch);
            }
        }
    }

    /// Nobody is waited for any longer. The legs hang up, and the attempt ends with this cause.
    fn give_up(&mut self, id: AttemptId, cause: Cause) {
        let Some(attempt) = self.attempts.running.get_mut(&id) else { return };
        if attempt.over.replace(cause).is_some() {
            return;
        }
        let cause = if attempt.held.is_some() { Cause::named("ATTENDED_TRANSFER") } else { cause };
        for leg in self.attempts.legs(id).cloned().collect::<Vec<_>>() {
            self.hang_up(&leg, cause, HungUpBy::Switch);
        }
    }

    /// Nobody wants the attempt any more: its legs are hung up.
    pub(crate) fn abandon_attempt(&mut self, id: AttemptId, cause: Cause) {
        if let Some(attempt) = self.attempts.running.remove(&id) {
            self.hang_up_legs(&attempt, None, cause);
        }
    }

    fn hang_up_legs(&mut self, attempt: &Attempt, but: Option<&Uuid>, cause: Cause) {
        for (uuid, _) in &attempt.legs {
            if let Some(uuid) = uuid.as_ref().filter(|uuid| Some(*uuid) != but) {
                self.modify(uuid, |channel| channel.dialling = None);
                self.hang_up(uuid, cause, HungUpBy::Switch);
            }
        }
    }

    /// A leg has hung up that was still being dialled.
    pub(crate) fn leg_failed(&mut self, id: AttemptId, uuid: &Uuid, cause: Cause) {
        self.pass_on_redirect(uuid);
        let Some(attempt) = self.attempts.running.get_mut(&id) else { return };
        attempt.failed(uuid, cause);
        if !attempt.is_dialling() {
            self.try_next_group(id);
        } else if attempt.terms.is_fatal(cause) {
            self.give_up(id, Cause::named("NO_ANSWER"));
        }
    }

    /// A group has failed: dials the next one, or reports the failure to the originator.
    fn try_next_group(&mut self, id: AttemptId) {
        if let Some(failure) = self.dial_next_group(id) {
            self.end_attempt(id, failure);
        }
    }

    fn end_attempt(&mut self, id: AttemptId, failure: Failure) {
        let Some(attempt) = self.attempts.running.remove(&id) else { return };
        let causes = causes_text(&attempt.causes, None);
        match (attempt.purpose, attempt.held) {
            (DialPurpose::Originate { job, .. }, _) => {
                self.finish_job(job, &format!("-ERR {}\n", failure.cause.name()))
            }
            (DialPurpose::Bridge { originator }, Some(held)) => {
                self.take_callers_place(&held, &originator);
                self.dialling_failed(&originator, id, failure, &causes);
            }
            (DialPurpose::Bridge { originator }, None) => {
                self.dialling_failed(&originator, id, failure, &causes);
            }
        }
    }

    /// The phones of a group are known at last.
    fn dial_located(&mut self, id: AttemptId) {
        match self.dial_group(id) {
            Group::IsDialled => {}
            Group::HasFailed => self.try_next_group(id),
            Group::IsBrokenOff(cause) => {
                self.end_attempt(id, Failure { cause, is_broken_off: true });
            }
        }
    }

    /// A leg sends sound, which may be good enough.
    pub(crate) fn leg_has_media(&mut self, id: AttemptId, uuid: &Uuid) {
        let sound = self.attempts.running.get(&id).map(|attempt| attempt.terms.early_sound);
        if sound == Some(EarlySound::Answer) {
            self.leg_is_ready(id, uuid);
        }
    }

    /// A leg is the one: the others of its group are hung up, and the purpose goes on with it.
    pub(crate) fn leg_wins(&mut self, id: AttemptId, uuid: &Uuid) {
        let Some(attempt) = self.attempts.running.remove(&id) else { return };
        let dialling = self.channels.get_mut(uuid).and_then(|channel| channel.dialling.take());
        if let Some(user) = dialling.and_then(|dialling| dialling.user) {
            // A phone that is called alone gets its user's variables only when it has answered.
            self.set_user_variables(uuid, &user, &attempt.variables);
        }
        self.hang_up_legs(&attempt, Some(uuid), Cause::named("LOSE_RACE"));
        match attempt.purpose {
            DialPurpose::Bridge { originator } => {
                let causes = causes_text(&attempt.causes, Some(uuid));
                match attempt.held {
                    Some(held) => self.connect_held(&held, uuid, (&originator, id), &causes),
                    None => self.dialled_leg_won(&originator, id, uuid, &causes),
                }
            }
            DialPurpose::Originate { job, then } => {
                self.flip_caller(uuid);
                self.begin_originated(uuid, then);
                self.finish_job(job, &format!("+OK {uuid}\n"));
            }
        }
    }
}

/// `originate_causes`: an array of `<uuid>;<cause>`.
fn causes_text(failed: &[(Uuid, Cause)], winner: Option<&Uuid>) -> String {
    let failed = failed.iter().map(|(uuid, cause)| format!("{uuid};{}", cause.name()));
    let all: Vec<String> = failed.chain(winner.map(|uuid| format!("{uuid};NONE"))).collect();
    if all.len() > 1 { format!("ARRAY::{}", all.join("|:")) } else { all.concat() }
}
