//! Everything that can be wrong with a managed switch, each with its effect and its fix. Commands
//! print these, and the node raises them as notices.

use std::fmt::{self, Display};
use std::net::{IpAddr, SocketAddr};
use std::path::Path;

use fipple_rest::operator::SwitchProblem;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// The key of its notice.
    pub key: String,
    /// Whether calls fail.
    pub is_critical: bool,
    pub title: String,
    pub effect: String,
    pub remedy: String,
}

const NO_CALLS: &str = "No calls work on this switch, including emergency calls.";

impl Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        SwitchProblem::from(self.clone()).fmt(f)
    }
}

impl From<Problem> for SwitchProblem {
    fn from(Problem { key, is_critical, title, effect, remedy }: Problem) -> Self {
        Self { key, is_critical, title, effect, remedy }
    }
}

impl Problem {
    pub(super) fn new(
        key: impl Display,
        title: impl Display,
        effect: &str,
        remedy: impl Display,
    ) -> Self {
        Self {
            key: format!("switch_{key}"),
            is_critical: false,
            title: title.to_string(),
            effect: effect.into(),
            remedy: remedy.to_string(),
        }
    }

    fn critical(self) -> Self {
        Self { is_critical: true, ..self }
    }

    pub(crate) fn no_keeper() -> Self {
        Self::new(
            "keeper",
            "The keeper is not running",
            "Calls continue, but settings are not applied, password guessing is not throttled, \
             and nothing restarts FreeSWITCH.",
            "Run `fipple up` on its machine.",
        )
    }

    pub fn unresponsive(part: &str) -> Self {
        let problem = Self::new(
            "unresponsive",
            format!("FreeSWITCH does not respond on {part}"),
            "Calls in progress continue, but new calls fail.",
            "It is restarted after the last call. To restart it now, send it SIGKILL: answered \
             calls are restored.",
        );
        problem.critical()
    }

    pub fn not_applied(why: impl Display) -> Self {
        Self::new(
            "settings",
            format!("The settings cannot be applied: {why}"),
            "The switch keeps its previous settings.",
            "Fix the cause. fipple retries automatically.",
        )
    }

    pub fn not_running(why: impl Display, logs: &Path) -> Self {
        let remedy = format!("fipple keeps restarting it. Check the logs in {}.", logs.display());
        Self::new("process", format!("FreeSWITCH is down: {why}"), NO_CALLS, remedy).critical()
    }

    pub fn node_fails(why: impl Display) -> Self {
        let effect = "Without another node, only emergency calls and calls in progress work.";
        let remedy = "Fix the cause. fipple retries automatically.";
        Self::new("node", format!("The node does not start: {why}"), effect, remedy).critical()
    }

    pub fn profile_fails(profile: &str, logs: &Path) -> Self {
        let problem = Self::new(
            format!("profile/{profile}"),
            format!("The SIP profile {profile} does not start"),
            "Its phones or trunks cannot make or receive calls.",
            format!("fipple keeps restarting it. Check the logs in {}.", logs.display()),
        );
        problem.critical()
    }

    /// `flag` chooses another port. `is_fatal` if phones or trunks are left without any.
    pub fn port_busy(socket: SocketAddr, flag: &str, is_fatal: bool) -> Self {
        let (ip, port) = (socket.ip(), socket.port());
        let problem = Self::new(
            format!("port/{socket}"),
            format!("Port {port} on {ip} is in use by another process"),
            "The switch cannot accept SIP there.",
            format!(
                "Find the process with `sudo ss -tulpn sport = :{port}` and stop it, or run \
                 `fipple up {flag}`. If it is FreeSWITCH's own service, run `sudo systemctl \
                 disable --now freeswitch`."
            ),
        );
        Self { is_critical: is_fatal, ..problem }
    }

    pub fn control_port_busy(socket: SocketAddr) -> Self {
        Self {
            effect: "The switch and the node cannot talk to each other.".into(),
            remedy: "Run `fipple down` and then `fipple up`, which picks a free port.".into(),
            ..Self::port_busy(socket, "", true)
        }
    }

    pub fn address_missing(address: IpAddr) -> Self {
        let flag = if address.is_ipv4() { "--address" } else { "--ipv6-address" };
        let problem = Self::new(
            format!("address/{address}"),
            format!("The machine does not have the address {address}"),
            "Phones and carriers that use this address cannot reach the switch.",
            format!("Check the machine's network, or run `fipple switch set {flag} auto`."),
        );
        problem.critical()
    }

    pub fn link_down(address: IpAddr) -> Self {
        Self {
            title: format!("The network link for {address} is down"),
            remedy: "Check the machine's cable and its port on the network switch.".into(),
            ..Self::address_missing(address)
        }
    }

    pub fn file_set_aside(path: &Path) -> Self {
        Self::new(
            format!("file/{}", path.file_name().unwrap_or_default().display()),
            format!("A malformed XML file was renamed to {}", path.display()),
            "FreeSWITCH could not start with it, and now runs without it.",
            "Fix it and rename it back, or delete it.",
        )
    }

    pub fn no_network() -> Self {
        Self::new(
            "network",
            "The machine has no network address",
            "Only phones on the machine itself can reach the switch.",
            "Connect it to the network. The switch picks up the address automatically.",
        )
    }

    pub fn no_public_address(server: &str) -> Self {
        Self::new(
            "public_address",
            format!("The public address is unknown: the lookup of {server} failed"),
            "Local calls work. Behind NAT, trunks and remote phones may have no audio.",
            "Check the internet connection, or run `fipple switch set --public ADDRESS`. Without \
             NAT, use `--public none`.",
        )
    }

    pub fn stale_public_address(server: &str) -> Self {
        Self {
            title: format!("The public address cannot be verified: the lookup of {server} failed"),
            effect: "The switch keeps the last known address, and would miss a change.".into(),
            ..Self::no_public_address(server)
        }
    }

    pub fn restart_pending(hour: Option<i8>) -> Self {
        Self::new(
            "restart",
            "A change is waiting for a restart of SIP",
            "Calls work with the previous addresses, ports, certificate and FreeSWITCH.",
            match hour {
                Some(hour) => format!("It applies between {hour}:00 and {hour}:59, when idle."),
                None => "It applies as soon as no call is up.".into(),
            },
        )
    }

    pub fn no_prompts(sounds: &Path, install: &str) -> Self {
        Self::new(
            "prompts",
            format!("FreeSWITCH's sound files are not in {}", sounds.display()),
            "Calls work, but voicemail and other prompts are silent.",
            format!("Install them ({install}), or run `fipple up --sounds DIR`."),
        )
    }

    pub fn no_module(module: &str, effect: &str, install: &str) -> Self {
        let title = format!("FreeSWITCH lacks {module}");
        Self::new(format!("module/{module}"), title, effect, format!("Install it ({install})."))
    }
}
