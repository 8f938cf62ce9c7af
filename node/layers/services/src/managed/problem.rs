//! Everything that can be wrong with a managed switch, each with its effect and its fix. Commands
//! print these, and the node raises them as notices.

use std::fmt::{self, Display};
use std::net::{IpAddr, SocketAddr};
use std::path::Path;

use fipple_base::error::OPENWRT_RELEASE;
use fipple_base::message;
use fipple_base::message::{Codes, Message};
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
    /// A keeper of an earlier release reports none.
    pub codes: Option<Codes>,
}

const NO_CALLS: &str = "No calls work on this switch, including emergency calls.";

impl Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        SwitchProblem::from(self.clone()).fmt(f)
    }
}

impl From<Problem> for SwitchProblem {
    fn from(Problem { key, is_critical, title, effect, remedy, .. }: Problem) -> Self {
        Self { key, is_critical, title, effect, remedy }
    }
}

impl Problem {
    pub(super) fn new(
        key: impl Display,
        title: impl Into<Message>,
        effect: &str,
        remedy: impl Into<Message>,
    ) -> Self {
        let mut codes = Codes::default();
        Self {
            key: format!("switch_{key}"),
            is_critical: false,
            title: title.into().into_part(&mut codes),
            effect: effect.into(),
            remedy: remedy.into().into_part(&mut codes),
            codes: Some(codes),
        }
    }

    /// Those of its sentences.
    pub fn codes(&self) -> Codes {
        Codes::stored(self.codes.clone(), &[&self.title, &self.effect, &self.remedy])
    }

