//! Routes for accounts, logins and their documents.

#[cfg(feature = "server")]
pub(super) mod allowed_addresses;
pub(super) mod export;
pub(super) mod feed;
pub(super) mod handlers;
pub(super) mod history;
pub(super) mod kinds;
pub(super) mod logins;
pub(super) mod own_login;
#[cfg(feature = "server")]
pub(crate) mod propagation;
pub(super) mod star_codes;
pub(super) mod usage;
pub(super) mod validation;
