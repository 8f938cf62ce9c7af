//! All routes.
//!
//! Each file with handlers declares their routes in its function `routes`. The router,
//! `/openapi.json`, `/docs` and the list at `/v2` follow from these. Query parameters are
//! defined in openapi.json.

use std::collections::BTreeSet;

use fipple_services::runtime::http::route::Route;

pub(super) fn all() -> Vec<Route> {
    let declared = [
        super::openapi::routes(),
        super::cluster::monitoring::routes(),
        super::phones::xml_curl::routes(),
        super::phones::provision::routes(),
        super::calls::events::routes(),
        super::cluster::overview::routes(),
        super::cluster::clock::routes(),
        super::cluster::membership::routes(),
        super::cluster::leaving::routes(),
        super::cluster::transfers::routes(),
        super::cluster::zones::routes(),
        super::phones::states::routes(),
        super::calls::channels::routes(),
        super::data::documents::routes(),
        super::data::formats::routes(),
        super::cluster::conflicts::routes(),
        super::accounts::logins::routes(),
        super::accounts::handlers::routes(),
        super::accounts::validation::routes(),
        super::phones::account_switches::routes(),
        super::calls::dry_run::routes(),
        super::accounts::feed::routes(),
        super::accounts::star_codes::routes(),
        super::accounts::history::routes(),
        super::accounts::usage::routes(),
        super::calls::conferences::routes(),
        fipple_services::runtime::audio::routes(),
        super::accounts::export::routes(),
        super::switches::sip_proxies::routes(),
        super::switches::added::routes(),
        #[cfg(feature = "server")]
        of_servers(),
        fipple_services::routes(),
        super::crossbar::routes(),
    ];
    let mut all: Vec<_> = declared.into_iter().flatten().collect();
    // Some kinds of documents have handlers of their own.
    let key = |route: &Route| (route.method.to_string(), route.path.clone());
    let taken: BTreeSet<_> = all.iter().map(key).collect();
    all.extend(
        super::accounts::kinds::routes().into_iter().filter(|route| !taken.contains(&key(route))),
    );
    all
}

#[cfg(feature = "server")]
fn of_servers() -> Vec<Route> {
    let declared = [
        super::console::routes(),
        super::applications::routes::routes(),
        super::applications::twilio::routes(),
        super::accounts::allowed_addresses::routes(),
        super::accounts::propagation::routes(),
        super::data::document_history::routes(),
    ];
    declared.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use axum::http::Method;

    use fipple_services::runtime::http::action::Action::{
        AwaitChanges, ControlCall, FetchRecording, ManageSession, PlaceCall,
    };

    #[test]
    fn no_scope_opens_credentials_and_only_calls_changes_anything() {
        for route in super::all() {
            if route.action.scope().is_none() {
                continue;
            }
            let path = &route.path;
            let secret = ["api_keys", "user_auth", "password", "session", "webhooks", "callflows"];
            assert!(!secret.iter().any(|word| path.contains(word)), "{path}");
            let acts = route.method != Method::GET
                || ["quickcall", "connect"].iter().any(|word| path.contains(word));
            assert!(
                !acts
                    || [PlaceCall, ControlCall, ManageSession, AwaitChanges]
                        .contains(&route.action),
                "{path}"
            );
            let is_recording = ["recordings", "transcriptions"]
                .iter()
                .any(|word| path.to_lowercase().contains(word));
            assert_eq!(is_recording, route.action == FetchRecording, "{path}");
        }
    }
}
