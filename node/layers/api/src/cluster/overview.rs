//! `/v2/cluster`: lists of the members and switches.

use std::sync::Arc;

use axum::extract::State;
use axum::http::Method;
use fipple_cluster::{Member, Members, Path, SwitchLink, SwitchTrouble};
use fipple_control::calls::Calls;
use fipple_pbx::catalog::choices::drained_switches;
use fipple_pbx::catalog::{Control, Origin};
use fipple_protocol::NodeId;
use fipple_rest::administration::SwitchApiCommand;
use fipple_rest::operator::{
    Member as MemberEntry, MemberPath, MemberSwitch, Switch, SwitchApiResult, SwitchPair,
    UnheardMember,
};
#[cfg(feature = "server")]
use fipple_services::failover::what_if::Failover;
use fipple_services::runtime::http::body::Data;
use fipple_services::runtime::http::idempotency::NoKey;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::path::Names;
use fipple_services::runtime::http::route::Content::{self, List};
use fipple_services::runtime::http::route::{Route, route};
use fipple_services::runtime::state::ApiState;
use serde::Serialize;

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
        #[cfg(feature = "server")]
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

/// An entry of the list.
#[derive(Serialize)]
#[serde(untagged)]
enum Entry<'a> {
    Heard(Box<MemberEntry>),
    Unheard(UnheardMember<'a>),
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
            let mut entry = member_entry(member, &members, local, enrolled.enrolled_at_ms);
            let link = links.get(&id);
            // In steps of a microsecond.
            entry.round_trip_ms = link.map(|link| link.round_trip.as_micros() as f64 / 1e3);
            entry.clock_skew_ms =
                if id == local { own_skew_ms } else { link.and_then(|link| link.clock_skew_ms) };
            entry.issues_certificates = (id == local).then(|| state.cluster.authority_id().is_ok());
            entry.copied = (id == local).then(|| state.cluster.is_copied());
            entry.disk = state.cluster.storage_fault(id).map(|fault| fault.word().into());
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

fn member_entry(
    member: &Member,
    members: &Members,
    local: NodeId,
    enrolled_at_ms: u64,
) -> MemberEntry {
    let ids = |nodes: &[NodeId]| nodes.iter().map(NodeId::to_string).collect();
    let relays_to = |other| ids(&members.relays_between(member.id, other));
    let path = |(to, path): (&Member, Path)| MemberPath {
        to: to.id.to_string(),
        state: path.word().into(),
        via: if path == Path::Relayed { relays_to(to.id) } else { Vec::new() },
    };
    let is_relayed = member.id != local && members.path(local, member.id) == Some(Path::Relayed);
    let switches = member.switches.iter();
    MemberEntry {
        id: member.id.to_string(),
        name: member.name.clone(),
        state: member.state.word().into(),
        local: member.id == local,
        role: member.role.word().into(),
        address: member.address.clone(),
        via: if is_relayed && member.via.is_empty() { relays_to(local) } else { ids(&member.via) },
        paths: member.paths.is_some().then(|| members.indirect_paths(member).map(path).collect()),
        api_address: member.api_address.clone(),
        zone: member.zone.clone(),
        weight: member.weight,
        version: member.version.clone(),
        wire_version: None,
        started_at_ms: member.started_at_ms,
        certificate_expires_at_ms: Some(member.certificate_expires_at_ms),
        issues_certificates: None,
        copied: None,
        disk: None,
        round_trip_ms: None,
        clock_skew_ms: None,
        calls: Some(member.load.calls),
        events_per_second: Some(member.load.events_per_second),
        switches: switches
            .map(|fact| MemberSwitch {
                name: fact.name.clone(),
                link: fact.link.word().into(),
                trouble: fact.trouble.map(|trouble| trouble.word().into()),
            })
            .collect(),
        enrolled_at_ms,
    }
}

/// `GET /v2/cluster/switches`
async fn switches(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    let mut reports = state.health.reports().await;
    let members = state.cluster.members().borrow().clone();
    // The list matters most when something is broken, such as the disk.
    let drained = drained_switches(&state.documents).await.unwrap_or_default();
    let provisional = state.catalog.provisional(&state.cluster);
    let is_partial = provisional.is_some();
    let catalog = provisional.unwrap_or_else(|| state.catalog.now());
    let controls = catalog.controls(&members, state.cluster.local());
    let mut entries: Vec<_> = controls.iter().map(switch_entry).collect();
    let own_facts = members.all.get(&state.cluster.local()).map_or(&[][..], |own| &own.switches);
    for entry in &mut entries {
        let own = own_facts.iter().find(|fact| fact.name == entry.name);
        let direct = own.filter(|fact| !fact.is_through_keeper());
        entry.own_address = direct.map(|fact| fact.address.clone());
        entry.is_drained = drained.contains(&entry.name);
        entry.profiles_down = reports.remove(&entry.name).unwrap_or_default().profiles_down;
    }
    let list = Success::ok(&entries)?;
    Ok(if is_partial { list.truncated(true) } else { list })
}

fn switch_entry(control: &Control<'_>) -> Switch {
    let (switch, attached) = (control.switch, control.attached());
    let reachable_from: Vec<_> = control.connected().map(|(it, _)| it.id.to_string()).collect();
    let mut facts = attached.iter().chain(&control.links).map(|(_, fact)| *fact);
    let origin = match switch.origin {
        Origin::Managed(_) => "managed",
        Origin::Added => "added",
        Origin::Configured => "configured",
    };
    let state = match attached {
        Some(_) => "attached",
        None if !reachable_from.is_empty() => "detached",
        // An edge that is cut off cannot tell.
        None if control.is_machine_down() && !control.is_foreign => "machine_down",
        None => control.trouble().map_or(SwitchLink::Unreachable.word(), SwitchTrouble::word),
    };
    Switch {
        name: switch.name.clone(),
        zone: switch.zone.clone(),
        address: facts
            .find(|fact| !fact.is_through_keeper())
            .map_or("", |fact| &fact.address)
            .into(),
        own_address: None,
        origin: origin.into(),
        home: switch.home().map(|home| home.to_string()),
        pair: switch.pair.as_ref().map(|pair| SwitchPair {
            address: pair.active.address,
            standby: switch.standby().map(|standby| standby.to_string()),
            is_ready: switch.ready_standby().is_some(),
        }),
        is_foreign: control.is_foreign,
        state: state.into(),
        attached_to: attached.map(|(member, _)| member.id.to_string()),
        fence: attached.and_then(|(_, fact)| fact.fence).map(|fence| fence.word().into()),
        restarted_at_ms: attached.and_then(|(_, fact)| fact.restarted_at_ms),
        reachable_from,
        is_drained: false,
        profiles_down: Vec::new(),
    }
}

/// `GET /v2/cluster/failover`
#[cfg(feature = "server")]
async fn failover(State(state): State<Arc<ApiState>>) -> Result<Success, Failure> {
    Success::coded(state.service::<Failover>()?.machines().await?)
}

/// `POST /v2/cluster/switches/{name}/api`
async fn switch_api(
    State(state): State<Arc<ApiState>>,
    Names(name): Names<String>,
    _: NoKey,
    Data(api): Data<SwitchApiCommand>,
) -> Result<Success, Failure> {
    // Raw: the operator has typed it.
    let run = |calls: Calls| async move { calls.switch_api(&name, &api.command).await };
    let result = state.ask_calls(run).await?;
    Success::ok(&SwitchApiResult { result })
}

#[cfg(test)]
mod tests {
    use fipple_cluster::MemberState::{Alive, Down, Leaving};
    use fipple_cluster::Role;
    use fipple_pbx::catalog::Switches;
    use fipple_pbx::catalog::examples::{id, listed, member, members};

    use super::SwitchLink::{Attached, Standby, Unreachable};
    use super::*;

    #[test]
    fn each_switch_is_listed_once_and_dead_members_do_not_count() {
        let members = members([
            member(1, Down, &[("a", "one", Attached), ("gone", "one", Attached)]),
            member(2, Alive, &[("a", "two", Attached), ("b", "two", Standby)]),
            member(3, Leaving, &[("a", "three", Standby), ("b", "three", Unreachable)]),
        ]);
        let all = Switches::of(["a", "b", "gone"].map(|it| listed(it, Origin::Configured)).into());
        let entries: Vec<_> = all.controls(&members, id(2)).iter().map(switch_entry).collect();
        let seen: Vec<_> = entries.iter().map(|entry| (&*entry.state, &*entry.address)).collect();
        assert_eq!(seen, [("attached", "two"), ("detached", "two"), ("unreachable", "one")]);
        assert_eq!(entries[0].attached_to, Some(id(2).to_string()));
        assert_eq!(entries[0].reachable_from, [id(2).to_string(), id(3).to_string()]);
        assert_eq!(
            (entries[0].fence.as_deref(), entries[1].fence.as_deref()),
            (Some("strict"), None)
        );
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
        assert_eq!(seen_by(2), [("off".into(), "machine_down".into(), false)]);
        assert_eq!(seen_by(3), [("off".into(), "unreachable".into(), true)]);
    }
}
