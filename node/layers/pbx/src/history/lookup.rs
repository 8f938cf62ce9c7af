//! Finds calls in the log.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::Error;
use fipple_protocol::NodeId;
use fipple_store::journal::{Key, PAGE_MAX, Search};

use super::{Call, Owners, Tally, assemble, user_of};
use crate::records::{Page, Record, Records, words};

/// How long before and after a leg the other legs of its call are looked for, in milliseconds.
const AROUND_MS: u64 = 12 * 3_600_000;

/// How many legs are read for each call that a page needs. Most calls have two.
const LEGS_PER_CALL: u32 = 3;

/// How many UUIDs one search looks for: a message of 8 KB.
const UUIDS_PER_SEARCH: usize = 200;

/// How many searches may complete the calls of one page. A full page needs about ten, and each
/// attended transfer in a chain adds one. Beyond that, calls lack legs.
const SEARCHES_MAX: usize = 40;

/// Which calls or legs to list.
#[derive(Clone, Debug)]
pub struct Query {
    pub search: Search,
    /// Only the call that has a leg with this UUID.
    pub call: Option<String>,
    /// Only those of this user.
    pub user: Option<String>,
    /// Only missed calls; with a user, those that the user has missed.
    pub is_missed: bool,
    pub owners: Owners,
    /// Only those of this supervisor and of their queues.
    pub reach: Option<(String, Vec<String>)>,
}

impl Query {
    /// The same from this place in the list on.
    pub fn after(mut self, place: Key) -> Self {
        self.search.before = place;
        self
    }

    pub fn accepts(&self, call: &Call) -> bool {
        if let Some((user, queues)) = &self.reach
            && !(call.was_in(queues) || call.involves(user, &self.owners))
        {
            return false;
        }
        let user = self.user.as_deref();
        user.is_none_or(|user| call.involves(user, &self.owners))
            && (!self.is_missed || call.tally(user, &self.owners) == Tally::Missed)
    }
}

/// The calls that have ended.
#[derive(Clone, Copy)]
pub struct History<'a>(pub &'a Records);

