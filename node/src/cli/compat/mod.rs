//! What the commands have only for older releases.
//!
//! | piece | needed by | can go |
//! |---|---|---|
//! | `dialplan` | switches installed before 0.1.0 | when no upgrade starts from those |
//! | `account_files` | files of nodes before 0.3.1 | when no upgrade starts from those |
//! | `log_targets` | log filters with the former names of modules | never: they are promised |
//! | `terminal::compat` | nodes before 0.3.0 | when commands need not reach those |
//!
//! In place: a command leaves out a field that an older node would refuse, and does without a route
//! that it lacks.

pub(super) mod account_files;
pub(super) mod dialplan;
pub(super) mod log_targets;
