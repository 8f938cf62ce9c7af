//! Decides which threads get the machine's cores, so that they do not delay what is measured.

use std::fs::read_link;
use std::hint::black_box;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{available_parallelism, spawn};

static MAY_SLEEP: AtomicBool = AtomicBool::new(false);

/// A virtual machine gives idle cores back, and may wait milliseconds until it gets one again. So a
/// thread for each core does nothing, whenever no other program needs the core.
pub(crate) fn keep_cores_awake() {
    for _ in 0..available_parallelism().unwrap().get() {
        spawn(|| {
            set_policy("--idle", 0);
            while !MAY_SLEEP.load(Ordering::Relaxed) {
                black_box(());
            }
        });
    }
}

/// Ends those threads, for a load that fills the machine. Linux would move no waiting thread to
/// their cores, which wastes a sixth of the CPU time.
pub(crate) fn let_cores_sleep() {
    MAY_SLEEP.store(true, Ordering::Relaxed);
}

/// Gives this thread one of `chrt`'s policies. A real-time one needs root.
pub(crate) fn set_policy(policy: &str, priority: u8) {
    let thread = read_link("/proc/thread-self").unwrap();
    let mut command = Command::new("chrt");
    command.args([policy, "--pid", &priority.to_string()]).arg(thread.file_name().unwrap());
    run(command);
}

/// Confines all threads of a process to the first core.
pub(crate) fn pin(process: u32) {
    let mut command = Command::new("taskset");
    command.args(["--all-tasks", "--cpu-list", "--pid", "0"]).arg(process.to_string());
    run(command);
}

fn run(mut command: Command) {
    assert!(command.stdout(Stdio::null()).status().unwrap().success(), "{command:?}");
}
