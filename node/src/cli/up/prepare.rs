//! What `fipple up` checks and writes before it starts anything.

use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Range;
use std::path::{Path, PathBuf};

use clap::Parser;

use super::processes::Processes;
use super::{Up, failed};
use crate::Error;
use crate::cli::client::Client;
use crate::cli::{arguments, setup};
use crate::cluster::Identity;
use crate::config::{CONFIG_FILE, Config, Settings};
use crate::hex::to_hex;
use crate::keeper::addresses::Interfaces;
use crate::keeper::installation::{self, Installation, check_path, check_sounds};
use crate::keeper::{plan, ports};
use crate::managed::folder::{Desired, Machine, Process};
use crate::net::Host;
use crate::net::process::Lock;

/// The Event Socket and the directory relay take the first free ports here, on loopback. Nobody
/// has to know which. 8021 is left to a FreeSWITCH that runs as its own service.
const CONTROL_PORTS: Range<u16> = 8_022..8_080;

pub(super) struct Prepared {
    pub(super) machine: Machine,
    pub(super) installation: Installation,
    /// Whether a running keeper or node has read settings that have now changed.
    pub(super) is_keeper_outdated: bool,
    pub(super) is_node_outdated: bool,
    _lock: Lock,
}

/// Reads the `FIPPLE_*` variables, as the node will.
#[derive(Parser)]
struct Environment {
    #[command(flatten)]
    node: arguments::Node,
}

pub(super) async fn prepare(processes: &Processes, up: &Up) -> Result<Prepared, Error> {
    let (data_dir, folder) = (&processes.data_dir, processes.folder());
    check_path(folder.path(), "--data-dir")?;
    let (freeswitch, sounds) = choose_files(up, folder.read()?)?;
    let installation = Installation::examine(&freeswitch, sounds.as_deref())?;
    let before = folder.read::<Desired>().ok().flatten();
    let settings = up.settings.applied_to(&before.unwrap_or_default().settings)?;
    let config = node_config(data_dir, up)?;

    let host = setup::open(data_dir)?;
    let folder = processes.create_folder()?;
    let _lock = processes.lock().await?;
    let known: Option<Machine> = folder.read()?;
    let name = choose_name(up, known.as_ref(), &config)?;
    if known.is_none() {
        // Later, the keeper reports these and starts what it can.
        let mut problems = Vec::new();
        let addresses = Interfaces::now().choose(&settings, &[], &mut problems);
        let listeners = plan::listeners(&settings, addresses, false);
        ports::available(&host, listeners, &[], &mut problems).await;
        problems.iter().find(|problem| problem.is_critical).map_or(Ok(()), |it| Err(failed(it)))?;
    }
    if known.is_none() || [up.api, up.listen].iter().any(Option::is_some) {
        check_node_ports(&host, processes, &config).await?;
    }
    if Identity::load(&host).map_err(|error| Error::from(error).in_directory(data_dir))?.is_none() {
        if !config.seeds.is_empty() {
            return Err(Error::Usage(
                "this node has seeds, but has not joined their cluster: run `fipple node` with a \
                 token first, or remove the seeds to create a new cluster"
                    .into(),
            ));
        }
        setup::create(&host, "fipple", Some(&name))
            .await
            .map_err(|it| it.in_directory(data_dir))?;
    }
    let is_edited = remember(&host, up).map_err(|error| error.in_directory(data_dir))?;
    let is_running = folder.pid(Process::Switch)?.or(folder.pid(Process::Keeper)?).is_some();
    let (event_socket, directory) = match &known {
        Some(known) if is_running => (known.event_socket, known.directory),
        _ => control_ports(&host, &config, &name).await?,
    };
    let password = match &known {
        Some(known) => known.password.clone(),
        None => {
            let mut random = [0; 16];
            host.random.fill(&mut random).map_err(Error::io("generate a password"))?;
            to_hex(&random)
        }
    };
    let machine = Machine { name, password, event_socket, directory, freeswitch, sounds };
    folder.write(&machine)?;
    let is_keeper_outdated = known.as_ref() != Some(&machine);
    let is_node_outdated = is_edited || known.is_none_or(|it| it.event_socket != event_socket);
    Ok(Prepared { machine, installation, is_keeper_outdated, is_node_outdated, _lock })
}

/// The binary and the sound files: as given, or else as before if they are still there.
fn choose_files(up: &Up, known: Option<Machine>) -> Result<(PathBuf, Option<PathBuf>), Error> {
    let (binary, sounds) = known.map_or((None, None), |it| (Some(it.freeswitch), it.sounds));
    let choose = |given: &Option<PathBuf>, known: Option<PathBuf>| {
        let given = given.as_ref().map(|path| std::path::absolute(path).unwrap_or(path.clone()));
        given.or(known.filter(|known| known.exists()))
    };
    up.sounds.as_deref().map_or(Ok(()), check_sounds)?;
    let binary = choose(&up.freeswitch, binary).map_or_else(installation::find, Ok)?;
    Ok((binary, choose(&up.sounds, sounds)))
}

/// What the node is going to run with.
fn node_config(data_dir: &Path, up: &Up) -> Result<Config, Error> {
    let arguments::Node { config, settings, .. } = Environment::parse_from(["fipple"]).node;
    let flags = [(up.api, settings.api), (up.https, settings.https), (up.listen, settings.listen)];
    if flags
        .iter()
        .any(|(flag, variable)| flag.is_some() && (variable.is_some() || config.is_some()))
    {
        return Err(Error::Usage(
            "a FIPPLE_* variable would override --api, --https or --listen: use one or the other"
                .into(),
        ));
    }
    let [api, https, listen] = flags.map(|(flag, variable)| flag.or(variable));
    let name = up.name.clone().or(settings.name.clone());
    Config::load(Settings { name, api, https, listen, ..settings }, config.as_deref(), data_dir)
}

