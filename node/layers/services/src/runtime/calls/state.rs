//! Finds a call, whether it is up or has ended.
//!
//! A call moves from its switch's channels into a CDR file there, and from that into the log. Each
//! step is complete before the last copy goes, so looking in this order misses no call.

use std::time::Duration;

use async_trait::async_trait;
use fipple_callflow::application::Status;
use fipple_control::calls::Calls;
use fipple_control::switch::commands::word;
use fipple_control::switch::scripts::Link;
use fipple_model::{Fields, view};
use fipple_pbx::accounts::Rejection;
use fipple_pbx::history::History;
use fipple_pbx::records::Record;
use fipple_protocol::peer::Refusal;
use fipple_protocol::{Inert, inert};
use futures_util::future::try_join_all;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use crate::runtime::http::outcome::Failure;
use crate::runtime::state::ApiState;

/// How long a switch may take from a hangup to its CDR file. It shows the channel in neither.
const REPORTING: Duration = Duration::from_millis(500);

/// How long a switch is tried while nodes take over, as for any command.
pub(crate) const DEADLINE: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(250);

/// Whether only the switch can tell what has become of an attempt.
pub(crate) fn is_uncertain(refusal: &Refusal) -> bool {
    use Refusal::{KeyReused, Overloaded, Repeated, SwitchUnavailable, TimedOut, Unreachable};
    matches!(
        refusal,
        KeyReused { .. }
            | Overloaded { .. }
            | Repeated { .. }
            | SwitchUnavailable { .. }
            | TimedOut { .. }
            | Unreachable { .. }
    )
}

/// Repeats a question to a switch through a takeover.
pub(crate) async fn patiently<T, Answer>(ask: impl Fn() -> Answer) -> Result<T, Refusal>
where
    Answer: Future<Output = Result<T, Refusal>>,
{
    let until = Instant::now() + DEADLINE;
    loop {
        match ask().await {
            Err(refusal) if is_uncertain(&refusal) && Instant::now() < until => {}
            answer => return answer,
        }
        sleep(RETRY_PAUSE).await;
    }
}

/// A switch, through whichever node is attached to it.
pub struct Switch<'a> {
    pub state: &'a ApiState,
    pub name: String,
}

#[async_trait]
impl Link for Switch<'_> {
    async fn api(&self, line: Inert) -> Result<String, Refusal> {
        let name = self.name.clone();
        self.state
            .ask_calls(|calls: Calls| async move { calls.ask_switch(&name, line).await })
            .await
    }
}

impl Switch<'_> {
    /// A channel's headers and variables; none if the switch does not have it.
    pub async fn dump(&self, uuid: &str) -> Result<Option<Fields>, Refusal> {
        word("call", uuid)?;
        let dump = patiently(|| self.api(inert!("uuid_dump {} json", uuid))).await?;
        Ok(serde_json::from_str(&dump).ok())
    }
}

view! {
    /// What `uuid_dump` shows.
    pub struct Channel {
        account: &'a str = "variable_fipple_account";
        name: &'a str = "Channel-Name";
        direction: &'a str = "Call-Direction";
        answer_state: &'a str = "Answer-State";
        call_state: &'a str = "Channel-Call-State";
        caller: &'a str = "Caller-Caller-ID-Number";
        presented: Option<&'a str> = "variable_origination_caller_id_number";
        destination: &'a str = "Caller-Destination-Number";
        did: Option<&'a str> = "variable_fipple_did";
        created_us: u64 = "Caller-Channel-Created-Time";
        answered_us: u64 = "Caller-Channel-Answered-Time";
        call: Option<&'a str> = "Channel-Call-UUID";
        peer: Option<&'a str> = "variable_signal_bond";
        emergency_number: Option<&'a str> = "variable_fipple_emergency_number";
        emergency_leg: Option<&'a str> = "variable_fipple_emergency";
        emergency_callback: Option<&'a str> = "variable_fipple_emergency_callback";
    }
}

impl<'a> Channel<'a> {
    /// The number that a placed call has called.
    fn placed_to(self) -> Option<&'a str> {
        self.name().strip_prefix("loopback/")?.strip_suffix("-a")
    }

    /// Whether it is the half of a loopback that dials for the other.
    pub fn is_second_half(self) -> bool {
        self.name().starts_with("loopback/") && self.placed_to().is_none()
    }

    /// Whether it belongs to an emergency call, or may be a dispatcher's callback.
    pub fn is_emergency(self) -> bool {
        self.emergency_number().or(self.emergency_leg()).or(self.emergency_callback()).is_some()
    }
}

