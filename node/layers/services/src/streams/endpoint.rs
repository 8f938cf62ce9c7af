//! The node as a SIP endpoint for its switches: one UDP port for SIP and RTP of all streams.
//!
//! It sends each leg 20 ms of sound every 20 ms, silence too. That is the node's sign of life.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io::IoSliceMut;
use std::net::SocketAddr;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use fipple_audio::FRAME_MS;
use fipple_audio::g711::SILENCE;
use fipple_audio::leg::{Effects, Hangup, Heard, Leg};
use fipple_audio::rtp::Packet;
use fipple_audio::sip::Message;
use fipple_audio::twilio::Track;
use fipple_base::Error;
use fipple_cluster::net::{Host, Random, datagrams};
use fipple_pbx::stream_ticket::Ticket;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use prometheus_client::registry::Registry;
use quinn::AsyncUdpSocket;
use quinn::udp::RecvMeta;
use tokio::sync::watch;
use tokio::time::{Instant, interval};

use super::admission::{Admission, STREAMS_MAX};
use super::stream::{Cause, Event, Stream};
use crate::runtime::outbox::Outbox;

/// The legs are spread over so many ticks of a frame, so that not all packets leave at once.
const PHASES: u64 = 4;

/// The most legs: two for each stream, and as many that have just ended.
const LEGS_MAX: usize = 4 * STREAMS_MAX;

/// How many tickets are opened at a time. Anybody can send one, and a switch repeats its INVITE.
const OPENING_MAX: usize = 64;

/// The longest datagram. An INVITE with the largest ticket has 6 KB.
const DATAGRAM_MAX_BYTES: usize = 8_192;

/// The most sound that waits in all streams together. Above it, the longest speech is dropped.
const WAITING_MAX_BYTES: usize = 256 << 20;

/// After this time without a packet, the program gets silence. A caller who holds the call sends
/// nothing, and speech services give up then.
const FILLS_AFTER_MS: u64 = 200;

/// While the switch has sent no sound for so long, it may have given up on this node, and the
/// caller may hear nothing. So marks wait. After the end of that time, the node assumes that this
/// phone sends no silence, and marks wait only for the answer to a ping.
const DOUBTS_MS: Range<u64> = 60..2_500;

/// After a longer pause of the machine, the ticks that were missed are not made up for.
const CATCHES_UP: Duration = Duration::from_millis(200);

/// The port, before the node has started.
pub(crate) struct Port {
    socket: Arc<dyn AsyncUdpSocket>,
    pub(crate) address: SocketAddr,
}

impl Port {
    /// Binds it in the thread that will carry the sound, so that no other one wakes for a packet.
    ///
    /// # Errors
    /// If the address is in use, or not one of this machine.
    pub(crate) async fn bind(host: &Host, address: SocketAddr) -> Result<Self, Error> {
        let (network, (result, bound)) = (host.network.clone(), tokio::sync::oneshot::channel());
        host.store_thread.carry_sound(Box::pin(async move {
            let socket = network.bind_udp_for_sound(address);
            let port = socket.and_then(|socket| Ok(Self { address: socket.local_addr()?, socket }));
            // The node may have given up.
            let _ = result.send(port);
        }));
        let port = bound.await.unwrap_or_else(|gone| Err(std::io::Error::other(gone)));
        port.map_err(|error| Error::Configuration {
            origin: "streams".to_owned(),
            detail: format!("cannot listen on UDP {address}: {error}"),
        })
    }

    fn send(&self, contents: &[u8], destination: SocketAddr) {
        // SIP repeats what is lost, and late sound is of no use.
        datagrams::send(&*self.socket, contents, destination);
    }

    async fn receive(&self, buffer: &mut [u8]) -> Option<(usize, SocketAddr)> {
        let (mut buffers, mut metas) = ([IoSliceMut::new(buffer)], [RecvMeta::default()]);
        poll_fn(|context| self.socket.poll_recv(context, &mut buffers, &mut metas)).await.ok()?;
        Some((metas[0].len, metas[0].addr))
    }
}

/// A leg with its part in a stream.
struct Line {
    call_id: String,
    leg: Leg,
    /// None when the leg has ended.
    stream: Option<Arc<Stream>>,
    /// The track that it brings, if the program only listens.
    listens_to: Option<Track>,
    heard_ms: u64,
    /// Whether its sound has ever paused for longer than [`DOUBTS_MS`].
    pauses: bool,
}

/// An INVITE whose ticket has been opened.
type Opened = (Vec<u8>, SocketAddr, Option<Ticket>);

pub(crate) struct Endpoint {
    port: Port,
    random: Arc<dyn Random>,
    admission: Admission,
    started: Instant,
    /// By a number that also gives each its phase.
    lines: BTreeMap<u64, Line>,
    last_number: u64,
    by_call_id: BTreeMap<String, u64>,
    by_sound_address: BTreeMap<SocketAddr, u64>,
}

