//! Wrong PINs of hot desks, conferences and DISA. They count over many calls, because an attacker
//! would hang up and call again. The switch remembers them (`fipple_pins.lua`).

use crate::engine::{Application, Stored, Turn, states};
use crate::text::is_plain;

/// How often a caller may enter a PIN in one call.
pub(super) const TRIES: u64 = 3;

/// How many wrong PINs are free, and the longest pause after more of them, in seconds.
///
/// For one caller at one door: trying all PINs of four digits takes three months.
const CALLER_HERE: (u64, u64) = (TRIES, 900);

/// For one caller at all doors, who tries the same PIN everywhere. An office can call with a single
/// number, so more mistakes are usual.
const CALLER_EVERYWHERE: (u64, u64) = (20, 900);

/// For everybody at one door, because callers from outside can change their number. The pause is
/// short: others have to wait too. All PINs of four digits still take a week, and of six two years.
const EVERYBODY_HERE: (u64, u64) = (20, 60);

states! {
    /// What a PIN was.
    pub(super) enum Entered {
        Right = "right",
        Wrong = "wrong",
    }
}

impl Entered {
    pub(super) fn of(is_right: bool) -> Self {
        if is_right { Self::Right } else { Self::Wrong }
    }
}

/// What follows a PIN.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Enters,
    TriesAgain,
    Leaves,
}

/// Counts a PIN. `door` is the document that it opens, and `pins` are the correct ones: changing
/// them resets the count.
pub(super) fn count(turn: &Turn<'_>, door: &str, pins: &[&str], is_right: bool) -> Application {
    let account = &turn.program.account.id;
    let number = &turn.facts.caller_number;
    let digits: String = number.chars().filter(char::is_ascii_alphanumeric).collect();
    let caller = turn.facts.device.as_deref().unwrap_or(&digits);
    let door = format!("{account}-{door}-{}", fingerprint(pins));
    let names = [
        (format!("{door}-by-{caller}"), CALLER_HERE),
        (format!("{account}-by-{caller}"), CALLER_EVERYWHERE),
        (door, EVERYBODY_HERE),
    ];
    let names = names.iter().filter(|(name, _)| is_plain(name, "-_"));
    let names = names.map(|(name, (free, longest))| format!(" {name}:{free}:{longest}"));
    let word = Entered::of(is_right).stored();
    Application::new("lua", format!("fipple_pins.lua {word}{}", names.collect::<String>()))
}

/// What the switch has decided. One without the script says nothing, and then this call alone
/// counts.
pub(super) fn verdict(turn: &Turn<'_>, is_right: bool, tries: u64) -> Verdict {
    match turn.outcome.digits.as_str() {
        "1" => Verdict::Enters,
        "" if is_right => Verdict::Enters,
        "3" => Verdict::Leaves,
        _ if tries < TRIES => Verdict::TriesAgain,
        _ => Verdict::Leaves,
    }
}

/// Tells PINs apart, and says too little about them to help anybody who reads the switch's log.
fn fingerprint(pins: &[&str]) -> u8 {
    let bytes = pins.iter().flat_map(|pin| pin.bytes().chain([0]));
    bytes.fold(0, |sum: u8, byte| sum.wrapping_mul(31).wrapping_add(byte))
}
