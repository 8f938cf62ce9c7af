//! The gateways of the profile `external`, from the files that `fipple_carriers.lua` writes.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use roxmltree::Document;

use super::Carrier;
use super::gateway::{Change, Gateway};
use crate::cause::Cause;
use crate::custom::Contents;
use crate::switch::{Switch, Timer};

/// How often mod_sofia looks at its gateways.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The events that scripts can still read. They look five times a second.
const EVENTS_MAX: usize = 256;

#[derive(Debug, Default)]
pub(super) struct Gateways {
    running: BTreeMap<String, Gateway>,
    /// The latest `sofia::gateway_state` events, each with its number, as lines of headers.
    events: VecDeque<(u64, String)>,
}

impl Gateways {
    pub(super) fn get(&self, name: &str) -> Option<&Gateway> {
        self.running.get(name)
    }
}

impl Switch {
    /// Whether a carrier has accepted this gateway's registration.
    pub fn is_gateway_registered(&self, gateway: &str) -> bool {
        self.pstn.gateways.get(gateway).is_some_and(Gateway::is_registered)
    }

    /// Whether the switch sends calls to a gateway; `None` if it lacks it.
    pub fn is_gateway_up(&self, gateway: &str) -> Option<bool> {
        self.pstn.gateways.get(gateway).map(Gateway::is_up)
    }

    /// Why `sofia/gateway/<name>` gets no leg, if it gets none.
    pub(crate) fn gateway_refusal(&self, name: &str) -> Option<Cause> {
        match self.is_gateway_up(name) {
            None if self.has_trunks() || name == "none" => Some(Cause::named("INVALID_GATEWAY")),
            Some(false) => Some(Cause::named("GATEWAY_DOWN")),
            _ => None,
        }
    }

    /// Starts the profile.
    pub(crate) fn restart_gateways(&mut self) {
        if !self.has_trunks() {
            return;
        }
        self.pstn.gateways = Gateways::default();
        for (name, server) in &self.config.own_gateways {
            let gateway = Gateway::new([("proxy".into(), server.clone())].into(), self.now);
            self.pstn.gateways.running.insert(name.clone(), gateway);
        }
        self.start_gateways(None);
        self.arm(self.now + CHECK_INTERVAL, Timer::Gateways);
    }

    /// Starts the gateways in the files that do not run yet: all, or the one with this name.
    pub(crate) fn start_gateways(&mut self, wanted: Option<&str>) {
        if !self.has_trunks() {
            return;
        }
        let files = self.disk.files(self.config.global("storage_dir"), "fipple_gateways.");
        let files = files.filter(|(name, _)| name.ends_with(".xml") && !name.contains(".ties."));
        for xml in files.filter_map(|(_, text)| Document::parse(text).ok()) {
            let all = xml.root_element().children().filter_map(|it| Gateway::read(it, self.now));
            for (name, gateway) in all.filter(|(name, _)| wanted.is_none_or(|it| it == name)) {
                self.pstn.gateways.running.entry(name).or_insert(gateway);
            }
        }
        // mod_sofia reloads the whole configuration for this.
        self.read_stored_extensions();
        self.check_gateways();
    }

    pub(crate) fn gateways_timeout(&mut self) {
        self.check_gateways();
        self.arm(self.now + CHECK_INTERVAL, Timer::Gateways);
    }

    fn check_gateways(&mut self) {
        let timeout = self.config.external_profile.reply_timeout();
        let mut running = std::mem::take(&mut self.pstn.gateways.running);
        for (name, gateway) in &mut running {
            let answers = self.pstn.carrier(gateway.server().ip()) != Carrier::Silent;
            if let Some(change) = gateway.check(self.now, answers, timeout) {
                self.report_gateway(name, gateway, change);
            }
        }
        self.pstn.gateways.running = running;
    }

    fn report_gateway(&mut self, name: &str, gateway: &Gateway, change: Change) {
        let status = if gateway.is_up() { "UP" } else { "DOWN" };
        let mut headers = vec![("Gateway", name), ("State", change.state), ("Ping-Status", status)];
        let ip = gateway.server().ip().to_string();
        let port = gateway.server().port().to_string();
        if gateway.is_registered() {
            headers.extend([("Register-Network-IP", &*ip), ("Register-Network-Port", &*port)]);
        }
        if let Some((status, phrase)) = change.response {
            headers.extend([("Phrase", phrase), ("Status", status)]);
        }
        let origin = ("sofia_reg.c", "sofia_reg_fire_custom_gateway_state_event", "156");
        let contents = Contents { before: &headers, ..Contents::default() };
        self.fire_custom("sofia::gateway_state", origin, contents);
        let events = &mut self.pstn.gateways.events;
        let number = events.back().map_or(1, |(last, _)| last + 1);
        if events.len() == EVENTS_MAX {
            events.pop_front();
        }
        let lines = headers.iter().map(|(name, value)| format!("{name}: {value}\n"));
        events.push_back((number, lines.collect()));
    }

    /// For a script's `EventConsumer`: the event that follows the one with the number `after`, with
    /// its own number in the first line. Without `after`, only the number of the latest.
    pub(crate) fn gateway_event(&self, after: Option<u64>) -> Option<String> {
        let events = &self.pstn.gateways.events;
        let Some(after) = after else {
            return Some(events.back().map_or(0, |(number, _)| *number).to_string());
        };
        let (number, headers) = events.iter().find(|(number, _)| *number > after)?;
        Some(format!("{number}\n{headers}"))
    }

    /// The reply to a `sofia` command; `None` unless it is about these gateways.
    pub(crate) fn api_gateways(&mut self, words: &[&str]) -> Option<String> {
        self.config.pstn.as_ref()?;
        let running = &mut self.pstn.gateways.running;
        match *words {
            ["xmlstatus", "gateway"] => {
                let all = running.iter().map(|(name, gateway)| gateway.status(name, self.now));
                return Some(format!("<gateways>\n{}</gateways>\n", String::from_iter(all)));
            }
            ["xmlstatus", "gateway", name] => {
                let status = running.get(name).map(|gateway| gateway.status(name, self.now));
                return Some(status.unwrap_or_else(|| "Invalid Gateway!\n".into()));
            }
            ["profile", "external", "gwlist", state] => {
                let listed =
                    running.iter().filter(|(_, gateway)| gateway.is_up() == (state == "up"));
                return Some(listed.map(|(name, _)| format!("{name} ")).collect());
            }
            ["profile", "external", "startgw", name] => self.start_gateways(Some(name)),
            ["profile", "external", "killgw", name] => drop(running.remove(name)?),
            ["profile", "external", "register", name] => running.get_mut(name)?.register(self.now),
            _ => return None,
        }
        Some("+OK\n".into())
    }

    /// `sofia_gateway_data <gateway> ivar <variable>`
    pub(crate) fn api_gateway_data(&self, argument: &str) -> String {
        let words: Vec<_> = argument.split_ascii_whitespace().collect();
        let [name, _, variable] = words[..] else { return "-ERR Parameter missing\n".into() };
        let gateway = self.pstn.gateways.get(name);
        gateway.map_or("-ERR Invalid gateway\n", |gateway| gateway.get(variable)).to_owned()
    }
}
