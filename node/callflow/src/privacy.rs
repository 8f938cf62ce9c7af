//! Callers who withhold their name or number.

use fipple_model::Party;

use crate::caller::Caller;
use crate::engine::{Turn, Wanted};

/// The variable of the module `privacy`, without [`PREFIX`](crate::PREFIX).
pub(crate) const PRIVACY: &str = "caller_id_privacy";

/// What phones and carriers put into `From` for a caller who withholds the number.
const ANONYMOUS: [&str; 4] = ["anonymous", "private", "restricted", "withheld"];

/// What the called party must not see.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Privacy {
    pub(crate) hides_name: bool,
    /// Whether the number is withheld.
    pub hides_number: bool,
}

impl Privacy {
    pub(crate) const FULL: Self = Self { hides_name: true, hides_number: true };

    /// The channel variable with the mode. If a step wants it, give the [`mode`](Self::mode) of
    /// [`of_channel`](Self::of_channel).
    pub const VARIABLE: &str = "account_caller_id_privacy";

    /// Reads a mode of Kazoo. Other words hide nothing.
    pub fn of(mode: &str) -> Self {
        let is_full = ["full", "yes"].contains(&mode);
        Self { hides_name: is_full || mode == "name", hides_number: is_full || mode == "number" }
    }

    /// What a caller has asked for with `*67` or in the INVITE, given the channel's variables.
    /// `fipple_privacy.lua` has the same rule.
    pub fn of_channel<'a>(variable: impl Fn(&str) -> Option<&'a str>) -> Self {
        let value = |name: &str| variable(name).unwrap_or_default().to_ascii_lowercase();
        let of = |mode: &str| Self::of(if mode == "uri" { "number" } else { mode });
        let chosen = of(&value(Self::VARIABLE));
        // The headers of an outbound leg describe the other party.
        if value("direction") == "outbound" {
            return chosen;
        }
        let is_separator = |c: char| !c.is_ascii_alphabetic();
        let (header, party) = (value("sip_Privacy"), value("sip_Remote-Party-ID"));
        if header.split(is_separator).any(|word| ["id", "user", "header"].contains(&word))
            || ANONYMOUS.contains(&value("sip_from_user").as_str())
        {
            return Self::FULL;
        }
        let mode = party.split_once(";privacy=").map_or("", |(_, rest)| rest);
        let mode = mode.split(is_separator).next().unwrap_or_default();
        chosen.or(of(mode))
    }

    /// The mode that [`of`](Self::of) reads.
    pub fn mode(self) -> &'static str {
        match (self.hides_name, self.hides_number) {
            (true, true) => "full",
            (true, false) => "name",
            (false, true) => "number",
            (false, false) => "none",
        }
    }

    /// Hides what either of the two hides.
    pub(crate) fn or(self, other: Self) -> Self {
        Self {
            hides_name: self.hides_name || other.hides_name,
            hides_number: self.hides_number || other.hides_number,
        }
    }

    /// What the callflow has chosen. That is enough for phones: the switch hides the rest.
    pub(crate) fn of_call(turn: &Turn<'_>) -> Self {
        Self::of(turn.facts.variables.get(PRIVACY).map_or("", String::as_str))
    }

    /// Everything that the caller has asked for. This takes a request to the switch.
    pub(crate) fn of_caller(turn: &Turn<'_>) -> Self {
        let found = turn.look(Wanted::Variable(Self::VARIABLE.to_owned())).first();
        Self::of_call(turn).or(found.map_or_else(Self::default, |(mode, _)| Self::of(mode)))
    }

    /// The same for a call to the public network, where a phone can always be anonymous.
    pub(crate) fn outside(turn: &Turn<'_>) -> Self {
        let chosen = Self::of_caller(turn);
        if chosen != Self::default() || turn.facts.device.is_none() {
            return chosen;
        }
        Self::of_party(turn.calling_party())
    }

    /// What a party withholds on all its outbound calls.
    pub(crate) fn of_party(party: Party<'_>) -> Self {
        Self::of(party.outbound_privacy().unwrap_or_default())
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn modes_match_the_shared_vectors() {
        let names =
            ["direction", Privacy::VARIABLE, "sip_from_user", "sip_Privacy", "sip_Remote-Party-ID"];
        for [values @ .., mode] in crate::vectors::cases::<6>("privacy") {
            let find = |name: &str| Some(values[names.iter().position(|it| *it == name)?].as_str());
            assert_eq!(Privacy::of_channel(find).mode(), mode, "{values:?}");
        }
    }

    #[test]
    fn caller_ids_match_the_shared_vectors() {
        for [mode, name, number, shown_name, shown_number] in crate::vectors::cases::<5>("withheld")
        {
            assert_eq!(Privacy::of(&mode).shown(name, number), (shown_name, shown_number));
        }
    }
}
