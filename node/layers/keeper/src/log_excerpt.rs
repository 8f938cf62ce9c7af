//! The end of FreeSWITCH's log, in a form that can be attached to a ticket.

use std::io::{self, Read, Seek, SeekFrom};

use fipple_cluster::net::process::open_log;
use fipple_services::managed::folder::{Folder, Machine};

/// About a thousand lines, as of the node's own log.
const READ_BYTES: u64 = 128 * 1024;

/// Lower levels, and lines without one, have DTMF, SDP and whole SIP messages.
const LEVELS: [&str; 5] = ["[CONSOLE]", "[ALERT]", "[CRIT]", "[ERR]", "[WARNING]"];

/// What may be followed by a secret. A brace opens the variables of a dial string.
const MARKERS: [&str; 11] = [
    "{", "password", "secret", "ticket", "token", "sip_h_", "inline:", "pn-", "digit", "dtmf",
    ".lua ",
];

/// The latest warnings and errors, or why they cannot be read.
pub fn read(folder: &Folder, machine: &Machine) -> String {
    let path = folder.path().join("log/freeswitch.log");
    let end = || {
        let start = path.metadata()?.len().saturating_sub(READ_BYTES);
        let (mut file, mut bytes) = (open_log(&path)?, Vec::new());
        file.seek(SeekFrom::Start(start))?;
        file.take(READ_BYTES).read_to_end(&mut bytes)?;
        io::Result::Ok(bytes)
    };
    match end() {
        Ok(bytes) => shareable(&String::from_utf8_lossy(&bytes), &machine.password),
        Err(error) => format!("cannot read {}: {error}", path.display()),
    }
}

fn shareable(log: &str, password: &str) -> String {
    let is_serious = |line: &&str| {
        line.find('[').is_some_and(|at| LEVELS.iter().any(|level| line[at..].starts_with(level)))
    };
    let cut = |line: &str| {
        let line = line.replace(password, "(hidden)").replace(char::is_control, " ");
        let lower = line.to_ascii_lowercase();
        match MARKERS.iter().filter_map(|it| Some(lower.find(it)? + it.len())).min() {
            Some(end) => format!("{} (hidden)\n", &line[..end]),
            None => line + "\n",
        }
    };
    log.lines().filter(is_serious).map(cut).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_warnings_stay_and_they_end_where_a_secret_may_begin() {
        let log = "9:00 [DEBUG] RECV DTMF 7 [ERR]\na=crypto:1 inline:key\n\
                   9:01 [ERR] Parse error {a=hunter2}sofia/x\n9:02 [CRIT] No host /swordfish\n";
        let expected = "9:01 [ERR] Parse error { (hidden)\n9:02 [CRIT] No host /(hidden)\n";
        assert_eq!(shareable(log, "swordfish"), expected);
    }
}
