//! Routes that add, configure and drain switches.

pub(super) mod added;
pub(super) mod broadcast;
pub(super) mod dispatcher;
#[cfg(managed)]
pub(super) mod managed;
#[cfg(managed)]
mod moving;
