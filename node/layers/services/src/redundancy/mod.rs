//! Two copies of each record and audio file: `copies` on members, and `switch_copies` of what only
//! one member has.

pub mod copies;
#[cfg(feature = "server")]
pub(crate) mod switch_copies;
