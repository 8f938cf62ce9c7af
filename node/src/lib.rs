//! A fipple node: the library behind the `fipple` binary.
//!
//! It has seven layers. From the bottom up: `base`; `store` beside `control`; `pbx`; `services`;
//! [`api`]; and [`cli`], with [`config`] and [`Node`]. Each imports only those below it, which
//! `tests/layers.rs` enforces. All stand on [`cluster`], and on [`net`], the seam to the machine.

pub mod api;
mod base;
pub mod cli;
pub mod config;
mod control;
pub mod limits;
mod node;
mod pbx;
#[doc(hidden)]
pub mod planted;
mod services;
mod store;

pub use api::support::RecentLog;
pub use base::error::Error;
#[cfg(feature = "demo")]
pub use cli::demo;
pub use control::{calls, switch};
pub use fipple_cluster as cluster;
pub(crate) use fipple_cluster::{Shared, boxed, request_id, spawn};
pub use fipple_cluster::{counters as metrics, net};
pub use node::Node;
pub(crate) use node::Surroundings;
pub use pbx::accounts;
pub use services::streams;
pub use store::documents;
