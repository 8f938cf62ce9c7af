//! What `fipple up` checks and writes before it starts anything.

use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::Parser;
use fipple_api::read_admin_key;
use fipple_base::hex::to_hex;
use fipple_cluster::net::Host;
use fipple_cluster::net::process::Lock;
use fipple_keeper::addresses::Interfaces;
use fipple_keeper::anchor::Anchor;
use fipple_keeper::installation::{self, Installation, check_path, check_sounds};
use fipple_keeper::{plan, ports};
use fipple_services::managed::folder::{Desired, Folder, Machine, Process, Removed};
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::membership::{Member, Step, is_edge};
use super::processes::Processes;
use super::{IS_ROUTER, POLL, Up, failed};
use crate::Error;
use crate::cli::client::Client;
use crate::cli::switch_settings::wrong_flag;
use crate::cli::{arguments, config_file, setup};
use crate::config::{CONFIG_FILE, Config, Settings};

/// The Event Socket and the directory relay take the first free ports here, on loopback. Nobody
/// has to know which. 8021 is left to a FreeSWITCH that runs as its own service.
const CONTROL_PORTS: Range<u16> = 8_022..8_080;

/// How long an idle FreeSWITCH may take to stop.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(20);

pub(super) struct Prepared {
    pub(super) machine: Machine,
    pub(super) installation: Installation,
    /// Whether a running keeper or node has read settings that have now changed.
    pub(super) is_keeper_outdated: bool,
    pub(super) is_node_outdated: bool,
    /// The address that the switch has shared until now, and no longer does.
    pub(super) former_pair: Option<Ipv4Addr>,
    /// See [`Member::joined`].
    pub(super) joined: Option<String>,
    /// See [`Member::taken_name`].
    pub(super) taken_name: Option<String>,
    _lock: Lock,
}

/// Reads the `FIPPLE_*` variables, as the node will.
#[derive(Parser)]
struct Environment {
    #[command(flatten)]
    node: arguments::Node,
}

pub(super) async fn prepare(processes: &Processes, up: &Up) -> Result<Prepared, Error> {
    processes.create_directories()?;
    let (data_dir, folder) = (&processes.data_dir, processes.folder());
    check_path(folder.path(), "--data-dir")?;
    let (freeswitch, mut sounds) = choose_files(up, &folder)?;
    let mut installation = Installation::examine(&freeswitch, sounds.as_deref())?;
    let before = folder.read::<Desired>().ok().flatten();
    let settings = up.settings.applied_to(&before.unwrap_or_default().settings)?;
    let node = node_arguments(processes, up)?;
    let config = Config::load(node.settings.clone(), node.config.as_deref(), data_dir)?;
    let named = |error: Error| error.in_directory(data_dir);

    let host = setup::open(data_dir)?;
    let folder = processes.create_folder(node.token.is_some() || node.token_file.is_some())?;
    let _lock = processes.lock().await?;
    let step = Step::choose(&host, data_dir, up, &node, &config).map_err(named)?;
    // The package's folder outlives an emptied data directory.
    let known = folder.machine()?.filter(|_| !matches!(step, Step::Join(_)));
    let pair = super::pair::choose(&host, &folder, up, known.as_ref()).await?;
    let lan = processes.lan_device();
    if pair.is_some() {
        settings.check_for_pair().map_err(wrong_flag)?;
    }
    // A running node still has the deleted key, and creates a new one only when it starts.
    let has_lost_key = known.is_some() && read_admin_key(&host).map_err(named)?.is_none();
    if known.is_none() {
        // One that has just been removed stops by itself, unless it has calls.
        let stopped = async {
            while folder.removed().is_some() && matches!(folder.pid(Process::Switch), Ok(Some(_))) {
                sleep(POLL).await;
            }
        };
        let _elapsed = timeout(REMOVAL_TIMEOUT, stopped).await;
        if folder.pid(Process::Switch)?.is_some() {
            return Err(failed("an earlier switch is still running here: run `fipple down` first"));
        }
        config.name.iter().try_for_each(|name| check_unconfigured(name, processes, &config))?;
        // Later, the keeper reports these and starts what it can.
        let mut problems = Vec::new();
        let interfaces = Interfaces::of_switch(pair, lan.as_deref())?;
        let addresses = interfaces.choose(&settings, Anchor::default(), &[], &mut problems);
        let listeners = plan::listeners(&settings, addresses, false);
        ports::available(&host, listeners, &[], &mut problems).await;
        problems.iter().find(|problem| problem.is_critical).map_or(Ok(()), |it| Err(failed(it)))?;
    }
    if known.is_none() || !has_lost_key && [up.api, up.listen].iter().any(Option::is_some) {
        check_node_ports(&host, processes, &config).await?;
    }
    let is_running = folder.pid(Process::Switch)?.or(folder.pid(Process::Keeper)?).is_some();
    let (event_socket, directory) = match &known {
        Some(known) if is_running => (known.event_socket, known.directory),
        _ => control_ports(&host, &config, known.as_ref().map_or("", |it| &it.name)).await?,
    };
    // This spends the token, so it follows all checks.
    let member = step.take(&host, up, &node, &config).await.map_err(named)?;
    if pair.is_some() && is_edge(&host)? {
        return Err(Error::Usage("an edge cannot be part of a pair: leave out --pair".into()));
    }
    if installation.missing_prompts().is_some() && (IS_ROUTER || is_edge(&host)?) {
        sounds = Some(folder.supplied_sounds());
        installation = Installation::examine(&freeswitch, sounds.as_deref())?;
    }
    let name = choose_name(up, known.as_ref(), &config, &member)?;
    if known.is_none() {
        check_unconfigured(&name, processes, &config)?;
    }
    // A machine that takes over another one's switch is known by that name from now on.
    let new_name = up.name.as_deref().filter(|_| folder.removed() == Some(Removed::Switch));
    let is_edited = remember(&host, up, new_name, &config).map_err(named)?;
    let password = match &known {
        Some(known) => known.password.clone(),
        None => {
            let mut random = [0; 16];
            host.random.fill(&mut random).map_err(Error::io("generate a password"))?;
            to_hex(&random)
        }
    };
    let machine =
        Machine { name, password, event_socket, directory, freeswitch, sounds, pair, lan };
    // The VRRP process of a removed switch may be about to end, and must not count as running.
    let former_pair = folder.read::<Machine>()?.and_then(|former| former.pair);
    let former_pair = former_pair.filter(|it| known.is_none() || Some(*it) != pair);
    folder.write(&machine)?;
    if known.is_none() {
        folder.start_over()?;
    }
    let is_keeper_outdated = known.as_ref() != Some(&machine);
    let is_node_outdated = is_edited
        || has_lost_key
        || known.is_none_or(|it| {
            (it.event_socket, it.pair) != (event_socket, pair)
                || it.has_supplied_prompts(&folder) != machine.has_supplied_prompts(&folder)
        });
    Ok(Prepared {
        machine,
        installation,
        is_keeper_outdated,
        is_node_outdated,
        former_pair,
        joined: member.joined,
        taken_name: member.taken_name,
        _lock,
    })
}

