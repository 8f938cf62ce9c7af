//! Keeps the switch's recent SIP in memory.
//!
//! FreeSWITCH copies each `message` to a loopback UDP port (`hep`), and never waits for the
//! receiver. It passes the `mask` into the `buffer`, from which the node's `queries` are answered.
//! All this has a low-priority thread of its own, so it delays no directory lookup or recovery.

mod buffer;
mod hep;
mod mask;
mod message;
mod queries;
pub(super) mod self_test;
mod streams;
#[cfg(test)]
mod tests;

use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex};

use buffer::Buffer;
use fipple_base::udp::Socket;
use fipple_cluster::net::{Host, Locked};
use fipple_pbx::tie_lines::PORT_OFFSET;
use fipple_services::managed::folder::{Folder, Machine};
use fipple_services::managed::problem::Problem;
use fipple_services::managed::report::Profile;
use fipple_services::managed::settings::SipCapture;
use futures_util::FutureExt;
use tokio::time::{Instant, sleep};

use super::ROUND;
use super::plan::Plan;

/// Where FreeSWITCH sends HEP: the directory's port, but UDP. So each keeper has the same one.
pub(super) fn address(machine: &Machine) -> SocketAddr {
    machine.directory
}

/// The keeper's handle. Clones share their state.
#[derive(Clone, Default)]
pub(super) struct Capture(Arc<Mutex<Shared>>);

#[derive(Default)]
struct Shared {
    /// The switch's SIP sockets; none while capture is off.
    own: Option<Arc<[SocketAddr]>>,
    is_port_busy: bool,
    /// The last result of the `self_test`.
    is_harmless: Option<bool>,
    queries: Option<SocketAddr>,
}

impl Capture {
    pub(super) fn start(&self, host: &Host, folder: &Folder, machine: &Machine) {
        let worker = Worker {
            capture: self.clone(),
            host: host.clone(),
            folder: folder.clone(),
            machine: machine.clone(),
            buffer: Mutex::default(),
        };
        host.store_thread.serve(Box::pin(worker.run()));
    }

    /// Follows the plan in force.
    pub(super) fn follow(&self, plan: &Plan) {
        let trunks = plan.listener(Profile::Trunks);
        let tie_port = trunks.map(|trunks| trunks.sip_port.saturating_add(PORT_OFFSET));
        let addresses = [Some(plan.core.address), plan.ipv6()].into_iter();
        let ties = addresses.filter_map(|address| address.zip(tie_port));
        let own = plan.listeners.iter().flat_map(|it| it.ports().map(|port| (it.address, port)));
        self.0.locked().own = plan.has_capture.then(|| own.chain(ties).map(Into::into).collect());
    }

    /// Whether to capture. Never if another process has the port: it would get the SIP unmasked.
    pub(super) fn is_wanted(
        &self,
        setting: SipCapture,
        machine: &Machine,
        problems: &mut Vec<Problem>,
    ) -> bool {
        let Shared { is_port_busy, is_harmless, .. } = *self.0.locked();
        if is_port_busy && setting != SipCapture::Off {
            problems.push(Problem::capture_port_busy(address(machine)));
            return false;
        }
        setting == SipCapture::On || setting == SipCapture::Auto && is_harmless == Some(true)
    }

    /// A FreeSWITCH that `is_new` may have another Sofia-SIP.
    pub(super) fn needs_test(&self, setting: SipCapture, is_new: bool) -> bool {
        let Shared { is_port_busy, is_harmless, .. } = *self.0.locked();
        setting == SipCapture::Auto && !is_port_busy && (is_new || is_harmless.is_none())
    }

    pub(super) fn tested(&self, is_harmless: Option<bool>) {
        self.0.locked().is_harmless = is_harmless;
    }

    /// Where queries are answered.
    pub(super) fn queries(&self) -> Option<SocketAddr> {
        self.0.locked().queries
    }
}

struct Worker {
    capture: Capture,
    host: Host,
    folder: Folder,
    machine: Machine,
    /// Only the worker's thread locks it.
    buffer: Mutex<Buffer>,
}

impl Worker {
    async fn run(self) {
        loop {
            let work = async { tokio::join!(self.receive(), self.expire(), queries::serve(&self)) };
            let _panic = AssertUnwindSafe(work).catch_unwind().await;
            *self.buffer.locked() = Buffer::default();
            sleep(ROUND).await;
        }
    }

    /// The switch's SIP sockets. If capture is off, this empties the buffer instead.
    fn own_sockets(&self) -> Option<Arc<[SocketAddr]>> {
        let own = self.capture.0.locked().own.clone();
        if own.is_none() {
            *self.buffer.locked() = Buffer::default();
        }
        own
    }

    async fn receive(&self) {
        let mut datagram = vec![0; hep::DATAGRAM_MAX_BYTES];
        loop {
            let socket = Socket::bind_for_bursts(&self.host, address(&self.machine));
            self.capture.0.locked().is_port_busy = socket.is_err();
            while let Ok(socket) = &socket
                && let Ok((_, length)) = socket.receive_into(&mut datagram).await
            {
                if let Some(own) = self.own_sockets()
                    && let Some(packet) = hep::Packet::parse(&datagram[..length])
                {
                    self.buffer.locked().add(&packet, &own, Instant::now());
                }
            }
            sleep(ROUND).await;
        }
    }

    async fn expire(&self) {
        loop {
            sleep(ROUND).await;
            if self.own_sockets().is_some() {
                self.buffer.locked().expire(Instant::now());
            }
        }
    }
}
