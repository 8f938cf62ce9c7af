//! Serves the files of the console, which `build.rs` has compressed.

use axum::http::header::{
    ACCEPT, ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_SECURITY_POLICY,
    CONTENT_TYPE, ETAG, IF_NONE_MATCH, REFERRER_POLICY, VARY, X_CONTENT_TYPE_OPTIONS,
};
use axum::http::{HeaderMap, HeaderName, Method, StatusCode};
use axum::response::{IntoResponse, Response};

/// Nothing inline, nothing from elsewhere, and no other page can frame the console. Its phone has a
/// WebSocket to a switch.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
    img-src 'self' data:; connect-src 'self' wss:; media-src 'self' blob:; base-uri 'none'; \
    form-action 'none'; frame-ancestors 'none'";

const INDEX: &str = "/console/index.html";

struct File {
    path: &'static str,
    content_type: &'static str,
    tag: &'static str,
    plain: &'static [u8],
    compressed: &'static [u8],
}

static FILES: &[File] = include!(concat!(env!("OUT_DIR"), "/console.rs"));

/// The file at a path that no route has. Pages have addresses such as `/calls/UUID`, so browsers
/// get `index.html` there. Programs still get the error that they know.
pub(crate) fn serve(method: &Method, path: &str, headers: &HeaderMap) -> Option<Response> {
    respond(method, path, headers, fipple_checkout::is_live())
}

/// With `is_live`, a file that was edited since the build comes from the repository.
fn respond(method: &Method, path: &str, headers: &HeaderMap, is_live: bool) -> Option<Response> {
    let has = |name: HeaderName, word: &str| {
        headers.get(name).and_then(|value| value.to_str().ok()).is_some_and(|it| it.contains(word))
    };
    let is_api = ["/v2/", "/provision/", "/console/"].iter().any(|start| path.starts_with(start));
    let is_page = path == "/" || !is_api && has(ACCEPT, "text/html");
    let path = if is_page { INDEX } else { path };
    if ![Method::GET, Method::HEAD].contains(method) {
        return None;
    }
    let always = [
        (CONTENT_SECURITY_POLICY, POLICY),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (REFERRER_POLICY, "no-referrer"),
        (HeaderName::from_static("cross-origin-opener-policy"), "same-origin"),
        // After an upgrade, the next visit gets the new files.
        (CACHE_CONTROL, "no-cache"),
        (VARY, "accept, accept-encoding"),
    ];
    let file = FILES.iter().find(|file| file.path == path);
    if is_live
        && let Ok((content_type, text)) = fipple_checkout::console::read(path)
        && file.is_none_or(|file| file.plain != text.as_bytes())
    {
        return Some((always, [(CONTENT_TYPE, content_type)], text).into_response());
    }
    let file = file?;
    let always = (always, [(CONTENT_TYPE, file.content_type), (ETAG, file.tag)]);
    Some(if has(IF_NONE_MATCH, file.tag) {
        (StatusCode::NOT_MODIFIED, always, ()).into_response()
    } else if has(ACCEPT_ENCODING, "br") {
        (always, [(CONTENT_ENCODING, "br")], file.compressed).into_response()
    } else {
        (always, file.plain).into_response()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn get(path: &str, lines: &[(HeaderName, &str)]) -> Option<Response> {
        let headers = lines.iter().map(|(name, value)| (name.clone(), value.parse().unwrap()));
        respond(&Method::GET, path, &headers.collect(), false)
    }

    #[test]
    fn the_console_has_at_most_300_kilobytes() {
        assert!(FILES.iter().map(|file| file.compressed.len()).sum::<usize>() <= 300_000);
    }

    #[test]
    fn browsers_get_the_page_at_its_addresses_and_programs_get_their_errors() {
        let browser = [(ACCEPT, "text/html,*/*")];
        for path in ["/", "/calls/1f.2e", "/people"] {
            let page = get(path, &browser).unwrap();
            assert!(page.headers()[CONTENT_TYPE].to_str().unwrap().starts_with("text/html"));
            assert_eq!(page.headers()[CONTENT_SECURITY_POLICY], POLICY);
        }
        assert!(get("/calls", &[(ACCEPT, "*/*")]).is_none());
        assert!(get("/v2/nothing", &browser).is_none());
        assert!(get("/console/nothing.js", &browser).is_none());
        assert!(serve(&Method::POST, "/", &HeaderMap::new()).is_none());
    }

    #[test]
    fn a_file_is_sent_compressed_and_only_if_it_has_changed() {
        let first = get("/console/app.js", &[(ACCEPT_ENCODING, "gzip, br")]).unwrap();
        assert_eq!(first.headers()[CONTENT_ENCODING], "br");
        let tag = first.headers()[ETAG].to_str().unwrap();
        assert_eq!(get("/console/app.js", &[(IF_NONE_MATCH, tag)]).unwrap().status(), 304);
        let other = get("/console/ui.js", &[(IF_NONE_MATCH, tag)]).unwrap();
        assert!(other.status() == 200 && !other.headers().contains_key(CONTENT_ENCODING));
    }
}
