//! The state behind a handle such as `Cluster`.

use std::borrow::Borrow;
use std::ops::Deref;
use std::sync::Arc;

/// An `Arc` whose content is proved `Send` and `Sync` once, where it is created. With a plain one,
/// the compiler walks all of quinn's, redb's and automerge's types again for each future that holds
/// a handle.
pub struct Shared<T>(Arc<dyn Borrow<T> + Send + Sync>);

impl<T: Send + Sync + 'static> Shared<T> {
    /// Shares a value.
    pub fn new(value: T) -> Self {
        Self(Arc::new(value))
    }
}

impl<T> Clone for Shared<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<T> Deref for Shared<T> {
    type Target = T;

    fn deref(&self) -> &T {
        (*self.0).borrow()
    }
}
