//! Starts tasks. tokio's code for a task is instantiated for each kind of future, which takes 5 KB
//! on a router. Boxed futures share it.

use futures_util::future::BoxFuture;
use tokio::task::JoinHandle;

/// A future for [`tokio::task::JoinSet::spawn`] and the like.
pub fn boxed<T>(work: impl Future<Output = T> + Send + 'static) -> BoxFuture<'static, T> {
    Box::pin(work)
}

/// Like [`tokio::spawn`].
pub fn spawn<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    tokio::spawn(boxed(work))
}
