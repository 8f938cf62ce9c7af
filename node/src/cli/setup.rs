//! Creates clusters and nodes.

use std::path::Path;

use fipple_api::ensure_admin_key;
use fipple_base::error::start_command;
use fipple_cluster::net::Host;
use fipple_cluster::{
    DEFAULT_ZONE, Identity, IfTaken, JoinToken, Newcomer, Role, Standing, found, read_registry,
};
use fipple_protocol::NodeId;
use fipple_store::documents::Documents;

use super::arguments::Init;
use super::existing::print_existed;
use super::output::print;
use super::{config_file, files};
use crate::Error;
use crate::config::{CONFIG_FILE, Config, Settings};

/// `fipple init`
pub(super) async fn init(data_dir: &Path, init: Init, json: bool) -> Result<(), Error> {
    // The configuration checks the name, before anything is created.
    Settings { name: init.name.clone(), ..Settings::default() }.complete()?;
    let host = open(data_dir)?;
    let directory = data_dir.display().to_string();
    let Init { name, cluster_name, if_new } = init;
    let existing = Identity::load(&host).map_err(|error| Error::from(error).in_directory(data_dir));
    if let Some(identity) = existing? {
        let node = identity.id().to_string();
        return match if_new {
            true if json => print_existed(&node),
            true => print(&format!("{directory} already contains node {node}")),
            false => Err(Error::AlreadyInitialised { directory, node }),
        };
    }
    let node = create(&host, &cluster_name, name.as_deref()).await;
    let node = node.map_err(|error| error.in_directory(data_dir))?;
    print(&format!(
        "created cluster {cluster_name} and its first node, {node}\n\
         To start it:         {}\n\
         To add other nodes:  fipple token create --data-dir {directory}\n\
         Its settings are in  {}",
        start_command(&directory),
        data_dir.join(CONFIG_FILE).display(),
    ))
}

pub(super) async fn create(
    host: &Host,
    cluster_name: &str,
    name: Option<&str>,
) -> Result<NodeId, Error> {
    let identity = found(host, cluster_name, name.unwrap_or_default())?;
    furnish(host, &identity, name).await.map(|()| identity.id())
}

/// Gives a new cluster its first documents and files. It can be repeated.
pub(super) async fn furnish(
    host: &Host,
    identity: &Identity,
    name: Option<&str>,
) -> Result<(), Error> {
    let documents = Documents::open(host, identity)?;
    // A new cluster has no members of releases without automerge.
    documents.upgrade_format().await?;
    #[cfg(feature = "server")]
    fipple_services::probes::probe_all_switches(&documents).await?;
    ensure_admin_key(host)?;
    write_first_config(host, name, None, &[])
}

/// Joins a cluster with a token. The data directory then contains a member.
pub(super) async fn join(
    host: &Host,
    token: JoinToken,
    (role, if_taken): (Option<Role>, Option<IfTaken>),
    settings: &Settings,
    config: &Config,
) -> Result<NodeId, Error> {
    if config.seeds.is_empty() {
        return Err(Error::Usage(
            "to join a cluster, the node also needs the address of a full member: add --seed \
             HOST:7400"
                .into(),
        ));
    }
    let (name, zone) = (config.name.clone().unwrap_or_default(), chosen_zone(settings, config));
    let newcomer = Newcomer { token, seeds: config.seeds.clone(), name, role, zone };
    let joined = newcomer.join_named(host, if_taken).await?;
    ensure_admin_key(host)?;
    let zone = settings.zone.as_deref().or(joined.zone.as_deref());
    write_first_config(host, settings.name.as_deref(), zone, &config.seeds)?;
    // From outside a NAT, the seed is the only address that leads to the cluster.
    if settings.seeds.is_some()
        && let Err(error) = config_file::remember(host, &[("seeds", config.seeds.clone().into())])
    {
        tracing::warn!(%error, "cannot save the seeds: pass them at every start");
    }
    Ok(joined.node)
}

fn chosen_zone(settings: &Settings, config: &Config) -> Option<String> {
    settings.zone.clone().or(Some(config.zone.clone()).filter(|zone| zone != DEFAULT_ZONE))
}

/// Fills in the name and the zone with which a node was admitted, unless `config` sets them.
pub(super) fn as_admitted(
    host: &Host,
    node: NodeId,
    mut settings: Settings,
    config: &Config,
) -> Result<Settings, Error> {
    if let Some(member) = read_registry(host)?.member(node) {
        if chosen_zone(&settings, config).is_none() {
            settings.zone.clone_from(&member.zone);
        }
        if config.name.is_none() && !member.name.is_empty() {
            settings.name = Some(member.name.clone());
        }
    }
    Ok(settings)
}

