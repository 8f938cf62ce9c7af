//! `sounds.redb`, in which a cluster created before 0.2.0 keeps its audio.
//!
//! After `fipple docs upgrade`, `migration` empties it into files, and `reclaiming` returns its
//! space along the way. This can go when a release refuses to start beside that file.

pub(super) mod migration;
mod reclaiming;
pub(super) mod sounds_redb;
