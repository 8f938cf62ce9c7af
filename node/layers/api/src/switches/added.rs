//! Adds and removes switches while the cluster runs.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{Method, StatusCode};
use fipple_base::Error;
use fipple_base::address::{is_address, with_default_port};
use fipple_control::switch::connection::{Connection, Traffic};
use fipple_control::switch::fallback::NAME_MAX_BYTES;
use fipple_control::switch::{Fallback, SHIPPED_PASSWORD, SwitchConfig, commands};
use fipple_crdt::{Edit, Write};
use fipple_pbx::accounts::{Problems, Rejection};
use fipple_pbx::catalog::stored::{ADDED, ADDED_PREFIX, Added};
use fipple_pbx::catalog::{Origin, Sip, Switches, choices};
use fipple_pbx::tie_lines::ECHO;
use fipple_rest::operator::{AddedSwitch, NewSwitch, RemovedSwitch};
#[cfg(unix)]
use fipple_services::managed::LocalSwitch;
use fipple_services::runtime::http::body::Data;
use fipple_services::runtime::http::idempotency::NoKey;
use fipple_services::runtime::http::outcome::{Failure, Success};
use fipple_services::runtime::http::path::Names;
use fipple_services::runtime::http::refusal::missing;
use fipple_services::runtime::http::route::{Content, Route, route};
use fipple_services::runtime::state::ApiState;
use fipple_store::documents::{CLUSTER_DATABASE, TYPE_INDEX};
use serde_json::{Value, json};

const EVENT_SOCKET_PORT: u16 = 8_021;

/// Members announce the address in their facts, which limit each text.
const ADDRESS_MAX_BYTES: usize = 128;

/// Differs between any two running switches.
const CORE_UUID: &str = "global_getvar core_uuid";

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route(Method::POST, "/v2/cluster/switches", add, "Add a switch that you manage yourself")
            .describe("The node tries the login first. Repeat it to change a password or address.")
            .takes("NewSwitch")
            .creates("AddedSwitch")
            .errors(&[409]),
        route(Method::DELETE, "/v2/cluster/switches/{name}", remove, "Remove an idle switch")
            .describe("For a managed switch, ask the node on its machine. That node restarts.")
            .returns(Content::Data("RemovedSwitch"))
            .errors(&[404, 409]),
    ]
}

fn conflict(code: &'static str, message: impl Into<String>) -> Failure {
    Failure::new(StatusCode::CONFLICT, code, message)
}

fn invalid(field: &str, why: String) -> Failure {
    Error::from(Rejection::Invalid(Problems::one(field, "invalid", why))).into()
}

async fn add(
    State(state): State<Arc<ApiState>>,
    _: NoKey,
    Data(new): Data<NewSwitch>,
) -> Result<Success, Failure> {
    check_full_member(&state)?;
    let known = state.catalog.known().await?.get(&new.name).cloned();
    if known.as_ref().is_some_and(|known| known.home().or(known.edge).is_some()) {
        return Err(conflict("name_taken", format!("Another switch is named {}.", new.name)));
    }
    let members = state.cluster.members().borrow().clone();
    let own_zone = members.all.get(&state.cluster.local()).map(|own| &own.zone);
    let config = checked(&new, known.as_ref().map(|known| &known.zone).or(own_zone))?;
    let opened = Connection::open(&state.host, &config, Traffic::default(), Box::new(|_| {})).await;
    let connection = opened.map_err(|loss| {
        conflict("login_failed", format!("Cannot log in to {}: {loss}.", config.address))
    })?;
    check_identity(&state, &new.name, &connection.api(CORE_UUID).await?).await?;
    let sip = Sip { trunks: new.sip, phones: new.sip_internal, ..Sip::default() };
    let warnings = warnings(&state, &config).await.into_iter().map(Into::into).collect();
    let SwitchConfig { name, zone, address, password, .. } = config;
    let answer =
        AddedSwitch { name: name.clone(), zone: zone.clone(), address: address.clone(), warnings };
    let added_at_ms = known.map_or(state.host.clock.unix_ms(), |known| known.since_ms);
    let mut document = json!(Added { address, zone, sip, added_at_ms });
    document[TYPE_INDEX] = ADDED.into();
    document["password"] = password.into();
    state.documents.put(CLUSTER_DATABASE, &format!("{ADDED_PREFIX}{name}"), document).await?;
    state.catalog.wait_until(|all| is_added(all, &name)).await;
    Ok(Success::ok(&answer)?.status(StatusCode::CREATED))
}

fn is_added(all: &Switches, name: &str) -> bool {
    all.get(name).is_some_and(|switch| switch.origin == Origin::Added)
}

fn check_full_member(state: &ApiState) -> Result<(), Failure> {
    let message = "This node is an edge and cannot do this. Ask a full member.";
    let is_full = state.cluster.is_full(state.cluster.local());
    is_full.then_some(()).ok_or_else(|| conflict("not_a_full_member", message))
}

