//! The files that travel between the machines of a pair.
//!
//! What nodes have put on the switch is mirrored to the standby: phones, trunks, emergency routes,
//! balances and prompts. What waits for a node goes the other way, because none attaches to a
//! standby.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_base::Error;
use fipple_cluster::net::FileInfo;
use fipple_services::managed::folder::Folder;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::books::{BALANCES, OLD_BALANCES};
use crate::recovery::farewell::RECORDS;
use crate::{Keeper, recordings};

/// Each folder, and how the names begin.
const MIRRORED: [(&str, &str); 4] =
    [("storage", "fipple_"), (BALANCES, ""), ("storage/fipple_ties.tls", ""), (PROMPTS, "fipple-")];

/// These are named by their hash.
const PROMPTS: &str = "recordings";

const RECORDINGS: &str = "recordings/fipple/";

/// See `fipple_copies.lua`.
const COPIES: &str = "recordings/fipple_copies";

const SPOOLS: [&str; 4] =
    [RECORDS, OLD_BALANCES, "storage/fipple_messages", "storage/fipple_alerts"];

/// Files are compared at most this often, and in a twentieth of the time.
const SCAN_PAUSE: Duration = Duration::from_millis(100);
const SCAN_PAUSE_FACTOR: u32 = 20;

/// One scan that had to wait for the CPU must not make the standby lag.
const SCAN_PAUSE_MAX: Duration = Duration::from_secs(2);

/// A file that is younger may change again without a new time.
const UNSETTLED_MS: u64 = 50;

/// Half of what a message can hold. No file that nodes take is as large.
const FILE_MAX_BYTES: usize = 48 << 20;

/// By the files' paths in the folder.
pub(super) type Digests = BTreeMap<String, String>;

/// A file's bytes in Base64.
#[derive(Serialize, Deserialize)]
pub(super) struct Content(String);

impl Content {
    pub(super) fn read(folder: &Folder, name: &str) -> Option<Self> {
        let bytes = folder.bytes(name).ok()??;
        (bytes.len() <= FILE_MAX_BYTES).then(|| Self(STANDARD.encode(bytes)))
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    fn bytes(&self, name: &str) -> Result<Vec<u8>, Error> {
        let damaged = |error: base64::DecodeError| Error::Damaged {
            file: name.to_owned(),
            detail: error.to_string(),
        };
        STANDARD.decode(&self.0).map_err(damaged)
    }
}

fn is_finished(name: &str) -> bool {
    !name.starts_with('.') && !name.ends_with(".new") && !name.ends_with(".part")
}

fn is_mirrored(name: &str) -> bool {
    name.rsplit_once('/').is_some_and(|(parent, file)| {
        is_finished(file) && MIRRORED.iter().any(|it| it.0 == parent && file.starts_with(it.1))
    })
}

fn is_spooled(name: &str) -> bool {
    let is_recording = name.starts_with(RECORDINGS) && name.split('/').count() == 5;
    name.split('/').all(is_finished)
        && (is_recording || name.rsplit_once('/').is_some_and(|it| SPOOLS.contains(&it.0)))
}

/// The mirrored files, as they were last seen.
#[derive(Default)]
pub(super) struct Scan {
    known: BTreeMap<String, (FileInfo, String)>,
    /// When the last scan began, and when the next may.
    times: Option<(Instant, Instant)>,
}

impl Scan {
    pub(super) fn at(&self) -> Option<Instant> {
        self.times.map(|(began, _)| began)
    }

    pub(super) fn expire(&mut self) {
        self.times = self.times.map(|(began, _)| (began, began));
    }

    /// None if it is too early.
    pub(super) fn refresh(&mut self, keeper: &Keeper<'_>) -> Option<Digests> {
        self.times.is_none_or(|(_, next)| Instant::now() >= next).then(|| self.digests(keeper))
    }

