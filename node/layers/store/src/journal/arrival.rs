//! Entries from a clock that is far behind, which would otherwise expire as they arrive.

use fipple_cluster::is_late;
use serde_json::Value;

use super::Log;
use super::copies::Fields;
use super::series::Series;

impl Log {
    pub(super) fn confirmed_ms(&self) -> Option<u64> {
        self.others()?.confirmed_ms()
    }

    /// Notes when late entries have arrived from a switch or an edge. Retention counts from then.
    pub(super) fn note_arrival(&self, series: Series, entries: &mut [Fields]) {
        // This node's own clock may be the one that is behind.
        let corrected_ms =
            || is_late(self.inner.host.clock.unix_ms(), self.now_ms()).then(|| self.now_ms());
        let Some(now_ms) = self.confirmed_ms().or_else(corrected_ms) else { return };
        let (stamp, arrival) = match series {
            Series::Calls => ("ended_at_ms", "received_at_ms"),
            Series::Log => ("at_ms", "received_at_ms"),
            // The queue expires by whole days, and an event has its own timestamp inside.
            Series::Queue => ("at_ms", "at_ms"),
        };
        for fields in entries {
            let since_ms = fields.get(arrival).or(fields.get(stamp)).and_then(Value::as_u64);
            if since_ms.is_some_and(|since_ms| is_late(since_ms, now_ms)) {
                fields.insert(arrival.to_owned(), now_ms.into());
            }
        }
    }
}
