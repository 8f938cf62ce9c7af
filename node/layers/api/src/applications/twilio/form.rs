//! The parameters of a request. One that nobody reads is an error, not a silent omission.

use std::sync::Mutex;

use axum::http::StatusCode;
use fipple_cluster::net::Locked;
use fipple_services::runtime::http::outcome::Failure;
use serde_json::Value;
use url::form_urlencoded;

/// Parameters of features that fipple lacks, with the value that asks for nothing.
const HARMLESS: [(&str, &str); 3] = [("Record", "false"), ("AsyncAmd", "false"), ("Page", "0")];

/// The entries on a page by default, as at Twilio, and at most.
const PAGE_SIZE: u32 = 50;
const PAGE_SIZE_MAX: u32 = 100;

pub(super) struct Form {
    pairs: Vec<(String, String)>,
    read: Mutex<Vec<&'static str>>,
}

pub(super) fn wrong(message: String) -> Failure {
    Failure::new(StatusCode::BAD_REQUEST, "invalid_request", message)
}

impl Form {
    pub(super) fn read(parts: [&[u8]; 2]) -> Self {
        let pairs = parts
            .into_iter()
            .flat_map(|part| form_urlencoded::parse(part.trim_ascii()).into_owned());
        Self {
            pairs: pairs.filter(|(_, value)| !value.is_empty()).collect(),
            read: Mutex::default(),
        }
    }

    pub(super) fn peek(&self, name: &str) -> Option<&str> {
        self.pairs.iter().find(|(own, _)| own == name).map(|(_, value)| value.as_str())
    }

    pub(super) fn all(&self, name: &'static str) -> impl Iterator<Item = &str> + Clone {
        self.read.locked().push(name);
        self.pairs.iter().filter(move |(own, _)| own == name).map(|(_, value)| value.as_str())
    }

    pub(super) fn one(&self, name: &'static str) -> Option<&str> {
        self.all(name).next()
    }

    pub(super) fn required(&self, name: &'static str) -> Result<&str, Failure> {
        self.one(name).ok_or_else(|| wrong(format!("{name} is required.")))
    }

    pub(super) fn number(&self, name: &'static str) -> Result<Option<u64>, Failure> {
        let read =
            |text: &str| text.parse().map_err(|_| wrong(format!("{name} must be a number.")));
        self.one(name).map(read).transpose()
    }

    /// `get` or `post`.
    pub(super) fn method(&self, name: &'static str) -> Result<&'static str, Failure> {
        let written = self.one(name).unwrap_or("post");
        let known = ["get", "post"].into_iter().find(|it| it.eq_ignore_ascii_case(written));
        known.ok_or_else(|| wrong(format!("{name} must be GET or POST.")))
    }

    /// A larger page is not refused: libraries follow the link to the next one.
    pub(super) fn page_size(&self) -> Result<u32, Failure> {
        let wanted = self.number("PageSize")?.map_or(Ok(PAGE_SIZE), u32::try_from);
        Ok(wanted.unwrap_or(PAGE_SIZE_MAX).clamp(1, PAGE_SIZE_MAX))
    }

    /// Fails if a parameter has not been read.
    pub(super) fn finish(&self) -> Result<(), Failure> {
        let read = self.read.locked();
        let is_used = |(name, value): &&(String, String)| {
            read.contains(&name.as_str()) || HARMLESS.contains(&(name, &value.to_ascii_lowercase()))
        };
        match self.pairs.iter().find(|pair| !is_used(pair)) {
            Some((name, _)) => {
                Err(wrong(format!("fipple does not support the parameter {name} here.")))
            }
            None => Ok(()),
        }
    }

    /// The same query for another page.
    pub(super) fn for_page(&self, token: Option<&str>) -> String {
        let kept = self.pairs.iter().filter(|(name, _)| name != "PageToken");
        let pairs = kept.map(|(name, value)| (name.as_str(), value.as_str()));
        let all = pairs.chain(token.map(|token| ("PageToken", token)));
        form_urlencoded::Serializer::new(String::new()).extend_pairs(all).finish()
    }
}

/// The first fault in the details of a validation error, which has `{field: {rule: {message}}}`.
pub(super) fn first_problem(details: &Value) -> Option<String> {
    let (field, rules) = details.as_object()?.iter().next()?;
    let (_, problem) = rules.as_object()?.iter().next()?;
    let (_, why) = problem.as_object()?.iter().find(|(name, _)| *name == "message")?;
    let mut name = field.clone();
    name.get_mut(..1)?.make_ascii_uppercase();
    Some(format!("{name}: {}.", why.as_str()?))
}
