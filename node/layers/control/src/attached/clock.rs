//! The switch's clock, which the table uses to recognize outdated information.

use super::table::Table;

/// How far an event's time must go backwards before the switch's clock counts as set back, in
/// microseconds. Events overtake each other by a few milliseconds.
pub const CLOCK_SET_BACK_US: u64 = 5_000_000;

impl Table {
    /// Notes the time of an event. Otherwise, after the clock is set back, every report from the
    /// switch would look older than the table.
    pub(super) fn follow_clock(&mut self, now_us: u64) {
        if self.clock_us.saturating_sub(now_us) > CLOCK_SET_BACK_US {
            tracing::warn!(
                switch = self.switch,
                seconds = (self.clock_us - now_us) / 1_000_000,
                "the switch's clock was set back"
            );
            for channel in self.channels.values_mut() {
                channel.heard_at_us = 0;
                channel.claim.iter_mut().for_each(|claim| claim.since_us = 0);
            }
        }
        self.clock_us = now_us;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::attached::channel::{Channel, Claim};
    use crate::switch::dump::ChannelDump;

    #[test]
    fn what_a_switch_says_counts_after_its_clock_was_set_back() {
        let mut table = Table::new("pbx");
        let dump = ChannelDump::parse("{}").unwrap();
        let mut channel = Channel::from_dump("pbx", "a", &dump);
        channel.claim = Some(Claim { since_us: 50_000_000, ..Claim::default() });
        table.channels.insert("a".to_owned(), channel);
        let since = |table: &Table| table.channels["a"].claim.as_ref().unwrap().since_us;
        table.follow_clock(60_000_000);
        table.follow_clock(58_000_000);
        assert_eq!(since(&table), 50_000_000, "events overtake each other");
        table.follow_clock(20_000_000);
        assert_eq!(since(&table), 0);
    }
}
