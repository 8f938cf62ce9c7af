//! What an operator decides about the members of the cluster: `/v2/cluster/members/{id}`, join
//! tokens and the certificate authority.

use std::sync::Arc;

use axum::extract::{FromRequestParts, State};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use fipple_cluster::{
    Exclusion, IssuedToken, MemberState, Role, Standing, Terms, issue_token, tokens, withdraw_token,
};
use fipple_protocol::NodeId;
pub use fipple_rest::administration::TOKEN_TTL_DEFAULT_SECONDS;
use fipple_rest::administration::{MemberAction, NewToken, RevokedToken, TokenRole};
use fipple_rest::operator::{Authority, ChangedMember, Token, ZoneAccounts};
use fipple_services::redundancy::copies::Copies;
use fipple_services::runtime::http::admin_key::TOKEN_HEADER;
use fipple_services::runtime::http::body::Data;
use fipple_services::runtime::http::idempotency::NoKey;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::path::Names;
use fipple_services::runtime::http::refusal::missing;
use fipple_services::runtime::http::route::Content::{self, List};
use fipple_services::runtime::http::route::{Route, route};
use fipple_services::runtime::state::ApiState;
use fipple_store::journal::Counts;

use super::join_commands;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route(
            Method::POST,
            "/v2/cluster/members/{id}",
            act,
            "Revoke, remove, drain or resume a member, or let it leave",
        )
        .describe(
            "`id` is the member's ID or name. revoke: its keys may have been stolen. remove: it \
             is dead and will not come back. drain: it gives its work to other nodes. leave: it \
             hands over its data, which can take hours, and leaves for good. It stays if the \
             client disconnects first. Repeating the request changes nothing.",
        )
        .takes("MemberAction")
        .returns(Content::Data("ChangedMember"))
        .errors(&[404, 409]),
        route(
            Method::GET,
            "/v2/cluster/tokens",
            list_tokens,
            "List the join tokens that this node has created",
        )
        .returns(List("Token")),
        route(Method::POST, "/v2/cluster/tokens", create_token, "Create a join token")
            .describe("This node has to be running when a new one joins.")
            .takes("NewToken")
            .creates("Token")
            .errors(&[404, 409]),
        route(Method::DELETE, "/v2/cluster/tokens/{id}", revoke_token, "Revoke a join token")
            .returns(Content::Data("RevokedToken"))
            .errors(&[400, 404]),
        route(
            Method::POST,
            "/v2/cluster/authority",
            rotate_authority,
            "Give the cluster a new certificate authority",
        )
        .describe(
            "Members get new certificates by themselves. The previous authority stays valid until \
             the next change.",
        )
        .returns(Content::Data("Authority"))
        .errors(&[400, 409]),
    ]
}

/// Extracts the admin key, from which the key that signs the operator's decisions is derived.
pub(crate) struct Operator(String);

impl<S: Send + Sync> FromRequestParts<S> for Operator {
    type Rejection = Failure;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Self, Failure> {
        // `authentication` has checked it.
        let key = parts.headers.get(TOKEN_HEADER).and_then(|key| key.to_str().ok());
        Ok(Self(key.unwrap_or_default().to_owned()))
    }
}

fn conflict(code: &'static str, message: impl Into<String>) -> Failure {
    Failure::new(StatusCode::CONFLICT, code, message)
}

