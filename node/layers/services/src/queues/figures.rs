//! The figures of queue calls. Wallboards and reports both get them from here.

use fipple_model::Queue;
use fipple_pbx::history::History;
use fipple_pbx::history::waits::{Wait, WaitEnd};
use fipple_pbx::records::Page;
use fipple_rest::console::QueueFigures;
use fipple_store::journal::{Key, Search, Term};

use crate::runtime::accounts::period::Period;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::http::outcome::Failure;

/// How long after the period its calls may have ended.
const LATE_MS: u64 = 12 * 3_600_000;

/// The sums of some waits.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Figures {
    answered: u64,
    abandoned: u64,
    overflowed: u64,
    callbacks_requested: u64,
    callbacks_completed: u64,
    /// Of the answered calls.
    wait_ms: u64,
    longest_wait_ms: u64,
    talk_ms: u64,
    in_time: u64,
}

impl Figures {
    /// `queue` has the service level for CDRs of earlier releases, which lack their own.
    pub(crate) fn add(&mut self, wait: &Wait, queue: Queue<'_>) {
        match wait.end {
            WaitEnd::Answered(_) => {
                let target = wait.service_level_seconds.unwrap_or(queue.service_level_seconds());
                self.answered += 1;
                self.wait_ms = self.wait_ms.saturating_add(wait.wait_ms);
                self.in_time += u64::from(wait.wait_ms.div_ceil(1_000) <= target);
            }
            WaitEnd::Abandoned => self.abandoned += 1,
            WaitEnd::Overflowed => self.overflowed += 1,
            WaitEnd::CallbackRequested => self.callbacks_requested += 1,
            WaitEnd::CalledBack(_) => self.callbacks_completed += 1,
        }
        self.talk_ms = self.talk_ms.saturating_add(wait.talk().map_or(0, |talk| talk.ms));
        self.longest_wait_ms = self.longest_wait_ms.max(wait.wait_ms);
    }

    pub(crate) fn shown(&self) -> QueueFigures {
        let seconds = |ms: u64| ms.saturating_add(500) / 1_000;
        let offered = self.answered + self.abandoned + self.overflowed + self.callbacks_requested;
        let talks = self.answered + self.callbacks_completed;
        QueueFigures {
            id: None,
            name: None,
            offered,
            answered: self.answered,
            abandoned: self.abandoned,
            overflowed: self.overflowed,
            callbacks_requested: self.callbacks_requested,
            callbacks_completed: self.callbacks_completed,
            average_wait_seconds: self.wait_ms.checked_div(self.answered).map(seconds),
            longest_wait_seconds: seconds(self.longest_wait_ms),
            talk_seconds: Some(seconds(self.talk_ms)),
            average_talk_seconds: Some(self.talk_ms.checked_div(talks).map(seconds)),
            service_level: (self.in_time * 100).checked_div(offered),
        }
    }
}

/// How much of the log is read.
#[derive(Clone, Copy)]
pub(crate) struct Effort {
    /// Of 1,000 records each.
    pub(crate) pages_max: usize,
    pub(crate) has_talk_times: bool,
}

/// The period's waits of those who were in these queues, the latest first. They may have waited in
/// others too. With `next`, there are more.
pub(crate) async fn waits(
    request: &AccountRequest,
    period: &Period,
    queues: Vec<Term>,
    effort: Effort,
) -> Result<Page<Wait>, Failure> {
    let end = Key { at_ms: period.times.end + LATE_MS, id: String::new() };
    let next = (!queues.is_empty()).then_some(end);
    let mut all = Page { records: Vec::new(), next, unanswered: Vec::new() };
    for _ in 0..effort.pages_max {
        let Some(before) = all.next.take() else { break };
        let search = Search {
            terms: vec![queues.clone()],
            since_ms: period.times.start,
            before,
            ..Search::all(Some(request.account().to_owned()))
        };
        let page = History(&request.state.records).waits(search, effort.has_talk_times).await?;
        all.records.extend(page.records.into_iter().filter(|wait| period.has(wait)));
        all.unanswered.extend(page.unanswered);
        all.next = page.next;
    }
    all.unanswered.sort_unstable();
    all.unanswered.dedup();
    Ok(all)
}

#[cfg(test)]
mod tests {
    use fipple_pbx::history::waits::Talk;
    use serde_json::json;

    use super::*;

    #[test]
    fn every_call_counts_against_the_service_level_and_answered_ones_for_the_averages() {
        let talk = |ms| Talk { ms, ..Talk::default() };
        let mut figures = Figures::default();
        for (wait_ms, end) in [
            (20_000, WaitEnd::Answered(talk(60_000))),
            (20_001, WaitEnd::Answered(talk(31_400))),
            (95_000, WaitEnd::Abandoned),
            (0, WaitEnd::Overflowed),
            (5_000, WaitEnd::CallbackRequested),
            (0, WaitEnd::CalledBack(talk(10_000))),
        ] {
            figures.add(&Wait { wait_ms, end, ..Wait::default() }, Queue::default());
        }
        let expected = json!({
            "offered": 5, "answered": 2, "abandoned": 1, "overflowed": 1, "service_level": 20,
            "callbacks_requested": 1, "callbacks_completed": 1,
            "average_wait_seconds": 20, "longest_wait_seconds": 95,
            "talk_seconds": 101, "average_talk_seconds": 34,
        });
        assert_eq!(json!(figures.shown()), expected);
    }
}
