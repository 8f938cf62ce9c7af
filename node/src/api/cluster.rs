//! `/v2/cluster`: lists of the members and switches.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::extract::State;
use axum::http::Method;
use fipple_protocol::NodeId;
use serde::Serialize;

use super::body::{Data, SwitchApiCommand};
use super::idempotency::NoKey;
use super::outcome::{Failure, Success};
use super::path::Names;
use super::route::Content::{self, List};
use super::route::{Route, route};
use super::state::ApiState;
use crate::calls::Calls;
use crate::catalog::choices::drained_switches;
use crate::cluster::{Member, MemberState, Members, SwitchLink, SwitchTrouble};
use crate::switch::Fence;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route(Method::GET, "/v2/cluster/members", members, "List the nodes of the cluster")
            .returns(List("Member")),
        route(
            Method::GET,
            "/v2/cluster/switches",
            switches,
            "List the switches and the nodes attached to them",
        )
        .returns(List("Switch")),
        route(
            Method::POST,
            "/v2/cluster/switches/{name}/api",
            switch_api,
            "Run an API command on a switch",
        )
        .describe("Succeeds whenever the switch replies: check `result` for -ERR.")
        .takes("SwitchApiCommand")
        .returns(Content::Data("SwitchApiResult"))
        .errors(&[404, 429, 503, 504]),
    ]
}

/// A member in the list.
#[derive(Serialize)]
struct MemberEntry<'a> {
    id: String,
    name: &'a str,
    state: &'static str,
    /// Whether this is the node that sent the response.
    local: bool,
    role: &'static str,
    address: Option<&'a str>,
    /// The members that relay to it if other nodes cannot connect to it.
    via: Vec<String>,
    api_address: Option<&'a str>,
    zone: &'a str,
    weight: u16,
    version: &'a str,
    /// The version of the protocol between this node and the member; for this node itself, the
    /// newest version it supports. `None` if they are not connected.
    wire_version: Option<u16>,
    started_at_ms: u64,
    certificate_expires_at_ms: u64,
    /// Whether it has the key of the cluster's newest certificate authority. Known only for the
    /// node that sent the response.
    issues_certificates: Option<bool>,
    copied: Option<bool>,
    /// The round trip between this node and the member; `None` if they are not connected.
    round_trip_ms: Option<f64>,
    /// How far its clock is ahead of this node's clock; for this node itself, how far it is ahead
    /// of the other members' clocks.
    clock_skew_ms: Option<i64>,
    /// How many calls it owns, approximately.
    calls: u64,
    /// How many events per second its switches send, approximately.
    events_per_second: u64,
    switches: Vec<MemberSwitch<'a>>,
    /// When it joined, in Unix milliseconds, by the clock of the member that let it join.
    enrolled_at_ms: u64,
}

/// A member that this node has not heard from since it started.
#[derive(Serialize)]
struct UnheardMember<'a> {
    id: String,
    name: &'a str,
    state: &'static str,
    local: bool,
    role: &'static str,
    enrolled_at_ms: u64,
}

/// An entry of the list.
#[derive(Serialize)]
#[serde(untagged)]
enum Entry<'a> {
    Heard(Box<MemberEntry<'a>>),
    Unheard(UnheardMember<'a>),
}

/// A member's connection to a switch.
#[derive(Serialize)]
struct MemberSwitch<'a> {
    name: &'a str,
    link: &'static str,
    /// Why the member cannot reach the switch, if it cannot.
    trouble: Option<&'static str>,
}

