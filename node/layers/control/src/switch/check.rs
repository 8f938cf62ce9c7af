//! Checks whether a FreeSWITCH meets fipple's requirements, and suggests fixes.
//!
//! The checks use the same kind of connection as an attaching node, so the results apply to this
//! machine and this password. They change nothing on the switch, and ring no phone.

use std::sync::Arc;
use std::time::Duration;

use fipple_cluster::net::Host;
use fipple_protocol::esl::{Command, names};
use fipple_protocol::inert;
use fipple_protocol::peer::Refusal;
use serde::Serialize;
use tokio::sync::Notify;
use tokio::time::timeout;

use super::connection::{Connection, EventSink, Traffic};
use super::detection::{has_module, has_snippet, missing_script};
use super::mend::Managed;
use super::phone_check::phones;
use super::sessions::Sessions;
use super::version::{SECURE_VERSION, insecure_version};
use super::{Fallback, SwitchConfig, mend};
use crate::switch::SHIPPED_PASSWORD;

/// How long `fipple switch check` waits for the event that it has sent itself, in milliseconds: 17
/// to 54 were seen (`tests/fixtures/freeswitch/README.md`, "Takeover").
pub const SWITCH_CHECK_EVENT_MS: u64 = 2_000;

/// FreeSWITCH's default limit on calls per second; a machine is built for ten times as many.
pub const SWITCH_SESSIONS_PER_SECOND_SHIPPED: u64 = 30;

/// FreeSWITCH's default limit on concurrent channels: 500 calls of two legs.
pub const SWITCH_SESSIONS_MAX_SHIPPED: u64 = 1_000;

/// The event that tests a subscription.
const TRIAL: &str = "fipple::check";

/// How much a finding matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// It is as it should be.
    Ok,
    /// fipple works without it, and would be better with it.
    Advice,
    /// fipple does not work without it.
    Missing,
}

/// The result of one check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// The subject of the check.
    pub subject: &'static str,
    /// How much it matters.
    pub verdict: Verdict,
    /// The state that was found, and its consequences.
    pub detail: String,
    /// The fix: commands, and configuration lines with the file that they belong in.
    pub mend: Vec<String>,
}

/// A finding, before it is known who runs the switch.
#[derive(Debug)]
pub(super) struct Checked {
    pub(super) finding: Finding,
    managed: Managed,
}

impl Checked {
    pub(super) fn ok(subject: &'static str, detail: impl Into<String>) -> Self {
        Self::lacking(subject, Verdict::Ok, detail, Vec::new())
    }

    pub(super) fn lacking(
        subject: &'static str,
        verdict: Verdict,
        detail: impl Into<String>,
        mend: impl Into<Vec<String>>,
    ) -> Self {
        let finding = Finding { subject, verdict, detail: detail.into(), mend: mend.into() };
        Self { finding, managed: Managed::Restart }
    }

    pub(super) fn if_managed(self, managed: Managed) -> Self {
        Self { managed, ..self }
    }
}

/// Checks all of fipple's requirements on a switch.
pub async fn check(host: &Host, config: &SwitchConfig) -> Vec<Finding> {
    let heard = Arc::new(Notify::new());
    let hearing = heard.clone();
    let sink: EventSink = Box::new(move |event| {
        if event.get(names::EVENT_SUBCLASS).is_some_and(|subclass| subclass.is(TRIAL)) {
            hearing.notify_one();
        }
    });
    let connection = match Connection::open(host, config, Traffic::default(), sink).await {
        Ok(connection) => connection,
        Err(loss) => {
            let mend = mend::login(&loss, config);
            return vec![
                Checked::lacking("login", Verdict::Missing, loss.to_string(), mend).finding,
            ];
        }
    };
    let mut findings = vec![login(config)];
    if let Err(refusal) = ask(&connection, config, &heard, &mut findings).await {
        let mend = "check the switch's log, and try again".to_owned();
        findings.push(Checked::lacking("answers", Verdict::Missing, refusal.to_string(), [mend]));
    }
    findings.into_iter().map(|it| it.finding).collect()
}

async fn ask(
    connection: &Connection,
    config: &SwitchConfig,
    heard: &Notify,
    findings: &mut Vec<Checked>,
) -> Result<(), Refusal> {
    findings.push(events(connection, config, heard).await?);
    if !has_module(connection, "mod_commands").await? {
        let detail = "not loaded: most API commands come from this module";
        let mend = mend::loaded_at_start("mod_commands", ", and restart the switch");
        findings.push(Checked::lacking("mod_commands", Verdict::Missing, detail, [mend]));
        return Ok(());
    }
    let calls = connection.api("show channels count").await?;
    let expansion = connection.api("fsctl api_expansion").await?;
    findings.extend(core(config, &calls, &expansion));
    findings.push(hash(connection, config).await?);
    findings.push(fence(connection, config).await?);
    let context = &config.fallback.context;
    let dialplan = connection.api(inert!("xml_locate dialplan context name {}", context)).await?;
    findings.push(fallback(connection, config, &dialplan).await?);
    findings.extend(delay(connection, config, &dialplan).await?);
    let status = connection.api("status").await?;
    findings.extend(version(&status));
    findings.extend(caps(config, &status, Sessions::ask(connection, &status).await));
    let is_managed = connection.api("global_getvar fipple_managed").await?.trim() == "true";
    findings.extend(phones(connection, config, is_managed).await?);
    for Checked { finding, managed } in findings {
        if is_managed && finding.verdict != Verdict::Ok {
            finding.mend = managed.lines(config, finding.subject, &finding.mend);
        }
    }
    Ok(())
}

