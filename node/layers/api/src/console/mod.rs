//! The web console: its `files`, and the routes that it needs beside the others. Programs can use
//! them too. The pages themselves are in `node/console`.

mod blocked_callers;
mod browsers;
mod carriers;
mod code_sheet;
mod colleagues;
mod conflicts;
mod customers;
mod did_blocks;
mod example;
pub(super) mod files;
mod hours;
mod logins;
mod number_formats;
mod operators;
mod overrides;
mod people;
mod phone_setup;
mod phones;
mod session;
mod trunk_test;

use fipple_services::runtime::http::route::Route;

pub(super) fn routes() -> Vec<Route> {
    let all = [
        session::routes(),
        logins::routes(),
        operators::routes(),
        people::routes(),
        conflicts::routes(),
        colleagues::routes(),
        blocked_callers::routes(),
        customers::routes(),
        phone_setup::routes(),
        browsers::routes(),
        number_formats::routes(),
        phones::routes(),
        hours::routes(),
        overrides::routes(),
        carriers::routes(),
        trunk_test::routes(),
        example::routes(),
        did_blocks::routes(),
        code_sheet::routes(),
    ];
    all.into_iter().flatten().collect()
}
