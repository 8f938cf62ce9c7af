//! A node's configuration: from flags, from `FIPPLE_*` variables and from a TOML file. A flag wins
//! over a variable, and a variable over the file.
//!
//! [`Settings`] defines every setting once. `--help` and `docs/operator/configuration.md` are made
//! from it.

mod complete;
mod parse;
#[cfg(test)]
mod reference;
mod settings;
pub(crate) mod shown;
mod text;
mod values;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::path::Path;

use fipple_api::{KeyDigest, TlsMaterial};
use fipple_cluster::DEFAULT_ZONE;
use fipple_control::switch::SwitchConfig;
use fipple_protocol::call::Flow;
use fipple_store::documents::Kept;
pub use settings::{FlowList, LogFormat, LogSettings, Settings, SwitchSettings, TlsSettings};
pub(crate) use values::ignore_empty_variables;

use crate::Error;

/// The configuration file in the data directory, which a node reads unless another one is named.
pub const CONFIG_FILE: &str = "fipple.toml";

pub(crate) use fipple_control::switch::SHIPPED_PASSWORD;

/// A node's configuration, complete and checked.
#[derive(Clone, Debug, PartialEq)]
pub struct Config {
    /// The node's name, unless it keeps the one from `fipple init`.
    pub name: Option<String>,
    /// The address and UDP port for connections from other nodes.
    pub listen: SocketAddr,
    /// The address at which other nodes reach this one, `host:port`, if it is not obvious.
    pub advertise: Option<String>,
    /// The address and TCP port of REST.
    pub api: SocketAddr,
    /// TLS for REST. Without it, REST speaks plain HTTP.
    pub api_tls: Option<TlsMaterial>,
    /// Where a full member serves the console and REST while the cluster has HTTPS.
    pub https: SocketAddr,
    /// The origins whose web pages may use REST; `*` for all.
    pub api_cors: Vec<String>,
    /// Where applications reach REST, if the node cannot tell.
    pub api_url: Option<String>,
    /// The proxies in front of REST that are trusted to name their clients.
    pub api_proxies: Vec<IpAddr>,
    /// The key that a client needs to read the metrics, if there is one.
    pub metrics_key: Option<KeyDigest>,
    /// The full members that a new node asks to join, as `host:port`.
    pub seeds: Vec<String>,
    /// The node's zone.
    pub zone: String,
    /// The node's share of the calls relative to other nodes, at least 1.
    pub weight: u16,
    /// How many days call records are kept.
    pub record_days: u16,
    /// The databases of documents that the node keeps.
    pub keep: Kept,
    /// Where it carries the sound of calls to programs, if it does.
    pub streams: Option<SocketAddr>,
    /// The program and arguments of the local speech engine. Without any, there is none. If it is
    /// unset, `fipple node` uses espeak-ng where that is installed.
    pub speech_command: Option<Vec<String>>,
    /// The switches that the node may attach to.
    pub switches: Vec<SwitchConfig>,
    /// Where the other switches send calls for the phones of a switch, by its name.
    pub sip_addresses: BTreeMap<String, SocketAddr>,
    /// Where SIP proxies send phones, by the name of the switch.
    pub phone_addresses: BTreeMap<String, SocketAddr>,
    /// Flows in addition to the built-in ones.
    pub flows: Vec<Flow>,
    /// The format of the log.
    pub log_format: LogFormat,
    /// How much to log.
    pub log_level: String,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            name: None,
            listen: SocketAddr::from((Ipv6Addr::UNSPECIFIED, 7400)),
            advertise: None,
            // Loopback only, because REST has no TLS by default.
            api: SocketAddr::from(([127, 0, 0, 1], 8000)),
            api_tls: None,
            https: SocketAddr::from(([0, 0, 0, 0], 443)),
            api_cors: Vec::new(),
            api_url: None,
            api_proxies: Vec::new(),
            metrics_key: None,
            seeds: Vec::new(),
            zone: DEFAULT_ZONE.into(),
            weight: 100,
            record_days: fipple_pbx::records::RECORDS_KEPT_DAYS,
            keep: Kept::All,
            streams: None,
            speech_command: None,
            switches: Vec::new(),
            sip_addresses: BTreeMap::new(),
            phone_addresses: BTreeMap::new(),
            flows: Vec::new(),
            log_format: LogFormat::Text,
            log_level: "info".into(),
        }
    }
}

