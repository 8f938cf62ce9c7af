//! A system in a simulated world: real nodes with its documents, emulated switches, and its phones.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use fipple::config::Config as NodeConfig;
use fipple::limits::{RESTORED_BYTES, RESTORED_DOCUMENTS};
use fipple::switch::{Fallback, SwitchConfig};
use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::hearing::Heard;
use fipple_emulator::journal::Entry;
use fipple_emulator::pstn::Carrier;
use fipple_emulator::{Binding, Config, Disorder, InboundCall, Reply, RequestId};
use fipple_pbx::captions::CAPTIONS;
use fipple_pbx::catalog::Sip;
use fipple_pbx::catalog::stored::{ADDED, ADDED_PREFIX, Added};
use fipple_rest::account::AccountSwitches;
use fipple_rest::operator::RestoredDocument;
use fipple_services::backup::hash_of;
use fipple_services::backup::policy::goes_first;
use fipple_store::documents::{CLUSTER_DATABASE, SavedDocument, TYPE_INDEX};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::layout::{Control, Layout};
use super::moments::Moment;
use super::office::Trunk;
use super::outage::Outage;
use super::phones::Phones;
use super::stand_ins;
use super::system::System;
use super::unusable;
use crate::engine::{API_PORT, Api, EVENT_SOCKET_PORT, NodeState, Observer, Place, Seen, World};
use crate::error::Error;
use crate::faults::Faults;
use crate::network::LinkQuality;
use crate::office::ties::sip::{self, Dialogs};
use crate::trace::Trace;
use crate::{clock, flows, history};

/// Every performance has the same, so that only the fault tells two of them apart.
const SEED: u64 = 1;

/// Slower than a LAN. The world steps by the shortest latency, so a faster one takes more time.
const NETWORK: LinkQuality =
    LinkQuality { latency_min_ms: 10, latency_max_ms: 15, loss_ppm: 0, duplication_ppm: 0 };

/// How often phones, callers and tie lines act.
const TICK: Duration = Duration::from_millis(50);

/// The time between the starts of two switches, from which nodes tell which is older.
const SENIORITY: Duration = Duration::from_millis(500);

/// How long documents take to reach every node, and gateways and tie lines to come up.
const SETTLING: Duration = Duration::from_secs(25);

/// How long a node may take to start, or to answer a request.
const PATIENCE: Duration = Duration::from_secs(60);

/// How long each prompt and greeting plays.
const PROMPT: Duration = Duration::from_millis(300);

const EVENT_SOCKET_PASSWORD: &str = "ClueCon";
const OWN_ADDRESS: &str = "local_ip_v4";
const PHONE_PORT: u16 = 5060;
const TRUNK_PORT: u16 = 5080;

pub(super) struct Stage<'a> {
    pub(super) system: &'a System,
    pub(super) world: World,
    pub(super) phones: Phones,
    pub(super) ties: Dialogs,
    /// The legs on tie lines that have been told that a phone rings.
    ringing: BTreeSet<sip::Leg>,
    pub(super) outage: Option<Outage>,
    /// What switches have told phones that dial.
    pub(super) replies: BTreeMap<(usize, RequestId), Reply>,
    /// The trunk on which each office's DIDs arrive.
    inbound: BTreeMap<usize, &'a Trunk>,
    /// Set while the history is recorded.
    pub(super) narrator: Option<history::Switches>,
}

impl Observer for Option<history::Switches> {
    fn happened(&mut self, seen: &Seen<'_>, entry: &Entry) {
        if let Some(narrator) = self {
            narrator.happened(seen, entry);
        }
    }
}

impl<'a> Stage<'a> {
    /// Starts the system, and waits until it has settled.
    pub(super) fn new(system: &'a System, moment: &Moment) -> Result<Self, Error> {
        clock::begin_at(Duration::from_millis(moment.unix_ms));
        let mut stage = Self {
            system,
            world: build(system)?,
            phones: Phones::default(),
            ties: Dialogs::default(),
            ringing: BTreeSet::new(),
            outage: None,
            replies: BTreeMap::new(),
            inbound: BTreeMap::new(),
            narrator: None,
        };
        stage.start_nodes()?;
        stage.restore(moment)?;
        stage.wait(SETTLING);
        for office in system.dialed.iter().copied() {
            let path = format!("/v2/accounts/{}/switches", system.offices[office].id);
            let servers: AccountSwitches = stage.get(0, &path).map_err(unusable)?;
            stage.phones.plug_in(system, office, &servers);
            stage.choose_inbound_trunk(office);
        }
        stage.let_phones_answer(true);
        stage.wait(SETTLING / 2);
        Ok(stage)
    }

