//! Finds out whether a switch is short of CPU time, before callers notice it.

use std::sync::Mutex;

use fipple_base::message;
use fipple_base::message::Message;
use fipple_cluster::net::Locked;

use crate::switch::pace::Pace;

/// The share of its CPU time that a switch should keep free, in percent.
pub const SPARE_CPU_PERCENT: f32 = 30.0;

/// The free CPU time of a switch's machine in percent, while it is too little.
#[derive(Default)]
pub(crate) struct SpareCpu(Mutex<Option<u8>>);

impl SpareCpu {
    /// Reads the reply to `status`. Warns once, until the switch has recovered.
    pub(super) fn check(&self, switch: &str, status: &str) {
        let Some(idle_percent) = idle_percent(status) else { return };
        let too_little = (idle_percent < SPARE_CPU_PERCENT).then_some(idle_percent as u8);
        let before = std::mem::replace(&mut *self.0.locked(), too_little);
        if let (None, Some(idle_percent)) = (before, too_little) {
            tracing::warn!(
                switch,
                idle_percent,
                "the switch has little CPU time left. If this node dies, another one may not be \
                 able to take over the calls: limit them, as docs/operator/sizing.md describes"
            );
        }
    }

    /// The evidence that the switch is short of CPU time; none if it is not.
    pub(crate) fn shortage(&self, pace: &Pace) -> Option<Message> {
        let slow =
            pace.lasting_delay().map(|took| message!("replies take up to {0} s", took.as_secs()));
        slow.or_else(|| {
            self.0.locked().map(|percent| message!("{0} % of its CPU time is free", percent))
        })
    }
}

/// The share of CPU time that is free, from the reply to `status`.
fn idle_percent(status: &str) -> Option<f32> {
    let (_, present) =
        status.lines().find_map(|line| line.strip_prefix("min idle cpu "))?.split_once('/')?;
    // FreeSWITCH reports 100 until it has measured it, so 0 is a saturated machine.
    present.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_switch_reports_its_idle_time() {
        let status = "6000 session(s) max\nmin idle cpu 0.00/93.33\nCurrent Stack Size/Max 240K\n";
        assert_eq!(idle_percent(status), Some(93.33));
        assert_eq!(idle_percent("min idle cpu 0.00/0.00\n"), Some(0.0));
        assert_eq!(idle_percent("-ERR"), None);
    }
}
