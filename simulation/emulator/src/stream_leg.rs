//! The SIP and RTP of a leg that the switch dials to a node, as FreeSWITCH has them. Whoever drives
//! it has the socket.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use fipple_audio::g711::SILENCE;
use fipple_audio::rtp::{Packet, Sender};
use fipple_audio::sdp::Description;
use fipple_audio::sip::Message;
use fipple_audio::{FRAME_MS, Frame};

use crate::cause::Cause;
use crate::far_end::{Act, Step};
use crate::switch::Switch;
use crate::time::Time;

/// SIP's T1, and the length of a frame.
const REPEATS_AFTER: Duration = Duration::from_millis(500);
const FRAME: Duration = Duration::from_millis(FRAME_MS);

/// The user that such legs call.
pub const AGENT: &str = "agent";

/// The habit of such legs: all but the first reply is up to the node.
pub fn habit() -> (String, Vec<Step>) {
    (AGENT.to_owned(), vec![Step::new(Duration::ZERO, Act::Tries)])
}

/// What has come of a tick.
#[derive(Debug, Default)]
pub struct Tick {
    /// To send to the node.
    pub datagrams: Vec<Vec<u8>>,
    /// To tell the switch, as what the leg's far end does.
    pub acts: Vec<Act>,
    /// What the caller hears, packet by packet.
    pub sound: Vec<Vec<u8>>,
}

/// One attempt at a node.
pub struct StreamLeg {
    /// Its channel.
    pub uuid: String,
    /// Where its datagrams go.
    pub node: SocketAddr,
    /// Whether it can be dropped.
    pub is_over: bool,
    invite: String,
    sender: Sender,
    media_timeout: Duration,
    /// When it sends the next INVITE or frame.
    due: Time,
    /// None until the node has answered.
    heard: Option<Time>,
}

impl StreamLeg {
    /// Whether a channel is a living leg to a node.
    pub fn is_dialed(switch: &Switch, uuid: &str) -> bool {
        switch.channel_variable(uuid, "sip_h_X-fipple-ticket").is_some()
            && switch.ledger().call(uuid).is_some_and(|record| record.ended.is_none())
    }

    /// Begins such a leg, with a socket at the address `own`.
    pub fn dial(switch: &Switch, uuid: &str, own: SocketAddr, now: Time) -> Option<Self> {
        let variable = |name: &str| switch.channel_variable(uuid, name);
        let ticket = variable("sip_h_X-fipple-ticket")?;
        let attempt = variable("sip_h_X-fipple-attempt")?;
        let node: SocketAddr = variable("sip_to_host")?.parse().ok()?;
        let invite = format!(
            "INVITE sip:{AGENT}@{node} SIP/2.0\r\nVia: SIP/2.0/UDP {own};branch=z9hG4bK1\r\n\
             From: <sip:switch@{own}>;tag=1\r\nTo: <sip:{AGENT}@{node}>\r\nCall-ID: {uuid}\r\n\
             CSeq: 1 INVITE\r\nContact: <sip:switch@{own}>\r\nX-fipple-ticket: {ticket}\r\n\
             X-fipple-attempt: {attempt}\r\n\r\n{}",
            Description { address: own, keys: None }.write()
        );
        Some(Self {
            uuid: uuid.to_owned(),
            node,
            is_over: false,
            invite,
            sender: Sender::new(1),
            media_timeout: Duration::from_millis(variable("media_timeout")?.parse().ok()?),
            due: now,
            heard: None,
        })
    }

    /// Whether the node has answered.
    pub fn is_up(&self) -> bool {
        self.heard.is_some() && !self.is_over
    }

    /// Takes what has arrived, and sends the next frame of the caller's `speech` if that is due.
    /// There is no switch if it has crashed.
    pub fn tick(
        &mut self,
        (switch, now): (Option<&Switch>, Time),
        arrived: &[Vec<u8>],
        speech: &mut VecDeque<Frame>,
    ) -> Tick {
        let mut tick = Tick::default();
        for datagram in arrived {
            if let Some(packet) = Packet::read(datagram) {
                self.heard = self.heard.map(|_| now);
                tick.sound.extend(self.heard.map(|_| packet.payload.to_vec()));
            } else if let Some(message) = Message::read(datagram) {
                self.take(&message, now, &mut tick);
            }
        }
        let record = switch.and_then(|switch| switch.ledger().call(&self.uuid));
        let mut cause = record.map_or(Some(""), |it| it.ended.map(|_| it.cause));
        if cause.is_none() && self.heard.is_some_and(|heard| now > heard + self.media_timeout) {
            cause = Some("MEDIA_TIMEOUT");
            tick.acts.push(Act::Refuses(Cause::named("MEDIA_TIMEOUT")));
        }
        if let Some(cause) = cause {
            let reason = format!("Reason: Q.850;text=\"{cause}\"\r\nContact:");
            let bye = self.invite.replace("INVITE", "BYE").replace("Contact:", &reason);
            tick.datagrams.extend(self.is_up().then(|| bye.into_bytes()));
            self.is_over = true;
        } else if now >= self.due && self.is_up() {
            let frame = speech.pop_front().unwrap_or(SILENCE);
            tick.datagrams.push(self.sender.packet(&frame).to_vec());
            self.due = now.max(self.due + FRAME);
        } else if now >= self.due && self.heard.is_none() {
            tick.datagrams.push(self.invite.clone().into_bytes());
            self.due = now + REPEATS_AFTER;
        }
        tick
    }

    fn take(&mut self, message: &Message<'_>, now: Time, tick: &mut Tick) {
        let confirmation = || message.response("200 OK", "1", "", "").into_bytes();
        match (message.status(), message.method()) {
            (Some(200), "INVITE") if self.heard.is_none() => {
                self.heard = Some(now);
                self.due = now;
                tick.acts.push(Act::Answers);
            }
            (Some(status @ 300..), "INVITE") if self.heard.is_none() => {
                tick.acts.push(Act::Rejects(status, None));
            }
            (None, "OPTIONS") => tick.datagrams.push(confirmation()),
            (None, "BYE") => {
                self.is_over = true;
                tick.datagrams.push(confirmation());
                let cause = match message.header("Reason").rsplit('=').next() {
                    Some("16") => "NORMAL_CLEARING",
                    Some("38") => "NETWORK_OUT_OF_ORDER",
                    _ => "NORMAL_TEMPORARY_FAILURE",
                };
                tick.acts.push(Act::Refuses(Cause::named(cause)));
            }
            _ => {}
        }
    }
}
