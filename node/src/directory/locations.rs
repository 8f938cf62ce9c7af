//! Remembers at which switch each phone is, so that the other switches can send it calls.
//!
//! A device's document has the switch where the phone registered last. It is only written when the
//! phone comes from another switch, so that refreshed registrations cause no traffic between nodes.
//! A table in memory would not do: a node that starts while a site is cut off, or while no node is
//! attached there, still has to know where the site's phones are.
//!
//! `fs_path` cannot reach such a phone: FreeSWITCH is not a proxy, so the INVITE becomes a new call
//! on the other switch (`sofia.c:2494`). BLF, pickup and attended transfers work only within one
//! switch, which uses its own tables and channels (`sofia_presence.c:753`, `sofia.c:9514`).

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use fipple_crdt::{Edit, Write};
use fipple_protocol::esl::Event;
use serde_json::{Map, Value, json};
use tokio::sync::{Notify, watch};
use tokio::time::sleep;

use super::changes::FLUSH_ALL;
use super::{Directory, device_of_registration, tickets};
use crate::Error;
use crate::cluster::{Cluster, Members};
use crate::documents::{Documents, database_of};
use crate::hex::to_hex;
use crate::net::Locked;
use crate::switch::service::{SwitchApi, SwitchService};

/// The private field of a device that names the switch.
const FIELD: &str = "pvt_switch";

/// Phones of a switch that have registered and were not looked at yet: as many as a large switch
/// has. Others are noticed when they refresh their registration.
const WAITING_MAX: usize = 100_000;

/// How often switches ask each other whether a call is still there, in seconds. If a switch dies,
/// the other one ends the call after this time. Shorter times are not allowed (RFC 4028).
const SESSION_S: u32 = 90;

/// The pause after the documents or the switch could not be reached.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// The extension of the context "public" that rings a phone for another switch. Such a call belongs
/// to the other switch, and gets no callflow here unless the phone transfers it.
///
/// - The phone answers by itself if the other switch asks for that.
/// - `presence_id` lets colleagues at this switch take the call. It is the lamp that somebody has
///   chosen, or else the phone's own.
/// - A caller whom the phone transfers to an emergency number gets the phone's site. Users choose
///   some of these values, so each has its own action: `multiset` could find further assignments.
/// - A device that enforces SRTP gets it on the last leg.
/// - A telephone system gets the number that was called.
/// - The headers are cleared. Otherwise, they would reach the phone, and carriers after a transfer.
/// - A phone that forwards the call with a 302 sends the caller on, as a transfer does.
///
/// The second extension is the far end of probes between switches. Its number is none that a
/// carrier could send, because a switch may have the address of one.
const EXTENSION: &str = r#"<include>
<extension name="fipple_switches">
<condition field="${acl(${sip_network_ip} NETWORKS)}" expression="^true$"/>
<condition field="destination_number" expression="^[\w.-]+\*[\w.-]+$"/>
TICKET<condition field="destination_number" expression="^([\w.-]+)\*([\w.-]+)$">
<action application="set" data="sip_h_X-fipple-ticket=" inline="true"/>
<action application="set" data="fipple_called_device=$1" inline="true"/>
<action application="set" data="fipple_called_account=$2" inline="true"/>
<action application="set" data="force_transfer_context=fipple_switches" inline="true"/>
<action application="set" data="hangup_after_bridge=true" inline="true"/>
<action application="set" data="fipple_contacts=${sofia_contact(*/$1*$2)}" inline="true"/>
</condition>
<condition field="${sip_h_X-fipple-number}" expression="^(\+?[0-9*#]{1,36})$" break="never">
<action application="set" data="sip_h_X-fipple-number=" inline="true"/>
<action application="set" inline="true"
  data="fipple_contacts=${regex(${fipple_contacts}|^(.*):[^:@]+(@.*)$|%1:$1%2)}"/>
</condition>
<condition field="${sip_h_X-fipple-phone}" expression="^([\w.+-]+@[\w.-]+)$" break="never">
<action application="set" data="sip_h_X-fipple-phone=" inline="true"/>
<action application="set" data="fipple_lamp=${user_data($1 var presence_id)}:$1" inline="true"/>
<action application="set" data="fipple_lamp=${regex(${fipple_lamp}|^:?([^:]+)|%1)}" inline="true"/>
<action application="set" inline="true"
  data="emergency_caller_id_name=${user_data($1 var emergency_caller_id_name)}"/>
<action application="set" inline="true"
  data="emergency_caller_id_number=${user_data($1 var emergency_caller_id_number)}"/>
<action application="set" inline="true"
  data="fipple_emergency_gateway=${user_data($1 var fipple_emergency_gateway)}"/>
<action application="set" inline="true"
  data="fipple_emergency_numbers=${user_data($1 var fipple_emergency_numbers)}"/>
<action application="set" data="fipple_srtp=${user_data($1 var rtp_secure_media)}" inline="true"/>
</condition>
<condition>
<action application="set"
  data="fipple_leg=presence_id=${fipple_lamp},sip_auto_answer=${sip_auto_answer_detected}"/>
