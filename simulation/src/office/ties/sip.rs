//! SIP between switches: carries their registrations, and joins the two legs of each call.
//!
//! A message takes one tick, and passes unless the link is cut in either direction.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use fipple_emulator::far_end::Act;
use fipple_emulator::{Cause, InboundCall, Time, Uuid};

use crate::engine::{Place, World};

/// The profiles' `timer-T1X64`.
const INVITE_TIMEOUT: Duration = Duration::from_secs(5);

/// A switch, and a leg on it.
pub(crate) type Leg = (usize, Uuid);

/// The address of a switch's trunk profile.
pub(crate) fn address_of(switch: usize) -> SocketAddr {
    ([10, 0, 1, switch as u8 + 1], 5080).into()
}

fn switch_at(address: SocketAddr) -> Option<usize> {
    if let Place::Switch(switch) = Place::at(address.ip())? { Some(switch) } else { None }
}

pub(crate) struct Dialog {
    invited: Time,
    peer: usize,
    pub(super) has_tls: bool,
    /// None until the INVITE has arrived.
    pub(crate) callee: Option<Leg>,
}

/// The calls between switches, by their outbound legs.
#[derive(Default)]
pub(crate) struct Dialogs(pub(crate) BTreeMap<Leg, Dialog>);

impl Dialogs {
    pub(crate) fn carry(&mut self, world: &mut World) {
        self.0.retain(|caller, dialog| dialog.advance(caller, world));
        for number in 0..world.switch_count() {
            register(world, number);
            let Some(switch) = world.switch(number) else { continue };
            for uuid in switch.living_channels() {
                let uri = switch.channel_variable(uuid, "sip_destination_url").unwrap_or_default();
                let address = uri.split(['@', ';']).nth(1).and_then(|it| it.parse().ok());
                if let Some(peer) = address.and_then(switch_at) {
                    let has_tls = uri.contains(";transport=tls");
                    let dialog = Dialog { invited: world.now(), peer, has_tls, callee: None };
                    self.0.entry((number, uuid.clone())).or_insert(dialog);
                }
            }
        }
    }
}

fn register(world: &mut World, from: usize) {
    for request in world.act(from, |switch, now| switch.due_registers(now)).unwrap_or_default() {
        let source = SocketAddr::new(world.sip_address(from), request.proxy.port());
        let reply = switch_at(request.proxy)
            .filter(|to| world.are_switches_linked(from, *to))
            .and_then(|to| world.act(to, |peer, now| peer.accept_register(now, &request, source)));
        world.act(from, |switch, now| switch.finish_register(now, &request, reply == Some(true)));
    }
}

/// Whether a leg has been answered, or the cause with which it has ended.
pub(super) fn progress(world: &World, (switch, uuid): &Leg) -> Result<bool, &'static str> {
    let call = world.switch(*switch).and_then(|it| it.ledger().call(uuid)).ok_or("CRASH")?;
    if call.hung_up_by.is_some() { Err(call.cause) } else { Ok(call.answered.is_some()) }
}

/// Does nothing if the leg has ended.
pub(crate) fn signal(world: &mut World, (switch, uuid): &Leg, act: Act) {
    world.act(*switch, |switch, now| switch.far_end_does(now, uuid, act).ok());
}

impl Dialog {
    /// Passes on what has changed at either end. Returns whether the dialog continues.
    fn advance(&mut self, caller: &Leg, world: &mut World) -> bool {
        let is_linked = world.are_switches_linked(caller.0, self.peer);
        let Some(callee) = &self.callee else {
            if progress(world, caller).is_err() {
                return false;
            } else if world.now() >= self.invited + INVITE_TIMEOUT {
                signal(world, caller, Act::Rejects(408, None));
            } else if is_linked {
                self.callee = self.invite(caller, world);
            }
            return true;
        };
        match (progress(world, caller), progress(world, callee)) {
            (Err(_), Err(_)) => return false,
            _ if !is_linked => {}
            (Err(_), Ok(_)) => signal(world, callee, Act::HangsUp),
            (Ok(_), Err(cause)) => signal(world, caller, Act::Refuses(Cause::named(cause))),
            (Ok(false), Ok(true)) => signal(world, caller, Act::Answers),
            (Ok(_), Ok(_)) => {}
        }
        true
    }

    fn invite(&self, (from, uuid): &Leg, world: &mut World) -> Option<Leg> {
        let switch = world.switch(*from)?;
        let (leg, mut variables) = (switch.ledger().call(uuid)?, switch.custom_headers(uuid));
        variables.push(("sip_network_ip".into(), world.sip_address(*from).to_string()));
        let call = InboundCall::new(&leg.caller, &leg.destination);
        let call = InboundCall { context: "public".into(), variables, ..call };
        Some((self.peer, world.act(self.peer, |peer, now| peer.inbound_call(now, &call))?.ok()?))
    }
}