impl Config {
    /// Combines the settings from flags and variables with those in `file`. If no file is named, it
    /// reads [`CONFIG_FILE`] in `data_directory`, if there is one.
    ///
    /// # Errors
    /// If the file cannot be read, or a setting is wrong.
    pub fn load(
        settings: Settings,
        file: Option<&Path>,
        data_directory: &Path,
    ) -> Result<Self, Error> {
        let default_file = data_directory.join(CONFIG_FILE);
        let file = file.or(default_file.exists().then_some(default_file.as_path()));
        let from_file = match file {
            Some(path) => Settings::parse(&text::read(path)?, &path.display().to_string())?,
            None => Settings::default(),
        };
        let settings = settings.or(from_file);
        #[cfg(unix)]
        let settings = with_managed_switch(settings, data_directory)?;
        settings.complete()
    }

    /// Whether a running node can switch to `other` without a restart. Only the log level and the
    /// certificate of REST can change that way.
    pub(crate) fn differs_only_in_what_reloads(&self, other: &Self) -> bool {
        let reloaded = other.clone();
        *other == Self { log_level: reloaded.log_level, api_tls: reloaded.api_tls, ..self.clone() }
    }
}

/// Adds the switch that `fipple up` runs in this data directory, if there is one.
#[cfg(unix)]
fn with_managed_switch(mut settings: Settings, data_directory: &Path) -> Result<Settings, Error> {
    use fipple_services::managed::folder::{Folder, Machine};

    let machine = Folder::of_node(data_directory).machine()?;
    if let Some(Machine { name, password, event_socket, .. }) = machine {
        let (address, password) = (event_socket.to_string(), Some(password));
        let switch = SwitchSettings { name, address, password, ..SwitchSettings::default() };
        settings.switch.get_or_insert_default().push(switch);
    }
    Ok(settings)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use clap::{CommandFactory, Parser};

    use super::*;

    #[derive(Parser)]
    struct CommandLine {
        #[command(flatten)]
        settings: Settings,
    }

    #[test]
    fn a_flag_wins_over_the_file() {
        let flags = CommandLine::parse_from(["fipple", "--zone", "flag"]).settings;
        let file = Settings::parse("zone = \"file\"\nweight = 7", "fipple.toml").unwrap();
        let config = flags.or(file).complete().unwrap();
        assert_eq!((config.zone.as_str(), config.weight), ("flag", 7));
    }

    #[test]
    fn an_empty_variable_counts_as_not_set() {
        let command = CommandLine::command();
        let variables: Vec<_> = command.get_arguments().filter_map(clap::Arg::get_env).collect();
        let is_empty = |name| std::env::var_os(name).is_some_and(|value| value.is_empty());
        if variables.iter().all(is_empty) {
            let settings = CommandLine::parse_from(["fipple"]).settings;
            assert_eq!(settings.complete().unwrap(), Config::default());
            return;
        }
        // Only a new process can have other variables.
        let again = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "config::tests::an_empty_variable_counts_as_not_set"])
            .envs(variables.into_iter().map(|name| (name, "")))
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&again.stdout);
        assert!(again.status.success() && said.contains("1 passed"), "{said}");
    }

    #[test]
    fn a_wrong_flag_is_explained() {
        for (arguments, words) in [
            (["--listen", "7401"], "write it as ADDRESS:PORT, such as 127.0.0.1:8001"),
            (["--weight", "-1"], "from 1 to 65535"),
            (["--switch", "fs1"], "write it as NAME=HOST:PORT"),
        ] {
            let error = CommandLine::try_parse_from(["fipple"].into_iter().chain(arguments));
            let said = error.err().unwrap().to_string();
            assert!(said.contains(words), "{arguments:?}: {said}");
        }
    }

    #[test]
    fn the_example_in_the_guide_to_flows_is_valid() {
        let guide = include_str!("../../../docs/developer/flows.md");
        let example = guide.split("```toml\n").nth(1).and_then(|rest| rest.split("```").next());
        let settings = Settings::parse(example.unwrap(), "docs/developer/flows.md").unwrap();
        let [flow] = &settings.complete().unwrap().flows[..] else { panic!("one flow") };
        let applications: Vec<_> =
            flow.steps.iter().map(|step| step.application.as_str()).collect();
        let expected =
            ["answer", "playback", "play_and_get_digits", "record", "bridge", "playback", "hangup"];
        assert_eq!(applications, expected);
    }
}