    fn start_nodes(&mut self) -> Result<(), Error> {
        let layout = &self.system.layout;
        for switch in 0..layout.switches.len() {
            if !matches!(layout.switches[switch].control, Control::Added) {
                layout.nodes_of(switch).into_iter().try_for_each(|it| self.world.start_node(it))?;
            }
            self.wait(SENIORITY);
        }
        for (node, machine) in layout.machines.iter().enumerate() {
            self.world.start_node(node)?;
            let is_up = |world: &mut World| (world.node_state(node) == NodeState::Up).then_some(());
            if self.world.eventually(PATIENCE, is_up).is_none() {
                let state = self.world.node_state(node);
                return Err(unusable(format!("the node of {} is {state:?}", machine.name)));
            }
        }
        Ok(())
    }

    /// Sends the documents as `fipple restore` does.
    fn restore(&mut self, moment: &Moment) -> Result<(), Error> {
        let added = added_switches(&self.system.layout, &self.world, moment);
        let mut all = Vec::from_iter(self.system.documents.iter().chain(&added));
        all.sort_by_key(|saved| !goes_first(saved));
        let mut batches = Vec::new();
        let mut batch = Vec::new();
        let mut bytes = 0;
        for saved in all.into_iter().map(|saved| json!(saved)) {
            let size = saved.to_string().len();
            if batch.len() == RESTORED_DOCUMENTS || bytes + size > RESTORED_BYTES {
                batches.push(std::mem::take(&mut batch));
                bytes = 0;
            }
            bytes += size;
            batch.push(saved);
        }
        batches.push(batch);
        let failed =
            |error: String| unusable(format!("the simulated cluster refuses the files: {error}"));
        for documents in batches {
            let data = json!({ "documents": documents, "keys": [], "trial": false });
            let send = |api: Api| async move { api.send("POST", "/v2/restore", &data).await };
            let restored: Vec<RestoredDocument> = self.request(0, send).map_err(failed)?;
            if let Some((saved, error)) =
                restored.iter().find_map(|it| Some((it, it.error.as_ref()?)))
            {
                return Err(failed(format!("{} {}: {error}", saved.database, saved.document)));
            }
        }
        for database in &self.system.stand_ins.with_audio {
            let audio = Bytes::from(stand_ins::audio());
            let path = format!("/v2/restore/audio/{database}/{}", hash_of(&audio));
            self.request(0, |api| async move { api.raw("POST", &path, audio).await })
                .map_err(failed)?;
        }
        Ok(())
    }

    /// No document says which trunk a DID belongs to. It is taken to be the first that the main
    /// site has.
    fn choose_inbound_trunk(&mut self, office: usize) {
        let layout = &self.system.layout;
        let is_at_main_site = |trunk: &&&Trunk| {
            let main =
                (0..layout.switches.len()).filter(|it| !layout.is_branch(layout.site_of(*it)));
            main.filter_map(|switch| self.world.switch(switch)).any(|switch| {
                trunk.gateways.iter().any(|gateway| switch.is_gateway_up(&gateway.name).is_some())
            })
        };
        let trunks = self.system.trunks_of(office);
        if let Some(trunk) = trunks.iter().find(is_at_main_site).or(trunks.first()) {
            self.inbound.insert(office, trunk);
        }
    }

