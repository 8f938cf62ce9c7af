//! Two copies of each record and audio file: `copies` on members, and `switch_copies` of what only
//! one member has.

pub mod copies;
mod feature;
#[cfg(feature = "server")]
pub(crate) mod switch_copies;

pub(crate) use feature::CopiesFeature;
#[cfg(feature = "server")]
pub(crate) use feature::SwitchCopiesFeature;
