//! The parameters of a request. One that nobody reads is an error, not a silent omission.

use std::ops::Range;
use std::sync::Mutex;

use fipple_cluster::net::Locked;
use fipple_services::runtime::http::outcome::Failure;
use fipple_twiml::period;
use url::form_urlencoded;

use super::errors::{with_code, wrong};

/// The entries on a page by default, as at Twilio, and at most.
const PAGE_SIZE: u32 = 50;
const PAGE_SIZE_MAX: u32 = 100;

pub(super) struct Form {
    pairs: Vec<(String, String)>,
    read: Mutex<Vec<String>>,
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

    pub(super) fn all(&self, name: &str) -> impl Iterator<Item = &str> + Clone + use<'_> {
        let name = name.to_owned();
        self.read.locked().push(name.clone());
        self.pairs.iter().filter(move |(own, _)| *own == name).map(|(_, value)| value.as_str())
    }

    pub(super) fn one(&self, name: &str) -> Option<&str> {
        self.all(name).next()
    }

    /// `code` is Twilio's for its absence.
    pub(super) fn required(&self, name: &str, code: &'static str) -> Result<&str, Failure> {
        self.one(name).ok_or_else(|| with_code(code, format!("{name} is required.")))
    }

    pub(super) fn flag(&self, name: &str) -> Result<bool, Failure> {
        let written = self.one(name).unwrap_or("false").to_ascii_lowercase();
        written.parse().map_err(|_| wrong(format!("{name} must be true or false.")))
    }

    /// The Unix milliseconds that a filter admits, with its forms `NAME<` and `NAME>`.
    pub(super) fn times(&self, name: &str) -> Result<Range<u64>, Failure> {
        let read = |sign: &str| {
            let why = || wrong(format!("{name}{sign} must be a date or a time, as in ISO 8601."));
            self.one(&format!("{name}{sign}")).map(|text| period(text).ok_or_else(why)).transpose()
        };
        let on = read("")?.unwrap_or(0..u64::MAX);
        let start = read(">")?.map_or(on.start, |after| after.start.max(on.start));
        Ok(start..read("<")?.map_or(on.end, |before| before.end.min(on.end)))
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
        // The token says where a page starts.
        self.one("Page");
        let wanted = self.number("PageSize")?.map_or(Ok(PAGE_SIZE), u32::try_from);
        Ok(wanted.unwrap_or(PAGE_SIZE_MAX).clamp(1, PAGE_SIZE_MAX))
    }

    /// Fails if a parameter has not been read.
    pub(super) fn finish(&self) -> Result<(), Failure> {
        let read = self.read.locked();
        match self.pairs.iter().find(|(name, _)| !read.contains(name)) {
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
