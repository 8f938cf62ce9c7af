//! The keepalived that moves a pair's address. It has a configuration of its own, and leaves any
//! other keepalived on the machine alone.

use std::io;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use fipple_cluster::net::{Disk, process};
use fipple_protocol::pair::Rank;
use fipple_services::managed::folder::Folder;
use tokio::time::{sleep, timeout};

use super::network::{Segment, system_tool};
use crate::Error;

const FILES: [&str; 4] = ["keepalived.conf", "rank", "parent.pid", "vrrp.pid"];

/// It takes a second to give up the address and exit.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);
const EXIT_POLL: Duration = Duration::from_millis(50);

pub(crate) fn find() -> Result<PathBuf, Error> {
    system_tool("keepalived", "keepalived")
}

pub(super) struct Keepalived {
    /// Belongs to root.
    folder: Folder,
    child: Option<Child>,
    rank: Option<Rank>,
}

impl Keepalived {
    pub(super) fn new(switch: &Folder) -> Result<Self, Error> {
        let id = md5::compute(switch.path().as_os_str().as_encoded_bytes());
        let folder = Folder::at(&Path::new("/run/fipple-pair").join(format!("{id:x}")));
        folder.create("")?;
        Ok(Self { folder, child: None, rank: None })
    }

    pub(super) async fn start(
        &mut self,
        segment: &Segment,
        address: Ipv4Addr,
    ) -> Result<(), Error> {
        self.end().await;
        let [conf, rank, parent, vrrp] = FILES.map(|name| self.folder.path().join(name));
        self.set_rank(Rank::Unfit)?;
        self.folder.put(FILES[0], &configuration(&segment.interface, address, &rank))?;
        let mut command = Command::new(find()?);
        command
            .args(["--dont-fork", "--log-console", "--no-syslog", "--vrrp"])
            .stdin(Stdio::null());
        command.arg("--use-file").arg(conf).arg("--pid").arg(parent).arg("--vrrp_pid").arg(vrrp);
        self.child = Some(command.spawn().map_err(Error::io("start keepalived"))?);
        Ok(())
    }

    pub(super) fn check(&mut self) -> Result<(), Error> {
        match self.child.as_mut().map(Child::try_wait) {
            Some(Ok(Some(status))) => {
                Err(Error::io("run keepalived")(io::Error::other(status.to_string())))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn set_rank(&mut self, rank: Rank) -> Result<(), Error> {
        // Added to the priority. The lowest value is a fault, in which it gives up the address.
        let weight = match rank {
            Rank::Unfit => -254,
            Rank::Standby => 50,
            Rank::Serving => 100,
            Rank::Fresh => 200,
        };
        if self.rank != Some(rank) {
            self.folder.put(FILES[1], &format!("{weight}\n"))?;
            self.rank = Some(rank);
        }
        Ok(())
    }

    /// Also ends one that an earlier process has left behind.
    async fn end(&mut self) {
        let text = self.folder.bytes(FILES[2]).ok().flatten().unwrap_or_default();
        let left = String::from_utf8_lossy(&text).trim().parse().ok();
        if let Some(pid) = self.child.as_ref().map(Child::id).or(left) {
            let is_running = process::terminate(pid, "keepalived");
            let exit = async {
                while is_running && process::is_named(pid, "keepalived") {
                    sleep(EXIT_POLL).await;
                    self.child.take_if(|child| !matches!(child.try_wait(), Ok(None)));
                }
            };
            let _elapsed = timeout(EXIT_TIMEOUT, exit).await;
        }
        self.child = None;
        if let Ok(disk) = self.folder.create("") {
            FILES[2..].iter().for_each(|name| _ = disk.remove(name));
        }
    }

    pub(super) async fn stop(mut self) {
        self.end().await;
        if let Ok(disk) = self.folder.create("") {
            FILES.into_iter().chain([""]).for_each(|name| _ = disk.remove(name));
        }
    }
}

/// Without `nopreempt`, calls would move back by themselves.
fn configuration(interface: &str, address: Ipv4Addr, rank: &Path) -> String {
    let (id, rank) = (address.octets()[3].max(1), rank.display());
    format!(
        "global_defs {{\n  vrrp_version 3\n}}\n\
         track_file rank {{\n  file {rank}\n}}\n\
         vrrp_instance fipple {{\n  state BACKUP\n  nopreempt\n  interface {interface}\n  \
         virtual_router_id {id}\n  priority 1\n  advert_int 0.3\n  garp_master_delay 1\n  \
         virtual_ipaddress {{\n    {address}/32\n  }}\n  \
         track_file {{\n    rank weight 1\n  }}\n}}\n"
    )
}
