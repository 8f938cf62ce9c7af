//! Switches that fail their self-test, or whose scripts are unsafe or have had a Lua error. No call
//! waits for these checks, or depends on them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::message;
use fipple_cluster::net::{Clock, Locked};
use fipple_control::switch::files::SCRIPTS;
use fipple_control::switch::script_errors::{self, ScriptError, summary};
use fipple_control::switch::scripts::{Feature, Reply, Script};
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::peer::Refusal;
use fipple_protocol::{Fence, inert};
use tokio::time::sleep;

use crate::runtime::health::{HealthCheck, Notice};

/// Right after a takeover, the switch is busy with waiting calls.
const FIRST_PAUSE: Duration = Duration::from_secs(5);

/// Less than a finding has to last, so a test in the middle of an upgrade raises no notice.
const INTERVAL: Duration = Duration::from_secs(20);

/// How long a Lua error is a notice, in milliseconds, unless something is repaired.
const SHOWN_MS: u64 = 3_600_000;

/// Watches the attached switches. Their entries lapse when this node detaches.
pub(crate) struct ScriptWatch {
    clock: Arc<dyn Clock>,
    switches: Mutex<BTreeMap<String, Weak<Mutex<Found>>>>,
}

#[derive(Clone, Default)]
struct Found {
    self_test: Option<Notice>,
    exposed: Option<Notice>,
    error: Option<ScriptError>,
    /// The scripts' sizes when they last passed.
    sizes: String,
}

#[async_trait]
impl SwitchService for ScriptWatch {
    async fn serve(&self, switch: &str, api: SwitchApi) {
        let (found, connection) = (Arc::new(Mutex::new(Found::default())), api.0.connection());
        self.switches.locked().insert(switch.to_owned(), Arc::downgrade(&found));
        let mut listening = script_errors::listen(connection).await;
        sleep(FIRST_PAUSE).await;
        loop {
            if listening.is_err() {
                listening = script_errors::listen(connection).await;
            }
            // A switch that does not answer keeps its findings.
            let before = found.locked().clone();
            if let Ok(now) = examine(switch, &api, before).await {
                *found.locked() = now;
            }
            sleep(INTERVAL).await;
        }
    }
}

impl ScriptWatch {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        Self { clock, switches: Mutex::default() }
    }
}

impl HealthCheck for ScriptWatch {
    fn on_node(&self, _: &str) -> Vec<Notice> {
        let (now_ms, mut notices) = (self.clock.unix_ms(), Vec::new());
        self.switches.locked().retain(|switch, found| {
            let Some(found) = found.upgrade() else { return false };
            let found = found.locked();
            notices.extend(found.self_test.clone());
            notices.extend(found.exposed.clone());
            let recent = found.error.as_ref().filter(|it| now_ms.abs_diff(it.at_ms) < SHOWN_MS);
            notices.extend(recent.map(|error| lua_error(switch, &error.text)));
            true
        });
        notices
    }
}

async fn examine(switch: &str, api: &SwitchApi, before: Found) -> Result<Found, Refusal> {
    /// In the switch's hash: see `fipple_selftest.lua`.
    const PASSED: &str = "fipple_scripts/passed";
    let mut error = script_errors::latest(api.0.connection()).await?;
    if error != before.error {
        // A new test may find the cause, such as a full disk.
        api.run(inert!("hash delete/{}", PASSED)).await?;
    }
    let self_test = self_test(switch, api).await?;
    let passed = api.run(inert!("hash select/{}", PASSED)).await?;
    let sizes = passed.split_once(':').unwrap_or_default().1.to_owned();
    let was_edited = before.error.is_some() && sizes != before.sizes;
    if self_test.is_none() && (before.self_test.is_some() || was_edited) {
        script_errors::forget(api.0.connection()).await?;
        error = None;
    }
    Ok(Found { self_test, exposed: exposed(switch, api).await?, error, sizes })
}

/// A switch for accounts whose scripts or dialplan are from before 0.3.1.
async fn exposed(switch: &str, api: &SwitchApi) -> Result<Option<Notice>, Refusal> {
    // `phones.xml` sets both. Without its scripts, a switch has a notice already.
    let serves_accounts = api.has(Feature::CALLFLOW)
        && api.run("global_getvar fipple_emergency_script").await?.trim() == "true";
    if !serves_accounts {
        return Ok(None);
    }
    let has_dialplan = api.run("global_getvar fipple_contacts_prefix").await?.contains("contacts");
    let notice = Notice::new(
        format!("switch_exposed/{switch}"),
        message!("Switch {0} needs the security fixes of fipple 0.3.1", switch),
        "A caller's name or a phone's Contact can run commands on its machine, or dial barred \
         numbers for free.",
        "Upgrade fipple on its machine. Then run `fipple up` there, or `fipple switch install` \
         and `fs_cli -x reloadxml`.",
    );
    Ok((!has_dialplan || !api.has(Feature::INERT)).then(|| notice.critical()))
}

async fn self_test(switch: &str, api: &SwitchApi) -> Result<Option<Notice>, Refusal> {
    // Such a switch has the notice that it lacks the scripts.
    if api.0.fence() != Fence::Strict {
        return Ok(None);
    }
    let key = format!("switch_self_test/{switch}");
    // Broken scripts name no feature at all.
    if api.0.has_feature(Feature::CALLFLOW) && !api.0.has_feature(Feature::SELFTEST) {
        return Ok(Some(Notice::new(
            key,
            message!("Switch {0} has older scripts, which cannot test themselves", switch),
            "With BusyBox, no CDRs or voicemail arrive. With Lua 5.5, some calls fail. Feature \
             keys stay dark, and queues ignore callbacks, priorities, tiers and periodic messages.",
            "Upgrade fipple on its machine, and run `fipple up` or `fipple switch install` there.",
        )));
    }
    let names = SCRIPTS.map(|(it, _)| it.trim_start_matches("fipple_").trim_end_matches(".lua"));
    let answer = api.run(Script::SELFTEST.verb("run").args(names).line()).await?;
    let problem = summary(Reply(&answer).error().unwrap_or(&answer));
    let failed = Notice::new(
        key,
        message!("Switch {0} fails its self-test: {1}", switch, problem),
        "Calls that need a broken script fail. CDRs, voicemail and texts may not arrive.",
        "Fix the cause on its machine. To restore the scripts, run `fipple switch install`, or \
         restart a managed switch.",
    );
    Ok((!Reply(&answer).is_ok()).then(|| failed.critical()))
}

fn lua_error(switch: &str, error: &str) -> Notice {
    Notice::new(
        format!("switch_lua_error/{switch}"),
        message!("A script has failed on switch {0}: {1}", switch, error),
        "A call may have failed, or a file was not collected.",
        "See FreeSWITCH's log. Unless the disk or its permissions are the cause, report a bug. \
         This notice clears when the scripts are repaired, or an hour after the last error.",
    )
}
