//! The query parameters of lists: which page, and which documents.

use fipple_base::message;
use serde_json::{Map, Value};

use super::{Problems, Rejection};

/// How many entries a page can have: about 1 MB of typical documents.
pub const API_PAGE_ROWS_MAX: usize = 1_000;

/// How many documents a client gets at once that asks for no pages: about 10 MB. If there are more,
/// it gets an error, because it would not look for a next page.
pub const UNPAGED_ROWS_MAX: usize = 10_000;

/// How many documents a page has by default, as in Crossbar.
pub const LIST_ROWS_DEFAULT: usize = 50;

/// The field that `created_from` and `created_to` compare.
pub(super) const CREATED: &str = "pvt_created";

/// The query parameters of a list. Their names are those of Crossbar.
#[derive(Clone, Debug)]
pub struct Query {
    /// How many documents a page has.
    pub page_size: usize,
    /// The first ID of the page.
    pub start_key: Option<String>,
    /// Whether the list has whole documents instead of summaries.
    pub is_full: bool,
    /// Part of a name or number.
    pub(super) text: String,
    pub(super) order: Option<Order>,
    pub(super) filters: Vec<Filter>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Order {
    Name,
    NameDescending,
    Extension,
}

impl Order {
    fn read(word: &str) -> Result<Self, Rejection> {
        match word {
            "name" => Ok(Self::Name),
            "-name" => Ok(Self::NameDescending),
            "extension" => Ok(Self::Extension),
            _ => {
                let why = message!("must be one of {0}", "name, -name, extension");
                Err(Rejection::Invalid(Problems::coded("sort_by", "enum", why)))
            }
        }
    }
}

/// A condition for documents in the list.
#[derive(Clone, Debug)]
pub(super) enum Filter {
    /// Whether a field has one of these values.
    Is { path: String, values: Vec<String>, wanted: bool },
    /// Whether the document has this field.
    Has { path: String, wanted: bool },
    /// Whether the field has a value that is not empty.
    Filled { path: String, wanted: bool },
    /// The earliest or latest time, in Gregorian seconds.
    Time { field: &'static str, limit_s: u64, is_earliest: bool },
}

impl Default for Query {
    fn default() -> Self {
        Self::first(LIST_ROWS_DEFAULT)
    }
}

impl Query {
    /// Parses the parameters. Ignores unknown ones, because clients of Kazoo send more than fipple
    /// supports.
    ///
    /// # Errors
    /// [`Rejection::Invalid`] if a value must be a number but is not.
    pub fn read(pairs: &[(String, String)]) -> Result<Self, Rejection> {
        let mut query = Self::default();
        for (name, value) in pairs {
            let number = || {
                value.parse::<u64>().map_err(|_| {
                    Rejection::Invalid(Problems::one(name, "type", "must be an integer"))
                })
            };
            let time = |field, is_earliest| -> Result<_, Rejection> {
                Ok(Filter::Time { field, limit_s: number()?, is_earliest })
            };
            let has = |wanted| Filter::Has { path: value.clone(), wanted };
            let filled = |wanted| Filter::Filled { path: value.clone(), wanted };
            let filter = match name.as_str() {
                "page_size" => {
                    query.page_size = usize::try_from(number()?)
                        .unwrap_or(usize::MAX)
                        .clamp(1, API_PAGE_ROWS_MAX);
                    continue;
                }
                "paginate" if value == "false" => {
                    query.page_size = UNPAGED_ROWS_MAX;
                    continue;
                }
                "full_docs" => {
                    query.is_full = value == "true";
                    continue;
                }
                "start_key" => {
                    query.start_key = Some(value.clone()).filter(|key| !key.is_empty());
                    continue;
                }
                "text" => {
                    query.text.clone_from(value);
                    continue;
                }
                "sort_by" => {
                    query.order = Some(Order::read(value)?);
                    continue;
                }
                "has_key" => has(true),
                "key_missing" => has(false),
                "has_value" => filled(true),
                // Kazoo's documentation has the first name, its code the second.
                "missing_value" | "value_missing" => filled(false),
                "created_from" => time(CREATED, true)?,
                "created_to" => time(CREATED, false)?,
                "modified_from" => time("pvt_modified", true)?,
                "modified_to" => time("pvt_modified", false)?,
                other => {
                    let not = other.strip_prefix("filter_not_");
                    let Some(path) = not.or_else(|| other.strip_prefix("filter_")) else {
                        continue;
                    };
                    Filter::Is {
                        path: path.to_owned(),
                        values: alternatives(value),
                        wanted: not.is_none(),
                    }
                }
            };
            query.filters.push(filter);
        }
        Ok(query)
    }

