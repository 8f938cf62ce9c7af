//! One account: its phones, numbers and trunks.

use std::collections::{BTreeMap, BTreeSet};

use fipple_callflow::engine::Node;
use fipple_callflow::gateway_name;
use fipple_callflow::number::{account_country, calling_code, normalized};
use fipple_emulator::registrar::Phone;
use fipple_model::{Account, Callflow, Device, Document, Fields, Party, User};
use fipple_pbx::accounts::types::{CALLFLOW, NUMBER, RESOURCE};
use fipple_store::documents::BROWSER_DEVICE;

use super::callflows::Callflows;
use super::stand_ins::SECRET;

/// A phone that registers.
pub(super) struct Handset {
    /// Its document's ID.
    pub(super) id: String,
    pub(super) name: String,
    /// `None` for the account's main zone.
    pub(super) zone: Option<String>,
    /// The emergency gateway that it tries before those of its switch.
    pub(super) emergency_gateway: Option<String>,
    pub(super) login: Phone,
}

pub(super) struct Gateway {
    /// Its name on the switches.
    pub(super) name: String,
    pub(super) server: String,
    pub(super) registers: bool,
}

pub(super) struct Trunk {
    pub(super) name: String,
    pub(super) gateways: Vec<Gateway>,
}

pub(super) struct Office {
    pub(super) id: String,
    pub(super) name: String,
    /// As they were saved, without stand-ins.
    pub(super) documents: BTreeMap<String, Fields>,
    pub(super) callflows: Callflows,
    pub(super) phones: Vec<Handset>,
    /// Its own enabled trunks, the preferred one first.
    pub(super) trunks: Vec<Trunk>,
    /// Its extensions, star codes and DIDs. The DIDs are in E.164.
    pub(super) numbers: BTreeSet<String>,
    country: String,
}

impl Office {
    /// `None` if the account's own document is missing. Its phones get ports from `next_port` on.
    pub(super) fn new(
        id: &str,
        documents: BTreeMap<String, Fields>,
        next_port: &mut u16,
    ) -> Option<Self> {
        let account = documents.get(id)?;
        let country = account_country(account);
        let callflows = of_kind(&documents, CALLFLOW).flat_map(|(_, it)| Callflow(it).numbers());
        let dids = of_kind(&documents, NUMBER).filter_map(|(_, it)| it.get("pvt_number")?.as_str());
        let numbers = callflows.chain(dids).filter(|number| *number != "no_match");
        let mut phones: Vec<_> = of_kind(&documents, "device")
            .filter_map(|(device, _)| Handset::new(device, id, &documents))
            .collect();
        phones.sort_by(|one, other| one.login.user.cmp(&other.login.user));
        for phone in &mut phones {
            phone.login.port = *next_port;
            *next_port = next_port.wrapping_add(1);
        }
        Some(Self {
            id: id.to_owned(),
            name: Account::new(id, account).name().to_owned(),
            callflows: Callflows::new(&country, &documents),
            numbers: numbers.map(|number| normalized(number, &country)).collect(),
            trunks: trunks(id, &documents),
            phones,
            country,
            documents,
        })
    }

