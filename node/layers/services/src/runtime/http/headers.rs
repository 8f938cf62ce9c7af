//! Reads headers in all the forms that HTTP allows and proxies produce.

use axum::http::HeaderMap;
use axum::http::header::{AUTHORIZATION, IF_MATCH, IF_NONE_MATCH};
use fipple_crdt::Revision;

/// What follows a scheme such as `Bearer` in Authorization.
pub fn credentials<'a>(headers: &'a HeaderMap, scheme: &str) -> Option<&'a str> {
    let value = str::from_utf8(headers.get(AUTHORIZATION)?.as_bytes()).ok()?;
    let (own, rest) = value.split_once(' ')?;
    own.eq_ignore_ascii_case(scheme).then(|| rest.trim_start())
}

/// A proxy that compresses makes a tag weak (nginx), or adds to it (Apache, Caddy).
fn plain(tag: &str) -> &str {
    let tag = tag.trim().trim_start_matches("W/").trim_matches('"');
    ["-gzip", "-br", "-zstd"].iter().find_map(|end| tag.strip_suffix(end)).unwrap_or(tag)
}

/// Whether If-None-Match names this tag.
pub(crate) fn has_cached(headers: &HeaderMap, tag: &str) -> bool {
    let values = headers.get_all(IF_NONE_MATCH).iter().filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).any(|known| plain(known) == plain(tag))
}

/// The revision in If-Match, if it asks for one. The inner option is none if it is no revision.
pub fn expected(headers: &HeaderMap) -> Option<Option<Revision>> {
    let tag = plain(headers.get(IF_MATCH)?.to_str().unwrap_or_default());
    (tag != "*").then(|| tag.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_proxy_has_rewritten_means_the_same() {
        let with = |name, value: &str| HeaderMap::from_iter([(name, value.parse().unwrap())]);
        for known in ["\"7\"", "W/\"7\"", "\"7-gzip\"", "\"6\", W/\"7\""] {
            assert!(has_cached(&with(IF_NONE_MATCH, known), "\"7\""), "{known}");
        }
        assert!(!has_cached(&with(IF_NONE_MATCH, "\"77\""), "\"7\""));
        assert_eq!(credentials(&with(AUTHORIZATION, "bearer  key"), "Bearer"), Some("key"));
        assert_eq!(credentials(&with(AUTHORIZATION, "Basic key"), "Bearer"), None);
    }
}
