//! Gives the sentences of a response their codes and arguments, for clients that translate them.

use std::collections::BTreeMap;

use fipple_base::message::Codes;
use serde_json::Value;

use super::catalog::Entry;
use super::compat::{self, ANY};
use super::outcome::Outcome;

/// The fields that can hold a sentence, or a list of them.
const FIELDS: &str = "affected description detail effect error listen_problem meaning meanings \
                      message note notes out_of_reach problem problems reason remedy state summary \
                      text title warnings why";

/// What has this field is a public holiday, whose name is translated too.
const HOLIDAY: &str = "date";

/// The most sentences of one response that are looked up. Each may be tried on every template.
const SENTENCES_MAX: usize = 2_000;

struct Messages<'a> {
    /// What the response's sentences were built from.
    known: &'a Codes,
    /// By their English texts. None if a text has no code.
    entries: BTreeMap<String, Option<Entry>>,
}

pub(crate) fn of(outcome: &Outcome) -> Value {
    let known = match outcome {
        Outcome::Failure(failure) => &failure.codes,
        Outcome::Success(success) => &success.codes,
    };
    let mut found = Messages { known, entries: BTreeMap::new() };
    match outcome {
        Outcome::Failure(failure) => {
            found.add(&failure.message, None);
            failure.data.iter().for_each(|data| found.search(data, false));
        }
        Outcome::Success(success) => {
            success.extra.values().for_each(|beside| found.search(beside, false));
            for warning in &success.fields.warnings {
                warning.message.lines().for_each(|line| found.add(line, None));
            }
            // Long lists of documents have none, and are not parsed again.
            let (json, mut fields) = (success.data.get(), FIELDS.split(' ').chain([HOLIDAY]));
            if fields.any(|field| json.contains(&format!("\"{field}\":"))) {
                found.search(&serde_json::from_str(json).unwrap_or_default(), false);
            }
        }
    }
    found.entries.retain(|_, message| message.is_some());
    serde_json::json!(found.entries)
}

impl Messages<'_> {
    fn search(&mut self, value: &Value, is_sentence: bool) {
        match value {
            Value::String(text) if is_sentence => {
                text.lines().for_each(|line| self.add(line, None))
            }
            Value::Array(all) => all.iter().for_each(|one| self.search(one, is_sentence)),
            Value::Object(fields) => {
                for (name, one) in fields {
                    let is_holiday = name == "name" && fields.contains_key(HOLIDAY);
                    self.search(one, is_holiday || FIELDS.split(' ').any(|field| field == name));
                }
            }
            _ => {}
        }
    }

    /// `older` has the codes that the text can have, if it is a part of an older node's sentence.
    fn add(&mut self, text: &str, older: Option<&str>) {
        if self.entries.len() >= SENTENCES_MAX || self.entries.contains_key(text) {
            return;
        }
        let is_older = self.known.get(text).is_some_and(|parts| parts.template.is_none());
        let older = older.or(is_older.then_some(ANY));
        let entry = match older {
            Some(allowed) => compat::parts_of(text, allowed),
            None => Entry::built(text, self.known).or_else(|| Entry::fixed(text)),
        };
        self.entries.insert(text.to_owned(), entry.clone());
        let Some(entry) = entry else { return };
        for (place, inner) in entry.sentences() {
            self.add(inner, older.and_then(|_| compat::allowed_in(entry.code, place)));
        }
    }
}

#[cfg(test)]
mod tests {
    use fipple_base::message;
    use fipple_base::message::{Coded, Message};
    use serde_json::json;

    use super::*;
    use crate::runtime::http::outcome::Success;

    const NAMES: [&str; 5] =
        ["Bank of America", "Support calls Berlin", "Operator Desk", "Good Friday", "Somebody"];

    fn entries(Message { value, codes }: Message) -> Value {
        let value = json!([{ "text": value, "name": "Boxing Day", "why": "?" }]);
        of(&Outcome::Success(Box::new(Success::coded(Coded { value, codes }).unwrap())))
    }

    #[test]
    fn sentences_within_sentences_get_codes_and_names_do_not() {
        for name in NAMES {
            let menu = message!("the menu {0}", name);
            let call = message!("{0} calls {1}", Message::literal(name), menu);
            let expected = json!({
                format!("{name} calls the menu {name}"):
                    { "code": "calls", "arguments": [name, *menu], "literals": [0] },
                menu.as_str(): { "code": "the_menu", "arguments": [name], "literals": [0] },
            });
            assert_eq!(entries(call), expected);
            assert_eq!(entries(Message::literal(name))[name]["code"], "verbatim");
        }
    }

    #[test]
    fn no_other_text_is_matched() {
        let text = "Node west does not answer";
        assert_eq!(entries(text.into()), json!({}));
        assert_eq!(entries(Message::stored(text, Some(Codes::default()))), json!({}));
        let outer = message!("Switch {0}: {1}", "fs1", Message::stored(text, None));
        assert_eq!(entries(outer)[text]["code"], "node_does_not_answer");
    }

    #[test]
    fn fixed_sentences_need_no_codes() {
        let denials = fipple_callflow::policy::Reason::with_arguments().map(|it| it.message());
        for message in denials.chain(["it has crashed".into()]) {
            let found = entries(message.as_str().into());
            assert!(found[message.as_str()]["code"].is_string(), "{message:?}");
            assert_eq!(found, entries(Message::stored(&message, None)));
            assert_eq!(found, entries(message.clone()));
            let sentence = message.sentence();
            assert_eq!(entries(sentence.as_str().into()), entries(sentence));
        }
    }

    #[test]
    fn rejections_are_worded_as_they_are_displayed() {
        use fipple_pbx::accounts::Rejection;
        for (rejection, code) in [
            (Rejection::read_only("name"), "invalid_data"),
            (Rejection::LimitReached { many: "probes", most: 2 }, "account_may_have_at_most"),
            (Rejection::Unknown("fax".into()), "there_is_no"),
            (Rejection::Exists("fax".into()), "already_exists"),
        ] {
            let text = crate::runtime::http::refusal::sentence(&rejection);
            assert_eq!(of(&Outcome::Failure(rejection.into()))[&text]["code"], code);
        }
    }

    #[test]
    fn text_from_an_older_node_gets_the_same_entries() {
        for name in NAMES {
            let more = message!("{0} and {1} more", name, 2);
            let row = message!("row {0}: {1}", 3, message!("{0} is not a price", name));
            let barred = message!("{0} is disabled", message!("the user"));
            for message in [
                message!("{0} belongs to {1}", 201, name),
                message!("Phones are unreachable: {0}", name),
                message!("Phones are unreachable: {0}", more),
                message!("No node controls switch {0}: {1}", name, message!("it has crashed")),
                message!("sheet {0}: {1}", format!("\"2027: {name}\""), row),
                message!("The call to {0} is refused: {1}", name, barred),
                message!("the gateway {0} is down", name).capitalized(),
            ] {
                assert_eq!(entries(Message::stored(&message, None)), entries(message));
            }
        }
    }
}
