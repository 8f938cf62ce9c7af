//! Keeps the registry in sync with the other members, and renews the node's certificate.

use std::sync::Arc;

use fipple_protocol::NodeId;
use tokio::sync::mpsc;
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::inbox::Stated;
use super::peers::Peers;
use super::registry::{Merged, Role, Standing};
use super::saved_file::SavedFile;
use super::seeds;
use super::trust::Trust;
use crate::membership::MEMBERS;
use std::time::Duration;

/// How often a node compares with one of its peers what they know of who belongs: some 40 bytes.
/// News travel at once.
pub const REGISTRY_COMPARISON_INTERVAL: Duration = Duration::from_secs(2);

/// The certificate's age is checked after this many comparisons. A timer would not do: a router's
/// clock jumps by decades.
pub const CERTIFICATE_CHECK_TICKS: u32 = 15;

/// The shortest interval between log entries about one member's invalid data. The metrics count all
/// of it.
pub const ACCUSATION_INTERVAL: Duration = Duration::from_secs(10);

/// Takes what others state, compares with one peer after the other, and renews the certificate,
/// until the node stops. `remembered` is where members were in the last run.
pub(super) async fn run(
    peers: Arc<Peers>,
    mut statements: mpsc::Receiver<Stated>,
    mut remembered: Vec<String>,
) {
    let mut rounds = interval(REGISTRY_COMPARISON_INTERVAL);
    rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut registry = peers.trust().registry();
    let mut asked: Option<NodeId> = None;
    let (mut until_check, mut has_changed) = (1, true);
    let mut file = SavedFile::new(seeds::ADDRESSES_FILE);
    loop {
        tokio::select! {
            biased;
            Some(stated) = statements.recv() => hear(&peers, stated),
            Ok(()) = registry.changed() => {
                peers.disconnect_the_excluded();
                has_changed = true;
            }
            _ = rounds.tick() => {
                // Not at once: all would confirm the same, and one is enough.
                if std::mem::take(&mut has_changed) {
                    confirm(&peers);
                }
                asked = peers.next_peer(asked);
                if let Some(connection) = asked.and_then(|node| peers.connection(node)) {
                    peers.tell(&connection, Vec::new());
                    // One after the other: the first that is asked may not have the new authority's
                    // key itself.
                    if is_full(peers.trust(), connection.peer) && peers.trust().needs_renewal() {
                        peers.ask_for_renewal(connection.address);
                    }
                }
                until_check -= 1;
                if until_check == 0 {
                    until_check = CERTIFICATE_CHECK_TICKS;
                    keep_fresh(&peers);
                }
                remember_members(&peers, &mut remembered, &mut file);
                peers.save_time();
            }
        }
    }
}

fn hear(peers: &Arc<Peers>, stated: Stated) {
    let trust = peers.trust();
    peers.hear_clock(stated.by, stated.unix_ms);
    if stated.statements.is_empty() {
        if stated.digest != trust.digest()
            && let Some(connection) = peers.connection(stated.by)
        {
            let all = trust.statements().into_iter().map(Into::into).collect();
            peers.tell(&connection, all);
        }
        return;
    }
    let statements: Vec<_> = stated.statements.iter().map(|signed| signed.as_slice()).collect();
    let merged = trust.merge(&statements);
    peers.note_refused(stated.by, &merged);
    peers.pass_on(&merged.news, Some(stated.by));
}

fn is_full(trust: &Trust, node: NodeId) -> bool {
    trust.standing(node) == Standing::Enrolled(Role::Full)
}

impl Peers {
    /// Says who has brought statements that are not believed, and how many.
    pub(super) fn note_refused(&self, by: NodeId, merged: &Merged) {
        if let Some(why) = merged.refused.first() {
            let count = merged.refused.len();
            self.metrics().statements_refused.inc_by(count as u64);
            self.accuse(by, &format!("{count} membership changes, the first because {why}"));
        }
    }

    /// Logs a peer that sent invalid data. Rate-limited, or an attacker could fill the disk.
    pub(super) fn accuse(&self, liar: NodeId, what: &str) {
        let (name, now) = (self.trust().name_of(liar), Instant::now());
        let mut table = self.lock();
        table.accused.retain(|_, at| now - *at < ACCUSATION_INTERVAL);
        if table.accused.len() < MEMBERS && !table.accused.contains_key(&liar) {
            table.accused.insert(liar, now);
            tracing::warn!(node = %liar, name, "rejected data from this member: {what}");
        }
    }
}

/// Confirms other members' statements if needed.
pub(super) fn confirm(peers: &Arc<Peers>) {
    if !is_full(peers.trust(), peers.local()) {
        return;
    }
    match peers.trust().confirm() {
        Ok(merged) => peers.pass_on(&merged.news, None),
        Err(error) => tracing::error!(%error, "cannot confirm membership changes"),
    }
}

/// Renews the certificate in time, and writes what a full disk has not taken.
fn keep_fresh(peers: &Arc<Peers>) {
    peers.trust().keep();
    peers.retry_saving_time();
    if peers.endpoint().is_certificate_old()
        && let Err(error) = peers.endpoint().renew()
    {
        tracing::error!(%error, "cannot switch to the node's new certificate");
    }
}

/// Keeps where others are for the next start. It is written only when it changes: flash wears out.
fn remember_members(peers: &Peers, remembered: &mut Vec<String>, file: &mut SavedFile) {
    let host = peers.endpoint().host();
    let mut addresses = peers.other_addresses();
    if peers.lacks_an_address() {
        addresses = seeds::with_earlier(addresses, remembered);
    }
    if addresses.is_empty() || addresses == *remembered {
        return file.retry(host);
    }
    file.save_soon(host, seeds::lines(&addresses));
    *remembered = addresses;
}
