//! What Kazoo's Crossbar has beside documents, one file for each resource. To add one, write its
//! file and name it in [`routes`].

// Builds for routers have the files, but not the routes.
#![cfg_attr(not(feature = "crossbar"), allow(dead_code))]

mod agent_call;
mod agents;
mod apps;
mod branding;
mod carriers;
mod channel_control;
pub(super) mod channels;
mod click_to_call;
mod connectivity;
pub(super) mod derived;
mod files;
mod lists;
mod media;
mod monster_ui;
mod notifications;
mod people;
pub(super) mod phone_numbers;
mod presence;
pub(super) mod recovery;
mod registrations;
mod search;
pub(super) mod secrets;
mod services;
mod settings;
pub(super) mod speech;
#[cfg(feature = "server")]
mod tasks;
mod webhooks;

#[cfg(feature = "server")]
pub(super) use channel_control::control_channel;
use fipple_services::runtime::http::route::Route;

/// All routes of these resources.
pub(super) fn routes() -> Vec<Route> {
    [
        phone_numbers::routes(),
        registrations::routes(),
        #[cfg(feature = "crossbar")]
        for_programs_of_kazoo(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// The routes that only programs made for Kazoo use.
fn for_programs_of_kazoo() -> Vec<Route> {
    [
        agents::routes(),
        apps::routes(),
        branding::routes(),
        carriers::routes(),
        channels::routes(),
        click_to_call::routes(),
        connectivity::routes(),
        files::routes(),
        lists::routes(),
        media::routes(),
        monster_ui::routes(),
        notifications::routes(),
        people::routes(),
        presence::routes(),
        recovery::routes(),
        search::routes(),
        services::routes(),
        settings::routes(),
        #[cfg(feature = "server")]
        tasks::routes(),
        webhooks::routes(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// A path below an account.
fn below(rest: &str) -> String {
    format!("/v2/accounts/{{account_id}}/{rest}")
}
