//! The keeper of a managed switch, with its real uplink and tunnels.
//!
//! It has an address of its own, so that its sockets can die without the switch's. It shares the
//! switch's power and links.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use fipple::cluster::keeper::{PASS_FILE, Uplink};
use fipple::net::{Disk, Host};
use fipple::switch::{SwitchConfig, tunnel};
use fipple_determinism::Stream;
use fipple_emulator::Time;
use fipple_protocol::NodeId;
use futures_util::FutureExt;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;

use super::runtime::{ClockError, RuntimeHost};
use super::{API_PORT, World};
use crate::error::Error;
use crate::machine::Machine;
use crate::network::{Fabric, HostId, HostNetwork, ProxyNetwork};

/// How often a node writes its keeper's pass, as a real one does.
const PASS_INTERVAL: Duration = Duration::from_millis(500);

pub(super) struct KeeperHost {
    pub(super) id: HostId,
    name: String,
    /// The node on its machine.
    home: usize,
    machine: Machine,
    switch: SwitchConfig,
    running: Option<RuntimeHost>,
    /// How many faults keep it dead, and how many frozen.
    kills: u32,
    pauses: u32,
    pub(super) has_power: bool,
    lives: u64,
    pass_due: Time,
    /// The address of each node by its ID, including those that have joined since its start.
    addresses: Arc<Mutex<BTreeMap<String, IpAddr>>>,
}

impl KeeperHost {
    fn is_working(&self) -> bool {
        self.running.is_some() && self.pauses == 0
    }

    fn stop(&mut self, fabric: &Fabric) {
        if self.running.take().is_some() {
            fabric.close_all(self.id);
        }
    }
}

impl World {
    /// Makes a switch the managed one of the node with the same number, from that node's next
    /// start.
    pub(crate) fn add_keeper(&mut self, number: usize, switch: SwitchConfig) {
        self.add_keeper_of(number, number, switch);
    }

    /// The same for any node.
    pub(crate) fn add_keeper_of(&mut self, home: usize, number: usize, switch: SwitchConfig) {
        let name = format!("keeper{}", number + 1);
        let id = self.fabric.add_host(&name, Ipv4Addr::new(10, 0, 4, number as u8 + 1).into());
        self.nodes[home].managed_switch = Some(switch.name.clone());
        let keeper = KeeperHost {
            id,
            machine: Machine::new(Stream::new(self.seed, &format!("{name}.random"))),
            name,
            home,
            switch,
            running: None,
            kills: 0,
            pauses: 0,
            has_power: true,
            lives: 0,
            pass_due: self.now,
            addresses: Arc::default(),
        };
        self.keepers.insert(number, keeper);
    }

    /// Whether a switch has a keeper.
    pub(crate) fn is_managed(&self, switch: usize) -> bool {
        self.keepers.contains_key(&switch)
    }

    /// Whether a node could connect to a switch if no link were cut. No keeper can dial an edge.
    pub(crate) fn has_route(&self, node: usize, switch: usize) -> bool {
        let through = |keeper: &KeeperHost| keeper.is_working() && !self.nodes[node].is_edge;
        self.keepers.get(&switch).is_none_or(|keeper| keeper.home == node || through(keeper))
    }

    /// Kills a switch's keeper, or lets it start again.
    pub(crate) fn set_keeper_killed(&mut self, switch: usize, begins: bool) {
        if let Some(keeper) = self.keepers.get_mut(&switch) {
            keeper.kills = keeper.kills.saturating_add_signed(if begins { 1 } else { -1 });
            keeper.stop(&self.fabric);
        }
    }

    /// Freezes a switch's keeper, or resumes it.
    pub(crate) fn set_keeper_paused(&mut self, switch: usize, begins: bool) {
        if let Some(keeper) = self.keepers.get_mut(&switch) {
            keeper.pauses = keeper.pauses.saturating_add_signed(if begins { 1 } else { -1 });
            if let Some(running) = keeper.running.as_mut().filter(|_| keeper.pauses == 0) {
                running.catch_up(self.now);
            }
        }
    }

    /// Runs a switch's keeper, if it has one, and starts it as a service manager would.
    pub(super) fn run_keeper(&mut self, switch: usize, until: Time) {
        let Some(mut keeper) = self.keepers.remove(&switch) else { return };
        keeper.has_power |= self.switch(switch).is_some();
        let mut addresses = keeper.addresses.lock().unwrap_or_else(PoisonError::into_inner);
        if addresses.len() < self.node_ids.len() {
            let all =
                self.node_ids.iter().map(|(id, node)| (id.clone(), self.nodes[*node].address));
            addresses.extend(all);
        }
        drop(addresses);
        if self.now >= keeper.pass_due {
            keeper.pass_due = self.now + PASS_INTERVAL;
            let pass = self.ask(keeper.home, async |node| node.cluster().keeper_pass());
            if let Some(Ok(pass)) = pass {
                // No fault touches this disk.
                let _ = keeper.machine.disk.replace(PASS_FILE, &pass);
            }
        }
        if keeper.kills > 0 || !keeper.has_power {
            keeper.stop(&self.fabric);
        } else if keeper.running.is_none() {
            keeper.lives += 1;
            keeper.running = self.start_keeper(&keeper).ok();
        }
        match &mut keeper.running {
            Some(running) if keeper.pauses == 0 => running.run(until),
            _ => while self.fabric.deliver(keeper.id, until).is_some() {},
        }
        self.keepers.insert(switch, keeper);
    }

    fn start_keeper(&self, keeper: &KeeperHost) -> Result<RuntimeHost, Error> {
        let KeeperHost { id, name, lives, .. } = keeper;
        let libc = Stream::new(self.seed, &format!("{name}.libc.{lives}"));
        let mut running =
            RuntimeHost::start(&self.fabric, *id, name, self.now, ClockError::default(), libc)?;
        let (host, uplink) = (keeper.machine.host(&self.fabric, *id), Uplink::default());
        let addresses = keeper.addresses.clone();
        let (plain, switch, fabric, id) =
            (host.clone(), keeper.switch.clone(), self.fabric.clone(), *id);
        let connect = move |node: NodeId, stream| {
            let network = HostNetwork { fabric: fabric.clone(), host: id };
            let client =
                addresses.lock().unwrap_or_else(PoisonError::into_inner)[&node.to_string()];
            let network = Arc::new(ProxyNetwork { network, client });
            tunnel::serve(Host { network, ..plain.clone() }, switch.clone(), stream).boxed()
        };
        running.enter(|runtime| {
            runtime.spawn(relay_lookups(host.clone(), uplink.clone()));
            runtime.spawn(async move { uplink.run(&host, connect).await });
        });
        Ok(running)
    }
}

/// The emulated switch speaks HTTP instead of SCGI, and asks its own node first by itself.
async fn relay_lookups(host: Host, uplink: Uplink) -> std::io::Result<()> {
    let address = SocketAddr::from((Ipv4Addr::UNSPECIFIED, API_PORT));
    let mut listener = host.network.listen_tcp(address).await?;
    loop {
        let ((stream, _), uplink) = (listener.accept().await?, uplink.clone());
        let service = service_fn(move |request| look_up(uplink.clone(), request));
        tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
    }
}

async fn look_up(
    uplink: Uplink,
    request: Request<Incoming>,
) -> Result<Response<Full<Bytes>>, String> {
    let form = request.into_body().collect().await.map_err(|error| error.to_string())?;
    let answer = uplink.ask(&form.to_bytes()).await.ok_or("no standby knows the phone")?;
    Ok(Response::new(answer.into()))
}
