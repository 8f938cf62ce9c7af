//! The recent SIP messages, by Call-ID.
//!
//! Each kind of dialog has a pool of its own, and displaces only its own kind. What the switch
//! sends decides the pool, so a scanner cannot choose one.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use fipple_pbx::tie_lines::ECHO;
use fipple_rest::operator::{SipDialog, SipMessage, SipTrace};
use fipple_services::managed::diagnostics::{Filter, LISTED_DIALOGS};
use tokio::time::Instant;

use super::hep::{Hop, Packet};
use super::mask::masked;
use super::message::{Message, printable};
use super::streams::Streams;

/// The shortest retention period that CDRs can have.
pub(super) const AGE_MAX: Duration = Duration::from_secs(24 * 3600);

/// About 100 messages. A longer call keeps its beginning and its end.
const CALL_MAX_BYTES: usize = 96 * 1024;

/// Any other dialog keeps its last messages: two registrations, with their challenges.
const OTHER_MAX_BYTES: usize = 8 * 1024;

/// As JSON it can double, and must fit a message between nodes.
const TRACE_MAX_BYTES: usize = 400 * 1024;

/// The longest Call-ID, address or status, as in a CDR.
const FIELD_MAX_BYTES: usize = 256;

/// What a message and a dialog take beside their texts.
const MESSAGE_OVERHEAD_BYTES: usize = 200;
const DIALOG_OVERHEAD_BYTES: usize = 1_024;

/// More addresses than a switch has phones. Beyond that, they are learned again.
const PEERS_MAX: usize = 50_000;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Pool {
    /// From an address that the switch has neither accepted nor sent a request to.
    Unauthenticated,
    /// Subscriptions, texts and housekeeping.
    Other,
    Registrations,
    /// INVITEs that were refused, or are not accepted yet.
    Refused,
    /// Short calls must not displace a long one that is still up.
    Answered,
    Calls,
}

impl Pool {
    /// Together 64 MB. A call with two legs takes about 18 KB.
    fn max_bytes(self) -> usize {
        match self {
            Self::Unauthenticated | Self::Other => 2 << 20,
            Self::Refused => 4 << 20,
            Self::Registrations => 8 << 20,
            Self::Answered => 16 << 20,
            Self::Calls => 32 << 20,
        }
    }
}

struct Stored {
    at_us: u64,
    hop: Hop,
    text: String,
}

impl Stored {
    fn bytes(&self) -> usize {
        self.text.len() + MESSAGE_OVERHEAD_BYTES
    }
}

struct Dialog {
    listed: SipDialog,
    messages: Vec<Stored>,
    omitted: usize,
    /// Whether the switch has begun it, or has let it ring or succeed.
    is_accepted: bool,
    has_ended: bool,
    pool: Pool,
    /// Its key in that pool.
    serial: u64,
}

fn field(text: &str) -> &str {
    &text[..text.floor_char_boundary(FIELD_MAX_BYTES)]
}

impl Dialog {
    fn new(call_id: &str, first: &Stored) -> Self {
        let message = Message::parse(&first.text);
        Self {
            listed: SipDialog {
                at_ms: first.at_us / 1_000,
                switch: String::new(),
                call_id: call_id.into(),
                method: field(message.method()).into(),
                from: field(message.party("from")).into(),
                to: field(message.party("to")).into(),
                peer: first.hop.peer,
                status: String::new(),
            },
            messages: Vec::new(),
            omitted: 0,
            is_accepted: first.hop.is_sent && message.status().is_none(),
            has_ended: false,
            pool: Pool::Unauthenticated,
            serial: 0,
        }
    }

    fn is_call(&self) -> bool {
        self.listed.method == "INVITE"
    }

    /// Switches use INVITEs to test their tie lines and to exchange BLF. Those have no caller ID.
    fn is_housekeeping(&self) -> bool {
        matches!(self.listed.to.split_once('@'), Some((ECHO | "fipple~home", _)))
            && self.listed.from.starts_with("0000000000@")
    }

    fn is_answered(&self) -> bool {
        self.is_call() && self.listed.status.starts_with('2')
    }

