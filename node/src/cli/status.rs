//! `fipple status`.

use axum::body::Bytes;
use fipple_cluster::is_off;
use fipple_rest::operator::{ManagedSwitch, Member, Notice, Severity, Switch, Warning};
use fipple_rest::{Envelope, Unreadable, read};
use fipple_services::notices::CERTIFICATE_WARNING_BEFORE_END;
use hyper::Method;
use serde::Serialize;
use serde_json::{Value, json};

use super::client::Client;
use super::listings::{all_switches, clock};
use super::output::{print, print_json};
use super::table::{cell, moment, or_dash};
use super::{copies, failover};
use crate::Error;

/// What `--json` prints. Each `Value` is a response as the node sent it, or null.
#[derive(Serialize)]
pub(super) struct Status {
    ready: bool,
    reason: Option<String>,
    healthy: bool,
    problems: Vec<Problem>,
    node: Value,
    members: usize,
    members_enrolled: usize,
    switches: usize,
    switches_attached: usize,
    channels: usize,
    documents: Value,
    recording_copies: usize,
    copies: Value,
    backup: Value,
    machines: Value,
    warnings: Vec<String>,
    notices: usize,
}

/// `fipple status`
pub(super) async fn status(client: &Client, json: bool) -> Result<(), Error> {
    show(client, read_status(client).await?, json)
}

/// `fipple status --check`
pub(super) async fn check(client: &Client, json: bool) -> Result<(), Error> {
    // The status does without notices that cannot be read, and would pass.
    client.get("/v2/notices").await?;
    let status = read_status(client).await?;
    let is_healthy = status.healthy;
    show(client, status, json)?;
    is_healthy.then_some(()).ok_or_else(|| Error::Incomplete("calls may fail".to_owned()))
}

fn show(client: &Client, status: Status, json: bool) -> Result<(), Error> {
    if json {
        return print_json(&json!(status));
    }
    let local: Member = read(&status.node)?;
    let ready = match (status.ready, status.healthy) {
        (true, true) => "yes".to_owned(),
        (true, false) => "yes for REST, but CALLS MAY FAIL: see `critical` below".to_owned(),
        (false, _) => format!("no: {}", or_dash(status.reason)),
    };
    let expires_at_ms = local.certificate_expires_at_ms.unwrap_or_default();
    let mut lines = vec![
        format!(
            "node         {} {} (version {}, {}, zone {})",
            cell(&local.name),
            cell(&local.id),
            cell(&local.version),
            cell(&local.role),
            cell(&local.zone),
        ),
        format!("ready        {ready}"),
        format!("address      {}, REST {}", or_dash(local.address), or_dash(local.api_address)),
        format!("members      {} of {} alive", status.members, status.members_enrolled),
        match status.switches {
            0 => "switches     none. To add one, run `fipple up` or `fipple switch add`".into(),
            _ => {
                format!("switches     {} of {} attached", status.switches_attached, status.switches)
            }
        },
        format!("channels     {}", status.channels),
        format!("clock        {}", or_dash(local.clock_skew_ms.map(clock))),
        format!("certificate  ends {}", moment(expires_at_ms, client.now_ms())),
    ];
    lines.extend(section(read(&status.copies)).map(copies::status_line));
    #[cfg(feature = "server")]
    if let Some(backup) = section(read(&status.backup)) {
        let overview = super::backup::schedule::overview(&backup, client.now_ms());
        lines.push(format!("backup       {overview}"));
    }
    if let count @ 1.. = status.notices {
        lines.push(format!("notices      {count}. To read them, run `fipple notices`"));
    }
    for problem in &status.problems {
        let label = if problem.is_critical { "critical" } else { "notice" };
        // Titles can quote a customer's server, and a terminal obeys control characters.
        let title = problem.title.replace(char::is_control, " ");
        lines.push(format!("{label:<13}{title}"));
    }
    lines.extend(
        section(read(&status.documents)).map(super::formats::status_lines).unwrap_or_default(),
    );
    lines.extend(status.warnings.iter().map(|warning| format!("warning      {warning}")));
    lines.push(format!("\n{}", failover::overview(section(read(&status.machines)))));
    print(&lines.join("\n"))
}

/// A section that cannot be read must not hide the others.
fn section<T>(read: Result<Option<T>, Unreadable>) -> Option<T> {
    read.inspect_err(|error| eprintln!("warning: part of the status cannot be read: {error}"))
        .ok()?
}

