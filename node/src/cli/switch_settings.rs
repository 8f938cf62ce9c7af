//! `fipple switch show` and `fipple switch set`: the settings of a managed switch.

use std::net::SocketAddr;
use std::time::Duration;

use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
use fipple_rest::operator::ManagedSwitch;
use fipple_rest::read;
use fipple_services::managed::fields::FIELDS;
use fipple_services::managed::settings::{Choice, Invalid, Settings, as_text};
use serde_json::{Map, Value, json};
use tokio::time::{Instant, sleep};

use super::client::{Client, segment};
use super::output::{print, print_json};
use super::table::Table;
use crate::Error;

pub(super) const HELP: &str = "\
Examples:
  fipple switch set --public 203.0.113.7
  fipple switch set --codecs G722,PCMA --local-networks 10.0.0.0/8,100.64.0.0/10
  fipple switch set --codecs default
  fipple switch set --extra-addresses 10.20.0.5

Lists are separated by commas, and `default` resets a setting. Changes to local addresses, ports,
TLS and PRACK wait until no call is up. All others apply at once.";

const ALL: &str = "/v2/managed_switches";

/// How long a command waits for the keeper: as long as that waits for FreeSWITCH to start.
const APPLY_TIMEOUT: Duration = Duration::from_secs(180);

const POLL: Duration = Duration::from_millis(200);

/// The settings that were given as flags, by their names in the document.
pub(super) struct Flags(pub(super) Map<String, Value>);

