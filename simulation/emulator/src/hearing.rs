//! What the person at the far end of a leg hears. There is no sound here: it follows from what the
//! channels do.

use crate::applications::media::Tap;
use crate::attempt::AttemptId;
use crate::channel::{Channel, Doing, Frame, Uuid};
use crate::switch::Switch;

/// What somebody hears.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Heard {
    /// Nothing, or a file of silence.
    Silence,
    /// Nothing, because it is his turn: he is recorded.
    Attention,
    /// The ringing tone: his own phone's, or that of the switch.
    Ringing,
    /// A file or a tone, by its path.
    File(String),
    /// The other end of this leg.
    Leg(Uuid),
    /// The others in a conference, or the music of a queue or a parking lot.
    Company,
}

/// Where somebody is who hears [`Heard::Company`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Venue<'a> {
    /// The parking slot with this number.
    Slot(&'a str),
    /// The queue with this name.
    Queue(&'a str),
    /// The conference with this name.
    Conference(&'a str),
}

fn file(path: &str) -> Heard {
    if path.starts_with("silence_stream://") || path.is_empty() {
        Heard::Silence
    } else {
        Heard::File(path.to_owned())
    }
}

fn rings(channel: &Channel) -> bool {
    channel.profile.as_ref().is_some_and(|profile| profile.times.progress > 0)
}

/// What a leg hears while its applications play nothing.
fn background(channel: &Channel) -> Heard {
    let is_dialling = channel.stack.iter().any(|it| matches!(it.doing, Doing::Dialling { .. }));
    if rings(channel) && channel.answer_state == "ringing" && !channel.outbound && !is_dialling {
        return Heard::Ringing;
    }
    // A file is mixed only into the frames that the channel writes.
    let writes = channel.variables.get("send_silence_when_idle").is_some();
    let displacing = channel.taps.iter().rfind(|(tap, _)| writes && *tap == Tap::Displace);
    displacing.map_or(Heard::Silence, |(_, path)| file(path))
}

impl Switch {
    /// What the person at the far end of a leg hears now. Nothing, if the leg is gone.
    pub fn hears(&self, uuid: &str) -> Heard {
        let channel = self.channels.get(uuid).filter(|channel| channel.hangup.is_none());
        match self.plays(uuid) {
            Heard::Silence => channel.map_or(Heard::Silence, background),
            heard => heard,
        }
    }

    /// What a leg's applications let it hear: without the ringback or the comfort tone of a caller
    /// who only waits.
    pub fn plays(&self, uuid: &str) -> Heard {
        let Some(channel) = self.channels.get(uuid).filter(|channel| channel.hangup.is_none())
        else {
            return Heard::Silence;
        };
        let heard = channel.stack.iter().rev().find_map(|frame| self.sound_of(channel, frame));
        heard.unwrap_or(Heard::Silence)
    }

    /// The parking slot, queue or conference that a leg is in.
    pub fn venue(&self, uuid: &str) -> Option<Venue<'_>> {
        self.channels.get(uuid)?.stack.iter().find_map(|frame| match &frame.doing {
            Doing::Valet(parked) => Some(Venue::Slot(&parked.slot.extension)),
            Doing::Fifo { name } => Some(Venue::Queue(name)),
            Doing::Conference { name, .. } => Some(Venue::Conference(name)),
            _ => None,
        })
    }

    /// What an application lets its caller hear; `None` if that is left to the one around it.
    fn sound_of(&self, channel: &Channel, frame: &Frame) -> Option<Heard> {
        Some(match &frame.doing {
            Doing::Playback { path, .. } => file(path),
            Doing::Digits(collection) => file(collection.sound().unwrap_or_default()),
            Doing::Bridged { leg } => self.sound_from(leg),
            Doing::Exchange => self.sound_from(channel.bridged_to.as_ref()?),
            Doing::Dialling { attempt, .. } => self.sound_while_dialling(channel, *attempt),
            Doing::Conference { .. } | Doing::Fifo { .. } | Doing::Valet(_) => Heard::Company,
            Doing::Extension(_) | Doing::Leaving(_) | Doing::Script(_) | Doing::Socket(_) => {
                return None;
            }
            Doing::Park | Doing::Sleep | Doing::Echo | Doing::Ended { .. } => Heard::Silence,
            Doing::Record { .. } => Heard::Attention,
        })
    }

    /// The sound of a leg: its person's voice, or what its network sends before somebody answers.
    fn sound_from(&self, leg: &Uuid) -> Heard {
        match self.channels.get(leg) {
            Some(channel) if channel.is_answered() || channel.answer_state == "early" => {
                Heard::Leg(leg.clone())
            }
            Some(_) => Heard::Ringing,
            None => Heard::Silence,
        }
    }

    /// What a caller hears until somebody answers. A leg that rings ends the sound that it or
    /// another leg has sent (seen on 1.10.12, in both orders).
    fn sound_while_dialling(&self, caller: &Channel, attempt: AttemptId) -> Heard {
        let legs = self.attempts.legs(attempt).filter_map(|leg| self.channels.get(leg));
        let legs: Vec<_> = legs.filter(|leg| leg.hangup.is_none()).collect();
        let is_ringing = legs.iter().any(|leg| rings(leg));
        let early = legs.iter().find(|leg| leg.answer_state == "early");
        let early = early.filter(|_| !is_ringing && self.attempts.passes_sound(attempt));
        let tone = if caller.is_answered() { "transfer_ringback" } else { "ringback" };
        let tone = caller.variables.get(tone).or_else(|| caller.variables.get("ringback"));
        let is_instant = caller.variables.get("instant_ringback") == Some("true");
        match (early, tone) {
            (Some(leg), _) => Heard::Leg(leg.uuid.clone()),
            (None, Some(_)) if is_ringing || is_instant => Heard::Ringing,
            // Its own phone makes the tone, unless the switch has begun to send sound.
            (None, None) if rings(caller) && caller.answer_state == "ringing" => Heard::Ringing,
            _ => Heard::Silence,
        }
    }
}