/// `POST /v2/cluster/members/{id}`
async fn act(
    State(state): State<Arc<ApiState>>,
    Names(id_or_name): Names<String>,
    _: NoKey,
    Operator(admin_key): Operator,
    Data(action): Data<MemberAction>,
) -> Result<Success, Failure> {
    let node = find(&state, &id_or_name)?;
    let is_local = node == state.cluster.local();
    let is_final = match action {
        MemberAction::Revoke {} | MemberAction::Remove {} | MemberAction::Leave { .. } => true,
        MemberAction::Drain {} | MemberAction::Resume {} => false,
    };
    if is_final && is_last_full_member(&state, node) {
        let message = "This is the only full member: without it, no node could join or renew its \
                       certificate. Let another full member join first. To give up the whole \
                       cluster, stop its nodes and delete their data.";
        return Err(conflict("last_full_member", message));
    }
    let is_enrolled = state.cluster.registry().borrow().member(node).is_some();
    let mut may_be_lost = match is_final && is_enrolled {
        true => state.service::<Copies>()?.only_on(node),
        false => Some(Counts::default()),
    };
    let new_state = match action {
        MemberAction::Revoke {} => {
            let revoked = exclude(&state, node, Exclusion::Revoked, admin_key).await?;
            // Its keys could otherwise sign a session for any user.
            state.documents.change_session_salt(node).await.map_err(|error| {
                let message = format!(
                    "The node is revoked, but sessions have not ended, and anyone with its keys \
                     can still pose as any user: {error}. Solve this, and revoke {node} again."
                );
                Failure::new(StatusCode::SERVICE_UNAVAILABLE, "sessions_not_ended", message)
            })?;
            state.documents.replace_key().await.map_err(|error| {
                let message = format!(
                    "The node is revoked, but new passwords are still encrypted with a key that \
                     it has: {error}. Solve this, and revoke {node} again."
                );
                Failure::new(StatusCode::SERVICE_UNAVAILABLE, "key_not_replaced", message)
            })?;
            revoked
        }
        MemberAction::Remove {} if is_up(&state, node) => {
            let message = "It is alive. Run `fipple leave` on its machine, or revoke it if its \
                           keys may have been stolen.";
            return Err(conflict("member_alive", message));
        }
        MemberAction::Remove {} => {
            check_keys_remain(&state, node).await?;
            exclude(&state, node, Exclusion::Removed, admin_key).await?
        }
        _ if !is_local => {
            let message = "Only the node itself can do this. Send the request to that node, or \
                           run the command on its machine.";
            return Err(conflict("not_this_node", message));
        }
        MemberAction::Drain {} => {
            state.ask_calls(|calls| async move { calls.drain().await }).await;
            MemberState::Leaving.word()
        }
        MemberAction::Resume {} => {
            state.calls.resume();
            MemberState::Alive.word()
        }
        MemberAction::Leave { force } => {
            check_keys_remain(&state, node).await?;
            check_databases_remain(&state).await?;
            if let Some(switch) = state.catalog.now().managed_by(node) {
                crate::switches::added::check_idle(&state, &switch.name).await?;
            }
            may_be_lost = super::leaving::leave(&state, force).await?;
            Exclusion::Left.word()
        }
    };
    let may_be_lost = may_be_lost.map(Into::into);
    Success::ok(&ChangedMember { id: node.to_string(), state: new_state.into(), may_be_lost })
}

/// Refuses to lose the last copy of a key for secrets.
async fn check_keys_remain(state: &ApiState, node: NodeId) -> Result<(), Failure> {
    if !state.documents.has_lone_key(&state.cluster, node).await? {
        return Ok(());
    }
    let message = "No other running member has all of its keys, so passwords and PINs would be \
                   lost. Run it together with another full member for a minute, and try again. If \
                   its disk is lost, revoke it.";
    Err(conflict("last_key", message))
}

/// Refuses to lose the last copy of a database.
async fn check_databases_remain(state: &ApiState) -> Result<(), Failure> {
    let Some(database) = state.documents.kept_only_here(&state.cluster).await? else {
        return Ok(());
    };
    let message = format!(
        "No other running member keeps the database {database}. Start a full member that keeps it \
         (see the setting `keep`), and try again."
    );
    Err(conflict("last_copy", message))
}

async fn exclude(
    state: &ApiState,
    node: NodeId,
    reason: Exclusion,
    admin_key: String,
) -> Result<&'static str, Failure> {
    let registry = state.cluster.registry().borrow().clone();
    if registry.member(state.cluster.local()).is_none_or(|member| member.role != Role::Full) {
        let message = "This node is an edge and cannot do this. Ask a full member: `fipple \
                       members` shows which nodes are.";
        return Err(conflict("not_a_full_member", message));
    }
    let loss = state.log.loss_without(node, state.name_of(node));
    // Connections are made on that thread, and none may slip through.
    let cluster = state.cluster.clone();
    let exclude = async move { cluster.exclude(node, reason, &admin_key) };
    state.calls.on_control_thread(exclude).await?;
    if let Some(loss) = loss {
        state.log.record_loss(node, loss).await;
    }
    Ok(reason.word())
}

fn is_last_full_member(state: &ApiState, node: NodeId) -> bool {
    let registry = state.cluster.registry().borrow().clone();
    let mut full =
        registry.members().filter(|(_, member)| member.role == Role::Full).map(|(id, _)| id);
    full.next() == Some(node) && full.next().is_none()
}

