//! Routes for retention `periods` and `erasures`.

mod erasure_status;
pub mod erasures;
pub mod periods;
