//! Runs two steps of a callflow on a channel that leads nowhere. Scripts that report the right
//! version can still fail there, for example with the Lua that mod_lua was built with.

use std::time::Duration;

use fipple_protocol::inert;
use fipple_protocol::peer::Refusal;
use tokio::time::sleep;

use super::check::{Checked, Verdict};
use super::connection::Connection;
use super::detection::has_module;
use super::{SwitchConfig, mend};

const SUBJECT: &str = "steps";

/// Answers, and pauses for a millisecond. The channel has no epoch, so no node takes it. It leaves
/// no CDR, and ends by itself if the check is interrupted.
const CALL: &str = "originate {process_cdr=false}null/fipple-check \
                    'lua:fipple_step.lua 0 1 answer - check + sleep 31 check @check,sleep:10000' \
                    inline";

/// The steps take milliseconds. A busy switch gets five seconds.
const POLLS: u32 = 50;
const POLL_PAUSE: Duration = Duration::from_millis(100);

pub(super) async fn steps(
    connection: &Connection,
    config: &SwitchConfig,
) -> Result<Checked, Refusal> {
    if !has_module(connection, "mod_loopback").await? {
        let (detail, lines) =
            ("not tested: that needs mod_loopback", mend::load(config, "mod_loopback"));
        return Ok(Checked::lacking(SUBJECT, Verdict::Advice, detail, lines));
    }
    let answer = connection.background(&CALL.into(), connection.timeout()).await?;
    let Some(uuid) = answer.trim().strip_prefix("+OK ") else {
        let detail = format!("not tested: the switch refuses a test call ({})", answer.trim());
        let lines = [mend::fs_cli(config, "status")];
        return Ok(Checked::lacking(SUBJECT, Verdict::Advice, detail, lines));
    };
    let mut finding = Checked::lacking(
        SUBJECT,
        Verdict::Missing,
        "the scripts fail in a test call, so callers hear silence. The switch's log has the error",
        [mend::INSTALL.to_owned()],
    );
    for _ in 0..POLLS {
        if connection.api(inert!("uuid_getvar {} fipple_done", uuid)).await?.trim() == "2" {
            finding = Checked::ok(SUBJECT, "the scripts ran the steps of a test call");
            break;
        }
        sleep(POLL_PAUSE).await;
    }
    connection.api(inert!("uuid_kill {}", uuid)).await?;
    Ok(finding)
}