impl Endpoint {
    pub(crate) fn new(port: Port, outbox: Outbox, registry: &mut Registry) -> Self {
        Self {
            port,
            random: outbox.host.random.clone(),
            admission: Admission::new(outbox, registry),
            started: Instant::now(),
            lines: BTreeMap::new(),
            last_number: 0,
            by_call_id: BTreeMap::new(),
            by_sound_address: BTreeMap::new(),
        }
    }

    fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }

    /// Carries sound until the node leaves. Then the switches call other nodes at once.
    pub(crate) async fn run(mut self, mut leaving: watch::Receiver<bool>) {
        let mut buffer = vec![0; DATAGRAM_MAX_BYTES];
        let mut opening: FuturesUnordered<BoxFuture<'static, Opened>> = FuturesUnordered::new();
        let (mut ticks, mut phase) = (interval(Duration::from_millis(FRAME_MS / PHASES)), 0);
        let mut left = Box::pin(leaving.wait_for(|leaving| *leaving));
        loop {
            tokio::select! {
                biased;
                due = ticks.tick(), if !self.lines.is_empty() => {
                    if due.elapsed() > CATCHES_UP {
                        ticks.reset();
                    }
                    phase = (phase + 1) % PHASES;
                    self.tick(phase);
                }
                Some(opened) = opening.next() => self.answer(opened),
                _ = &mut left => break,
                Some((length, from)) = self.port.receive(&mut buffer) => {
                    let bytes = &buffer[..length];
                    if let Some(ticket) = self.receive(bytes, from)
                        && opening.len() < OPENING_MAX
                    {
                        let (invite, ticket) = (bytes.to_vec(), self.admission.open(ticket));
                        opening.push(Box::pin(async move { (invite, from, ticket.await) }));
                    }
                }
            }
        }
        let now_ms = self.now_ms();
        for line in self.lines.values_mut() {
            line.hang_up(&self.port, Cause::Moved, "", now_ms);
        }
    }

    /// Takes a datagram. Returns the ticket if it is a new call.
    fn receive(&mut self, bytes: &[u8], from: SocketAddr) -> Option<String> {
        let now_ms = self.now_ms();
        if let Some(packet) = Packet::read(bytes) {
            self.lines.get_mut(self.by_sound_address.get(&from)?)?.hear(&packet, from, now_ms);
            return None;
        }
        let message = Message::read(bytes)?;
        let line = self.by_call_id.get(message.call_id()).and_then(|it| self.lines.get_mut(it));
        match line {
            Some(line) if line.leg.switch == from => {
                let effects = line.leg.receive(&message, now_ms);
                line.carry_out(&self.port, effects);
            }
            None if message.is_new_call() => return Some(message.header("X-fipple-ticket").into()),
            _ => self.port.send(message.refusal("481 Call Does Not Exist")?.as_bytes(), from),
        }
        None
    }

    fn answer(&mut self, (invite, from, ticket): Opened) {
        let Some(message) = Message::read(&invite) else { return };
        // The switch may have repeated it while the ticket was opened.
        let admitted = match self.by_call_id.contains_key(message.call_id()) {
            true => Ok(()),
            false => self.admit(&message, from, ticket),
        };
        match admitted.map_err(|status| message.refusal(status).unwrap_or_default()) {
            Ok(()) => drop(self.receive(&invite, from)),
            Err(refusal) => self.port.send(refusal.as_bytes(), from),
        }
    }

    /// Returns the SIP status if it refuses.
    fn admit(
        &mut self,
        invite: &Message<'_>,
        from: SocketAddr,
        ticket: Option<Ticket>,
    ) -> Result<(), &'static str> {
        const FULL: &str = "503 Service Unavailable";
        let (ticket, now_ms, mut random) =
            (ticket.ok_or("403 Wrong Ticket")?, self.now_ms(), [0; 4]);
        if self.lines.len() >= LEGS_MAX || self.random.fill(&mut random).is_err() {
            return Err(FULL);
        }
        let leg = Leg::new(invite, (from, self.port.address), u32::from_be_bytes(random), now_ms);
        let leg = leg.ok_or("488 Not Acceptable Here")?;
        let listens_to = ticket.track.as_ref().and(Track::named(invite.called_user()));
        let ticket = ticket.for_person(invite.header("X-fipple-person"));
        let attempt = invite.header("X-fipple-attempt").parse().unwrap_or(1);
        let stream = Some(self.admission.admit(ticket, attempt).ok_or(FULL)?);
        self.last_number += 1;
        let call_id = invite.call_id().to_owned();
        self.by_call_id.insert(call_id.clone(), self.last_number);
        for address in [leg.sound_address, leg.offered_address] {
            self.by_sound_address.insert(address, self.last_number);
        }
        let line = Line { call_id, leg, stream, listens_to, heard_ms: now_ms, pauses: false };
        self.lines.insert(self.last_number, line);
        Ok(())
    }

    fn tick(&mut self, phase: u64) {
        let now_ms = self.now_ms();
        let (mut waiting_bytes, mut longest, mut forgotten) = (0, (0, 0), Vec::new());
        for (number, line) in self.lines.iter_mut().filter(|(it, _)| *it % PHASES == phase) {
            let bytes = line.tick(&self.port, now_ms);
            (waiting_bytes, longest) = (waiting_bytes + bytes, longest.max((bytes, *number)));
            forgotten.extend(line.leg.is_forgotten(now_ms).then_some(*number));
        }
        let greedy = self.lines.get(&longest.1).and_then(|line| line.stream.as_ref());
        if let Some(stream) = greedy.filter(|_| waiting_bytes > WAITING_MAX_BYTES / PHASES as usize)
        {
            tracing::warn!("too much sound waits: the longest speech is dropped");
            stream.state().playout.clear();
        }
        for line in forgotten.iter().filter_map(|number| self.lines.remove(number)) {
            self.by_call_id.remove(&line.call_id);
        }
        if !forgotten.is_empty() {
            self.by_sound_address.retain(|_, number| !forgotten.contains(number));
        }
    }
}

