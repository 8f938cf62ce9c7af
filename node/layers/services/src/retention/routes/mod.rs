//! Routes for retention `periods` and `erasures`.

mod erasure_status;
pub(crate) mod erasures;
pub(crate) mod periods;
