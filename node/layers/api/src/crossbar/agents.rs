//! The agents of queues: who they are, and whether they take calls.

use std::collections::{BTreeMap, BTreeSet};

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use fipple_callflow::{AgentChange, GREGORIAN_1970_S, agent_change};
use fipple_control::switch::scripts::Command;
use fipple_crdt::Write;
use fipple_model::{Account, AgentLogin, AgentStatus, Device, Fields, Queue, User, pause_reasons};
use fipple_pbx::accounts::{Edit, Place, Problems, Rejection, Rights};
use fipple_rest::crossbar::{
    AgentAction, AgentQueue, AgentState, AgentStates, AgentVerb, QueueLoad, QueueStats, Summary,
};
use fipple_services::queues::agent_states::{Staff, best, callers_in};
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::reach::Reach;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::broadcast::ask_attached;
use fipple_services::runtime::http::action::Action;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::route::Access::{AccountAdmin, AccountUser};
use fipple_services::runtime::http::route::Content::{Data, List};
use fipple_services::runtime::http::route::{Route, SUPERVISORS, account_route};
use fipple_store::documents::database_of;
use serde_json::{Map, json};

use super::agent_call::current_call;
use super::below;
use super::registrations::Devices;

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
            .does(Action::ReadSettings)
            .returns(List("Summary")),
        account_route(
            GET,
            &below("agents/status"),
            AccountAdmin,
            all_status,
            "Get the status of all agents",
        )
        .does(Action::ReadSettings)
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
        .does(Action::ReadSettings)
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

/// A user, as far as the requester may see them.
struct Agent<'a> {
    user: User<'a>,
    phones: Vec<Device<'a>>,
    /// Those on whose roster the user is, and then those that a feature code has logged them in to.
    queues: Vec<&'a str>,
}

impl<'a> Agent<'a> {
    /// None if the user is in no queue.
    fn new(user: User<'a>, devices: &'a Devices, reach: &Reach) -> Option<Self> {
        let all = devices.iter().map(|(id, fields)| Device::new(id, fields));
        let phones: Vec<_> = all.filter(|phone| phone.user_id() == Some(user.id)).collect();
        let has_joined = |queue: &&str| {
            let places = phones.iter().copied().map(Some).chain([None]);
            let mut logins = places.filter_map(|it| AgentLogin::latest(Some(user), it, queue));
            logins.any(|it| !it.needs_roster() && it.status() != AgentStatus::LoggedOut)
        };
        let of_phones = phones.iter().flat_map(|phone| phone.queue_logins().keys());
        let joined = user.queue_logins().keys().chain(of_phones).filter(has_joined);
        let (mut queues, mut seen) =
            (Vec::from_iter(user.queue_ids().chain(joined)), BTreeSet::new());
        queues.retain(|queue| reach.has_agent_in(user.id, queue) && seen.insert(*queue));
        (!queues.is_empty()).then_some(Self { user, phones, queues })
    }

    /// The one that the path names.
    async fn named(
        request: &AccountRequest,
        users: &'a Users,
        devices: &'a Devices,
    ) -> Result<Self, Failure> {
        let id = request.param("id")?;
        if matches!(request.rights()?, Rights::Own(own) if own != id) {
            return Err(Failure::new(StatusCode::FORBIDDEN, "forbidden", OTHERS));
        }
        let reach = Reach::of(request).await?;
        let user = users.get_key_value(id).map(|(id, user)| User::new(id, user));
        let unknown = || Rejection::Unknown(format!("agent {id:?}: name queues in the user"));
        Ok(user.and_then(|user| Self::new(user, devices, &reach)).ok_or_else(unknown)?)
    }

    fn queues_among(&self, all: &'a BTreeMap<String, Fields>) -> Vec<(&'a str, &'a Fields)> {
        self.queues.iter().filter_map(|id| Some((*id, all.get(*id)?))).collect()
    }