    fn titled(mut self, title: Message) -> Self {
        self.title = title.into_part(self.codes.get_or_insert_default());
        self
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
            message!("FreeSWITCH does not respond on {0}", part),
            "Calls in progress continue, but new calls fail.",
            "It is restarted after the last call. To restart it now, send it SIGKILL: answered \
             calls are restored.",
        );
        problem.critical()
    }

    pub fn not_applied(why: impl Display) -> Self {
        Self::new(
            "settings",
            message!("The settings cannot be applied: {0}", Message::plain(&why)),
            "The switch keeps its previous settings.",
            "Fix the cause. fipple retries automatically.",
        )
    }

    pub fn not_running(why: impl Display, logs: &Path) -> Self {
        let remedy = message!("fipple keeps restarting it. Check the logs in {0}.", logs.display());
        Self::new(
            "process",
            message!("FreeSWITCH is down: {0}", Message::plain(&why)),
            NO_CALLS,
            remedy,
        )
        .critical()
    }

    pub fn node_fails(why: impl Display) -> Self {
        let effect = "Without another node, only emergency calls and calls in progress work.";
        let remedy = "Fix the cause. fipple retries automatically.";
        Self::new(
            "node",
            message!("The node does not start: {0}", Message::plain(&why)),
            effect,
            remedy,
        )
        .critical()
    }

    pub fn profile_fails(profile: &str, logs: &Path) -> Self {
        let problem = Self::new(
            format!("profile/{profile}"),
            message!("The SIP profile {0} does not start", profile),
            "Its phones or trunks cannot make or receive calls.",
            message!("fipple keeps restarting it. Check the logs in {0}.", logs.display()),
        );
        problem.critical()
    }

    /// `flag` chooses another port. `is_fatal` if phones or trunks are left without any.
    pub fn port_busy(socket: SocketAddr, flag: &str, is_fatal: bool) -> Self {
        let (ip, port) = (socket.ip(), socket.port());
        let remedy = if Path::new(OPENWRT_RELEASE).exists() {
            message!(
                "Find the process with `netstat -lnptu` and stop it, or run `fipple up {0}`. If it \
                 is FreeSWITCH's own service, run `service freeswitch disable` and `service \
                 freeswitch stop`.",
                flag
            )
        } else {
            message!(
                "Find the process with `sudo ss -tulpn sport = :{0}` and stop it, or run `fipple \
                 up {1}`. If it is FreeSWITCH's own service, run `sudo systemctl disable --now \
                 freeswitch`.",
                port,
                flag
            )
        };
        let problem = Self::new(
            format!("port/{socket}"),
            message!("Port {0} on {1} is in use by another process", port, ip),
            "The switch cannot accept SIP there.",
            remedy,
        );
        Self { is_critical: is_fatal, ..problem }
    }

    pub fn capture_port_busy(socket: SocketAddr) -> Self {
        Self {
            key: "switch_capture".into(),
            effect: "Calls work, but they have no SIP traces.".into(),
            ..Self::port_busy(socket, "--sip-capture off", false)
        }
    }

    pub fn control_port_busy(socket: SocketAddr) -> Self {
        Self {
            effect: "The switch and the node cannot talk to each other.".into(),
            remedy: "Run `fipple down` and then `fipple up`, which picks a free port.".into(),
            ..Self::port_busy(socket, "", true)
        }
    }

    /// `reset` is the flag and value with which the switch does without the address.
    pub fn address_missing(address: IpAddr, reset: &str, present: &[IpAddr]) -> Self {
        let present = present.iter().map(IpAddr::to_string).collect::<Vec<_>>().join(", ");
        let problem = Self::new(
            format!("address/{address}"),
            match present.is_empty() {
                true => message!("The machine does not have the address {0}", address),
                false => message!(
                    "The machine does not have the address {0}, but has {1}",
                    address,
                    present
                ),
            },
            "Phones and carriers that use this address cannot reach the switch.",
            message!("Check the machine's network, or run `fipple switch set {0}`.", reset),
        );
        problem.critical()
    }

    pub fn moved(old: IpAddr, new: IpAddr) -> Self {
        let problem = Self::new(
            "moved",
            message!("The machine's address has changed from {0} to {1}", old, new),
            "Phones that use the old address cannot make or receive calls, including emergency \
             calls.",
            message!(
                "Give the machine {0} again, as a static address or a DHCP reservation. Or point \
                 the phones and any port forwarding to {1}, and run `fipple switch set --address \
                 {2}`.",
                old,
                new,
                new
            ),
        );
        problem.critical()
    }

    pub fn second_rtp_address(path: &Path) -> Self {
        Self::new(
            format!("file/{}", path.file_name().unwrap_or_default().display()),
            message!("{0} adds a second RTP address to a SIP profile", path.display()),
            "FreeSWITCH alternates between them, so every other call can have one-way audio.",
            "Remove `rtp-ip` and `sip-ip` from it, and use `fipple switch set` with \
             `--trunk-address` or `--extra-addresses`.",
        )
    }

    pub fn link_down(address: IpAddr) -> Self {
        Self {
            remedy: "Check the machine's cable and its port on the network switch.".into(),
            ..Self::address_missing(address, "", &[])
        }
        .titled(message!("The network link for {0} is down", address))
    }

    pub fn file_set_aside(path: &Path) -> Self {
        Self::new(
            format!("file/{}", path.file_name().unwrap_or_default().display()),
            message!("A malformed XML file was renamed to {0}", path.display()),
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
            message!("The public address is unknown: the lookup of {0} failed", server),
            "Local calls work. Behind NAT, trunks and remote phones may have no audio.",
            "Check the internet connection, or run `fipple switch set --public ADDRESS`. Without \
             NAT, use `--public none`.",
        )
    }

    pub fn stale_public_address(server: &str) -> Self {
        Self {
            effect: "The switch keeps the last known address, and would miss a change.".into(),
            ..Self::no_public_address(server)
        }
        .titled(message!("The public address cannot be verified: the lookup of {0} failed", server))
    }

    pub fn restart_pending(hour: Option<i8>) -> Self {
        Self::new(
            "restart",
            "A change is waiting for a restart of SIP",
            "Calls work with the previous addresses, ports, certificate and FreeSWITCH.",
            match hour {
                Some(hour) => {
                    message!("It applies between {0}:00 and {1}:59, when idle.", hour, hour)
                }
                None => "It applies as soon as no call is up.".into(),
            },
        )
    }

    pub fn upgrade_pending() -> Self {
        Self {
            remedy:
                "It applies after 15 minutes without a call. `fipple up` applies it as soon as \
                     no call is up."
                    .into(),
            ..Self::restart_pending(None)
        }
    }

    pub fn databases_at_risk() -> Self {
        Self::new(
            "databases",
            "FreeSWITCH cannot keep its databases in /dev/shm",
            "Nothing, until the disk is full. Then all new calls fail, including emergency calls.",
            "As a login user, run `loginctl enable-linger`. Otherwise mount a tmpfs on /dev/shm. \
             Then run `fipple down` and `fipple up`.",
        )
    }

    pub fn no_prompts(sounds: &Path, install: &str) -> Self {
        Self::new(
            "prompts",
            message!("FreeSWITCH's sound files are not in {0}", sounds.display()),
            "Calls work, but voicemail and other prompts are silent.",
            message!("Install them ({0}), or run `fipple up --sounds DIR`.", install),
        )
    }

    pub(super) fn prompts_not_supplied(count: usize) -> Self {
        Self::new(
            "prompts",
            message!("No full member has supplied {0} of its prompts", count),
            "Calls work, but these prompts are silent.",
            "A full member must be in reach, run this release, and have FreeSWITCH's sound files \
             or a speech engine such as espeak-ng.",
        )
    }

    pub fn no_module(module: &str, effect: &str, install: &str) -> Self {
        let title = message!("FreeSWITCH lacks {0}", module);
        Self::new(format!("module/{module}"), title, effect, message!("Install it ({0}).", install))
    }
}
