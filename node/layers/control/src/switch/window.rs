//! Gives call steps priority over REST commands on the control connection.
//!
//! The switch runs a connection's commands one by one, so nothing overtakes what has been sent.
//! REST commands therefore wait here, and only a window of them is in progress. As in TCP, it grows
//! while replies are prompt, so that a distant switch is kept busy, and halves when they are late.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_cluster::net::Locked;
use fipple_protocol::peer::Refusal;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

/// REST keeps this many turns on any switch, so that one long job does not stop the other commands.
const SIZE_MIN: usize = 2;

/// Enough for 200 commands/s of three round trips each, at 100 ms.
const SIZE_MAX: usize = 64;

/// A reply is late if it takes this much longer than two of the shortest round trips.
const QUEUE_DELAY: Duration = Duration::from_millis(100);

/// How long one attempt waits. With `BRIDGE_OBSERVED_MS` it is within `COMMAND_HOP_MS`, so no
/// command starts after its sender has given up.
pub(crate) const TURN_WAIT: Duration = Duration::from_millis(800);

/// How long a command keeps its position after an attempt began. Its sender retries much sooner.
const POSITION_KEPT: Duration = Duration::from_secs(2);

/// All the REST requests that four nodes work on at a time.
const WAITING_MAX: usize = 1_024;

/// The REST commands of one connection.
#[derive(Clone, Default)]
pub(crate) struct Window(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// Turns beyond [`SIZE_MIN`].
    extra: usize,
    shortest_reply: Option<Duration>,
    is_late: bool,
    /// Each turn holds a clone, so that a canceled request cannot leak one.
    token: Arc<()>,
    /// In the order of their first attempts.
    waiting: Vec<Waiter>,
}

struct Waiter {
    id: u64,
    call: String,
    asked_at: Instant,
    /// Closed between two attempts.
    grant: oneshot::Sender<Arc<()>>,
}

/// Lets one command use the connection, until it is dropped.
pub(crate) struct Turn {
    window: Window,
    token: Option<Arc<()>>,
}

impl Window {
    /// Waits until a command may start.
    ///
    /// # Errors
    /// `Overloaded` after [`TURN_WAIT`]. A retry with the same ID keeps its position.
    pub(crate) async fn turn(&self, id: u64, call: &str) -> Result<Turn, Refusal> {
        let (grant, granted) = oneshot::channel();
        self.0.locked().join(Waiter { id, call: call.to_owned(), asked_at: Instant::now(), grant });
        match timeout(TURN_WAIT, granted).await {
            Ok(Ok(token)) => Ok(Turn { window: self.clone(), token: Some(token) }),
            _ => Err(Refusal::Overloaded { detail: "the switch is behind".to_owned() }),
        }
    }

    pub(super) fn in_progress(&self) -> usize {
        self.0.locked().in_progress()
    }

    /// Notes how long the reply to any command of the connection took.
    pub(super) fn note_reply(&self, took: Duration) {
        let mut state = self.0.locked();
        let shortest = state.shortest_reply.map_or(took, |shortest| shortest.min(took));
        state.shortest_reply = Some(shortest);
        state.is_late = took > 2 * shortest + QUEUE_DELAY;
        if state.is_late {
            state.extra /= 2;
        }
    }
}

impl State {
    fn in_progress(&self) -> usize {
        Arc::strong_count(&self.token) - 1
    }

    fn join(&mut self, waiter: Waiter) {
        match self.waiting.iter().position(|it| it.id == waiter.id && it.grant.is_closed()) {
            Some(position) => self.waiting[position] = waiter,
            None if self.waiting.len() < WAITING_MAX => self.waiting.push(waiter),
            None => {}
        }
        self.grant();
    }

    fn grant(&mut self) {
        let now = Instant::now();
        self.waiting.retain(|waiter| now < waiter.asked_at + POSITION_KEPT);
        // A command that is between two attempts holds up only those of its own call.
        let (mut held_up, mut position) = (BTreeSet::new(), 0);
        while self.in_progress() < SIZE_MIN + self.extra
            && let Some(waiter) = self.waiting.get(position)
        {
            if waiter.grant.is_closed() || held_up.contains(&waiter.call) {
                held_up.insert(waiter.call.clone());
                position += 1;
            } else {
                let _canceled = self.waiting.remove(position).grant.send(self.token.clone());
            }
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        drop(self.token.take());
        let mut state = self.window.0.locked();
        if !state.is_late && !state.waiting.is_empty() {
            state.extra = (state.extra + 1).min(SIZE_MAX - SIZE_MIN);
        }
        state.grant();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;
    use tokio::time::sleep;

    use super::*;
    use crate::switch::connection::tests::connected;

    async fn retried(window: &Window, id: u64) -> Turn {
        loop {
            match window.turn(id, "call").await {
                Ok(turn) => return turn,
                Err(_) => sleep(Duration::from_millis(100 - id % 50)).await,
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn steps_overtake_rest_commands_which_all_run_in_order() {
        let (connection, mut script) = connected();
        let (connection, mut heard) = (&connection, Vec::new());
        let commands = join_all((0..20).map(|id| async move {
            let _turn = retried(connection.window(), id).await;
            connection.api(fipple_protocol::inert!("{}", id)).await.unwrap();
        }));
        let steps = async {
            for _ in 0..30 {
                connection.api("step").await.unwrap();
            }
        };
        let switch = async {
            for _ in 0..50 {
                heard.push(script.heard().await);
                sleep(Duration::from_millis(200)).await;
                script.reply("+OK").await;
            }
        };
        connection.window().note_reply(Duration::ZERO);
        tokio::join!(commands, steps, switch);
        assert!(heard.split(|line| line == "api step").all(|run| run.len() <= SIZE_MIN));
        assert_eq!(heard[40..], ["api step"; 10], "REST does not wait for the steps to end");
        heard.retain(|line| line != "api step");
        assert_eq!(heard, Vec::from_iter((0..20).map(|id| format!("api {id}"))));
    }

    #[tokio::test(start_paused = true)]
    async fn the_window_grows_for_a_distant_switch_and_shrinks_for_a_slow_one() {
        let (window, round_trip) = (&Window::default(), Duration::from_millis(150));
        let most = join_all((0..300).map(|id| async move {
            let _turn = retried(window, id).await;
            sleep(round_trip).await;
            window.note_reply(round_trip);
            window.in_progress()
        }));
        assert_eq!(most.await.into_iter().max(), Some(SIZE_MAX));
        (0..6).for_each(|_| window.note_reply(4 * round_trip));
        let turns = join_all((0..9).map(|id| window.turn(id, "call"))).await;
        assert_eq!(turns.iter().flatten().count(), SIZE_MIN);
    }

    #[tokio::test(start_paused = true)]
    async fn an_abandoned_command_holds_up_only_its_own_call_and_not_for_long() {
        let window = Window::default();
        let turns = join_all((0..=SIZE_MIN as u64).map(|id| window.turn(id, "call"))).await;
        assert!(turns[SIZE_MIN].is_err());
        drop(turns);
        assert!(window.turn(8, "call").await.is_err());
        assert!(window.turn(9, "other").await.is_ok());
        sleep(TURN_WAIT).await;
        assert!(window.turn(8, "call").await.is_ok());
    }
}
