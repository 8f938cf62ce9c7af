//! The Ethernet segment of a pair, as iproute2 describes it.

use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use fipple_base::udp::Socket;
use fipple_cluster::net::{Host, takeover};
use fipple_keeper::addresses::Interfaces;
use serde::Deserialize;
use tokio::time::{sleep, timeout};

use crate::Error;

/// A neighbor answers ARP within milliseconds.
const ARP_TIMEOUT: Duration = Duration::from_millis(400);
const ARP_POLL: Duration = Duration::from_millis(5);

const DISCARD_PORT: u16 = 9;

/// The `PATH` of an unprivileged user, or of `sudo`, often lacks these.
pub(super) fn system_tool(name: &str, package: &str) -> Result<PathBuf, Error> {
    let places = ["/usr/sbin", "/sbin", "/usr/bin", "/bin", "/usr/local/sbin"];
    let found = places.into_iter().map(|it| Path::new(it).join(name)).find(|it| it.is_file());
    found.ok_or_else(|| {
        Error::Usage(format!("a pair needs `{name}`: install the package {package}"))
    })
}

/// An entry of `ip route`, `ip neighbor` or `ip link`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Entry {
    gateway: Option<Ipv4Addr>,
    dev: String,
    state: Vec<String>,
    ifindex: i32,
    address: String,
}

fn ip(arguments: &str) -> Result<Vec<Entry>, Error> {
    let mut command = Command::new(system_tool("ip", "iproute2")?);
    let done = command.args(["-4", "-json"]).args(arguments.split(' ')).output();
    let entries = done.and_then(|output| match output.status.success() {
        true if output.stdout.trim_ascii().is_empty() => Ok(Vec::new()),
        true => Ok(serde_json::from_slice(&output.stdout)?),
        false if output.stderr.starts_with(b"BusyBox") => {
            Err(io::Error::other("a pair cannot use BusyBox's `ip`: install the package iproute2"))
        }
        false => Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim())),
    });
    entries.map_err(Error::io(format!("run `ip {arguments}`")))
}

pub(crate) struct Segment {
    pub(super) interface: String,
    /// Its index and hardware address, if it is Ethernet.
    link: Option<(i32, [u8; 6])>,
    own: Ipv4Addr,
    router: Ipv4Addr,
}

impl Segment {
    /// # Errors
    /// If a pair cannot share this address on this machine's network.
    pub(crate) fn of(address: Ipv4Addr) -> Result<Self, Error> {
        let refused = |why: &str| Error::Usage(format!("a pair cannot share {address}: {why}"));
        let (own, subnet) = Interfaces::now()?.beside(address).ok_or_else(|| {
            refused("choose an unused address in the same subnet as this machine's own")
        })?;
        if [subnet.network(), subnet.broadcast()].contains(&address.into()) {
            return Err(refused("it is the subnet's own address, or its broadcast address"));
        }
        let is_near = |router: &Ipv4Addr| subnet.contains(&IpAddr::from(*router));
        let routes = ip("route show")?.into_iter();
        let mut routers = routes.filter_map(|it| Some((it.gateway.filter(is_near)?, it.dev)));
        let (router, interface) = routers.next().ok_or_else(|| {
            refused("its subnet has no router, by which a machine tells that it is cut off")
        })?;
        if router == address {
            return Err(refused("it is the router's"));
        }
        let link = ip(&format!("link show dev {interface}"))?.first().and_then(|link| {
            let bytes = link.address.split(':').filter_map(|it| u8::from_str_radix(it, 16).ok());
            Some((link.ifindex, bytes.collect::<Vec<_>>().try_into().ok()?))
        });
        Ok(Self { interface, link, own, router })
    }

    /// Tells the neighbors that this machine has the address.
    pub(super) fn announce(&self, address: Ipv4Addr) -> io::Result<()> {
        self.link.map_or(Ok(()), |(index, hardware)| takeover::announce(address, index, hardware))
    }

    pub(super) async fn has_router(&self, host: &Host) -> bool {
        self.has_neighbor(host, self.router).await
    }

    /// Whether an address answers ARP now. A cached answer would prove nothing.
    pub(crate) async fn has_neighbor(&self, host: &Host, address: Ipv4Addr) -> bool {
        let entry = format!("to {address} dev {}", self.interface);
        let ask = async {
            ip(&format!("neighbor flush {entry}")).ok()?;
            let socket = Socket::bind(host, (self.own, 0).into()).ok()?;
            socket.send((address, DISCARD_PORT).into(), &[0]).await.ok()?;
            // A permanent entry cannot be tested.
            let is_up = |state: &String| state == "REACHABLE" || state == "PERMANENT";
            while !ip(&format!("neighbor show {entry}"))
                .ok()?
                .iter()
                .flat_map(|it| &it.state)
                .any(is_up)
            {
                sleep(ARP_POLL).await;
            }
            Some(())
        };
        matches!(timeout(ARP_TIMEOUT, ask).await, Ok(Some(())))
    }
}
