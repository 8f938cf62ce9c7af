//! Shows whether a day's entries have changed on any member, without reading them.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_protocol::NodeId;

use super::census::{Survey, digest_of};
use super::nodes::{Answer, Question};
use super::transfer::DayFile;
use super::{Key, Log, Search, Series, start_of};

/// The generation and the length of each member's files of one day.
pub type Stamp = BTreeMap<String, Vec<(u64, u64)>>;

impl Log {
    /// The stamp of each day with CDRs whose lists are complete now. None if a member does not
    /// answer, or its release cannot.
    ///
    /// # Errors
    /// If this node's disk cannot be read.
    pub async fn stamps(&self) -> Result<Option<BTreeMap<u32, Stamp>>, Error> {
        if self.holders().iter().any(|holder| holder.is_up && !holder.can_transfer) {
            return Ok(None);
        }
        let own = self.own_inventory().await?;
        let survey = Survey { digest: digest_of(&own), ..Survey::default() };
        let (answers, silent) = self.ask_each(false, |_| Question::Survey(survey.clone())).await;
        let mut all = BTreeMap::from([(self.inner.node, own)]);
        for (node, answer) in answers {
            let Answer::Surveyed(_, files) = answer else { return Ok(None) };
            all.insert(node, files.unwrap_or_default());
        }
        let calls = all.values().flatten().filter(|file| file.series == Series::Calls);
        let days: BTreeSet<_> = calls.map(|file| file.day).collect();
        let whole = days.into_iter().filter(|day| self.is_whole(*day));
        Ok(silent.is_empty().then(|| whole.map(|day| (day, stamp(&all, day))).collect()))
    }

    fn is_whole(&self, day: u32) -> bool {
        let before = Key { at_ms: start_of(day.saturating_add(1)), id: String::new() };
        let search = Search { since_ms: start_of(day), before, ..Search::all(None) };
        self.with_missing(&search, Vec::new()).is_empty() && self.lost_to(&search).is_empty()
    }
}

fn stamp(all: &BTreeMap<NodeId, Vec<DayFile>>, day: u32) -> Stamp {
    let of_member = |(node, files): (&NodeId, &Vec<DayFile>)| {
        let own = files.iter().filter(|file| file.day == day && file.series != Series::Queue);
        (node.to_string(), own.map(|file| (file.generation, file.bytes)).collect())
    };
    all.iter().map(of_member).collect()
}
