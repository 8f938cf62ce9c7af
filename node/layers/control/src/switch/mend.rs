//! Fixes for a switch's problems. Each line can be typed or pasted verbatim: explanations are shell
//! or XML comments.

use std::net::IpAddr;

use fipple_cluster::SwitchTrouble;
use fipple_cluster::net::address_towards;

use super::SwitchConfig;
use super::loss::{Cause, Loss};
use crate::switch::SHIPPED_PASSWORD;

const EVENT_SOCKET_FILE: &str = "autoload_configs/event_socket.conf.xml";

pub(super) const INSTALL: &str = "fipple switch install   # on the switch's machine";
pub(super) const RESTART: &str = "systemctl restart freeswitch   # while no call is up";

/// Follows a command that raises a limit.
pub(super) const IF_IDLE: &str = "# if it has CPU time to spare: see docs/operator/sizing.md";

/// The fix for a switch that `fipple up` runs. Its files are generated, and nobody knows its
/// password, so lines that edit XML or use `fs_cli` do not apply.
#[derive(Debug)]
pub(super) enum Managed {
    Restart,
    /// The lines for any other switch.
    Same,
    SameAndRestart,
    /// `fipple switch set` with this flag.
    Set {
        first: Option<&'static str>,
        flag: String,
    },
}

impl Managed {
    pub(super) fn lines(
        &self,
        config: &SwitchConfig,
        subject: &str,
        usual: &[String],
    ) -> Vec<String> {
        let set = |flag: &str| format!("fipple switch set {} {flag}", config.name);
        let restart = "fipple down && fipple up   # on the switch's machine, while no call is up";
        match self {
            _ if subject == "max-sessions" => {
                vec![set(&format!("--max-sessions NUMBER   {IF_IDLE}"))]
            }
            Self::Restart => {
                let package = subject.strip_prefix("mod_").map(|name| name.replace('_', "-"));
                let install = package.map(|name| format!("apt install freeswitch-mod-{name}"));
                install.into_iter().chain([restart.to_owned()]).collect()
            }
            Self::Same => usual.to_vec(),
            Self::SameAndRestart => [usual, &[restart.to_owned()]].concat(),
            Self::Set { first, flag } => {
                first.map(str::to_owned).into_iter().chain([set(flag)]).collect()
            }
        }
    }
}

/// Runs an API command on the switch's machine. The password is never printed: the line reads it
/// from a variable.
///
/// One command a line, since `fs_cli` runs only the last of several `-x`.
pub(super) fn fs_cli(config: &SwitchConfig, command: &str) -> String {
    let password =
        if config.password == SHIPPED_PASSWORD { "" } else { " -p \"$FIPPLE_SWITCH_PASSWORD\"" };
    fs_cli_with(config, password, command)
}

fn fs_cli_with(config: &SwitchConfig, password: &str, command: &str) -> String {
    let port = match port(config) {
        "8021" => String::new(),
        port => format!(" -P {port}"),
    };
    format!("fs_cli{port}{password} -x '{command}'")
}

fn port(config: &SwitchConfig) -> &str {
    config.address.rsplit_once(':').map_or("8021", |(_, port)| port)
}

/// A parameter of a configuration file.
pub(super) fn parameter(name: &str, value: &str, file: &str) -> String {
    format!(
        "<param name=\"{name}\" value=\"{value}\"/>   <!-- {file}: replaces the existing line -->"
    )
}

/// Loads a module now, and whenever the switch starts.
pub(super) fn load(config: &SwitchConfig, module: &str) -> Vec<String> {
    let package = module.replace('_', "-");
    vec![
        format!(
            "{}   # if this prints -ERR, install freeswitch-{package}",
            fs_cli(config, &format!("load {module}"))
        ),
        loaded_at_start(module, ""),
    ]
}

/// Loads a module whenever the switch starts.
pub(super) fn loaded_at_start(module: &str, then: &str) -> String {
    format!("<load module=\"{module}\"/>   <!-- autoload_configs/modules.conf.xml{then} -->")
}

/// Finds the program that blocks the switch's events: the whole switch freezes while one client
/// stops reading.
pub(super) fn slow_reader(config: &SwitchConfig) -> String {
    format!(
        "ss -tn 'sport = :{}'   # on the switch's machine: stop the program whose Send-Q stays \
         full",
        port(config)
    )
}

/// A path from the switch, as one shell word. None if it has characters that a path does not need:
/// the line is run with full privileges.
pub(super) fn path(told: &str) -> Option<String> {
    let is_absolute = told.starts_with('/') || told.contains(":\\");
    let is_plain =
        told.chars().all(|letter| letter.is_ascii_alphanumeric() || "/\\:._- ".contains(letter));
    (is_absolute && is_plain).then(|| format!("\"{told}\""))
}

