//! All calls are controlled on one thread. The REST API runs on another, so that its requests never
//! delay a call, and submits work from there.

use std::panic::resume_unwind;

use fipple_cluster::request_id;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;

use super::Calls;

/// A task that is aborted when its result is not awaited any more.
struct Asked<T>(JoinHandle<T>);

impl<T> Drop for Asked<T> {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl Calls {
    /// Runs work on the thread that controls the calls, from any thread.
    pub async fn on_control_thread<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> T {
        let control = self.inner.control.get();
        let Some(control) = control.filter(|control| control.id() != Handle::current().id()) else {
            return work.await;
        };
        let work = request_id::done_for(request_id::current(), work);
        let mut asked = Asked(control.spawn(fipple_cluster::boxed(work)));
        match (&mut asked.0).await {
            Ok(result) => result,
            Err(error) if error.is_panic() => resume_unwind(error.into_panic()),
            // The node has stopped, and this thread is about to.
            Err(_) => std::future::pending().await,
        }
    }
}
