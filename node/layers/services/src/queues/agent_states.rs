//! What the switches know about a queue's agents.

use std::collections::{BTreeMap, BTreeSet};

use fipple_callflow::queue_name;
use fipple_model::{AgentLogin, AgentStatus, Device, Queue, User};
use fipple_protocol::inert;

use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::broadcast::ask_attached;
use crate::runtime::http::outcome::Failure;

/// One queue on all attached switches.
pub struct Staff<'a> {
    pub queue: &'a str,
    /// Each switch with its answer to `fifo list`, the account's best one first.
    pub lists: Vec<(String, String)>,
    /// The usernames that are logged in at each of them.
    phones: Vec<BTreeSet<String>>,
}

impl<'a> Staff<'a> {
    pub async fn ask(request: &AccountRequest, queue: &'a str) -> Result<Self, Failure> {
        let mut lists = match queue_name(request.account(), queue) {
            Some(name) => ask_attached(&request.state, inert!("fifo list {}", name)).await?,
            None => Vec::new(),
        };
        let preference = request.state.catalog.preference(request.account());
        let ranks: BTreeMap<_, _> =
            preference.order(None).into_iter().map(|it| it.name.as_str()).zip(0..).collect();
        lists.sort_by_key(|(switch, _)| ranks.get(switch.as_str()).copied().unwrap_or(usize::MAX));
        let phones = lists.iter().map(|(_, list)| phones_in(list)).collect();
        Ok(Self { queue, lists, phones })
    }

    /// The status of an agent with these phones.
    pub fn status(&self, user: User<'_>, phones: &[Device<'_>]) -> AgentStatus {
        if phones.is_empty() {
            return AgentStatus::of_agent(Some(user), None, (self.queue, Queue::default()));
        }
        best(phones.iter().map(|phone| self.status_of(Some(user), *phone)))
    }

    pub fn pause_reason<'u>(&self, user: User<'u>) -> Option<&'u str> {
        user.queue_logins().get(self.queue)?.reason()
    }

    fn status_of(&self, user: Option<User<'_>>, phone: Device<'_>) -> AgentStatus {
        let login = AgentLogin::latest(user, Some(phone), self.queue);
        // The switch that serves the queue may have logged out a phone that does not answer. A
        // login of an earlier release is in no document, and at one switch only.
        let is_stored = login.or(phone.queue_logins().get(self.queue)).is_some();
        let asked = if is_stored { 1 } else { self.phones.len() };
        let has_it =
            |all: &BTreeSet<String>| phone.sip_username().is_some_and(|it| all.contains(it));
        match login.map(|login| login.status()) {
            _ if self.phones.iter().take(asked).any(has_it) => AgentStatus::Ready,
            Some(AgentStatus::Paused) => AgentStatus::Paused,
            _ => AgentStatus::LoggedOut,
        }
    }

    /// How many phones are logged in anywhere.
    pub fn count(&self, devices: &[Device<'_>]) -> usize {
        devices.iter().filter(|phone| self.status_of(None, **phone) == AgentStatus::Ready).count()
    }
}

/// The status of an agent with several phones or queues.
pub fn best(all: impl Iterator<Item = AgentStatus>) -> AgentStatus {
    all.min_by_key(|status| *status as u8).unwrap_or(AgentStatus::LoggedOut)
}

/// Each phone is the text of an element: `>{...}user/101@acme.example</member>`.
fn phones_in(list: &str) -> BTreeSet<String> {
    let phones = list.split("</member>").filter_map(|part| part.rsplit_once("user/"));
    phones.filter_map(|(_, phone)| Some(phone.split_once('@')?.0.to_owned())).collect()
}

/// The UUID of each caller who waits, and the switch's local time at which they came.
pub fn callers_in(list: &str) -> impl Iterator<Item = (&str, &str)> {
    let callers = list.split_once("<callers>").and_then(|(_, rest)| rest.split_once("</callers>"));
    callers.unwrap_or_default().0.split("<caller").filter_map(|caller| {
        let attribute = |name: &str| caller.split_once(&format!(" {name}=\""))?.1.split('"').next();
        Some((attribute("uuid")?, attribute("timestamp").unwrap_or_default()))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_switchs_list_has_phones_and_waiting_callers() {
        let list = r#"<fifo name="a-q"><outbound>
            <member timeout="15">{fipple_account=a}user/101@acme.example</member>
            <member>{x=y}user/102@acme.example</member></outbound><callers>
            <caller uuid="one" status="WAITING" timestamp="2026-12-26 23:59:30" slot="0"></caller>
            <caller uuid="two" status="WAITING" position="2"></caller></callers>
            <bridges><bridge><caller uuid="talks"></caller></bridge></bridges></fifo>"#;
        assert_eq!(Vec::from_iter(phones_in(list)), ["101", "102"]);
        assert_eq!(Vec::from_iter(callers_in(list)), [("one", "2026-12-26 23:59:30"), ("two", "")]);
        assert!(phones_in("-ERR no such fifo").is_empty());
        assert_eq!(callers_in("-ERR no such fifo").count(), 0);
    }

    #[test]
    fn only_the_serving_switch_counts_for_a_login_that_all_switches_have_got() {
        let phones = vec![BTreeSet::new(), ["101".to_owned()].into()];
        let staff = Staff { queue: "q", lists: Vec::new(), phones };
        let status = |logins| {
            let device = json!({ "sip": { "username": "101" }, "pvt_queues": logins });
            staff.status_of(None, Device::new("d", device.as_object().unwrap()))
        };
        assert_eq!(status(json!({ "q": { "status": "ready" } })), AgentStatus::LoggedOut);
        assert_eq!(status(json!({ "q": { "status": "paused" } })), AgentStatus::Paused);
        assert_eq!(status(json!({ "other": { "status": "paused" } })), AgentStatus::Ready);
    }
}