fn checked(new: &NewSwitch, usual_zone: Option<&String>) -> Result<SwitchConfig, Failure> {
    let zone = new.zone.as_ref().or(usual_zone).cloned().unwrap_or_default();
    for (field, name) in [("name", &new.name), ("zone", &zone)] {
        if name.len() > NAME_MAX_BYTES || commands::name(field, name).is_err() {
            let rule = format!("use 1 to {NAME_MAX_BYTES} letters, digits, '-', '_' and '.'");
            return Err(invalid(field, rule));
        }
    }
    let address = with_default_port(new.address.trim(), EVENT_SOCKET_PORT);
    if !is_address(&address) || address.len() > ADDRESS_MAX_BYTES {
        let rule = format!("write HOST or HOST:PORT, in at most {ADDRESS_MAX_BYTES} characters");
        return Err(invalid("address", rule));
    }
    let password = new.password.clone().unwrap_or_else(|| SHIPPED_PASSWORD.into());
    let (name, fallback) = (new.name.clone(), Fallback::default());
    Ok(SwitchConfig { name, zone, address, password, fallback, fence: None })
}

/// Refuses a second name for one FreeSWITCH, and a second FreeSWITCH for one name.
async fn check_identity(state: &ApiState, name: &str, core_uuid: &str) -> Result<(), Failure> {
    for (other, answer) in fipple_services::runtime::broadcast::ask_all(state, CORE_UUID).await {
        let Some(Ok(uuid)) = answer else { continue };
        let is_uuid = !uuid.trim().is_empty() && !uuid.starts_with('-');
        let message = match (other == name, uuid.trim() == core_uuid.trim()) {
            (true, false) if is_uuid => format!("Another running switch is named {name}."),
            (false, true) if is_uuid => format!("The cluster has this switch already, as {other}."),
            _ => continue,
        };
        return Err(conflict("name_taken", message));
    }
    Ok(())
}

async fn warnings(state: &ApiState, config: &SwitchConfig) -> Vec<&'static str> {
    let resolved = state.host.network.resolve(&config.address).await.unwrap_or_default();
    let all = [
        (
            resolved.iter().any(|address| address.ip().is_loopback()),
            "This is a loopback address, so nodes on other machines cannot take over the switch.",
        ),
        (
            config.password == SHIPPED_PASSWORD,
            "The Event Socket has FreeSWITCH's default password, and gives full control.",
        ),
    ];
    all.into_iter().filter_map(|(applies, warning)| applies.then_some(warning)).collect()
}

async fn remove(
    State(state): State<Arc<ApiState>>,
    Names(name): Names<String>,
    _: NoKey,
) -> Result<Success, Failure> {
    #[cfg(unix)]
    if let Some(local) = state.services.find::<LocalSwitch>().filter(|local| local.name == name) {
        if state.catalog.now().get(&name).and_then(|it| it.standby()) != Some(state.cluster.local())
        {
            check_idle(&state, &name).await?;
        }
        local.remove()?;
        return Success::ok(&RemovedSwitch { name, was_managed: true });
    }
    let how = match state.catalog.known().await?.get(&name).map(|switch| switch.origin) {
        Some(Origin::Added) => None,
        Some(Origin::Managed(_)) => Some(
            "Run this on the switch's own machine. If that is gone, use `fipple members remove`.",
        ),
        Some(Origin::Configured) => {
            Some("Nodes have it as [[switch]] or --switch. Delete that, and restart them.")
        }
        None => {
            return Err(missing("unknown_switch", &format!("switch {name:?}"), None));
        }
    };
    how.map_or(Ok(()), |how| Err(conflict("not_removable", how)))?;
    check_full_member(&state)?;
    check_idle(&state, &name).await?;
    let id = format!("{ADDED_PREFIX}{name}");
    state.documents.write(Write::new(CLUSTER_DATABASE, id, Edit::Delete)).await?;
    choices::drain(&state.documents, &name, false).await?;
    state.catalog.wait_until(|all| !is_added(all, &name)).await;
    Success::ok(&RemovedSwitch { name, was_managed: false })
}

/// Refuses to abandon calls, whose CDRs and voicemail nobody would collect. A dead switch has none.
/// Nor may a branch's phones lose their only switch.
pub(crate) async fn check_idle(state: &ApiState, switch: &str) -> Result<(), Failure> {
    state.accounts.check_spare(switch, &state.catalog.now()).await?;
    let name = switch.to_owned();
    let has_calls = |calls: fipple_control::calls::Calls| async move {
        let show = |what| calls.ask_switch(&name, what);
        let count = show("show channels count").await.unwrap_or_default();
        matches!(count.split_whitespace().next().map(str::parse::<u32>), Some(Ok(1..)))
            && !are_all_probes(&show("show channels as json").await.unwrap_or_default())
    };
    if state.ask_calls(has_calls).await {
        let message = format!(
            "Switch {switch} has calls. Run `fipple switch drain {switch}`, and try again when \
             they have ended."
        );
        return Err(conflict("switch_busy", message));
    }
    Ok(())
}

/// False also for a list that did not arrive whole, as from a very busy switch.
fn are_all_probes(channels: &str) -> bool {
    serde_json::from_str::<Value>(channels).is_ok_and(|list| {
        list["rows"].as_array().into_iter().flatten().all(|channel| channel["dest"] == ECHO)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn probes_alone_do_not_keep_a_switch_busy() {
        assert!(are_all_probes(r#"{"rows": [{"dest": "fipple~echo"}]}"#));
        assert!(are_all_probes(r#"{"row_count": 0}"#));
        assert!(!are_all_probes(r#"{"rows": [{"dest": "fipple~echo"}, {"dest": "911"}]}"#));
        assert!(!are_all_probes(""));
    }
}
