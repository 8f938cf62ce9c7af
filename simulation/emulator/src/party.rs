//! Parties whom somebody plays step by step, such as `fipple demo call`: what happens to each, and
//! when it is their turn.

use std::collections::{BTreeMap, VecDeque};
use std::iter::successors;
use std::time::Duration;

use crate::channel::{Channel, Doing, Frame, Uuid};
use crate::config::InboundCall;
use crate::error::Error;
use crate::far_end::{Act, Step};
use crate::ledger::HungUpBy;
use crate::switch::Switch;

/// Notes of one party that nobody has taken. Whoever plays it looks many times a second.
pub const PARTY_NOTES_MAX: usize = 1_024;

/// Loopbacks in a row that audio and DTMF pass. Two that are bridged to each other make a circle.
const LOOPBACKS_MAX: usize = 8;

/// How long any answer takes. Tests should not wait for speech that nobody hears.
const WORDS_TAKE: Duration = Duration::from_millis(500);

/// A party's number on its switch, never used twice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct PartyId(u64);

/// Something that happens to a party.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Note {
    /// The call that it expects arrives, with this caller ID.
    Called(String),
    /// Its leg is answered.
    Answered,
    /// It hears this file or playlist.
    Hears(String),
    /// An application begins, with its argument.
    Runs(String, String),
    /// A recording of it ends, after this time.
    Recorded(Duration),
    /// The switch dials this number for it.
    Dials(String),
    /// That number answers.
    Reaches(String),
    /// That number's leg ends, with this cause.
    Loses(String, &'static str),
    /// Its conference has only music until a moderator joins.
    AwaitsModerator,
    /// This number is in its conference, or joins it.
    Meets(String),
    /// This number leaves its conference.
    Parts(String),
    /// Its leg ends.
    HungUp(&'static str, HungUpBy),
}

/// What a party's call does at the moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Situation {
    /// It waits for a first digit, and has finished its prompt.
    Asked,
    /// It records the party.
    Recorded,
    /// It is bridged to somebody who has answered.
    Talking,
    /// Anything else, or the party has no call.
    Listening,
}

/// A party as it is now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartyState {
    /// Its own leg, once it has one.
    pub leg: Option<Uuid>,
    /// The first half of a loopback whose applications it has heard: see [`Switch::leg_behind`].
    pub loopback: Option<Uuid>,
    /// The living legs that were dialled for it.
    pub dialled: Vec<Uuid>,
    /// What the call does.
    pub situation: Situation,
    /// What has happened since the last look, each with its time in Unix milliseconds.
    pub notes: Vec<(u64, Note)>,
}

#[derive(Debug, Default)]
struct Party {
    leg: Option<Uuid>,
    loopback: Option<Uuid>,
    /// The number at which it waits for a call, and what it does when that arrives.
    expects: Option<(String, Vec<Step>)>,
    /// The living legs that were dialled for it, with their numbers.
    dialled: BTreeMap<Uuid, String>,
    notes: VecDeque<(u64, Note)>,
    /// Its answer to a question that takes speech, until that is recorded.
    words: Option<String>,
}

impl Party {
    fn note(&mut self, at_ms: u64, note: Note) {
        if self.notes.len() >= PARTY_NOTES_MAX {
            self.notes.pop_front();
        }
        self.notes.push_back((at_ms, note));
    }
}

#[derive(Debug, Default)]
pub(crate) struct Parties {
    all: BTreeMap<PartyId, Party>,
    last: u64,
}

impl Parties {
    fn add(&mut self, party: Party) -> PartyId {
        self.last += 1;
        self.all.insert(PartyId(self.last), party);
        PartyId(self.last)
    }
}

/// Whether two numbers are the same, with or without a plus.
fn is_same(one: &str, other: &str) -> bool {
    one.trim_start_matches('+') == other.trim_start_matches('+')
}

impl Switch {
    /// A party calls. Remove it with [`Switch::dismiss`].
    pub fn party_calls(&mut self, call: &InboundCall) -> Result<PartyId, Error> {
        let leg = self.begin_call(call)?;
        let id = self.parties.add(Party { leg: Some(leg), ..Party::default() });
        self.run();
        Ok(id)
    }