    pub(super) fn inbound_trunk(&self, office: usize) -> Option<&'a Trunk> {
        self.inbound.get(&office).copied()
    }

    /// The switch to which a trunk's carrier sends a call: the one that is registered. Without a
    /// registration, it tries the switches that have the trunk, the oldest first.
    pub(super) fn deliver(
        &self,
        trunk: &Trunk,
        caller: &str,
        number: &str,
    ) -> Option<(usize, InboundCall)> {
        (0..self.world.switch_count()).find_map(|place| {
            let switch = self.world.switch(place)?;
            let mut usable = trunk
                .gateways
                .iter()
                .filter(|it| !it.registers || switch.is_gateway_registered(&it.name));
            let call =
                usable.find_map(|gateway| switch.carrier_call(&gateway.name, caller, number));
            Some((place, call?))
        })
    }

    /// Sets whether the people at the phones answer, or let them ring.
    pub(super) fn let_phones_answer(&mut self, is_answered: bool) {
        self.phones.set_habits(self.system, &mut self.world, self.outage.as_ref(), is_answered);
    }

    pub(super) fn break_down(&mut self, outage: &Outage) {
        let layout = &self.system.layout;
        let event =
            history::Event::new(history::Kind::Fault, Place::Client, "", outage.name(self.system));
        history::note(event.at(self.world.now()));
        let mut faults = Faults::default();
        outage.faults(layout).iter().for_each(|fault| faults.begin(&mut self.world, fault));
        for switch in 0..layout.switches.len() {
            for server in outage.silences(self.system, layout.site_of(switch)) {
                self.world.act(switch, |it, now| it.set_carrier(now, server, Carrier::Silent));
            }
        }
        self.outage = Some(outage.clone());
        self.let_phones_answer(true);
    }

    /// Lets a little time pass.
    pub(super) fn tick(&mut self) {
        self.world.run_until(self.world.now() + TICK, &mut self.narrator);
        self.ties.carry(&mut self.world);
        self.pass_on_ringing();
        for switch in 0..self.world.switch_count() {
            while let Some(reply) = self.world.next_reply(switch) {
                if !self.phones.hear(switch, &reply) {
                    self.replies.insert((switch, reply.request), reply);
                }
            }
        }
        self.phones.register(self.system, &mut self.world, self.outage.as_ref());
    }

    fn pass_on_ringing(&mut self) {
        let hears_ringing = |world: &World, (switch, uuid): &sip::Leg| {
            world.switch(*switch).is_some_and(|switch| switch.hears(uuid) == Heard::Ringing)
        };
        self.ringing.retain(|leg| self.ties.0.contains_key(leg));
        for (caller, dialog) in &self.ties.0 {
            let rings = dialog.callee.as_ref().is_some_and(|it| hears_ringing(&self.world, it));
            if rings && self.ringing.insert(caller.clone()) {
                sip::signal(&mut self.world, caller, Act::Rings);
            }
        }
    }

    pub(super) fn wait(&mut self, time: Duration) {
        let end = self.world.now() + time;
        while self.world.now() < end {
            self.tick();
        }
    }

    /// The `data` of a node's response.
    pub(super) fn get<T>(&mut self, node: usize, path: &str) -> Result<T, String>
    where
        T: DeserializeOwned + Send + 'static,
    {
        let path = path.to_owned();
        let body =
            self.request(node, |api| async move { api.raw("GET", &path, Bytes::new()).await })?;
        let envelope: Value = serde_json::from_slice(&body).map_err(|error| error.to_string())?;
        fipple_rest::read_data(&envelope).map_err(|error| error.to_string())
    }

    fn request<T: Send + 'static, Task>(
        &mut self,
        node: usize,
        task: impl FnOnce(Api) -> Task,
    ) -> Result<T, String>
    where
        Task: Future<Output = Result<T, String>> + Send + 'static,
    {
        let task = task(self.world.api(node));
        let mut pending = self.world.spawn(task);
        let end = self.world.now() + PATIENCE;
        while self.world.now() < end {
            self.tick();
            if let Some(result) = pending.take() {
                return result;
            }
        }
        Err("no answer in time".to_owned())
    }
}

fn build(system: &System) -> Result<World, Error> {
    let layout = &system.layout;
    let mut world = World::new(SEED, NETWORK, Trace::default())?;
    for (switch, place) in layout.switches.iter().enumerate() {
        world.add_switch(emulated_switch(system, switch)?)?;
        if place.is_public {
            world.make_public(switch);
        }
    }
    for (node, machine) in layout.machines.iter().enumerate() {
        let mut config = NodeConfig { zone: machine.zone.clone(), ..NodeConfig::default() };
        for (number, switch) in layout.switches.iter().enumerate() {
            if !matches!(switch.control, Control::Added) && layout.nodes_of(number).contains(&node)
            {
                config.switches.push(event_socket(layout, number));
                let address = world.sip_address(number);
                config.sip_addresses.insert(switch.name.clone(), (address, TRUNK_PORT).into());
                config.phone_addresses.insert(switch.name.clone(), (address, PHONE_PORT).into());
            }
        }
        if machine.is_edge { world.add_edge(config) } else { world.add_node(config) }?;
    }
    for (number, switch) in layout.switches.iter().enumerate() {
        if let Some(home) = switch.home() {
            world.add_keeper_of(home, number, event_socket(layout, number));
        }
        // Two branches are behind NAT routers, so their calls need a relay.
        let is_hidden = |it| layout.is_branch(layout.site_of(it)) && !layout.switches[it].is_public;
        for other in (0..layout.switches.len()).filter(|it| is_hidden(*it) && is_hidden(number)) {
            if layout.site_of(other) != layout.site_of(number) {
                world.set_cut(Place::Switch(number), Place::Switch(other), true);
            }
        }
    }
    Ok(world)
}