fn login(config: &SwitchConfig) -> Checked {
    if config.password == SHIPPED_PASSWORD && !mend::is_local(&config.address) {
        let detail =
            "the password is FreeSWITCH's default, and other machines can reach the Event Socket";
        let file = "autoload_configs/event_socket.conf.xml";
        let mend = [
            mend::parameter("password", "a-long-secret", file),
            mend::fs_cli(config, "reload mod_event_socket"),
        ];
        return Checked::lacking("login", Verdict::Advice, detail, mend);
    }
    Checked::ok("login", "the switch accepts the password")
}

/// Whether events come that this connection has subscribed to.
async fn events(
    connection: &Connection,
    config: &SwitchConfig,
    heard: &Notify,
) -> Result<Checked, Refusal> {
    let lacking = |detail: String| {
        Checked::lacking("events", Verdict::Missing, detail, [mend::slow_reader(config)])
            .if_managed(Managed::Same)
    };
    if let Err(loss) = connection.subscribe(&["CHANNEL_PARK", "BACKGROUND_JOB"], &[TRIAL]).await {
        return Ok(lacking(loss.to_string()));
    }
    let trial =
        Command::SendEvent { name: "CUSTOM", headers: &[(names::EVENT_SUBCLASS, TRIAL)], body: "" };
    let reply = connection.command(trial).await?;
    let wait = Duration::from_millis(SWITCH_CHECK_EVENT_MS);
    if timeout(wait, heard.notified()).await.is_err() {
        return Ok(lacking(format!(
            "the switch did not send an event that fipple had subscribed to ({})",
            reply.trim()
        )));
    }
    Ok(Checked::ok("events", "the switch sends events"))
}

/// Problems caused by the switch's own settings, from its replies to `show channels count` and
/// `fsctl api_expansion`.
fn core(config: &SwitchConfig, calls: &str, expansion: &str) -> Vec<Checked> {
    let mut findings = Vec::new();
    if calls.contains("SQL disabled") {
        let detail = "off (-nosql): the switch cannot list its calls, so no node can attach";
        let mend = "freeswitch -nc   # remove -nosql from its service file too".into();
        findings.push(Checked::lacking("core database", Verdict::Missing, detail, [mend]));
    }
    if expansion.trim_end().ends_with("is off") {
        let detail = "off: calls that arrive while no node is running wait forever";
        let file = "autoload_configs/switch.conf.xml";
        let mend = [
            mend::fs_cli(config, "fsctl api_expansion on"),
            mend::parameter("api-expansion", "true", file),
        ];
        findings.push(Checked::lacking("api-expansion", Verdict::Missing, detail, mend));
    }
    findings
}

/// Whether the switch can keep the lock by which one node attaches.
async fn hash(connection: &Connection, config: &SwitchConfig) -> Result<Checked, Refusal> {
    if has_module(connection, "mod_hash").await? {
        return Ok(Checked::ok("mod_hash", "loaded: it ensures that only one node attaches"));
    }
    let detail = "not loaded: no node can attach without it";
    Ok(Checked::lacking("mod_hash", Verdict::Missing, detail, mend::load(config, "mod_hash")))
}

/// Which fence the switch has, and what a better one needs.
async fn fence(connection: &Connection, config: &SwitchConfig) -> Result<Checked, Refusal> {
    let mut mend = Vec::new();
    let missing = if has_module(connection, "mod_lua").await? {
        missing_script(connection).await?
    } else {
        mend = mend::load(config, "mod_lua");
        Some("mod_lua is not loaded".to_owned())
    };
    let Some(missing) = missing else {
        return Ok(Checked::ok("fence", "strict: the switch rejects outdated steps and commands"));
    };
    let (verdict, is) = match has_snippet(connection).await? {
        true => (
            Verdict::Advice,
            "snippet: steps are protected, but commands and waiting callers are not",
        ),
        false => (
            Verdict::Missing,
            "none: the switch cannot reject outdated commands, and steps may run twice when nodes \
             die",
        ),
    };
    let scripts = directory(connection, config, "script_dir").await?;
    mend.push(format!("fipple switch install --scripts {scripts}   # on the switch's machine"));
    Ok(Checked::lacking("fence", verdict, format!("{is}; {missing}"), mend))
}

