//! `fipple docs upgrade`, and what `fipple status` says about it.

use fipple_api::data::formats::ROUTE;
use fipple_rest::operator::{AudioFormat, DocumentFormat};
use fipple_rest::read;
use hyper::Method;

use super::client::Client;
use super::output::{print, print_json};
use crate::Error;

pub(super) async fn upgrade(client: &Client, json: bool) -> Result<(), Error> {
    let formats = client.send_for_data(Method::POST, ROUTE).await?;
    if json {
        return print_json(&formats);
    }
    print("The cluster merges documents with automerge")?;
    match read::<DocumentFormat>(&formats)?.audio {
        Some(audio) if audio.is_upgraded => {
            print("Audio is now stored as files. Run `fipple status` on a node for its progress")
        }
        Some(audio) => print(&format!(
            "Audio stays in sounds.redb. Upgrade fipple on {}, then run this again",
            audio.behind.join(", ")
        )),
        None => Ok(()),
    }
}

/// Empty once everything is upgraded.
pub(super) fn status_lines(formats: DocumentFormat) -> Vec<String> {
    let documents = (formats.format < formats.newest).then_some(match formats.behind.is_empty() {
        true => "documents    all nodes support automerge. To use it, run `fipple docs upgrade`",
        false => "documents    to merge them with automerge, upgrade all nodes first",
    });
    let audio = formats.audio.and_then(audio_status).map(|text| format!("audio        {text}"));
    documents.map(str::to_owned).into_iter().chain(audio).collect()
}

fn audio_status(audio: AudioFormat) -> Option<String> {
    let Some(migration) = audio.migration else {
        let next = match audio.behind.is_empty() {
            true => "run `fipple docs upgrade` (no downgrade after that)".to_owned(),
            false => format!("first upgrade or start {}", audio.behind.join(", ")),
        };
        return (!audio.is_upgraded).then(|| format!("in sounds.redb. To use files, {next}"));
    };
    let size = |bytes: u64| format!("{} MB", bytes.div_ceil(1_000_000));
    let left = migration.remaining_bytes.map(|bytes| format!(", {} left", size(bytes)));
    let room = migration.needs_free_bytes.map(|bytes| format!("needs {} free", size(bytes)));
    let paused = room.or(migration.error).map(|reason| format!(". Paused: {reason}"));
    Some(format!("moving to files{}{}", left.unwrap_or_default(), paused.unwrap_or_default()))
}
