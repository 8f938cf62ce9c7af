//! The Event Socket: how FreeSWITCH and a controller talk.
//!
//! [`Decoder`] turns what a switch sends into [`Frame`]s, lazily and without allocating; a frame
//! that carries an [`Event`] presents it in one form, whether it came as plain text, JSON or XML.
//! [`Command`] writes what a controller sends. [`request`] and [`encode`] are the other side, for
//! code that emulates a switch.
//!
//! A caller controls much of an event's content. Three rules keep callers from forging events: a
//! body is delimited by its length, never by its content; a value is decoded only after the lines
//! are split; and the last of several headers with one name wins ([`Headers`] says why).

pub mod encode;
pub mod names;
pub mod raw_text;
pub mod request;

mod command;
pub(crate) mod command_writer;
pub(crate) mod decoder;
mod error;
mod event;
mod frame;
pub(crate) mod headers;
mod json;
mod value;
mod xml;

pub use command::{Command, Execute, LogLevel, Secret};
pub use decoder::Decoder;
pub use encode::EventFormat;
pub use error::Error;
pub use event::Event;
pub use frame::{Frame, FrameKind};
pub use headers::Headers;
pub use value::{Elements, Value};
