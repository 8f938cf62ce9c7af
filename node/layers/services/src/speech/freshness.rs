//! How long downloaded audio may be played again, as its server says.

use std::time::Duration;

use hyper::HeaderMap;
use hyper::header::{CACHE_CONTROL, ETAG, IF_MODIFIED_SINCE, IF_NONE_MATCH, LAST_MODIFIED};

use super::cache::KEPT_FOR;

/// How long a step keeps its own audio: the owner of a call decides again if a step takes long.
pub(super) const KEPT_FOR_STEP: Duration = Duration::from_secs(15);

/// What another step has to do before it plays a download.
#[derive(Debug)]
pub(super) struct Terms {
    /// The step that has downloaded it.
    pub(super) step: String,
    /// The headers that ask whether it has changed. Without any, it is downloaded again.
    pub(super) conditions: HeaderMap,
    /// Whether it must not be played while its server fails.
    pub(super) is_strict: bool,
}

/// How long a response is kept, and on which terms.
pub(super) fn of(headers: &HeaderMap, step: &str) -> (Duration, Option<Terms>) {
    let values = headers.get_all(CACHE_CONTROL).iter().filter_map(|value| value.to_str().ok());
    let rules = values.flat_map(|value| value.split(','));
    let rules = Vec::from_iter(rules.map(|rule| rule.trim().to_ascii_lowercase()));
    let seconds = rules.iter().filter_map(|rule| match rule.as_str() {
        "no-cache" | "no-store" => Some(0),
        other => other.strip_prefix("max-age=")?.parse().ok(),
    });
    let seconds = seconds.min();
    let may_keep = !rules.iter().any(|rule| rule == "no-store");
    let validators = [(ETAG, IF_NONE_MATCH), (LAST_MODIFIED, IF_MODIFIED_SINCE)].into_iter();
    let conditions = validators
        .filter(|_| may_keep)
        .filter_map(|(validator, condition)| Some((condition, headers.get(validator)?.clone())));
    let conditions = HeaderMap::from_iter(conditions);
    let kept_for = match seconds {
        Some(0) if conditions.is_empty() => KEPT_FOR_STEP,
        Some(0) => KEPT_FOR,
        Some(seconds) => return (Duration::from_secs(seconds).min(KEPT_FOR), None),
        None if conditions.is_empty() => return (KEPT_FOR, None),
        None => KEPT_FOR,
    };
    (kept_for, Some(Terms { step: step.to_owned(), conditions, is_strict: seconds.is_some() }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds, and for terms their conditions and strictness.
    fn read(lines: &[(&'static str, &str)]) -> (u64, Option<(usize, bool)>) {
        let headers = lines.iter().map(|(name, it)| (name.parse().unwrap(), it.parse().unwrap()));
        let (kept_for, terms) = of(&HeaderMap::from_iter(headers), "");
        (kept_for.as_secs(), terms.map(|terms| (terms.conditions.len(), terms.is_strict)))
    }

    #[test]
    fn a_server_can_only_shorten_the_time_in_the_cache() {
        assert_eq!(read(&[("cache-control", "public, Max-Age=60"), ("etag", "1")]), (60, None));
        assert_eq!(read(&[("cache-control", "max-age=99999")]), (600, None));
        assert_eq!(read(&[("cache-control", "private")]), (600, None));
    }

    #[test]
    fn audio_without_a_lifetime_is_checked_if_it_can_be() {
        assert_eq!(read(&[("etag", "1")]), (600, Some((1, false))));
        assert_eq!(read(&[("cache-control", "no-cache"), ("etag", "1")]), (600, Some((1, true))));
        assert_eq!(read(&[("cache-control", "no-store"), ("etag", "1")]), (15, Some((0, true))));
    }
}
