//! The outbound policy, through the real engine. Calls are judged by the dial strings that the
//! switch would get.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod habits;
mod office;
mod proof;
mod terms;
mod ways;
#[path = "../world/mod.rs"]
mod world;
