//! What a node on a simulated machine is given: the other side of [`fipple::net`].

use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use fipple::net::{Clock, Host, Random, StoreJob, StoreThread};
use fipple_determinism::Stream;
use tokio::time::sleep;

use crate::clock;
use crate::disk::MemoryDisk;
use crate::network::{Fabric, HostId, HostNetwork};

/// What stays of a machine when it is switched off: its disk, and its stream of chance.
#[derive(Clone)]
pub(crate) struct Machine {
    pub(crate) disk: MemoryDisk,
    random: Arc<Mutex<Stream>>,
}

impl Machine {
    pub(crate) fn new(random: Stream) -> Self {
        Self { disk: MemoryDisk::default(), random: Arc::new(Mutex::new(random)) }
    }

    /// What a node sees of the machine.
    pub(crate) fn host(&self, fabric: &Fabric, id: HostId) -> Host {
        Host {
            network: Arc::new(HostNetwork { fabric: fabric.clone(), host: id }),
            clock: Arc::new(SimulatedClock),
            random: Arc::new(SeededRandom(self.random.clone())),
            disk: Arc::new(self.disk.clone()),
            store_thread: Arc::new(StoreQueue { disk: self.disk.clone(), jobs: Arc::default() }),
            planted: None,
        }
    }
}

/// The time of day of the machine that is running.
struct SimulatedClock;

impl Clock for SimulatedClock {
    fn unix_ms(&self) -> u64 {
        u64::try_from(clock::unix().as_millis()).unwrap_or(u64::MAX)
    }
}

struct SeededRandom(Arc<Mutex<Stream>>);

impl Random for SeededRandom {
    fn fill(&self, bytes: &mut [u8]) -> io::Result<()> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).fill(bytes);
        Ok(())
    }
}

/// Runs store jobs one after the other. Each takes as long as the disk needs when its turn comes.
#[derive(Clone)]
struct StoreQueue {
    disk: MemoryDisk,
    /// The disk is working on the first.
    jobs: Arc<Mutex<VecDeque<StoreJob>>>,
}

impl StoreQueue {
    fn jobs(&self) -> MutexGuard<'_, VecDeque<StoreJob>> {
        self.jobs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn work_off(self) {
        while !self.jobs().is_empty() {
            sleep(self.disk.delay()).await;
            let Some(job) = self.jobs().pop_front() else { return };
            self.disk.without_waiting(job);
        }
    }
}

impl StoreThread for StoreQueue {
    fn run(&self, job: StoreJob) -> Result<(), StoreJob> {
        let is_idle = self.jobs().is_empty();
        if is_idle && self.disk.delay().is_zero() {
            self.disk.without_waiting(job);
            return Ok(());
        }
        self.jobs().push_back(job);
        if is_idle {
            tokio::spawn(self.clone().work_off());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_repaired_disk_works_off_its_backlog_at_full_speed() {
        let queue = StoreQueue { disk: MemoryDisk::default(), jobs: Arc::default() };
        let done = Arc::new(Mutex::new(Vec::new()));
        queue.disk.set_delay_ms(400);
        for number in 0..20 {
            let done = done.clone();
            assert!(queue.run(Box::new(move || done.lock().unwrap().push(number))).is_ok());
        }
        sleep(Duration::from_secs(1)).await;
        assert_eq!(*done.lock().unwrap(), [0, 1]);
        queue.disk.set_delay_ms(0);
        sleep(Duration::from_millis(300)).await;
        assert_eq!(*done.lock().unwrap(), Vec::from_iter(0..20));
    }
}