    /// The first documents, without conditions.
    pub fn first(page_size: usize) -> Self {
        Self {
            page_size,
            start_key: None,
            is_full: false,
            text: String::new(),
            order: None,
            filters: Vec::new(),
        }
    }

    /// Only documents that belong to this user.
    pub fn of_owner(mut self, user: &str) -> Self {
        let (path, values) = ("owner_id".to_owned(), vec![user.to_owned()]);
        self.filters.push(Filter::Is { path, values, wanted: true });
        self
    }

    /// Whether it needs all documents, to search or sort them.
    pub(super) fn is_search(&self) -> bool {
        !self.text.is_empty() || self.order.is_some()
    }

    /// Whether a document belongs in the list.
    pub(super) fn admits(&self, fields: &Map<String, Value>) -> bool {
        self.filters.iter().all(|filter| filter.admits(fields))
    }
}

impl Filter {
    fn admits(&self, fields: &Map<String, Value>) -> bool {
        match self {
            Self::Is { path, values, wanted } => {
                let fits = |present| values.iter().any(|value| is(present, value));
                public(fields, path).is_some_and(fits) == *wanted
            }
            Self::Has { path, wanted } => public(fields, path).is_some() == *wanted,
            Self::Filled { path, wanted } => public(fields, path).is_some_and(is_filled) == *wanted,
            Self::Time { field, limit_s, is_earliest } => {
                let at_s = fields.get(*field).and_then(Value::as_u64).unwrap_or_default();
                if *is_earliest { at_s >= *limit_s } else { at_s <= *limit_s }
            }
        }
    }
}

/// The values that a filter admits: one, or those of a JSON list such as
/// `["in_service","port_in"]`.
fn alternatives(value: &str) -> Vec<String> {
    let text = |value: Value| match value {
        Value::String(text) => text,
        other => other.to_string(),
    };
    match serde_json::from_str::<Vec<Value>>(value) {
        Ok(values) => values.into_iter().map(text).collect(),
        Err(_) => vec![value.to_owned()],
    }
}

/// The value at a path such as `sip.username`. Ignores private fields: clients could guess their
/// values with filters.
fn public<'a>(fields: &'a Map<String, Value>, path: &str) -> Option<&'a Value> {
    let mut names = path.split('.');
    let first = names.next().filter(|name| !super::collections::is_private(name))?;
    // A name that starts with a dollar sign contains an encrypted secret.
    names.fold(fields.get(first), |value, name| value?.get(name).filter(|_| !name.starts_with('$')))
}

fn is(present: &Value, value: &str) -> bool {
    match present {
        Value::String(text) => text == value,
        Value::Array(elements) => elements.iter().any(|element| is(element, value)),
        Value::Object(_) | Value::Null => false,
        other => {
            let text = other.to_string();
            text == value
        }
    }
}

fn is_filled(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::String(text) => !text.is_empty(),
        Value::Array(elements) => !elements.is_empty(),
        Value::Object(fields) => !fields.is_empty(),
        Value::Bool(_) | Value::Number(_) => true,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn filters_see_only_what_clients_see() {
        let device = json!({
            "name": "Desk",
            "enabled": true,
            "sip": { "username": "desk", "password": { "$sealed": "x" } },
            "numbers": ["100", "200"],
            "note": "",
            "pvt_created": 63_900_000_000_u64,
            "pvt_prints": ["a"],
        });
        let admits = |query: &str| {
            let pairs: Vec<_> = query
                .split('&')
                .filter_map(|pair| pair.split_once('='))
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .collect();
            Query::read(&pairs).unwrap().admits(device.as_object().unwrap())
        };
        for query in [
            "",
            "filter_name=Desk",
            "filter_enabled=true&filter_sip.username=desk",
            "filter_numbers=200",
            "filter_not_name=Other",
            r#"filter_name=["Desk","Door"]&filter_enabled=[true]"#,
            r#"filter_not_name=["Door"]"#,
            "has_key=note",
            "missing_value=note",
            "value_missing=note",
            "key_missing=colour",
            "has_value=numbers",
            "created_from=63900000000&created_to=63900000000",
            "modified_to=1",
            "surplus=x",
        ] {
            assert!(admits(query), "{query}");
        }
        for query in [
            "filter_name=desk",
            "filter_name=Desk&filter_enabled=false",
            "filter_not_name=Desk",
            r#"filter_name=["Door"]"#,
            r#"filter_not_name=["Desk","Door"]"#,
            "has_value=note",
            "created_from=63900000001",
            "has_key=pvt_prints",
            "filter_pvt_prints=a",
            "filter_sip.password=x",
            "filter_sip.password.$sealed=x",
        ] {
            assert!(!admits(query), "{query}");
        }
        assert!(Query::read(&[("page_size".into(), "many".into())]).is_err());
    }
}