/// The binary and the sound files: as given, or else as before if they are still there.
fn choose_files(up: &Up, folder: &Folder) -> Result<(PathBuf, Option<PathBuf>), Error> {
    let known = folder.read::<Machine>()?;
    let binary = known.as_ref().map(|known| known.freeswitch.clone());
    // Sound files may have been installed since.
    let sounds = known.filter(|it| !it.has_supplied_prompts(folder)).and_then(|it| it.sounds);
    let choose = |given: &Option<PathBuf>, known: Option<PathBuf>| {
        let given = given.as_ref().map(|path| std::path::absolute(path).unwrap_or(path.clone()));
        given.or(known.filter(|known| known.exists()))
    };
    up.sounds.as_deref().map_or(Ok(()), check_sounds)?;
    let binary = choose(&up.freeswitch, binary).map_or_else(installation::find, Ok)?;
    Ok((binary, choose(&up.sounds, sounds)))
}

/// What the node is going to run with.
fn node_arguments(processes: &Processes, up: &Up) -> Result<arguments::Node, Error> {
    let mut node = Environment::parse_from(["fipple"]).node;
    let set = &mut node.settings;
    set.zone = set.zone.take().or_else(|| processes.unit_variable("FIPPLE_ZONE"));
    let has_file = node.config.is_some();
    merge("api", up.api.as_ref(), &mut set.api, has_file)?;
    merge("https", up.https.as_ref(), &mut set.https, has_file)?;
    merge("listen", up.listen.as_ref(), &mut set.listen, has_file)?;
    merge("zone", up.zone.as_ref(), &mut set.zone, has_file)?;
    merge("seed", up.seeds.as_ref(), &mut set.seeds, has_file)?;
    set.name = up.name.clone().or(set.name.take());
    if up.token.is_some() || up.token_file.is_some() {
        (node.token, node.token_file) = (up.token.clone(), up.token_file.clone());
    }
    Ok(node)
}

/// A flag reaches the node through `fipple.toml`, which a variable or another file would override.
fn merge<T: Clone + PartialEq>(
    name: &str,
    flag: Option<&T>,
    variable: &mut Option<T>,
    has_file: bool,
) -> Result<(), Error> {
    match flag {
        Some(flag) if has_file || variable.get_or_insert_with(|| flag.clone()) != flag => {
            Err(Error::Usage(format!(
                "a FIPPLE_* variable would override --{name}: use one or the other"
            )))
        }
        _ => Ok(()),
    }
}

/// Refuses the name of a self-managed switch in the node's settings.
fn check_unconfigured(name: &str, processes: &Processes, config: &Config) -> Result<(), Error> {
    let is_managed = processes.folder().machine()?.is_some_and(|it| it.name == name);
    if is_managed || config.switches.iter().all(|switch| switch.name != name) {
        return Ok(());
    }
    Err(Error::Usage(format!(
        "the node already has a switch named {name}. Remove it from {CONFIG_FILE} to replace it, \
         or give the new one another --name"
    )))
}

fn choose_name(
    up: &Up,
    known: Option<&Machine>,
    config: &Config,
    member: &Member,
) -> Result<String, Error> {
    let name = config.name.clone().unwrap_or_else(|| member.name.clone());
    match known {
        // A standby's switch has the name of the pair's first machine.
        Some(known) if known.pair.is_some() && name == member.name => Ok(known.name.clone()),
        Some(known) if up.name.as_ref().is_some_and(|name| *name != known.name) => {
            Err(Error::Usage(format!(
                "the switch is named {}, and its settings, trunks and CDRs refer to that name: \
                 leave out --name",
                known.name
            )))
        }
        Some(known) => Ok(known.name.clone()),
        None if member.others.contains(&name) => Err(Error::Usage(format!(
            "another member is named {name}: give this machine's switch another --name"
        ))),
        None => Ok(name),
    }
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
fn remember(host: &Host, up: &Up, name: Option<&str>, config: &Config) -> Result<bool, Error> {
    let flags = [
        ("name", json!(name)),
        ("api", json!(up.api)),
        ("https", json!(up.https)),
        ("listen", json!(up.listen)),
        ("zone", json!(up.zone)),
        ("seeds", json!(up.seeds.as_ref().and(Some(&config.seeds)))),
    ];
    config_file::remember(host, &flags)
}
