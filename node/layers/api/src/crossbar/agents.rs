//! The agents of queues: who they are, and whether their phones take calls.

use std::collections::{BTreeMap, BTreeSet};

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_callflow::{AgentChange, GREGORIAN_1970_S};
use fipple_control::switch::scripts::Command;
use fipple_crdt::Write;
use fipple_model::{Account, AgentStatus, Device, Fields, Queue, Scope, User};
use fipple_pbx::accounts::{Edit, Place, Problems, Rejection, Rights};
use fipple_store::documents::database_of;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::agent_states::{Staff, best, callers_in};
use super::registrations::{Devices, owned_by};
use super::{below, kind};
use crate::accounts::request::AccountRequest;
use crate::http::outcome::{Failure, Success};
use crate::http::route::Access::{AccountAdmin, AccountUser};
use crate::http::route::Content::{Data, List};
use crate::http::route::{Route, SUPERVISORS, account_route};
use crate::switches::broadcast::ask_attached;

const GET: Method = Method::GET;
const POST: Method = Method::POST;

const OTHERS: &str = "Only an admin or a supervisor can see or change the status of another agent.";

pub(super) fn routes() -> Vec<Route> {
    let status_route = |path: &str| {
        account_route(GET, &below(path), AccountUser, status, "Get the status of an agent")
            .describe("For admins, supervisors and that agent.")
            .also_for(SUPERVISORS)
            .returns(Data("AgentStatus"))
            .errors(&[503])
    };
    let change_route = |path: &str| {
        let summary = "Log an agent in or out, or pause them";
        account_route(POST, &below(path), AccountUser, set_status, summary)
            .describe("For admins, supervisors and that agent.")
            .also_for(SUPERVISORS)
            .takes("AgentAction")
            .returns(Data("AgentStatus"))
            .errors(&[503])
    };
    let roster_route = |method: Method, summary: &str| {
        account_route(method, &below("queues/{id}/roster"), AccountAdmin, roster, summary)
    };
    vec![
        account_route(GET, &below("agents"), AccountAdmin, list, "List the agents of all queues")
            .in_scope(Scope::Read)
            .returns(List("Summary")),
        account_route(
            GET,
            &below("agents/status"),
            AccountAdmin,
            all_status,
            "Get the status of all agents",
        )
        .in_scope(Scope::Read)
        .returns(Data("AgentStatuses"))
        .also_for(SUPERVISORS)
        .errors(&[503]),
        status_route("agents/status/{id}"),
        change_route("agents/status/{id}"),
        status_route("agents/{id}/status"),
        change_route("agents/{id}/status"),
        status_route("agents/{id}/queue_status"),
        change_route("agents/{id}/queue_status"),
        account_route(GET, &below("agents/{id}"), AccountAdmin, get, "Get an agent")
            .returns(Data("Summary")),
        account_route(
            GET,
            &below("queues/stats"),
            AccountAdmin,
            stats,
            "Count the callers and agents in each queue",
        )
        .in_scope(Scope::Read)
        .returns(Data("QueueStats"))
        .also_for(SUPERVISORS)
        .errors(&[503]),
        roster_route(GET, "List the agents of a queue").returns(Data("Ids")),
        roster_route(POST, "Replace the agents of a queue").takes("Ids").returns(Data("Ids")),
        roster_route(Method::DELETE, "Remove all agents from a queue").returns(Data("Ids")),
    ]
}

type Users = BTreeMap<String, Fields>;

/// The queues in which a user is an agent.
fn queues_of(user: &Fields) -> Vec<&str> {
    User::new("", user).queue_ids().collect()
}

async fn users(request: &AccountRequest) -> Result<Users, Failure> {
    Ok(request.state.accounts.all_of(&Rights::All, request.account(), kind("users")?).await?)
}

async fn agents(request: &AccountRequest) -> Result<Users, Failure> {
    let mut users = users(request).await?;
    users.retain(|_, user| !queues_of(user).is_empty());
    Ok(users)
}