/// What an application learns about a call.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "CallStatus"))]
pub struct CallState {
    pub id: String,
    #[serde(serialize_with = "as_word")]
    #[cfg_attr(test, schemars(with = "String", extend("enum" = Status::WORDS)))]
    pub status: Status,
    /// `outbound` if the switch has called the party.
    #[cfg_attr(test, schemars(extend("enum" = ["inbound", "outbound"])))]
    pub direction: String,
    pub from: String,
    pub to: String,
    pub created_at_ms: u64,
    pub answered_at_ms: Option<u64>,
    pub ended_at_ms: Option<u64>,
    /// How long it was answered, once it has ended.
    pub seconds: Option<u64>,
    pub hangup_cause: Option<String>,
    #[serde(skip)]
    pub switch: String,
}

fn as_word<S: serde::Serializer>(status: &Status, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(status.word())
}

impl CallState {
    pub fn of_channel(id: &str, switch: &str, channel: Channel<'_>) -> Self {
        let is_outbound = channel.direction() == "outbound";
        let status = match channel.call_state() {
            _ if channel.answer_state() == "answered" => Status::InProgress,
            "DOWN" | "DIALING" if is_outbound => Status::Initiated,
            _ => Status::Ringing,
        };
        let from = channel.presented().filter(|_| is_outbound).unwrap_or(channel.caller());
        let did = channel.did().filter(|_| !is_outbound);
        Self {
            id: id.to_owned(),
            status,
            direction: channel.direction().to_owned(),
            from: from.to_owned(),
            to: channel.placed_to().or(did).unwrap_or(channel.destination()).to_owned(),
            created_at_ms: channel.created_us() / 1_000,
            answered_at_ms: Some(channel.answered_us() / 1_000).filter(|ms| *ms > 0),
            ended_at_ms: None,
            seconds: None,
            hangup_cause: None,
            switch: switch.to_owned(),
        }
    }

    pub fn of_record(record: &Record) -> Self {
        let to = if record.is_outbound() {
            &record.callee_id_number
        } else {
            &record.destination_number
        };
        Self {
            id: record.uuid.clone(),
            status: Status::at_end(record.answered_at_ms.is_some(), &record.hangup_cause),
            direction: record.direction.clone(),
            from: record.caller_id_number.clone(),
            to: to.clone(),
            created_at_ms: record.created_at_ms,
            answered_at_ms: record.answered_at_ms,
            ended_at_ms: Some(record.ended_at_ms),
            seconds: Some(record.billing_seconds),
            hangup_cause: Some(record.hangup_cause.clone()),
            switch: record.switch.clone(),
        }
    }

    pub fn is_up(&self) -> bool {
        self.ended_at_ms.is_none()
    }
}

/// The switches that can have an account's calls, the preferred one first.
pub fn switches_of(state: &ApiState, account: &str) -> Vec<String> {
    state.catalog.preference(account).order(None).iter().map(|it| it.name.clone()).collect()
}

/// A call of an account, or one of its legs. Switches that no node reaches are left out.
pub async fn find(state: &ApiState, account: &str, id: &str) -> Result<Option<CallState>, Failure> {
    if word("call", id).is_err() {
        return Ok(None);
    }
    let members = state.cluster.members().borrow().clone();
    let reached = switches_of(state, account).into_iter().filter(|name| members.reach(name));
    let asked = reached.map(|name| on_switch(Switch { state, name }, account, id));
    if let Some(found) = try_join_all(asked).await?.into_iter().flatten().next() {
        return Ok(Some(found));
    }
    Ok(in_log(state, account, id).await?.0)
}

/// A call that has ended, and whether all members have answered.
pub(crate) async fn in_log(
    state: &ApiState,
    account: &str,
    id: &str,
) -> Result<(Option<CallState>, bool), Failure> {
    let (call, unanswered) = History(&state.records).call(Some(account), id).await?;
    let legs = call.iter().flat_map(|call| &call.legs);
    let members = state.cluster.members().borrow().clone();
    // A member that is down may have stored the CDR while this node was away.
    let is_whole = unanswered.is_empty() && members.all.keys().all(|it| members.is_alive(*it));
    Ok((legs.rev().find(|leg| leg.uuid == id).map(CallState::of_record), is_whole))
}

/// The same, for a call that the client believes to exist.
pub async fn get(state: &ApiState, account: &str, id: &str) -> Result<CallState, Failure> {
    if let Some(found) = find(state, account, id).await? {
        return Ok(found);
    }
    sleep(REPORTING).await;
    Ok(find(state, account, id).await?.ok_or_else(|| Rejection::Unknown(format!("call {id:?}")))?)
}

pub async fn on_switch(
    switch: Switch<'_>,
    account: &str,
    id: &str,
) -> Result<Option<CallState>, Refusal> {
    if let Some(dump) = switch.dump(id).await? {
        let is_own = Channel(&dump).account() == account;
        return Ok(is_own.then(|| CallState::of_channel(id, &switch.name, Channel(&dump))));
    }
    let record = patiently(|| switch.state.records.waiting_on((&switch.name, &switch), id)).await?;
    Ok(record.filter(|record| record.account == account).as_ref().map(CallState::of_record))
}

#[cfg(test)]
fipple_schemas::generate!("call_status", writes: [CallState]);