    fn state(&self, staffs: &[Staff<'_>]) -> AgentState<'a> {
        let mut own = staffs.iter().filter(|staff| self.queues.contains(&staff.queue));
        let status = best(own.clone().map(|staff| staff.status(self.user, &self.phones)));
        state(self.user.id, status, own.find_map(|staff| staff.pause_reason(self.user)))
    }
}

fn state<'a>(agent_id: &'a str, status: AgentStatus, reason: Option<&'a str>) -> AgentState<'a> {
    let reason = reason.filter(|_| status == AgentStatus::Paused);
    AgentState { agent_id, status: status.word(), reason, ..AgentState::default() }
}

fn shown(id: &str, user: &Fields) -> Summary {
    let user = User::new(id, user);
    let mut fields = Map::new();
    fields.insert("first_name".to_owned(), user.first_name().into());
    fields.insert("last_name".to_owned(), user.last_name().into());
    fields.insert("queues".to_owned(), user.queue_ids().collect());
    Summary { id: id.to_owned(), fields }
}

/// `GET /v2/accounts/{account_id}/agents`
async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let agents = agents(&request).await?;
    let shown: Vec<_> = agents.iter().map(|(id, user)| shown(id, user)).collect();
    Ok(Success::ok(&shown)?.into_response())
}

/// `GET /v2/accounts/{account_id}/agents/{id}`
async fn get(request: AccountRequest) -> Result<Response, Failure> {
    let (users, devices) = (users(&request).await?, devices(&request).await?);
    let Agent { user, .. } = Agent::named(&request, &users, &devices).await?;
    Ok(Success::ok(&shown(user.id, user.fields))?.into_response())
}

async fn devices(request: &AccountRequest) -> Result<Devices, Failure> {
    Ok(request.state.accounts.all_of(&Rights::All, request.account(), kind("devices")?).await?)
}

async fn queues(request: &AccountRequest) -> Result<BTreeMap<String, Fields>, Failure> {
    Ok(request.state.accounts.all_of(&Rights::All, request.account(), kind("queues")?).await?)
}

async fn staffs<'a>(
    request: &AccountRequest,
    queues: &[&'a str],
) -> Result<Vec<Staff<'a>>, Failure> {
    let mut all = Vec::new();
    for queue in queues {
        all.push(Staff::ask(request, queue).await?);
    }
    Ok(all)
}

/// `GET /v2/accounts/{account_id}/agents/status`
async fn all_status(request: AccountRequest) -> Result<Response, Failure> {
    let (users, devices) = (agents(&request).await?, devices(&request).await?);
    let reach = Reach::of(&request).await?;
    let agents: Vec<_> = users
        .iter()
        .filter_map(|(id, it)| Agent::new(User::new(id, it), &devices, &reach))
        .collect();
    let queues: BTreeSet<_> = agents.iter().flat_map(|agent| agent.queues.clone()).collect();
    let staffs = staffs(&request, &Vec::from_iter(queues)).await?;
    let states = agents.iter().map(|agent| (agent.user.id.to_owned(), json!(agent.state(&staffs))));
    Ok(Success::ok(&AgentStates(states.collect()))?.into_response())
}

/// `GET` on the status of an agent.
async fn status(request: AccountRequest) -> Result<Response, Failure> {
    let (users, devices) = (users(&request).await?, devices(&request).await?);
    let queues = queues(&request).await?;
    let agent = Agent::named(&request, &users, &devices).await?;
    let (staffs, own) = (staffs(&request, &agent.queues).await?, agent.queues_among(&queues));
    let mut state = agent.state(&staffs);
    state.call = current_call(&request, agent.user.id, &own).await;
    let shown = staffs.iter().filter_map(|staff| {
        let queue = Queue(queues.get(staff.queue)?);
        Some(AgentQueue {
            id: staff.queue,
            name: queue.name(),
            is_permanent: queue.has_permanent_agents(),
            status: staff.status(agent.user, &agent.phones).word(),
        })
    });
    state.queues = Some(shown.collect());
    state.pause_reasons = Some(pause_reasons(own.iter().map(|(_, queue)| Queue(queue))));
    state.has_phone = Some(!agent.phones.is_empty());
    Ok(Success::ok(&state)?.into_response())
}