impl Args for Flags {
    fn augment_args(command: Command) -> Command {
        let defaults = json!(Settings::default());
        command.args(FIELDS.iter().map(|field| {
            let help = format!("{} [default: {}]", field.help, as_text(&defaults[field.name]));
            let flag = Arg::new(field.name).long(field.flag).value_name("VALUE");
            flag.help(help).help_heading("Switch settings")
        }))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for Flags {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let given = |name: &str| Some((name.into(), json!(matches.get_one::<String>(name)?)));
        Ok(Self(FIELDS.iter().filter_map(|field| given(field.name)).collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|more| self.0.extend(more.0))
    }
}

impl Flags {
    /// # Errors
    /// Names the flag that is wrong.
    pub(super) fn applied_to(&self, settings: &Settings) -> Result<Settings, Error> {
        // As from an unset shell variable, which must not remove the emergency gateway.
        let empty = self.0.iter().find(|(_, value)| as_text(value).trim().is_empty());
        let why = "the value is empty. To reset the setting, write `default`".into();
        let checked = match empty {
            Some((field, _)) => Err(Invalid { field: field.clone(), why }),
            None => settings.with(&self.0),
        };
        checked.map_err(wrong_flag)
    }
}

pub(super) fn wrong_flag(Invalid { field, why }: Invalid) -> Error {
    let flag = FIELDS.iter().find(|it| it.name == field).map_or("", |it| it.flag);
    Error::Usage(format!("--{flag}: {why}"))
}

#[derive(Args)]
pub(super) struct Show {
    /// The switch's name [default: the one on this machine]
    switch: Option<String>,
}

#[derive(Args)]
pub(super) struct Set {
    #[command(flatten)]
    which: Show,
    #[command(flatten)]
    flags: Flags,
}

pub(super) fn path(switch: &str) -> String {
    format!("{ALL}/{}", segment(switch))
}

/// The switch, and the whole response for `--json`.
async fn get(client: &Client, name: &str) -> Result<(ManagedSwitch, Value), Error> {
    let response = client.get(&path(name)).await?;
    Ok((read(&response)?, response))
}

/// With defaults for the settings that an older node lacks.
fn settings_of(switch: &ManagedSwitch) -> Result<Settings, Error> {
    serde_json::from_value(switch.settings.clone())
        .map_err(|error| Error::io("read the switch's settings")(error.into()))
}

async fn find(client: &Client, Show { switch }: Show) -> Result<(ManagedSwitch, Value), Error> {
    if let Some(name) = switch {
        return get(client, &name).await;
    }
    let all: Vec<ManagedSwitch> = read(&client.get(ALL).await?)?;
    let local = all.iter().find(|switch| switch.is_local);
    let names: Vec<_> = all.iter().map(|switch| switch.name.as_str()).collect();
    match (local, &names[..]) {
        (Some(local), _) => get(client, &local.name).await,
        (None, [name]) => get(client, name).await,
        (None, []) => Err(Error::Usage(
            "no switch was started with `fipple up`. For one that you manage yourself, use `fipple \
             switch install`"
                .into(),
        )),
        (None, _) => Err(Error::Usage(format!("name one of the switches: {}", names.join(", ")))),
    }
}

/// `fipple switch show`
pub(super) async fn show(client: &Client, which: Show, json: bool) -> Result<(), Error> {
    let (switch, response) = find(client, which).await?;
    if json {
        return print_json(&response);
    }
    let (mut table, settings) = (Table::new(["SETTING", "VALUE"]), json!(settings_of(&switch)?));
    for field in &FIELDS {
        table.row([field.flag.into(), as_text(&settings[field.name])]);
    }
    print(&format!("{}\n\n{}", describe(&switch), table.render()))
}

/// `fipple switch set`
pub(super) async fn set(
    client: &Client,
    Set { which, flags }: Set,
    json: bool,
) -> Result<(), Error> {
    if flags.0.is_empty() {
        return Err(Error::Usage("name a setting: `fipple switch set --help` lists them".into()));
    }
    let (before, _) = find(client, which).await?;
    let (settings, name) = (settings_of(&before)?, before.name);
    flags.applied_to(&settings)?;
    client.patch(&path(&name), flags.0.into()).await?;
    let (switch, response) = wait_until_applied(client, &name).await?;
    if json { print_json(&response) } else { print(&format!("Saved. {}", describe(&switch))) }?;
    let server = |it: &Settings| (it.address.clone(), it.sip_port, it.tls_port);
    let saved = settings_of(&switch)?;
    warn_of_few_ports(&switch);
    if !json && server(&settings) != server(&saved) {
        print("\nPhones that use the previous address or port have to be set up again.")?;
    }
    let is_pinned = saved.address != settings.address && saved.address != Choice::Auto;
    if !json && is_pinned && saved.trunk_address == Choice::Auto {
        print("Trunks use this address too. If it does not reach them, set --trunk-address.")?;
    }
    verdict(&switch)
}

pub(super) fn warn_of_few_ports(switch: &ManagedSwitch) {
    let Ok(settings) = settings_of(switch) else { return };
    let limit = settings.session_limit((settings.rtp_start_port, settings.rtp_end_port));
    if limit < settings.max_sessions {
        eprintln!("warning: the RTP range allows {limit} call legs, fewer than --max-sessions");
    }
}

/// Waits until the keeper has applied the settings, or has said why it cannot.
pub(super) async fn wait_until_applied(
    client: &Client,
    name: &str,
) -> Result<(ManagedSwitch, Value), Error> {
    let began = Instant::now();
    loop {
        let (switch, response) = get(client, name).await?;
        if !switch.is_applying || began.elapsed() > APPLY_TIMEOUT {
            return Ok((switch, response));
        }
        sleep(POLL).await;
    }
}

/// Fails unless the switch works, as far as this node can tell.
pub(super) fn verdict(switch: &ManagedSwitch) -> Result<(), Error> {
    if switch.status.is_none() || switch.is_working() {
        return Ok(());
    }
    let why = "fix the problem above. The settings are saved, and fipple keeps trying";
    Err(Error::io(format!("put switch {} in service", switch.name))(std::io::Error::other(why)))
}

/// Where the switch listens, and what is wrong with it.
pub(super) fn describe(ManagedSwitch { name, status, is_local, .. }: &ManagedSwitch) -> String {
    let Some(status) = status else {
        return format!(
            "There is no status from switch {name}: its node is down or cut off, or this one is an \
             edge. It applies new settings when it receives them."
        );
    };
    let mut lines = vec![match &status.version {
        Some(version) => format!("Switch {name} is running FreeSWITCH {version}."),
        None => format!("There is no status from switch {name}."),
    }];
    for listener in &status.profiles {
        let (who, has_sip) = match listener.profile.as_str() {
            "phones_ipv6" => ("phones", true),
            "visitors" => ("call buttons", false),
            who => (who, true),
        };
        let sip = has_sip.then_some(listener.sip_port);
        for (port, how) in
            [(sip, "UDP, TCP"), (listener.tls_port, "TLS"), (listener.wss_port, "WSS")]
        {
            let socket = port.map(|port| SocketAddr::new(listener.address, port));
            lines.extend(socket.map(|socket| format!("  {who:16}{socket} ({how})")));
        }
    }
    if let Some([first, last]) = status.rtp_ports.filter(|_| status.version.is_some()) {
        lines.push(format!("  RTP             {first}-{last} (UDP)"));
    }
    lines.extend(status.public_address.map(|address| format!("  public address  {address}")));
    let pair = status.pair.as_ref().map(|pair| super::pair::describe(pair, *is_local));
    lines.extend(pair.map(|pair| format!("  pair            {pair}")));
    for problem in &status.problems {
        let severity = if problem.is_critical { "critical" } else { "warning" };
        lines.push(format!("\n{severity}: {problem}"));
    }
    lines.join("\n")
}
