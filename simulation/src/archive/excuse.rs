//! The only excuse for a missing item: all its copies were destroyed before a repair was possible.
//!
//! It follows from the bytes on the disks and from the faults. Nothing that a node says counts.

use std::time::Duration;

use fipple_emulator::Time;

use super::timeline::{Second, Timeline};
use super::{REPAIR, SETTLED};
use crate::copies::{Loss, Mark};
use crate::engine::Place;

/// How long a healthy cluster may take to collect and copy a new item. It polls a switch every 5 s.
const FIRST_COPY: Duration = Duration::from_secs(10);

/// Excuses the loss of something that has existed `since`, or says why not.
pub(super) fn excuse(
    mark: &Mark,
    since: Time,
    losses: &[Loss],
    timeline: &Timeline,
) -> Result<(), String> {
    let mut copies = losses.iter().rev().filter(|loss| loss.disks[loss.node].has(mark));
    let last = copies.find(|loss| loss.disks.iter().filter(|disk| disk.has(mark)).count() == 1);
    let last = last.ok_or("its last copy was not destroyed")?;
    let (holder, at_s) = (Place::Node(last.node), last.at.0 / 1_000_000);
    if last.has_left {
        return Err(format!("{holder} left with the last copy at {at_s} s"));
    }
    // A member that leaves must leave two copies behind, if two members can take them.
    let previous = copies.find(|loss| {
        !loss.has_left
            || !timeline.held(SETTLED, (loss.at, loss.at), |it| it.targets(loss.node) > 1)
    });
    let damaged = timeline.between(since, last.at).iter().rfind(|second| second.has_damage);
    let alone_since = previous.map(|loss| loss.at).max(damaged.map(|it| it.at)).unwrap_or(since);
    let alone_since = alone_since.max(since);
    let can_copy = |it: &Second| it.connected.contains(&last.node) && it.targets(last.node) > 0;
    let chances = timeline.between(alone_since, last.at).split(|second| !can_copy(second));
    let longest_s = chances.map(<[Second]>::len).max().unwrap_or(0) as u64;
    let is_healthy = |it: &Second| it.is_whole && it.full.is_empty() && can_copy(it);
    let was_due_at_once = previous.is_none()
        && damaged.is_none()
        && since + FIRST_COPY < last.at
        && timeline.held(SETTLED, (since, since + FIRST_COPY), is_healthy);
    if was_due_at_once || longest_s > REPAIR.as_secs() {
        return Err(format!(
            "{holder} died with the last copy at {at_s} s, and had {longest_s} s to make another"
        ));
    }
    Ok(())
}

/// Fails unless two nodes have had something that came from a switch. Until then, the switch keeps
/// a copy.
pub(super) fn left_its_switch(mark: &Mark, losses: &[Loss]) -> Result<(), String> {
    let holders = |loss: &Loss| loss.disks.iter().filter(|disk| disk.has(mark)).count();
    match losses.iter().any(|loss| holders(loss) > 1) {
        true => Ok(()),
        false => Err("two nodes never had it, so its switch had to keep it".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::copies::Contents;

    fn at(second: u64) -> Time {
        Time(second * 1_000_000)
    }

    fn death(second: u64, node: usize, holders: &[usize]) -> Loss {
        let disk = |node| {
            let audio = if holders.contains(&node) { "greeting" } else { "" };
            Contents { audio: audio.to_owned(), ..Contents::default() }
        };
        Loss { at: at(second), node, has_left: false, disks: (0..3).map(disk).collect() }
    }

    fn leave(second: u64, node: usize, holders: &[usize]) -> Loss {
        Loss { has_left: true, ..death(second, node, holders) }
    }

    /// Judges a greeting that was uploaded at 50 s.
    fn is_excused(losses: &[Loss], full: &[usize]) -> bool {
        let second = |second| Second {
            at: at(second),
            connected: (0..3).collect(),
            full: full.iter().copied().collect(),
            has_slow_disk: false,
            has_damage: false,
            is_split: false,
            is_whole: true,
        };
        let timeline = Timeline((0..1_000).map(second).collect());
        excuse(&Mark::Audio("greeting".to_owned()), at(50), losses, &timeline).is_ok()
    }

    #[test]
    fn two_deaths_are_an_excuse_only_without_time_or_room_for_a_repair() {
        let deaths = |second| [death(200, 0, &[0, 1]), death(second, 1, &[1])];
        assert!(is_excused(&deaths(210), &[]));
        assert!(!is_excused(&deaths(900), &[]));
        assert!(is_excused(&deaths(900), &[0, 2]));
        assert!(!is_excused(&deaths(900), &[0, 1]));
    }

    #[test]
    fn what_a_node_has_deleted_or_never_copied_is_not_excused() {
        assert!(!is_excused(&[], &[]));
        assert!(!is_excused(&[death(200, 0, &[0, 1]), death(201, 1, &[])], &[]));
        assert!(!is_excused(&[death(70, 0, &[0])], &[]));
        assert!(is_excused(&[death(51, 0, &[0])], &[]));
    }

    #[test]
    fn the_only_node_with_something_from_a_switch_is_no_excuse() {
        let mark = Mark::Audio("greeting".to_owned());
        assert!(left_its_switch(&mark, &[death(51, 0, &[0])]).is_err());
        assert!(left_its_switch(&mark, &[death(200, 0, &[0, 1]), death(210, 1, &[1])]).is_ok());
    }

    #[test]
    fn leaving_is_no_excuse() {
        assert!(!is_excused(&[death(200, 0, &[0, 1]), leave(201, 1, &[1])], &[]));
        assert!(!is_excused(&[leave(200, 0, &[0, 1]), death(201, 1, &[1])], &[]));
    }
}
