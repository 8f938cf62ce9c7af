//! Matches responses to the requests that wait for them, and remembers who is slow or silent.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::Duration;

use fipple_cluster::net::Locked;
use fipple_protocol::NodeId;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use crate::progress::{Progress, unless_stalled};

/// How long another node may take for an answer. Most take less than a second unless its disk is
/// busy.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(4);

/// How much longer than its timeout a response can take behind transfers: 11 MB at 300 kbit/s. The
/// progress may be that of other requests, while the peer has dropped this one.
pub const TRANSFER_WAIT_MAX: Duration = Duration::from_secs(300);

/// How many answers this node waits for at a time. Each list of records asks every other node.
const QUESTIONS_MAX: usize = 1_024;

/// How long a node is left alone that has twice failed to answer. It may run an older version of
/// fipple, and everything that asks it would wait. Once is not enough: a node that was away for a
/// moment has to get copies as soon as it is back.
const SILENCE: Duration = Duration::from_secs(60);

/// Questions that have no answer yet, by the node that was asked and their numbers.
pub struct Questions<Answer> {
    /// [`ANSWER_TIMEOUT`], except in tests, which must not depend on the speed of the machine.
    pub timeout: Duration,
    /// How long a node may take that has answered too late before, if that is any longer.
    slow_timeout: Duration,
    slow: BTreeSet<NodeId>,
    last: u64,
    waiting: BTreeMap<(NodeId, u64), oneshot::Sender<Answer>>,
    /// When a node last did not answer in time, and whether it had failed before it was asked.
    silent: BTreeMap<NodeId, (Instant, bool)>,
}

impl<Answer> Default for Questions<Answer> {
    fn default() -> Self {
        Self::for_slow_links(Duration::ZERO)
    }
}

impl<Answer> Questions<Answer> {
    /// For requests that some peers are always slow to answer.
    pub fn for_slow_links(slow_timeout: Duration) -> Self {
        let (slow, waiting, silent) = Default::default();
        Self { timeout: ANSWER_TIMEOUT, slow_timeout, slow, last: 0, waiting, silent }
    }

    /// Hands an answer to the task that waits for it.
    pub fn answered(&mut self, from: NodeId, number: u64, answer: Answer) {
        if let Some(waiting) = self.waiting.remove(&(from, number)) {
            // The caller may have stopped waiting.
            let _ = waiting.send(answer);
        } else if self.slow_timeout > self.timeout && self.silent.remove(&from).is_some() {
            self.slow.insert(from);
        }
    }

    /// Forgets that a node has not answered: it may be too old to know that question.
    pub fn excuse(&mut self, node: NodeId) {
        self.silent.remove(&node);
    }

    /// Whether a node keeps failing to answer.
    pub fn is_silent(&self, node: NodeId) -> bool {
        self.silent.get(&node).is_some_and(|(since, again)| *again && since.elapsed() < SILENCE)
    }
}

/// Forgets a question, even if the caller is canceled.
struct Waiting<'a, Answer> {
    questions: &'a Mutex<Questions<Answer>>,
    asked: (NodeId, u64),
}

impl<Answer> Drop for Waiting<'_, Answer> {
    fn drop(&mut self) {
        self.questions.locked().waiting.remove(&self.asked);
    }
}

/// Asks another node. `send` sends the question with this number, and returns whether it is on its
/// way. None if the node does not answer in time.
pub async fn ask<Answer>(
    questions: &Mutex<Questions<Answer>>,
    to: NodeId,
    send: impl FnOnce(u64) -> bool,
) -> Option<Answer> {
    ask_within(questions, to, None, &|| Duration::ZERO, send).await
}

/// [`ask`], with a timeout for this question alone, which does not run during `progress`.
pub(super) async fn ask_within<Answer>(
    questions: &Mutex<Questions<Answer>>,
    to: NodeId,
    patience: Option<Duration>,
    progress: Progress<'_>,
    send: impl FnOnce(u64) -> bool,
) -> Option<Answer> {
    let (sender, answer) = oneshot::channel();
    let (number, patience) = {
        let mut questions = questions.locked();
        if questions.waiting.len() >= QUESTIONS_MAX {
            return None;
        }
        questions.last += 1;
        let number = questions.last;
        questions.waiting.insert((to, number), sender);
        let is_slow = questions.slow.contains(&to);
        let usual = if is_slow { questions.slow_timeout } else { questions.timeout };
        (number, patience.unwrap_or(usual))
    };
    let _waiting = Waiting { questions, asked: (to, number) };
    if !send(number) {
        return None;
    }
    let has_failed = questions.locked().silent.contains_key(&to);
    let answer = unless_stalled(patience, progress, answer);
    let answer = timeout(patience + TRANSFER_WAIT_MAX, answer).await.ok().flatten();
    if answer.is_none() {
        questions.locked().slow.remove(&to);
        questions.locked().silent.insert(to, (Instant::now(), has_failed));
    } else {
        questions.locked().silent.remove(&to);
    }
    answer?.ok()
}

#[cfg(test)]
mod tests {
    use futures_util::future::join;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn questions_that_are_lost_together_do_not_silence_a_node() {
        let (questions, node) = (Mutex::<Questions<()>>::default(), NodeId::from_bytes([1; 16]));
        let lost = || ask(&questions, node, |_| true);
        join(lost(), lost()).await;
        assert!(!questions.locked().is_silent(node));
        lost().await;
        assert!(questions.locked().is_silent(node));
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_that_has_answered_too_late_gets_more_time() {
        let questions = Mutex::new(Questions::for_slow_links(3 * ANSWER_TIMEOUT));
        let node = NodeId::from_bytes([1; 16]);
        for (number, expected) in [(1, None), (2, Some(())), (3, Some(()))] {
            let slowly = async {
                tokio::time::sleep(2 * ANSWER_TIMEOUT).await;
                questions.locked().answered(node, number, ());
            };
            assert_eq!(join(ask(&questions, node, |_| true), slowly).await.0, expected);
        }
    }
}
