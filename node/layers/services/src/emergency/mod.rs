//! Emergency calling beside the call itself, which needs no node: `alerts`, and notices about an
//! account's `readiness`.

pub mod alerts;
pub mod routes;
