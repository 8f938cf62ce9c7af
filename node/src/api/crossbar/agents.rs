//! The agents of queues: who they are, and whether their phones take calls.

use std::collections::{BTreeMap, BTreeSet};

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_callflow::{GREGORIAN_1970_S, agent_change, queue_name};
use fipple_model::{Account, Fields, Queue, User};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::registrations::{Devices, devices, owned_by};
use super::{below, kind};
use crate::api::accounts::request::AccountRequest;
use crate::api::http::outcome::{Failure, Success};
use crate::api::http::route::Access::AccountAdmin;
use crate::api::http::route::Content::{Data, List};
use crate::api::http::route::{Route, account_route};
use crate::api::switches::broadcast::ask_attached;
use crate::pbx::accounts::{Edit, Place, Problems, Rejection, Rights};

const GET: Method = Method::GET;
const POST: Method = Method::POST;

pub(super) fn routes() -> Vec<Route> {
    let status_route = |path: &str| {
        account_route(GET, &below(path), AccountAdmin, status, "Get the status of an agent")
            .returns(Data("AgentStatus"))
            .errors(&[503])
    };
    let change_route = |path: &str| {
        let summary = "Log an agent in or out";
        account_route(POST, &below(path), AccountAdmin, set_status, summary)
            .takes("AgentAction")
            .returns(Data("AgentStatus"))
            .errors(&[503])
    };
    let roster_route = |method: Method, summary: &str| {
        account_route(method, &below("queues/{id}/roster"), AccountAdmin, roster, summary)
    };
    vec![
        account_route(GET, &below("agents"), AccountAdmin, list, "List the agents of all queues")
            .returns(List("Summary")),
        account_route(
            GET,
            &below("agents/status"),
            AccountAdmin,
            all_status,
            "Get the status of all agents",
        )
        .returns(Data("AgentStatuses"))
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
        .returns(Data("QueueStats"))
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

async fn agents(request: &AccountRequest) -> Result<Users, Failure> {
    let accounts = &request.state.accounts;
    let mut users = accounts.all_of(request.rights()?, request.account(), kind("users")?).await?;
    users.retain(|_, user| !queues_of(user).is_empty());
    Ok(users)
}

/// The agent that the path names, after `agents` or `agents/status`.
async fn agent(request: &AccountRequest) -> Result<(String, Fields), Failure> {
    let id = request.path.iter().skip(3).find(|part| *part != "status").cloned();
    let id = id.unwrap_or_default();
    let found = agents(request).await?.remove(&id);
    let unknown = || Rejection::Unknown(format!("agent {id:?}: name queues in the user"));
    Ok((id.clone(), found.ok_or_else(unknown)?))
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

/// The phones that the account's queues call, on all switches.
async fn members(request: &AccountRequest, users: &Users) -> Result<BTreeSet<String>, Failure> {
    let queues: BTreeSet<_> = users.values().flat_map(queues_of).collect();
    let mut members = BTreeSet::new();
    for name in queues.into_iter().filter_map(|id| queue_name(request.account(), id)) {
        let answers = ask_attached(&request.state, &format!("fifo list {name}")).await?;
        members.extend(answers.iter().flat_map(|(_, answer)| phones_in(answer)));
    }
    Ok(members)
}

/// The usernames in a switch's description of a queue, where each phone is the text of an element:
/// `>{...}user/101@acme.example</member>`.
pub(in crate::api) fn phones_in(answer: &str) -> Vec<String> {
    let phones = answer.split("</member>").filter_map(|part| part.rsplit_once("user/"));
    phones.filter_map(|(_, phone)| Some(phone.split_once('@')?.0.to_owned())).collect()
}

fn state(user: &str, devices: &Devices, members: &BTreeSet<String>) -> Value {
    let mut logins = owned_by(devices, user).filter_map(|device| device.sip_username());
    let is_there = logins.any(|login| members.contains(login));
    json!({ "agent_id": user, "status": if is_there { "ready" } else { "logged_out" } })
}

/// `GET /v2/accounts/{account_id}/agents/status`
async fn all_status(request: AccountRequest) -> Result<Response, Failure> {
    let (users, devices) = (agents(&request).await?, devices(&request).await?);
    let members = members(&request, &users).await?;
    let all = users.keys().map(|id| (id.clone(), state(id, &devices, &members)));
    Ok(Success::ok(&all.collect::<Map<_, _>>())?.into_response())
}

/// `GET` on the status of an agent.
async fn status(request: AccountRequest) -> Result<Response, Failure> {
    let (id, user) = agent(&request).await?;
    let members = members(&request, &Users::from([(id.clone(), user)])).await?;
    Ok(Success::ok(&state(&id, &devices(&request).await?, &members))?.into_response())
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
    let is_there = match status.as_str() {
        "login" | "resume" => true,
        "logout" | "pause" => false,
        _ => {
            let message = "must be login, logout, pause or resume";
            return Err(Rejection::Invalid(Problems::one("status", "enum", message)).into());
        }
    };
    let (accounts, account) = (&request.state.accounts, request.account());
    let queues = accounts.all_of(&Rights::All, account, kind("queues")?).await?;
    let is_wanted = |queue: &&str| queue_id.as_deref().is_none_or(|wanted| wanted == *queue);
    let own = queues_of(&user).into_iter().filter(is_wanted);
    let own: Vec<_> = own.filter_map(|queue| Some((queue, queues.get(queue)?))).collect();
    let fields = accounts.account(account).await?.map(|entry| entry.fields()).unwrap_or_default();
    let place = (account, Account::new(account, &fields).realm());
    let devices = devices(&request).await?;
    let phones = owned_by(&devices, &id).filter_map(|device| device.sip_username());
    let changes: Vec<_> =
        phones.filter_map(|phone| agent_change(place, phone, &own, is_there)).collect();
    if changes.is_empty() {
        let message = "the agent has no phone, or is in no such queue";
        return Err(Rejection::Invalid(Problems::one("status", "invalid", message)).into());
    }
    for change in changes {
        ask_attached(&request.state, &format!("lua {change}")).await?;
    }
    let word = if is_there { "ready" } else { "logged_out" };
    Ok(Success::ok(&json!({ "agent_id": id, "status": word }))?.into_response())
}

/// `GET /v2/accounts/{account_id}/queues/stats`
async fn stats(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, account) = (&request.state.accounts, request.account());
    let queues = accounts.all_of(&Rights::All, account, kind("queues")?).await?;
    let mut stats = Vec::new();
    for (id, queue) in &queues {
        let Some(name) = queue_name(account, id) else { continue };
        let answers = ask_attached(&request.state, &format!("fifo count {name}")).await?;
        let counts = answers.iter().filter_map(|(_, answer)| counts_in(answer));
        let (waiting, agents) = counts.fold((0, 0), |(a, b), (c, d)| (a + c, b + d));
        stats.push(json!({
            "queue_id": id, "name": Queue(queue).name(), "waiting": waiting, "agents": agents,
        }));
    }
    let now_s = request.state.host.clock.unix_ms() / 1_000 + GREGORIAN_1970_S;
    Ok(Success::ok(&json!({ "current_timestamp": now_s, "stats": stats }))?.into_response())
}

/// The callers and agents in a switch's answer: `NAME:BUSY AGENTS:CALLERS:AGENTS:...`.
fn counts_in(answer: &str) -> Option<(u64, u64)> {
    let mut counts = answer.trim().split(':').skip(2).map(|count| count.parse().ok());
    Some((counts.next()??, counts.next()??))
}

/// `GET`, `POST` and `DELETE` on the agents of a queue. Each user names his queues.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn phones_are_found_in_what_the_switch_says_about_a_queue() {
        let answer = "<fifo_report><fifo name=\"a-q\"><outbound><member timeout=\"15\">\
                      {fipple_account=a}user/101@acme.example</member><member>{x=y}user/102@acme\
                      .example</member></outbound></fifo></fifo_report>";
        assert_eq!(phones_in(answer), ["101", "102"]);
        assert!(phones_in("-ERR no such fifo").is_empty());
        assert_eq!(counts_in("a-q:0:2:1:0:0:0\n"), Some((2, 1)));
        assert_eq!(counts_in("none\n"), None);
    }
}
