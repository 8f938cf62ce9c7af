//! How long a switch takes for what it is asked to do. Each waiting call keeps it busy, so a switch
//! with many calls answers late. The costs are those of a real FreeSWITCH 1.10.12.

use std::time::Duration;

use crate::switch::Switch;

/// A short command in a script, in microseconds of one core.
const SHORT_COMMAND_US: u64 = 20;

/// To describe a channel with all its headers, in microseconds of one core.
const DESCRIPTION_US: u64 = 350;

/// To start a script, in microseconds of one core.
const SCRIPT_US: u64 = 450;

/// A row of `show channels`, in microseconds of one core.
const ROW_US: u64 = 37;

/// What a waiting call takes of a core, in millionths: it handles 50 packets a second.
const WAITING_CALL_PPM: u64 = 800;

/// What calls leave for commands of the whole machine at least, in millionths. Beyond that, a real
/// switch hardly answers any more.
const LEFT_MIN_PPM: u64 = 10_000;

/// The shortest time for which a command waits.
const TIMER_RESOLUTION: Duration = Duration::from_millis(1);

impl Switch {
    /// From now on the switch takes so many times as long as usual for each command, because
    /// something else keeps its machine busy. 0 ends that.
    pub fn set_slowness(&mut self, times: u32) {
        self.slowness = times;
    }

    /// How long the caller of an API command waits for its result; `None` for no delay. Delays
    /// below a millisecond, the timers' resolution, accumulate until they reach one.
    pub(crate) fn time_for(&mut self, command: &str) -> Option<Duration> {
        let (cores, times) = (u64::from(self.config.cores), u64::from(self.slowness));
        if cores == 0 && times == 0 {
            return None;
        }
        let channels = self.channels.len() as u64;
        let cost_us = match command {
            "uuid_dump" | "eval" => DESCRIPTION_US,
            "lua" => SCRIPT_US,
            "show" => ROW_US * channels,
            _ => SHORT_COMMAND_US,
        };
        let busy_ppm = (channels * WAITING_CALL_PPM).checked_div(cores).unwrap_or_default();
        let left_ppm = 1_000_000_u64.saturating_sub(busy_ppm).max(LEFT_MIN_PPM);
        self.owed += Duration::from_micros(cost_us * times.max(1) * 1_000_000 / left_ppm);
        (self.owed >= TIMER_RESOLUTION).then(|| std::mem::take(&mut self.owed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{Config, InboundCall};

    /// How long a thousand descriptions take.
    fn thousand(switch: &mut Switch) -> u128 {
        let waited: Duration = (0..1_000).filter_map(|_| switch.time_for("uuid_dump")).sum();
        (waited + switch.owed).as_millis()
    }

    #[test]
    fn a_switch_with_more_calls_takes_longer() {
        let mut switch = Switch::new(Config { cores: 2, ..Config::default() }, 1);
        assert_eq!(thousand(&mut switch), 350);
        for _ in 0..1_250 {
            let _ = switch.inbound_call(switch.now(), &InboundCall::new("1000", "5050"));
        }
        assert_eq!(thousand(&mut switch), 700);
        switch.set_slowness(10);
        assert_eq!(thousand(&mut switch), 7_000);
    }

    #[test]
    fn without_cores_it_answers_at_once() {
        assert_eq!(thousand(&mut Switch::new(Config::default(), 1)), 0);
    }
}