/// Refuses a token of another cluster, which would otherwise have no effect: the node would start
/// in its own cluster. With the token by which it joined, a node starts as usual.
pub(super) fn check_cluster(
    host: &Host,
    identity: &Identity,
    token: &JoinToken,
    data_dir: &Path,
) -> Result<(), Error> {
    let registry =
        read_registry(host).map_err(|error| Error::from(error).in_directory(data_dir))?;
    let (authority, issuer) = parts(token);
    // Either is enough: this node may not have heard of the newest authority, or of the issuer.
    let is_ours = registry.authority_ids().any(|(id, _)| Some(id) == authority)
        || issuer.is_some_and(|issuer| registry.standing(issuer) != Standing::Unknown);
    if is_ours {
        return Ok(());
    }
    let name = registry.member(identity.id()).map(|member| member.name.clone());
    let node = match name.filter(|name| !name.is_empty()) {
        Some(name) => format!("node {name}"),
        None => format!("node {}", identity.id()),
    };
    Err(Error::OtherCluster { directory: data_dir.display().to_string(), node })
}

/// The certificate authority and the node that issued a token: `AUTHORITY::ISSUER...`.
fn parts(token: &JoinToken) -> (Option<NodeId>, Option<NodeId>) {
    let text = token.to_string();
    let id = |text: Option<&str>| text?.get(..2 * NodeId::SIZE_BYTES)?.parse().ok();
    let mut parts = text.split("::");
    (id(parts.next()), id(parts.next()))
}

/// The token in a file.
pub(super) fn read_token(path: &Path) -> Result<JoinToken, Error> {
    let text = files::read(path)?;
    let wrong = |error: fipple_cluster::InvalidToken| Error::Damaged {
        file: path.display().to_string(),
        detail: error.to_string(),
    };
    text.parse().map_err(wrong)
}

pub(super) fn open(data_dir: &Path) -> Result<Host, Error> {
    Host::system(data_dir).map_err(Error::file("open the data directory", &data_dir.display()))
}

/// Saves the settings that the node was created with, so that it needs no flags from then on. An
/// existing file is the operator's, and stays as it is.
fn write_first_config(
    host: &Host,
    name: Option<&str>,
    zone: Option<&str>,
    seeds: &[String],
) -> Result<(), Error> {
    if host.disk.read(CONFIG_FILE).map_err(Error::file("read", &CONFIG_FILE))?.is_some() {
        return Ok(());
    }
    let text = first_config(name, zone, seeds);
    host.disk.replace(CONFIG_FILE, text.as_bytes()).map_err(Error::file("write", &CONFIG_FILE))
}

fn first_config(name: Option<&str>, zone: Option<&str>, seeds: &[String]) -> String {
    // JSON's strings and arrays of strings are TOML's as well.
    let line = |key: &str, value: Option<serde_json::Value>, example: &str| match value {
        Some(value) => format!("{key} = {value}\n"),
        None => format!("# {key} = {example}\n"),
    };
    let seeds = (!seeds.is_empty()).then(|| seeds.into());
    [
        "# Settings of this node. `fipple node --help` explains all of them.\n".to_owned(),
        line("name", name.map(Into::into), "\"west-1\""),
        line("zone", zone.map(Into::into), "\"default\""),
        line("seeds", seeds, "[\"10.0.0.1:7400\"]"),
        "# listen = \"[::]:7400\"\n# api = \"127.0.0.1:8000\"\n".to_owned(),
        // No two switches may share a name, so the example differs from node to node.
        format!("\n# [[switch]]\n# name = {}\n", serde_json::json!(name.unwrap_or("west-1"))),
        "# address = \"10.0.0.9:8021\"\n# password = \"ClueCon\"\n".to_owned(),
    ]
    .concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_configuration_is_valid_and_keeps_the_flags() {
        let seeds = ["10.0.0.1:7400".to_owned()];
        let kept =
            Settings::parse(&first_config(Some("west-1"), Some("west"), &seeds), "f").unwrap();
        assert_eq!(
            (kept.name.as_deref(), kept.seeds.as_deref()),
            (Some("west-1"), Some(&seeds[..]))
        );
        assert_eq!(kept.zone.as_deref(), Some("west"));
        let plain = Settings::parse(&first_config(None, None, &[]), "f").unwrap();
        assert_eq!((plain.name, plain.seeds), (None, None));
        // The examples in comments are valid too.
        let text = first_config(None, None, &[]).replace("# Settings", "## Settings");
        let all: String = text
            .lines()
            .map(|line| format!("{}\n", line.strip_prefix("# ").unwrap_or(line)))
            .collect();
        let all = Settings::parse(&all, "f").unwrap().complete().unwrap();
        assert_eq!((all.switches.len(), all.seeds.len()), (1, 1));
    }
}
