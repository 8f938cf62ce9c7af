//! Warns when a switch has little CPU time left: then a takeover may fail.

use super::switch::Switch;
use crate::switch::attachment::Attachment;

/// The share of its CPU time that a switch should keep free, in percent.
pub const SPARE_CPU_PERCENT: f32 = 30.0;

/// Whether somebody has been warned.
#[derive(Default)]
pub(super) struct SpareCpu {
    is_short: bool,
}

impl SpareCpu {
    /// Asks the switch. Warns once, until it has recovered.
    pub(super) async fn check(&mut self, switch: &Switch, attachment: &Attachment) {
        let Ok(status) = attachment.connection().api("status").await else { return };
        let Some(idle_percent) = idle_percent(&status) else { return };
        let is_short = idle_percent < SPARE_CPU_PERCENT;
        if is_short && !self.is_short {
            tracing::warn!(
                switch = switch.config.name,
                idle_percent,
                "the switch has little CPU time left. If this node dies, another one may not be \
                 able to take over the calls: limit them, as docs/sizing.md describes"
            );
        }
        self.is_short = is_short;
    }
}

/// The share of CPU time that is free, from the reply to `status`.
fn idle_percent(status: &str) -> Option<f32> {
    let (_, present) =
        status.lines().find_map(|line| line.strip_prefix("min idle cpu "))?.split_once('/')?;
    // FreeSWITCH says 0 until it has measured it.
    present.trim().parse().ok().filter(|percent| *percent > 0.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_switch_reports_its_idle_time() {
        let status = "6000 session(s) max\nmin idle cpu 0.00/93.33\nCurrent Stack Size/Max 240K\n";
        assert_eq!(idle_percent(status), Some(93.33));
        assert_eq!(idle_percent("min idle cpu 0.00/0.00\n"), None);
        assert_eq!(idle_percent("-ERR"), None);
    }
}