/// The state of the node and its cluster.
pub(super) async fn read_status(client: &Client) -> Result<Status, Error> {
    let readiness = client.request(Method::GET, "/ready", Bytes::new()).await?;
    let listed = client.get("/v2/cluster/members").await?;
    let members: Vec<Member> = read(&listed)?;
    let mut switches = all_switches(client).await?;
    switches.retain(|switch| !switch.is_foreign);
    let channels = client.get("/v2/channels").await?;
    let documents = client.get("/v2/cluster/document-format").await.unwrap_or_default();
    // An older node has no such route.
    let others = client.get("/v2/cluster/warnings").await.unwrap_or_default();
    let notices: Vec<Notice> = read(&client.get("/v2/notices").await.unwrap_or_default())?;
    let local = members.iter().position(|member| member.local);
    let node = local.map(|index| listed[index].clone()).unwrap_or_default();
    let Envelope { message: reason, .. } =
        read(&serde_json::from_slice(&readiness.body).unwrap_or_default())?;
    let mut warnings = warnings(&members, &read(&node)?, client.now_ms());
    warnings.extend(read::<Vec<Warning<'_>>>(&others)?.into_iter().map(|warning| warning.message));
    let managed: Vec<_> = read(&client.get("/v2/managed_switches").await.unwrap_or_default())?;
    let problems = problems(&switches, &managed, &notices);
    Ok(Status {
        ready: readiness.status == 200,
        reason,
        healthy: readiness.status == 200 && !problems.iter().any(|problem| problem.is_critical),
        problems,
        node,
        members: members.iter().filter(|member| member.is_alive()).count(),
        members_enrolled: members.len(),
        switches: switches.len(),
        switches_attached: switches.iter().filter(|switch| switch.is_attached()).count(),
        channels: channels.as_array().map_or(0, Vec::len),
        documents,
        recording_copies: recording_copies(&members),
        copies: client.get(copies::ROUTE).await.unwrap_or_default(),
        backup: client.get("/v2/backup/status").await.unwrap_or_default(),
        machines: client.get(failover::ROUTE).await.unwrap_or_default(),
        warnings,
        notices: notices.len(),
    })
}

#[derive(Serialize)]
struct Problem {
    is_critical: bool,
    title: String,
}

/// The open notices, and faults of switches that are no notices yet. Critical ones come first.
fn problems(switches: &[Switch], managed: &[ManagedSwitch], notices: &[Notice]) -> Vec<Problem> {
    let outages =
        switches.iter().filter(|switch| !switch.profiles_down.is_empty()).filter_map(|switch| {
            let (name, profiles) = (&switch.name, switch.profiles_down.join(", "));
            let is_new = !notices.iter().any(|notice| notice.key == format!("sip_down/{name}"));
            let title = format!("SIP profiles are down on switch {name}: {profiles}");
            is_new.then_some(Problem { is_critical: true, title })
        });
    let reported = managed.iter().flat_map(|switch| {
        switch.status.iter().flat_map(|status| &status.problems).map(move |problem| Problem {
            is_critical: problem.is_critical,
            title: format!("Switch {}: {}", switch.name, problem.title),
        })
    });
    let reported = reported.filter(|it| !notices.iter().any(|notice| notice.title == it.title));
    let notices = notices.iter().map(|notice| Problem {
        is_critical: notice.severity == Severity::Critical,
        title: cell(&notice.title),
    });
    let mut all: Vec<_> = outages.chain(reported).chain(notices).collect();
    all.sort_by_key(|problem| !problem.is_critical);
    all
}

/// How many nodes keep each recording.
fn recording_copies(members: &[Member]) -> usize {
    members.iter().filter(|member| member.is_full() && !member.is_down()).count().min(2)
}

/// What the operator has to fix.
fn warnings(members: &[Member], local: &Member, now_ms: u64) -> Vec<String> {
    let mut warnings = Vec::new();
    if let Some(skew_ms) = local.clock_skew_ms.filter(|skew_ms| is_off(*skew_ms)) {
        let skew = clock(skew_ms);
        warnings.push(format!(
            "this machine's clock is {skew} compared with the other members: set it, and let NTP \
             keep it"
        ));
    }
    let warned_at_ms = now_ms + CERTIFICATE_WARNING_BEFORE_END.as_millis() as u64;
    if let Some(at_ms) = local.certificate_expires_at_ms.filter(|at_ms| *at_ms < warned_at_ms) {
        let (ends, when) = (if at_ms < now_ms { "ended" } else { "ends" }, moment(at_ms, now_ms));
        warnings.push(format!(
            "this node's certificate {ends} {when}, and no full member has renewed it: check that \
             this node can reach one"
        ));
    }
    if local.is_full() && local.issues_certificates == Some(false) {
        warnings.push(
            "this node does not have the key of the cluster's certificate authority, so no node \
             can join through it: check that it can reach another full member, from which it gets \
             the key"
                .into(),
        );
    }
    if local.copied == Some(true) {
        warnings.push(
            "another machine runs with a copy of this node's data directory, and both fail: stop \
             one of them, delete its data directory, and let it join as a new node"
                .into(),
        );
    }
    let is_apart = |member: &&Member| {
        member.is_alive() && member.wire_version.is_none() && member.version != local.version
    };
    warnings.extend(members.iter().filter(is_apart).map(|member| {
        format!(
            "{} runs fipple {} and this node {}, and the two are not connected: upgrade the older \
             one, one release after the other",
            cell(&member.name),
            cell(&member.version),
            cell(&local.version)
        )
    }));
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_members_that_are_up_keep_copies_of_recordings() {
        let member = |role: &str, state: &str| json!({ "role": role, "state": state });
        let (one, edge) = (member("full", "alive"), member("edge", "alive"));
        let copies = |members| recording_copies(&read::<Vec<Member>>(&members).unwrap());
        assert_eq!(copies(json!([one, edge, member("full", "down")])), 1);
        assert_eq!(copies(json!([one, one, one])), 2);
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
        let warned = |local: Value, other: Value| {
            let members: Vec<Member> = read(&json!([local, other])).unwrap();
            warnings(&members, &members[0], now_ms)
        };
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
