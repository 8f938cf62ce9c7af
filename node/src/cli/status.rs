//! `fipple status`.

use axum::body::Bytes;
use hyper::Method;
use serde::Serialize;
use serde_json::{Value, json};

use super::client::Client;
use super::listings::{clock, list, profiles_down, text};
use super::output::{print, print_json};
use super::table::{moment, or_dash};
use super::{copies, failover};
use crate::Error;
use crate::cluster::is_off;
use crate::services::notices::CERTIFICATE_WARNING_BEFORE_END;

/// How many notices it names, so that they fit one screen.
const PROBLEMS_SHOWN: usize = 10;

/// `fipple status`
pub(super) async fn status(client: &Client, json: bool) -> Result<(), Error> {
    let status = read_status(client).await?;
    if json {
        return print_json(&status);
    }
    let local = &status["node"];
    let ready = match (status["ready"] == true, status["healthy"] == true) {
        (true, true) => "yes".to_owned(),
        (true, false) => "yes for REST, but CALLS MAY FAIL: see `critical` below".to_owned(),
        (false, _) => format!("no: {}", text(&status["reason"])),
    };
    let expires_at_ms = local["certificate_expires_at_ms"].as_u64().unwrap_or_default();
    let mut lines = vec![
        format!(
            "node         {} {} (version {}, {}, zone {})",
            text(&local["name"]),
            text(&local["id"]),
            text(&local["version"]),
            text(&local["role"]),
            text(&local["zone"]),
        ),
        format!("ready        {ready}"),
        format!("address      {}, REST {}", text(&local["address"]), text(&local["api_address"])),
        format!(
            "members      {} of {} alive",
            text(&status["members"]),
            text(&status["members_enrolled"])
        ),
        match status["switches"].as_u64() {
            Some(0) => {
                "switches     none. To add one, run `fipple up` or `fipple switch add`".into()
            }
            _ => format!(
                "switches     {} of {} attached",
                text(&status["switches_attached"]),
                text(&status["switches"])
            ),
        },
        format!("channels     {}", text(&status["channels"])),
        format!("clock        {}", or_dash(local["clock_skew_ms"].as_i64().map(clock))),
        format!("certificate  ends {}", moment(expires_at_ms, client.now_ms())),
    ];
    lines.extend(copies::status_line(&status["copies"]));
    #[cfg(feature = "server")]
    if let Ok(backup) = serde::Deserialize::deserialize(&status["backup"]) {
        let overview = super::backup::schedule::overview(&backup, client.now_ms());
        lines.push(format!("backup       {overview}"));
    }
    if let Some(count @ 1..) = status["notices"].as_u64() {
        lines.push(format!("notices      {count}. To read them, run `fipple notices`"));
    }
    for problem in list(&status["problems"]).take(PROBLEMS_SHOWN) {
        let label = if problem["is_critical"] == true { "critical" } else { "notice" };
        // Titles can quote a customer's server, and a terminal obeys control characters.
        let title = text(&problem["title"]).replace(char::is_control, " ");
        lines.push(format!("{label:<13}{title}"));
    }
    lines.extend(super::formats::status_lines(&status["documents"]));
    lines
        .extend(list(&status["warnings"]).map(|warning| format!("warning      {}", text(warning))));
    lines.push(format!("\n{}", failover::overview(&status["machines"])));
    print(&lines.join("\n"))
}

/// The state of the node and its cluster.
pub(super) async fn read_status(client: &Client) -> Result<Value, Error> {
    let readiness = client.request(Method::GET, "/ready", Bytes::new()).await?;
    let members = client.get("/v2/cluster/members").await?;
    let switches = client.get("/v2/cluster/switches").await?;
    let switches: Value = list(&switches).filter(|it| it["is_foreign"] != true).cloned().collect();
    let channels = client.get("/v2/channels").await?;
    let documents = client.get("/v2/cluster/document-format").await.unwrap_or_default();
    // An older node has no such route.
    let others = client.get("/v2/cluster/warnings").await.unwrap_or_default();
    let notices = client.get("/v2/notices").await.unwrap_or_default();
    let local = list(&members).find(|member| member["local"] == true).unwrap_or(&Value::Null);
    let reason =
        serde_json::from_slice::<Value>(&readiness.body).unwrap_or_default()["message"].take();
    let mut warnings = warnings(&members, local, client.now_ms());
    warnings.extend(list(&others).map(|warning| text(&warning["message"])));
    let managed = client.get("/v2/managed_switches").await.unwrap_or_default();
    let problems = problems(&switches, &managed, &notices);
    Ok(json!({
        "ready": readiness.status == 200,
        "reason": reason,
        "healthy": readiness.status == 200 && !problems.iter().any(|problem| problem.is_critical),
        "problems": problems,
        "node": local,
        "members": count(&members, "state", "alive"),
        "members_enrolled": list(&members).count(),
        "switches": list(&switches).count(),
        "switches_attached": count(&switches, "state", "attached"),
        "channels": list(&channels).count(),
        "documents": documents,
        "recording_copies": recording_copies(&members),
        "copies": client.get(copies::ROUTE).await.unwrap_or_default(),
        "backup": client.get("/v2/backup/status").await.unwrap_or_default(),
        "machines": client.get(failover::ROUTE).await.unwrap_or_default(),
        "warnings": warnings,
        "notices": list(&notices).count(),
    }))
}

#[derive(Serialize)]
struct Problem {
    is_critical: bool,
    title: String,
}

