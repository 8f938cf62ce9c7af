//! What provisioning, routing and validation must agree on about desk phones.

mod blf;
mod brand;
mod line;

pub(crate) use blf::{Extensions, Facility, extension_of};
pub(crate) use brand::Brand;
pub(crate) use line::Line;

/// Members with an older document format provision neither custom lines nor admin passwords, and
/// route no call to a key's name.
pub(crate) const FORMAT: u32 = fipple_cluster::SIP_SETTINGS_FORMAT;
