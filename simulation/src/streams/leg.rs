//! A leg that an emulated switch dials to a node, on the simulated network.

use std::collections::VecDeque;
use std::sync::Arc;

use fipple::net::datagrams;
use fipple_emulator::stream_leg::{StreamLeg, Tick};
use quinn::AsyncUdpSocket;

use super::program::number_of;
use crate::engine::World;

pub(super) struct Leg {
    /// The caller's channel.
    pub(super) call: String,
    switch: usize,
    socket: Arc<dyn AsyncUdpSocket>,
    leg: StreamLeg,
}

impl Leg {
    /// None if the channel is no leg to a node.
    pub(super) fn dial(world: &World, number: usize, uuid: &str) -> Option<Self> {
        let switch = world.switch(number).filter(|switch| StreamLeg::is_dialed(switch, uuid))?;
        let socket = world.bind_udp_at_switch(number)?;
        let leg = StreamLeg::dial(switch, uuid, socket.local_addr().ok()?, world.now())?;
        let call = switch.channel_variable(uuid, "fipple_call")?.to_owned();
        Some(Self { call, switch: number, socket, leg })
    }

    pub(super) fn is_over(&self) -> bool {
        self.leg.is_over
    }

    /// Returns the numbers of the frames that the caller hears.
    pub(super) fn tick(&mut self, world: &mut World) -> Vec<u32> {
        let arrived = datagrams::arrived(&*self.socket);
        let present = (world.switch(self.switch), world.now());
        let Tick { datagrams, acts, sound } =
            self.leg.tick(present, &arrived, &mut VecDeque::new());
        for datagram in datagrams {
            datagrams::send(&*self.socket, &datagram, self.leg.node);
        }
        for act in acts {
            // The switch may have given up on the leg.
            let _ =
                world.act(self.switch, |switch, now| switch.far_end_does(now, &self.leg.uuid, act));
        }
        sound.iter().filter_map(|payload| number_of(payload)).collect()
    }
}