    /// A party takes the next call to this number, and then does these steps. Remove it with
    /// [`Switch::dismiss`].
    pub fn party_expects(&mut self, number: &str, steps: Vec<Step>) -> PartyId {
        self.parties.add(Party { expects: Some((number.to_owned(), steps)), ..Party::default() })
    }

    /// Forgets a party, which hangs up first.
    pub fn dismiss(&mut self, id: PartyId) {
        self.party_does(id, Act::HangsUp);
        self.parties.all.remove(&id);
    }

    /// Looks at a party, and takes its notes.
    pub fn look_at(&mut self, id: PartyId) -> Option<PartyState> {
        let party = self.parties.all.get_mut(&id)?;
        let (leg, notes) = (party.leg.clone(), party.notes.drain(..).collect());
        let loopback = party.loopback.clone();
        let dialled = party.dialled.keys().cloned().collect();
        let channel = leg.as_ref().and_then(|leg| self.channels.get(&self.leg_behind(leg)));
        let situation = channel.map_or(Situation::Listening, |channel| self.situation(channel));
        Some(PartyState { leg, loopback, dialled, situation, notes })
    }

    /// A party does something, unless it has no call.
    pub fn party_does(&mut self, id: PartyId, act: Act) {
        if let Some(leg) = self.parties.all.get(&id).and_then(|party| party.leg.clone()) {
            let _has_ended = self.far_end_does(self.now, &leg, act);
        }
    }

    /// A party that is recorded speaks for this long. Then it presses the key, or else is silent.
    /// Returns `false` if the recording ignores that key.
    pub fn party_speaks(&mut self, id: PartyId, time: Duration, key: Option<char>) -> bool {
        let Some(leg) = self.parties.all.get(&id).and_then(|party| party.leg.clone()) else {
            return true;
        };
        let (uuid, ends) = (self.leg_behind(&leg), self.now + time);
        let Some(channel) = self.channels.get_mut(&uuid) else { return true };
        let keys = channel.variables.get("playback_terminators").unwrap_or("*");
        if key.is_some_and(|key| keys != "any" && !keys.contains(key)) {
            return false;
        }
        if let Some(Frame { doing: Doing::Record { since, .. }, action, until, .. }) =
            channel.stack.last_mut()
        {
            let (limit, silence) = crate::applications::media::record_limits(&action.argument);
            // However late the party is, the recording has only what it says.
            *since = self.now;
            let stops = if key.is_some() { ends } else { ends + silence };
            *until = Some(stops.min(*since + limit));
            if let Some(key) = key.filter(|_| *until == Some(stops)) {
                channel.variables.set("playback_terminator_used", key);
            }
        }
        self.make_runnable(&uuid);
        self.run();
        true
    }

    /// A party answers a question in words, which the recording then has in place of audio.
    /// Returns `false` if the question takes only digits.
    pub fn party_says(&mut self, id: PartyId, words: &str) -> bool {
        let leg = self.parties.all.get(&id).and_then(|party| party.leg.as_ref());
        let takes_speech = leg.is_some_and(|leg| self.takes_speech(&self.leg_behind(leg)));
        if let Some(party) = self.parties.all.get_mut(&id).filter(|_| takes_speech) {
            party.words = Some(words.to_owned());
        }
        takes_speech
    }

    /// Whether `fipple_speech.lua` asks this leg's question. A party answers that before its
    /// recording begins, so the recording is none of the party's turns.
    pub(crate) fn takes_speech(&self, uuid: &Uuid) -> bool {
        self.channel_variable(uuid, "fipple_speech").is_some_and(|mode| !mode.is_empty())
    }

    /// How long this leg's party speaks into the recording that begins.
    pub(crate) fn speech_length(&self, uuid: &Uuid) -> Duration {
        let party = self.party_at(uuid).and_then(|id| self.parties.all.get(&id));
        party.and_then(|party| party.words.as_ref()).map_or(Duration::ZERO, |_| WORDS_TAKE)
    }

