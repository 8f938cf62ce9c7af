//! Carries the sound of a call between a switch and a program, without sockets or clocks.
//!
//! Towards the switch, a node is a callee: [`leg`] speaks [`sip`], [`sdp`] and [`rtp`]. Towards the
//! program, it speaks the format of [`twilio`]. [`playout`] holds what the program has said, and
//! [`replay`] is the memory of the relay, which repeats that when a node dies.
//! [`resampling`] converts uploads.

pub mod g711;
pub mod leg;
mod outage;
pub mod playout;
pub mod replay;
pub mod resampling;
pub mod rtp;
pub mod sdp;
pub mod sip;
pub mod twilio;

/// The length of a frame of sound, in milliseconds.
pub const FRAME_MS: u64 = 20;

/// The bytes of a frame: G.711 has 8,000 in a second.
pub const FRAME_BYTES: usize = 160;

/// A frame of G.711 mu-law.
pub type Frame = [u8; FRAME_BYTES];
