//! The connections that hold no place: they wait for a request, or for their turn.
//!
//! When there are too many, the client with the most of them loses the one that has been idle
//! longest. So a client that opens connections without end closes only its own.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use fipple_base::fair_share::Who;
use fipple_cluster::net::Locked;
use tokio::sync::Notify;

/// The idle connections of a server. Cloning is cheap: clones are the same connections.
#[derive(Clone)]
pub(crate) struct Idle(Arc<Mutex<Table>>);

struct Table {
    max: usize,
    count: usize,
    /// Rises whenever a connection becomes idle.
    last: u64,
    /// What closes each connection, by its client and by when it became idle.
    by_client: BTreeMap<Who, BTreeMap<u64, Arc<Notify>>>,
}

/// An open connection.
pub(crate) struct Connection {
    idle: Idle,
    client: Who,
    close: Arc<Notify>,
    /// Its number in the table, while it is idle.
    number: Mutex<Option<u64>>,
}

impl Idle {
    pub(crate) fn new(max: usize) -> Self {
        Self(Arc::new(Mutex::new(Table { max, count: 0, last: 0, by_client: BTreeMap::new() })))
    }

    /// Adds a new connection, which is idle.
    pub(crate) fn open(&self, client: Who) -> Connection {
        let (close, number) = Default::default();
        let connection = Connection { idle: self.clone(), client, close, number };
        connection.rest();
        connection
    }

    /// Whether more than half of the allowed connections are idle.
    pub(crate) fn is_crowded(&self) -> bool {
        let table = self.0.locked();
        table.count > table.max / 2
    }

    /// Closes a connection, to make room.
    pub(crate) fn close_one(&self) {
        self.0.locked().close_one();
    }
}

impl Table {
    fn close_one(&mut self) {
        let oldest = self.by_client.iter().filter_map(|(client, all)| {
            Some((all.len(), std::cmp::Reverse(*all.keys().next()?), client))
        });
        let Some((_, number, client)) = oldest.max() else { return };
        if let Some(close) = self.remove(&client.clone(), number.0) {
            close.notify_one();
        }
    }

    fn remove(&mut self, client: &Who, number: u64) -> Option<Arc<Notify>> {
        let all = self.by_client.get_mut(client)?;
        let close = all.remove(&number)?;
        if all.is_empty() {
            self.by_client.remove(client);
        }
        self.count -= 1;
        Some(close)
    }
}

impl Connection {
    /// Its request has a place, so it stays open.
    pub(crate) fn work(&self) {
        if let Some(number) = self.number.locked().take() {
            self.idle.0.locked().remove(&self.client, number);
        }
    }

    /// It is idle from now on.
    pub(crate) fn rest(&self) {
        self.work();
        let mut table = self.idle.0.locked();
        table.last += 1;
        table.count += 1;
        let number = table.last;
        table.by_client.entry(self.client.clone()).or_default().insert(number, self.close.clone());
        if table.count > table.max {
            table.close_one();
        }
        drop(table);
        *self.number.locked() = Some(number);
    }

    /// Waits until it has to make room for another one.
    pub(crate) async fn displaced(&self) {
        self.close.notified().await;
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.work();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn the_client_with_the_most_idle_connections_loses_its_oldest() {
        let idle = Idle::new(3);
        let open = |address: &str| idle.open(Who::at(address.parse().unwrap()));
        let (switch, busy) = (open("192.0.2.1"), open("192.0.2.9"));
        busy.work();
        let flood = [(); 4].map(|()| open("192.0.2.9"));
        let is_closed = |connection: &Connection| connection.displaced().now_or_never().is_some();
        assert_eq!(flood.each_ref().map(is_closed), [true, true, false, false]);
        assert!(!is_closed(&switch) && !is_closed(&busy));
        drop((switch, busy, flood));
        assert_eq!(idle.0.locked().count, 0);
    }
}
