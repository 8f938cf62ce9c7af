//! What people learn about their voicemail without calling their mailbox.
//!
//! `mwi` tells their phones how many messages there are. `mailer` sends them emails through the
//! server of `smtp`: the messages (`email`), and links for new passwords (`recovery`).

#[cfg(feature = "server")]
mod email;
#[cfg(feature = "server")]
mod fax;
#[cfg(feature = "server")]
mod letter;
#[cfg(feature = "server")]
mod mailer;
mod mwi;
#[cfg(feature = "server")]
mod recovery;
#[cfg(feature = "server")]
mod smtp;
#[cfg(feature = "server")]
mod template;

#[cfg(feature = "server")]
pub use mailer::Mailer;
pub(crate) use mwi::Lamps;
