//! Every setting of a node, defined once: its flag, its variable, its key in the file, and the text
//! that describes it in `--help` and in `docs/operator/configuration.md`.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use fipple_control::switch::Fence;
use fipple_protocol::call::Flow;
use serde::Deserialize;

use super::ignore_empty_variables;
use super::values::{self, file};

// The groups of `fipple node --help`, and the sections of `docs/operator/configuration.md`.
const NODE: &str = "Node";
const CLUSTER: &str = "Connections to other nodes";
const REST: &str = "REST";
const SWITCHES: &str = "Switches";
const FLOWS: &str = "Flows";
const LOG: &str = "Log";

/// All settings, each optional, as one of the three places gives them: flags, variables or the
/// file. They may contain passwords, so there is no way to print them.
#[derive(Args, Clone, Default, Deserialize)]
// With `r#` it is the method of `Command`: the derive has an attribute `defer` of its own.
#[command(r#defer = ignore_empty_variables)]
#[serde(default, deny_unknown_fields)]
#[allow(
    rustdoc::bare_urls,
    rustdoc::broken_intra_doc_links,
    reason = "--help and docs/operator/configuration.md print these texts as they are"
)]
pub struct Settings {
    /// The node's name in lists [default: the name from `fipple init`, or part of the node's ID]
    #[arg(long, env = "FIPPLE_NAME", help_heading = NODE, value_parser = values::plain)]
    pub name: Option<String>,

    /// The place where the node is, such as a data center. While a zone has a live node, calls on
    /// the switches of that zone are controlled there [default: default]
    #[arg(long, env = "FIPPLE_ZONE", help_heading = NODE, value_parser = values::plain)]
    pub zone: Option<String>,

