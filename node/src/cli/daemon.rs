//! `fipple node`: runs a node until it is stopped.

use std::path::Path;

use fipple_api::check_certificate;
use fipple_cluster::net::Host;
use fipple_cluster::{Exclusion, Identity};

use super::service::Service;
use super::signals::{ReloadSignal, StopSignals};
use super::{arguments, logging, setup};
use crate::config::Config;
use crate::{Error, Node, Surroundings};

/// Runs a node, and returns when it has stopped.
pub(super) async fn run(data_dir: &Path, arguments: arguments::Node) -> Result<(), Error> {
    let arguments::Node { config, token, token_file, role, check, settings } = arguments;
    if check {
        let loaded = Config::load(settings, config.as_deref(), data_dir)?;
        logging::targets(&loaded.log_level)?;
        loaded.api_tls.as_ref().map_or(Ok(()), check_certificate)?;
        #[expect(clippy::print_stdout, reason = "the result of the check")]
        {
            println!("the settings are valid");
        }
        return Ok(());
    }
    #[cfg(feature = "server")]
    super::backup::empty_machine::check_finished(data_dir)?;
    let mut stop = StopSignals::listen()?;
    let reload = ReloadSignal::listen()?;
    let loaded = Config::load(settings.clone(), config.as_deref(), data_dir)?;
    let (log, log_level) = logging::start(&loaded)?;
    let service = Service::start();
    let directory = data_dir.display().to_string();
    let can_join = token.is_some() || token_file.is_some();
    if !data_dir.exists() && !can_join {
        return Err(Error::NotInitialised { directory });
    }
    let host =
        Host::system(data_dir).map_err(Error::file("open the data directory", &directory))?;
    let identity = Identity::load(&host).map_err(|error| named(error.into(), data_dir))?;
    let id = match (identity, token, token_file) {
        (Some(identity), token, file) => {
            // The file may be gone, or empty, since the node has joined.
            let token = token.or_else(|| setup::read_token(&file?).ok());
            if let Some(token) = token {
                setup::check_cluster(&host, &identity, &token, data_dir)?;
            }
            identity.id()
        }
        (None, None, None) => return Err(Error::NotInitialised { directory }),
        (None, token, file) => {
            let token = match (token, file) {
                (Some(token), _) => token,
                (None, file) => setup::read_token(&file.unwrap_or_default())?,
            };
            let joining = setup::join(&host, token, (role, None), &settings, &loaded);
            let joined = tokio::select! {
                biased;
                () = stop.next() => return Ok(()),
                joined = joining => joined.map_err(|error| named(error, data_dir))?,
            };
            tracing::info!(node = %joined, "joined the cluster");
            joined
        }
    };
    let settings = setup::as_admitted(&host, id, settings, &loaded);
    let settings = settings.map_err(|error| named(error, data_dir))?;
    let loaded = Config::load(settings.clone(), config.as_deref(), data_dir)?;
    let surroundings = Surroundings {
        log,
        #[cfg(feature = "server")]
        machine: fipple_services::Machine {
            has_switch: false,
            api: Default::default(),
            speech_command: fipple_services::speech::SpeechCommand::espeak(),
            files: fipple_services::backup::machines::Paths {
                config: config.clone().or_else(|| Some(data_dir.join(crate::config::CONFIG_FILE))),
                #[cfg(unix)]
                switch: Some(fipple_services::managed::folder::Folder::of_node(data_dir)),
            },
        },
        ..Surroundings::default()
    };
    #[cfg(not(unix))]
    let switch_removed = std::future::pending::<()>();
    #[cfg(unix)]
    let beside = fipple_services::managed::Beside::open(data_dir)?;
    #[cfg(unix)]
    let (surroundings, switch_removed) =
        (with_keeper(surroundings, &beside), beside.switch_removed());
    let node = Node::start_with(host, loaded.clone(), surroundings).await;
    #[cfg(unix)]
    if matches!(node, Err(Error::Excluded(_))) {
        beside.retire().await;
    }
    let node = node.map_err(|error| named(error, data_dir))?;
    tracing::info!(node = %node.id(), api = %node.api_address(), "running");
    service.ready();
    #[cfg(feature = "server")]
    if loaded.seeds.is_empty()
        && let Err(error) = super::server::console::welcome(data_dir).await
    {
        tracing::debug!(%error, "cannot print a link to the console");
    }
    let reading = || Config::load(settings.clone(), config.as_deref(), data_dir);
    let reloading = service.keep_reloading(reload, loaded, reading, &log_level, &node);
    let watchdog = node.cluster().watchdog();
    let excluded = tokio::select! {
        biased;
        () = stop.next() => None,
        // It cannot hand its calls over in order. The other nodes take them as after a crash.
        task = watchdog.failure() => return Err(Error::TaskFailed(task)),
        reason = node.excluded() => Some(reason),
        // Its supervisor starts it again, without the switch.
        () = switch_removed => None,
        never = reloading => match never {},
    };
    service.stopping();
    tracing::info!("stopping; a second signal stops at once");
    tokio::select! {
        biased;
        () = stop.next() => tracing::warn!("stopped at once"),
        () = node.shutdown() => tracing::info!("stopped"),
    }
    #[cfg(unix)]
    if excluded.is_some() {
        beside.retire().await;
    }
    match excluded {
        // The operator asked for that.
        None | Some(Exclusion::Left) => Ok(()),
        Some(reason) => Err(Error::Excluded(reason)),
    }
}

fn named(error: Error, data_dir: &Path) -> Error {
    error.in_directory(data_dir)
}

#[cfg(unix)]
fn with_keeper(
    mut surroundings: Surroundings,
    beside: &fipple_services::managed::Beside,
) -> Surroundings {
    if let Some(local) = &beside.switch {
        surroundings.managed_switch = Some(local.name.clone());
        surroundings.pair = local.pair_claim();
        surroundings.managed = Some(local.clone());
        #[cfg(feature = "server")]
        {
            surroundings.machine.has_switch = true;
        }
    }
    surroundings
}