    pub(crate) fn take_words(&mut self, id: PartyId) -> String {
        self.parties.all.get_mut(&id).and_then(|party| party.words.take()).unwrap_or_default()
    }

    /// Lets a wait for the party's first digit, or its recording, end if its time is up. Returns
    /// whether it has. Neither times out otherwise, so a busy machine cannot cost a party its turn.
    pub fn party_passes(&mut self, id: PartyId) -> bool {
        let leg = self.parties.all.get(&id).and_then(|party| party.leg.as_ref());
        let uuid = leg.map(|leg| self.leg_behind(leg)).filter(|uuid| self.waits_for_party(uuid));
        let Some(uuid) = uuid else { return false };
        let frame = self.channels.get_mut(&uuid).and_then(|channel| channel.stack.last_mut());
        let Some(frame) = frame.filter(|it| it.until.is_some_and(|until| until <= self.now)) else {
            return false;
        };
        frame.interrupted = true;
        self.make_runnable(&uuid);
        self.run();
        true
    }

    /// Whether this leg's application times out only with [`Switch::party_passes`].
    pub(crate) fn waits_for_party(&self, uuid: &Uuid) -> bool {
        let channel = self.party_at(uuid).and_then(|_| self.channels.get(uuid));
        channel.is_some_and(|channel| match channel.stack.last().map(|frame| &frame.doing) {
            Some(Doing::Digits(digits)) => digits.awaits_first() && channel.digits.is_empty(),
            Some(Doing::Record { .. }) => !self.takes_speech(uuid),
            _ => false,
        })
    }

    /// The leg whose applications the far end of this one hears, and which gets its DTMF: the same,
    /// unless it is bridged to a loopback.
    pub fn leg_behind(&self, uuid: &Uuid) -> Uuid {
        self.legs_behind(uuid).last().unwrap_or(uuid).clone()
    }

    /// This leg, and the far half of each loopback on the way to [`Switch::leg_behind`].
    pub(crate) fn legs_behind<'a>(&'a self, uuid: &'a Uuid) -> impl Iterator<Item = &'a Uuid> {
        let next = |uuid: &&Uuid| {
            let partner = self.channels.get(self.channels.get(*uuid)?.bridged_to.as_ref()?)?;
            partner.loopback_half.as_ref()
        };
        successors(Some(uuid), next).take(1 + LOOPBACKS_MAX)
    }

    fn situation(&self, channel: &Channel) -> Situation {
        let partner = channel.bridged_to.as_ref().and_then(|uuid| self.channels.get(uuid));
        let confirms = channel.dialling.as_ref().is_some_and(|it| it.awaited_key().is_some());
        match channel.stack.last().map(|frame| &frame.doing) {
            _ if channel.hangup.is_some() => Situation::Listening,
            _ if confirms => Situation::Asked,
            Some(Doing::Digits(collection)) if collection.awaits_first() => Situation::Asked,
            Some(Doing::Record { .. }) if !self.takes_speech(&channel.uuid) => Situation::Recorded,
            _ if partner.is_some_and(Channel::is_answered) => Situation::Talking,
            _ => Situation::Listening,
        }
    }

    /// The party who hears this leg's applications.
    pub(crate) fn party_at(&self, uuid: &Uuid) -> Option<PartyId> {
        let hears = |leg: &Uuid| self.legs_behind(leg).any(|behind| behind == uuid);
        // After a hangup, no bridge leads to the loopback any more.
        let is_own = |party: &Party| {
            party.loopback.as_ref() == Some(uuid) || party.leg.as_ref().is_some_and(hears)
        };
        self.parties.all.iter().find(|(_, party)| is_own(party)).map(|(id, _)| *id)
    }

    /// Tells the party who hears this leg, if there is one.
    pub(crate) fn tell_party(&mut self, uuid: &Uuid, note: impl FnOnce() -> Note) {
        let at_ms = self.wall_micros() / 1_000;
        if let Some(party) = self.party_at(uuid).and_then(|id| self.parties.all.get_mut(&id)) {
            if party.leg.as_ref() != Some(uuid) {
                party.loopback.get_or_insert_with(|| uuid.clone());
            }
            party.note(at_ms, note());
        }
    }

