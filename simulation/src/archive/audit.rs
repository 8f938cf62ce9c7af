//! Compares what a node returns with what the cluster has acknowledged.

use std::collections::BTreeSet;

use fipple_emulator::Time;

use super::excuse::{excuse, left_its_switch};
use super::items::{Item, Items, Kind, Name, is_from_switch};
use super::reading::{Listing, Reading, Row};
use super::tenant::START;
use super::timeline::Timeline;
use super::{Broken, REPAIR, SETTLED, TICK};
use crate::cases;
use crate::copies::{Contents, Loss};
use crate::engine::{Place, World};
use crate::replacements::REMOVED_AFTER;

pub(super) const NOTHING_LOST: &str = "nothing acknowledged is lost";
pub(super) const WHOLE_SUMS: &str = "whole sums are whole";
const COPIES: &str = "records have copies";

/// The facts by which a reading is judged.
pub(super) struct Audit<'a> {
    pub(super) world: &'a World,
    pub(super) timeline: &'a Timeline,
    pub(super) losses: &'a [Loss],
}

impl Audit<'_> {
    pub(super) fn judge(&self, reading: &Reading, items: &mut Items) -> Result<(), Broken> {
        let (node, period) = (Place::Node(reading.node), (reading.began, self.world.now()));
        let is_settled = self.timeline.held(SETTLED, period, |second| {
            second.is_whole && !second.full.contains(&reading.node)
        });
        let is_collected = self.is_repaired(period);
        for (name, item) in &mut items.0 {
            let Some(found) = find(reading, name, item) else { continue };
            let is_due = match item.acknowledged {
                Some(at) => is_settled && at + SETTLED <= reading.began,
                None => is_collected && item.since + REPAIR <= reading.began,
            };
            let is_claimed = name.0.is_in_log()
                && item.acknowledged.is_some_and(|at| self.can_know(reading, at))
                && matches!(&reading.listings[&name.0], Ok(listing) if listing.claims_whole);
            if !is_due && !is_claimed {
                continue;
            }
            item.is_judged = true;
            let Err(problem) = found else { continue };
            let why = match self.excuse(name, item) {
                Err(why) => why,
                // Not even an excused loss may make an invoice wrong in silence.
                Ok(()) if is_claimed && item.amount > 0 => "its copies were destroyed".to_owned(),
                Ok(()) => continue,
            };
            let holders = holders(&Contents::of_all(self.world), name, item);
            let is_lost = !item.is_excused && (is_due || holders.is_empty());
            let (kind, id, since_s) = (name.0.name(), &name.1, item.since.0 / 1_000_000);
            let what = format!(
                "{node} does not return the {kind} {id} from {since_s} s ({problem}): {why}. \
                 Disks that have it: {holders:?}"
            );
            return Err((if is_lost { NOTHING_LOST } else { WHOLE_SUMS }, what));
        }
        self.judge_sums(reading, items, is_settled)
            .map_err(|it| (WHOLE_SUMS, format!("{node} {it}")))
    }

    /// Whether a reading that claims to be whole must have what was acknowledged at this time. A
    /// member that is cut off looks dead, so what it has stored since is missing unannounced: see
    /// "Incomplete sums" in docs/operator/copies.md.
    fn can_know(&self, reading: &Reading, acknowledged: Time) -> bool {
        let period = (acknowledged, reading.began);
        acknowledged <= reading.began && !self.timeline.held(TICK, period, |it| it.is_split)
    }

    /// Whether nothing was wrong for long enough to collect and copy everything.
    fn is_repaired(&self, period: (Time, Time)) -> bool {
        self.timeline.held(REPAIR, period, |second| second.is_whole && second.full.is_empty())
    }

    fn excuse(&self, name: &Name, item: &mut Item) -> Result<(), String> {
        if !item.is_excused {
            let marks = item.marks(name).into_iter();
            let verdicts = marks.map(|mark| {
                excuse(&mark, item.since, self.losses, self.timeline)?;
                if is_from_switch(name) { left_its_switch(&mark, self.losses) } else { Ok(()) }
            });
            // One destroyed part is enough.
            verdicts.rev().fold(Err(String::new()), Result::or)?;
            item.is_excused = true;
        }
        Ok(())
    }

    /// Whether a member died while another one was out of order, or soon after. The survivors
    /// cannot rule out a loss then, and this operator never accepts one.
    fn may_have_lost(&self) -> bool {
        let others = self.world.full_members().len() - 1;
        self.losses.iter().filter(|loss| !loss.has_left).any(|loss| {
            let period = (loss.at, loss.at + REMOVED_AFTER);
            !self
                .timeline
                .held(2 * SETTLED, period, |it| it.at < START || it.targets(loss.node) == others)
        })
    }

    fn judge_sums(&self, reading: &Reading, items: &Items, is_settled: bool) -> Result<(), String> {
        for (kind, listing) in &reading.listings {
            let mut seen = BTreeSet::new();
            let mut rows = listing.iter().flat_map(|listing| &listing.rows);
            if let Some(row) = rows.find(|row| !seen.insert(&row.id)) {
                return Err(format!("lists the {} {} twice", kind.name(), row.id));
            }
        }
        let Some(sum) = whole_sum(&reading.charges) else {
            let problem = reading.charges.as_ref().err().map_or("incomplete", String::as_str);
            let period = (reading.began, self.world.now());
            let all_answer = self.timeline.held(SETTLED, period, |it| !it.has_slow_disk);
            return match is_settled && all_answer && !self.may_have_lost() {
                true => Err(format!("has no whole sum, although all members are up: {problem}")),
                false => Ok(()),
            };
        };
        let is_counted = |name: &Name, item: &Item| {
            name.0 == Kind::Cdr && item.acknowledged.is_some_and(|at| self.can_know(reading, at))
        };
        let cdrs = items.0.iter().filter(|(name, item)| is_counted(name, item));
        let least: u64 = cdrs.map(|(_, item)| item.amount).sum();
        let most = whole_sum(&reading.listings[&Kind::Cdr]).filter(|_| is_settled);
        if sum < least || most.is_some_and(|most| sum > most) {
            let cost = if sum < least { least } else { most.unwrap_or(least) };
            return Err(format!("reports a whole sum of {sum} millionths for CDRs of {cost}"));
        }
        Ok(())
    }

    /// At the end of a run, the next death must not cost anything either.
    pub(super) fn count_copies(&self, items: &Items) -> Result<(), Broken> {
        let now = self.world.now();
        let is_repaired = self.is_repaired((now, now));
        let (disks, wanted) =
            (Contents::of_all(self.world), self.world.full_members().len().min(2));
        for (name, item) in items.0.iter().filter(|(_, it)| it.is_judged && !it.is_excused) {
            let holders = holders(&disks, name, item);
            let is_excused = holders.len() < wanted && !is_repaired;
            cases::count(COPIES, is_excused.then_some("cluster never whole"));
            if holders.len() < wanted && !is_excused {
                let (kind, id) = (name.0.name(), &name.1);
                return Err((COPIES, format!("the {kind} {id} is only on {holders:?}")));
            }
        }
        Ok(())
    }
}