<action application="bridge" data="{${fipple_leg},rtp_secure_media=${fipple_srtp}}${fipple_contacts}"/>
</condition>
</extension>
<extension name="fipple_echo">
<condition field="${acl(${sip_network_ip} NETWORKS)}" expression="^true$"/>
<condition field="destination_number" expression="^fipple~echo$">
<action application="set" data="process_cdr=false"/>
<action application="sched_hangup" data="+30"/>
<action application="answer"/>
<action application="echo"/>
</condition>
</extension>
</include>
"#;

/// Where switches take each other's calls, by their names.
#[derive(Clone, Debug, Default)]
pub(crate) struct Addresses(BTreeMap<String, SocketAddr>);

impl Addresses {
    pub(crate) fn new(all: BTreeMap<String, SocketAddr>) -> Self {
        Self(all)
    }

    /// The names of the switches, in alphabetical order.
    #[cfg(feature = "stewards")]
    pub(crate) fn switches(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    pub(crate) fn of(&self, switch: &str) -> Option<SocketAddr> {
        self.0.get(switch).copied()
    }

    /// Where to send calls for a device, if it is not at this switch.
    pub(super) fn elsewhere(
        &self,
        switch: &str,
        device: &Map<String, Value>,
    ) -> Option<SocketAddr> {
        let there = device.get(FIELD)?.as_str().filter(|there| *there != switch)?;
        self.of(there)
    }

    /// What a switch needs to take calls from the others.
    fn extension(&self, asks_for_tickets: bool) -> String {
        let network = |address: &SocketAddr| {
            format!("{}/{}", address.ip(), if address.is_ipv4() { 32 } else { 128 })
        };
        let all: BTreeSet<_> = self.0.values().map(network).collect();
        let all = all.into_iter().collect::<Vec<_>>().join(",");
        let conditions = if asks_for_tickets { tickets::CONDITIONS } else { "" };
        EXTENSION.replace("NETWORKS", &all).replace("TICKET", conditions)
    }
}

/// The variables of a leg to a phone at another switch. `login` is the phone's username and realm.
pub(super) fn leg_variables(login: Option<(&str, &str)>, ticket: &str) -> Vec<String> {
    // See `EXTENSION`.
    let name = login.map(|(user, realm)| format!("sip_h_X-fipple-phone={user}@{realm}"));
    let ticket = format!("sip_h_X-fipple-ticket={ticket}");
    // FreeSWITCH also sends a NOTIFY to a phone that is to answer by itself. Another FreeSWITCH
    // takes it for an order to answer, and sends the caller to its extension `auto_answer`.
    let quiet = "sip_auto_answer_suppress_notify=true".to_owned();
    [format!("sofia_session_timeout={SESSION_S}"), quiet, ticket].into_iter().chain(name).collect()
}

/// Notes where phones register. Cloning is cheap: clones share what they know.
#[derive(Clone)]
pub(crate) struct Locations {
    documents: Documents,
    addresses: Addresses,
    /// The phones that have registered, by switch.
    waiting: Arc<Mutex<BTreeMap<String, BTreeSet<String>>>>,
    woken: Arc<Notify>,
    members: Arc<OnceLock<watch::Receiver<Arc<Members>>>>,
}

impl Locations {
    pub(crate) fn new(documents: Documents, addresses: Addresses) -> Self {
        let (waiting, woken, members) = Default::default();
        Self { documents, addresses, waiting, woken, members }
    }

    /// Call this before the node attaches to a switch.
    pub(crate) fn run(&self, cluster: &Cluster) {
        self.members.get_or_init(|| cluster.members());
    }

    fn waiting(&self) -> MutexGuard<'_, BTreeMap<String, BTreeSet<String>>> {
        self.waiting.locked()
    }

    fn next(&self, switch: &str) -> Option<String> {
        self.waiting().get(switch)?.first().cloned()
    }

    /// Writes down that a phone is at this switch, unless that is known. A phone that was there
    /// before the node attached may have moved away since.
    async fn note(&self, switch: &str, name: &str, has_moved: bool) -> Result<(), Error> {
        let Some((account, device)) = device_of_registration(name) else { return Ok(()) };
        let database = database_of(account);
        let known = match self.documents.get(&database, device).await {
            // Another node keeps the account.
            Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => return Ok(()),
            found => found?.map(|entry| entry.fields()),
        };
        let is_known = |known: &Value| !has_moved || known == switch;
        if known.is_none_or(|fields| fields.get(FIELD).is_some_and(is_known)) {
            return Ok(());
        }
        let Value::Object(change) = json!({ FIELD: switch }) else { return Ok(()) };
        self.documents.write(Write::new(database, device, Edit::Patch(change))).await?;
        Ok(())
    }

