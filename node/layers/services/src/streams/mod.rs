//! Streams: the sound of a call goes to a program over a WebSocket, and the program can answer.
//!
//! The owner of a call seals a ticket. The switch calls one of the `nodes` that carry sound with
//! it, and the next one when that dies (`fipple_stream.lua`). There, the `endpoint` speaks SIP and
//! RTP, and a `conversation` talks to the `program`. The [`relay`] runs beside the program.
//!
//! Builds for routers carry no sound, but let other nodes do it.

#[cfg(feature = "server")]
mod admission;
#[cfg(feature = "server")]
mod conversation;
#[cfg(feature = "server")]
mod endpoint;
mod nodes;
#[cfg(feature = "server")]
mod program;
#[cfg(feature = "server")]
pub mod relay;
#[cfg(feature = "server")]
mod stream;
#[cfg(feature = "server")]
mod voicemail;

#[cfg(feature = "server")]
pub(crate) use endpoint::Endpoint;
#[cfg(feature = "server")]
pub use endpoint::Port;
pub(crate) use nodes::SoundNodes;
#[cfg(feature = "server")]
pub use nodes::carriers_of;
#[cfg(feature = "server")]
pub(crate) use voicemail::Transcriber;
