//! A real FreeSWITCH, where there is one to test against.

use std::sync::{Mutex, MutexGuard, PoisonError};

/// Names the Event Socket of a real FreeSWITCH: `HOST:PORT:PASSWORD`, or `HOST:PORT` where the
/// password is the one that FreeSWITCH ships with.
const VARIABLE: &str = "FIPPLE_TEST_FREESWITCH";

/// Tests run in parallel, but there is only one real switch.
static TURN: Mutex<()> = Mutex::new(());

/// Where a real FreeSWITCH's Event Socket is. Only one test at a time has it.
pub struct RealSwitch {
    /// `host:port`.
    pub address: String,
    /// The password of its Event Socket.
    pub password: String,
    _turn: MutexGuard<'static, ()>,
}

impl RealSwitch {
    /// The one that `FIPPLE_TEST_FREESWITCH` names, once no other test uses it.
    ///
    /// # Panics
    /// Without that variable. Tests that call this are `#[ignore]`d.
    pub fn from_environment() -> Self {
        let text = std::env::var(VARIABLE).expect("FIPPLE_TEST_FREESWITCH names a switch");
        let (address, password) =
            parse(&text).expect("FIPPLE_TEST_FREESWITCH is HOST:PORT or HOST:PORT:PASSWORD");
        let turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
        Self { address, password, _turn: turn }
    }
}

/// The address and the password.
fn parse(text: &str) -> Option<(String, String)> {
    // An IPv6 address is in brackets, and the port follows them; a password may contain colons.
    let host_ends = if text.starts_with('[') { text.find(']')? + 1 } else { text.find(':')? };
    let (host, rest) = text.split_at(host_ends);
    let rest = rest.strip_prefix(':')?;
    let (port, password) = rest.split_once(':').unwrap_or((rest, "ClueCon"));
    port.parse::<u16>().ok()?;
    Some((format!("{host}:{port}"), password.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_may_bring_its_password() {
        let both = |address: &str, password: &str| Some((address.to_owned(), password.to_owned()));
        assert_eq!(parse("127.0.0.1:8021"), both("127.0.0.1:8021", "ClueCon"));
        assert_eq!(parse("fs.example:8021:a:b"), both("fs.example:8021", "a:b"));
        assert_eq!(parse("[::1]:8021:secret"), both("[::1]:8021", "secret"));
        for nonsense in ["", "host", "host:", "host:port", "[::1"] {
            assert_eq!(parse(nonsense), None, "{nonsense}");
        }
    }
}
