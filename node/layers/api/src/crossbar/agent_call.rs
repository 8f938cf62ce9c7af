//! The queue call that an agent has answered, on whichever phone, and its page in the CRM.

use fipple_base::hex::from_hex;
use fipple_base::percent::encoded;
use fipple_callflow::queue_name;
use fipple_control::switch::scripts::{Reply, Script};
use fipple_model::{Fields, Queue};
use fipple_pbx::accounts::Caller;
use fipple_pbx::accounts::queue_settings::CRM_PLACEHOLDERS;
use fipple_protocol::inert::plain_name;
use fipple_rest::crossbar::AgentCall;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::broadcast::ask_some;
use serde_json::{Value, json};

/// None unless the call is from one of these queues.
pub(super) async fn current_call(
    request: &AccountRequest,
    agent: &str,
    queues: &[(&str, &Fields)],
) -> Option<Value> {
    let (state, account) = (&request.state, request.account());
    let command = Script::QUEUE.verb("call").arg(encoded(agent)).line();
    let answers =
        ask_some(state, &command, |switch| state.catalog.may_serve(switch, account)).await;
    let call = answers.into_values().find_map(|answer| read(&answer?.ok()?, account, queues))?;
    // The agent's browser opens the link. A supervisor has no use for its token.
    let call = json!(call);
    Some(match request.caller().ok()? {
        Caller::Member(session) if session.subject == agent => call,
        other => other.masked(call),
    })
}

fn read(answer: &str, account: &str, queues: &[(&str, &Fields)]) -> Option<AgentCall> {
    let words: Vec<_> = Reply(answer).text()?.split(' ').collect();
    let [_leg, on_switch, call, caller] = words[..] else { return None };
    let (id, queue) =
        queues.iter().find(|(id, _)| queue_name(account, id).as_deref() == Some(on_switch))?;
    let text = |hex: &str| Some(plain_name(&String::from_utf8_lossy(&from_hex(hex)?)));
    let (name, number) = caller.split_once(':')?;
    let (name, number, queue) = (text(name)?, text(number)?, Queue(queue));
    // Imported documents are unchecked, and a link must not run a script.
    let is_web = |url: &&str| url.starts_with("https://") || url.starts_with("http://");
    let crm_url = queue.crm_url().filter(is_web).map(|url| {
        let values = CRM_PLACEHOLDERS.into_iter().zip([&*number, &*name, queue.name(), call]);
        values.fold(url.to_owned(), |url, (hole, text)| url.replace(hole, &encoded(text)))
    });
    Some(AgentCall {
        call_id: call.to_owned(),
        queue_id: (*id).to_owned(),
        queue_name: queue.name().to_owned(),
        name,
        number,
        crm_url,
    })
}
