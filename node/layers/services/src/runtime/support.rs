//! What others need in order to help with a node, without its secrets.

use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Mutex};

use fipple_cluster::net::Locked;
use fipple_cluster::{Exclusion, Registry};
use serde_json::{Value, json};

/// How many bytes of log lines a node keeps for `fipple support`: about a thousand lines.
pub const RECENT_LOG_BYTES: usize = 128 * 1024;

/// The latest log lines of a node. Clones share them.
#[derive(Clone, Default)]
pub struct RecentLog(Arc<Mutex<VecDeque<u8>>>);

impl RecentLog {
    fn text(&self) -> String {
        let bytes: Vec<u8> = self.0.locked().iter().copied().collect();
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

/// Accepts whole lines, and drops the oldest ones if there are too many.
impl io::Write for RecentLog {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut bytes = self.0.locked();
        bytes.extend(line);
        if bytes.len() > RECENT_LOG_BYTES {
            let surplus = bytes.len() - RECENT_LOG_BYTES;
            let line_end = bytes.iter().skip(surplus).position(|byte| *byte == b'\n');
            let dropped = line_end.map_or(bytes.len(), |end| surplus + end + 1);
            bytes.drain(..dropped);
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// What a running node reports in addition to its listings.
pub struct Support {
    /// Its settings, without passwords.
    pub configuration: Value,
    secrets: Vec<String>,
    log: RecentLog,
}

impl Support {
    pub fn new(configuration: Value, secrets: Vec<String>, log: RecentLog) -> Self {
        Self { configuration, secrets, log }
    }

    /// The latest log lines, without the secrets of this node that somebody may have logged.
    pub fn log(&self) -> String {
        self.secrets.iter().fold(self.log.text(), |text, secret| text.replace(secret, "(secret)"))
    }
}

/// The cluster's members, its former members, and its certificate authorities.
pub fn registry(registry: &Registry) -> Value {
    let members = registry.members().map(|(node, member)| {
        json!({
            "id": node.to_string(),
            "name": member.name,
            "role": member.role.word(),
            "zone": member.zone,
            "enrolled_at_ms": member.enrolled_at_ms,
            "enrolled_by": member.enrolled_by.to_string(),
        })
    });
    let excluded = registry.excluded();
    let excluded = excluded
        .map(|(node, why)| json!({ "id": node.to_string(), "state": Exclusion::word(why) }));
    let authorities = registry.authority_ids();
    let authorities =
        authorities.map(|(id, since_ms)| json!({ "id": id.to_string(), "since_ms": since_ms }));
    json!({
        "members": members.collect::<Vec<_>>(),
        "excluded": excluded.collect::<Vec<_>>(),
        "authorities": authorities.collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn the_latest_lines_stay_complete() {
        let mut log = RecentLog::default();
        for number in 0..RECENT_LOG_BYTES / 10 {
            writeln!(log, "line {number:08}").unwrap();
        }
        let text = log.text();
        assert!(text.len() <= RECENT_LOG_BYTES && text.len() > RECENT_LOG_BYTES - 20);
        assert!(
            text.starts_with("line ")
                && text.ends_with(&format!("{:08}\n", RECENT_LOG_BYTES / 10 - 1))
        );
    }
}