fn event_socket(layout: &Layout, switch: usize) -> SwitchConfig {
    SwitchConfig {
        name: layout.switches[switch].name.clone(),
        zone: layout.switches[switch].zone.clone(),
        address: format!("{}:{EVENT_SOCKET_PORT}", Place::Switch(switch)),
        password: EVENT_SOCKET_PASSWORD.to_owned(),
        fallback: Fallback::default(),
        fence: None,
    }
}

fn emulated_switch(system: &System, number: usize) -> Result<Config, Error> {
    let switch = &system.layout.switches[number];
    let nodes = system.layout.nodes_of(number).into_iter().map(|it| Place::Node(it).to_string());
    let keeper = switch.home().map(|_| format!("keeper{}", number + 1));
    let binding =
        |host| Binding::new(format!("{host}:{API_PORT}"), &switch.name, EVENT_SOCKET_PASSWORD);
    let mut config = Config {
        xml_dialplan: flows::dialplan()?,
        default_playback: PROMPT,
        disorder: Disorder { late_per_million: 0, repeated_sequence_per_million: 0 },
        panics_on_lua_error: false,
        ..Config::with_phones(nodes.chain(keeper).map(binding).collect())
    };
    // A leg to another switch waits for that switch's reply.
    let phones = system.offices.iter().flat_map(|office| &office.phones);
    let peers = phones.map(|phone| format!("{}**", phone.id)).chain(["fipple~*".to_owned()]);
    config.habits = peers.map(|it| (it, vec![Step::new(Duration::ZERO, Act::Tries)])).collect();
    // Nodes ask a self-managed switch for it, to tell phones and to see which machine it is on.
    let address = World::address_of_switch(number, switch.is_public);
    config.globals.retain(|(name, _)| name != OWN_ADDRESS);
    config.globals.push((OWN_ADDRESS.to_owned(), address.to_string()));
    let variables = ["fipple_emergency_gateway", "fipple_second_emergency_gateway"];
    let variables = variables.map(str::to_owned).into_iter();
    config.globals.extend(variables.zip(switch.emergency_gateways.iter().cloned()));
    config.globals.push(("tts_engine".to_owned(), CAPTIONS.to_owned()));
    let handwritten = system.handwritten_gateways(number).into_iter();
    config.own_gateways =
        handwritten.map(|name| (name.clone(), "192.168.0.9".to_owned())).collect();
    // Later than a phone, and with the digit that accepts a forwarded call.
    let called_party = [(50, Act::Rings), (1_500, Act::Answers), (1_000, Act::Presses("1".into()))];
    Ok(config.with_trunks(
        called_party.map(|(ms, act)| Step::new(Duration::from_millis(ms), act)).into(),
    ))
}

/// The documents of `fipple switch add`, with the simulated addresses.
fn added_switches(layout: &Layout, world: &World, moment: &Moment) -> Vec<SavedDocument> {
    let all = layout.switches.iter().enumerate();
    let all = all.filter(|(_, switch)| matches!(switch.control, Control::Added));
    let document = |(number, _)| {
        let SwitchConfig { name, zone, address, password, .. } = event_socket(layout, number);
        let sip = Sip {
            trunks: Some((world.sip_address(number), TRUNK_PORT).into()),
            phones: Some((world.sip_address(number), PHONE_PORT).into()),
            ..Sip::default()
        };
        let added_at_ms = moment.unix_ms + (SENIORITY * number as u32).as_millis() as u64;
        let added = json!(Added { address, zone, sip, added_at_ms });
        let mut fields = added.as_object().cloned().unwrap_or_default();
        fields.insert(TYPE_INDEX.to_owned(), ADDED.into());
        fields.insert("password".to_owned(), password.into());
        let document = format!("{ADDED_PREFIX}{name}");
        SavedDocument { database: CLUSTER_DATABASE.to_owned(), document, fields }
    };
    all.map(document).collect()
}