    /// A leg is dialled, perhaps for the leg `originator`. Returns the steps of the party who
    /// expects it.
    pub(crate) fn tell_parties_of_dial(
        &mut self,
        uuid: &Uuid,
        originator: Option<&Uuid>,
    ) -> Option<Vec<Step>> {
        let (at_ms, caller) =
            (self.wall_micros() / 1_000, self.party_at(originator.unwrap_or(uuid)));
        let channel = self.channels.get(uuid)?;
        let (profile, number) = (channel.profile.as_ref()?, channel.destination());
        if let Some(party) = caller.and_then(|id| self.parties.all.get_mut(&id)) {
            party.dialled.insert(uuid.clone(), number.to_owned());
            party.note(at_ms, Note::Dials(number.to_owned()));
        }
        let expects = |party: &&mut Party| {
            channel.loopback_half.is_none()
                && party.expects.as_ref().is_some_and(|(own, _)| is_same(own, number))
        };
        let party = self.parties.all.values_mut().find(expects)?;
        party.leg = Some(uuid.clone());
        party.note(at_ms, Note::Called(profile.caller_id_number.clone()));
        party.expects.take().map(|(_, steps)| steps)
    }

    pub(crate) fn tell_parties_of_answer(&mut self, uuid: &Uuid) {
        let at_ms = self.wall_micros() / 1_000;
        for party in self.parties.all.values_mut() {
            if party.leg.as_ref() == Some(uuid) {
                party.note(at_ms, Note::Answered);
            } else if let Some(number) = party.dialled.get(uuid).cloned() {
                party.note(at_ms, Note::Reaches(number));
            }
        }
    }

    pub(crate) fn tell_parties_of_hangup(
        &mut self,
        uuid: &Uuid,
        cause: &'static str,
        by: HungUpBy,
    ) {
        let at_ms = self.wall_micros() / 1_000;
        for party in self.parties.all.values_mut() {
            if party.leg.as_ref() == Some(uuid) {
                party.note(at_ms, Note::HungUp(cause, by));
            } else if let Some(number) = party.dialled.remove(uuid) {
                party.note(at_ms, Note::Loses(number, cause));
            }
        }
    }

    /// A leg has joined a conference. Members meet once the room waits for no moderator.
    pub(crate) fn tell_parties_of_entry(&mut self, room: &str, uuid: &Uuid, was_waiting: bool) {
        if self.conferences.rooms.get(room).is_some_and(|room| room.awaits_moderator) {
            return self.tell_party(uuid, || Note::AwaitsModerator);
        }
        let members = self.conferees(room);
        for one in &members {
            let is_new = |other: &&Uuid| was_waiting || one == uuid || *other == uuid;
            for other in members.iter().filter(|other| *other != one).filter(is_new) {
                let number = self.number_of(other);
                self.tell_party(one, || Note::Meets(number));
            }
        }
    }

    pub(crate) fn tell_parties_of_exit(&mut self, room: &str, uuid: &Uuid) {
        for other in self.conferees(room) {
            let number = self.number_of(uuid);
            self.tell_party(&other, || Note::Parts(number));
        }
    }

    /// Those who hear each other. Nobody if the switch has no parties, so that a large conference
    /// costs nothing.
    fn conferees(&self, room: &str) -> Vec<Uuid> {
        let room = self.conferences.rooms.get(room).filter(|_| !self.parties.all.is_empty());
        let rooms = room.into_iter().filter(|room| !room.awaits_moderator);
        rooms.flat_map(|room| room.members.values()).map(|member| member.uuid.clone()).collect()
    }

    fn number_of(&self, uuid: &Uuid) -> String {
        let record = self.ledger.call(uuid);
        let number = record.map(|it| if it.outbound { &it.destination } else { &it.caller });
        number.cloned().unwrap_or_default()
    }
}
