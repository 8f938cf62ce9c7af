//! A machine that runs tasks: one paused tokio runtime.

use std::time::Duration;

use fipple_determinism::{Stream, exchange};
use fipple_emulator::Time;
use tokio::runtime::{Builder, Runtime};
use tokio::time::{advance, sleep_until};

use crate::clock::{self, LocalClock};
use crate::error::Error;
use crate::network::{Fabric, HostId};

/// A machine that is switched on.
pub(super) struct RuntimeHost {
    fabric: Fabric,
    id: HostId,
    name: String,
    runtime: Runtime,
    clock: LocalClock,
    /// This machine's source of randomness for libc; `None` while the machine runs and libc has it.
    libc: Option<Stream>,
    /// The time elapsed on tokio's clock.
    elapsed: Duration,
}

/// How a machine's clocks are off.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct ClockError {
    /// How far the time of day is ahead, in milliseconds.
    pub(super) offset_ms: i64,
    /// How fast all its clocks gain time, in parts per million.
    pub(super) drift_ppm: i32,
}

impl RuntimeHost {
    /// Switches a machine on at `now`. The stream `libc` supplies the randomness that its programs
    /// get from libc.
    pub(super) fn start(
        fabric: &Fabric,
        id: HostId,
        name: &str,
        now: Time,
        error: ClockError,
        libc: Stream,
    ) -> Result<Self, Error> {
        let outer = exchange(libc);
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
        let runtime =
            runtime.map_err(|source| Error::Runtime { machine: name.to_owned(), source })?;
        let guard = runtime.enter();
        let clock = LocalClock::start(now, error.drift_ppm, error.offset_ms);
        drop(guard);
        let libc = outer.and_then(exchange);
        Ok(Self {
            fabric: fabric.clone(),
            id,
            name: name.to_owned(),
            runtime,
            clock,
            libc,
            elapsed: Duration::ZERO,
        })
    }

    pub(super) fn set_offset_ms(&mut self, offset_ms: i64) {
        self.clock.set_offset_ms(offset_ms);
    }

    /// Does something on the machine: with its clocks, its randomness and its runtime.
    pub(super) fn enter<R>(&mut self, act: impl FnOnce(&Runtime) -> R) -> R {
        let outer = self.libc.take().and_then(exchange);
        clock::set_local(Some(self.clock), &self.name);
        // tokio's clock is simulated only inside the runtime; outside it would be the real clock.
        let context = self.runtime.enter();
        let result = act(&self.runtime);
        drop(context);
        clock::set_local(None, "");
        self.libc = outer.and_then(exchange);
        result
    }

    /// Runs the machine until the world's time is `until`, and delivers packets that arrive by
    /// then.
    pub(super) fn run(&mut self, until: Time) {
        let target = self.clock.elapsed_at(until);
        if target <= self.elapsed {
            return;
        }
        self.elapsed = target;
        let (fabric, id, clock) = (self.fabric.clone(), self.id, self.clock);
        self.enter(|runtime| {
            runtime.block_on(async {
                while let Some(at) = fabric.next_arrival(id) {
                    // Rounded up: tokio's clock ticks in whole milliseconds, and no packet may
                    // arrive early.
                    let due = clock.elapsed_at(at + Duration::from_micros(999));
                    if due > target {
                        break;
                    }
                    sleep_until(clock.instant_after(due)).await;
                    fabric.deliver(id, at);
                }
                sleep_until(clock.instant_after(target)).await;
            });
        });
    }

    /// Lets time pass while the machine's processes are frozen, as under SIGSTOP; its network stack
    /// still receives packets.
    pub(super) fn stand_still(&mut self, until: Time) {
        while self.fabric.deliver(self.id, until).is_some() {}
    }

    /// Advances the clocks to the world's time after a freeze: timers that were due meanwhile fire
    /// late.
    pub(super) fn catch_up(&mut self, now: Time) {
        let target = self.clock.elapsed_at(now);
        let missed = target.saturating_sub(self.elapsed);
        self.elapsed = target.max(self.elapsed);
        self.enter(|runtime| runtime.block_on(advance(missed)));
    }
}
