//! These tests are one program, so that `world` and the engine are compiled once.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod check;
mod colleagues;
mod dial_strings;
mod engine;
mod golden;
mod hostile;
mod outbound;
mod rights;
mod transcripts;
mod world;