/// `GET /v2/cluster/members`
async fn members(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    let members = state.cluster.members().borrow().clone();
    let local = state.cluster.local();
    // The registry knows who is a member, the members' states come from probes.
    let registry = state.cluster.registry().borrow().clone();
    let (links, own_skew_ms) = (state.cluster.links(), state.cluster.clock_skew_ms());
    let entries = registry.members().map(|(id, enrolled)| match members.all.get(&id) {
        Some(member) => {
            let mut entry = member_entry(member, local, enrolled.enrolled_at_ms);
            let link = links.get(&id);
            // In steps of a microsecond.
            entry.round_trip_ms = link.map(|link| link.round_trip.as_micros() as f64 / 1e3);
            entry.clock_skew_ms =
                if id == local { own_skew_ms } else { link.and_then(|link| link.clock_skew_ms) };
            entry.issues_certificates = (id == local).then(|| state.cluster.authority_id().is_ok());
            entry.copied = (id == local).then(|| state.cluster.is_copied());
            entry.wire_version = state.cluster.wire_version(id);
            Entry::Heard(Box::new(entry))
        }
        None => Entry::Unheard(UnheardMember {
            id: id.to_string(),
            name: &enrolled.name,
            state: "down",
            local: false,
            role: enrolled.role.word(),
            enrolled_at_ms: enrolled.enrolled_at_ms,
        }),
    });
    Success::ok(&entries.collect::<Vec<_>>())
}

fn member_entry(member: &Member, local: NodeId, enrolled_at_ms: u64) -> MemberEntry<'_> {
    let switches = member.switches.iter();
    MemberEntry {
        id: member.id.to_string(),
        name: &member.name,
        state: member.state.word(),
        local: member.id == local,
        role: member.role.word(),
        address: member.address.as_deref(),
        via: member.via.iter().map(NodeId::to_string).collect(),
        api_address: member.api_address.as_deref(),
        zone: &member.zone,
        weight: member.weight,
        version: &member.version,
        wire_version: None,
        started_at_ms: member.started_at_ms,
        certificate_expires_at_ms: member.certificate_expires_at_ms,
        issues_certificates: None,
        copied: None,
        round_trip_ms: None,
        clock_skew_ms: None,
        calls: member.load.calls,
        events_per_second: member.load.events_per_second,
        switches: switches
            .map(|fact| MemberSwitch {
                name: &fact.name,
                link: fact.link.word(),
                trouble: fact.trouble.map(SwitchTrouble::word),
            })
            .collect(),
        enrolled_at_ms,
    }
}

/// A switch in the list.
#[derive(Debug, PartialEq, Eq, Serialize)]
struct SwitchEntry<'a> {
    name: &'a str,
    zone: &'a str,
    /// The address that the attached node uses, or that any node uses if none is attached.
    address: &'a str,
    /// `attached`; `detached` if nodes can reach it but none is attached yet. If no node can reach
    /// it, the reason: `shut_down`, `crashed`, `silent`, `refused`, `not_running`, `unusable`, or
    /// `unreachable` if no node knows the reason.
    state: &'static str,
    attached_to: Option<String>,
    /// How the switch rejects outdated commands: `strict`, `snippet` or `none`.
    fence: Option<&'static str>,
    /// When the attached node last noticed a restart, in Unix milliseconds.
    restarted_at_ms: Option<u64>,
    /// All nodes that can reach it.
    reachable_from: Vec<String>,
    /// Whether proxies send it no new phones and calls.
    is_drained: bool,
    /// The SIP profiles that should be running, and are not.
    profiles_down: Vec<String>,
}

/// `GET /v2/cluster/switches`
async fn switches(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    let mut reports = state.notices.health.reports().await;
    let members = state.cluster.members().borrow().clone();
    // The list matters most when something is broken, such as the disk.
    let drained = drained_switches(&state.documents).await.unwrap_or_default();
    let mut entries = switch_entries(&members);
    for entry in &mut entries {
        entry.is_drained = drained.contains(entry.name);
        entry.profiles_down = reports.remove(entry.name).unwrap_or_default().profiles_down;
    }
    Success::ok(&entries)
}

