//! A repeated request has the same idempotency token and parameters, and no other request has that
//! token.

use std::collections::{BTreeMap, BTreeSet};

use super::server::Request;
use crate::cases;

pub(super) const RULE: &str = "repeated requests keep their token";

/// Counts the repetitions apart: only a takeover causes one.
const REPEATS: &str = "repeated requests keep their token (repeats)";

#[derive(Default)]
pub(super) struct Tokens {
    /// By call and question.
    latest: BTreeMap<(String, usize), Request>,
    used: BTreeSet<String>,
}

impl Tokens {
    pub(super) fn check(&mut self, request: &Request) -> Result<(), String> {
        let Request { question, token, .. } = request;
        let call = request.call();
        let name = format!("request {question} of call {call}");
        cases::judged(RULE);
        let earlier = self.latest.insert((call, *question), request.clone());
        cases::judged_many(REPEATS, earlier.is_some().into());
        match earlier {
            Some(first) if first == *request => Ok(()),
            Some(first) => Err(format!("{name} was {first:?}, and is repeated as {request:?}")),
            None if token.is_empty() => Err(format!("{name} has no token")),
            None if self.used.insert(token.clone()) => Ok(()),
            None => Err(format!("{name} has the token {token} of another request")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_exact_repetition_shares_a_token() {
        let request = |question, token: &str, digits| Request {
            question,
            token: token.to_owned(),
            form: format!("CallSid=CAu&Digits={digits}"),
        };
        for (second, is_right) in [
            (request(1, "a", 7), true),
            (request(2, "b", 7), true),
            (request(1, "b", 7), false),
            (request(1, "a", 8), false),
            (request(2, "a", 7), false),
            (request(2, "", 7), false),
        ] {
            let mut tokens = Tokens::default();
            tokens.check(&request(1, "a", 7)).unwrap();
            assert_eq!(tokens.check(&second).is_ok(), is_right, "{second:?}");
        }
    }
}
