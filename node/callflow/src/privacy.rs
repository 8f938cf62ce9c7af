//! Callers who withhold their name or number.

use crate::caller::{Caller, Party};
use crate::engine::{Turn, object, text};

/// The variable of the module `privacy`, without [`PREFIX`](crate::PREFIX).
pub(crate) const PRIVACY: &str = "caller_id_privacy";

/// What the called party must not see.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Privacy {
    pub(crate) hides_name: bool,
    pub(crate) hides_number: bool,
}

impl Privacy {
    pub(crate) const FULL: Self = Self { hides_name: true, hides_number: true };

    /// The channel variable with the mode.
    pub const VARIABLE: &str = "account_caller_id_privacy";

    /// Reads a mode of Kazoo. Other words hide nothing.
    pub fn of(mode: &str) -> Self {
        let is_full = ["full", "yes"].contains(&mode);
        Self { hides_name: is_full || mode == "name", hides_number: is_full || mode == "number" }
    }

    /// What the caller has chosen for this call.
    pub(crate) fn of_call(turn: &Turn<'_>) -> Self {
        Self::of(turn.facts.variables.get(PRIVACY).map_or("", String::as_str))
    }

    /// The same for a call to the public network, where a phone can always be anonymous.
    pub(crate) fn outside(turn: &Turn<'_>) -> Self {
        let chosen = Self::of_call(turn);
        if chosen != Self::default() || turn.facts.device.is_none() {
            return chosen;
        }
        let settings = Party::calling(turn).settings.into_iter();
        let options = settings.filter_map(|one| object(one, "caller_id_options"));
        let mut modes = options.map(|options| text(options, "outbound_privacy"));
        Self::of(modes.find(|mode| !mode.is_empty()).unwrap_or_default())
    }

    /// The name and the number that the called party sees.
    pub fn shown(self, name: String, number: String) -> (String, String) {
        // A phone without a name calls with its number instead.
        let hides_name = self.hides_name || self.hides_number && name == number;
        (
            if hides_name { "Anonymous".to_owned() } else { name },
            if self.hides_number { "anonymous".to_owned() } else { number },
        )
    }

    /// The same for a caller.
    pub(crate) fn hide(self, caller: Caller) -> Caller {
        let (name, number) = self.shown(caller.name, caller.number);
        Caller { name, number }
    }
}
