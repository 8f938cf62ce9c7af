//! Emails to people. `mailer` sends them through the server of `smtp`: voicemail (`email`), each
//! `fax`, and links for new passwords (`recovery`).

mod email;
mod fax;
mod letter;
mod mailer;
mod recovery;
mod smtp;

pub use mailer::Mailer;
