//! What people learn about their voicemail without calling their mailbox.
//!
//! `lamps` tells their phones how many messages there are. `mailer` sends them emails through the
//! server of `smtp`: the messages (`email`), and links for new passwords (`recovery`).

#[cfg(feature = "email")]
mod email;
#[cfg(feature = "fax")]
mod fax;
mod lamps;
#[cfg(feature = "email")]
mod mailer;
#[cfg(feature = "email")]
mod recovery;
#[cfg(feature = "email")]
mod smtp;
#[cfg(feature = "email")]
mod template;

pub(crate) use lamps::Lamps;
#[cfg(feature = "email")]
pub(crate) use mailer::Mailer;