    pub(super) fn digests(&mut self, Keeper { folder, host, .. }: &Keeper<'_>) -> Digests {
        let (began, now_ms) = (Instant::now(), host.clock.unix_ms());
        let (mut before, mut all) = (std::mem::take(&mut self.known), Digests::new());
        let within = |(parent, _): (&'static str, _)| {
            folder.names(parent).map(move |file| format!("{parent}/{file}"))
        };
        for name in MIRRORED.into_iter().flat_map(within).filter(|name| is_mirrored(name)) {
            let Some(info) = host.disk.info(&name).ok().flatten().filter(|it| !it.is_folder) else {
                continue;
            };
            let digest = match before.remove(&name) {
                Some((known, digest)) if known == info => digest,
                _ if name.starts_with(PROMPTS) => info.bytes.to_string(),
                _ => format!(
                    "{:x}",
                    md5::compute(folder.bytes(&name).ok().flatten().unwrap_or_default())
                ),
            };
            if now_ms.abs_diff(info.modified_ms) > UNSETTLED_MS {
                self.known.insert(name.clone(), (info, digest.clone()));
            }
            all.insert(name, digest);
        }
        let pause = (began.elapsed() * SCAN_PAUSE_FACTOR).clamp(SCAN_PAUSE, SCAN_PAUSE_MAX);
        self.times = Some((began, began + pause));
        all
    }
}

/// Writes or removes one of the leader's files. `local` gives a text this machine's paths.
pub(super) fn put_mirrored(
    keeper: &Keeper<'_>,
    name: &str,
    content: Option<&Content>,
    local: impl Fn(String) -> String,
) -> Result<(), Error> {
    if !is_mirrored(name) {
        return Ok(());
    }
    keeper.recovery.has_new_files.fetch_or(name.ends_with(".xml"), Relaxed);
    let Some(content) = content else {
        return keeper.host.disk.remove(name).map_err(Error::file("remove", &name));
    };
    match String::from_utf8(content.bytes(name)?) {
        Ok(text) => keeper.folder.put(name, &local(text)),
        Err(binary) => keeper.folder.put_bytes(name, binary.as_bytes()),
    }
}

/// What a standby hands over, the last one first: a CDR must find its recordings there.
pub(super) fn spooled(folder: &Folder) -> Vec<String> {
    let within =
        |parent: &'static str| folder.names(parent).map(move |it| format!("{parent}/{it}"));
    let all = SPOOLS.into_iter().flat_map(within).chain(recordings::all(folder));
    all.filter(|name| is_spooled(name)).collect()
}

/// Deletes a standby's copies of what only one node had. No deletion or erasure would reach them.
pub(super) fn discard_copies(keeper: &Keeper<'_>) -> std::io::Result<()> {
    let mut names = keeper.folder.names(COPIES);
    names.try_for_each(|name| keeper.host.disk.remove(&format!("{COPIES}/{name}")))
}

pub(super) fn keep_spooled(folder: &Folder, name: &str, content: &Content) -> Result<(), Error> {
    if !is_spooled(name) {
        return Err(Error::Usage(format!("the other machine has sent an unknown file: {name}")));
    }
    // The caller has begun this message again since the takeover.
    if name.starts_with(RECORDINGS) && folder.path().join(name).exists() {
        tracing::warn!(name, "discarded the standby's recording: the file already exists");
        return Ok(());
    }
    folder.put_bytes(name, &content.bytes(name)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_partner_can_write_only_the_files_of_calls() {
        assert!(
            is_mirrored("storage/fipple_phones.a.xml") && is_mirrored("recordings/fipple-1.wav")
        );
        assert!(is_spooled("recordings/fipple/a/recordings/1.wav") && is_spooled("pair/a.3"));
        for name in [
            "machine.json",
            "scripts/fipple_step.lua",
            "storage/fipple_credit/..",
            "storage/fipple_x/../../machine.json",
            "recordings/fipple/../../machine.json",
            "/storage/fipple_a",
        ] {
            assert!(!is_mirrored(name) && !is_spooled(name), "{name}");
        }
    }
}
