//! Emergency calling beside the call itself, which needs no node: `alerts`, and notices about an
//! account's `readiness`.

pub mod alerts;
mod callbacks;
mod feature;
mod readiness;
mod routes;
mod unalerted;

pub(crate) use feature::EmergencyFeature;