/// The agent that the path names, after `agents` or `agents/status`.
async fn agent(request: &AccountRequest) -> Result<(String, Fields), Failure> {
    let id = request.path.iter().skip(3).find(|part| *part != "status").cloned();
    let id = id.unwrap_or_default();
    if matches!(request.rights()?, Rights::Own(own) if *own != id) {
        return Err(Failure::new(StatusCode::FORBIDDEN, "forbidden", OTHERS));
    }
    let devices = devices(request).await?;
    let is_agent = |user: &Fields| !own_queues(&id, user, &devices).is_empty();
    let found = users(request).await?.remove(&id).filter(is_agent);
    let unknown = || Rejection::Unknown(format!("agent {id:?}: name queues in the user"));
    Ok((id.clone(), found.ok_or_else(unknown)?))
}

/// Those on whose roster a user is, and those that a feature code has logged their phones in to.
fn own_queues<'a>(id: &'a str, user: &'a Fields, devices: &'a Devices) -> BTreeSet<&'a str> {
    let logins = owned_by(devices, id).flat_map(Device::queue_logins);
    let joined =
        logins.filter(|(_, it)| !it.needs_roster() && it.status() != AgentStatus::LoggedOut);
    joined.map(|(queue, _)| queue).chain(queues_of(user)).collect()
}

fn shown(id: &str, user: &Fields) -> Value {
    let user = User::new(id, user);
    json!({
        "id": id,
        "first_name": user.first_name(),
        "last_name": user.last_name(),
        "queues": user.queue_ids().collect::<Vec<_>>(),
    })
}

/// `GET /v2/accounts/{account_id}/agents`
async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let agents = agents(&request).await?;
    let shown: Vec<_> = agents.iter().map(|(id, user)| shown(id, user)).collect();
    Ok(Success::ok(&shown)?.with("page_size", shown.len()).into_response())
}

/// `GET /v2/accounts/{account_id}/agents/{id}`
async fn get(request: AccountRequest) -> Result<Response, Failure> {
    let (id, user) = agent(&request).await?;
    Ok(Success::ok(&shown(&id, &user))?.into_response())
}

async fn devices(request: &AccountRequest) -> Result<Devices, Failure> {
    Ok(request.state.accounts.all_of(&Rights::All, request.account(), kind("devices")?).await?)
}

/// The status of each of these agents.
async fn states(request: &AccountRequest, users: &Users) -> Result<Map<String, Value>, Failure> {
    let (devices, mut queues) = (devices(request).await?, BTreeMap::new());
    let all = users.iter().flat_map(|(id, user)| own_queues(id, user, &devices));
    for id in all.collect::<BTreeSet<_>>() {
        queues.insert(id, Staff::ask(request, id).await?);
    }
    let state = |(id, user): (&String, &Fields)| {
        let phones: Vec<_> = owned_by(&devices, id).collect();
        let own = own_queues(id, user, &devices).into_iter().filter_map(|queue| queues.get(queue));
        let status = best(own.map(|staff| staff.status(&phones)));
        (id.clone(), json!({ "agent_id": id, "status": status.word() }))
    };
    Ok(users.iter().map(state).collect())
}

/// `GET /v2/accounts/{account_id}/agents/status`
async fn all_status(request: AccountRequest) -> Result<Response, Failure> {
    Ok(Success::ok(&states(&request, &agents(&request).await?).await?)?.into_response())
}

/// `GET` on the status of an agent.
async fn status(request: AccountRequest) -> Result<Response, Failure> {
    let states = states(&request, &Users::from([agent(&request).await?])).await?;
    Ok(Success::ok(&states.values().next())?.into_response())
}

