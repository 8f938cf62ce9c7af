//! The commands, their flags, and the texts of `--help`.

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Parser, Subcommand};
use fipple_cluster::{JoinToken, Role};
use fipple_protocol::peer::IdempotencyKey;

use super::call_arguments::{Action, Originate};
use crate::config::{Settings, ignore_empty_variables};

/// Where a node keeps its data unless `--data-dir` names another place.
pub(super) const DEFAULT_DATA_DIR: &str =
    if cfg!(windows) { r"C:\ProgramData\fipple" } else { "/var/lib/fipple" };

/// What `fipple` alone prints: the commands that a new user needs first.
pub(super) const FIRST_STEPS: &str = if cfg!(all(unix, feature = "demo")) {
    "\
fipple is a decentralized phone system on top of FreeSWITCH. Start here:

  fipple demo                 try a live office, with nothing to install
  fipple up                   start a phone system on this machine
  fipple token create         print the command that adds another machine
  fipple init; fipple node    control a FreeSWITCH of your own instead
  fipple console              get a link to the web console
  fipple status               check the node and its cluster
  fipple calls                list the calls

All commands:  fipple --help"
} else {
    "\
fipple is a decentralized phone system on top of FreeSWITCH. Start here:

  fipple init                               create a cluster and its first node
  fipple node --switch NAME=10.0.0.9:8021   run the node, with a FreeSWITCH to control
  fipple switch check NAME                  see what the FreeSWITCH still needs
  fipple status                             check the node and its cluster
  fipple calls                              list the calls

All commands:  fipple --help"
};

const ABOUT: &str = "\
fipple is a decentralized phone system (IP PBX) on top of FreeSWITCH, for offices, for providers
who host them, and for developers of voice applications.

Every machine runs the same node, with no broker, database server or quorum. A new node joins
through one seed address, and learns of the others by gossip. If a node dies, another continues
its calls. A site that is cut off keeps calling, even on a MIPS router.";

/// Router builds have neither the demo nor `fipple up`.
const FULL_EXAMPLES: &str = if cfg!(all(unix, feature = "demo")) {
    "\
Try a live office on three nodes, with nothing to install:
  fipple demo

Run a phone system, and add a machine:
  fipple up
  fipple token create                               # prints the next line
  fipple up --seed 10.0.0.1:7400 --token TOKEN      # on the new machine

Call a TwiML application in a sandbox, and kill the call's node:
  fipple demo call http://localhost:5000/ --press 4711 --kill -- flask run

Crash and partition a cluster in the simulator, from a clone of the repository:
  cargo run --bin fipple-sim -- run --seed 7

"
} else {
    ""
};

const EXAMPLES: &str = "\
Control your own FreeSWITCH with two nodes:
  fipple init --name west-1
  fipple node --switch fs1=10.0.0.9:8021
  fipple token create                               # prints a token, valid for an hour
  fipple node --seed 10.0.0.1:7400 --token TOKEN \\
              --switch fs1=10.0.0.9:8021            # on the second machine

See and control calls, from any node:
  fipple members
  fipple calls
  fipple call 5c1d... play tone_stream://%(500,0,440)
  fipple api fs1 sofia status

Exit status:
  0  done
  1  failed
  2  wrong command line or configuration
  3  there is no such call, channel, switch or document
  4  refused: repeating the command does not help
  5  nothing was done: try again
  6  no answer in time: the command may have run. Check before you repeat it, or use the
     same --key";

const NODE_EXAMPLES: &str = "\
Examples:
  fipple node                                          start a node that already exists
  fipple node --seed 10.0.0.1:7400 --token TOKEN       join a cluster, then start
  FIPPLE_ZONE=west fipple node --config /etc/fipple.toml

You can set everything with a flag, a FIPPLE_* variable or the configuration file. Flags win over
variables, and variables over the file.

SIGTERM or Ctrl-C stops the node after it has handed its calls to other nodes. A second signal
stops it at once.";

const CALLS_EXAMPLES: &str = "\
Examples:
  fipple calls                    list all channels
  fipple calls trace 5c1d...      show what happened to a call, and why";

const TRACE_HELP: &str = "\
Times are in UTC, each by the clock of the node on its line. Every node keeps the latest 4 MiB
about its calls, including those that have ended. If a node is down, its part is missing, and a
warning names the node.

Example:
  fipple calls trace 5c1d4f0a-... --json";