/// `POST` on the status of an agent.
async fn set_status(request: AccountRequest) -> Result<Response, Failure> {
    let (users, devices) = (users(&request).await?, devices(&request).await?);
    let queues = queues(&request).await?;
    let agent = Agent::named(&request, &users, &devices).await?;
    let AgentAction { status, queue_id, reason } = request.data()?;
    let status = match AgentVerb::of(&status) {
        Some(AgentVerb::Login | AgentVerb::Resume) => AgentStatus::Ready,
        Some(AgentVerb::Pause) => AgentStatus::Paused,
        Some(AgentVerb::Logout) => AgentStatus::LoggedOut,
        None => {
            let message = "must be login, logout, pause or resume";
            return Err(Rejection::Invalid(Problems::one("status", "enum", message)).into());
        }
    };
    let (accounts, account) = (&request.state.accounts, request.account());
    let mut own = agent.queues_among(&queues);
    let reasons = pause_reasons(own.iter().map(|(_, queue)| Queue(queue)));
    let reason = reason.as_deref().filter(|it| !it.is_empty());
    if reason.is_some_and(|it| status != AgentStatus::Paused || !reasons.contains(&it)) {
        let message = "is only for a pause, and must be one of the queue's pause reasons";
        return Err(Rejection::Invalid(Problems::one("reason", "enum", message)).into());
    }
    own.retain(|(queue, _)| queue_id.as_deref().is_none_or(|wanted| wanted == *queue));
    if own.is_empty() {
        let message = "the agent is in no such queue";
        return Err(Rejection::Invalid(Problems::one("status", "invalid", message)).into());
    }
    let phones = agent.phones.iter().map(|phone| phone.id.to_owned()).collect();
    let now = (status, request.state.host.clock.unix_ms());
    for (id, patch) in AgentChange::writes((phones, Some(agent.user)), &own, now, reason) {
        let patch = fipple_crdt::Edit::Patch(patch.as_object().cloned().unwrap_or_default());
        request.state.documents.write(Write::new(database_of(account), id, patch)).await?;
    }
    let fields = accounts.account(account).await?.map(|entry| entry.fields()).unwrap_or_default();
    let place = (account, Account::new(account, &fields).realm());
    for phone in &agent.phones {
        if let Some(username) = phone.sip_username()
            && let Some(script) = agent_change(place, username, &own, status == AgentStatus::Ready)
        {
            ask_attached(&request.state, &Command::of_application(script).line()).await?;
        }
    }
    Ok(Success::ok(&state(agent.user.id, status, reason))?.into_response())
}

/// `GET /v2/accounts/{account_id}/queues/stats`
async fn stats(request: AccountRequest) -> Result<Response, Failure> {
    let (mut queues, reach) = (queues(&request).await?, Reach::of(&request).await?);
    queues.retain(|id, _| reach.has_queue(id));
    let (devices, mut stats) = (devices(&request).await?, Vec::new());
    let devices: Vec<_> = devices.iter().map(|(id, fields)| Device::new(id, fields)).collect();
    for (id, queue) in &queues {
        let staff = Staff::ask(&request, id).await?;
        let waiting = staff.lists.iter().flat_map(|(_, list)| callers_in(list)).count();
        let (name, agents) = (Queue(queue).name(), staff.count(&devices));
        stats.push(QueueLoad { queue_id: id, name, waiting, agents });
    }
    let now_s = request.state.host.clock.unix_ms() / 1_000 + GREGORIAN_1970_S;
    Ok(Success::ok(&QueueStats { current_timestamp: now_s, stats })?.into_response())
}

/// `GET`, `POST` and `DELETE` on the agents of a queue. Users name their queues.
async fn roster(request: AccountRequest) -> Result<Response, Failure> {
    let (accounts, account, requester) =
        (&request.state.accounts, request.account(), request.requester()?);
    let queue = request.param("id")?;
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
