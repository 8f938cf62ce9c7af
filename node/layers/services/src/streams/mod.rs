//! Streams: the sound of a call goes to a program over a WebSocket, and the program can answer.
//!
//! The owner of a call seals a ticket. The switch calls one of the `sound_nodes` with
//! it, and the next one when that dies (`fipple_stream.lua`). There, the `endpoint` speaks SIP and
//! RTP, and a `conversation` talks to the `program`. The [`relay`] runs beside the program.
//!
//! Builds for routers carry no sound, but let other nodes do it.

pub mod actions;
mod admission;
mod conversation;
mod endpoint;
mod feature;
mod program;
pub mod relay;
mod stream;
mod voicemail;

pub(crate) use endpoint::Port;
pub(crate) use feature::StreamsFeature;
pub(crate) use voicemail::{TRANSCRIPT_MAX, transcribe_by_stream};