fn choose_name(up: &Up, known: Option<&Machine>, config: &Config) -> Result<String, Error> {
    let name = config.name.clone().unwrap_or_else(host_name);
    match known {
        Some(known) if up.name.as_ref().is_some_and(|name| *name != known.name) => {
            Err(Error::Usage(format!(
                "the switch is named {}, and its settings, trunks and CDRs refer to that name: \
                 leave out --name",
                known.name
            )))
        }
        Some(known) => Ok(known.name.clone()),
        None if config.switches.iter().any(|switch| switch.name == name) => {
            Err(Error::Usage(format!(
                "the node already has a switch named {name}. Remove it from {CONFIG_FILE} to \
                 replace it, or give the new one another --name"
            )))
        }
        None => Ok(name),
    }
}

fn host_name() -> String {
    let output = std::process::Command::new("uname").arg("-n").output();
    let full = output.map(|output| String::from_utf8_lossy(&output.stdout).into_owned());
    let name = full.unwrap_or_default().trim().split('.').next().map(str::to_owned);
    let checked = Settings { name, ..Settings::default() }.complete();
    checked.ok().and_then(|config| config.name).unwrap_or_else(|| "pbx".into())
}

async fn check_node_ports(
    host: &Host,
    processes: &Processes,
    config: &Config,
) -> Result<(), Error> {
    let (mut api, mut listen) = (Some(config.api), Some(config.listen));
    if let Ok(client) = Client::open(&processes.data_dir)
        && client.get("/v2/cluster/switches").await.is_ok()
    {
        if !processes.can_restart_node()? {
            return Err(failed("a `fipple node` is running in this data directory. Stop it first"));
        }
        let current = Config::load(Settings::default(), None, &processes.data_dir)?;
        api.take_if(|api| [current.api.port(), client.address().0.port()].contains(&api.port()));
        listen.take_if(|listen| listen.port() == current.listen.port());
    }
    let (flag, busy) = match (api, listen) {
        (Some(api), _) if ports::is_tcp_busy(host, api).await => ("--api", api),
        (_, Some(listen)) if ports::is_udp_busy(host, listen) => ("--listen", listen),
        _ => return Ok(()),
    };
    let other = SocketAddr::new(busy.ip(), busy.port().saturating_add(1));
    Err(failed(format!(
        "{busy} is in use by another process. Stop it, or choose another port:  fipple up {flag} \
         '{other}'"
    )))
}

async fn control_ports(
    host: &Host,
    config: &Config,
    name: &str,
) -> Result<(SocketAddr, SocketAddr), Error> {
    let mut free = Vec::new();
    for port in CONTROL_PORTS.filter(|port| *port != config.api.port()) {
        let socket = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let mut others = config.switches.iter().filter(|switch| switch.name != name);
        if !others.any(|it| it.address == socket.to_string())
            && !ports::is_tcp_busy(host, socket).await
        {
            free.push(socket);
        }
        if let [event_socket, directory] = free[..] {
            return Ok((event_socket, directory));
        }
    }
    let Range { start, end } = CONTROL_PORTS;
    Err(failed(format!(
        "the switch needs two free TCP ports between {start} and {end} on loopback"
    )))
}

/// Saves the node's flags in its configuration file. True if that has changed it.
fn remember(host: &Host, up: &Up) -> Result<bool, Error> {
    let old = host.disk.read(CONFIG_FILE).map_err(Error::io(format!("read {CONFIG_FILE}")))?;
    let old = String::from_utf8_lossy(&old.unwrap_or_default()).into_owned();
    let flags = [("api", up.api), ("https", up.https), ("listen", up.listen)];
    let given = flags.into_iter().filter_map(|(key, value)| Some((key, value?)));
    let new = given.fold(old.clone(), |text, (key, value)| with_setting(&text, key, value));
    if new != old {
        Settings::parse(&new, CONFIG_FILE)?;
        let written = host.disk.replace(CONFIG_FILE, new.as_bytes());
        written.map_err(Error::io(format!("write {CONFIG_FILE}")))?;
    }
    Ok(new != old)
}

/// Sets a top-level key, and keeps all other lines.
fn with_setting(toml: &str, key: &str, value: SocketAddr) -> String {
    let setting = format!("{key} = \"{value}\"");
    let mut lines: Vec<_> = toml.trim_start_matches('\u{feff}').lines().collect();
    let place_of = |start: &str| {
        let mut top = lines.iter().take_while(|line| !line.trim_start().starts_with('['));
        top.position(|line| line.split_once('=').is_some_and(|(name, _)| name.trim() == start))
    };
    match place_of(key).or_else(|| place_of(&format!("# {key}"))) {
        Some(place) => lines[place] = &setting,
        None => lines.insert(0, &setting),
    }
    lines.join("\n") + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flag_replaces_only_its_own_line() {
        let set = |toml| with_setting(toml, "api", ([127, 0, 0, 1], 1).into());
        let line = "api = \"127.0.0.1:1\"\n";
        assert_eq!(
            set("# api = 1\napi=2\napi_cors = []"),
            format!("# api = 1\n{line}api_cors = []\n")
        );
        assert_eq!(set("# ours\n# api = 1\n"), format!("# ours\n{line}"));
        assert_eq!(set("[table]\napi = 1\n"), format!("{line}[table]\napi = 1\n"));
    }
}