/// `POST` on the status of an agent.
async fn set_status(request: AccountRequest) -> Result<Response, Failure> {
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct AgentRequest {
        #[serde(alias = "action")]
        status: String,
        queue_id: Option<String>,
    }
    let (id, user) = agent(&request).await?;
    let AgentRequest { status, queue_id } = request.data()?;
    let status = match status.as_str() {
        "login" | "resume" => AgentStatus::Ready,
        "pause" => AgentStatus::Paused,
        "logout" => AgentStatus::LoggedOut,
        _ => {
            let message = "must be login, logout, pause or resume";
            return Err(Rejection::Invalid(Problems::one("status", "enum", message)).into());
        }
    };
    let (accounts, account) = (&request.state.accounts, request.account());
    let queues = accounts.all_of(&Rights::All, account, kind("queues")?).await?;
    let is_wanted = |queue: &&str| queue_id.as_deref().is_none_or(|wanted| wanted == *queue);
    let devices = devices(&request).await?;
    let own = own_queues(&id, &user, &devices).into_iter().filter(is_wanted);
    let own: Vec<_> = own.filter_map(|queue| Some((queue, queues.get(queue)?))).collect();
    let fields = accounts.account(account).await?.map(|entry| entry.fields()).unwrap_or_default();
    let place = (account, Account::new(account, &fields).realm());
    let now = (status, request.state.host.clock.unix_ms());
    let change = |phone: Device<'_>| {
        Some((
            phone.id.to_owned(),
            AgentChange::new(
                place,
                (phone.sip_username()?, Some(User::new(&id, &user))),
                &own,
                now,
            )?,
        ))
    };
    let changes: Vec<_> = owned_by(&devices, &id).filter_map(change).collect();
    if changes.is_empty() {
        let message = "the agent has no phone, or is in no such queue";
        return Err(Rejection::Invalid(Problems::one("status", "invalid", message)).into());
    }
    for (device, AgentChange { patch, script }) in changes {
        let patch = fipple_crdt::Edit::Patch(patch.as_object().cloned().unwrap_or_default());
        request.state.documents.write(Write::new(database_of(account), device, patch)).await?;
        ask_attached(&request.state, &Command::of_application(script).line()).await?;
    }
    Ok(Success::ok(&json!({ "agent_id": id, "status": status.word() }))?.into_response())
}

/// `GET /v2/accounts/{account_id}/queues/stats`
async fn stats(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, account) = (&request.state.accounts, request.account());
    let queues = accounts.all_of(&Rights::All, account, kind("queues")?).await?;
    let (devices, mut stats) = (devices(&request).await?, Vec::new());
    let devices: Vec<_> = devices.iter().map(|(id, fields)| Device::new(id, fields)).collect();
    for (id, queue) in &queues {
        let staff = Staff::ask(&request, id).await?;
        let waiting = staff.lists.iter().flat_map(|(_, list)| callers_in(list)).count();
        let (name, agents) = (Queue(queue).name(), staff.count(&devices));
        stats.push(json!({ "queue_id": id, "name": name, "waiting": waiting, "agents": agents }));
    }
    let now_s = request.state.host.clock.unix_ms() / 1_000 + GREGORIAN_1970_S;
    Ok(Success::ok(&json!({ "current_timestamp": now_s, "stats": stats }))?.into_response())
}

/// `GET`, `POST` and `DELETE` on the agents of a queue. Users name their queues.
async fn roster(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, account, requester) =
        (&request.state.accounts, request.account(), request.requester()?);
    let queue = request.path.get(3).map_or("", String::as_str);
    accounts.read(&Rights::All, Place { account, kind: kind("queues")?, id: queue }).await?;
    let users = accounts.all_of(&Rights::All, account, kind("users")?).await?;
    let is_agent = |user: &Fields| queues_of(user).contains(&queue);
    let present = || users.iter().filter(|(_, user)| is_agent(user)).map(|(id, _)| id.clone());
    let wanted: BTreeSet<String> = match request.method {
        GET => present().collect(),
        POST => request.list()?.into_iter().collect(),
        _ => BTreeSet::new(),
    };
    if let Some(stranger) = wanted.iter().find(|id| !users.contains_key(*id)) {
        return Err(Rejection::Unknown(format!("user {stranger:?}")).into());
    }
    for (id, user) in users.iter().filter(|(id, user)| is_agent(user) != wanted.contains(*id)) {
        let mut queues = queues_of(user);
        queues.retain(|other| *other != queue);
        queues.extend(wanted.contains(id).then_some(queue));
        let change = Map::from_iter([("queues".to_owned(), json!(queues))]);
        let place = Place { account, kind: kind("users")?, id };
        accounts.change(&requester, &Rights::All, place, Edit::Patch, change, None).await?;
    }
    Ok(Success::ok(&wanted)?.with("page_size", wanted.len()).into_response())
}
