//! Streams: the sound of a call goes to a program over a WebSocket, and the program can answer.
//!
//! The owner of a call seals a ticket. The switch calls one of the `nodes` that carry sound with
//! it, and the next one when that dies (`fipple_stream.lua`). There, the `endpoint` speaks SIP and
//! RTP, and a `conversation` talks to the `program`. The [`relay`] runs beside the program.
//!
//! Builds for routers carry no sound, but let other nodes do it.

#[cfg(feature = "streams")]
mod admission;
#[cfg(feature = "streams")]
mod conversation;
#[cfg(feature = "streams")]
mod endpoint;
mod nodes;
#[cfg(feature = "streams")]
mod program;
#[cfg(feature = "streams")]
pub mod relay;
#[cfg(feature = "streams")]
mod stream;
#[cfg(feature = "streams")]
mod voicemail;

#[cfg(feature = "streams")]
pub(crate) use endpoint::{Endpoint, Port};
pub(crate) use nodes::SoundNodes;
#[cfg(feature = "streams")]
pub(crate) use nodes::carriers_of;
#[cfg(feature = "streams")]
pub(crate) use voicemail::Transcriber;
