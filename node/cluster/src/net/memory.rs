//! Gives freed memory back to the system.
//!
//! The GNU C library keeps what each thread has freed. A node that had fetched 1,000 documents held
//! twice the memory that it used, for as long as it ran.

/// Starts the thread that does so, once in a process.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[expect(clippy::disallowed_methods, reason = "this is the seam")]
#[expect(unsafe_code, reason = "std cannot tell the allocator to release memory")]
pub(super) fn keep_releasing() {
    /// Allocations wait while the allocator looks for free pages, so it does that rarely.
    const INTERVAL: std::time::Duration = std::time::Duration::from_secs(20);
    /// Larger blocks go back at once. By default, each thread would keep the largest audio file
    /// that it has handled.
    const KEPT_BLOCK_BYTES: libc::c_int = 2 << 20;
    static STARTED: std::sync::Once = std::sync::Once::new();
    STARTED.call_once(|| {
        // SAFETY: it only takes numbers, and leaves allocated memory alone.
        unsafe {
            libc::mallopt(libc::M_MMAP_THRESHOLD, KEPT_BLOCK_BYTES);
            libc::mallopt(libc::M_TRIM_THRESHOLD, 2 * KEPT_BLOCK_BYTES);
        }
        // It keeps the priority of calls, because it holds locks that they need.
        let started = std::thread::Builder::new().name("fipple-memory".into()).spawn(|| {
            loop {
                std::thread::sleep(INTERVAL);
                // SAFETY: it only takes a number, and leaves allocated memory alone.
                unsafe { libc::malloc_trim(0) };
            }
        });
        if let Err(error) = started {
            tracing::warn!(%error, "cannot start the thread that releases unused memory");
        }
    });
}

/// Other allocators release memory by themselves.
#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
pub(super) fn keep_releasing() {}