    /// The node's share of the calls. A node with 200 gets twice as many as a node with 100
    /// [default: 100]
    #[arg(
        long,
        env = "FIPPLE_WEIGHT",
        help_heading = NODE,
        allow_negative_numbers = true,
        value_parser = values::positive
    )]
    #[serde(deserialize_with = "file::positive")]
    pub weight: Option<u16>,

    /// The databases of documents that a full member keeps: `all`, `zone` for those that its zone
    /// needs, or their names, separated by commas. `NAME DOCUMENT` and `NAME FIELD=VALUE` keep a
    /// part of a database, also on an edge [default: all]
    #[arg(
        long,
        value_name = "DATABASE",
        env = "FIPPLE_KEEP",
        help_heading = NODE,
        value_delimiter = ',',
        value_parser = values::plain
    )]
    #[serde(deserialize_with = "file::list")]
    pub keep: Option<Vec<String>>,

    /// How many days call records are kept [default: 90]
    #[arg(
        long,
        value_name = "DAYS",
        env = "FIPPLE_RECORD_DAYS",
        help_heading = NODE,
        allow_negative_numbers = true,
        value_parser = values::positive
    )]
    #[serde(deserialize_with = "file::positive")]
    pub record_days: Option<u16>,

    /// An IPv4 address of this machine and a UDP port, at which the node carries the sound of calls
    /// to programs. The switches have to reach it without a NAT [default: 127.0.0.1:7402 beside a
    /// managed switch, else none]
    #[arg(
        long,
        value_name = "ADDRESS:PORT",
        env = "FIPPLE_STREAMS",
        help_heading = NODE,
        value_parser = values::address
    )]
    #[serde(deserialize_with = "file::address")]
    pub streams: Option<SocketAddr>,

    /// The local speech engine. It runs a program, so only the file can name it.
    #[arg(skip)]
    pub speech_command: Option<Vec<String>>,

    /// The address and UDP port for connections from other nodes. `[::]` means every address
    /// of the machine, IPv4 and IPv6 [default: [::]:7400]
    #[arg(
        long,
        value_name = "ADDRESS:PORT",
        env = "FIPPLE_LISTEN",
        help_heading = CLUSTER,
        value_parser = values::address
    )]
    #[serde(deserialize_with = "file::address")]
    pub listen: Option<SocketAddr>,

    /// The address at which other nodes reach this one, for example behind port forwarding or in a
    /// container. An edge behind a home router needs none [default: the address that the node's
    /// packets come from]
    #[arg(
        long,
        value_name = "HOST:PORT",
        env = "FIPPLE_ADVERTISE",
        help_heading = CLUSTER,
        value_parser = values::plain
    )]
    pub advertise: Option<String>,

    /// Full members that a new node can join through, separated by commas. One that answers is
    /// enough [default: none]
    #[arg(
        long = "seed",
        value_name = "HOST:PORT",
        env = "FIPPLE_SEEDS",
        help_heading = CLUSTER,
        value_delimiter = ',',
        value_parser = values::plain
    )]
    #[serde(deserialize_with = "file::list")]
    pub seeds: Option<Vec<String>>,

    /// The address and TCP port of the REST API [default: 127.0.0.1:8000]
    #[arg(
        long,
        value_name = "ADDRESS:PORT",
        env = "FIPPLE_API",
        help_heading = REST,
        value_parser = values::address
    )]
    #[serde(deserialize_with = "file::address")]
    pub api: Option<SocketAddr>,

    /// The address and TCP port where a full member serves the console and REST after HTTPS was
    /// turned on in the console [default: 0.0.0.0:443]
    #[arg(
        long,
        value_name = "ADDRESS:PORT",
        env = "FIPPLE_HTTPS",
        help_heading = REST,
        value_parser = values::address
    )]
    #[serde(deserialize_with = "file::address")]
    pub https: Option<SocketAddr>,

    /// TLS for REST. In the file: `[api_tls]`
    #[command(flatten)]
    pub api_tls: TlsSettings,

    /// The origins whose web pages may use REST, such as `https://panel.example`, separated by
    /// commas. `*` allows all of them [default: none]
    #[arg(
        long,
        value_name = "ORIGIN",
        env = "FIPPLE_API_CORS",
        help_heading = REST,
        value_delimiter = ',',
        value_parser = values::plain
    )]
    #[serde(deserialize_with = "file::list")]
    pub api_cors: Option<Vec<String>>,

    /// Where applications reach REST, for the recording URLs that TwiML servers get [default: the
    /// cluster's HTTPS name, or else this node's address]
    #[arg(
        long,
        value_name = "URL",
        env = "FIPPLE_API_URL",
        help_heading = REST,
        value_parser = values::plain
    )]
    pub api_url: Option<String>,

    /// The IP addresses of reverse proxies in front of REST, separated by commas. The node believes
    /// their headers `X-Forwarded-For` and `X-Forwarded-Proto`, so that a client with a wrong
    /// password does not lock out the others [default: none]
    #[arg(
        long,
        value_name = "ADDRESS",
        env = "FIPPLE_API_PROXIES",
        help_heading = REST,
        value_delimiter = ',',
        value_parser = values::plain
    )]
    #[serde(deserialize_with = "file::list")]
    pub api_proxies: Option<Vec<String>>,

    /// A key for `/metrics` and `/dispatcher`, which clients then send as `Authorization: Bearer
    /// KEY`. Every user of the machine can see flags, so prefer the variable or the file [default:
    /// none]
    #[arg(
        long,
        value_name = "KEY",
        env = "FIPPLE_METRICS_KEY",
        help_heading = REST,
        hide_env_values = true,
        value_parser = values::secret
    )]
    pub metrics_key: Option<String>,

    /// The FreeSWITCH servers that the node may attach to, separated by commas. In the file each
    /// server is a table `[[switch]]`, which can have more settings [default: none]
    #[arg(
        long,
        value_name = "NAME=HOST:PORT",
        env = "FIPPLE_SWITCH",
        help_heading = SWITCHES,
        value_delimiter = ',',
        value_parser = values::switch
    )]
    #[serde(deserialize_with = "file::switches")]
    pub switch: Option<Vec<SwitchSettings>>,

    /// The Event Socket password of every switch that has none of its own. Every user of the
    /// machine can see flags, so prefer the variable or the file [default: ClueCon]
    #[arg(
        long,
        value_name = "PASSWORD",
        env = "FIPPLE_SWITCH_PASSWORD",
        help_heading = SWITCHES,
        hide_env_values = true,
        value_parser = values::secret
    )]
    pub switch_password: Option<String>,

    /// The extension to which switches send calls that no node controls [default: fipple_fallback]
    #[arg(
        long,
        value_name = "EXTENSION",
        env = "FIPPLE_FALLBACK_EXTENSION",
        help_heading = SWITCHES,
        value_parser = values::plain
    )]
    pub fallback_extension: Option<String>,

    /// The dialplan of that extension [default: XML]
    #[arg(
        long,
        value_name = "DIALPLAN",
        env = "FIPPLE_FALLBACK_DIALPLAN",
        help_heading = SWITCHES,
        value_parser = values::plain
    )]
    pub fallback_dialplan: Option<String>,

    /// The context of that extension [default: default]
    #[arg(
        long,
        value_name = "CONTEXT",
        env = "FIPPLE_FALLBACK_CONTEXT",
        help_heading = SWITCHES,
        value_parser = values::plain
    )]
    pub fallback_context: Option<String>,

    /// How many seconds after the last node has died a waiting caller reaches that extension at the
    /// latest, from 40 to 3600. Calls that are bridged or dialling go there when that ends
    /// [default: 40]
    #[arg(
        long,
        value_name = "SECONDS",
        env = "FIPPLE_FALLBACK_SECONDS",
        help_heading = SWITCHES,
        allow_negative_numbers = true,
        value_parser = values::seconds
    )]
    #[serde(deserialize_with = "file::seconds")]
    pub fallback_seconds: Option<u64>,

    /// Flows in addition to the built-in ones, as a TOML array. In the file each flow is a
    /// table `[[flow]]`: see docs/developer/flows.md [default: none]
    #[arg(
        long,
        value_name = "TOML",
        env = "FIPPLE_FLOW",
        help_heading = FLOWS,
        value_parser = values::flows
    )]
    #[serde(deserialize_with = "file::flows")]
    pub flow: Option<FlowList>,

    /// The log. In the file: `[log]`
    #[command(flatten)]
    pub log: LogSettings,
}