fn is_up(state: &ApiState, node: NodeId) -> bool {
    let members = state.cluster.members().borrow().clone();
    members.all.get(&node).is_some_and(|member| member.state != MemberState::Down)
}

/// Finds a member by its ID, or by its name if no other member has the same.
fn find(state: &ApiState, id_or_name: &str) -> Result<NodeId, Failure> {
    let registry = state.cluster.registry().borrow().clone();
    if let Ok(node) = id_or_name.parse::<NodeId>()
        && registry.standing(node) != Standing::Unknown
    {
        return Ok(node);
    }
    let members = state.cluster.members().borrow().clone();
    let name = |node: NodeId, enrolled: &str| {
        members.all.get(&node).map_or_else(|| enrolled.to_owned(), |member| member.name.clone())
    };
    let mut found =
        registry.members().filter(|(node, member)| name(*node, &member.name) == id_or_name);
    match (found.next(), found.next()) {
        (Some((node, _)), None) => Ok(node),
        (Some(_), Some(_)) => {
            let message = format!("Several members are called {id_or_name}. Use the member's ID.");
            Err(conflict("ambiguous_member", message))
        }
        (None, _) => {
            let hint = "GET /v2/cluster/members lists all members";
            Err(missing("unknown_member", &format!("member {id_or_name}"), Some(hint)))
        }
    }
}

fn token_entry(id: NodeId, terms: Terms, token: Option<String>) -> Token {
    let Terms { role, zone, uses, expires_at_ms } = terms;
    Token {
        id: id.to_string(),
        role: role.word().into(),
        zone,
        uses,
        expires_at_ms,
        token,
        accounts: None,
        commands: Vec::new(),
    }
}

/// `GET /v2/cluster/tokens`
async fn list_tokens(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    let all = tokens(&state.host)?.into_iter();
    let all = all.map(|IssuedToken { id, terms, .. }| token_entry(id, terms, None));
    Success::ok(&all.collect::<Vec<_>>())
}

/// `POST /v2/cluster/tokens`
async fn create_token(
    State(state): State<Arc<ApiState>>,
    _: NoKey,
    Data(new): Data<NewToken>,
) -> Result<Success, Failure> {
    let NewToken { ttl_seconds, uses, role, zone, accounts } = new;
    let role = match role {
        TokenRole::Full => Role::Full,
        TokenRole::Edge => Role::Edge,
    };
    let expires_at_ms =
        state.host.clock.unix_ms().saturating_add(ttl_seconds.saturating_mul(1_000));
    let terms = Terms { role, zone, uses, expires_at_ms };
    let token = issue_token(&state.host, terms.clone())?;
    let commands = join_commands::all(&state, &token.to_string(), &terms);
    let accounts = super::zones::prepare(&state, &terms, accounts).await;
    let accounts = accounts.inspect_err(|_| drop(withdraw_token(&state.host, token.id())))?;
    let entry = token_entry(token.id(), terms, Some(token.to_string()));
    Ok(Success::ok(&Token { accounts: accounts.map(ZoneAccounts), commands, ..entry })?
        .status(StatusCode::CREATED))
}

/// `DELETE /v2/cluster/tokens/{id}`
async fn revoke_token(
    State(state): State<Arc<ApiState>>,
    Names(id): Names<String>,
    _: NoKey,
) -> Result<Success, Failure> {
    match id.parse().ok().map(|id| withdraw_token(&state.host, id)).transpose()? {
        Some(true) => Success::ok(&RevokedToken { id }),
        _ => {
            let message = "This node has no such token. Only the node that created a token can \
                           revoke it.";
            Err(Failure::new(StatusCode::NOT_FOUND, "unknown_token", message)
                .rest_hint("GET /v2/cluster/tokens lists the tokens of this node."))
        }
    }
}

/// `POST /v2/cluster/authority`
async fn rotate_authority(
    State(state): State<Arc<ApiState>>,
    _: NoKey,
    Operator(admin_key): Operator,
) -> Result<Success, Failure> {
    let cluster = state.cluster.clone();
    let rotate = async move { cluster.rotate_authority(&admin_key) };
    state.calls.on_control_thread(rotate).await?;
    Success::ok(&Authority { authority: state.cluster.authority_id()? })
}