impl History<'_> {
    /// The latest call that has a leg with this UUID, and the nodes that did not answer. With an
    /// account, only its legs count.
    ///
    /// # Errors
    /// If this node's disk cannot be read, or is too busy.
    pub async fn call(
        self,
        account: Option<&str>,
        uuid: &str,
    ) -> Result<(Option<Call>, Vec<NodeId>), Error> {
        let all = Search::all(account.map(str::to_owned));
        let mut page = self.0.page(Search { terms: vec![words::call(uuid)], ..all }).await?;
        let calls = self.complete(account, &mut page).await?;
        Ok((calls.into_iter().next(), page.unanswered))
    }

    /// A page of calls, the latest first. Each is on the page of its last leg that fits.
    ///
    /// # Errors
    /// As for [`History::call`].
    pub async fn calls(self, query: &Query) -> Result<Page<Call>, Error> {
        self.select(query, query.search.limit.max(1) as usize, &|_| true).await
    }

    /// The same, but at most `wanted` calls, which pass another test too.
    ///
    /// # Errors
    /// As for [`History::call`].
    pub async fn select(
        self,
        query: &Query,
        wanted: usize,
        also: &(dyn Fn(&Call) -> bool + Sync),
    ) -> Result<Page<Call>, Error> {
        let limit = query.search.limit.max(1).saturating_mul(LEGS_PER_CALL).min(PAGE_MAX);
        let search = Search { calls_only: false, limit, ..self.search_of(query).await? };
        let mut page = self.0.page(search.clone()).await?;
        let found: BTreeSet<Key> = page.records.iter().map(Record::key).collect();
        let was_listed =
            |leg: &Record| leg.key() >= search.before && words::fit(&search.terms, leg);
        let mut listed = BTreeMap::new();
        for call in self.complete(search.account.as_deref(), &mut page).await? {
            let last = call.legs.iter().map(Record::key).filter(|key| found.contains(key)).max();
            let is_wanted = call.has_caller() && query.accepts(&call) && also(&call);
            if is_wanted && !call.legs.iter().any(was_listed) {
                listed.extend(last.map(|last| (last, call)));
            }
        }
        while listed.len() > wanted {
            listed.pop_first();
            page.next = listed.keys().next().cloned();
        }
        let records = listed.into_values().rev().collect();
        Ok(Page { records, next: page.next, unanswered: page.unanswered })
    }

    /// A page of legs; with `calls_only`, the first leg of each call.
    ///
    /// # Errors
    /// As for [`History::call`].
    pub async fn legs(self, query: &Query) -> Result<Page, Error> {
        if query.search.calls_only {
            let Page { records, next, unanswered } = self.calls(query).await?;
            let first = |call: &Call| Record { call: call.id().to_owned(), ..call.first().clone() };
            return Ok(Page { records: records.iter().map(first).collect(), next, unanswered });
        }
        let mut page = self.0.page(self.search_of(query).await?).await?;
        if query.is_missed {
            let calls = self.complete(query.search.account.as_deref(), &mut page).await?;
            let missed = calls.iter().filter(|call| query.accepts(call));
            let keys: BTreeSet<_> = missed.flat_map(|call| &call.legs).map(Record::key).collect();
            page.records.retain(|leg| keys.contains(&leg.key()));
        } else if let Some(user) = &query.user {
            page.records.retain(|leg| user_of(leg, &query.owners) == Some(user));
        }
        Ok(page)
    }

    /// The search for all legs that may fit, with the rarest words first.
    async fn search_of(self, query: &Query) -> Result<Search, Error> {
        let mut search = query.search.clone();
        if let Some(user) = &query.user {
            let own = query.owners.iter().filter(|(_, owner)| *owner == user);
            search.terms.insert(0, words::user(user, own.map(|(device, _)| &**device)));
        }
        if let Some(uuid) = &query.call {
            let (call, _) = self.call(search.account.as_deref(), uuid).await?;
            let legs = call.iter().flat_map(|call| &call.legs).map(|leg| &leg.uuid);
            let legs = legs.chain([uuid]).take(UUIDS_PER_SEARCH);
            search.terms.insert(0, legs.flat_map(|leg| words::call(leg)).collect());
        }
        search.terms.extend(query.is_missed.then(words::missed));
        // Other words may be on another leg of the call.
        if let Some((user, queues)) = query.reach.as_ref().filter(|_| search.terms.is_empty()) {
            let queues = queues.iter().flat_map(|id| words::queue(id));
            search.terms.push(queues.chain(words::user(user, std::iter::empty())).collect());
        }
        Ok(search)
    }

    /// The calls of a page's legs. It looks for related legs until no new UUID turns up, and adds
    /// the nodes that did not answer to the page.
    pub(super) async fn complete(
        self,
        account: Option<&str>,
        page: &mut Page,
    ) -> Result<Vec<Call>, Error> {
        let mut legs: BTreeMap<_, _> =
            page.records.iter().map(|it| (it.key(), it.clone())).collect();
        let ends = || page.records.iter().map(|leg| leg.ended_at_ms);
        let around = Search {
            since_ms: ends().min().unwrap_or_default().saturating_sub(AROUND_MS),
            before: Key {
                at_ms: ends().max().unwrap_or_default().saturating_add(AROUND_MS),
                id: String::new(),
            },
            ..Search::all(account.map(str::to_owned))
        };
        let (mut asked, mut rest) = (BTreeSet::new(), None);
        for _ in 0..SEARCHES_MAX {
            let search = rest.take().unwrap_or_else(|| {
                let named = legs.values().flat_map(|leg| leg.relatives().chain([&*leg.uuid]));
                let new = named.filter(|uuid| asked.insert((*uuid).to_owned()));
                let terms = new.take(UUIDS_PER_SEARCH).flat_map(words::call).collect();
                Search { terms: vec![terms], ..around.clone() }
            });
            if search.terms.iter().all(Vec::is_empty) {
                break;
            }
            let found = self.0.page(search.clone()).await?;
            legs.extend(found.records.into_iter().map(|leg| (leg.key(), leg)));
            page.unanswered.extend(found.unanswered);
            rest = found.next.map(|before| Search { before, ..search });
        }
        page.unanswered.sort_unstable();
        page.unanswered.dedup();
        Ok(assemble(legs.into_values().collect()))
    }
}