/// The open notices, and faults of switches that are no notices yet. Critical ones come first.
fn problems(switches: &Value, managed: &Value, notices: &Value) -> Vec<Problem> {
    let outages = list(switches).filter_map(|switch| {
        let (name, profiles) = (text(&switch["name"]), profiles_down(switch)?);
        let is_new = !list(notices).any(|notice| notice["key"] == format!("sip_down/{name}"));
        let title = format!("SIP profiles are down on switch {name}: {profiles}");
        is_new.then_some(Problem { is_critical: true, title })
    });
    let reported = list(managed).flat_map(|switch| {
        list(&switch["status"]["problems"]).map(move |problem| Problem {
            is_critical: problem["is_critical"] == true,
            title: format!("Switch {}: {}", text(&switch["name"]), text(&problem["title"])),
        })
    });
    let reported = reported.filter(|it| !list(notices).any(|notice| notice["title"] == *it.title));
    let notices = list(notices).map(|notice| Problem {
        is_critical: notice["severity"] == "critical",
        title: text(&notice["title"]),
    });
    let mut all: Vec<_> = outages.chain(reported).chain(notices).collect();
    all.sort_by_key(|problem| !problem.is_critical);
    all
}

/// How many nodes keep each recording.
fn recording_copies(members: &Value) -> usize {
    let can_keep = |member: &&Value| member["role"] == "full" && member["state"] != "down";
    list(members).filter(can_keep).count().min(2)
}

/// What the operator has to fix.
fn warnings(members: &Value, local: &Value, now_ms: u64) -> Vec<String> {
    let mut warnings = Vec::new();
    if let Some(skew_ms) = local["clock_skew_ms"].as_i64().filter(|skew_ms| is_off(*skew_ms)) {
        let skew = clock(skew_ms);
        warnings.push(format!(
            "this machine's clock is {skew} compared with the other members: set it, and let NTP \
             keep it"
        ));
    }
    let warned_at_ms = now_ms + CERTIFICATE_WARNING_BEFORE_END.as_millis() as u64;
    if let Some(at_ms) =
        local["certificate_expires_at_ms"].as_u64().filter(|at_ms| *at_ms < warned_at_ms)
    {
        let (ends, when) = (if at_ms < now_ms { "ended" } else { "ends" }, moment(at_ms, now_ms));
        warnings.push(format!(
            "this node's certificate {ends} {when}, and no full member has renewed it: check that \
             this node can reach one"
        ));
    }
    if local["role"] == "full" && local["issues_certificates"] == false {
        warnings.push(
            "this node does not have the key of the cluster's certificate authority, so no node \
             can join through it: check that it can reach another full member, from which it gets \
             the key"
                .into(),
        );
    }
    if local["copied"] == true {
        warnings.push(
            "another machine runs with a copy of this node's data directory, and both fail: stop \
             one of them, delete its data directory, and let it join as a new node"
                .into(),
        );
    }
    let is_apart = |member: &&Value| {
        member["state"] == "alive"
            && member["wire_version"].is_null()
            && member["version"] != local["version"]
    };
    warnings.extend(list(members).filter(is_apart).map(|member| {
        format!(
            "{} runs fipple {} and this node {}, and the two are not connected: upgrade the older \
             one, one release after the other",
            text(&member["name"]),
            text(&member["version"]),
            text(&local["version"])
        )
    }));
    warnings
}

fn count(value: &Value, field: &str, expected: &str) -> usize {
    list(value).filter(|entry| entry[field] == expected).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_members_that_are_up_keep_copies_of_recordings() {
        let member = |role: &str, state: &str| json!({ "role": role, "state": state });
        let (one, edge) = (member("full", "alive"), member("edge", "alive"));
        assert_eq!(recording_copies(&json!([one, edge, member("full", "down")])), 1);
        assert_eq!(recording_copies(&json!([one, one, one])), 2);
    }

    #[test]
    fn status_warns_only_of_what_the_operator_has_to_fix() {
        const HOUR_MS: u64 = 3_600_000;
        let now_ms = 1_000 * HOUR_MS;
        let local = |changes: Value| {
            let mut local = json!({
                "local": true, "role": "full", "state": "alive", "version": "0.1.0",
                "wire_version": 1, "clock_skew_ms": 20, "issues_certificates": true,
                "certificate_expires_at_ms": now_ms + 60 * HOUR_MS,
            });
            changes
                .as_object()
                .into_iter()
                .flatten()
                .for_each(|(key, value)| local[key] = value.clone());
            local
        };
        let other = |version: &str, wire_version: Value| {
            json!({
                "name": "two",
                "state": "alive",
                "version": version,
                "wire_version": wire_version,
            })
        };
        let warned = |local: Value, other: Value| warnings(&json!([local, other]), &local, now_ms);
        let well = other("0.2.0", json!(1));
        assert_eq!(warned(local(json!({})), well.clone()), [""; 0]);
        // Nobody has dialled it yet.
        assert_eq!(warned(local(json!({})), other("0.1.0", Value::Null)), [""; 0]);
        for (change, expected) in [
            (json!({ "clock_skew_ms": -5_400_000 }), "clock is 90 min behind"),
            (
                json!({ "certificate_expires_at_ms": now_ms + 5 * HOUR_MS }),
                "certificate ends in 5 h",
            ),
            (
                json!({ "certificate_expires_at_ms": now_ms - 5 * HOUR_MS }),
                "certificate ended 5 h ago",
            ),
            (json!({ "issues_certificates": false }), "no node can join"),
            (json!({ "copied": true }), "a copy of this node's data directory"),
        ] {
            let said = warned(local(change), well.clone());
            assert!(said.len() == 1 && said[0].contains(expected), "{said:?}");
        }
        assert_eq!(
            warned(local(json!({ "role": "edge", "issues_certificates": false })), well),
            [""; 0]
        );
        let said = warned(local(json!({})), other("0.4.0", Value::Null));
        assert!(
            said.len() == 1 && said[0].contains("two runs fipple 0.4.0 and this node 0.1.0"),
            "{said:?}"
        );
    }
}
