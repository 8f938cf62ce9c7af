//! A leg, as `uuid_dump` describes it.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use fipple_pbx::records::first_variable;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::variables::{PHONE_IP, SRTP_RECOVERIES, STANDS_IN};

/// The headers that a transfer changes, by their part in `fipple_recovery.lua`'s variables.
const FIRST: [(&str, &str); 3] = [
    ("caller", "Caller-Caller-ID-Number"),
    ("called", "Caller-Destination-Number"),
    ("dialed", "Other-Leg-Destination-Number"),
];

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Leg {
    headers: BTreeMap<String, String>,
    pub(super) variables: BTreeMap<String, String>,
}

impl Leg {
    /// None unless it is the JSON of a leg that has not hung up.
    pub(super) fn read(dump: &str) -> Option<Self> {
        const KEPT: [&str; 5] =
            ["Unique-ID", "Answer-State", "Call-Direction", "Caller-", "Other-Leg-Destination"];
        let mut leg = Self::default();
        for (name, value) in serde_json::from_str::<BTreeMap<String, Value>>(dump).ok()? {
            let value = match value {
                Value::String(text) => text,
                Value::Array(all) => {
                    let all: Vec<_> = all.iter().filter_map(Value::as_str).collect();
                    format!("ARRAY::{}", all.join("|:"))
                }
                _ => continue,
            };
            if let Some(variable) = name.strip_prefix("variable_") {
                leg.variables.insert(variable.to_owned(), value);
            } else if KEPT.iter().any(|start| name.starts_with(start)) {
                leg.headers.insert(name, value);
            }
        }
        (leg.header("Answer-State") != "hangup" && !leg.uuid().is_empty()).then_some(leg)
    }

    /// Keeps the parties of its first reading for its CDR: a dump shows only the latest ones.
    pub(super) fn keep_first_parties(&mut self, known: &Self) {
        for (part, header) in FIRST {
            let name = first_variable(part, self.uuid());
            let first = known.get(&name).unwrap_or(known.header(header));
            let is_changed = !first.is_empty() && first != self.header(header);
            if is_changed && (part != "dialed" || self.is_outbound()) {
                self.variables.entry(name).or_insert_with(|| first.to_owned());
            }
        }
    }