/// A decentralized phone system on top of FreeSWITCH
#[derive(Parser)]
#[command(name = "fipple", version, subcommand_required = true)]
#[command(long_about = ABOUT, after_long_help = format!("{FULL_EXAMPLES}{EXAMPLES}"))]
#[command(r#defer = ignore_empty_variables)]
pub(super) struct Arguments {
    /// The node's data directory. Commands such as `fipple calls` talk to the node in it
    #[arg(
        long,
        global = true,
        value_name = "DIR",
        env = "FIPPLE_DATA_DIR",
        default_value = DEFAULT_DATA_DIR
    )]
    pub(super) data_dir: PathBuf,

    /// Print JSON instead of a table
    #[arg(long, global = true)]
    pub(super) json: bool,

    #[command(subcommand)]
    pub(super) command: Command,
}

#[derive(Subcommand)]
pub(super) enum Command {
    /// Start a phone system on this machine: a node, and a FreeSWITCH that fipple runs
    #[cfg(unix)]
    #[command(after_help = super::up::HELP)]
    Up(Box<super::up::Up>),
    /// Stop what `fipple up` started. Calls end, and all data is kept
    #[cfg(unix)]
    Down,
    /// Create a new cluster and its first node. Other machines join with `fipple node`
    Init(Init),
    /// Run a node. With --seed and --token, a new node joins a cluster first
    #[command(after_help = NODE_EXAMPLES)]
    Node(Box<Node>),
    /// Create and manage the tokens with which new nodes join
    #[command(subcommand)]
    Token(Token),
    /// List the nodes of the cluster, or remove one that is gone
    Members {
        #[command(subcommand)]
        command: Option<Members>,
    },
    /// List the zones, or change which accounts a branch serves
    Zones {
        #[command(subcommand)]
        command: Option<super::zones::Zones>,
    },
    /// Shut a node out of the cluster for good, for example after its machine was stolen
    #[command(after_help = REVOKE_HELP)]
    Revoke {
        /// The node's ID or name, as listed by `fipple members`
        node: String,
    },
    /// Hand this node's calls and switches to other nodes, and take no new ones
    #[command(after_help = super::drain::machine::HELP)]
    Drain(super::drain::Drain),
    /// Hand this node's calls and data to other nodes, leave the cluster for good, and stop the
    /// node and its managed switch
    Leave {
        /// Leave even with data that no other member can take, and lose it
        #[arg(long)]
        force: bool,
    },
    /// Manage the cluster's certificate authority
    #[command(subcommand)]
    Ca(Ca),
    /// List the switches, and the node attached to each
    Switches,
    /// Add, set up, check, drain or remove a switch
    #[command(subcommand)]
    Switch(Switch),
    /// List the channels on all switches, or show what happened to a call
    #[command(alias = "channels", after_help = CALLS_EXAMPLES)]
    Calls {
        #[command(subcommand)]
        command: Option<Calls>,
    },
    /// List what needs attention, what people notice of it, and what to do
    #[command(after_help = super::notices::HELP)]
    Notices,
    /// Show whether this node trusts its clock enough to delete old data, or confirm the clock
    Clock {
        #[command(subcommand)]
        command: Option<super::clock::Command>,
    },
    /// Read and write documents, the shared configuration of accounts, devices and call flows
    #[command(subcommand, after_help = super::documents::HELP)]
    Docs(super::documents::Docs),
    /// Back up the whole cluster to a file, a folder or S3
    #[command(after_help = super::backup::BACKUP_HELP)]
    Backup(super::backup::Backup),
    /// Restore a backup, on an empty machine or in a running cluster
    #[command(after_help = super::backup::RESTORE_HELP)]
    Restore(super::backup::Restore),
    /// Create accounts
    #[command(subcommand)]
    Account(super::phones::Account),
    /// Add phones
    #[command(subcommand)]
    Phone(super::phones::Phone),
    /// List phones, and the switch where each is registered
    Phones {
        /// The account's name or ID [default: all accounts]
        account: Option<String>,
    },
    /// Check callflows
    #[command(subcommand)]
    Flow(super::flow::Flow),
    /// Add, test or remove carriers, which connect accounts with the public telephone network
    #[command(subcommand, after_help = super::carriers::EXAMPLES)]
    Carrier(super::carriers::Carrier),
    /// List carriers, and whether each is up
    Carriers {
        /// The account's name or ID [default: all accounts]
        account: Option<String>,
    },
    /// Print live events of calls and phones
    #[command(after_help = super::events::EXAMPLES)]
    Events(super::events::Options),
    #[cfg(feature = "server")]
    #[command(flatten)]
    Server(super::server::Command),
    /// Show how a call would be routed, without placing it
    #[command(after_help = super::route::EXAMPLES)]
    Route(super::route::Options),
    /// List the records of ended calls, or print new ones as calls end
    #[command(after_help = super::records::HELP)]
    Records(Box<super::records::Options>),
    /// Save an account to a file
    #[command(after_help = super::accounts::EXPORT_HELP)]
    Export(super::accounts::Export),
    /// Load an account from a file that fipple or Kazoo has written
    #[command(after_help = super::import::HELP)]
    Import(super::import::Import),
    /// Check the node and its cluster, and show what each machine's failure would do
    Status {
        /// Show all answers for the machine of this node or switch
        #[arg(long, value_name = "NAME")]
        machine: Option<String>,
        /// Exit with 1 if the node is not ready, or anything is critical
        #[arg(long, conflicts_with = "machine")]
        check: bool,
    },
    /// Create a support file, without passwords and keys
    #[command(after_help = "Example:\n  fipple support --out fipple-support.txt")]
    Support {
        /// Write to this file, which only you can read, instead of printing
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
    /// Control a channel: answer it, play a file, transfer it, hang it up
    #[command(after_help = CALL_HELP)]
    Call {
        /// The channel's UUID, as listed by `fipple calls`
        uuid: String,
        /// A key that you choose for this command. If you repeat the command with the same key, on
        /// any node, it does not run twice. The channel remembers its latest eight commands
        #[arg(long)]
        key: Option<IdempotencyKey>,
        #[command(subcommand)]
        action: Action,
    },
    /// Start a call
    #[command(after_help = "Example:\n  fipple originate user/1001 --switch fs1 --flow welcome")]
    Originate(Originate),
    /// Run an API command on a switch, as in fs_cli, and print the result
    #[command(after_help = API_HELP)]
    Api {
        /// The switch's name, as listed by `fipple switches`
        switch: String,
        /// The command as you would type it in fs_cli. Put fipple's own options before it
        #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true)]
        command: Vec<String>,
    },
    /// Print the script with which a shell completes fipple's commands
    #[cfg(feature = "manual")]
    #[command(after_help = "Example:\n  fipple completions bash > /etc/bash_completion.d/fipple")]
    Completions(super::manual::Completions),
    /// Write the man pages to a directory
    #[cfg(feature = "manual")]
    Manual(super::manual::Manual),
    /// Open a live office, and watch its calls survive a node: real nodes, emulated switches
    #[cfg(feature = "demo")]
    Demo(crate::cli::demo::DemoArguments),
}

const CALL_HELP: &str = "\
Examples:
  fipple call 5c1d... bridge user/1001
  fipple call 5c1d... collect-digits /sounds/pin.wav --max 4
  fipple call 5c1d... record /var/spool/calls/5c1d.wav

If the command fails, the exit status is 4, and the message has FreeSWITCH's cause, such as
USER_BUSY. `bridge` waits two seconds for that. `fipple calls trace` shows what fails later.";

const API_HELP: &str = "\
Example:
  fipple api fs1 sofia status profile internal

If the switch answers -ERR or -USAGE, the exit status is 4.";

#[derive(Args)]
pub(super) struct Init {
    /// The node's name [default: a part of its ID]
    #[arg(long)]
    pub(super) name: Option<String>,
    /// A display name for the cluster
    #[arg(long, default_value = "fipple")]
    pub(super) cluster_name: String,
    /// Succeed without a change if there is a node already: for scripts that run repeatedly
    #[arg(long, visible_alias = "if-missing")]
    pub(super) if_new: bool,
}

#[derive(Args)]
pub(super) struct Node {
    /// The configuration file [default: fipple.toml in the data directory, if it exists]
    #[arg(long, value_name = "FILE", env = "FIPPLE_CONFIG")]
    pub(super) config: Option<PathBuf>,
    /// The token with which a new node joins, from `fipple token create`. Every user of this
    /// machine can see flags, so prefer --token-file or the variable
    #[arg(long, env = "FIPPLE_TOKEN", hide_env_values = true, conflicts_with = "token_file")]
    pub(super) token: Option<JoinToken>,
    /// A file that contains the token
    #[arg(long, value_name = "FILE", env = "FIPPLE_TOKEN_FILE")]
    pub(super) token_file: Option<PathBuf>,
    /// The new node's role: full, or edge for a machine at a site of its own [default: the token's]
    #[arg(long, value_parser = role(), env = "FIPPLE_ROLE")]
    pub(super) role: Option<Role>,
    /// Only check the settings and the certificate for REST, and do not start
    #[arg(long)]
    pub(super) check: bool,
    #[command(flatten)]
    pub(super) settings: Settings,
}

/// Reads a role, and lets clap list all of them.
fn role() -> impl TypedValueParser<Value = Role> {
    let words = [Role::Full, Role::Edge].map(Role::word);
    PossibleValuesParser::new(words).map(|word| Role::from_word(&word).unwrap_or_default())
}

const TOKEN_HELP: &str = "\
Examples:
  fipple token create                                    for one full member, within an hour
  fipple token create --role edge --zone west --uses 10 --ttl 7d

It prints the token, and on standard error the line to run on the new machine.

A full member has the cluster's keys and lets other nodes join. An edge controls only the calls
on the switches in its zone. The node that creates the token must be running when the new node
joins, but the seed can be any full member.";

const REVOKE_HELP: &str = "\
Within seconds, all members disconnect the node, refuse to talk to it, and ignore what it signs.
Members that are cut off do the same once they are connected again.

The node keeps what it already knows. So change the passwords of the switches in its
configuration, and if it was a full member, run `fipple ca rotate`.";

#[derive(Subcommand)]
pub(super) enum Token {
    /// Create a token with which new nodes join
    #[command(after_help = TOKEN_HELP)]
    Create {
        /// How long the token is valid: 30m, 12h, 7d
        #[arg(long, value_name = "TIME", default_value = "1h", value_parser = duration)]
        ttl: Duration,
        /// How many nodes may join with it
        #[arg(long, default_value_t = 1)]
        uses: u32,
        /// The role of the new nodes
        #[arg(long, value_parser = role(), default_value = "full")]
        role: Role,
        /// The only zone that the new nodes may be in [default: any]
        #[arg(long)]
        zone: Option<String>,
        /// An account that the branch serves. Repeat it for more [default for a new zone of edges:
        /// the cluster's only account]
        #[arg(long, requires = "zone")]
        account: Vec<String>,
        /// Write the token to this file, which only you can read, instead of printing it
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
    /// List the tokens that this node has created
    List,
    /// Cancel a token, so that no more nodes can join with it
    Withdraw {
        /// The token's ID, as listed by `fipple token list`
        id: String,
    },
}

#[derive(Subcommand)]
pub(super) enum Members {
    /// List the nodes, like `fipple members` alone
    List,
    /// Accept that records were lost with a former member, so that sums count as complete again
    AcceptLoss {
        /// The node's ID or name
        node: String,
    },
    /// Remove a dead node from the cluster for good
    Remove {
        /// The node's ID or name
        node: String,
    },
}

#[derive(Subcommand)]
pub(super) enum Ca {
    /// Create a new certificate authority. Members switch to it by themselves. The old one stays
    /// valid until the next rotation
    Rotate,
}

/// `90s`, `30m`, `12h`, `7d`.
fn duration(text: &str) -> Result<Duration, String> {
    let units = [("s", 1), ("m", 60), ("h", 3_600), ("d", 86_400)];
    let seconds = units.into_iter().find_map(|(unit, seconds)| {
        text.strip_suffix(unit)?.parse::<u32>().ok().map(|number| u64::from(number) * seconds)
    });
    let seconds = seconds.filter(|seconds| *seconds > 0);
    seconds.map(Duration::from_secs).ok_or_else(|| "write it as 90s, 30m, 12h or 7d".to_owned())
}

const INSTALL_EXAMPLES: &str = "\
Examples:
  fipple switch install                          phones, call records, scripts and dialplan
  fipple switch install --emergency-gateway telco --node https://10.0.0.5:8000
  fipple switch install --remove                 undo it
  fipple switch install --scripts DIR            only the scripts, for example after an upgrade

Run this on the switch's machine. Files that FreeSWITCH ships with are saved before they are
changed, and files that you edit are kept.";

#[derive(Subcommand)]
pub(super) enum Switch {
    #[cfg(unix)]
    #[command(flatten)]
    Managed(super::managed::Command),
    /// Add a FreeSWITCH that you manage yourself. All full members can then control it
    #[command(after_help = super::added_switches::ADD_HELP)]
    Add(super::added_switches::Add),
    /// Remove a switch that was added, or the one that `fipple up` runs on this machine
    Remove {
        /// The switch's name, as listed by `fipple switches`
        switch: String,
    },
    /// Prepare a FreeSWITCH that you manage yourself for fipple and its phones, or undo it
    #[command(after_help = INSTALL_EXAMPLES)]
    Install(Install),
    /// Check what a FreeSWITCH still needs, and print the lines that fix it
    #[command(after_help = CHECK_EXAMPLES)]
    Check(Check),
    /// Have SIP proxies send no new phones and calls to a switch, and pause its probes
    #[command(after_help = super::drain::switch::HELP)]
    Drain(super::drain::switch::Drain),
}

const CHECK_EXAMPLES: &str = "\
Examples:
  fipple switch check fs1                        a switch in this node's configuration
  FIPPLE_SWITCH_PASSWORD=secret fipple switch check 10.0.0.9:8021

The check logs in from this machine, as a node would, and changes nothing. It fails if the switch
does not have something that fipple needs.

You can copy the fixes as they are: commands go into a shell on the switch's machine, with the
password in FIPPLE_SWITCH_PASSWORD, and XML goes into the file that its comment names.";

#[derive(Args)]
#[command(r#defer = ignore_empty_variables)]
pub(super) struct Check {
    /// The switch's name in this node's configuration, or the address of its Event Socket
    #[arg(value_name = "NAME or HOST:PORT")]
    pub(super) switch: String,
    /// The Event Socket password. Every user of this machine can see flags, so prefer the variable
    /// [default: the one in the configuration, or ClueCon]
    #[arg(long, env = "FIPPLE_SWITCH_PASSWORD", hide_env_values = true)]
    pub(super) password: Option<String>,
}

#[derive(Args)]
pub(super) struct Install {
    /// The switch's name in the configuration of the nodes [default: the first one there, or fs1]
    #[arg(long)]
    pub(super) name: Option<String>,
    /// The switch's configuration directory, if it is not found. Needs --scripts
    #[arg(long, value_name = "DIR", requires = "scripts")]
    pub(super) conf: Option<PathBuf>,
    /// The switch's directory for Lua scripts. Without --conf, only the scripts are written
    #[arg(long, value_name = "DIR")]
    pub(super) scripts: Option<PathBuf>,
    /// The switch's dialplan directory, to write only the extension that sends calls to fipple. If
    /// it is already there, it is not changed
    #[arg(long, value_name = "DIR", conflicts_with = "conf")]
    pub(super) dialplan: Option<PathBuf>,
    /// The REST address of a node that the switch asks for phones. Repeat it for a second node
    /// [default: http://127.0.0.1:8000]
    #[arg(long, value_name = "URL")]
    pub(super) node: Vec<String>,
    /// The gateway of the switch that takes emergency calls
    #[arg(long, value_name = "NAME")]
    pub(super) emergency_gateway: Option<String>,
    /// The carrier's test number, which takes the path of emergency calls. `none` removes it
    #[arg(long, value_name = "NUMBER", conflicts_with_all = ["remove", "dialplan"])]
    pub(super) emergency_test_number: Option<String>,
    /// The address of a SIP proxy in front of the switch. Repeat it for a second proxy. `none`
    /// removes them [default: as before]
    #[arg(long, value_name = "IP")]
    pub(super) proxy: Vec<String>,
    /// The switch's public IPv4 address, at which phones are told to register. `auto` asks a STUN
    /// server, for a switch on the phones' own network. `none` uses no public address [default:
    /// `auto` at first, then as before]
    #[arg(long, value_name = "ADDRESS", conflicts_with_all = ["remove", "dialplan"])]
    pub(super) public: Option<super::install::address::Public>,
    /// Let trunks use TLS. A carrier's certificate needs its exact `name`, or only a trusted
    /// `issuer` [default: as before]
    #[cfg(feature = "server")]
    #[arg(long, value_name = "CHECK", conflicts_with_all = ["remove", "dialplan"])]
    #[arg(value_parser = ["name", "issuer", "off"])]
    pub(super) trunk_tls: Option<String>,
    #[cfg(feature = "server")]
    #[command(flatten)]
    pub(super) web: super::install::web::Web,
    /// Remove what was installed, and restore what was there before
    #[arg(long, conflicts_with_all = ["node", "emergency_gateway", "proxy"])]
    pub(super) remove: bool,
}

#[derive(Subcommand)]
pub(super) enum Calls {
    /// List the channels on all switches, like `fipple calls` alone
    List,
    /// Tell the story of an ended call: what rang, which keys, who hung up, how it sounded
    #[command(after_help = super::story::HELP)]
    Story(super::story::Options),
    /// Show what happened to a call: its owners, steps, commands and events
    #[command(after_help = TRACE_HELP)]
    Trace {
        /// The UUID of the call's first channel. The call may have ended
        uuid: String,
    },
}
