//! The priority of threads.

/// How much a thread gives way to those that control calls, as `nice` counts it.
#[derive(Clone, Copy)]
pub(super) enum Priority {
    /// The thread that hashes passwords: an equal share, but calls can interrupt it. A hash takes
    /// up to a second of CPU time, and with less a login would time out on a busy machine.
    Login = 0,
    /// REST, and the conversions that it waits for: a tenth of a processor that calls need too.
    Service = 10,
    /// The thread that writes documents: a quarter.
    Store = 6,
}

#[cfg(target_os = "linux")]
impl Priority {
    /// The niceness beside a main thread that has this one. If the operator has raised the node's
    /// priority, a fixed value would leave the thread only a fraction of its share.
    fn beside(self, main: i32) -> i32 {
        main.max(main.min(0) + self as i32)
    }
}

/// How long such a thread runs at a time while others want to, in nanoseconds. Since 6.12, Linux
/// lets a thread that wakes interrupt only those with longer turns than its own, which are 1 to 3
/// ms by default.
#[cfg(target_os = "linux")]
const TURN_NS: u64 = 20_000_000;

/// Lets the calling thread give way to those that control calls.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "std cannot set the priority of a thread")]
pub(super) fn give_way(priority: Priority) {
    let niceness = priority.beside(niceness_of(std::process::id()));
    // SAFETY: all fields are numbers, for which zero is valid.
    let mut attributes: libc::sched_attr = unsafe { std::mem::zeroed() };
    attributes.size = size_of::<libc::sched_attr>() as u32;
    attributes.sched_nice = niceness;
    attributes.sched_runtime = TURN_NS;
    // SAFETY: Linux reads as many bytes as `size` says, and changes the calling thread alone.
    unsafe {
        // The second call does the same and more, but older systems and some sandboxes refuse it.
        libc::setpriority(libc::PRIO_PROCESS, 0, niceness);
        libc::syscall(libc::SYS_sched_setattr, 0, &raw const attributes, 0);
    }
}

#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "std cannot read the priority of a thread")]
fn niceness_of(thread: u32) -> i32 {
    // SAFETY: it only takes numbers. On Linux, the ID is that of a thread.
    unsafe { libc::getpriority(libc::PRIO_PROCESS, thread) }
}

/// Other systems only know priorities of whole processes.
#[cfg(not(target_os = "linux"))]
pub(super) fn give_way(_: Priority) {}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    #[expect(clippy::disallowed_methods, reason = "only a real thread has a priority")]
    fn a_thread_gives_way_alone() {
        let own_niceness = || niceness_of(0);
        let before = own_niceness();
        let other = std::thread::spawn(move || {
            give_way(Priority::Service);
            own_niceness()
        });
        assert_eq!(other.join().unwrap(), Priority::Service.beside(before));
        assert_eq!(own_niceness(), before);
    }

    #[test]
    fn a_thread_keeps_its_share_in_a_node_with_a_higher_priority() {
        assert_eq!([-15, -5, 0, 5, 15].map(|it| Priority::Service.beside(it)), [-5, 5, 10, 10, 15]);
    }
}
