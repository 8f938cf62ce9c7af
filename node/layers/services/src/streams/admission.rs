//! Decides whether a call of a switch gets a stream, and starts its conversation.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use fipple_base::fair_share::{Shares, Who};
use fipple_pbx::stream_ticket::Ticket;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::conversation::Conversation;
use super::stream::Stream;
use crate::runtime::outbox::Outbox;

/// The most streams of a node, of which one account can have half. One thread carries all of them:
/// see tests/benches/README.md.
pub(super) const STREAMS_MAX: usize = 1_024;

pub(super) struct Admission {
    outbox: Outbox,
    shares: Shares,
    /// The streams of listeners by ID and attempt, for their second legs.
    listeners: BTreeMap<(String, u32), Weak<Stream>>,
    count: Gauge,
    failures: Counter,
}

impl Admission {
    pub(super) fn new(outbox: Outbox, registry: &mut Registry) -> Self {
        let (count, failures) = (Gauge::default(), Counter::default());
        registry.register("fipple_streams", "Streams that this node carries", count.clone());
        let help = "Streams whose program this node could not reach";
        registry.register("fipple_stream_failures", help, failures.clone());
        let shares = Shares::new("streams", STREAMS_MAX, 0);
        Self { outbox, shares, listeners: BTreeMap::new(), count, failures }
    }

    /// Opens a ticket. The endpoint goes on meanwhile.
    pub(super) fn open(&self, text: String) -> impl Future<Output = Option<Ticket>> + use<> {
        let Outbox { documents, host, .. } = self.outbox.clone();
        async move { Ticket::open(&documents, &text, host.clock.unix_ms()).await }
    }

    /// The stream for a leg; none if the account has no place left.
    pub(super) fn admit(&mut self, ticket: Ticket, attempt: u32) -> Option<Arc<Stream>> {
        self.listeners.retain(|_, stream| stream.strong_count() > 0);
        let key = (ticket.stream.clone(), attempt);
        if let Some(stream) = self.listeners.get(&key).and_then(Weak::upgrade) {
            return Some(stream);
        }
        let who = match ticket.account.as_str() {
            "" => Who::Operator,
            account => Who::Account(account.to_owned()),
        };
        let share = self.shares.take(who).inspect_err(|refusal| {
            tracing::warn!(account = ticket.account, %refusal, "a stream is left to other nodes");
        });
        let (share, stream) = (share.ok()?, Arc::new(Stream::default()));
        if ticket.track.is_some() {
            self.listeners.insert(key, Arc::downgrade(&stream));
        }
        let (outbox, own) = (self.outbox.clone(), stream.clone());
        let conversation = Conversation { outbox, stream: stream.clone(), ticket, attempt };
        let (count, failures) = (self.count.clone(), self.failures.clone());
        count.inc();
        fipple_cluster::spawn(async move {
            if !conversation.run().await {
                failures.inc();
            }
            // The caller may still hear the rest.
            own.hangup().await;
            count.dec();
            drop(share);
        });
        Some(stream)
    }
}
