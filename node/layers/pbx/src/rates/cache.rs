//! The price lists that calls have needed lately.

use std::collections::VecDeque;
use std::sync::{Arc, MutexGuard};

use fipple_base::Error;
use fipple_base::fair_share::Who;
use fipple_cluster::net::Locked;
use fipple_rates::Deck;

use super::{Rates, Stored};

/// How much memory the lists may take, apart from the latest: some eighty of 100,000 prefixes, and
/// two on a router.
const KEPT_BYTES: usize = if cfg!(target_pointer_width = "64") { 256 << 20 } else { 6 << 20 };

/// How many lists are kept, however small: finding one takes some microseconds then.
const KEPT_LISTS: usize = 1_024;

#[derive(Default)]
pub(super) struct Cache {
    /// The one that was used last comes last.
    lists: VecDeque<Kept>,
}

struct Kept {
    /// The account and the ID of the list.
    place: (String, String),
    version: String,
    size_bytes: usize,
    deck: Arc<Deck>,
}

impl Cache {
    fn take(&mut self, owner: &str, id: &str) -> Option<Kept> {
        let place = self.lists.iter().rposition(|one| one.place.1 == id && one.place.0 == owner)?;
        self.lists.remove(place)
    }

    /// A list, and whether it has this version.
    fn get(&mut self, owner: &str, id: &str, version: &str) -> Option<(Arc<Deck>, bool)> {
        let kept = self.take(owner, id)?;
        let found = (kept.deck.clone(), kept.version == version);
        self.lists.push_back(kept);
        Some(found)
    }

    fn keep(&mut self, owner: &str, id: &str, version: &str, deck: Arc<Deck>) {
        self.take(owner, id);
        let mut size_bytes: usize = self.lists.iter().map(|one| one.size_bytes).sum();
        while (size_bytes > KEPT_BYTES || self.lists.len() >= KEPT_LISTS)
            && let Some(oldest) = self.lists.pop_front()
        {
            size_bytes -= oldest.size_bytes;
        }
        let (place, version) = ((owner.to_owned(), id.to_owned()), version.to_owned());
        self.lists.push_back(Kept { place, version, size_bytes: deck.size_bytes(), deck });
    }
}

impl Rates {
    fn cache(&self) -> MutexGuard<'_, Cache> {
        self.inner.cache.locked()
    }

    /// The prices of a list. Until all parts of a new version have arrived, those that this node
    /// has used before, if any.
    pub(super) async fn deck(
        &self,
        owner: &str,
        id: &str,
        list: &Stored,
    ) -> Result<Option<Arc<Deck>>, Error> {
        let current = self.current_deck(owner, id, list).await?;
        Ok(current.or_else(|| Some(self.cache().get(owner, id, &list.version)?.0)))
    }

    /// The prices of this version; none if a part has not arrived, or is damaged.
    pub(super) async fn current_deck(
        &self,
        owner: &str,
        id: &str,
        list: &Stored,
    ) -> Result<Option<Arc<Deck>>, Error> {
        let known = || self.cache().get(owner, id, &list.version).filter(|(_, is_new)| *is_new);
        if let Some((deck, _)) = known() {
            return Ok(Some(deck));
        }
        let _turn = self.inner.loading.turn(Who::Account(owner.to_owned())).await;
        if let Some((deck, _)) = known() {
            return Ok(Some(deck));
        }
        let Some(bytes) = self.joined(owner, id, list).await? else { return Ok(None) };
        let deck = self.unpacked(bytes).await?.map(Arc::new);
        if let Some(deck) = &deck {
            self.cache().keep(owner, id, &list.version, deck.clone());
        }
        Ok(deck)
    }
}