    pub(super) fn account(&self) -> Account<'_> {
        Account::new(&self.id, &self.documents[&self.id])
    }

    pub(super) fn dids(&self) -> impl Iterator<Item = &String> {
        self.numbers.iter().filter(|number| number.starts_with('+'))
    }

    /// Both work on every phone. This is the one that people there know.
    pub(super) fn emergency_number(&self) -> &'static str {
        if calling_code(&self.country) == "1" { "911" } else { "112" }
    }

    /// A neighbor's number: one of the account's own, with a digit changed.
    pub(super) fn outside_number(&self) -> Option<String> {
        let caller_id = self.account().settings().caller_id("external").number;
        let own = self.dids().next().cloned().unwrap_or(normalized(caller_id, &self.country));
        // The last digits may be an extension within a block of DIDs.
        let place = own.len().checked_sub(5).filter(|_| own.starts_with('+') && own.is_ascii())?;
        let mut changed =
            (2..10).map(|digit| format!("{}{digit}{}", &own[..place], &own[place + 1..]));
        changed.find(|number| {
            *number != own
                && !self.numbers.contains(number)
                && !self.callflows.routing.has_number(number)
        })
    }

    /// Whether a step names this phone, or its owner.
    pub(super) fn is_about(&self, step: &Node, phone: usize) -> bool {
        let id = &self.phones[phone].id;
        let owner = Device::new(id, &self.documents[id]).owner_id();
        step.id() == id.as_str() || Some(step.id()) == owner
    }

    pub(super) fn mailboxes(&self) -> impl Iterator<Item = &String> {
        of_kind(&self.documents, "vmbox").map(|(id, _)| id)
    }

    /// A step's module, with the name of the document that it is about.
    pub(super) fn label(&self, step: &Node) -> String {
        match step.id() {
            "" => step.module.clone(),
            id => format!("{} \"{}\"", step.module, self.name_of(id)),
        }
    }

    /// The name of one of its documents, or else this text.
    pub(super) fn name_of(&self, id: &str) -> String {
        let name = self.documents.get(id).map(|fields| Document(fields).display_name());
        name.filter(|name| !name.is_empty()).unwrap_or_else(|| id.to_owned())
    }
}

impl Handset {
    fn new(id: &str, account: &str, documents: &BTreeMap<String, Fields>) -> Option<Self> {
        let device = Device::new(id, &documents[id]);
        let user = device.user_id().and_then(|id| documents.get(id));
        let owner = device.owner_id().and_then(|id| Some(User::new(id, documents.get(id)?)));
        let party = Party::of(device.fields, user, &documents[account]);
        let login = device.login().filter(|_| party.is_enabled())?;
        if id.starts_with(BROWSER_DEVICE) {
            return None;
        }
        let realm = Account::new(account, &documents[account]).realm();
        let mut phone = Phone::new(login, realm).with_password(SECRET);
        id.clone_into(&mut phone.call_id);
        if let Some(network) = party.networks().and_then(|mut networks| networks.next()) {
            network.split('/').next().unwrap_or_default().clone_into(&mut phone.ip);
        }
        Some(Self {
            id: id.to_owned(),
            name: if device.name().is_empty() { login } else { device.name() }.to_owned(),
            zone: device.zone(owner).map(str::to_owned),
            emergency_gateway: party.emergency_gateway().map(str::to_owned),
            login: phone,
        })
    }
}

fn of_kind<'a>(
    documents: &'a BTreeMap<String, Fields>,
    kind: &'a str,
) -> impl Iterator<Item = (&'a String, &'a Fields)> {
    documents.iter().filter(move |(_, fields)| Document(fields).is_a(kind))
}

fn trunks(account: &str, documents: &BTreeMap<String, Fields>) -> Vec<Trunk> {
    let all = of_kind(documents, RESOURCE).map(|(id, fields)| fipple_model::Trunk::new(id, fields));
    let mut all: Vec<_> = all.filter(|trunk| trunk.is_enabled() && trunk.takes_calls()).collect();
    all.sort_by_key(|it| (it.weight().unwrap_or(fipple_model::Trunk::USUAL_WEIGHT), it.name()));
    let gateway = |gateway: fipple_model::Gateway<'_>| Gateway {
        name: gateway_name(account, gateway.trunk.id, gateway.index),
        server: gateway.outbound_proxy().unwrap_or(gateway.server()).to_owned(),
        registers: gateway.registers(),
    };
    let trunk = |trunk: fipple_model::Trunk<'_>| Trunk {
        name: trunk.name().to_owned(),
        gateways: trunk.gateways().map(gateway).collect(),
    };
    all.into_iter().map(trunk).collect()
}
