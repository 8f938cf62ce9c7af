//! `/v2/cluster`: lists of the members and switches.

use std::sync::Arc;

use axum::extract::State;
use axum::http::Method;
use fipple_protocol::NodeId;
use serde::Serialize;

use crate::api::http::body::{Data, SwitchApiCommand};
use crate::api::http::idempotency::NoKey;
use crate::api::http::outcome::{Failure, Success};
use crate::api::http::path::Names;
use crate::api::http::route::Content::{self, List};
use crate::api::http::route::{Route, route};
use crate::api::state::ApiState;
use crate::cluster::{Member, Storage, SwitchLink, SwitchTrouble};
use crate::control::calls::Calls;
use crate::control::switch::Fence;
use crate::pbx::catalog::choices::drained_switches;
use crate::pbx::catalog::{Control, Origin};

pub(crate) fn routes() -> Vec<Route> {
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
        #[cfg(feature = "console")]
        route(
            Method::GET,
            "/v2/cluster/failover",
            failover,
            "List what each machine's failure would do",
        )
        .describe("The worst first. An edge lists the machines of its zone.")
        .returns(List("Machine")),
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
    /// Why it cannot store.
    #[serde(skip_serializing_if = "Option::is_none")]
    disk: Option<&'static str>,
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
            entry.disk = state.cluster.storage_fault(id).map(Storage::word);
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
        disk: None,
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
    /// The address that the attached node uses, or that any node uses if none is attached. Empty
    /// if only its keeper knows it.
    address: &'a str,
    /// `managed`, `added` or `configured`.
    origin: &'static str,
    /// The member on whose machine a managed switch runs.
    home: Option<String>,
    /// Whether the node that sent the response is an edge of another zone.
    is_foreign: bool,
    /// `attached`; `detached` if nodes can reach it but none is attached yet. If no node can reach
    /// it, the reason: `shut_down`, `crashed`, `silent`, `refused`, `not_running`, `unusable`,
    /// `machine_down`, or `unreachable` if no node knows the reason.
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
    let catalog = state.catalog.now();
    let controls = catalog.controls(&members, state.cluster.local());
    let mut entries: Vec<_> = controls.iter().map(switch_entry).collect();
    for entry in &mut entries {
        entry.is_drained = drained.contains(entry.name);
        entry.profiles_down = reports.remove(entry.name).unwrap_or_default().profiles_down;
    }
    Success::ok(&entries)
}

fn switch_entry<'a>(control: &Control<'a>) -> SwitchEntry<'a> {
    let (switch, attached) = (control.switch, control.attached());
    let reachable_from: Vec<_> = control.connected().map(|(it, _)| it.id.to_string()).collect();
    let mut facts = attached.iter().chain(&control.links).map(|(_, fact)| *fact);
    SwitchEntry {
        name: &switch.name,
        zone: &switch.zone,
        address: facts.find(|fact| !fact.is_through_keeper()).map_or("", |fact| &fact.address),
        origin: match switch.origin {
            Origin::Managed(_) => "managed",
            Origin::Added => "added",
            Origin::Configured => "configured",
        },
        home: switch.home().map(|home| home.to_string()),
        is_foreign: control.is_foreign,
        state: match attached {
            Some(_) => "attached",
            None if !reachable_from.is_empty() => "detached",
            // An edge that is cut off cannot tell.
            None if control.is_machine_down() && !control.is_foreign => "machine_down",
            None => control.trouble().map_or(SwitchLink::Unreachable.word(), SwitchTrouble::word),
        },
        attached_to: attached.map(|(member, _)| member.id.to_string()),
        fence: attached.and_then(|(_, fact)| fact.fence).map(Fence::word),
        restarted_at_ms: attached.and_then(|(_, fact)| fact.restarted_at_ms),
        reachable_from,
        is_drained: false,
        profiles_down: Vec::new(),
    }
}

/// `GET /v2/cluster/failover`
#[cfg(feature = "console")]
async fn failover(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    Success::ok(&state.failover.machines().await?)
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
    use super::SwitchLink::{Attached, Standby, Unreachable};
    use super::*;
    use crate::cluster::MemberState::{Alive, Down, Leaving};
    use crate::cluster::Role;
    use crate::pbx::catalog::Switches;
    use crate::pbx::catalog::examples::{id, listed, member, members};

    #[test]
    fn each_switch_is_listed_once_and_dead_members_do_not_count() {
        let members = members([
            member(1, Down, &[("a", "one", Attached), ("gone", "one", Attached)]),
            member(2, Alive, &[("a", "two", Attached), ("b", "two", Standby)]),
            member(3, Leaving, &[("a", "three", Standby), ("b", "three", Unreachable)]),
        ]);
        let all = Switches::of(["a", "b", "gone"].map(|it| listed(it, Origin::Configured)).into());
        let entries: Vec<_> = all.controls(&members, id(2)).iter().map(switch_entry).collect();
        let seen: Vec<_> = entries.iter().map(|entry| (entry.state, entry.address)).collect();
        assert_eq!(seen, [("attached", "two"), ("detached", "two"), ("unreachable", "one")]);
        assert_eq!(entries[0].attached_to, Some(id(2).to_string()));
        assert_eq!(entries[0].reachable_from, [id(2).to_string(), id(3).to_string()]);
        assert_eq!((entries[0].fence, entries[1].fence), (Some("strict"), None));
        assert_eq!(entries[1].attached_to, None);
    }

    #[test]
    fn the_catalog_decides_which_switches_exist() {
        let members = members([
            member(2, Alive, &[("off", "keeper", Unreachable), ("removed", "keeper", Standby)]),
            Member { role: Role::Edge, zone: "east".into(), ..member(3, Alive, &[]) },
        ]);
        let all = Switches::of(vec![listed("off", Origin::Managed(id(1)))]);
        let seen_by = |node| {
            let entries = all.controls(&members, id(node)).into_iter().map(|it| switch_entry(&it));
            entries.map(|it| (it.name, it.state, it.is_foreign)).collect::<Vec<_>>()
        };
        assert_eq!(seen_by(2), [("off", "machine_down", false)]);
        assert_eq!(seen_by(3), [("off", "unreachable", true)]);
    }
}
