//! Bulk changes from CSV files.

use crate::{view, words};

view! {
    /// The same change for each row of a file. Times are in Gregorian seconds.
    pub struct Task {
        /// The collection that it changes.
        category: &'a str = "category";
        /// `create` or `delete`.
        action: &'a str = "action";
        /// How far it has got.
        status: TaskStatus = "status" or TaskStatus::Pending;
        /// How many rows have succeeded.
        succeeded: u64 = "success_count";
        /// How many rows have failed.
        failed: u64 = "failure_count";
        /// When it last reported progress.
        progressed_at: u64 = "progress_timestamp";
        /// When it finished; 0 until then.
        ended_at: u64 = "end_timestamp";
    }
}

words! {
    /// The state of a task.
    pub enum TaskStatus {
        Pending = "pending",
        Executing = "executing",
        Stopped = "stopped",
        Success = "success",
        Partial = "partial",
        Failure = "failure",
    }
}
