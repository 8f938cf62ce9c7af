//! The description of a route.

use std::sync::Arc;

use axum::handler::Handler as AxumHandler;
use axum::http::Method;
use axum::response::Response;
use axum::routing::{MethodFilter, MethodRouter, on};
use fipple_model::Role;
use futures_util::future::BoxFuture;

use super::action::Action;
use super::lists::{List, Paging};
use super::outcome::Failure;
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::state::ApiState;

/// The parameters that select documents.
pub const LIST: &[&str] = &["HasKey", "CreatedFrom", "CreatedTo", "FullDocs"];

/// Those that also search and sort.
pub const SEARCH: &[&str] =
    &["HasKey", "CreatedFrom", "CreatedTo", "FullDocs", "ListText", "ListOrder"];

pub const RECEPTION: &[Role] = &[Role::Receptionist];
pub const SUPERVISORS: &[Role] = &[Role::Supervisor];
pub const BOTH_ROLES: &[Role] = &[Role::Receptionist, Role::Supervisor];

/// One route of the API.
pub struct Route {
    pub method: Method,
    /// Names in braces match anything, as in `/v2/channels/{uuid}`.
    pub path: String,
    /// What the route does, in one line that starts with a verb.
    pub summary: String,
    pub access: Access,
    /// Whether the handler of an open route may still ask for a token.
    pub may_need_token: bool,
    /// Whom it serves like an admin, in their own account.
    pub roles: &'static [Role],
    /// What it does, which decides whether it serves limited API keys. By default it does not.
    pub action: Action,
    pub handler: Handler,
    /// Whether its handler honors `dry_run`. Other routes refuse it.
    pub has_dry_run: bool,
    /// What a client developer must know beyond the summary.
    pub description: &'static str,
    /// Query parameters and headers, by their names under `parameters` in openapi.json.
    pub parameters: &'static [&'static str],
    /// The schema of `data` in the request.
    pub takes: Option<&'static str>,
    /// The successful responses, by status.
    pub returns: Vec<(u16, Content)>,
    /// How its list is divided into pages. `None` unless it reads a list.
    pub paging: Option<Paging>,
    /// Whether it sends CSV to clients that ask for it.
    pub has_csv: bool,
    /// The name and the columns of its list's CSV file, if they are fixed.
    csv_file: Option<(&'static str, &'static [&'static str])>,
    /// The errors that only some routes have, by status.
    pub errors: &'static [u16],
}

/// Who may call a route.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Anyone, without a key.
    Open,
    /// Only the operator, with the node's admin key.
    Operator,
    /// The operator and anyone who has logged in.
    LoggedIn,
    /// The operator, the account's admins, and its users for what belongs to them.
    AccountUser,
    /// The operator and the account's admins.
    AccountAdmin,
}

/// The function that answers a request.
pub enum Handler {
    /// For axum, like most handlers.
    Axum(Box<MethodRouter<Arc<ApiState>>>),
    /// For accounts, which `router` handles as Kazoo's Crossbar does.
    Account(AccountHandler),
}

pub type AccountHandler =
    Arc<dyn Fn(AccountRequest) -> BoxFuture<'static, Result<Response, Failure>> + Send + Sync>;

