//! The SIP and RTP of a leg that an emulated switch dials to a node, as FreeSWITCH has them.

use std::io::IoSliceMut;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use fipple_audio::g711::SILENCE;
use fipple_audio::rtp::{Packet, Sender};
use fipple_audio::sdp::Description;
use fipple_audio::sip::Message;
use fipple_emulator::far_end::Act;
use fipple_emulator::{Cause, Time};
use quinn::AsyncUdpSocket;
use quinn::udp::{RecvMeta, Transmit};

use super::program::number_of;
use crate::engine::World;

/// SIP's T1, and the length of a frame.
const REPEATS_AFTER: Duration = Duration::from_millis(500);
const FRAME: Duration = Duration::from_millis(fipple_audio::FRAME_MS);

pub(super) struct Leg {
    /// The caller's channel.
    pub(super) call: String,
    pub(super) is_over: bool,
    switch: usize,
    uuid: String,
    socket: Arc<dyn AsyncUdpSocket>,
    node: SocketAddr,
    invite: String,
    sender: Sender,
    media_timeout: Duration,
    /// When it sends the next INVITE or frame.
    due: Time,
    /// None until the node has answered.
    heard: Option<Time>,
}

impl Leg {
    /// None if the channel is no leg to a node.
    pub(super) fn dial(world: &World, switch: usize, uuid: &str) -> Option<Self> {
        let variable = |name: &str| world.switch(switch)?.channel_variable(uuid, name);
        let (ticket, attempt) =
            (variable("sip_h_X-fipple-ticket")?, variable("sip_h_X-fipple-attempt")?);
        let record = world.switch(switch)?.ledger().call(uuid)?;
        let node: SocketAddr = variable("sip_to_host")?.parse().ok()?;
        let socket = world.bind_udp_at_switch(switch).filter(|_| record.ended.is_none())?;
        let own = socket.local_addr().ok()?;
        let invite = format!(
            "INVITE sip:agent@{node} SIP/2.0\r\nVia: SIP/2.0/UDP {own};branch=z9hG4bK1\r\n\
             From: <sip:switch@{own}>;tag=1\r\nTo: <sip:agent@{node}>\r\nCall-ID: {uuid}\r\n\
             CSeq: 1 INVITE\r\nContact: <sip:switch@{own}>\r\nX-fipple-ticket: {ticket}\r\n\
             X-fipple-attempt: {attempt}\r\n\r\n{}",
            Description { address: own, keys: None }.write()
        );
        Some(Self {
            call: variable("fipple_call")?.to_owned(),
            is_over: false,
            switch,
            uuid: uuid.to_owned(),
            socket,
            node,
            invite,
            sender: Sender::new(1),
            media_timeout: Duration::from_millis(variable("media_timeout")?.parse().ok()?),
            due: world.now(),
            heard: None,
        })
    }

    fn send(&self, contents: &[u8]) {
        let destination = self.node;
        let transmit =
            Transmit { destination, ecn: None, contents, segment_size: None, src_ip: None };
        // The simulated network loses what it cannot carry.
        let _ = self.socket.try_send(&transmit);
    }

    fn receive(&self) -> Option<Vec<u8>> {
        let (mut buffer, mut metas) = (vec![0; 2_048], [RecvMeta::default()]);
        let (mut context, mut buffers) =
            (Context::from_waker(Waker::noop()), [IoSliceMut::new(&mut buffer)]);
        let Poll::Ready(Ok(_)) = self.socket.poll_recv(&mut context, &mut buffers, &mut metas)
        else {
            return None;
        };
        buffer.truncate(metas[0].len);
        Some(buffer)
    }

    fn tell_switch(&self, world: &mut World, act: Act) {
        // The switch may have given up on the leg.
        let _ = world.act(self.switch, |switch, now| switch.far_end_does(now, &self.uuid, act));
    }

    /// Returns the numbers of the frames that the caller hears.
    pub(super) fn tick(&mut self, world: &mut World) -> Vec<u32> {
        let (now, mut frames) = (world.now(), Vec::new());
        while let Some(datagram) = self.receive() {
            if let Some(packet) = Packet::read(&datagram) {
                self.heard = self.heard.map(|_| now);
                frames.extend(number_of(packet.payload).filter(|_| self.heard.is_some()));
            } else if let Some(message) = Message::read(&datagram) {
                self.take(&message, world);
            }
        }
        if self.heard.is_some_and(|heard| now > heard + self.media_timeout) {
            self.tell_switch(world, Act::Refuses(Cause::named("MEDIA_TIMEOUT")));
        }
        let record = world.switch(self.switch).and_then(|switch| switch.ledger().call(&self.uuid));
        if let Some(cause) = record.map_or(Some(""), |it| it.ended.map(|_| it.cause)) {
            let reason = format!("Reason: Q.850;text=\"{cause}\"\r\nContact:");
            let bye = self.invite.replace("INVITE", "BYE").replace("Contact:", &reason);
            if !std::mem::replace(&mut self.is_over, true) && self.heard.is_some() {
                self.send(bye.as_bytes());
            }
        } else if now >= self.due && self.heard.is_some() {
            let packet = self.sender.packet(&SILENCE);
            self.send(&packet);
            self.due = now + FRAME;
        } else if now >= self.due {
            self.send(self.invite.as_bytes());
            self.due = now + REPEATS_AFTER;
        }
        frames
    }

    fn take(&mut self, message: &Message<'_>, world: &mut World) {
        let act = match (message.status(), message.method()) {
            (Some(200), "INVITE") if self.heard.is_none() => {
                (self.heard, self.due) = (Some(world.now()), world.now());
                Act::Answers
            }
            (Some(status @ 300..), "INVITE") if self.heard.is_none() => Act::Rejects(status, None),
            (None, "OPTIONS") => {
                return self.send(message.response("200 OK", "1", "", "").as_bytes());
            }
            (None, "BYE") => {
                self.is_over = true;
                self.send(message.response("200 OK", "1", "", "").as_bytes());
                Act::Refuses(Cause::named(match message.header("Reason").rsplit('=').next() {
                    Some("16") => "NORMAL_CLEARING",
                    Some("38") => "NETWORK_OUT_OF_ORDER",
                    _ => "NORMAL_TEMPORARY_FAILURE",
                }))
            }
            _ => return,
        };
        self.tell_switch(world, act);
    }
}
