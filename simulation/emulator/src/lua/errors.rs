//! Reports which scripts run, and their Lua errors. A fallback in the dialplan or a `pcall` would
//! otherwise hide a broken script from tests.

use crate::journal::Entry;
use crate::switch::Switch;

/// The message of an error that a test has planted, as in the tests on a real switch.
const PLANTED: &str = "broken by the test";

/// Whether a log line has a source position, which Lua puts before the message of an error.
pub(super) fn has_position(line: &str) -> bool {
    let mut rests = [".lua:", "prelude:"].into_iter().flat_map(|file| line.split(file).skip(1));
    rests.any(|rest| rest.split_once(": ").is_some_and(|(line, _)| line.parse::<u32>().is_ok()))
}

impl Switch {
    /// Notes that a script or a library runs for this command line. A version check is no coverage.
    pub(super) fn script_ran(&mut self, name: &str, arguments: &[String]) {
        let is_check = arguments.get(1).is_some_and(|verb| verb == "version");
        if !is_check && !self.scripts.ran.contains(name) {
            self.scripts.ran.insert(name.to_owned());
            self.ledger.journal.add(|| Entry::ScriptRan { name: name.to_owned() });
        }
    }

    /// Logs a Lua error, and reports it unless a test has planted it or written the script.
    pub(super) fn script_failed(&mut self, command: &str, error: &str, uuid: &str) {
        self.log("ERR", error, uuid);
        if command.starts_with("fipple_") && !error.contains(PLANTED) {
            let error = format!("`lua {command:.80}` failed: {error}");
            assert!(!self.config.panics_on_lua_error, "{error}");
            self.ledger.journal.add(|| Entry::ScriptFailed { error });
        }
    }
}
