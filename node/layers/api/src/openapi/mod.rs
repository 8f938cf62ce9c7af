//! What the API says about itself: `/v2`, `/openapi.json` and `/docs`. All of it comes from the
//! table in `routes`. Schemas follow from the declarations of documents and steps, and from the
//! types that handlers write and read: see `node/schemas`. openapi.json has the parameters.

mod bodies;
mod documents;
mod operation_ids;
mod schemas;
mod steps;

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::State;
use axum::http::{Method, header};
use axum::response::{Html, IntoResponse};
use fipple_base::embedded::Packed;
use fipple_base::packed;
use fipple_rest::ListedRoute;
use fipple_services::runtime::http::lists::Paging;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::refusal::ERRORS;
use fipple_services::runtime::http::route::Content::{List, Other};
use fipple_services::runtime::http::route::{Access, Content, Handler, Route, parameter_in, route};
use fipple_services::runtime::state::ApiState;
use serde_json::{Map, Value, json};

use self::bodies::json_of;
use self::operation_ids::operation_id;
use self::schemas::{Schemas, named, parsed};

pub(super) fn routes() -> Vec<Route> {
    vec![
        route(Method::GET, "/v2", list, "List all routes").returns(List("Route")),
        route(Method::GET, "/openapi.json", document, "Get the OpenAPI 3.1 description of the API")
            .open()
            .returns(Other),
        route(Method::GET, "/docs", docs, "Read about the API and try it in a browser")
            .open()
            .returns(Content::Html),
    ]
}

/// Everything in `/openapi.json` that does not follow from the table of routes.
const SCHEMAS: Packed = packed!("openapi.json");

/// Shows `/openapi.json` in a browser. Loads nothing from other servers.
const DOCS: Packed = packed!("docs.html");

/// `GET /v2`
pub(super) async fn list(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    Success::ok(&*state.route_list)
}

/// `GET /openapi.json`. Has no envelope, because client generators expect the plain document.
async fn document(State(state): State<Arc<ApiState>>) -> impl IntoResponse {
    ([(header::CONTENT_TYPE, "application/json")], state.openapi.clone())
}

/// `GET /docs`
async fn docs() -> impl IntoResponse {
    let policy = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; \
                  connect-src 'self'";
    ([(header::CONTENT_SECURITY_POLICY, policy)], Html(DOCS.text()))
}

/// Builds the response of `GET /v2`.
pub(super) fn list_of(routes: &[Route]) -> Value {
    let entry = |route: &Route| {
        json!(ListedRoute {
            method: route.method.as_str(),
            path: &route.path,
            purpose: &route.summary
        })
    };
    routes.iter().map(entry).collect()
}

/// Builds the response of `GET /openapi.json`.
pub(super) fn document_of(routes: &[Route]) -> Bytes {
    let mut document = Value::Object(parsed(SCHEMAS));
    let mut schemas = Schemas::new();
    schemas.steps();
    schemas.list_entry();
    schemas.unset();
    schemas.app_permission();
    for (status, name, description) in ERRORS {
        let mut response =
            json!({ "description": description, "content": json_of(&named("Failure")) });
        if [429, 503].contains(&status) {
            response["headers"]["Retry-After"] = reference("headers", "RetryAfter");
        }
        document["components"]["responses"][name] = response;
    }
    for route in routes {
        let path = &mut document["paths"][&route.path];
        if path.is_null() {
            *path = with_path_parameters(&route.path);
        }
        path[route.method.as_str().to_lowercase()] = operation(route, &mut schemas);
    }
    document["components"]["schemas"] = schemas.finish();
    document.to_string().into()
}

fn reference(section: &str, name: &str) -> Value {
    json!({ "$ref": format!("#/components/{section}/{name}") })
}

/// The entry of a path: the parameters that all of its operations share.
fn with_path_parameters(path: &str) -> Value {
    let names = path.split('/').filter_map(parameter_in);
    let parameters: Vec<_> = names
        .map(|name| {
            let schema = json!({ "type": "string" });
            json!({ "name": name, "in": "path", "required": true, "schema": schema })
        })
        .collect();
    if parameters.is_empty() { json!({}) } else { json!({ "parameters": parameters }) }
}