/// Lists every switch once, from what the members report. Members that are down do not count.
fn switch_entries(members: &Members) -> Vec<SwitchEntry<'_>> {
    let mut entries: BTreeMap<&str, SwitchEntry<'_>> = BTreeMap::new();
    let mut troubles: BTreeMap<&str, BTreeSet<SwitchTrouble>> = BTreeMap::new();
    for member in members.all.values() {
        for fact in &member.switches {
            let entry = entries.entry(&fact.name).or_insert_with(|| SwitchEntry {
                name: &fact.name,
                zone: &fact.zone,
                address: &fact.address,
                state: "unreachable",
                attached_to: None,
                fence: None,
                restarted_at_ms: None,
                reachable_from: Vec::new(),
                is_drained: false,
                profiles_down: Vec::new(),
            });
            if member.state == MemberState::Down {
                continue;
            }
            if fact.link == SwitchLink::Unreachable {
                troubles.entry(&fact.name).or_default().extend(fact.trouble);
                continue;
            }
            entry.reachable_from.push(member.id.to_string());
            if fact.link == SwitchLink::Attached {
                entry.state = "attached";
                entry.address = &fact.address;
                entry.attached_to = Some(member.id.to_string());
                entry.fence = fact.fence.map(Fence::word);
                entry.restarted_at_ms = fact.restarted_at_ms;
            } else if entry.attached_to.is_none() {
                entry.state = "detached";
            }
        }
    }
    for entry in entries.values_mut().filter(|entry| entry.reachable_from.is_empty()) {
        // Nodes may give different reasons: the most specific one comes first in `SwitchTrouble`.
        let troubles = troubles.get(entry.name).into_iter().flatten();
        entry.state =
            troubles.min().map_or(SwitchLink::Unreachable.word(), |trouble| trouble.word());
    }
    entries.into_values().collect()
}

/// The reply to an API command.
#[derive(Serialize)]
struct SwitchApiResult {
    result: String,
}

/// `POST /v2/cluster/switches/{name}/api`
async fn switch_api(
    State(state): State<Arc<ApiState>>,
    Names(name): Names<String>,
    _: NoKey,
    Data(api): Data<SwitchApiCommand>,
) -> Result<Success, Failure> {
    let run = |calls: Calls| async move { calls.switch_api(&name, &api.command).await };
    let result = state.ask_calls(run).await?;
    Success::ok(&SwitchApiResult { result })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{Role, SwitchFact};

    fn member(number: u8, state: MemberState, links: &[(&str, SwitchLink)]) -> Member {
        let fact = |&(name, link): &(&str, SwitchLink)| SwitchFact {
            name: name.into(),
            zone: "west".into(),
            address: format!("10.0.0.{number}:8021"),
            link,
            fence: (link == SwitchLink::Attached).then_some(Fence::Strict),
            trouble: None,
            run: None,
            restarted_at_ms: None,
        };
        Member {
            id: NodeId::from_bytes([number; 16]),
            name: format!("node-{number}"),
            state,
            address: None,
            via: Vec::new(),
            api_address: None,
            role: Role::Full,
            zone: "west".into(),
            weight: 1,
            version: "1".into(),
            started_at_ms: 0,
            certificate_expires_at_ms: 0,
            call_format: 0,
            document_format: 0,
            log_format: 0,
            is_sender: false,
            gives_tickets: true,
            is_steward: Some(true),
            stream_address: None,
            load: crate::cluster::Load::default(),
            switches: links.iter().map(fact).collect(),
        }
    }

    #[test]
    fn each_switch_is_listed_once_and_dead_members_do_not_count() {
        use SwitchLink::{Attached, Standby, Unreachable};
        let all = [
            member(1, MemberState::Down, &[("a", Attached), ("gone", Attached)]),
            member(2, MemberState::Alive, &[("a", Attached), ("b", Standby)]),
            member(3, MemberState::Leaving, &[("a", Standby), ("b", Unreachable)]),
        ];
        let members = Members { all: all.into_iter().map(|member| (member.id, member)).collect() };
        let id = |number: u8| NodeId::from_bytes([number; 16]).to_string();
        let entries = switch_entries(&members);
        let seen: Vec<_> =
            entries.iter().map(|entry| (entry.name, entry.state, entry.address)).collect();
        assert_eq!(
            seen,
            [
                ("a", "attached", "10.0.0.2:8021"),
                ("b", "detached", "10.0.0.2:8021"),
                ("gone", "unreachable", "10.0.0.1:8021"),
            ]
        );
        assert_eq!(entries[0].attached_to, Some(id(2)));
        assert_eq!(entries[0].reachable_from, [id(2), id(3)]);
        assert_eq!((entries[0].fence, entries[1].fence), (Some("strict"), None));
        assert_eq!(entries[1].attached_to, None);
    }
}
