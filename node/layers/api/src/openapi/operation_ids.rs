//! The names that generated clients give to routes, such as `list_account_devices`.
//!
//! A name depends only on its own route, so a new route renames no other.
//! tests/openapi/operation-ids.txt pins those that have been published.

use axum::http::Method;
use fipple_pbx::accounts::types::type_of_collection;
use fipple_services::runtime::http::route::{Route, parameter_in};

/// Where the rule gives a name twice, or a poor one.
const EXCEPTIONS: [(&str, &str, &str); 23] = [
    ("GET", "/v2", "list_routes"),
    ("PUT", "/v2/accounts/{account_id}", "create_sub_account"),
    ("PUT", "/v2/api_auth", "log_in_with_api_key"),
    ("PUT", "/v2/user_auth", "log_in_as_user"),
    ("POST", "/v2/user_auth/recovery", "log_in_with_recovery_link"),
    ("PUT", "/v2/schemas/{name}/validation", "validate_document"),
    ("PUT", "/v2/accounts/{account_id}/schemas/{name}/validation", "validate_account_document"),
    ("POST", "/v2/channels/{uuid}", "control_channel"),
    ("POST", "/2010-04-01/Accounts/{account_sid}/Calls/{call_sid}", "update_twilio_call"),
    ("GET", "/2010-04-01/Accounts/{account_sid}/Calls/{call_sid}", "get_twilio_call"),
    ("POST", "/2010-04-01/Accounts/{account_sid}/Calls.json", "create_twilio_call"),
    ("GET", "/2010-04-01/Accounts/{account_sid}/Calls.json", "list_twilio_calls"),
    (
        "GET",
        "/2010-04-01/Accounts/{account_sid}/Calls/{call_sid}/Recordings.json",
        "list_twilio_call_recordings",
    ),
    ("POST", "/2010-04-01/Accounts/{account_sid}/Messages.json", "create_twilio_message"),
    ("GET", "/2010-04-01/Accounts/{account_sid}/Messages.json", "list_twilio_messages"),
    ("GET", "/2010-04-01/Accounts/{account_sid}/Messages/{message_sid}", "get_twilio_message"),
    (
        "GET",
        "/2010-04-01/Accounts/{account_sid}/Transcriptions/{transcription_sid}",
        "get_twilio_transcription",
    ),
    ("GET", "/2010-04-01/Accounts/{account_sid}/Recordings.json", "list_twilio_recordings"),
    (
        "GET",
        "/2010-04-01/Accounts/{account_sid}/Recordings/{recording_sid}",
        "get_twilio_recording",
    ),
    (
        "DELETE",
        "/2010-04-01/Accounts/{account_sid}/Recordings/{recording_sid}",
        "delete_twilio_recording",
    ),
    ("POST", "/v2/accounts/{account_id}/calls", "place_account_call"),
    ("DELETE", "/v2/accounts/{account_id}/calls/{uuid}", "end_account_call"),
    ("GET", "/provision/{account}/{key}/{file}", "get_provisioning_file"),
];

/// A verb, then the path's words. A word before a parameter is in the singular. If that cannot
/// tell one from all, the parameter is named: `get_account_media_by_id`.
pub(super) fn operation_id(route: &Route) -> String {
    let exception = EXCEPTIONS.iter().find(|it| route.method == it.0 && route.path == it.1);
    if let Some((.., id)) = exception {
        return (*id).to_owned();
    }
    let verb = verb(route);
    let parts: Vec<_> = route.path.split('/').filter(|part| !["", "v2"].contains(part)).collect();
    let mut words = vec![verb.to_owned()];
    for (place, word) in parts.iter().enumerate().filter(|(_, part)| parameter_in(part).is_none()) {
        let is_last = place + 2 >= parts.len();
        words.push(match parts.get(place + 1).map(|next| parameter_in(next)) {
            Some(Some("id")) if !is_last => singular(word),
            Some(Some(name)) if (is_last && verb == "list") || singular(word) == *word => {
                format!("{word}_by_{name}")
            }
            Some(Some(_)) => singular(word),
            None if verb == "create" => singular(word),
            _ => (*word).to_owned(),
        });
    }
    words.join("_").replace(['-', '.'], "_").replace("__", "_")
}

fn verb(route: &Route) -> &'static str {
    match route.method {
        Method::GET if route.paging.is_some() => "list",
        Method::GET => "get",
        Method::DELETE => "delete",
        Method::PATCH => "update",
        _ if route.returns.iter().any(|(status, _)| *status == 201) => "create",
        Method::PUT => "put",
        _ if route.takes.and_then(type_of_collection).is_some() => "replace",
        _ => "post",
    }
}

fn singular(word: &str) -> String {
    const ENDINGS: [(&str, &str); 8] = [
        ("people", "person"),
        ("sms", "sms"),
        ("status", "status"),
        ("ies", "y"),
        ("xes", "x"),
        ("ches", "ch"),
        ("sses", "ss"),
        ("s", ""),
    ];
    let changed = |(many, one): &(&str, &str)| Some(word.strip_suffix(many)?.to_owned() + one);
    ENDINGS.iter().find_map(changed).unwrap_or_else(|| word.to_owned())
}
