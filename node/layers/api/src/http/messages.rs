//! Gives the sentences of a response their codes and arguments, for clients that translate them.
//!
//! Sentences are stored and passed between nodes as English text, also by earlier releases. So they
//! get their codes here, where they leave the node, from the templates in `messages.json`.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use axum::http::HeaderMap;
use fipple_base::packed;
use serde::Serialize;
use serde_json::Value;

use super::outcome::Outcome;

/// The fields that can hold a sentence, or a list of them.
const FIELDS: &str = "affected description detail effect error listen_problem meaning meanings \
                      message note notes out_of_reach problem problems reason remedy state summary \
                      text title warnings why";

/// What has this field is a public holiday, whose name is translated too.
const HOLIDAY: &str = "date";

/// The most sentences of one response that are looked up. Each is compared with every template.
const SENTENCES_MAX: usize = 2_000;

/// Each code with the texts around its arguments. The longest come first, because "{0} calls {1}"
/// fits many sentences.
static TEMPLATES: LazyLock<Vec<(String, Vec<String>)>> = LazyLock::new(|| {
    let all = serde_json::from_str::<BTreeMap<String, String>>(&packed!("messages.json").text());
    let split = |(code, template): (String, String)| (code, pieces_of(&template));
    let mut all: Vec<_> = all.unwrap_or_default().into_iter().map(split).collect();
    all.sort_by_cached_key(|(_, pieces)| Reverse(pieces.concat().len()));
    all
});

#[derive(Debug, PartialEq, Eq, Serialize)]
struct Message {
    code: &'static str,
    /// One that is a sentence itself has an entry too.
    arguments: Vec<String>,
}

/// By their English texts. None if a text has no code.
#[derive(Default)]
struct Messages(BTreeMap<String, Option<Message>>);

pub(super) fn are_wanted(headers: &HeaderMap) -> bool {
    let preferences = headers.get_all("prefer").iter().filter_map(|line| line.to_str().ok());
    preferences.flat_map(|line| line.split(',')).any(|one| one.trim() == "message-codes")
}

pub(super) fn of(outcome: &Outcome) -> Value {
    let mut found = Messages::default();
    match outcome {
        Outcome::Failure(failure) => {
            found.add(&failure.message);
            failure.data.iter().for_each(|data| found.search(data, false));
        }
        Outcome::Success(success) => {
            // Long lists of documents have none, and are not parsed again.
            let (json, mut fields) = (success.data.get(), FIELDS.split(' ').chain([HOLIDAY]));
            if fields.any(|field| json.contains(&format!("\"{field}\":"))) {
                found.search(&serde_json::from_str(json).unwrap_or_default(), false);
            }
        }
    }
    found.0.retain(|_, message| message.is_some());
    serde_json::json!(found.0)
}

impl Messages {
    fn search(&mut self, value: &Value, is_sentence: bool) {
        match value {
            Value::String(text) if is_sentence => text.lines().for_each(|line| self.add(line)),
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

    fn add(&mut self, text: &str) {
        if self.0.len() >= SENTENCES_MAX || self.0.contains_key(text) {
            return;
        }
        let (lower, all) = (text.to_ascii_lowercase(), &*TEMPLATES);
        let message = all.iter().find_map(|(code, pieces)| {
            let ends = [lower.strip_suffix('.'), Some(&lower)].into_iter().flatten();
            let places = { ends }.find_map(|lower| arguments_in(lower, pieces))?;
            let arguments = places.into_iter().map(|place| text[place].to_owned()).collect();
            Some(Message { code, arguments })
        });
        let inner = message.iter().flat_map(|it| it.arguments.clone()).collect::<Vec<_>>();
        self.0.insert(text.to_owned(), message);
        inner.iter().for_each(|argument| self.add(argument));
    }
}

/// The texts around `{0}`, `{1}` and so on, in lower case: a sentence may begin with a capital.
fn pieces_of(template: &str) -> Vec<String> {
    let (mut pieces, mut rest) = (Vec::new(), template);
    while let Some((piece, after)) = rest.split_once(&format!("{{{}}}", pieces.len())) {
        pieces.push(piece);
        rest = after;
    }
    pieces.into_iter().chain([rest]).map(str::to_ascii_lowercase).collect()
}

/// Where the arguments are, if the text fits. Each has a character at least.
fn arguments_in(text: &str, pieces: &[String]) -> Option<Vec<std::ops::Range<usize>>> {
    let [first, inner @ .., last] = pieces else { return (pieces == [text]).then(Vec::new) };
    let (mut start, mut places) = (first.len(), Vec::new());
    let end = start + text.strip_prefix(first)?.strip_suffix(last)?.len();
    for piece in inner {
        let earliest = start + text[start..end].chars().next()?.len_utf8();
        let found = earliest + text[earliest..end].find(piece)?;
        places.push(start..found);
        start = found + piece.len();
    }
    places.push(start..end);
    (start < end).then_some(places)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::http::outcome::Success;

    #[test]
    fn each_template_is_found_with_its_arguments() {
        for (code, pieces) in &*TEMPLATES {
            let (text, mut found) = (pieces.join("\u{e4}1"), Messages::default());
            found.add(&text);
            let message = found.0[&text].as_ref().unwrap();
            // Templates can differ in case, or by a full stop.
            let own = &TEMPLATES.iter().find(|(known, _)| known == message.code).unwrap().1;
            assert_eq!(
                own.join("{}").trim_end_matches('.'),
                pieces.join("{}").trim_end_matches('.'),
                "{code}"
            );
            // Where two arguments touch, only their sum is known.
            let arguments = (message.arguments.len(), message.arguments.concat());
            assert_eq!(arguments, (pieces.len() - 1, "\u{e4}1".repeat(pieces.len() - 1)), "{code}");
        }
    }

    #[test]
    fn sentences_within_sentences_get_codes_and_names_do_not() {
        let data =
            json!([{ "text": "Ann calls the menu Sales.", "name": "Good Friday", "why": "?" }]);
        let expected = json!({
            "Ann calls the menu Sales.":
                { "code": "calls", "arguments": ["Ann", "the menu Sales"] },
            "the menu Sales": { "code": "the_menu", "arguments": ["Sales"] },
        });
        assert_eq!(of(&Outcome::Success(Success::ok(&data).unwrap())), expected);
    }
}
