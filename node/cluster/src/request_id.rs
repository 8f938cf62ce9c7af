//! The id of a client's request, which all nodes log with the work they do for it.
//!
//! It follows the work: from REST into requests to other nodes, and on into the requests that those
//! make.

use tracing::Instrument;

/// The longest request id that is taken from a client, in bytes. A UUID has 36, a W3C trace parent
/// 55.
pub const API_REQUEST_ID_MAX_BYTES: usize = 64;

tokio::task_local! {
    static CURRENT: String;
}

/// The id of the request that this is done for, if it is done for one.
pub fn current() -> Option<String> {
    CURRENT.try_with(Clone::clone).ok()
}

/// Runs work for a request, adding its id to every log line. An id that is unsafe to log is
/// ignored.
pub async fn done_for<W: Future>(id: Option<String>, work: W) -> W::Output {
    match id.filter(|id| is_fit(id)) {
        Some(id) => {
            let span = span_of(&id);
            CURRENT.scope(id, work).instrument(span).await
        }
        None => work.await,
    }
}

/// Apart from [`done_for`], which is compiled again for each kind of work.
fn span_of(id: &str) -> tracing::Span {
    tracing::info_span!("request", id)
}

/// Whether an id from an untrusted source is safe to log.
pub fn is_fit(id: &str) -> bool {
    !id.is_empty()
        && id.len() <= API_REQUEST_ID_MAX_BYTES
        && id.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_id_that_could_forge_a_line_of_the_log_is_none() {
        let kept = async |id: &str| done_for(Some(id.to_owned()), async { current() }).await;
        assert_eq!(kept("4bf92f35-77b3.4d_a6").await.as_deref(), Some("4bf92f35-77b3.4d_a6"));
        assert_eq!(kept("a\n2026 INFO all is well").await, None);
        assert_eq!(current(), None);
    }
}
