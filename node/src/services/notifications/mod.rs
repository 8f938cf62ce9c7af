//! What people learn about their voicemail without calling their mailbox.
//!
//! `mwi` tells their phones how many messages there are. `mailer` sends them emails through the
//! server of `smtp`: the messages (`email`), and links for new passwords (`recovery`).

#[cfg(feature = "email")]
mod email;
#[cfg(feature = "fax")]
mod fax;
#[cfg(feature = "email")]
mod letter;
#[cfg(feature = "email")]
mod mailer;
mod mwi;
#[cfg(feature = "email")]
mod recovery;
#[cfg(feature = "email")]
mod smtp;
#[cfg(feature = "email")]
mod template;

#[cfg(feature = "email")]
pub(crate) use mailer::Mailer;
pub(crate) use mwi::Lamps;
