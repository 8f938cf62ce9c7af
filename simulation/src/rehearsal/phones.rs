//! The phones on a stage. Each has the primary and the backup that its account's setup
//! instructions name, and turns to the other when a request times out.

use std::collections::BTreeMap;
use std::time::Duration;

use fipple_emulator::far_end::{Act, Step};
use fipple_emulator::registrar::Phone;
use fipple_emulator::{Reply, RequestId, Time};
use fipple_rest::account::AccountSwitches;

use super::outage::Outage;
use super::system::System;
use crate::engine::World;

/// SIP's timers B and F.
pub(super) const SIP_TIMEOUT: Duration = Duration::from_secs(32);

/// A phone: the number of its office, and its place among that office's phones.
pub(super) type PhoneId = (usize, usize);

pub(super) struct Plugged {
    pub(super) login: Phone,
    pub(super) site: String,
    /// Its switches, the one that it uses first.
    servers: Vec<usize>,
    /// When it registers, or gives up on a silent switch.
    due: Time,
    is_timing_out: bool,
    /// The SIP status with which its last REGISTER was refused.
    pub(super) refusal: Option<u16>,
}

#[derive(Default)]
pub(super) struct Phones {
    pub(super) all: BTreeMap<PhoneId, Plugged>,
    registering: BTreeMap<(usize, RequestId), PhoneId>,
    /// Whether some phones have a proxy or an unknown address as their server.
    pub(super) have_proxy: bool,
}

impl Plugged {
    fn reaches(
        &self,
        switch: usize,
        system: &System,
        world: &World,
        outage: Option<&Outage>,
    ) -> bool {
        let site = system.layout.site_of(switch);
        world.switch(switch).is_some() && outage.is_none_or(|it| !it.separates(&self.site, site))
    }

    /// The switch that takes its next request, and whether one has to time out first.
    pub(super) fn server(
        &self,
        system: &System,
        world: &World,
        outage: Option<&Outage>,
    ) -> Option<(usize, bool)> {
        let place = self.servers.iter().position(|it| self.reaches(*it, system, world, outage))?;
        Some((self.servers[place], place > 0))
    }

    /// Uses this switch from now on.
    pub(super) fn turn_to(&mut self, switch: usize) {
        self.servers.sort_by_key(|server| *server != switch);
    }
}

impl Phones {
    pub(super) fn plug_in(&mut self, system: &System, office: usize, offer: &AccountSwitches) {
        let layout = &system.layout;
        for (place, phone) in system.offices[office].phones.iter().enumerate() {
            let own = offer.zones.iter().find(|zone| Some(&zone.zone) == phone.zone.as_ref());
            let zone = own.or(offer.zones.first());
            let given = zone.into_iter().flat_map(|zone| zone.primary.iter().chain(&zone.backup));
            let named = given.map(|server| layout.switch_named(server.switch.as_ref()?));
            let servers = named.collect::<Option<Vec<_>>>().unwrap_or_else(|| {
                self.have_proxy = true;
                let is_near =
                    |it: &usize| zone.is_some_and(|z| layout.switches[*it].zone == z.zone);
                (0..layout.switches.len()).filter(is_near).collect()
            });
            let expiry_s = zone.map_or(120, |zone| zone.expiry_seconds);
            let plugged = Plugged {
                login: Phone {
                    expires: Duration::from_secs(expiry_s.into()),
                    ..phone.login.clone()
                },
                site: layout.site_of(servers.first().copied().unwrap_or(0)).to_owned(),
                servers,
                due: Time(0),
                is_timing_out: false,
                refusal: None,
            };
            self.all.insert((office, place), plugged);
        }
    }

    /// Sets what each phone does when a switch calls it.
    pub(super) fn set_habits(
        &self,
        system: &System,
        world: &mut World,
        outage: Option<&Outage>,
        is_answered: bool,
    ) {
        let mut steps = vec![Step::new(Duration::from_millis(50), Act::Rings)];
        steps.extend(is_answered.then(|| Step::new(Duration::from_millis(500), Act::Answers)));
        for phone in self.all.values() {
            for switch in phone.servers.iter().copied() {
                let is_reached = phone.reaches(switch, system, world, outage);
                let steps = if is_reached { steps.clone() } else { Vec::new() };
                world.act(switch, |switch, _| switch.set_habits(&phone.login.address(), steps));
            }
        }
    }

    /// Renews the registrations that are due.
    pub(super) fn register(&mut self, system: &System, world: &mut World, outage: Option<&Outage>) {
        let now = world.now();
        for (id, phone) in self.all.iter_mut().filter(|(_, phone)| phone.due <= now) {
            match phone.server(system, world, outage) {
                Some((switch, is_backup)) if !is_backup || phone.is_timing_out => {
                    phone.turn_to(switch);
                    phone.is_timing_out = false;
                    phone.due = now + phone.login.expires;
                    let request = world.act(switch, |switch, now| switch.log_in(now, &phone.login));
                    self.registering.extend(request.map(|request| ((switch, request), *id)));
                }
                _ => {
                    phone.is_timing_out = true;
                    phone.due = now + SIP_TIMEOUT;
                }
            }
        }
    }

    /// Returns whether the reply was to a REGISTER.
    pub(super) fn hear(&mut self, switch: usize, reply: &Reply) -> bool {
        let id = self.registering.remove(&(switch, reply.request));
        let Some(phone) = id.and_then(|id| self.all.get_mut(&id)) else { return false };
        phone.refusal = Some(reply.status).filter(|status| *status != 200);
        true
    }
}
