//! Routes that test a webhook or the mail server.

pub(crate) mod email;
pub(crate) mod webhooks;