/// The fixes that let fipple log in.
pub(super) fn login(loss: &Loss, config: &SwitchConfig) -> Vec<String> {
    // The module reads its parameters only when it is loaded.
    let reload = fs_cli(config, "reload mod_event_socket");
    match loss.trouble {
        SwitchTrouble::Refused if loss.cause == Some(Cause::Acl) => {
            let allowed = allowed(&config.address);
            let list = format!(
                "<param name=\"apply-inbound-acl\" value=\"{allowed}\"/>   <!-- \
                 {EVENT_SOCKET_FILE}: replaces the existing line. Add the addresses that it \
                 allowed, and every other node -->"
            );
            vec![list, reload]
        }
        SwitchTrouble::Refused => vec![
            format!("export FIPPLE_SWITCH_PASSWORD='...'   # the password in {EVENT_SOCKET_FILE}"),
            format!(
                "{}   # if the password was changed there after the switch started",
                fs_cli_with(config, "", "reload mod_event_socket")
            ),
        ],
        SwitchTrouble::NotRunning => {
            let mut lines = vec![
                "systemctl start freeswitch   # if it is not running".into(),
                loaded_at_start("mod_event_socket", ", and restart the switch"),
            ];
            if !is_local(&config.address) {
                lines.extend([parameter("listen-ip", "0.0.0.0", EVENT_SOCKET_FILE), reload]);
            }
            lines
        }
        SwitchTrouble::Silent if loss.cause == Some(Cause::Frozen) => vec![slow_reader(config)],
        SwitchTrouble::Silent => vec![format!(
            "{}   # on the switch's machine: if this works, a firewall blocks {} from here",
            fs_cli(config, "status"),
            config.address
        )],
        _ if loss.cause == Some(Cause::Dns) => {
            let name = config.address.rsplit_once(':').map_or("", |(name, _)| name);
            vec![format!(
                "getent hosts '{name}'   # must print an address: if not, use the address instead \
                 of the name"
            )]
        }
        _ => vec![format!(
            "grep listen- /etc/freeswitch/{EVENT_SOCKET_FILE}   # shows where the Event Socket is"
        )],
    }
}

/// Whether a switch is on this machine.
pub(super) fn is_local(address: &str) -> bool {
    ["127.", "localhost:", "[::1]:"].iter().any(|local| address.starts_with(local))
}

/// Allows this machine, and the switch's own, which `fs_cli` needs. It is a single list, because
/// several would all have to allow an address.
fn allowed(address: &str) -> String {
    let this = match address_towards(address) {
        Ok(IpAddr::V4(this)) => format!("{this}/32"),
        Ok(IpAddr::V6(this)) => format!("{this}/128"),
        Err(_) => "THIS_MACHINE/32".to_owned(),
    };
    format!("127.0.0.0/8,::1/128,{this}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fs_cli_finds_the_switch_and_no_password_is_shown() {
        assert_eq!(
            fs_cli(&SwitchConfig::example("pbx:8021", "ClueCon"), "status"),
            "fs_cli -x 'status'"
        );
        let line = fs_cli(&SwitchConfig::example("[::1]:8031", "secret"), "reloadxml");
        assert_eq!(line, "fs_cli -P 8031 -p \"$FIPPLE_SWITCH_PASSWORD\" -x 'reloadxml'");
    }

    #[test]
    fn a_path_is_one_word_whatever_the_switch_tells() {
        assert_eq!(path("/etc/freeswitch").as_deref(), Some(r#""/etc/freeswitch""#));
        assert_eq!(path(r"C:\Program Files\x").as_deref(), Some(r#""C:\Program Files\x""#));
        for told in ["/x; reboot", "/$(reboot)", "/x\nreboot", "/\"x", "-ERR no such variable", ""]
        {
            assert_eq!(path(told), None, "{told}");
        }
    }

    #[test]
    fn each_refused_login_has_lines_that_mend_it() {
        let lines = |trouble, cause, address: &str| {
            let mut loss = Loss::new(trouble, "");
            loss.cause = cause;
            login(&loss, &SwitchConfig::example(address, "ClueCon")).join("\n")
        };
        let acl = lines(SwitchTrouble::Refused, Some(Cause::Acl), "127.0.0.1:8021");
        assert!(acl.contains("value=\"127.0.0.0/8,::1/128,127.0.0.1/32\""), "{acl}");
        assert!(
            acl.contains("every other node")
                && acl.ends_with("fs_cli -x 'reload mod_event_socket'"),
            "{acl}"
        );
        assert!(
            lines(SwitchTrouble::Refused, None, "pbx:8021").contains("FIPPLE_SWITCH_PASSWORD=")
        );
        assert!(
            lines(SwitchTrouble::Silent, Some(Cause::Frozen), "pbx:8031")
                .starts_with("ss -tn 'sport = :8031'")
        );
        let unknown = lines(SwitchTrouble::Unusable, Some(Cause::Dns), "pbx:8021");
        assert!(unknown.starts_with("getent hosts 'pbx'"), "{unknown}");
        let here = lines(SwitchTrouble::NotRunning, None, "127.0.0.1:8021");
        assert!(here.contains("mod_event_socket") && !here.contains("listen-ip"), "{here}");
        assert!(lines(SwitchTrouble::NotRunning, None, "192.0.2.1:8021").contains("listen-ip"));
    }
}
