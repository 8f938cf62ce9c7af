//! The web console: its `files`, the port for HTTPS (`listener`), and the routes that it needs
//! beside the others. Programs can use them too. The pages themselves are in `node/console`.

mod calls;
mod certificate;
pub(super) mod files;
mod legs;
pub(super) mod listener;
mod operators;
mod people;
mod phone_setup;
mod session;

use super::route::Route;

pub(super) fn routes() -> Vec<Route> {
    let all = [
        session::routes(),
        operators::routes(),
        certificate::routes(),
        people::routes(),
        phone_setup::routes(),
        calls::routes(),
    ];
    all.into_iter().flatten().collect()
}
