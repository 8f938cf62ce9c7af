//! What the keeper reports about its switch.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use fipple_control::switch::families::{IPV6_TRUNK_PROFILE, TRUNK_PROFILE};
use fipple_pbx::catalog::Sip;
use fipple_pbx::phone_profiles;
use fipple_rest::operator::{SipProfile, SwitchProblem, SwitchStatus};
use serde::{Deserialize, Serialize};

use super::folder::{File, Folder, Process};
use super::pair::PairReport;
use super::problem::Problem;
use super::settings::Settings;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    /// The keeper that wrote it. The report of an earlier one is out of date.
    pub keeper_pid: u32,
    /// Identifies the fipple binary that the keeper runs.
    pub release: String,
    /// Identifies the FreeSWITCH, modules and sound files that the keeper has found.
    pub installation: String,
    /// Where those sound files are.
    pub sounds: Option<PathBuf>,
    /// The settings that the keeper has finished with. What it could not apply is in `problems`.
    pub settings: Option<Settings>,
    pub status: Status,
    /// Where the keeper answers the queries of `diagnostics`.
    pub diagnostics: Option<SocketAddr>,
}

impl File for Report {
    const NAME: &str = "report.json";
}

impl Report {
    /// None if no keeper is running. A new keeper's is empty until its first round has ended.
    pub fn current(folder: &Folder) -> Option<Self> {
        let keeper = folder.pid(Process::Keeper).ok()??.cast_unsigned();
        let report = folder.read::<Self>().ok().flatten();
        Some(report.filter(|report| report.keeper_pid == keeper).unwrap_or_default())
    }

    /// Where the switch takes SIP; none unless it does.
    pub(super) fn sip(&self) -> Option<Sip> {
        let running = |profile| self.status.profiles.iter().find(|it| it.profile == profile);
        let (phones, trunks) = match self.status.is_ipv6_only {
            true => (running(Profile::PhonesIpv6)?, running(Profile::TrunksIpv6)?),
            false => (running(Profile::Phones)?, running(Profile::Trunks)?),
        };
        let (local, public) = (phones.address, self.status.public_address.map(IpAddr::from));
        let settings = self.settings.as_ref()?;
        let phone_host = settings.phone_host(local, public.unwrap_or(local));
        let is_unknown = settings.is_placeholder(local) && phone_host == local.to_string();
        Some(Sip {
            trunks: Some((trunks.address, trunks.sip_port).into()),
            phones: Some((local, phones.sip_port).into()),
            public,
            phone_host: (!is_unknown).then_some(phone_host),
            tls_port: phones.tls_port,
            moved_ms: 0,
        })
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    /// FreeSWITCH's version; none while it does not respond.
    pub version: Option<String>,
    pub public_address: Option<Ipv4Addr>,
    /// The first and last RTP port in use.
    pub rtp_ports: Option<(u16, u16)>,
    /// The SIP profiles that are running.
    pub profiles: Vec<Listener>,
    /// Whether the machine has only IPv6. The profiles for IPv4 then wait on loopback.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_ipv6_only: bool,
    pub problems: Vec<Problem>,
    pub pair: Option<PairReport>,
}

impl Status {
    /// With only the profiles that others can reach, and in terms that all releases can read.
    pub(super) fn shown(mut self) -> Self {
        self.profiles.retain(|listener| !(self.is_ipv6_only && listener.address.is_loopback()));
        for listener in &mut self.profiles {
            if listener.profile == Profile::TrunksIpv6 {
                listener.profile = Profile::Trunks;
            }
        }
        self
    }
}

impl From<Status> for SwitchStatus {
    fn from(status: Status) -> Self {
        let Status { version, public_address, rtp_ports, profiles, problems, pair, .. } =
            status.shown();
        let profile = |Listener { profile, address, sip_port, tls_port, wss_port }| SipProfile {
            profile: profile.word().to_owned(),
            address,
            sip_port,
            tls_port,
            wss_port,
        };
        Self {
            version,
            public_address,
            rtp_ports: rtp_ports.map(Into::into),
            profiles: profiles.into_iter().map(profile).collect(),
            problems: problems.into_iter().map(SwitchProblem::from).collect(),
            pair: pair.map(Into::into),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Profile {
    Phones,
    PhonesIpv6,
    Trunks,
    Visitors,
    /// For one of the extra addresses. It indexes [`phone_profiles::EXTRA`].
    ExtraPhones(usize),
    TrunksIpv6,
}

impl Profile {
    pub fn is_for_trunks(self) -> bool {
        matches!(self, Self::Trunks | Self::TrunksIpv6)
    }

    /// Its name in REST.
    fn word(self) -> &'static str {
        match self {
            Self::Phones | Self::ExtraPhones(_) => "phones",
            Self::PhonesIpv6 => "phones_ipv6",
            Self::Trunks | Self::TrunksIpv6 => "trunks",
            Self::Visitors => "visitors",
        }
    }

    /// Its name in mod_sofia.
    pub fn name(self) -> &'static str {
        match self {
            Self::Phones => "internal",
            Self::PhonesIpv6 => "internal-ipv6",
            Self::Trunks => TRUNK_PROFILE,
            Self::TrunksIpv6 => IPV6_TRUNK_PROFILE,
            Self::Visitors => "fipple_visitors",
            Self::ExtraPhones(index) => phone_profiles::EXTRA.get(index).unwrap_or(&"unknown"),
        }
    }
}

/// The sockets of a SIP profile. They change only when it restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listener {
    pub profile: Profile,
    pub address: IpAddr,
    pub sip_port: u16,
    pub tls_port: Option<u16>,
    pub wss_port: Option<u16>,
}

impl Listener {
    pub fn secure_ports(self) -> impl Iterator<Item = u16> {
        self.tls_port.into_iter().chain(self.wss_port)
    }

    pub fn ports(self) -> impl Iterator<Item = u16> {
        [self.sip_port].into_iter().chain(self.secure_ports())
    }
}
