//! One call that a switch has made to a node: its SIP dialog and its RTP.
//!
//! The node answers at once, without `100 Trying`. So the switch repeats its INVITE until it has
//! the answer, and the node needs no timer for that.

use std::net::SocketAddr;

use crate::Frame;
use crate::outage::Outage;
use crate::rtp::{PCMU, Packet, Sender, SoundPacket};
use crate::sdp::Description;
use crate::sip::Message;

/// After this time without sound, the node asks whether the call still exists. A caller who holds
/// the call sends none, and a switch that has crashed sends no BYE.
const ASKS_AFTER_MS: u64 = 5_000;

/// After this time without sound or an answer, the call is over.
const LOST_AFTER_MS: u64 = 15_000;

/// The pause before a request is repeated: SIP's T1.
const REPEAT_MS: u64 = 500;

/// How long an ended call is remembered, so that late packets do not begin it again.
const REMEMBERED_MS: u64 = 4_000;

/// A switch that has given up on a node hangs up within this time, if the node answers after all.
const LATE_ANSWER_MS: u64 = 1_000;

/// How long the switch needs to confirm and connect a leg. It takes an earlier BYE for a refusal.
const CONNECTS_MS: u64 = 200;

/// The keys of RFC 4733, by their numbers.
const KEYS: &[u8] = b"0123456789*#ABCD";

/// Why the switch has ended a leg.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hangup {
    /// The stream is over.
    Over,
    /// The stream goes on at another node.
    Moved,
}

/// What the switch has sent over RTP.
#[derive(Debug, PartialEq, Eq)]
pub enum Heard<'a> {
    /// Mu-law.
    Sound(&'a [u8]),
    /// A key that the caller has pressed.
    Key(char),
}

/// What to do after a message or a tick.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Effects {
    /// Send this to [`Leg::switch`].
    pub message: Option<String>,
    /// The switch has ended the leg.
    pub hangup: Option<Hangup>,
}

/// A leg that the node has answered. Times are milliseconds of any monotonic clock.
#[derive(Debug)]
pub struct Leg {
    /// Where the switch's SIP comes from.
    pub switch: SocketAddr,
    /// Where the switch gets sound.
    pub sound_address: SocketAddr,
    /// The address that the switch names for its sound. It may be that of a NAT in front of it.
    pub offered_address: SocketAddr,
    own: Description,
    tag: String,
    /// The request URI and the headers of the node's own requests.
    target: String,
    dialog: String,
    requests: u32,
    sender: Sender,
    outage: Outage,
    last_key: Option<u32>,
    has_sound: bool,
    has_ack: bool,
    answered_ms: u64,
    heard_ms: u64,
    asked_ms: u64,
    ended_ms: Option<u64>,
    /// The node's BYE, until the switch has confirmed it.
    bye: Option<String>,
}

impl Leg {
    /// Takes a call that has come from `switch` to `own`; none if it offers no mu-law. The answer
    /// is what [`Leg::receive`] returns for the same INVITE.
    pub fn new(
        invite: &Message<'_>,
        (switch, own): (SocketAddr, SocketAddr),
        random: u32,
        now_ms: u64,
    ) -> Option<Self> {
        let offer = Description::read(invite.body)?;
        let (tag, contact) = (format!("{random:08x}"), invite.header("Contact"));
        let (from, to, call) = (invite.tagged_to(&tag), invite.header("From"), invite.call_id());
        Some(Self {
            switch,
            sound_address: (switch.ip(), offer.address.port()).into(),
            offered_address: offer.address,
            own: Description { address: own, keys: offer.keys },
            target: contact.split(['<', '>']).nth(1).unwrap_or(contact).to_owned(),
            dialog: format!("From: {from}\r\nTo: {to}\r\nCall-ID: {call}\r\n"),
            tag,
            requests: 0,
            sender: Sender::new(random),
            outage: Outage::default(),
            last_key: None,
            has_sound: false,
            has_ack: false,
            answered_ms: now_ms,
            heard_ms: now_ms,
            asked_ms: now_ms,
            ended_ms: None,
            bye: None,
        })
    }

    /// Whether neither side has ended it.
    pub fn is_up(&self) -> bool {
        self.ended_ms.is_none()
    }

    /// Whether the switch has got the answer. A node that was frozen answers calls that nobody
    /// waits for any more.
    pub fn is_confirmed(&self) -> bool {
        self.has_ack || self.has_sound
    }

    /// Whether the switch would read the cause of a BYE.
    pub fn is_connected(&self, now_ms: u64) -> bool {
        now_ms >= self.answered_ms + CONNECTS_MS
    }

    /// Whether it has ended so long ago that no more packets come.
    pub fn is_forgotten(&self, now_ms: u64) -> bool {
        self.ended_ms.is_some_and(|ended_ms| now_ms >= ended_ms + REMEMBERED_MS)
    }

