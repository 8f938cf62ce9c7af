//! The answers of the last seconds. The owner of a call decides again if a step takes long, and a
//! server must not hear the same question twice.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fipple_cluster::net::Locked;
use tokio::sync::OnceCell;
use tokio::time::Instant;

/// How long an answer is kept after its request began: longer than any server may take.
const KEPT_FOR: Duration = Duration::from_secs(15);

/// As many answers as 500 calls a second need.
const KEPT_MAX: usize = 8_192;

/// How long they may be together, in bytes as received. Most have a few hundred, but each may have
/// 64 KB, and takes several times that in memory.
const KEPT_MAX_BYTES: usize = 4 * 1024 * 1024;

pub(super) struct Recent<T>(Mutex<Answers<T>>);

struct Answers<T> {
    /// By the ID of the request, with the length of each.
    answers: BTreeMap<String, (Arc<OnceCell<T>>, usize)>,
    bytes: usize,
    /// The IDs, oldest first.
    order: VecDeque<(Instant, String)>,
}

impl<T> Default for Recent<T> {
    fn default() -> Self {
        Self(Mutex::new(Answers { answers: BTreeMap::new(), bytes: 0, order: VecDeque::new() }))
    }
}

impl<T> Recent<T> {
    pub(super) fn answer(&self, id: &str) -> Arc<OnceCell<T>> {
        let Answers { answers, bytes, order } = &mut *self.0.locked();
        while let Some((since, old)) = order.front()
            && (since.elapsed() >= KEPT_FOR || answers.len() >= KEPT_MAX || *bytes > KEPT_MAX_BYTES)
        {
            *bytes -= answers.remove(old).map_or(0, |(_, length)| length);
            order.pop_front();
        }
        let new = || {
            order.push_back((Instant::now(), id.to_owned()));
            (Arc::default(), 0)
        };
        answers.entry(id.to_owned()).or_insert_with(new).0.clone()
    }

    pub(super) fn note_length(&self, id: &str, length: usize) {
        let Answers { answers, bytes, .. } = &mut *self.0.locked();
        if let Some((_, known)) = answers.get_mut(id) {
            *known += length;
            *bytes += length;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn long_answers_push_out_the_oldest() {
        let recent = Recent::default();
        for id in ["first", "second", "third"] {
            recent.answer(id).set(()).unwrap();
            recent.note_length(id, KEPT_MAX_BYTES / 2);
        }
        assert!(recent.answer("second").initialized());
        assert!(!recent.answer("first").initialized());
    }
}
