//! Who seems to call.

use fipple_model::Party;

use crate::engine::Turn;
use crate::number::NATIONAL_MIN;
use crate::privacy::Privacy;
use crate::text::{display_name, number};

/// The name and number that the called party sees.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Caller {
    pub(crate) name: String,
    pub(crate) number: String,
}

impl Caller {
    /// A party's `internal`, `external` or `emergency` caller ID. What is not set is empty.
    pub(crate) fn of(party: Party<'_>, kind: &str) -> Self {
        let id = party.caller_id(kind);
        Self { name: display_name(id.name), number: number(id.number) }
    }

    /// The caller as parties in the account see him.
    pub(crate) fn inside(turn: &Turn<'_>) -> Self {
        let own = if turn.facts.device.is_some() {
            let party = turn.calling_party();
            Self { name: display_name(&party.internal_name()), ..Self::of(party, "internal") }
        } else {
            let is_shown = |_: &&str| Privacy::of_caller(turn) == Privacy::default();
            let contact = turn.facts.contact_name.as_deref().filter(is_shown);
            Self { name: display_name(contact.unwrap_or_default()), number: String::new() }
        };
        own.or(Self::as_called(turn)).rewritten(turn)
    }

    /// The caller ID that the call arrived with.
    pub(crate) fn as_called(turn: &Turn<'_>) -> Self {
        Self {
            name: display_name(&turn.facts.caller_name),
            number: number(&turn.facts.caller_number),
        }
    }

    /// Whether the number means nothing outside the account.
    pub(crate) fn is_extension(&self) -> bool {
        self.number.len() < NATIONAL_MIN && self.number.bytes().all(|byte| byte.is_ascii_digit())
    }

    /// The number, unless it is an extension or a word such as `anonymous`.
    pub(crate) fn public_number(&self) -> Option<&str> {
        let is_word = self.number.contains(|c: char| c.is_ascii_alphabetic());
        (!is_word && !self.is_extension()).then_some(&self.number)
    }

    /// Fills what is empty.
    pub(crate) fn or(self, other: Self) -> Self {
        let first = |one: String, other| if one.is_empty() { other } else { one };
        Self { name: first(self.name, other.name), number: first(self.number, other.number) }
    }

    /// What `set_cid` and `prepend_cid` have changed.
    pub(crate) fn rewritten(self, turn: &Turn<'_>) -> Self {
        let variable = |name: &str| {
            turn.facts.variables.get(name).map(String::as_str).filter(|text| !text.is_empty())
        };
        let part = |own: String, (whole, prefix): (&str, &str)| match variable(whole) {
            Some(whole) => whole.to_owned(),
            None => variable(prefix).unwrap_or_default().to_owned() + &own,
        };
        Self {
            name: display_name(&part(self.name, (CID_NAME, CID_NAME_PREFIX))),
            number: number(&part(self.number, (CID_NUMBER, CID_NUMBER_PREFIX))),
        }
    }
}

/// The channel variables of `set_cid` and `prepend_cid`, without [`PREFIX`](crate::PREFIX).
pub(crate) const CID_NAME: &str = "caller_id_name";
pub(crate) const CID_NUMBER: &str = "caller_id_number";
pub(crate) const CID_NAME_PREFIX: &str = "caller_id_name_prefix";
pub(crate) const CID_NUMBER_PREFIX: &str = "caller_id_number_prefix";
