//! What the keeper reports about its switch.

use std::net::{IpAddr, Ipv4Addr};

use serde::{Deserialize, Serialize};

use super::folder::{File, Folder, Process};
use super::problem::Problem;
use super::settings::Settings;
use crate::pbx::catalog::Sip;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Report {
    /// The keeper that wrote it. The report of an earlier one is out of date.
    pub(crate) keeper_pid: u32,
    /// Identifies the fipple binary that the keeper runs.
    pub(crate) release: String,
    /// Identifies the FreeSWITCH, modules and sound files that the keeper has found.
    pub(crate) installation: String,
    /// The settings that the keeper has finished with. What it could not apply is in `problems`.
    pub(crate) settings: Option<Settings>,
    pub(crate) status: Status,
}

impl File for Report {
    const NAME: &str = "report.json";
}

impl Report {
    /// None if no keeper is running. A new keeper's is empty until its first round has ended.
    pub(crate) fn current(folder: &Folder) -> Option<Self> {
        let keeper = folder.pid(Process::Keeper).ok()??.cast_unsigned();
        let report = folder.read::<Self>().ok().flatten();
        Some(report.filter(|report| report.keeper_pid == keeper).unwrap_or_default())
    }

    /// Where the switch takes SIP; none unless it does.
    pub(super) fn sip(&self) -> Option<Sip> {
        let running = |profile| self.status.profiles.iter().find(|it| it.profile == profile);
        let (phones, trunks) = (running(Profile::Phones)?, running(Profile::Trunks)?);
        let (local, public) = (phones.address, self.status.public_address.map(IpAddr::from));
        Some(Sip {
            trunks: Some((trunks.address, trunks.sip_port).into()),
            phones: Some((local, phones.sip_port).into()),
            public,
            phone_host: Some(self.settings.as_ref()?.phone_host(local, public.unwrap_or(local))),
            tls_port: phones.tls_port,
            moved_ms: 0,
        })
    }
}

/// A switch as REST shows it.
#[derive(Serialize, Deserialize)]
pub(crate) struct ManagedSwitch {
    pub(crate) name: String,
    pub(crate) settings: Settings,
    /// Whether it is on this node's machine.
    #[serde(default)]
    pub(crate) is_local: bool,
    /// None if the node on its machine does not answer.
    pub(crate) status: Option<Status>,
    /// Whether the keeper is still at work on these settings.
    pub(crate) is_applying: bool,
}

impl ManagedSwitch {
    pub(crate) fn is_working(&self) -> bool {
        self.status.as_ref().is_some_and(|status| {
            status.version.is_some() && !status.problems.iter().any(|problem| problem.is_critical)
        })
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Status {
    /// FreeSWITCH's version; none while it does not respond.
    pub(crate) version: Option<String>,
    pub(crate) public_address: Option<Ipv4Addr>,
    /// The first and last RTP port in use.
    pub(crate) rtp_ports: Option<(u16, u16)>,
    /// The SIP profiles that are running.
    pub(crate) profiles: Vec<Listener>,
    pub(crate) problems: Vec<Problem>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Profile {
    Phones,
    PhonesIpv6,
    Trunks,
    Visitors,
}

impl Profile {
    /// Its name in mod_sofia.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Phones => "internal",
            Self::PhonesIpv6 => "internal-ipv6",
            Self::Trunks => "external",
            Self::Visitors => "fipple_visitors",
        }
    }
}

/// The sockets of a SIP profile. They change only when it restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Listener {
    pub(crate) profile: Profile,
    pub(crate) address: IpAddr,
    pub(crate) sip_port: u16,
    pub(crate) tls_port: Option<u16>,
    pub(crate) wss_port: Option<u16>,
}

impl Listener {
    pub(crate) fn secure_ports(self) -> impl Iterator<Item = u16> {
        self.tls_port.into_iter().chain(self.wss_port)
    }

    pub(crate) fn ports(self) -> impl Iterator<Item = u16> {
        [self.sip_port].into_iter().chain(self.secure_ports())
    }
}
