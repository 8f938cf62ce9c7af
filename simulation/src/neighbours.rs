//! Other tenants: one whose web server works, many whose servers hang, and a program that takes all
//! connections.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple::Node;
use fipple_crdt::{Edit, Write};
use fipple_determinism::Stream;
use fipple_emulator::Time;
use serde_json::{Value, json};

use crate::engine::{CLIENT_ADDRESS, HANGING_PORT, Purpose, RestRequest, World};
use crate::history;
use crate::scenario::Neighbours as Settings;

/// The account whose web server works. Its ID comes after those of the others.
const HEALTHY: &str = "well";

/// When the accounts get their webhooks, and when they begin: the operator has allowed the address
/// of the web server by then.
const SET_UP: Time = Time(4_000_000);
const START: Time = Time(8_000_000);

/// All other tenants of one run.
pub(crate) struct Neighbours {
    settings: Settings,
    draw: Stream,
    /// Full members.
    nodes: Vec<usize>,
    end: Time,
    is_set_up: bool,
    next_second: Time,
    next_change: Time,
    count: u64,
    /// The documents of the healthy account that a node has acknowledged: which, and when.
    changes: BTreeMap<String, (usize, Time)>,
}

impl Neighbours {
    /// Tenants who use these nodes until a moment.
    pub(crate) fn new(settings: Settings, seed: u64, nodes: Vec<usize>, end: Time) -> Self {
        Self {
            settings,
            draw: Stream::new(seed, "neighbours"),
            nodes,
            end,
            is_set_up: false,
            next_second: START,
            next_change: START,
            count: 0,
            changes: BTreeMap::new(),
        }
    }

    pub(crate) fn changes(&self) -> &BTreeMap<String, (usize, Time)> {
        &self.changes
    }

    /// Does what is due.
    pub(crate) fn act(&mut self, world: &mut World) {
        let now = world.now();
        if self.settings == Settings::default() || !(SET_UP..self.end).contains(&now) {
            return;
        }
        if !std::mem::replace(&mut self.is_set_up, true) {
            self.set_up(world);
        }
        if now >= self.next_second {
            self.next_second = now + Duration::from_secs(1);
            for account in self.hanging() {
                self.create_device(world, &account);
            }
            self.ask_as_switch(world);
        }
        let Some(pause_us) = 100_000_000_u64.checked_div(self.settings.changes_per_100_s) else {
            return;
        };
        while now >= self.next_change {
            self.next_change = self.next_change + Duration::from_micros(pause_us);
            let created = self.create_device(world, HEALTHY);
            self.changes.extend(created.map(|(document, node)| (document, (node, now))));
        }
    }

    fn hanging(&self) -> Vec<String> {
        (0..self.settings.hanging_accounts).map(|number| format!("hanging{number}")).collect()
    }

    fn set_up(&mut self, world: &mut World) {
        let hanging = self.hanging().into_iter().map(|account| (account, HANGING_PORT));
        for (account, port) in hanging.chain([(HEALTHY.to_owned(), 80)]) {
            let webhook = json!({
                "pvt_type": "webhook", "uri": format!("http://{CLIENT_ADDRESS}:{port}/"),
                "hook": "object", "format": "json",
            });
            self.create(world, &account, "hook", webhook);
        }
        for node in &self.nodes {
            world.flood(*node, self.settings.flooding_connections);
        }
    }

    /// Asks each flooded node about a phone, with the password of a switch.
    fn ask_as_switch(&self, world: &mut World) {
        for node in self.nodes.iter().filter(|_| self.settings.flooding_connections > 0) {
            let form = "section=directory&action=sip_auth&user=201&domain=office.example";
            let (path, body) = ("/fetch".to_owned(), Some(form.to_owned()));
            world.send_rest(
                *node,
                RestRequest { method: "POST", path, body, purpose: Purpose::Fetch },
            );
        }
    }

    /// Returns the ID of the document, and the node that has acknowledged it.
    fn create_device(&mut self, world: &mut World, account: &str) -> Option<(String, usize)> {
        self.count += 1;
        let document = format!("d{}", self.count);
        let node = self.create(world, account, &document, json!({ "pvt_type": "device" }))?;
        Some((document, node))
    }

    fn create(
        &mut self,
        world: &mut World,
        account: &str,
        document: &str,
        fields: Value,
    ) -> Option<usize> {
        let edit = Edit::Create(fields.as_object().cloned().unwrap_or_default());
        let write = Write::new(format!("account.{account}"), document, edit);
        let write = async |node: &Node| node.documents().write(write).await.is_ok();
        let node =
            self.draw.choose(&self.nodes).filter(|node| world.ask(**node, write) == Some(true));
        let what = format!("create the document {document} of the account {account}");
        node.inspect(|node| history::note_write(**node, document, what)).copied()
    }
}
