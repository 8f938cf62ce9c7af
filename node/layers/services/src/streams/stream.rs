//! What the endpoint and the conversation of one stream share.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use fipple_audio::leg::Hangup;
use fipple_audio::playout::Playout;
use fipple_audio::twilio::Track;
use fipple_cluster::net::Locked;
use tokio::sync::Notify;
use tokio::time::Instant;

/// How many events wait for a program that is slow or not yet connected: two seconds of both
/// tracks. The oldest sound is dropped first.
const EVENTS_MAX: usize = 200;

/// How long the caller goes on hearing what a program has said before it left.
pub(super) const PLAYS_OUT: Duration = Duration::from_secs(30);

/// The Q.850 causes with which a node ends a leg: see `fipple_stream.lua`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// The program has closed, or hands the caller over.
    Closed = 16,
    /// The program cannot be reached.
    Unreachable = 38,
    /// Another node has to go on.
    Moved = 41,
}

/// An event for the program.
#[derive(Debug)]
pub(super) enum Event {
    /// Sound, and when it came, in milliseconds.
    Sound(Track, u64, Vec<u8>),
    Key(char),
    /// Why an order was refused.
    Error(String),
}

/// How the node ends the stream, when the caller has heard the rest.
#[derive(Debug)]
pub(super) struct Ending {
    pub(super) cause: Cause,
    /// Lines for the BYE.
    pub(super) headers: String,
    pub(super) latest: Instant,
}

#[derive(Debug, Default)]
pub(super) struct State {
    pub(super) playout: Playout,
    /// Whether the caller may not have heard what was played lately.
    pub(super) marks_wait: bool,
    pub(super) events: VecDeque<Event>,
    pub(super) ending: Option<Ending>,
    /// Set when the first leg has ended.
    pub(super) hangup: Option<Hangup>,
}

#[derive(Debug, Default)]
pub(super) struct Stream {
    state: Mutex<State>,
    /// Wakes the conversation.
    pub(super) has_news: Notify,
}

impl Stream {
    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.locked()
    }

    pub(super) fn tell(&self, event: Event) {
        let events = &mut self.state().events;
        if events.len() == EVENTS_MAX {
            let oldest = events.iter().position(|event| matches!(event, Event::Sound(..)));
            events.remove(oldest.unwrap_or_default());
        }
        events.push_back(event);
        self.has_news.notify_one();
    }

    /// Ends the stream after the sound that waits. The first reason counts.
    pub(super) fn end(&self, cause: Cause, headers: String) {
        let latest = Instant::now() + PLAYS_OUT;
        self.state().ending.get_or_insert(Ending { cause, headers, latest });
    }

    /// Notes that a leg has ended.
    pub(super) fn hang_up(&self, hangup: Hangup) {
        self.state().hangup.get_or_insert(hangup);
        self.has_news.notify_one();
    }

    /// Waits until a leg has ended.
    pub(super) async fn hangup(&self) {
        while self.state().hangup.is_none() {
            self.has_news.notified().await;
        }
    }
}