impl Line {
    fn track(&self) -> Track {
        self.listens_to.unwrap_or(Track::Inbound)
    }

    fn hear(&mut self, packet: &Packet<'_>, from: SocketAddr, now_ms: u64) {
        let Some(stream) = &self.stream else { return };
        match self.leg.hear(packet, from, now_ms) {
            Some(Heard::Sound(sound)) => {
                self.heard_ms = now_ms;
                stream.tell(Event::Sound(self.track(), now_ms, sound.to_vec()));
            }
            Some(Heard::Key(key)) => stream.tell(Event::Key(key)),
            None => {}
        }
    }

    /// Sends the next frame, and ends the leg when it is time. Returns how many bytes wait.
    fn tick(&mut self, port: &Port, now_ms: u64) -> usize {
        let effects = self.leg.tick(now_ms);
        self.carry_out(port, effects);
        let Some(stream) = &self.stream else { return 0 };
        if now_ms >= self.heard_ms + FILLS_AFTER_MS {
            stream.tell(Event::Sound(self.track(), now_ms, SILENCE.to_vec()));
        }
        let (mut state, quiet_ms) = (stream.state(), now_ms.saturating_sub(self.heard_ms));
        self.pauses |= quiet_ms >= DOUBTS_MS.end;
        state.marks_wait =
            self.leg.may_be_cut_off() || !self.pauses && DOUBTS_MS.contains(&quiet_ms);
        let is_over = |latest| state.playout.is_silent() || Instant::now() >= latest;
        let end = match (state.hangup, &state.ending) {
            (Some(Hangup::Moved), _) => Some((Cause::Moved, String::new())),
            (_, Some(ending)) if is_over(ending.latest) => {
                Some((ending.cause, ending.headers.clone()))
            }
            (Some(Hangup::Over), _) => Some((Cause::Closed, String::new())),
            _ => None,
        };
        if !state.playout.is_silent()
            && let Some(ping) = self.leg.ping(now_ms)
        {
            port.send(ping.as_bytes(), self.leg.switch);
        }
        let frame =
            if self.leg.reaches_caller(now_ms) { state.playout.next_frame() } else { SILENCE };
        port.send(&self.leg.packet(&frame), self.leg.sound_address);
        if state.playout.has_reached_mark() {
            stream.has_news.notify_one();
        }
        let waiting_bytes = state.playout.waiting_bytes();
        drop(state);
        if let Some((cause, headers)) = end.filter(|_| self.leg.is_connected(now_ms)) {
            self.hang_up(port, cause, &headers, now_ms);
        }
        waiting_bytes
    }

    fn hang_up(&mut self, port: &Port, cause: Cause, headers: &str, now_ms: u64) {
        let Some(stream) = self.stream.take() else { return };
        port.send(self.leg.hang_up(cause as u8, headers, now_ms).as_bytes(), self.leg.switch);
        stream.hang_up(if cause == Cause::Moved { Hangup::Moved } else { Hangup::Over });
    }

    fn carry_out(&mut self, port: &Port, Effects { message, hangup }: Effects) {
        if let Some(message) = message {
            port.send(message.as_bytes(), self.leg.switch);
        }
        if let Some(hangup) = hangup
            && let Some(stream) = self.stream.take()
        {
            stream.hang_up(hangup);
        }
    }
}
