//! The zones that databases have moved away from. Their members may have changes that no other
//! member has yet, so a restart must not forget them.

use std::collections::{BTreeMap, BTreeSet};

use fipple_cluster::is_dated;
use fipple_cluster::net::Host;
use serde::{Deserialize, Serialize};

const FILE: &str = "former-zones.json";

/// How long after a move a restarted node still shares with the former zones, in milliseconds: as
/// long as it remembers deleted documents.
const REMEMBERED_MS: u64 = fipple_crdt::limits::FORGOTTEN_MS;

#[derive(Deserialize, Serialize)]
struct Move {
    zones: BTreeSet<String>,
    at_ms: u64,
}

/// The recent moves, by database.
fn read(host: &Host) -> BTreeMap<String, Move> {
    let bytes = host.disk.read(FILE).ok().flatten().unwrap_or_default();
    serde_json::from_slice(&bytes).unwrap_or_default()
}

fn write(host: &Host, moves: &BTreeMap<String, Move>) {
    if let Err(error) = host.disk.replace(FILE, &serde_json::to_vec(moves).unwrap_or_default()) {
        tracing::warn!(%error, "cannot save from which zones databases have moved");
    }
}

/// Forgets the old moves by the confirmed time, and dates those that an unset clock has saved.
pub(super) fn expire(host: &Host, now_ms: u64) {
    let (mut moves, mut has_changed) = (read(host), false);
    moves.retain(|_, moved| {
        if !is_dated(moved.at_ms) && is_dated(now_ms) {
            (moved.at_ms, has_changed) = (now_ms, true);
        }
        let is_recent = now_ms.saturating_sub(moved.at_ms) < REMEMBERED_MS;
        has_changed |= !is_recent;
        is_recent
    });
    if has_changed {
        write(host, &moves);
    }
}

/// The former zones, by database.
pub(super) fn load(host: &Host) -> BTreeMap<String, BTreeSet<String>> {
    read(host).into_iter().map(|(database, moved)| (database, moved.zones)).collect()
}

/// Saves the former zones of a database.
pub(super) fn save(host: &Host, database: &str, zones: Option<&BTreeSet<String>>) {
    let mut moves = read(host);
    moves.remove(database);
    let moved = |zones: &BTreeSet<_>| Move { zones: zones.clone(), at_ms: host.clock.unix_ms() };
    moves.extend(zones.map(|zones| (database.to_owned(), moved(zones))));
    write(host, &moves);
}