/// A switch in the file.
#[derive(Clone, Default, Deserialize)]
#[cfg_attr(test, derive(Args))]
#[serde(deny_unknown_fields, expecting = "a table with the settings of a switch")]
pub struct SwitchSettings {
    /// The switch's name. Use the same one on every node [default: required]
    pub name: String,
    /// The `HOST:PORT` of its Event Socket [default: required]
    pub address: String,
    /// The password of its Event Socket [default: `switch_password`]
    pub password: Option<String>,
    /// The zone that the switch is in [default: the node's zone]
    pub zone: Option<String>,
    /// The `IP:PORT` of its SIP profile `external`, where the other switches send calls for its
    /// phones: see docs/operator/tie-lines.md [default: discovered, unless all switches are
    /// configured]
    pub sip: Option<String>,
    /// The `IP:PORT` of its SIP profile `internal`, where a SIP proxy sends phones: see
    /// docs/operator/proxy.md [default: the IP address of `sip`, and port 5060]
    pub sip_internal: Option<String>,
    /// The extension for calls that no node controls [default: `fallback_extension` of the node]
    pub fallback_extension: Option<String>,
    /// The dialplan of that extension [default: `fallback_dialplan` of the node]
    pub fallback_dialplan: Option<String>,
    /// The context of that extension [default: `fallback_context` of the node]
    pub fallback_context: Option<String>,
    /// How many seconds after the last node has died a waiting caller reaches that extension at the
    /// latest [default: `fallback_seconds` of the node]
    #[serde(default, deserialize_with = "file::seconds")]
    pub fallback_seconds: Option<u64>,
    /// The fence that the switch must have: `strict`, `snippet` or `none`. A node does not attach
    /// to a switch with a weaker one [default: the best that the switch offers]
    #[cfg_attr(test, arg(value_parser = values::fence))]
    #[serde(default, deserialize_with = "file::fence")]
    pub fence: Option<Fence>,
}

/// Flows in the file.
#[derive(Clone, Debug, Default)]
pub struct FlowList(pub(super) Vec<Flow>);

