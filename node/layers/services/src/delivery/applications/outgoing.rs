//! The HTTP request that an application's server gets.

use std::collections::BTreeMap;

use fipple_base::external::Problem;
use fipple_base::http_client::{self, Body};
use fipple_base::percent::encoded;
use fipple_callflow::application::Request;
use fipple_model::Fields;
use fipple_twiml::{cookies, parameters};
use hyper::Method;
use hyper::header::{CONTENT_TYPE, COOKIE};
use serde_json::Value;

use crate::runtime::ascii;
use crate::runtime::web_client::request::{
    ID, SIGNATURE, Target, form, head, signature, target, with_login,
};

const TWILIO_ID: &str = "i-twilio-idempotency-token";
const TWILIO_SIGNATURE: &str = "x-twilio-signature";

/// The signs that any server takes literally in a query. Flask decodes them before an application
/// checks the URL's signature.
const LITERAL: &str = "!$'()*,/:;?@";

/// Those that Flask leaves encoded, or that are never encoded.
const STABLE: &str = " %&=+#-._~";

fn as_rebuilt(query: String) -> String {
    let literal = |query: String, sign: char| {
        query.replace(&format!("%{:02X}", u32::from(sign)), sign.encode_utf8(&mut [0]))
    };
    LITERAL.chars().fold(query, literal)
}

/// Keeps what a caller chooses from breaking the signature of a GET. Flask would decode any other
/// sign too, and a query cannot have it literally.
fn for_query(name: &str, value: &str) -> String {
    let is_safe =
        |sign: &char| sign.is_ascii_alphanumeric() || [LITERAL, STABLE].concat().contains(*sign);
    let escaped = |sign: char| match is_safe(&sign) {
        true => sign.to_string(),
        false => encoded(sign.encode_utf8(&mut [0; 4])),
    };
    match name {
        "CallerName" => ascii::plain(value).chars().filter(is_safe).collect(),
        "Body" | "SpeechResult" | "TranscriptionText" => value.to_owned(),
        _ => value.chars().map(escaped).collect(),
    }
}

/// `api` is the base URL of REST.
pub(super) fn build(
    request: &Request,
    id: &str,
    key: Option<&str>,
    api: &str,
) -> Result<(Target, http_client::Request), Problem> {
    // A fragment is not sent. Twilio reads its connection settings there.
    let (target, uri) = target(request.uri.split('#').next().unwrap_or_default())?;
    let twilio = request.is_twiml.then(|| parameters(&request.fields, api));
    let as_fields = |all: &BTreeMap<String, String>| -> Fields {
        all.iter().map(|(name, value)| (name.clone(), value.as_str().into())).collect()
    };
    let fields = twilio.as_ref().map_or_else(|| request.fields.clone(), as_fields);
    let mut path = uri.path_and_query().map_or("/", |path| path.as_str()).to_owned();
    let (method, body, kind) = match (request.http_verb.as_str(), request.format.as_str()) {
        ("get", _) => {
            let safe = |(name, value): (&String, &String)| {
                (for_query("", name), Value::from(for_query(name, value)))
            };
            let query = match &twilio {
                Some(all) => as_rebuilt(form(&all.iter().map(safe).collect())),
                None => form(&fields),
            };
            path = format!("{path}{}{query}", if path.contains('?') { '&' } else { '?' });
            (Method::GET, String::new(), None)
        }
        (_, "json") => (Method::POST, Value::from(fields).to_string(), Some("application/json")),
        _ => (Method::POST, form(&fields), Some("application/x-www-form-urlencoded")),
    };
    let mut headers =
        vec![(ID, Some(id.to_owned())), (CONTENT_TYPE.as_str(), kind.map(Into::into))];
    match twilio {
        Some(all) => {
            let host = uri.authority().and_then(|it| it.as_str().rsplit('@').next());
            let scheme = uri.scheme_str().unwrap_or_default();
            let url = format!("{scheme}://{}{path}", host.unwrap_or_default());
            let signed = if method == Method::POST { all } else { BTreeMap::new() };
            let host = uri.host().unwrap_or_default().to_ascii_lowercase();
            headers.extend([
                (TWILIO_ID, Some(id.to_owned())),
                (TWILIO_SIGNATURE, key.map(|key| fipple_twiml::signature(key, &url, &signed))),
                (COOKIE.as_str(), cookies::header(&request.cookies, &host)),
            ]);
        }
        None => {
            let query = path.split_once('?').map(|(_, query)| query);
            let signed = query.filter(|_| method == Method::GET).unwrap_or(&body);
            headers.push((SIGNATURE, key.map(|key| signature(key, signed))));
        }
    }
    let mut sent = with_login(head(method, &uri).uri(path), &uri, None);
    for (name, value) in headers.into_iter().filter_map(|(name, value)| Some((name, value?))) {
        sent = sent.header(name, value);
    }
    let sent = sent.body(Body::from(body)).map_err(|it| Problem::Final(it.to_string().into()))?;
    Ok((target, sent))
}
