//! The place that a request holds until its response has been sent.

use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::{Body, Bytes};
use fipple_base::fair_share::{Share, Shares, Who};
use fipple_cluster::net::Locked;
use fipple_protocol::peer::Refusal;
use hyper::body::{Frame, SizeHint};
use tokio::time::timeout;

use super::idle::Connection;

/// How much of a response goes to the connection at a time, in bytes. A client that reads slowly
/// keeps its place until only this much is left.
pub(crate) const PIECE_BYTES: usize = 64 * 1024;

/// Holds the place of a request. Handlers find it among the request's extensions.
#[derive(Clone)]
pub struct Slot(Arc<Inner>);

struct Inner {
    connection: Arc<Connection>,
    place: Mutex<Option<Share>>,
}

/// Waits for a place, for a limited time.
///
/// # Errors
/// [`Refusal::Overloaded`] if there is still none then.
pub(crate) async fn wait(shares: &Shares, who: Who, patience: Duration) -> Result<Share, Refusal> {
    timeout(patience, shares.turn(who.clone())).await.or_else(|_elapsed| shares.take(who))
}

impl Slot {
    /// For a request on this connection, which has no place yet.
    pub(crate) fn new(connection: Arc<Connection>) -> Self {
        Self(Arc::new(Inner { connection, place: Mutex::default() }))
    }

    fn place(&self) -> MutexGuard<'_, Option<Share>> {
        self.0.place.locked()
    }

    /// Holds this place, and gives back the one that the request had.
    pub fn hold(&self, place: Share) {
        self.0.connection.work();
        let earlier = self.place().replace(place);
        drop(earlier);
    }

    /// Lets the place count for the authenticated client. If that client has its share of
    /// the places, the request gives its place back and returns false.
    pub fn pass_to(&self, who: Who) -> bool {
        let mut place = self.place();
        if place.as_mut().is_some_and(|place| place.pass_to(who).is_ok()) {
            return true;
        }
        *place = None;
        self.0.connection.rest();
        false
    }

    /// Whether somebody else waits for such a place.
    pub fn is_wanted(&self) -> bool {
        self.place().as_ref().is_some_and(Share::is_wanted)
    }

    /// A body that holds the place until it has been sent.
    pub(crate) fn until_sent(self, body: Body) -> Body {
        Body::new(Sending { body, rest: Bytes::new(), _slot: self })
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.connection.rest();
    }
}

struct Sending {
    body: Body,
    /// What is left of the last frame.
    rest: Bytes,
    _slot: Slot,
}

impl hyper::body::Body for Sending {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
        if self.rest.is_empty() {
            match ready!(Pin::new(&mut self.body).poll_frame(context)) {
                Some(Ok(frame)) if frame.is_data() => {
                    self.rest = frame.into_data().unwrap_or_default();
                }
                other => return Poll::Ready(other),
            }
        }
        let length = self.rest.len().min(PIECE_BYTES);
        Poll::Ready(Some(Ok(Frame::data(self.rest.split_to(length)))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        let exact = self.body.size_hint().exact();
        exact.map_or_else(SizeHint::new, |bytes| {
            SizeHint::with_exact(bytes + self.rest.len() as u64)
        })
    }
}
