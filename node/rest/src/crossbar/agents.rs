//! The agents of queues.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// Whether an agent takes calls.
#[derive(Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "AgentStatus"))]
pub struct AgentState<'a> {
    /// The ID of the user.
    pub agent_id: &'a str,
    /// The best one among the agent's queues and phones.
    #[cfg_attr(test, schemars(extend("enum" = fipple_model::AgentStatus::WORDS)))]
    pub status: &'a str,
    /// Why the agent has paused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<&'a str>,
    /// Only when one agent is read, like has_phone, queues and call.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pause_reasons: Option<Vec<&'a str>>,
    /// Whether the agent has a phone of their own, or is hot desking at one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub has_phone: Option<bool>,
    /// The agent's status in each queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub queues: Option<Vec<AgentQueue<'a>>>,
    /// The queue call that the agent has answered.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "Option<AgentCall>"))]
    pub call: Option<Value>,
}

/// One of an agent's queues.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(inline))]
pub struct AgentQueue<'a> {
    /// The queue's ID.
    pub id: &'a str,
    /// Its name.
    pub name: &'a str,
    /// The agent's status in it.
    pub status: &'a str,
    /// Whether its agents are logged in by default.
    pub is_permanent: bool,
}

/// A queue call.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(inline))]
pub struct AgentCall {
    /// The call's ID.
    pub call_id: String,
    /// The queue's ID.
    pub queue_id: String,
    /// The queue's name.
    pub queue_name: String,
    /// The caller ID name.
    pub name: String,
    /// The caller ID number.
    pub number: String,
    /// The caller's page in the CRM.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub crm_url: Option<String>,
}

/// The status of each agent, by the ID of the user.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "AgentStatuses"))]
pub struct AgentStates(
    #[cfg_attr(test, schemars(with = "std::collections::BTreeMap<String, AgentState<'static>>"))]
    pub Map<String, Value>,
);

fipple_model::words! {
    /// What an agent can do.
    pub enum AgentVerb {
        Login = "login",
        Logout = "logout",
        Pause = "pause",
        Resume = "resume",
    }
}

/// A change of an agent's status.
#[derive(Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AgentAction {
    /// What the agent does.
    #[serde(default, alias = "action")]
    #[cfg_attr(test, schemars(!default, extend("enum" = AgentVerb::WORDS)))]
    pub status: String,
    /// For a pause: one of the queues' pause_reasons.
    pub reason: Option<String>,
    /// Only for this queue.
    pub queue_id: Option<String>,
}

/// The callers and agents in each queue.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct QueueStats<'a> {
    /// Seconds since the year 0.
    pub current_timestamp: u64,
    /// One for each queue.
    pub stats: Vec<QueueLoad<'a>>,
}

/// The callers and agents in a queue.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(inline))]
pub struct QueueLoad<'a> {
    /// The queue's ID.
    pub queue_id: &'a str,
    /// Its name.
    pub name: &'a str,
    /// How many callers wait.
    pub waiting: usize,
    /// How many phones are logged in.
    pub agents: usize,
}
