//! An account's calls: `placing` one, finding its `state`, `steering` it, and reading its
//! `history`.

pub mod history;
pub mod key_turns;
pub mod placing;
pub mod state;
pub mod steering;