    /// Takes a SIP message of this call.
    pub fn receive(&mut self, message: &Message<'_>, now_ms: u64) -> Effects {
        let answer = |status| Some(message.response(status, &self.tag, "", ""));
        let (message, hangup) = match (message.status(), message.method()) {
            (Some(200..), "BYE") => {
                self.bye = None;
                (None, None)
            }
            (Some(481), _) => (None, Some(Hangup::Over)),
            (Some(_), _) => {
                self.heard_ms = now_ms;
                self.outage.on_answer(now_ms);
                (None, None)
            }
            (None, "ACK") => {
                self.has_ack = true;
                (None, None)
            }
            (None, "BYE") => (answer("200 OK"), Some(self.meaning_of(message, now_ms))),
            (None, "INVITE") if self.is_up() => (Some(self.answer(message)), None),
            (None, "CANCEL" | "INFO" | "OPTIONS" | "UPDATE") if self.is_up() => {
                (answer("200 OK"), None)
            }
            (None, _) if self.is_up() => (answer("501 Not Implemented"), None),
            (None, _) => (answer("481 Call Does Not Exist"), None),
        };
        Effects { message, hangup: hangup.and_then(|hangup| self.end(hangup, now_ms)) }
    }

    /// Takes an RTP packet of this call, which has come from this address.
    pub fn hear<'a>(
        &mut self,
        packet: &Packet<'a>,
        from: SocketAddr,
        now_ms: u64,
    ) -> Option<Heard<'a>> {
        (self.sound_address, self.heard_ms, self.has_sound) = (from, now_ms, true);
        self.outage.on_packet(now_ms);
        if packet.kind == PCMU {
            return Some(Heard::Sound(packet.payload));
        }
        // All packets about one press have the same timestamp.
        let is_key = Some(packet.kind) == self.own.keys
            && self.last_key.replace(packet.timestamp) != Some(packet.timestamp);
        let key = KEYS.get(usize::from(*packet.payload.first()?)).filter(|_| is_key)?;
        Some(Heard::Key(char::from(*key)))
    }

    /// The packet for [`Leg::sound_address`] with the next frame.
    pub fn packet(&mut self, frame: &Frame) -> SoundPacket {
        self.sender.packet(frame)
    }

    /// The request for [`Leg::switch`] that tests the network, if one is due. Call it before each
    /// frame of speech.
    pub fn ping(&mut self, now_ms: u64) -> Option<String> {
        self.outage.pings(now_ms).then(|| self.request("OPTIONS", ""))
    }

    /// Whether speech that is sent now would reach the caller.
    pub fn reaches_caller(&self, now_ms: u64) -> bool {
        self.is_confirmed() && !self.outage.is_on(now_ms)
    }

    /// Whether the switch has been silent since the last ping. It may be looking for another node,
    /// which takes a second or two for each dead one.
    pub fn may_be_cut_off(&self) -> bool {
        self.outage.is_suspected()
    }

    /// Repeats requests, and notices a switch that is gone. Call it several times a second.
    pub fn tick(&mut self, now_ms: u64) -> Effects {
        let silence_ms = now_ms.saturating_sub(self.heard_ms);
        if now_ms < self.asked_ms + REPEAT_MS {
            return Effects::default();
        } else if self.is_up() && silence_ms >= LOST_AFTER_MS {
            return Effects { message: None, hangup: self.end(Hangup::Over, now_ms) };
        }
        let message = match self.is_up() && silence_ms >= ASKS_AFTER_MS {
            true => Some(self.request("OPTIONS", "")),
            false => self.bye.clone(),
        };
        self.asked_ms = if message.is_some() { now_ms } else { self.asked_ms };
        Effects { message, hangup: None }
    }

    /// Ends the leg with a Q.850 cause, and returns the BYE. `headers` are whole lines.
    pub fn hang_up(&mut self, cause: u8, headers: &str, now_ms: u64) -> String {
        let bye = self.request("BYE", &format!("Reason: Q.850;cause={cause}\r\n{headers}"));
        (self.ended_ms, self.asked_ms, self.bye) = (Some(now_ms), now_ms, Some(bye.clone()));
        bye
    }

    fn end(&mut self, hangup: Hangup, now_ms: u64) -> Option<Hangup> {
        let was_up = self.is_up();
        self.ended_ms.get_or_insert(now_ms);
        was_up.then_some(hangup)
    }

    fn meaning_of(&self, bye: &Message<'_>, now_ms: u64) -> Hangup {
        let was_late = !self.has_sound && now_ms < self.answered_ms + LATE_ANSWER_MS;
        let was_slow = bye.header("Reason").contains("MEDIA_TIMEOUT");
        if was_late || was_slow { Hangup::Moved } else { Hangup::Over }
    }

    fn answer(&self, invite: &Message<'_>) -> String {
        let own = self.own.address;
        let headers = format!("Contact: <sip:fipple@{own}>\r\nContent-Type: application/sdp\r\n");
        invite.response("200 OK", &self.tag, &headers, &self.own.write())
    }

    fn request(&mut self, method: &str, headers: &str) -> String {
        self.requests += 1;
        let Self { target, dialog, tag, requests, .. } = self;
        format!(
            "{method} {target} SIP/2.0\r\nVia: SIP/2.0/UDP {};branch=z9hG4bK{tag}-{requests}\r\n\
             Max-Forwards: 70\r\n{dialog}CSeq: {requests} {method}\r\n{headers}\
             Content-Length: 0\r\n\r\n",
            self.own.address
        )
    }
}

#[cfg(test)]
#[path = "leg_tests.rs"]
mod tests;
