//! How far each erasure is on every node and switch, and what none can reach.

use std::collections::BTreeMap;

use fipple_cluster::{MemberState, REPAIR_FORMAT};
use fipple_rest::account::{Erasure, ErasureProgress};
use fipple_store::retention::{Order, Subject};

use crate::retention::purge::progress::{Mark, Obstacle, Progress};
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::state::ApiState;

pub(crate) const OUT_OF_REACH: [&str; 6] = [
    "Backups, exports, disk snapshots, damaged files that a node has set aside, and removed nodes.",
    "What webhooks, CDR sinks, emails, carriers and phones have already received.",
    "The log files of fipple and FreeSWITCH, and the last 50 prepaid charges on each switch.",
    "Calls that reached no account: these need `--all-accounts`.",
    "In a prepaid parent's ledger: an erased account's calls, and any without a CDR or \
     over 3,000.",
    "An erased account's DIDs in document IDs, and its name in the operator's old notices.",
];

pub(crate) async fn list(state: &ApiState, account: Option<&str>) -> Result<Success, Failure> {
    let (members, mut reports) = (state.cluster.members().borrow().clone(), Vec::new());
    for member in members.all.values() {
        let progress = Progress::read(&state.documents, member.id).await?.unwrap_or_default();
        let reason = match progress.obstacle {
            _ if member.state == MemberState::Down => "It is down, and erases when it is back.",
            _ if member.log_format < REPAIR_FORMAT => "Its release cannot erase: upgrade it.",
            Some(Obstacle::Failure) => "Its disk or the S3 store has failed: see its log.",
            Some(Obstacle::OldAudioStore) => "Its old audio store needs `fipple docs upgrade`.",
            Some(Obstacle::OtherMembers) => "It waits for all members, or `fipple docs upgrade`.",
            None => "It is working on it.",
        };
        reports.push((&member.name, progress, reason));
    }
    let (rules, switches) = (state.retention.rules(), state.catalog.now());
    let orders = rules.orders();
    let nodes =
        reports.iter().map(|(name, it, why)| (*name, "node", *why, it.node.pending(orders)));
    let switches = switches.iter().map(|switch| {
        let pending_by = |marks: fn(&Progress) -> &BTreeMap<String, Mark>| {
            let marks = reports.iter().filter_map(|(_, it, _)| marks(it).get(&switch.name));
            let least = marks.map(|mark| mark.pending(orders)).min_by_key(Vec::len);
            least.unwrap_or_else(|| orders.values().collect()).into_iter()
        };
        let audio = pending_by(|it| &it.switches).filter(|it| it.is_audio());
        let files = pending_by(|it| &it.switch_files).filter(|it| it.subject == Subject::Account);
        let pending = audio.chain(files).collect();
        (&switch.name, "switch", "It needs an attached node and current scripts.", pending)
    });
    let all: Vec<_> = nodes.chain(switches).collect();
    let mut listed = Vec::new();
    for (id, order) in orders {
        if order.is_audio() || account.is_some_and(|account| account != order.account) {
            continue;
        }
        let is_part = |other: &&Order| {
            *other == order
                || other.is_audio() && order.covers(&other.account) && other.at_ms > order.at_ms
        };
        let machines = all.iter().map(|(name, kind, reason, pending)| ErasureProgress {
            name: String::clone(name),
            kind: (*kind).to_owned(),
            reason: pending.iter().any(is_part).then(|| (*reason).to_owned()),
        });
        let machines: Vec<_> = machines.collect();
        let subject = if order.subject == Subject::Account { "account" } else { "caller" };
        listed.push(Erasure {
            id: id.clone(),
            at_ms: order.at_ms,
            account_id: order.account.clone(),
            subject: subject.to_owned(),
            is_done: machines.iter().all(|machine| machine.reason.is_none()),
            machines: if account.is_none() { machines } else { Vec::new() },
        });
    }
    listed.sort_by_key(|one| std::cmp::Reverse(one.at_ms));
    Success::ok(&listed)
}
