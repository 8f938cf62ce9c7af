//! Routes that test a webhook or the mail server.

pub mod email;
pub mod webhooks;
