//! The routes that each kind of document of an account has, such as devices.

use axum::http::Method;
use axum::response::Response;
use fipple_pbx::accounts::types::{CONTACT, Naming, RECORDING, SMS_OPT_OUT, TYPES, Type};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::action::Action;
use fipple_services::runtime::http::lists::Paging;
use fipple_services::runtime::http::outcome::Failure;
use fipple_services::runtime::http::route::Access::AccountUser;
use fipple_services::runtime::http::route::Content::{Data, DataOrUnset, List};
use fipple_services::runtime::http::route::{
    BOTH_ROLES, LIST, RECEPTION, Route, SEARCH, account_route,
};

use super::handlers;
use crate::crossbar;

/// The collections that the scope `read` opens. Others have secrets that are not masked, such as a
/// conference's PINs.
const READABLE: [&str; 15] = [
    "blacklists",
    "contacts",
    "devices",
    "directories",
    "groups",
    "limits",
    "lists",
    "media",
    "menus",
    "phone_numbers",
    "queues",
    "temporal_rules",
    "temporal_rules_sets",
    "users",
    "vmboxes",
];

pub(crate) fn routes() -> Vec<Route> {
    TYPES.iter().filter(|kind| kind.collection != "accounts").flat_map(of_kind).collect()
}

fn of_kind(kind: &'static Type) -> Vec<Route> {
    let (schema, one, many) = (kind.collection, kind.one, kind.many);
    let collection = format!("/v2/accounts/{{account_id}}/{}", kind.collection);
    let document = format!("{collection}/{{id}}");
    let place = if let Naming::Single(_) = kind.naming { &collection } else { &document };

    let summary = format!("List {many}");
    let list = if kind.naming == Naming::Number {
        kind_route(kind, Method::GET, &collection, crossbar::phone_numbers::list, summary)
            .returns(Data("NumberList"))
    } else {
        kind_route(kind, Method::GET, &collection, handlers::list, summary).returns(List(schema))
    };
    let mut list = list.parameters(SEARCH).paged_by(Paging::StartKey);
    if kind.name == RECORDING {
        list = list.describe("Newest first, whatever `sort_by` says, and without `total`.");
    }
    let may_lack_fields =
        matches!(kind.naming, Naming::Single(_)) && kind.fields.iter().any(|it| it.is_required);
    let read = kind_route(kind, Method::GET, place, handlers::read, format!("Get {one}"))
        .returns(if may_lack_fields { DataOrUnset(schema) } else { Data(schema) });
    let replace =
        kind_route(kind, Method::POST, place, handlers::replace, format!("Replace {one}"))
            .takes(schema)
            .returns(Data(schema));
    let summary = format!("Change some fields of {one}");
    let patch = kind_route(kind, Method::PATCH, place, handlers::patch, summary)
        .takes(schema)
        .returns(Data(schema));
    let delete =
        kind_route(kind, Method::DELETE, &document, handlers::delete, format!("Delete {one}"))
            .returns(Data(schema));
    let summary = format!("Create {one}");
    let create = if kind.naming == Naming::Number {
        kind_route(kind, Method::PUT, &document, handlers::create_number, summary)
    } else {
        kind_route(kind, Method::PUT, &collection, handlers::create, summary)
    };
    let create = create.takes(schema).creates(schema);
    let mut routes = Vec::new();
    if kind.fields.iter().any(|field| field.name == "owner_id" && field.is_strict()) {
        let of_user = format!("/v2/accounts/{{account_id}}/users/{{user_id}}/{}", kind.collection);
        let summary = format!("List {many} of a user");
        let list = kind_route(kind, Method::GET, &of_user, handlers::list_of_user, summary);
        routes.push(list.parameters(LIST).paged_by(Paging::StartKey).returns(List(schema)));
    }
    routes.extend(match kind.naming {
        Naming::Single(_) => vec![read, replace, patch],
        Naming::ReadOnly if [RECORDING, SMS_OPT_OUT].contains(&kind.name) => {
            vec![list, read, delete]
        }
        Naming::ReadOnly => vec![list, read],
        Naming::Random | Naming::Number => vec![list, create, read, replace, patch, delete],
    });
    routes
}

/// A route for documents of one kind. Users may call it, too: the handler limits them to the
/// documents that belong to them.
fn kind_route<F>(
    kind: &'static Type,
    method: Method,
    path: &str,
    handler: fn(AccountRequest, &'static Type) -> F,
    summary: String,
) -> Route
where
    F: Future<Output = Result<Response, Failure>> + Send + 'static,
{
    let roles = match kind.name {
        CONTACT => RECEPTION,
        "queue" if method == Method::GET => BOTH_ROLES,
        _ => &[],
    };
    let route =
        account_route(method, path, AccountUser, move |request| handler(request, kind), summary)
            .also_for(roles);
    if route.method != Method::GET {
        route.with_dry_run()
    } else if kind.name == RECORDING {
        route.does(Action::FetchRecording)
    } else if READABLE.contains(&kind.collection) {
        route.does(Action::ReadSettings)
    } else {
        route
    }
}
