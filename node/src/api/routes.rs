//! All routes.
//!
//! Each file with handlers declares their routes in its function `routes`. The router,
//! `/openapi.json`, `/docs` and the list at `/v2` follow from these. Schemas and parameters are
//! defined in openapi.json.

use std::collections::BTreeSet;

use super::route::Route;

pub(super) fn all() -> Vec<Route> {
    let declared = [
        super::openapi::routes(),
        super::health::routes(),
        super::fetch::routes(),
        super::provision::routes(),
        super::events::routes(),
        super::records::routes(),
        super::cluster::routes(),
        super::clock::routes(),
        super::belonging::routes(),
        super::leaving::routes(),
        super::zones::routes(),
        super::notices::routes(),
        super::emergency::routes(),
        super::phone_states::routes(),
        super::channels::routes(),
        super::calls::routes(),
        super::documents::routes(),
        super::formats::routes(),
        super::conflicts::routes(),
        super::backup::routes(),
        super::restore::routes(),
        #[cfg(feature = "server")]
        super::backup_contents::routes(),
        super::accounts::routes(),
        super::account_switches::routes(),
        super::dry_run::routes(),
        super::feed::routes(),
        super::star_codes::routes(),
        super::history::routes(),
        super::messages::routes(),
        super::conferences::routes(),
        super::sounds::routes(),
        super::transfer::routes(),
        super::dispatcher::routes(),
        super::added_switches::routes(),
        #[cfg(managed)]
        super::managed_switches::routes(),
        #[cfg(feature = "console")]
        super::console::routes(),
        #[cfg(feature = "rates")]
        super::ratedecks::routes(),
        #[cfg(feature = "rates")]
        super::charges::routes(),
        #[cfg(feature = "stewards")]
        super::ledgers::routes(),
        #[cfg(feature = "stewards")]
        super::fraud::routes(),
        #[cfg(feature = "stewards")]
        super::probes::routes(),
        #[cfg(feature = "stewards")]
        super::sms::routes(),
        #[cfg(feature = "streams")]
        super::streams::routes(),
        #[cfg(feature = "webhooks")]
        super::allowed_addresses::routes(),
        #[cfg(feature = "fax")]
        super::faxes::routes(),
        #[cfg(feature = "server")]
        super::erasing::routes(),
        #[cfg(feature = "server")]
        super::backup_schedule::routes(),
        #[cfg(feature = "server")]
        super::erasures::routes(),
        #[cfg(feature = "server")]
        super::retention::routes(),
        super::crossbar::routes(),
    ];
    let mut all: Vec<_> = declared.into_iter().flatten().collect();
    // Some kinds of documents have handlers of their own.
    let key = |route: &Route| (route.method.to_string(), route.path.clone());
    let taken: BTreeSet<_> = all.iter().map(key).collect();
    all.extend(super::kinds::routes().into_iter().filter(|route| !taken.contains(&key(route))));
    all
}