    fn bytes(&self) -> usize {
        self.messages.iter().map(Stored::bytes).sum::<usize>() + DIALOG_OVERHEAD_BYTES
    }

    fn push(&mut self, method: &str, mut stored: Stored) {
        if stored.hop.peer.ip().is_unspecified() {
            stored.hop.peer.set_ip(self.listed.peer.ip());
        }
        self.has_ended |= method == "BYE";
        if method == self.listed.method && !self.is_answered() {
            let status = stored.text.lines().next().and_then(|it| it.strip_prefix("SIP/2.0 "));
            let is_progress = status.is_some_and(|it| it.starts_with("18") || it.starts_with('2'));
            self.is_accepted |= stored.hop.is_sent && is_progress;
            self.listed.status = field(status.unwrap_or_default()).into();
            if status.is_none() && !self.is_call() {
                (self.listed.at_ms, self.listed.peer) = (stored.at_us / 1_000, stored.hop.peer);
            }
        }
        self.messages.push(stored);
        let max_bytes = if self.is_call() { CALL_MAX_BYTES } else { OTHER_MAX_BYTES };
        while self.bytes() > max_bytes && self.messages.len() > 2 {
            self.messages.remove(if self.is_call() { self.messages.len() / 2 } else { 0 });
            self.omitted += 1;
        }
    }

    fn pool(&self, is_peer_known: bool) -> Pool {
        match &*self.listed.method {
            _ if !is_peer_known => Pool::Unauthenticated,
            "INVITE" if self.is_housekeeping() => Pool::Other,
            "INVITE" if !self.is_accepted => Pool::Refused,
            "INVITE" if self.is_answered() && !self.has_ended => Pool::Answered,
            "INVITE" => Pool::Calls,
            "REGISTER" => Pool::Registrations,
            _ => Pool::Other,
        }
    }
}

/// A pool's Call-IDs, in the order of their last messages.
#[derive(Default)]
struct Queue {
    call_ids: BTreeMap<u64, (Instant, String)>,
    bytes: usize,
}

#[derive(Default)]
pub(super) struct Buffer {
    dialogs: BTreeMap<String, Box<Dialog>>,
    pools: BTreeMap<Pool, Queue>,
    /// The addresses of phones, trunks and other switches.
    peers: BTreeSet<IpAddr>,
    streams: Streams,
    serial: u64,
}

impl Buffer {
    /// `own` are the switch's SIP sockets.
    pub(super) fn add(&mut self, packet: &Packet<'_>, own: &[SocketAddr], now: Instant) {
        let mut text = printable(packet.payload);
        if let Some(ends) = packet.connection() {
            text = self.streams.add(ends, &text, now).into();
        }
        let mut rest = &*text;
        while let Some(message) = Message::take(&mut rest) {
            let (call_id, method) = (field(message.header("call-id")), message.method());
            let hop = packet.hop(&message, own);
            if hop.is_sent && message.status().is_none() {
                self.learn(hop.peer);
            }
            let known = self.remove(call_id);
            // Pings count only within a dialog.
            if call_id.is_empty() || known.is_none() && matches!(method, "OPTIONS" | "PING") {
                continue;
            }
            let stored = Stored { at_us: packet.at_us, hop, text: masked(&message) };
            let mut dialog = known.unwrap_or_else(|| Box::new(Dialog::new(call_id, &stored)));
            dialog.push(method, stored);
            // The switch accepts some other methods from anybody.
            if dialog.is_accepted && matches!(&*dialog.listed.method, "INVITE" | "REGISTER") {
                self.learn(dialog.listed.peer);
            }
            self.insert(dialog, now);
        }
    }

    fn learn(&mut self, peer: SocketAddr) {
        if self.peers.len() >= PEERS_MAX {
            self.peers.clear();
        }
        self.peers.insert(peer.ip());
    }

