//! What exists only for older releases.
//!
//! | piece | needed by | can go |
//! |---|---|---|
//! | `runtime/http/compat.rs` | the sentences of nodes before 0.3.0 | when none is sent or stored |
//! | `paths` | Rust code that was written for 0.3 | in a release that may break it |
//!
//! In place, since each is a line in a rule or a field, here and in `api`:
//!
//! - Before 0.1.0: a document for each webhook event (`runtime/outbox.rs`), the failures and clicks
//!   that are stored in documents (`api/crossbar`), and members without credit or callflows.
//! - 0.1.0: charges without totals (`OPENING_SERVICE`), backups that have only documents
//!   (`backup/item.rs`), and the choice of a node for notices, on which all releases must agree.
//! - 0.2.0: members that answer no port check (`reachability`), and typed greetings that are also
//!   stored as audio (`speech/storing.rs`).
//! - Older scripts: replies that are a script's usage, or lack a field.

pub(crate) mod paths;