/// What a successful response contains. A schema has the name of its type, or of a collection.
#[derive(Clone, Copy, Debug)]
pub enum Content {
    /// JSON with this schema in `data`.
    Data(&'static str),
    /// The same, or only an `id` if the document does not exist yet.
    DataOrUnset(&'static str),
    /// JSON with a list of these in `data`. With `GET`, clients can also ask for pages or CSV.
    List(&'static str),
    /// The same, but entries may be missing if a node does not answer.
    ListWithGaps(&'static str),
    /// A stream of live events.
    Events,
    /// Lines of JSON.
    Lines,
    /// A web page.
    Html,
    /// Anything else.
    Other,
}

/// The name in a part of a path such as `{id}`.
pub fn parameter_in(part: &str) -> Option<&str> {
    part.strip_prefix('{')?.strip_suffix('}')
}

impl Content {
    fn is_list(self) -> bool {
        matches!(self, Self::List(_) | Self::ListWithGaps(_) | Self::Data("Ids"))
    }
}

/// A route for the operator.
pub fn route<H, T>(method: Method, path: &str, handler: H, summary: impl Into<String>) -> Route
where
    H: AxumHandler<T, Arc<ApiState>>,
    T: 'static,
{
    let filter = MethodFilter::try_from(method.clone());
    let handler = filter.map(|filter| on(filter, handler)).unwrap_or_default();
    Route::new(method, path, summary, Access::Operator, Handler::Axum(Box::new(handler)))
}

/// A route that users and admins of accounts may call.
pub fn account_route<H, F>(
    method: Method,
    path: &str,
    access: Access,
    handler: H,
    summary: impl Into<String>,
) -> Route
where
    H: Fn(AccountRequest) -> F + Send + Sync + 'static,
    F: Future<Output = Result<Response, Failure>> + Send + 'static,
{
    let handler: AccountHandler = Arc::new(move |request| Box::pin(handler(request)));
    Route::new(method, path, summary, access, Handler::Account(handler))
}

impl Route {
    fn new(
        method: Method,
        path: &str,
        summary: impl Into<String>,
        access: Access,
        handler: Handler,
    ) -> Self {
        Self {
            method,
            path: path.to_owned(),
            summary: summary.into(),
            access,
            may_need_token: false,
            roles: &[],
            action: Action::Administer,
            has_dry_run: false,
            handler,
            description: "",
            parameters: &[],
            takes: None,
            returns: Vec::new(),
            paging: None,
            has_csv: false,
            csv_file: None,
            errors: &[],
        }
    }

    /// Lets anyone call it, without a key.
    pub fn open(self) -> Self {
        Self { access: Access::Open, ..self }
    }

    pub fn may_need_token(self) -> Self {
        Self { may_need_token: true, ..self }
    }

    /// Serves users with these roles like an admin.
    pub fn also_for(self, roles: &'static [Role]) -> Self {
        Self { roles, ..self }
    }

    /// Serves the limited API keys that may do this like an admin.
    pub fn does(self, action: Action) -> Self {
        Self { action, ..self }
    }

    pub fn with_dry_run(self) -> Self {
        Self { has_dry_run: true, ..self }
    }

    pub fn describe(self, description: &'static str) -> Self {
        Self { description, ..self }
    }

    pub fn parameters(self, parameters: &'static [&'static str]) -> Self {
        Self { parameters, ..self }
    }

    /// The request has a body with this schema in `data`.
    pub fn takes(self, schema: &'static str) -> Self {
        Self { takes: Some(schema), ..self }
    }

    /// Responds with 200.
    pub fn returns(self, content: Content) -> Self {
        self.returns_with(200, content)
    }

    /// Responds with 201.
    pub fn creates(self, schema: &'static str) -> Self {
        self.returns_with(201, Content::Data(schema))
    }

    /// Responds with 202: the work goes on.
    pub fn accepts(self, schema: &'static str) -> Self {
        self.returns_with(202, Content::Data(schema))
    }

    fn returns_with(mut self, status: u16, content: Content) -> Self {
        self.returns.push((status, content));
        if self.method == Method::GET && content.is_list() && self.paging.is_none() {
            return self.paged_by(Paging::Whole);
        }
        self
    }

    /// Says that the handler returns only a part of its list at a time.
    pub fn paged_by(self, paging: Paging) -> Self {
        Self { paging: Some(paging), has_csv: paging != Paging::Feed, ..self }
    }

    /// Gives the CSV file of its list this name, and only these fields.
    pub fn csv_file(self, name: &'static str, columns: &'static [&'static str]) -> Self {
        Self { csv_file: Some((name, columns)), ..self }
    }

    /// Says that the handler of a report, which is not a list, can send it as CSV.
    pub fn with_csv(self) -> Self {
        Self { has_csv: true, ..self }
    }

    /// What the router needs to serve its list.
    pub fn list(&self) -> Option<Arc<List>> {
        let last_word = self.path.rsplit('/').find(|part| !part.starts_with('{'));
        let (file_name, columns) = self.csv_file.unwrap_or((last_word?, &[]));
        Some(Arc::new(List {
            paging: self.paging?,
            file_name: file_name.to_owned(),
            columns,
            is_crossbar: matches!(self.handler, Handler::Account(_)),
        }))
    }

    pub fn errors(self, errors: &'static [u16]) -> Self {
        Self { errors, ..self }
    }
}
