//! The request that a webhook gets.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_base::external::Problem;
use fipple_base::hex::to_hex;
use fipple_base::http_client::Body;
use fipple_base::percent::encoded;
use fipple_model::{Fields, HttpVerb, Webhook};
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HOST, USER_AGENT};
use hyper::http::request::Builder;
use hyper::{Method, Request, Uri};
use percent_encoding::percent_decode_str;
use ring::hmac::{HMAC_SHA256, Key, sign};
use serde_json::Value;

/// The ID of the event, which stays the same if it is sent again.
pub const ID: &str = "x-fipple-event";

/// `sha256=` and the HMAC of the body, with the webhook's `secret`.
pub(crate) const SIGNATURE: &str = "x-fipple-signature";

/// Some firewalls refuse requests without one.
const AGENT: &str = concat!("fipple/", env!("CARGO_PKG_VERSION"));

/// The secrets of a webhook, in plain text.
#[derive(Default)]
pub struct Secrets {
    /// The key for the signature.
    pub key: Option<String>,
    /// The password of the URL, unless the URL itself has it.
    pub password: Option<String>,
}

/// Where a request goes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Target {
    /// With its port.
    pub address: String,
    /// The name for TLS, if the URL begins with https.
    pub tls_name: Option<String>,
}

/// Reads the URL of a webhook.
pub fn target(url: &str) -> Result<(Target, Uri), Problem> {
    // The URL can contain a password, and the message goes to the log.
    let wrong = || Problem::Final("not a valid HTTP or HTTPS URL".into());
    let uri: Uri = url.parse().map_err(|_| wrong())?;
    let host = uri.host().ok_or_else(wrong)?.to_owned();
    let port = match uri.scheme_str() {
        Some("https") => 443,
        Some("http") => 80,
        _ => return Err(wrong()),
    };
    let is_secure = port == 443;
    let port = uri.port_u16().unwrap_or(port);
    let tls_name = is_secure.then(|| host.trim_matches(['[', ']']).to_owned());
    Ok((Target { address: format!("{host}:{port}"), tls_name }, uri))
}

/// What every request to a URL has.
pub fn head(method: Method, uri: &Uri) -> Builder {
    let path = uri.path_and_query().map_or("/", |path| path.as_str());
    let host = uri.authority().and_then(|it| it.as_str().rsplit('@').next()).unwrap_or_default();
    let request = Request::builder().method(method).uri(path);
    request.header(USER_AGENT, AGENT).header(ACCEPT, "*/*").header(HOST, host)
}

/// Adds the login in a URL, whose password may be kept apart.
pub(crate) fn with_login(request: Builder, uri: &Uri, password: Option<&str>) -> Builder {
    let login = uri.authority().and_then(|it| Some(it.as_str().rsplit_once('@')?.0));
    let Some(login) = login.filter(|login| !login.is_empty()) else { return request };
    let (user, written) = login.split_once(':').unwrap_or((login, ""));
    let login = format!("{user}:{}", password.unwrap_or(written));
    let login = STANDARD.encode(percent_decode_str(&login).collect::<Vec<_>>());
    request.header(AUTHORIZATION, format!("Basic {login}"))
}

/// The request about an event, in the format that the webhook wants.
pub fn request(
    webhook: Webhook<'_>,
    secrets: &Secrets,
    uri: &Uri,
    id: &str,
    event: &Fields,
) -> Result<Request<Body>, Problem> {
    let custom = webhook.custom_data();
    let mut content = event.clone();
    // In Kazoo, these two choose the events, and are often `all`.
    let is_choice = |name: &str| ["action", "type"].contains(&name) && event.contains_key(name);
    let custom = custom.into_iter().flatten().filter(|(name, _)| !is_choice(name));
    content.extend(custom.map(|(name, value)| (name.clone(), value.clone())));
    let path = uri.path_and_query().map_or("/", |path| path.as_str());
    let (method, path, body, kind) = match webhook.method() {
        HttpVerb::Get => {
            let mark = if path.contains('?') { '&' } else { '?' };
            (Method::GET, format!("{path}{mark}{}", form(&content)), String::new(), "")
        }
        verb => {
            let method = if verb == HttpVerb::Put { Method::PUT } else { Method::POST };
            let (body, kind) = match webhook.sends_json() {
                true => (Value::Object(content).to_string(), "application/json"),
                false => (form(&content), "application/x-www-form-urlencoded"),
            };
            (method, path.to_owned(), body, kind)
        }
    };
    let request = head(method, uri).uri(path).header(ID, id);
    let mut request = with_login(request, uri, secrets.password.as_deref());
    if !kind.is_empty() {
        request = request.header(CONTENT_TYPE, kind);
    }
    if let Some(secret) = &secrets.key {
        request = request.header(SIGNATURE, signature(secret, &body));
    }
    request.body(Body::from(body)).map_err(|error| Problem::Final(error.to_string().into()))
}