/// Whether calls that no node controls have somewhere to go.
async fn fallback(
    connection: &Connection,
    config: &SwitchConfig,
    dialplan: &str,
) -> Result<Checked, Refusal> {
    let Fallback { context, extension, .. } = &config.fallback;
    if dialplan.contains(extension.as_str()) {
        return Ok(Checked::ok(
            "fallback",
            format!("context {context} has the extension {extension}"),
        ));
    }
    let detail = format!(
        "the dialplan context {context} does not mention the extension {extension}: if every node \
         dies, waiting callers have nowhere to go"
    );
    let shipped = Fallback::default();
    let mend = if (context, extension) == (&shipped.context, &shipped.extension) {
        let conf = directory(connection, config, "conf_dir").await?;
        format!("fipple switch install --dialplan {conf}/dialplan   # on the switch's machine")
    } else {
        format!(
            "<extension name=\"{extension}\"><condition field=\"destination_number\" \
             expression=\"^{extension}$\"><action \
             application=\"answer\"/></condition></extension>   <!-- in context {context}, with \
             the actions that you want -->"
        )
    };
    let reload = mend::fs_cli(config, "reloadxml");
    Ok(Checked::lacking("fallback", Verdict::Advice, detail, [mend, reload]))
}

/// Whether FreeSWITCH's stock dialplan delays every call, as it does until the default password for
/// phones is changed. The fallback's timer runs meanwhile, and fipple gets no call.
async fn delay(
    connection: &Connection,
    config: &SwitchConfig,
    dialplan: &str,
) -> Result<Option<Checked>, Refusal> {
    const VARIABLE: &str = "default_password";
    let shipped = "1234";
    if !dialplan.contains(VARIABLE)
        || connection.api(inert!("global_getvar {}", VARIABLE)).await?.trim() != shipped
    {
        return Ok(None);
    }
    let detail = format!(
        "still {shipped}, so the dialplan delays every call by ten seconds, and the call goes to \
         the fallback before fipple gets it"
    );
    let conf = directory(connection, config, "conf_dir").await?;
    let mend = [
        format!(
            "sed -i \"s/{VARIABLE}={shipped}/{VARIABLE}=$(cat /proc/sys/kernel/random/uuid)/\" \
             {conf}/vars.xml   # your phones need the new password too"
        ),
        mend::fs_cli(config, "reloadxml"),
    ];
    Ok(Some(Checked::lacking(VARIABLE, Verdict::Missing, detail, mend)))
}

/// Whether the switch lacks fixes of known faults, which the answer to `status` tells.
fn version(status: &str) -> Option<Checked> {
    insecure_version(status).map(|text| {
        let detail = format!(
            "{text} has known security faults: with a REFER, the other side can set variables of a \
             call, such as who pays. They are fixed in {SECURE_VERSION}"
        );
        let mend = [
            "apt install --only-upgrade freeswitch   # on the switch's machine, while no call is up"
                .to_owned(),
        ];
        Checked::lacking("version", Verdict::Advice, detail, mend)
            .if_managed(Managed::SameAndRestart)
    })
}

/// The switch's limits on calls, from the answer to `status`.
fn caps(config: &SwitchConfig, status: &str, sessions: Option<Sessions>) -> [Checked; 2] {
    let number = |before: &str, after: &str| -> Option<u64> {
        let line = status.lines().find(|line| line.contains(before) && line.contains(after))?;
        let rest = &line[line.find(before)? + before.len()..];
        rest.split(|c: char| !c.is_ascii_digit()).find(|digits| !digits.is_empty())?.parse().ok()
    };
    let unknown = |subject| Checked::ok(subject, "the switch does not report it");
    let subject = "sessions-per-second";
    let rate = match number("out of max ", "per Sec") {
        None => unknown(subject),
        Some(is) if is > SWITCH_SESSIONS_PER_SECOND_SHIPPED => Checked::ok(subject, is.to_string()),
        Some(is) => {
            let detail = format!("{is}: the switch rejects calls above this limit");
            let mend = [
                mend::fs_cli(config, "fsctl sps 1000"),
                mend::parameter(subject, "1000", "autoload_configs/switch.conf.xml"),
            ];
            Checked::lacking(subject, Verdict::Advice, detail, mend)
        }
    };
    // This limit protects the switch, and the right value depends on its machine.
    let subject = "max-sessions";
    let channels = match sessions {
        None => unknown(subject),
        Some(sessions) if sessions.was_full() => {
            let detail = format!("{} call legs, reached in the last five minutes", sessions.limit);
            let mend = [
                format!(
                    "{}   {}",
                    mend::fs_cli(config, "fsctl max_sessions NUMBER"),
                    mend::IF_IDLE
                ),
                mend::parameter(subject, "NUMBER", "autoload_configs/switch.conf.xml"),
            ];
            Checked::lacking(subject, Verdict::Advice, detail, mend)
        }
        Some(sessions) => Checked::ok(subject, format!("{} call legs", sessions.limit)),
    };
    [rate, channels]
}

/// One of the switch's own directories.
async fn directory(
    connection: &Connection,
    config: &SwitchConfig,
    variable: &str,
) -> Result<String, Refusal> {
    let question = inert!("global_getvar {}", variable);
    let told = connection.api(&question).await?;
    Ok(mend::path(told.trim())
        .unwrap_or_else(|| format!("\"$({})\"", mend::fs_cli(config, &question))))
}

#[cfg(test)]
#[path = "check_tests.rs"]
mod tests;
