//! Routes that add, configure and drain switches.

pub(super) mod added;
pub(super) mod dispatcher;
#[cfg(all(unix, feature = "server"))]
pub(super) mod managed;
#[cfg(all(unix, feature = "server"))]
mod moving;
