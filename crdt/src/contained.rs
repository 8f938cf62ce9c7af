//! Keeps a panic over a damaged file from aborting the process.
//!
//! If redb panics while it opens a table, it poisons a lock that the destructors of the
//! transaction's other tables unwrap. A panic that leaves a destructor during unwinding is fatal.

use std::ops::{Deref, DerefMut};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// A value whose destructor may panic during another panic.
pub(crate) struct Contained<T>(Option<T>);

impl<T> Contained<T> {
    pub(crate) fn new(value: T) -> Self {
        Self(Some(value))
    }
}

impl<T> Deref for Contained<T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.0.as_ref().unwrap_or_else(|| unreachable!("only the destructor takes it"))
    }
}

impl<T> DerefMut for Contained<T> {
    fn deref_mut(&mut self) -> &mut T {
        self.0.as_mut().unwrap_or_else(|| unreachable!("only the destructor takes it"))
    }
}

impl<T> Drop for Contained<T> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let _second_panic = catch_unwind(AssertUnwindSafe(|| drop(self.0.take())));
        }
    }
}