    pub(super) fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }

    pub(super) fn get(&self, variable: &str) -> Option<&str> {
        self.variables.get(variable).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// Replaces a text in all variables.
    pub(crate) fn replace(&mut self, old: &str, new: &str) {
        let found = self.variables.values_mut().filter(|value| value.contains(old));
        found.for_each(|value| *value = value.replace(old, new));
    }

    /// A new leg in the same dialog that belongs to no call: it has no hooks, account or CDR.
    pub(super) fn dialog_only(&self) -> Self {
        const OF_THE_CALL: [&str; 5] = ["fipple_", "api_", "execute_on_", "exec_after_", "bridge_"];
        let (mut leg, uuid) = (self.clone(), format!("bye-{}", self.uuid()));
        leg.variables.retain(|name, _| {
            [STANDS_IN, PHONE_IP, SRTP_RECOVERIES].contains(&name.as_str())
                || !OF_THE_CALL.iter().any(|start| name.starts_with(start))
        });
        let own = [("uuid", &*uuid), ("call_uuid", &uuid), ("process_cdr", "false")];
        leg.variables.extend(own.map(|(name, value)| (name.into(), value.into())));
        leg.headers.insert("Unique-ID".into(), uuid);
        leg
    }

    pub(super) fn uuid(&self) -> &str {
        self.header("Unique-ID")
    }

    /// In Unix microseconds; 0 if the moment has not come.
    pub(super) fn time(&self, moment: &str) -> u64 {
        self.header(&format!("Caller-Channel-{moment}-Time")).parse().unwrap_or_default()
    }

    pub(super) fn is_outbound(&self) -> bool {
        self.header("Call-Direction") == "outbound"
    }

    pub(super) fn is_answered(&self) -> bool {
        self.header("Answer-State") == "answered"
    }

    pub(super) fn is_emergency(&self) -> bool {
        self.fipple_emergency_number().is_some()
    }

    pub(crate) fn is_prepaid(&self) -> bool {
        self.fipple_payers().is_some()
    }

    /// Whether a node controls it, and can repeat its step.
    pub(super) fn is_call(&self) -> bool {
        self.fipple_epoch().is_some()
    }

    /// An inbound leg knows its own tag only after the ACK, for which no event comes.
    pub(super) fn awaits_ack(&self) -> bool {
        let has_tag = |end| self.get(end).is_some_and(|header| header.contains("tag="));
        self.is_answered()
            && self.sip_call_id().is_some()
            && !(has_tag("sip_full_from") && has_tag("sip_full_to"))
    }

    /// Whether a new switch can continue its dialog. A browser's DTLS keys are in no variable.
    pub(super) fn has_dialog(&self) -> bool {
        self.is_answered()
            && !self.awaits_ack()
            && self.peer().is_some()
            && ["udp", "tcp", "tls"].contains(&&*self.transport())
            && self.rtp_local_sdp_str().is_some_and(|sdp| !sdp.contains("a=fingerprint"))
    }

    /// A fax cannot continue in the middle of a page.
    pub(super) fn is_fax(&self) -> bool {
        self.rtp_local_sdp_str().is_some_and(|sdp| sdp.contains("m=image"))
            || matches!(self.current_application(), Some("rxfax" | "txfax"))
    }

    /// Not by its call state, which is `ACTIVE` after a recovery.
    pub(super) fn is_holding(&self) -> bool {
        let sdp = self.switch_r_sdp().unwrap_or_default();
        ["a=sendonly", "a=inactive"].iter().any(|direction| sdp.contains(direction))
    }

    pub(super) fn partner(&self) -> Option<&str> {
        self.bridge_to().or(self.recovered_with())
    }

    /// The transport and the sender in the top Via of its last transaction.
    fn via(&self) -> Option<(&str, &str)> {
        let (transport, rest) = self.sip_full_via()?.strip_prefix("SIP/2.0/")?.split_once(' ')?;
        Some((transport, rest.split([';', ',']).next()?))
    }

    pub(super) fn transport(&self) -> String {
        self.stand_in_transport()
            .or(self.via().map(|(it, _)| it))
            .unwrap_or_default()
            .to_lowercase()
    }

    /// Where the peer's packets come from.
    pub(super) fn peer(&self) -> Option<SocketAddr> {
        self.address("sip_network")
    }

    fn address(&self, prefix: &str) -> Option<SocketAddr> {
        let usual = if self.transport() == "tls" { 5061 } else { 5060 };
        let part = |name| self.get(&format!("{prefix}_{name}"));
        let ip = part("ip").or(part("host"))?.trim_matches(['[', ']']).parse().ok()?;
        Some(SocketAddr::new(ip, part("port").map_or(Some(usual), |port| port.parse().ok())?))
    }

    /// Where the phone's own packets come from, also if the stand-in has answered for it.
    pub(super) fn phone_ip(&self) -> Option<IpAddr> {
        self.stand_in_for().and_then(|ip| ip.parse().ok()).or(self.peer().map(|peer| peer.ip()))
    }

    /// Whether [`Leg::route`] needs no test: UDP, or a server.
    pub(super) fn is_always_reachable(&self) -> bool {
        self.transport() == "udp"
            || !self.sofia_profile_name().is_some_and(|name| name.starts_with("internal"))
    }

    /// Where the peer may be reached. None behind a NAT, where it has to open a connection.
    pub(super) fn route(&self) -> Option<SocketAddr> {
        let peer = self.peer().filter(|_| self.stand_in_transport().is_none())?;
        // NAT detection can replace a called phone's Contact by its source port.
        let dialed = self.sip_req_uri().and_then(|uri| uri.split(['@', ';']).nth(1)?.parse().ok());
        let contacts = [self.address("sip_contact"), dialed].into_iter().flatten();
        let contact = contacts.filter(|it| it.ip() == peer.ip()).min_by_key(|it| *it == peer);
        match self.transport() == "udp" || self.is_always_reachable() && self.is_outbound() {
            true => Some(peer),
            false => contact.or(self.is_always_reachable().then_some(peer)),
        }
    }

    /// The switch's and the peer's end of the dialog. From and To are those of the last
    /// transaction, and its Via tells who began that.
    pub(super) fn ends(&self, own: &[IpAddr]) -> Option<(&str, &str)> {
        if let Some(ends) = self.sip_force_full_from().zip(self.sip_force_full_to()) {
            return Some(ends);
        }
        let (from, to, (_, sender)) = (self.sip_full_from()?, self.sip_full_to()?, self.via()?);
        let bare = || Some((sender.trim_matches(['[', ']']).parse::<IpAddr>().ok()?, 5060).into());
        let sender = sender.parse::<SocketAddr>().ok().or_else(bare);
        let is_own = sender.is_some_and(|it| own.contains(&it.ip()) && Some(it) != self.peer());
        Some(if is_own { (from, to) } else { (to, from) })
    }
}
