//! The cookies of one call, by host and name. They travel in its steps, and end with it.

use fipple_model::Fields;
use serde_json::Value;

/// All cookies of a call together, in bytes: what a browser has to take for one. The switch stores
/// them with each of a response's requests.
pub const JAR_MAX_BYTES: usize = 4_096;

/// The `Cookie` header for a host; none if it has set none.
pub fn header(jar: &Fields, host: &str) -> Option<String> {
    let own = jar.get(host)?.as_object()?.iter();
    let pairs = own.filter_map(|(name, value)| Some(format!("{name}={}", value.as_str()?)));
    Some(Vec::from_iter(pairs).join("; ")).filter(|header| !header.is_empty())
}

/// Applies a `Set-Cookie` header. Returns false if the cookie does not fit.
pub fn set(jar: &mut Fields, host: &str, header: &str, now_ms: u64) -> bool {
    let mut parts = header.split(';').filter_map(|part| part.split_once('='));
    let Some((name, value)) = parts.next().map(|(name, value)| (name.trim(), value.trim())) else {
        return true;
    };
    let is_over =
        parts.any(|(attribute, value)| has_expired(attribute.trim(), value.trim(), now_ms));
    let mut own = jar.get(host).and_then(Value::as_object).cloned().unwrap_or_default();
    own.remove(name);
    own.extend((!is_over).then(|| (name.to_owned(), value.into())));
    let mut changed = jar.clone();
    changed.insert(host.to_owned(), own.into());
    let fits = Value::from(changed.clone()).to_string().len() <= JAR_MAX_BYTES;
    if fits {
        *jar = changed;
    }
    fits
}

fn has_expired(attribute: &str, value: &str, now_ms: u64) -> bool {
    if attribute.eq_ignore_ascii_case("max-age") {
        return value.parse::<i64>().is_ok_and(|seconds| seconds <= 0);
    }
    // PHP writes dashes in the date.
    let time = jiff::fmt::rfc2822::parse(&value.replace('-', " ")).ok();
    let time_ms = time.map(|time| time.timestamp().as_millisecond());
    attribute.eq_ignore_ascii_case("expires")
        && time_ms.is_some_and(|ms| u64::try_from(ms).unwrap_or_default() <= now_ms)
}
