//! The latest inbound calls that were refused. Each switch keeps them in its memory.
//!
//! A trunk has a list for calls from its carrier. Calls from unknown addresses have another one, so
//! a scanner cannot push the carrier's calls out.

use fipple_base::message::{Coded, Message};
use fipple_control::switch::scripts::Link;
use fipple_model::words;
use fipple_protocol::{Inert, inert};
use fipple_rest::account::RefusedCall;

/// The realm of mod_hash. A value has a word for each call: `TIME,REASON,SOURCE,NUMBER`.
const REALM: &str = "fipple_refused";

/// Enough to show a pattern, on one screen.
const CALLS_MAX: usize = 20;
const UNKNOWN_SOURCES_MAX: usize = 5;

words! {
    /// Why a call was refused.
    pub(crate) enum Reason {
        UnknownNumber = "unknown_number",
        NoDid = "no_did",
        ForeignNumber = "foreign_number",
        Ambiguous = "ambiguous",
        UnknownSource = "unknown_source",
    }
}

impl Reason {
    fn message(self) -> Message {
        Message::from(match self {
            Self::UnknownNumber => {
                "no callflow has this number: assign it, or check the DID source"
            }
            Self::NoDid => "the call has no number in the trunk's DID source",
            Self::ForeignNumber => {
                "the number belongs to an account that this trunk does not serve"
            }
            Self::Ambiguous => {
                "the call matches the trunks of several accounts: add its DID on the Numbers page"
            }
            Self::UnknownSource => {
                "the source is not a server of the trunk. If it is the carrier's, an operator can \
                 approve it"
            }
        })
    }
}

/// An entry for one list.
#[derive(Debug)]
pub(crate) struct Refused {
    pub(crate) account: String,
    /// Empty if the source is unknown.
    pub(crate) trunk: String,
    pub(crate) number: String,
    pub(crate) reason: Reason,
}

impl Refused {
    /// Only for diagnosis: a failure is ignored, and of two simultaneous calls one may be lost.
    pub(crate) async fn note(&self, switch: &impl Link, source: &str, at_ms: u64) {
        let key = key(&self.account, &self.trunk);
        if let Ok(list) = switch.api(inert!("hash select/{}", key)).await {
            let list = self.added_to(&list, source, at_ms);
            let _ = switch.api(inert!("hash insert/{}/{}", key, list)).await;
        }
    }

    /// A list has each number once, or each unknown source.
    fn added_to(&self, list: &str, source: &str, at_ms: u64) -> Inert {
        let (source, number) = (Inert::token(source), Inert::number(&self.number));
        let is_unknown = self.reason == Reason::UnknownSource;
        let new = inert!("{},{},{},{}", at_ms, self.reason.word(), source, number);
        let older = list.split_whitespace().filter(|word| {
            entry(word).is_some_and(|it| {
                if is_unknown { it.source != *source } else { it.number != *number }
            })
        });
        let most = if is_unknown { UNKNOWN_SOURCES_MAX } else { CALLS_MAX };
        let older = older.map(|word| Inert::join(word.split(','), ","));
        Inert::join(std::iter::once(new).chain(older).take(most), " ")
    }
}

fn key(account: &str, trunk: &str) -> Inert {
    inert!("{}/{}:{}", REALM, account, trunk)
}

fn entry(word: &str) -> Option<Coded<RefusedCall>> {
    let mut parts = word.split(',');
    let (at_ms, reason) = (parts.next()?.parse().ok()?, Reason::of(parts.next()?)?);
    let (source, number) = (parts.next()?.to_owned(), parts.next()?.to_owned());
    let Coded { value: why, codes } = reason.message();
    let value = RefusedCall { at_ms, source, number, reason: reason.word().to_owned(), why };
    Some(Coded { value, codes })
}

/// The commands that ask a switch for both of a trunk's lists.
pub fn questions(account: &str, trunk: &str) -> [Inert; 2] {
    [trunk, ""].map(|trunk| inert!("hash select/{}", key(account, trunk)))
}

/// The calls in an answer.
pub fn read(answer: &str) -> impl Iterator<Item = Coded<RefusedCall>> {
    answer.split_whitespace().filter_map(entry)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_bounded_and_a_scanner_gets_one_entry() {
        for (reason, expected) in [(Reason::UnknownNumber, CALLS_MAX), (Reason::UnknownSource, 1)] {
            let list = (0..100).fold("-ERR no reply\n".to_owned(), |list, at_ms| {
                let (account, trunk, number) = (String::new(), String::new(), format!("{at_ms} /"));
                Refused { account, trunk, number, reason }
                    .added_to(&list, "2001:db8::1", at_ms)
                    .into()
            });
            assert_eq!(read(&list).count(), expected);
            assert_eq!(read(&list).next().unwrap().number, "99");
        }
    }
}
