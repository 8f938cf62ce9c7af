//! A queue's calls that are up: who waits, and who talks to an agent.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use fipple_base::hex::from_hex;
use fipple_callflow::queue_name;
use fipple_control::switch::scripts::{Feature, Features, Reply, Script};
use fipple_protocol::Inert;
use fipple_protocol::inert::plain_name;
use fipple_protocol::peer::ChannelInfo;
use fipple_rest::console::{QueueCaller, WaitingCaller};
use jiff::civil::DateTime;

use super::agent_states::{Staff, callers_in};
use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::broadcast::{Answers, ask_all, ask_some};
use crate::runtime::http::outcome::Failure;

/// Asks a switch for its local time, in the form in which it says when a caller came.
const LOCAL_TIME: &str = "strftime %Y-%m-%d %T";

/// From `<uuid> <seconds> <name in hex>:<number in hex>`.
fn read_caller(switch: &str, words: &[&str]) -> Option<QueueCaller> {
    let [call_id, seconds, id, ..] = words else { return None };
    let text = |hex: &str| Some(plain_name(&String::from_utf8_lossy(&from_hex(hex)?)));
    let (name, number) = id.split_once(':')?;
    Some(QueueCaller {
        call_id: (*call_id).into(),
        name: text(name)?,
        number: text(number)?,
        seconds: seconds.parse().ok()?,
        switch: switch.into(),
    })
}

/// A line of `fipple_eavesdrop.lua calls`.
pub(crate) struct Conversation {
    pub(crate) caller: QueueCaller,
    pub(crate) agent: String,
    pub(super) agent_leg: String,
    /// What finds the agent's phone, if that is at another switch.
    pub(super) agent_link: Option<String>,
    /// The leg at another switch that has carried the caller here.
    pub(super) caller_link: Option<String>,
}

fn answer<'a>(all: &'a Answers, switch: &str) -> &'a str {
    all.get(switch).and_then(|it| it.as_ref()?.as_deref().ok()).unwrap_or_default()
}

/// The words of each line. Older scripts tell nothing.
pub(crate) fn lines<'a>(all: &'a Answers, switch: &str) -> Vec<Vec<&'a str>> {
    let lines = Reply(answer(all, switch)).lines().into_iter().flatten();
    lines.map(|line| line.split(' ').collect()).collect()
}

/// In the order in which they are served.
pub(crate) async fn waiting(
    request: &AccountRequest,
    staff: &Staff<'_>,
    channels: &[ChannelInfo],
) -> Vec<WaitingCaller> {
    let name = queue_name(request.account(), staff.queue).unwrap_or_default();
    let told = ask_all(&request.state, &Script::QUEUE.verb("callers").arg(&name).line()).await;
    let (clocks, mut waiting) = (ask_all(&request.state, LOCAL_TIME).await, Vec::new());
    for (switch, list) in &staff.lists {
        let lines = lines(&told, switch);
        let holding = callers_in(list).filter_map(|(call_id, since)| {
            let line = lines.iter().find(|words| words[0] == call_id);
            line.and_then(|words| read_caller(switch, words)).or_else(|| {
                let leg = channels.iter().find(|channel| channel.uuid == call_id)?;
                Some(QueueCaller {
                    call_id: call_id.into(),
                    name: leg.caller_id_name.clone(),
                    number: leg.caller_id_number.clone(),
                    seconds: seconds_between(since, answer(&clocks, switch)).unwrap_or(0),
                    switch: switch.clone(),
                })
            })
        });
        let callbacks =
            lines.iter().filter_map(|it| read_caller(switch, it.strip_prefix(&["callback"])?));
        let all = holding.map(|it| (it, false)).chain(callbacks.map(|it| (it, true)));
        waiting.extend(all.map(|(caller, is_callback)| {
            let priority = lines.iter().find_map(|words| match words[..] {
                ["priority", uuid, priority] if uuid == caller.call_id => priority.parse().ok(),
                _ => None,
            });
            WaitingCaller { caller, priority: priority.unwrap_or(0), is_callback }
        }));
    }
    waiting.sort_by_key(|it| Reverse((it.priority, it.caller.seconds)));
    waiting
}

fn seconds_between(since: &str, now: &str) -> Option<u64> {
    let time = |text: &str| text.trim().parse::<DateTime>().ok();
    time(now)?.duration_since(time(since)?).as_secs().try_into().ok()
}

/// Those of the switches that answer, and whose scripts can tell.
pub(crate) async fn conversations(request: &AccountRequest, queue: &str) -> Vec<Conversation> {
    let Some(name) = queue_name(request.account(), queue) else { return Vec::new() };
    let told = ask_able(request, Script::EAVESDROP.verb("calls").arg(name).line()).await;
    let link = |word: &str| (word != "-").then(|| word.to_owned());
    let mut all = Vec::new();
    for switch in told.keys() {
        for words in lines(&told, switch) {
            let [_, _, _, agent, leg, agent_link, caller_link, ..] = words[..] else { continue };
            all.extend(read_caller(switch, &words).map(|caller| Conversation {
                caller,
                agent: agent.into(),
                agent_leg: leg.into(),
                agent_link: link(agent_link),
                caller_link: link(caller_link),
            }));
        }
    }
    all
}

/// Asks the account's switches that have `fipple_eavesdrop.lua`. The others would log an error.
pub(crate) async fn ask_able(request: &AccountRequest, command: Inert) -> Answers {
    let state = &request.state;
    let serves = |switch: &str| state.catalog.may_serve(switch, request.account());
    let all = ask_some(state, Features::QUESTION, serves).await;
    let is_able = |switch: &str| Features(answer(&all, switch).into()).has(Feature::EAVESDROP);
    ask_some(state, command, is_able).await
}

/// The legs of those who wait in these queues, and of their conversations.
pub(crate) async fn legs_in(
    request: &AccountRequest,
    queues: &[String],
) -> Result<BTreeSet<String>, Failure> {
    let mut legs = BTreeSet::new();
    for queue in queues {
        let staff = Staff::ask(request, queue).await?;
        let holding = staff.lists.iter().flat_map(|(_, list)| callers_in(list));
        legs.extend(holding.map(|(leg, _)| leg.to_owned()));
        let talking = conversations(request, queue).await.into_iter();
        legs.extend(talking.flat_map(|it| [it.caller.call_id, it.agent_leg]));
    }
    // A leg from another switch is named after the one there: see `fipple_home.lua`.
    let channels =
        request.state.ask_calls(|calls| async move { calls.list().await }).await.channels;
    let own = channels.iter().filter(|leg| legs.contains(&leg.uuid));
    let ends: Vec<_> =
        own.filter_map(|leg| leg.destination_number.strip_prefix("fipple~home.")).collect();
    let links = channels
        .iter()
        .filter(|leg| ends.contains(&leg.uuid.rsplit('-').next().unwrap_or_default()));
    legs.extend(links.filter_map(|leg| leg.bridged_to.clone()));
    Ok(legs)
}
