//! Takes a backup through a node's REST API.

use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use async_trait::async_trait;
use fipple_rest::read;
use fipple_services::backup::{
    Audio, FileOutput, Input, Reader, Source, Summary, Tally, retrying, write,
};
use serde_json::json;

use super::{incomplete, name_gaps, summary_json};
use crate::Error;
use crate::cli::belonging::write_secret;
use crate::cli::client::{Client, Download, segment};
use crate::cli::files::{self, Saving};
use crate::cli::output::{print, print_json};
use crate::cli::terminal::progress::with_progress;

const NEVER_SAVED: &str =
    "not in any backup: calls in progress, unsent webhooks and emails, and the nodes' own keys";

struct NodeInput {
    client: Client,
    lines: Download,
}

#[async_trait]
impl Input for NodeInput {
    async fn chunk(&mut self) -> Result<Option<Vec<u8>>, Error> {
        Ok(self.lines.next().await?.map(Vec::from))
    }

    async fn audio(&mut self, audio: &Audio) -> Result<Option<Vec<u8>>, Error> {
        let path = format!("/v2/backup/audio/{}/{}", segment(&audio.database), audio.hash);
        let client = &self.client;
        let fetch = || async {
            let mut content = audio.buffer();
            match client.download(&path, &mut content).await {
                // The backup names the file as an omission, which is better than no backup.
                Err(Error::Answer { status: 404, .. }) => Ok(None),
                Err(Error::Answer { code, .. }) if code == "node_unreachable" => Ok(None),
                fetched => fetched.map(|()| Some(content)),
            }
        };
        retrying(fetch).await
    }

    async fn keys(&mut self) -> Result<Vec<String>, Error> {
        Ok(read(&self.client.get("/v2/backup/keys").await?)?)
    }
}

/// A node that cannot give more than documents ignores the parameter.
async fn cluster(client: Client) -> Result<Reader, Error> {
    let lines = client.begin_download("/v2/backup?extended=true").await?;
    Reader::open("the node's answer".into(), Box::new(NodeInput { client, lines })).await
}

/// Refuses to overwrite a file with keys other than these, which other backups may need.
fn protect_keys(path: &Path, keys: &[String]) -> Result<(), Error> {
    const KEY_FILE_MAX_BYTES: u64 = 64 * 1024;
    let is_small = path.metadata().is_ok_and(|it| it.is_file() && it.len() < KEY_FILE_MAX_BYTES);
    let text = if is_small { files::read(path).unwrap_or_default() } else { String::new() };
    let old: Vec<String> = serde_json::from_str(&text).unwrap_or_default();
    let has_others = old.iter().any(|key| !keys.contains(key));
    #[cfg(feature = "server")]
    let has_others = has_others || fipple_services::backup::RecoveryKey::parse(&text).is_some();
    if has_others {
        let name = path.display();
        return Err(Error::Usage(format!("{name} has keys for other backups: name another file")));
    }
    Ok(())
}

pub(super) async fn to_file(
    client: Client,
    file: PathBuf,
    key_file: Option<&Path>,
    json: bool,
) -> Result<(), Error> {
    if key_file == Some(&file) {
        return Err(Error::Usage("the keys need a file of their own".into()));
    }
    let mut source = cluster(client.clone()).await?;
    let keys = source.keys().await?;
    protect_keys(&file, &[])?;
    key_file.map_or(Ok(()), |key_file| protect_keys(key_file, &keys))?;
    let (saving, part) = Saving::begin(file.clone())?;
    let (name, is_output) = (file.display().to_string(), saving.is_output());
    let written = async {
        // A temporary file for all of it might be in memory.
        let out: Box<dyn Write + Send> =
            if is_output { Box::new(io::stdout()) } else { Box::new(&part) };
        let mut output = FileOutput { name: &name, file: &mut BufWriter::new(out) };
        let summary = with_progress(&client, write(&mut source, &mut output)).await?;
        part.sync_all().map(|()| summary).map_err(Error::file("write", &name))
    };
    let summary: Summary =
        written.await.inspect_err(|_| drop(std::fs::remove_file(saving.part())))?;
    drop(part);
    let has_failed = summary.has_failures(source.head());
    // The last complete backup may have the only copy of what is missing now.
    if has_failed
        && file.is_file()
        && !is_output
        && std::fs::hard_link(&file, format!("{name}.previous")).is_ok()
    {
        eprintln!("note: the file that this one replaces is kept as {name}.previous");
    }
    saving.finish()?;
    if let Some(key_file) = key_file {
        write_secret(key_file, json!(keys).to_string().as_bytes())?;
    }
    if json && !is_output {
        let more = [("file", json!(name)), ("partial", json!(source.head().partial))];
        print_json(&summary_json(&summary, more))?;
    } else if !is_output {
        print(&format!("saved {summary} to {name}\n{NEVER_SAVED}"))?;
    }
    if key_file.is_none() && !keys.is_empty() {
        let hint = "its passwords, PINs and keys can be restored only in this cluster. To restore \
                    them elsewhere, save their keys too: --keys FILE";
        if json || is_output { eprintln!("note: {hint}") } else { print(hint)? }
    }
    #[cfg(feature = "server")]
    super::schedule::report(&client, &summary).await;
    name_gaps(&summary);
    if has_failed { Err(incomplete("rely on this backup")) } else { Ok(()) }
}

#[cfg(feature = "server")]
pub(super) async fn to_repository(
    client: Client,
    target: &Path,
    key_file: &Path,
    json: bool,
) -> Result<(), Error> {
    use fipple_services::backup::Repository;

    let host = fipple_cluster::net::Host::without_data().map_err(Error::io("start"))?;
    let store = fipple_services::backup::target::open_target(&target.to_string_lossy(), &host)?;
    super::schedule::check_owner(&client, &*store).await?;
    if !key_file.exists() && !Repository::exists(&*store).await? {
        create_key(key_file)?;
    }
    let repository = Repository::create(store, &super::place::read_key(key_file)?, &host).await?;
    let mut source = cluster(client.clone()).await?;
    let snapshot = with_progress(&client, repository.save(&mut source)).await?;
    let (id, summary) = (&snapshot.id, &snapshot.summary);
    if json {
        let more = [("snapshot", json!(id)), ("added_bytes", json!(snapshot.added_bytes))];
        print_json(&summary_json(summary, more))?;
    } else {
        let added = snapshot.added_bytes as f64 / 1e6;
        print(&format!("saved {summary}\nsnapshot {id} adds {added:.1} MB\n{NEVER_SAVED}"))?;
    }
    super::schedule::report(&client, summary).await;
    name_gaps(summary);
    if summary.is_complete() { Ok(()) } else { Err(incomplete("rely on this backup")) }
}

pub(super) fn create_key(key_file: &Path) -> Result<(), Error> {
    use fipple_services::backup::RecoveryKey;

    let host = fipple_cluster::net::Host::without_data().map_err(Error::io("start"))?;
    write_secret(key_file, format!("{}\n", RecoveryKey::generate(&host)?.text()).as_bytes())?;
    eprintln!(
        "Created the recovery key {}. Keep a copy off this machine: nobody can restore these \
             backups without it.",
        key_file.display()
    );
    Ok(())
}