    fn insert(&mut self, mut dialog: Box<Dialog>, now: Instant) {
        let pool = dialog.pool(self.peers.contains(&dialog.listed.peer.ip()));
        self.serial += 1;
        (dialog.pool, dialog.serial) = (pool, self.serial);
        let queue = self.pools.entry(pool).or_default();
        queue.bytes += dialog.bytes();
        queue.call_ids.insert(self.serial, (now, dialog.listed.call_id.clone()));
        self.dialogs.insert(dialog.listed.call_id.clone(), dialog);
        self.trim(pool, now);
    }

    fn remove(&mut self, call_id: &str) -> Option<Box<Dialog>> {
        let dialog = self.dialogs.remove(call_id)?;
        let queue = self.pools.entry(dialog.pool).or_default();
        queue.bytes -= dialog.bytes();
        queue.call_ids.remove(&dialog.serial);
        Some(dialog)
    }

    fn trim(&mut self, pool: Pool, now: Instant) {
        while let Some(queue) = self.pools.get(&pool)
            && let Some((last, call_id)) = queue.call_ids.values().next()
            && (queue.bytes > pool.max_bytes() || now >= *last + AGE_MAX)
        {
            let oldest = call_id.clone();
            self.remove(&oldest);
        }
    }

    pub(super) fn expire(&mut self, now: Instant) {
        self.streams.expire(now);
        let pools: Vec<_> = self.pools.keys().copied().collect();
        pools.into_iter().for_each(|pool| self.trim(pool, now));
    }

    pub(super) fn call_ids(&self) -> Vec<String> {
        self.dialogs.keys().cloned().collect()
    }

    /// Drops a dialog if any message `is_erased`, which gets its Unix milliseconds and its text.
    pub(super) fn erase(&mut self, call_id: &str, is_erased: impl Fn(u64, &str) -> bool) {
        let mut messages = self.dialogs.get(call_id).into_iter().flat_map(|it| &it.messages);
        if messages.any(|it| is_erased(it.at_us / 1_000, &it.text)) {
            self.remove(call_id);
        }
    }

    /// The node that asks fills in the switch's name, here and in a trace.
    pub(super) fn list(&self, filter: &Filter) -> Vec<SipDialog> {
        let search = filter.search.to_ascii_lowercase();
        let fits = |SipDialog { method, call_id, from, to, peer, status, .. }: &&SipDialog| {
            let text = || format!("{call_id} {from} {to} {peer} {status}").to_ascii_lowercase();
            (filter.method.is_empty() || filter.method.eq_ignore_ascii_case(method))
                && text().contains(&search)
        };
        let shown =
            self.dialogs.values().filter(|it| !it.is_housekeeping() || search.contains('~'));
        let mut all: Vec<_> = shown.map(|dialog| &dialog.listed).collect();
        all.sort_unstable_by_key(|dialog| dialog.at_ms);
        all.into_iter().rev().filter(fits).take(LISTED_DIALOGS).cloned().collect()
    }

    pub(super) fn trace(&self, call_ids: &BTreeSet<String>) -> SipTrace {
        let (mut trace, mut bytes) = (SipTrace::default(), 0);
        let mut dialogs: Vec<_> = call_ids.iter().filter_map(|id| self.dialogs.get(id)).collect();
        // If a large ring group does not fit, the legs that have talked matter most.
        dialogs.sort_by_key(|dialog| (!dialog.is_answered(), dialog.listed.at_ms));
        for dialog in dialogs {
            trace.omitted += dialog.omitted;
            for stored in &dialog.messages {
                let Hop { is_sent, local, peer, transport } = stored.hop;
                let summary = field(&Message::parse(&stored.text).summary()).to_owned();
                bytes += stored.bytes() + summary.len() + dialog.listed.call_id.len();
                if bytes > TRACE_MAX_BYTES {
                    trace.omitted += 1;
                    continue;
                }
                trace.messages.push(SipMessage {
                    at_us: stored.at_us,
                    switch: String::new(),
                    call_id: dialog.listed.call_id.clone(),
                    is_sent,
                    local,
                    peer,
                    transport: transport.into(),
                    summary,
                    text: stored.text.clone(),
                });
            }
        }
        trace
    }
}