/// Whether a reading has an item, unchanged. None if the item was not asked for.
fn find(reading: &Reading, (kind, id): &Name, item: &Item) -> Option<Result<(), String>> {
    let is_same = if *kind == Kind::Audio {
        let file = reading.audio.get(id)?.as_ref().map_err(Clone::clone);
        file.map(|file| item.audio.as_ref() == Some(file))
    } else {
        reading.listings[kind].as_ref().map_err(Clone::clone).and_then(|listing| {
            let claim = if listing.claims_whole { "whole" } else { "partial" };
            let row = listing.rows.iter().find(|row| row.id == *id);
            let row = row.ok_or_else(|| format!("not in the {claim} listing"))?;
            Ok(row.amount() == item.amount)
        })
    };
    Some(match is_same {
        Ok(false) if item.acknowledged.is_some() => Err("its content has changed".to_owned()),
        other => other.map(drop),
    })
}

pub(super) fn whole_sum(listing: &Result<Listing, String>) -> Option<u64> {
    let listing = listing.as_ref().ok().filter(|listing| listing.claims_whole)?;
    Some(listing.rows.iter().map(Row::amount).sum())
}

/// The names of the nodes whose disks have an item.
fn holders(disks: &[Contents], name: &Name, item: &Item) -> Vec<String> {
    let marks = item.marks(name);
    let nodes = (0..disks.len()).filter(|node| marks.iter().all(|mark| disks[*node].has(mark)));
    nodes.map(|node| Place::Node(node).to_string()).collect()
}
