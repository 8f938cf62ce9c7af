//! Takes the replication messages of other members, and merges their changes.

use fipple_base::Error;
use fipple_cluster::Cluster;
use fipple_crdt::{Cursor, Received, SignedChange, SyncMessage};
use fipple_protocol::NodeId;

use super::Documents;
use super::replication::{Incoming, Message};

impl Documents {
    /// Queues a replication message from another member without waiting. If the queue is full, it
    /// is dropped, and the next round of replication makes up for it.
    pub fn receive(&self, from: NodeId, message: &[u8]) {
        if self.inner.reserving.covers(message) {
            if let Some((ticket, claims)) = self.inner.reserving.accept(from, message) {
                self.enqueue(from, Ok(Incoming::Ask { ticket, claims }));
            }
            return;
        }
        let incoming = match minicbor::decode(message).map_err(|error| error.to_string()) {
            Ok(Message::Sync(message, cause)) => SyncMessage::from_bytes(&message)
                .map(|message| Incoming::Sync(message, cause))
                .map_err(|error| error.to_string()),
            Ok(Message::Pull { database, message }) => {
                let message = message.map(|message| SyncMessage::from_bytes(&message)).transpose();
                message
                    .map(|message| Incoming::Pull { database, message })
                    .map_err(|error| error.to_string())
            }
            Err(error) => Err(error),
        };
        self.enqueue(from, incoming);
    }

    fn enqueue(&self, from: NodeId, incoming: Result<Incoming, String>) {
        let queued = match incoming {
            Ok(incoming) => self
                .running()
                .as_ref()
                .is_some_and(|running| running.messages.try_send((from, incoming)).is_ok()),
            Err(error) => {
                tracing::warn!(%from, error, "received a malformed replication message");
                false
            }
        };
        if !queued {
            self.inner.metrics.messages_dropped.inc();
        }
    }

    /// Deals with a replication message.
    pub(super) async fn merge(
        &self,
        cluster: &Cluster,
        from: NodeId,
        message: SyncMessage,
    ) -> Result<Received, Error> {
        let (verifier, inner) = (self.verifier(cluster, from), self.inner.clone());
        let received = self.on_replica(move |store| {
            let received = store.receive(message.clone(), &verifier)?;
            let mut acknowledged = inner.acknowledged();
            for (database, sequence) in &received.in_step {
                acknowledged.entry(database.clone()).or_default().insert(from, *sequence);
            }
            drop(acknowledged);
            let dropped = received.dropped.iter().map(|(database, name)| (&**database, &**name));
            let applied = received.merged.applied.iter().filter_map(SignedChange::place);
            inner.heed(applied.chain(dropped));
            Ok(received)
        });
        let received = received.await?;
        let merged = received.merged.applied.len() as u64;
        self.inner.metrics.changes_merged.inc_by(merged);
        if merged > 0 || !received.dropped.is_empty() {
            self.tell_change();
        }
        for refused in &received.merged.refused {
            self.inner.metrics.changes_refused.inc();
            tracing::warn!(%from, error = %refused, "rejected a change to a document");
        }
        Ok(received)
    }

    /// Asks a member for the next page of changes.
    pub(super) async fn go_on(
        &self,
        cluster: &Cluster,
        from: NodeId,
        next: Cursor,
    ) -> Result<SyncMessage, Error> {
        let verifier = self.verifier(cluster, from);
        self.on_replica(move |store| match store.refusal() {
            None => store.go_on(next.clone(), &verifier),
            Some(detail) => Err(fipple_crdt::Error::WritesRefused { detail }),
        })
        .await
    }

    /// The message that starts an exchange with another member.
    pub(super) async fn overview(
        &self,
        cluster: &Cluster,
        peer: NodeId,
    ) -> Result<SyncMessage, Error> {
        let verifier = self.verifier(cluster, peer);
        self.on_replica(move |store| store.overview(&verifier)).await
    }
}
