//! Brings the follower's copy and files in line with the leader's, one batch at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::net::Locked;
use fipple_protocol::pair::Claim;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::books;
use super::files::{self, Content, Digests, Scan};
use crate::Keeper;
use crate::recovery::copy::{Copy, Lines};
use crate::recovery::farewell;
use crate::recovery::leg::Leg;

/// An empty batch shows that the copy is still current.
const IDLE_INTERVAL: Duration = Duration::from_millis(250);

/// No further file joins a batch of this size, so that legs do not wait behind prompts.
const FILES_MAX_BYTES: usize = 1 << 20;

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Batch {
    leader: Claim,
    /// The path of the leader's folder, which variables and files contain.
    folder: String,
    /// Whether it replaces the follower's copy.
    is_first: bool,
    /// None if the leader has no copy.
    age_ms: Option<u64>,
    failures: u32,
    /// None removes a leg or a file.
    legs: BTreeMap<String, Option<Leg>>,
    files: BTreeMap<String, Option<Content>>,
    keys: Changes,
    tables: Changes,
    has_more_files: bool,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Changes {
    removed: Vec<String>,
    added: Vec<String>,
}

impl Changes {
    fn between(old: &Lines, new: &Lines) -> Self {
        if Arc::ptr_eq(old, new) {
            return Self::default();
        }
        let only = |one: &Lines, other| one.difference(other).cloned().collect();
        Self { removed: only(old, new), added: only(new, old) }
    }

    fn is_empty(&self) -> bool {
        self.removed.is_empty() && self.added.is_empty()
    }

    fn apply(self, lines: &mut BTreeSet<String>, local: impl Fn(String) -> String) {
        self.removed.into_iter().for_each(|line| _ = lines.remove(&local(line)));
        lines.extend(self.added.into_iter().map(local));
    }
}

/// What the follower has, once it has applied the last batch.
pub(super) struct Mirror {
    copy: Copy,
    files: Digests,
    scan: Scan,
    sent_at: Option<Instant>,
    /// The moment of which it then has everything.
    complete_at: Option<Instant>,
}

impl Mirror {
    pub(super) fn new(files: Digests) -> Self {
        let (copy, scan) = Default::default();
        Self { copy, files, scan, sent_at: None, complete_at: None }
    }

    /// None if there is nothing to say.
    pub(super) fn next(&mut self, keeper: &Keeper<'_>, leader: Claim) -> Option<Batch> {
        let (new, old) = (keeper.recovery.copy.locked(), &self.copy);
        let gone = old.legs.keys().filter(|uuid| !new.legs.contains_key(*uuid));
        let changed = new
            .legs
            .iter()
            .filter(|(uuid, leg)| old.legs.get(*uuid).is_none_or(|known| !Arc::ptr_eq(known, leg)));
        let changed = changed.map(|(uuid, leg)| (uuid.clone(), Some(Leg::clone(leg))));
        let mut batch = Batch {
            leader,
            folder: keeper.folder.path().display().to_string(),
            is_first: self.sent_at.is_none(),
            age_ms: new.read_at.map(|at| at.elapsed().as_millis() as u64),
            failures: new.failures,
            legs: gone.map(|uuid| (uuid.clone(), None)).chain(changed).collect(),
            keys: Changes::between(&old.keys, &new.keys),
            tables: Changes::between(&old.tables, &new.tables),
            ..Batch::default()
        };
        self.add_files(keeper, &mut batch);
        let is_empty = batch.legs.is_empty() && batch.files.is_empty();
        let is_empty = is_empty && batch.keys.is_empty() && batch.tables.is_empty();
        if is_empty && self.sent_at.is_some_and(|at| at.elapsed() < IDLE_INTERVAL) {
            return None;
        }
        let custody = &mut keeper.half.0.locked().memory.custody;
        new.legs.keys().for_each(|leg| _ = custody.share(leg, leader.served));
        (self.copy, self.sent_at) = (new.clone(), Some(Instant::now()));
        self.complete_at = self.scan.at().filter(|_| !batch.has_more_files);
        Some(batch)
    }

    fn add_files(&mut self, keeper: &Keeper<'_>, batch: &mut Batch) {
        let Some(own) = self.scan.refresh(keeper) else { return };
        let gone = self.files.extract_if(.., |name, _| !own.contains_key(name));
        batch.files.extend(gone.map(|(name, _)| (name, None)));
        let mut bytes = 0;
        // Prompts are last: calls can do without them.
        for (name, digest) in own.into_iter().rev() {
            if self.files.get(&name) == Some(&digest) {
                continue;
            } else if bytes > FILES_MAX_BYTES {
                batch.has_more_files = true;
                return self.scan.expire();
            } else if let Some(content) = Content::read(keeper.folder, &name) {
                bytes += content.len();
                batch.files.insert(name.clone(), Some(content));
                self.files.insert(name, digest);
            }
        }
    }

    pub(super) fn acknowledged(&self, keeper: &Keeper<'_>, has_old_balances: bool) {
        let mut shared = keeper.half.0.locked();
        shared.memory.custody.agree(|leg| self.copy.legs.contains_key(leg));
        shared.synced_at = self.complete_at.or(shared.synced_at);
        shared.agreed_at = self.complete_at.filter(|_| !has_old_balances);
    }
}

/// False if this machine does not follow the batch's sender.
pub(super) fn apply(keeper: &Keeper<'_>, batch: Batch) -> Result<bool, Error> {
    let own = keeper.half.0.locked().claim();
    if own.is_serving || !batch.leader.leads(own) {
        return Ok(false);
    }
    books::set_balances_aside(keeper)?;
    let (theirs, ours) =
        (format!("{}/", batch.folder), format!("{}/", keeper.folder.path().display()));
    let local = |text: String| text.replace(&theirs, &ours);
    for (name, content) in &batch.files {
        files::put_mirrored(keeper, name, content.as_ref(), local)?;
    }
    let mut copy = keeper.recovery.copy.locked();
    if batch.is_first {
        let mut old = std::mem::take(&mut *copy);
        old.legs.retain(|uuid, _| !batch.legs.contains_key(uuid));
        farewell::abandon(keeper, &old.legs, &old);
    }
    for (uuid, leg) in batch.legs {
        match leg {
            Some(mut leg) => {
                leg.replace(&theirs, &ours);
                copy.legs.insert(uuid, Arc::new(leg))
            }
            None => copy.legs.remove(&uuid),
        };
    }
    batch.keys.apply(Arc::make_mut(&mut copy.keys), local);
    batch.tables.apply(Arc::make_mut(&mut copy.tables), local);
    let now = Instant::now();
    copy.read_at = batch.age_ms.and_then(|age_ms| now.checked_sub(Duration::from_millis(age_ms)));
    (copy.failures, copy.is_foreign) = (batch.failures, true);
    let mut shared = keeper.half.0.locked();
    shared.memory.pair.followed(batch.leader.term);
    shared.memory.custody.agree(|leg| copy.legs.contains_key(leg));
    shared.synced_at = (!batch.has_more_files).then_some(now);
    Ok(true)
}
