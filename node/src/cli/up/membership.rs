//! Makes the machine a member for `fipple up`, by joining a cluster or creating one.

use std::path::Path;
use std::time::Duration;

use fipple_cluster::net::Host;
use fipple_cluster::{Identity, IfTaken, JoinToken, Role, Standing, read_registry};
use tokio::time::timeout;

use super::{IS_ROUTER, Up, failed};
use crate::Error;
use crate::cli::{arguments, logging, setup};
use crate::config::{Config, Settings};

/// How long the seeds are tried: three attempts, each with its diagnosis.
const JOIN_TIMEOUT: Duration = Duration::from_secs(25);

/// What has to happen, as far as this machine can check it.
pub(super) enum Step {
    Create,
    Join(JoinToken),
    Stay { has_token: bool },
}

pub(super) struct Member {
    /// The name that it was admitted with, or else a unique one.
    pub(super) name: String,
    /// The names of the other members.
    pub(super) others: Vec<String>,
    /// What to tell the operator about a machine that has not created its cluster.
    pub(super) joined: Option<String>,
    /// Its host name, if it has just joined with a number because that name was taken.
    pub(super) taken_name: Option<String>,
}

impl Step {
    pub(super) fn choose(
        host: &Host,
        data_dir: &Path,
        up: &Up,
        node: &arguments::Node,
        config: &Config,
    ) -> Result<Self, Error> {
        let from_file = || node.token_file.as_deref().map(setup::read_token);
        let token = node.token.clone().map(Ok).or_else(from_file);
        let Some(identity) = Identity::load(host)? else {
            return match token {
                Some(token) => token.map(Self::Join),
                None if IS_ROUTER => Err(Error::Usage(
                    "a router joins a cluster, whose full members have the console. Run `fipple \
                     token create --role edge --zone NAME --account NAME` on one, and paste its \
                     line here"
                        .into(),
                )),
                None if config.seeds.is_empty() => Ok(Self::Create),
                None => Err(Error::Usage(
                    "this node has seeds, but no --token. Run `fipple token create` on a full \
                     member, or remove the seeds to create a new cluster"
                        .into(),
                )),
            };
        };
        let registry = read_registry(host)?;
        check_standing(host)?;
        let zone = registry.member(identity.id()).and_then(|member| member.zone.as_ref());
        if let Some((only, _)) = zone.zip(node.settings.zone.as_ref()).filter(|(a, b)| a != b) {
            return Err(Error::Usage(format!("this node can only be in the zone {only}")));
        }
        // The file may be gone since the node has joined.
        let token = token.and_then(Result::ok);
        let is_alone = registry.members().all(|(id, member)| member.enrolled_by == id);
        if is_alone && token.is_none() && up.seeds.is_some() {
            return Err(Error::Usage(
                "this machine has a cluster of its own. Joining another one takes an empty data \
                 directory and a --token"
                    .into(),
            ));
        }
        token
            .iter()
            .try_for_each(|token| setup::check_cluster(host, &identity, token, data_dir))?;
        Ok(Self::Stay { has_token: token.is_some() })
    }

    pub(super) async fn take(
        self,
        host: &Host,
        up: &Up,
        node: &arguments::Node,
        config: &Config,
    ) -> Result<Member, Error> {
        let name = config.name.clone().unwrap_or_else(host_name);
        let asked = matches!(self, Self::Join(_)).then(|| name.clone());
        match self {
            Self::Create => drop(setup::create(host, "fipple", Some(&name)).await?),
            Self::Join(token) => {
                let rule = if config.name.is_some() { IfTaken::Refuse } else { IfTaken::Number };
                let config =
                    Config { name: Some(name), log_level: "warn".into(), ..config.clone() };
                logging::start(&config)?;
                let join =
                    setup::join(host, token, (node.role, Some(rule)), &node.settings, &config);
                // Containers start in any order.
                let patience = if up.foreground { Duration::MAX } else { JOIN_TIMEOUT };
                let why = "no seed has admitted this node. Fix the problem above, and run the same \
                           command again";
                timeout(patience, join).await.map_err(|_| failed(why))??;
            }
            Self::Stay { has_token: true } => eprintln!(
                "This machine is a member already, so the token was not used. If it is a clone of \
                 another one, run `fipple down`, empty its data directory and join again."
            ),
            Self::Stay { has_token: false } => {}
        }
        let member = describe(host, config, up.pair.is_some())?;
        Ok(Member { taken_name: asked.filter(|asked| *asked != member.name), ..member })
    }
}

/// Fails for a former member.
pub(super) fn check_standing(host: &Host) -> Result<(), Error> {
    let registry = read_registry(host)?;
    match Identity::load(host)?.map(|identity| registry.standing(identity.id())) {
        Some(Standing::Excluded(reason)) => Err(Error::Excluded(reason)),
        _ => Ok(()),
    }
}

pub(super) fn is_edge(host: &Host) -> Result<bool, Error> {
    let (identity, registry) = (Identity::load(host)?, read_registry(host)?);
    Ok(identity.and_then(|it| registry.member(it.id())).is_some_and(|it| it.role == Role::Edge))
}

fn describe(host: &Host, config: &Config, is_paired: bool) -> Result<Member, Error> {
    let (id, registry) = (Identity::load(host)?.map(|it| it.id()), read_registry(host)?);
    let own = id.and_then(|id| Some((id, registry.member(id)?)));
    let (id, own) = own.ok_or_else(|| failed("this node is not a member of its cluster"))?;
    let others = registry.members().filter(|(other, _)| *other != id);
    let others: Vec<_> = others.map(|(_, other)| other.name.clone()).collect();
    let name = match &*own.name {
        "" if others.is_empty() => host_name(),
        "" => format!("{:.24}-{:.4}", host_name(), id.to_string()),
        name => name.to_owned(),
    };
    let (role, hints) = match own.role {
        Role::Full if IS_ROUTER => (
            "a full member",
            "It holds the cluster's keys. A router is safer as an edge:  fipple token create \
             --role edge",
        ),
        Role::Full if is_paired => ("a full member", "Its console takes the existing logins."),
        Role::Full => (
            "a full member",
            "Its console takes the existing logins. For a link:  fipple console\n\
             Desk phones pick up their backup server within an hour. For other phones:  fipple \
             account switches ACCOUNT",
        ),
        Role::Edge => ("an edge", "Operators use the console of a full member."),
    };
    let zone = own.zone.as_ref().unwrap_or(&config.zone);
    let joined = format!("This machine is {role} of the cluster, in zone {zone}.\n{hints}");
    Ok(Member { name, others, joined: (own.enrolled_by != id).then_some(joined), taken_name: None })
}

fn host_name() -> String {
    let output = std::process::Command::new("uname").arg("-n").output();
    let full = output.map(|output| String::from_utf8_lossy(&output.stdout).into_owned());
    let name = full.unwrap_or_default().trim().split('.').next().map(str::to_owned);
    let checked = Settings { name, ..Settings::default() }.complete();
    checked.ok().and_then(|config| config.name).unwrap_or_else(|| "pbx".into())
}
