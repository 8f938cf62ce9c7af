//! How close a switch is to the limit above which it refuses ordinary calls.

use super::connection::Connection;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sessions {
    /// Without the reserve for emergency calls.
    pub(crate) limit: u32,
    /// FreeSWITCH resets it every five minutes.
    recent_peak: u32,
}

impl Sessions {
    /// `status` is the switch's reply to that command.
    pub(crate) async fn ask(connection: &Connection, status: &str) -> Option<Self> {
        Self::read(status, &connection.api("global_getvar fipple_max_sessions").await.ok()?)
    }

    pub(super) fn read(status: &str, dialplan_limit: &str) -> Option<Self> {
        let own = status.lines().find_map(|line| line.strip_suffix(" session(s) max"))?;
        let peaks = status.lines().find(|line| line.contains(" session(s) - peak "))?;
        let limit = [own, dialplan_limit].iter().filter_map(|it| it.trim().parse().ok()).min()?;
        Some(Self { limit, recent_peak: peaks.split_whitespace().last()?.parse().ok()? })
    }

    pub(crate) fn was_full(self) -> bool {
        self.recent_peak >= self.limit
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lower_limit_applies_and_only_the_recent_peak_counts() {
        let status = "2 session(s) - peak 120, last 5min 10 \n120 session(s) max\n";
        let read = |limit| Sessions::read(status, limit).map(|it| (it.limit, it.was_full()));
        assert_eq!(read("10\n"), Some((10, true)));
        assert_eq!(read("11"), Some((11, false)));
        assert_eq!(read("900"), Some((120, false)));
        assert_eq!(read("-ERR no reply\n"), Some((120, false)));
        assert_eq!(Sessions::read("-ERR no reply\n", "10"), None);
    }
}