    /// Lets the switch take calls from the others.
    async fn open(&self, api: &SwitchApi, asks_for_tickets: bool) -> Result<(), Error> {
        let text = to_hex(self.addresses.extension(asks_for_tickets).as_bytes());
        let answer =
            api.run(&format!("lua fipple_carriers.lua put addresses.switches {text}")).await?;
        if !answer.starts_with("+OK") {
            return Err(Error::Usage(format!(
                "the switch answers {:?}: run `fipple switch install` on it",
                answer.trim()
            )));
        }
        if !answer.contains("unchanged") {
            // What a node of an earlier release has told it about phones lacks their tickets.
            api.run(FLUSH_ALL).await?;
            api.run("reloadxml").await?;
        }
        Ok(())
    }

    /// Keeps the switch open to the others while members are upgraded, until it is canceled.
    async fn keep_open(&self, switch: &str, api: &SwitchApi) {
        let Some(mut members) = self.members.get().cloned() else { return };
        loop {
            let asks = tickets::all_give_tickets(&members.borrow_and_update());
            if let Err(error) = self.open(api, asks).await {
                tracing::warn!(switch, %error, "the switch cannot take calls from other switches");
                sleep(RETRY_PAUSE).await;
            } else if members.wait_for(|all| tickets::all_give_tickets(all) != asks).await.is_err()
            {
                return;
            }
        }
    }

    /// Notes where phones are as they register, until it is canceled.
    async fn follow(&self, switch: &str, api: &SwitchApi) {
        // Nobody has heard of phones that registered while no node was attached.
        let mut earlier = loop {
            match Directory::registrations(api).await {
                Ok(names) => break names,
                Err(error) => tracing::warn!(switch, %error, "cannot list the registered phones"),
            }
            sleep(RETRY_PAUSE).await;
        };
        loop {
            let woken = self.woken.notified();
            tokio::pin!(woken);
            woken.as_mut().enable();
            let moved = self.next(switch);
            let Some(name) = moved.as_ref().or(earlier.last()) else {
                woken.await;
                continue;
            };
            if let Err(error) = self.note(switch, name, moved.is_some()).await {
                tracing::warn!(switch, %error, "cannot note where a phone is");
                sleep(RETRY_PAUSE).await;
                continue;
            }
            match moved {
                None => drop(earlier.pop()),
                Some(name) => {
                    if let Some(waiting) = self.waiting().get_mut(switch) {
                        waiting.remove(&name);
                    }
                }
            }
        }
    }
}

#[async_trait]
impl SwitchService for Locations {
    fn subclasses(&self) -> &'static [&'static str] {
        &["sofia::register"]
    }

    fn event(&self, switch: &str, event: Event<'_>) {
        if self.addresses.0.len() < 2 {
            return;
        }
        if let Some(name) = event.get("from-user") {
            let mut waiting = self.waiting();
            let waiting = waiting.entry(switch.to_owned()).or_default();
            if waiting.len() < WAITING_MAX && waiting.insert(name.text().into_owned()) {
                self.woken.notify_waiters();
            }
        }
    }

    async fn serve(&self, switch: &str, api: SwitchApi) {
        if self.addresses.0.len() < 2 {
            return std::future::pending().await;
        }
        tokio::join!(self.keep_open(switch, &api), self.follow(switch, &api));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_phone_elsewhere_is_called_through_its_switch() {
        let address = |text: &str| -> SocketAddr { text.parse().unwrap() };
        let addresses = Addresses::new(BTreeMap::from([
            ("fs1".to_owned(), address("10.0.0.1:5080")),
            ("fs2".to_owned(), address("10.0.0.2:5080")),
        ]));
        let at = |switch: &str| {
            let device = json!({ FIELD: switch });
            addresses.elsewhere("fs1", device.as_object().unwrap())
        };
        assert_eq!(at("fs2"), Some(address("10.0.0.2:5080")));
        assert_eq!((at("fs1"), at("fs3")), (None, None));
        assert_eq!(addresses.elsewhere("fs1", &Map::new()), None);
        for asks_for_tickets in [false, true] {
            let extension = addresses.extension(asks_for_tickets);
            assert!(extension.contains("${acl(${sip_network_ip} 10.0.0.1/32,10.0.0.2/32)}"));
            assert_eq!(extension.contains(tickets::CONDITIONS), asks_for_tickets);
        }
    }

    #[test]
    fn the_other_switch_is_told_which_phone_rings_and_sends_it_no_order_to_answer() {
        let variables = leg_variables(Some(("101", "acme.example")), "f00d");
        assert!(variables.contains(&"sip_h_X-fipple-ticket=f00d".to_owned()));
        assert!(variables.contains(&"sip_auto_answer_suppress_notify=true".to_owned()));
        let (name, phone) = variables.last().unwrap().split_once('=').unwrap();
        assert_eq!(phone, "101@acme.example");
        assert!(EXTENSION.contains(&format!("<condition field=\"${{{name}}}\"")));
        assert_eq!(leg_variables(None, "f00d").len() + 1, variables.len());
    }
}