/// The value of the header [`SIGNATURE`].
pub(crate) fn signature(secret: &str, text: &str) -> String {
    let signature = sign(&Key::new(HMAC_SHA256, secret.as_bytes()), text.as_bytes());
    format!("sha256={}", to_hex(signature.as_ref()))
}

/// Fields as a web form.
pub fn form(fields: &Fields) -> String {
    let pairs = fields.iter().map(|(name, value)| {
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        format!("{}={}", encoded(name), encoded(&value))
    });
    pairs.collect::<Vec<_>>().join("&")
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_url_names_the_server_and_how_to_reach_it() {
        let read = |url: &str| target(url).map(|(target, _)| target).ok();
        let expected = |address: &str, name: Option<&str>| {
            Some(Target { address: address.into(), tls_name: name.map(str::to_owned) })
        };
        assert_eq!(read("https://a.example/x"), expected("a.example:443", Some("a.example")));
        assert_eq!(read("http://a.example:8080"), expected("a.example:8080", None));
        for url in ["", "a.example", "ftp://a.example/", "/x"] {
            assert_eq!(read(url), None, "{url}");
        }
    }

    #[test]
    fn an_event_keeps_its_own_type_and_action() {
        let fields = |value: Value| value.as_object().unwrap().clone();
        let custom = json!({ "type": "all", "action": "all", "shop": "7" });
        let webhook = fields(json!({ "http_verb": "get", "custom_data": custom }));
        let (secrets, uri) = (Secrets { key: None, password: None }, Uri::from_static("/"));
        let query = |event| {
            let sent = request(Webhook(&webhook), &secrets, &uri, "1", &fields(event)).unwrap();
            sent.uri().query().unwrap().to_owned()
        };
        let edited = json!({ "type": "user", "action": "doc_edited" });
        assert_eq!(query(edited), "action=doc_edited&shop=7&type=user");
        assert_eq!(query(json!({})), "action=all&shop=7&type=all");
    }

    #[tokio::test]
    async fn an_event_comes_in_the_format_of_the_webhook_and_with_a_signature() {
        let fields = |value: Value| value.as_object().unwrap().clone();
        let event = fields(json!({ "caller_id_name": "O'Brien & Co", "duration_seconds": 7 }));
        let (_, uri) = target("https://user@a.example/hook?x=1").unwrap();
        let webhook = fields(json!({ "format": "json", "custom_data": { "site": "A" } }));
        let secrets = Secrets { key: Some("secret".into()), password: Some("p%40ss".into()) };
        let sent = request(Webhook(&webhook), &secrets, &uri, "id", &event).unwrap();
        // printf 'user:p@ss' | base64
        assert_eq!(sent.headers()["authorization"], "Basic dXNlcjpwQHNz");
        assert_eq!((sent.method().as_str(), sent.uri().path()), ("POST", "/hook"));
        assert_eq!(sent.headers()["host"], "a.example");
        let signature = sent.headers()[SIGNATURE].to_str().unwrap().to_owned();
        let body = sent.into_body().collect().await.unwrap().to_bytes();
        let read: Value = serde_json::from_slice(&body).unwrap();
        assert_eq!((&read["site"], &read["duration_seconds"]), (&json!("A"), &json!(7)));
        let expected = sign(&Key::new(HMAC_SHA256, b"secret"), &body);
        assert_eq!(signature, format!("sha256={}", to_hex(expected.as_ref())));

        let webhook = fields(json!({ "http_verb": "get" }));
        let sent = request(Webhook(&webhook), &Secrets::default(), &uri, "id", &event).unwrap();
        let query = "x=1&caller_id_name=O%27Brien%20%26%20Co&duration_seconds=7";
        assert_eq!(sent.uri().query(), Some(query));
    }
}