/// The log's settings.
#[derive(Args, Clone, Debug, Default, Deserialize)]
#[serde(
    default,
    deny_unknown_fields,
    expecting = "a table: write [log], and level = \"debug\" below it"
)]
pub struct LogSettings {
    /// How much to log: `error`, `warn`, `info`, `debug`, `trace` or `off`. To change a single
    /// module, add it: `info,fipple::calls=debug` [default: info]
    #[arg(
        id = "log_level",
        long = "log-level",
        value_name = "LEVEL",
        env = "FIPPLE_LOG_LEVEL",
        help_heading = LOG,
        value_parser = values::plain
    )]
    pub level: Option<String>,

    /// The format of the log, which goes to standard error [default: text]
    #[arg(
        id = "log_format",
        long = "log-format",
        value_name = "FORMAT",
        value_enum,
        env = "FIPPLE_LOG_FORMAT",
        help_heading = LOG
    )]
    pub format: Option<LogFormat>,
}

/// The format of the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// Lines for people.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}

/// The files for TLS.
#[derive(Args, Clone, Debug, Default, Deserialize)]
#[serde(
    default,
    deny_unknown_fields,
    expecting = "a table: { certificate = \"FILE\", key = \"FILE\" }"
)]
pub struct TlsSettings {
    /// A PEM file with a certificate for REST and its intermediate certificates. It turns on TLS
    /// [default: none]
    #[arg(
        id = "api_tls_certificate",
        long = "api-tls-certificate",
        value_name = "FILE",
        env = "FIPPLE_API_TLS_CERTIFICATE",
        help_heading = REST
    )]
    pub certificate: Option<PathBuf>,

    /// A PEM file with the private key of that certificate [default: none]
    #[arg(
        id = "api_tls_key",
        long = "api-tls-key",
        value_name = "FILE",
        env = "FIPPLE_API_TLS_KEY",
        help_heading = REST
    )]
    pub key: Option<PathBuf>,
}

/// The place of a setting in the file: its table, if it has one, and its key. `id` is its name
/// among the flags.
pub(super) fn place(id: &str) -> (Option<&'static str>, &str) {
    let in_table = |table: &'static str| {
        let key = id.strip_prefix(table)?.strip_prefix('_')?;
        // `api_tls_key` is in a table, `log` and `api_cors` are not.
        Some((Some(table), key))
    };
    ["log", "api_tls"].into_iter().find_map(in_table).unwrap_or((None, id))
}

impl Settings {
    /// Takes from `other` what is not set here.
    pub(super) fn or(self, other: Self) -> Self {
        Self {
            name: self.name.or(other.name),
            zone: self.zone.or(other.zone),
            weight: self.weight.or(other.weight),
            record_days: self.record_days.or(other.record_days),
            keep: self.keep.or(other.keep),
            streams: self.streams.or(other.streams),
            speech_command: self.speech_command.or(other.speech_command),
            listen: self.listen.or(other.listen),
            advertise: self.advertise.or(other.advertise),
            seeds: self.seeds.or(other.seeds),
            api: self.api.or(other.api),
            api_tls: TlsSettings {
                certificate: self.api_tls.certificate.or(other.api_tls.certificate),
                key: self.api_tls.key.or(other.api_tls.key),
            },
            https: self.https.or(other.https),
            api_cors: self.api_cors.or(other.api_cors),
            api_url: self.api_url.or(other.api_url),
            api_proxies: self.api_proxies.or(other.api_proxies),
            metrics_key: self.metrics_key.or(other.metrics_key),
            switch: self.switch.or(other.switch),
            switch_password: self.switch_password.or(other.switch_password),
            fallback_extension: self.fallback_extension.or(other.fallback_extension),
            fallback_dialplan: self.fallback_dialplan.or(other.fallback_dialplan),
            fallback_context: self.fallback_context.or(other.fallback_context),
            fallback_seconds: self.fallback_seconds.or(other.fallback_seconds),
            flow: self.flow.or(other.flow),
            log: LogSettings {
                level: self.log.level.or(other.log.level),
                format: self.log.format.or(other.log.format),
            },
        }
    }
}
