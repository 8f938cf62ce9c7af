//! `fipple members`, `switches` and `calls`.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::client::Client;
use super::output::{print, print_json};
use super::table::{Table, moment, or_dash, span};
use crate::Error;

/// `fipple members`
pub(super) async fn members(client: &Client, json: bool) -> Result<(), Error> {
    let members = client.get("/v2/cluster/members").await?;
    if json {
        return print_json(&members);
    }
    let mut table = Table::new([
        "NAME",
        "STATE",
        "ROLE",
        "ZONE",
        "VERSION",
        "PROTOCOL",
        "ADDRESS",
        "ROUND TRIP",
        "CLOCK",
        "CERTIFICATE ENDS",
        "CALLS",
        "EVENTS/S",
        "ATTACHED TO",
        "ID",
    ]);
    let names = names_of(&members);
    for member in list(&members) {
        let via: Vec<_> = list(&member["via"]).map(|id| node_name(&names, id)).collect();
        let address = if via.is_empty() {
            text(&member["address"])
        } else {
            format!("via {}", via.join(","))
        };
        let attached = list(&member["switches"]).filter(|switch| switch["link"] == "attached");
        let attached: Vec<_> = attached.map(|switch| text(&switch["name"])).collect();
        let disk = member["disk"].as_str().map(|fault| format!(", disk {fault}"));
        let here = if member["local"] == true { " (this)" } else { "" };
        let expires_at_ms = member["certificate_expires_at_ms"].as_u64();
        table.row([
            format!("{}{here}", text(&member["name"])),
            text(&member["state"]) + &disk.unwrap_or_default(),
            text(&member["role"]),
            text(&member["zone"]),
            text(&member["version"]),
            text(&member["wire_version"]),
            address,
            or_dash(member["round_trip_ms"].as_f64().map(|ms| format!("{ms:.1} ms"))),
            or_dash(member["clock_skew_ms"].as_i64().map(clock)),
            or_dash(expires_at_ms.map(|at_ms| moment(at_ms, client.now_ms()))),
            text(&member["calls"]),
            text(&member["events_per_second"]),
            or_dash((!attached.is_empty()).then(|| attached.join(","))),
            text(&member["id"]),
        ]);
    }
    print(&table.render())
}

/// How far a clock is off. Less than a second is mostly the time that the message took.
pub(super) fn clock(skew_ms: i64) -> String {
    match (skew_ms.unsigned_abs(), skew_ms > 0) {
        (0..1_000, _) => "ok".into(),
        (off_ms, true) => format!("{} ahead", span(off_ms)),
        (off_ms, false) => format!("{} behind", span(off_ms)),
    }
}

/// `fipple switches`
pub(super) async fn switches(client: &Client, json: bool) -> Result<(), Error> {
    let switches = client.get("/v2/cluster/switches").await?;
    if json {
        return print_json(&switches);
    }
    let names = node_names(client).await?;
    let mut table =
        Table::new(["NAME", "STATE", "FENCE", "ADDRESS", "ZONE", "ATTACHED TO", "REACHABLE FROM"]);
    for switch in list(&switches) {
        let reachable: Vec<_> =
            list(&switch["reachable_from"]).map(|id| node_name(&names, id)).collect();
        let mut state = text(&switch["state"]);
        if let Some(profiles) = profiles_down(switch) {
            state += &format!(", SIP down ({profiles})");
        }
        if switch["is_drained"] == true {
            state += ", drained";
        }
        if switch["is_foreign"] == true {
            state += ", other zone";
        }
        let address = match &switch["home"] {
            Value::Null => text(&switch["address"]),
            home => format!("managed on {}", node_name(&names, home)),
        };
        table.row([
            text(&switch["name"]),
            state,
            text(&switch["fence"]),
            address,
            text(&switch["zone"]),
            node_name(&names, &switch["attached_to"]),
            or_dash((!reachable.is_empty()).then(|| reachable.join(","))),
        ]);
    }
    print(&table.render())
}

pub(super) fn profiles_down(switch: &Value) -> Option<String> {
    let names: Vec<_> = list(&switch["profiles_down"]).map(text).collect();
    (!names.is_empty()).then(|| names.join(", "))
}

/// `fipple calls`
pub(super) async fn calls(client: &Client, json: bool) -> Result<(), Error> {
    let envelope = client.get_envelope("/v2/channels").await?;
    let channels = &envelope["data"];
    if json {
        return print_json(&json!({
            "channels": channels,
            "unanswered": envelope["unanswered"],
            "truncated": envelope["truncated"],
        }));
    }
    let names = node_names(client).await?;
    let mut table = Table::new([
        "UUID", "SWITCH", "OWNER", "STATE", "FROM", "TO", "FLOW", "DONE", "EPOCH", "RUNNING",
    ]);
    for channel in list(channels) {
        // While a channel is parked, its applications run inside `park`.
        let running = match channel["application"].as_str() {
            Some(application) if application != "park" => application.to_owned(),
            _ if channel["parked"] == true => "parked".to_owned(),
            _ => "-".to_owned(),
        };
        table.row([
            text(&channel["uuid"]),
            text(&channel["switch"]),
            node_name(&names, &channel["owner"]),
            text(&channel["state"]),
            text(&channel["caller_id_number"]),
            text(&channel["destination_number"]),
            text(&channel["flow"]),
            text(&channel["done"]),
            text(&channel["epoch"]),
            running,
        ]);
    }
    print(&table.render())?;
    for node in list(&envelope["unanswered"]) {
        let name = node["name"].as_str().unwrap_or_default();
        eprintln!(
            "warning: node {name} ({}) did not answer, so the channels on its switches are missing",
            text(&node["id"])
        );
    }
    if envelope["truncated"] == true {
        eprintln!("warning: the list is incomplete, because there are too many channels");
    }
    Ok(())
}

pub(super) async fn node_names(client: &Client) -> Result<BTreeMap<String, String>, Error> {
    Ok(names_of(&client.get("/v2/cluster/members").await?))
}

fn names_of(members: &Value) -> BTreeMap<String, String> {
    list(members).map(|member| (text(&member["id"]), text(&member["name"]))).collect()
}

/// The node's name, or its ID if its name is not known.
pub(super) fn node_name(names: &BTreeMap<String, String>, id: &Value) -> String {
    let id = text(id);
    names.get(&id).cloned().unwrap_or(id)
}

pub(super) fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// The text of a cell. An empty one becomes a dash.
pub(super) fn text(value: &Value) -> String {
    match value {
        Value::Null => "-".into(),
        Value::String(text) if text.is_empty() => "-".into(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