fn operation(route: &Route, schemas: &mut Schemas) -> Value {
    let mut operation = Map::from_iter([
        ("summary".to_owned(), route.summary.as_str().into()),
        ("responses".to_owned(), responses(route, schemas)),
        ("operationId".to_owned(), operation_id(route).into()),
    ]);
    if !route.description.is_empty() {
        operation.insert("description".into(), route.description.into());
    }
    let of_paging = route.paging.map_or(&[][..], Paging::parameters);
    let of_csv: &[&str] = if route.has_csv { &["Partial"] } else { &[] };
    let mut parameters = Vec::new();
    for name in [of_paging, route.parameters, of_csv].concat() {
        if !parameters.contains(&name) {
            parameters.push(name);
        }
    }
    if route.method != Method::GET && matches!(route.handler, Handler::Account(_)) {
        parameters.push("Strict");
    }
    if route.has_dry_run && !parameters.contains(&"DryRun") {
        parameters.push("DryRun");
    }
    if !parameters.is_empty() {
        let parameters = parameters.iter().map(|name| reference("parameters", name));
        operation.insert("parameters".into(), parameters.collect());
    }
    if let Some(content) = schemas.request(route) {
        operation.insert("requestBody".into(), json!({ "required": true, "content": content }));
    }
    operation.insert("x-access".into(), access(route));
    if let Some(needed) = route.action.scope() {
        let scopes = fipple_model::Scope::ALL.into_iter().filter(|scope| scope.includes(needed));
        operation.insert("x-scopes".into(), scopes.map(fipple_model::Scope::name).collect());
    }
    if route.access == Access::Open {
        let security = if route.may_need_token { json!([{ "key": [] }, {}]) } else { json!([]) };
        operation.insert("security".into(), security);
    }
    if let Handler::Account(_) = route.handler {
        operation.insert("tags".into(), json!(["accounts"]));
    }
    Value::Object(operation)
}

/// Who may call a route. An `owner` is any user, for what belongs to them.
fn access(route: &Route) -> Value {
    let all = match route.access {
        Access::Open => "anybody",
        Access::LoggedIn => "any_login",
        Access::Operator => "operator",
        Access::AccountAdmin => "operator admin",
        Access::AccountUser => "operator admin owner",
    };
    all.split(' ').chain(route.roles.iter().map(|role| role.name())).collect()
}

fn responses(route: &Route, schemas: &mut Schemas) -> Value {
    let mut responses = Map::new();
    // As a second media type, CSV would make the type of every list a union in generated clients.
    let description = match route.has_csv {
        true => {
            "Success. To get all entries as a CSV file, send `?accept=csv` or `Accept: text/csv`."
        }
        false => "Success",
    };
    for (status, content) in &route.returns {
        let mut response = json!({ "description": description });
        if let Some(content) = schemas.response(*content) {
            response["content"] = content;
        }
        responses.insert(status.to_string(), response);
    }
    if let Handler::Account(_) = route.handler {
        let error =
            json!({ "description": "Error", "content": json_of(&named("CrossbarFailure")) });
        responses.insert("default".into(), error);
        return Value::Object(responses);
    }
    let of_key: &[u16] = if route.access == Access::Open { &[] } else { &[401] };
    let of_body: &[u16] = if route.takes.is_some() { &[400, 408, 413] } else { &[] };
    let statuses = [of_key, of_body, route.errors].concat();
    for (status, name, _) in ERRORS.iter().filter(|(status, ..)| statuses.contains(status)) {
        responses.insert(status.to_string(), reference("responses", name));
    }
    Value::Object(responses)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use fipple_protocol::peer::{ChannelCommand, OriginateCommand};

    use super::super::routes;
    use super::*;
    use fipple_services::runtime::http::body::RequestData;

    fn document() -> Value {
        serde_json::from_slice(&document_of(&routes::all())).unwrap()
    }

    #[test]
    fn every_reference_leads_to_something_and_nothing_is_unused() {
        fn collect(value: &Value, references: &mut BTreeSet<String>) {
            if let Some(reference) = value.get("$ref").and_then(Value::as_str) {
                references.insert(reference.trim_start_matches('#').to_owned());
            }
            match value {
                Value::Object(fields) => fields.values().for_each(|one| collect(one, references)),
                Value::Array(elements) => elements.iter().for_each(|one| collect(one, references)),
                _ => {}
            }
        }
        let document = document();
        let mut references = BTreeSet::new();
        collect(&document, &mut references);
        for reference in &references {
            assert!(document.pointer(reference).is_some(), "{reference}");
        }
        for (section, components) in document["components"].as_object().unwrap() {
            for name in components.as_object().unwrap().keys() {
                let reference = format!("/components/{section}/{name}");
                let is_used = section == "securitySchemes" || references.contains(&reference);
                assert!(is_used, "{reference}");
            }
        }
    }

    #[test]
    fn no_two_routes_have_the_same_operation_id() {
        let mut ids = BTreeSet::new();
        for route in routes::all() {
            assert!(ids.insert(operation_id(&route)), "{} {}", route.method, route.path);
        }
    }

    #[test]
    fn the_examples_are_those_of_the_error_messages() {
        let document = document();
        let schemas = &document["components"]["schemas"];
        let example = |schema: &str| json!({ "data": schemas[schema]["examples"][0] });
        let of_command: Value = serde_json::from_str(ChannelCommand::EXAMPLE).unwrap();
        assert_eq!(example("ChannelCommand"), of_command);
        let of_originate: Value = serde_json::from_str(OriginateCommand::EXAMPLE).unwrap();
        assert_eq!(example("Originate"), of_originate);
    }

    #[test]
    fn branding_may_be_unset_only_when_it_is_read() {
        let document = document();
        let path = &document["paths"]["/v2/accounts/{account_id}/whitelabel"];
        let may_be_unset = |method: &str| path[method].to_string().contains("OrUnsetResponse");
        assert_eq!(["get", "post"].map(may_be_unset), [true, false]);
    }
}
