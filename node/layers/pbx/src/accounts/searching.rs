//! Lists that are searched by text, and sorted as people read them.

use fipple_base::Error;
use fipple_callflow::number::normalized;
use fipple_model::fields::at;
use fipple_model::{Document, Fields};
use serde_json::Value;
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

use super::filters::Order;
use super::types::Type;
use super::{Accounts, Page, Place, Problems, Query, Rejection, Rights};

/// The fields that people know a document or a person by, besides its name.
const TEXTS: [&str; 5] = ["company", "email", "username", "sip.username", "mac_address"];
const NUMBERS: [&str; 7] =
    ["extension", "mailbox", "number", "numbers", "mobile", "fax", "other_numbers"];

/// Fewer digits are looked for as they are typed.
const NUMBER_MIN_DIGITS: usize = 6;

/// How many matches are sorted: about 15 MB.
const MATCHES_MAX: usize = 100_000;

/// Digits are padded to this length, so that Room 9 comes before Room 10.
const SORTED_DIGITS: usize = 16;

/// In lower case, without accents.
fn plain(text: &str) -> String {
    text.nfd().filter(|it| !is_combining_mark(*it)).flat_map(char::to_lowercase).collect()
}

/// Müller, Mueller and Muller are the same, and so are the spellings of a MAC address.
fn folded(text: &str) -> String {
    let letters = plain(text).replace(|it: char| !it.is_alphanumeric(), "");
    letters.replace("ae", "a").replace("oe", "o").replace("ue", "u")
}

fn sort_key(text: &str) -> String {
    let letters: Vec<_> = plain(text).chars().collect();
    let runs = letters.chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit());
    let padded = |run: String| match run.starts_with(|it: char| it.is_ascii_digit()) {
        true => format!("{run:0>SORTED_DIGITS$}"),
        false => run,
    };
    runs.map(String::from_iter).map(padded).collect()
}

/// A text, or the texts in a list.
fn texts<'a>(fields: &'a Fields, paths: &'a [&str]) -> impl Iterator<Item = &'a str> {
    let values = paths.iter().filter_map(|path| at::<&Value>(fields, path));
    let all = values.flat_map(|it| it.as_array().map_or(std::slice::from_ref(it), Vec::as_slice));
    all.filter_map(Value::as_str)
}

/// Collects the entries of a list that a query's text finds.
pub(super) struct Matches<'a> {
    query: &'a Query,
    country: String,
    words: Vec<String>,
    /// A national number is the end of an international one.
    number: Option<String>,
    /// Each ID, after what it is sorted by.
    found: Vec<(String, String)>,
}

impl<'a> Matches<'a> {
    pub(super) fn new(query: &'a Query, country: String) -> Self {
        let words = query.text.split_whitespace().map(folded).collect();
        let digits = folded(&query.text).trim_start_matches('0').to_owned();
        let is_number = digits.len() >= NUMBER_MIN_DIGITS && digits.parse::<u64>().is_ok();
        Self { query, country, words, number: is_number.then_some(digits), found: Vec::new() }
    }

    fn fits(&self, name: &str, fields: &Fields) -> bool {
        if self.words.is_empty() {
            return true;
        }
        let known = texts(fields, &TEXTS).chain(texts(fields, &NUMBERS)).chain([name]);
        let known: Vec<_> = known.map(folded).collect();
        let has_number = |digits: &String| {
            texts(fields, &NUMBERS).any(|own| normalized(own, &self.country).contains(digits))
        };
        self.words.iter().all(|word| known.iter().any(|text| text.contains(word)))
            || self.number.as_ref().is_some_and(has_number)
    }

    pub(super) fn offer(&mut self, id: &str, fields: &Fields) {
        let name = Document(fields).display_name();
        if self.found.len() <= MATCHES_MAX && self.fits(&name, fields) {
            let key = match self.query.order {
                Some(Order::Extension) => texts(fields, &NUMBERS).next().unwrap_or_default(),
                _ => name.trim(),
            };
            self.found.push((sort_key(key), id.to_owned()));
        }
    }

    /// The IDs on the wanted page, and that page without its entries. Its key is a position.
    pub(super) fn into_page(mut self) -> Result<(Vec<String>, Page), Rejection> {
        let invalid = |name, why| Rejection::Invalid(Problems::one(name, "invalid", why));
        if self.found.len() > MATCHES_MAX {
            return Err(invalid("text", "finds too many: type more"));
        }
        let start = self.query.start_key.as_deref().map_or(Ok(0), str::parse::<usize>);
        let start = start.map_err(|_| invalid("start_key", "must come from the previous page"))?;
        self.found.sort_unstable();
        if self.query.order == Some(Order::NameDescending) {
            self.found.reverse();
        }
        let total = self.found.len();
        let end = start.saturating_add(self.query.page_size);
        let next_start_key = (end < total).then(|| end.to_string());
        let ids = self.found.into_iter().take(end).skip(start).map(|(_, id)| id).collect();
        Ok((ids, Page { entries: Vec::new(), next_start_key, total: Some(total) }))
    }
}

impl Accounts {
    /// A page of the documents that a query's text finds, in its order.
    pub(super) async fn search(
        &self,
        rights: &Rights,
        (account, kind): (&str, &'static Type),
        query: &Query,
    ) -> Result<Page, Error> {
        let mut matches = Matches::new(query, self.country(account).await?);
        self.each(account, kind.name, |id, fields| {
            if rights.covers(kind.name, id, fields) && query.admits(fields) {
                matches.offer(id, fields);
            }
        })
        .await?;
        let (ids, mut page) = matches.into_page()?;
        for id in &ids {
            let entry = self.entry(Place { account, kind, id }).await?;
            page.entries.extend(entry.map(|entry| query.shown(kind, id, entry.fields())));
        }
        Ok(page)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn found(parameters: &[(&str, &str)]) -> Vec<String> {
        let pairs = parameters.iter().map(|(name, value)| (name.to_string(), value.to_string()));
        let query = Query::read(&Vec::from_iter(pairs)).unwrap();
        let mut matches = Matches::new(&query, "DE".to_owned());
        for (id, fields) in [
            ("ten", json!({ "name": "Room 10", "mac_address": "805EC0AABBCC" })),
            ("nine", json!({ "name": "room 9", "numbers": ["+49305550111"] })),
            ("firm", json!({ "name": "Özil", "company": "Müller", "mobile": "0171 / 555 0123" })),
        ] {
            matches.offer(id, fields.as_object().unwrap());
        }
        matches.into_page().unwrap().0
    }

    #[test]
    fn names_and_numbers_are_found_in_any_spelling() {
        for (text, id) in [
            ("mueller oz", "firm"),
            ("+49 171 5550123", "firm"),
            ("030 555 0111", "nine"),
            ("80:5e:c0", "ten"),
        ] {
            assert_eq!(found(&[("text", text)]), [id], "{text}");
        }
        assert!(found(&[("text", "room müller")]).is_empty());
    }

    #[test]
    fn pages_follow_the_order_of_a_phone_book() {
        assert_eq!(found(&[("sort_by", "name")]), ["firm", "nine", "ten"]);
        assert_eq!(
            found(&[("sort_by", "-name"), ("page_size", "1"), ("start_key", "1")]),
            ["nine"]
        );
    }
}
