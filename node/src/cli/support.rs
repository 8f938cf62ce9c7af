//! `fipple support`: one file with what others need in order to help, and no secrets.

use std::path::Path;

use axum::body::Bytes;
use fipple_cluster::net::Host;
use fipple_cluster::read_registry;
use fipple_services::runtime::support::registry;
use hyper::Method;
use serde_json::{Map, Value, json};

use super::belonging::write_secret;
use super::carriers;
use super::client::Client;
use super::output::{print, print_json};
use super::status::read_status;
use crate::Error;
use crate::config::shown::shown;
use crate::config::{Config, Settings};

/// Collects everything that is available, whether the node is running or not.
pub(super) async fn gather(data_dir: &Path, out: Option<&Path>, json: bool) -> Result<(), Error> {
    if !data_dir.exists() {
        return Err(Error::NotInitialised { directory: data_dir.display().to_string() });
    }
    let mut parts = Map::new();
    parts.insert("fipple".into(), about());
    parts.insert("files".into(), files(data_dir)?);
    match Client::open(data_dir) {
        Ok(client) => match ask(&client).await {
            Ok(answers) => parts.extend(answers),
            Err(error) => parts.extend(read(data_dir, &error)),
        },
        Err(error) => parts.extend(read(data_dir, &error)),
    }
    #[cfg(unix)]
    parts.extend(managed_switch(data_dir).await.unwrap_or_default());
    let parts = Value::Object(parts);
    let Some(path) = out else {
        return if json { print_json(&parts) } else { print(&render(&parts)) };
    };
    let text = if json { format!("{parts:#}\n") } else { render(&parts) };
    write_secret(path, text.as_bytes())?;
    print(&format!(
        "wrote {}. The file contains no passwords or keys, but names and addresses of machines \
         and trunks, and log lines: read it before you share it",
        path.display()
    ))
}

fn about() -> Value {
    let (system, processor) = (std::env::consts::OS, std::env::consts::ARCH);
    json!({ "version": env!("CARGO_PKG_VERSION"), "system": system, "processor": processor })
}

/// The names and sizes of the files in the data directory.
fn files(data_dir: &Path) -> Result<Value, Error> {
    let failed = || Error::file("read", &data_dir.display());
    let mut sizes = Map::new();
    for entry in std::fs::read_dir(data_dir).map_err(failed())? {
        let entry = entry.map_err(failed())?;
        // The node may just have replaced it.
        let size_bytes = entry.metadata().map(|metadata| metadata.len()).ok();
        sizes.insert(entry.file_name().to_string_lossy().into_owned(), size_bytes.into());
    }
    Ok(sizes.into())
}

/// What a running node reports.
async fn ask(client: &Client) -> Result<Map<String, Value>, Error> {
    let mut parts = Map::new();
    parts.insert("status".into(), json!(read_status(client).await?));
    for (name, path) in [("members", "/v2/cluster/members"), ("switches", "/v2/cluster/switches")] {
        parts.insert(name.into(), client.get(path).await?);
    }
    let metrics = client.request(Method::GET, "/metrics", Bytes::new()).await?;
    parts.insert("metrics".into(), String::from_utf8_lossy(&metrics.body).into());
    if let Value::Object(more) = client.get("/v2/support").await? {
        parts.extend(more);
    }
    // Neither may cost the other parts: a router or an edge can refuse them.
    let failed = |error: Error| Value::from(error.to_string());
    let managed = client.get("/v2/managed_switches").await;
    parts.insert("managed_switches".into(), managed.unwrap_or_else(failed));
    parts.insert("trunks".into(), carriers::overview(client).await.map_or_else(failed, Into::into));
    Ok(parts)
}

/// The managed switch on this machine, which needs no node.
#[cfg(unix)]
async fn managed_switch(data_dir: &Path) -> Option<Map<String, Value>> {
    use fipple_keeper::freeswitch::Control;
    use fipple_keeper::log_excerpt;
    use fipple_services::managed::diagnostics::{self, Found, Query};
    use fipple_services::managed::folder::Folder;
    use fipple_services::managed::report::Report;

    let (folder, host) = (Folder::of_node(data_dir), Host::without_data().ok()?);
    let machine = folder.machine().ok()??;
    let keeper = json!({
        "is_running": Report::current(&folder).is_some(),
        "last_report": folder.read::<Report>().ok().flatten(),
    });
    let status = async { Control::open(&host, &machine).await?.overview().await }.await;
    // In the package, only the keeper's user and root can read it.
    let log = match diagnostics::ask(&host, &folder, &Query::Log).await {
        Ok(Found::Log(log)) => log,
        _ => log_excerpt::read(&folder, &machine),
    };
    Some(Map::from_iter([
        ("keeper".into(), keeper),
        ("freeswitch".into(), status.as_deref().unwrap_or("it does not respond").into()),
        ("freeswitch_log".into(), log.into()),
    ]))
}

/// What the data directory says about a node that does not answer.
fn read(data_dir: &Path, error: &Error) -> Map<String, Value> {
    let failed = |error: Error| Value::from(error.to_string());
    let known =
        Host::system(data_dir).map_err(Error::file("open the data directory", &data_dir.display()));
    let known = known
        .and_then(|host| Ok(read_registry(&host)?))
        .map_or_else(failed, |known| registry(&known));
    let settings = Config::load(Settings::default(), None, data_dir);
    // The error would quote the wrong line, which may contain a password.
    let wrong = |_| Value::from("the configuration has an error: `fipple node` shows it");
    let parts = [
        ("status", failed_to_answer(error)),
        ("configuration", settings.map_or_else(wrong, |config| shown(&config))),
        ("registry", known),
    ];
    parts.into_iter().map(|(name, part)| (name.to_owned(), part)).collect()
}

fn failed_to_answer(error: &Error) -> Value {
    json!({ "ready": false, "reason": error.to_string() })
}

/// Each part under its name.
fn render(parts: &Value) -> String {
    let parts = parts.as_object().into_iter().flatten();
    let part = |(name, part): (&String, &Value)| {
        let text = part.as_str().map_or_else(|| format!("{part:#}"), str::to_owned);
        format!("==== {name} ====\n{}\n\n", text.trim_end())
    };
    parts.map(part).collect()
}
