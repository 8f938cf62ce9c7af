//! Which fence a switch has.

use std::ops::RangeInclusive;

use fipple_protocol::inert;
use fipple_protocol::peer::Refusal;

use super::SwitchConfig;
use super::connection::Connection;
use super::fence::Fence;
use super::scripts::{Reply, Script};

/// The versions of the scripts that this node can use. The scripts keep answering 3, and announce
/// new abilities with `features`: a node that met an unknown version would run without the fence.
const SCRIPTS_VERSIONS: RangeInclusive<u32> = 3..=4;

/// The scripts that make a switch strict.
const SCRIPTS: [Script; 4] = [Script::STEP, Script::FENCE, Script::WATCHDOG, Script::FALLBACK];

/// The fence to be used: the one that is configured, or the best that is there.
///
/// # Errors
/// If the configured one is not there; it says what is missing. Or the switch does not answer.
pub(crate) async fn find_fence(
    connection: &Connection,
    config: &SwitchConfig,
) -> Result<Fence, Refusal> {
    let missing_script = match config.fence {
        None | Some(Fence::Strict) => missing_script(connection).await?,
        Some(Fence::Snippet | Fence::None) => None,
    };
    let refused =
        |detail: String| Refusal::SwitchUnavailable { switch: config.name.clone(), detail };
    match (config.fence, missing_script) {
        (None | Some(Fence::Strict), None) => Ok(Fence::Strict),
        (Some(Fence::Strict), Some(missing)) => Err(refused(format!(
            "fence \"strict\" is configured, but {missing}: `fipple switch check` shows how to \
             fix it"
        ))),
        (Some(Fence::None), _) => Ok(say_loudly(config, Fence::None, "as configured")),
        (Some(Fence::Snippet), _) if has_snippet(connection).await? => {
            Ok(say_loudly(config, Fence::Snippet, "as configured"))
        }
        (Some(Fence::Snippet), _) => Err(refused(
            "fence \"snippet\" is configured, but the dialplan has no context `fipple`: install \
             it with `fipple switch install --dialplan DIR`"
                .to_owned(),
        )),
        (None, Some(missing)) => {
            let fence = if has_snippet(connection).await? { Fence::Snippet } else { Fence::None };
            Ok(say_loudly(config, fence, &missing))
        }
    }
}

fn say_loudly(config: &SwitchConfig, fence: Fence, reason: &str) -> Fence {
    let lost = match fence {
        Fence::None => {
            "the switch cannot reject outdated commands, and steps may run twice when nodes die"
        }
        _ => {
            "the switch cannot reject outdated commands, and some characters are not allowed in \
             the arguments of steps"
        }
    };
    tracing::warn!(
        switch = config.name,
        fence = fence.word(),
        "{lost} ({reason}). `fipple switch check` shows how to fix it"
    );
    fence
}

/// What is wrong with the first script that does not answer as it should.
pub(crate) async fn missing_script(connection: &Connection) -> Result<Option<String>, Refusal> {
    for script in SCRIPTS {
        let answer = connection.api(&script.verb("version").line()).await?;
        let script = script.name();
        let version = version_of(script, &answer);
        if !version.is_some_and(|version| SCRIPTS_VERSIONS.contains(&version)) {
            let expected = format!("{} {script} {}", Reply::OK, SCRIPTS_VERSIONS.start());
            let said: String = answer.trim().chars().take(80).collect();
            return Ok(Some(format!(
                "{script}.lua is missing or from another version: it answers {said:?} instead of \
                 {expected:?}"
            )));
        }
    }
    Ok(None)
}

/// Whether the switch has a watchdog, of any version. Its tasks keep running after the fence is
/// downgraded, and would take calls from live owners.
pub(crate) async fn has_watchdog(connection: &Connection) -> Result<bool, Refusal> {
    let answer = connection.api(Script::WATCHDOG.verb("version").line()).await?;
    Ok(version_of(Script::WATCHDOG.name(), &answer).is_some())
}

/// The version that a script reports.
fn version_of(script: &str, answer: &str) -> Option<u32> {
    Reply(answer.trim()).text()?.strip_prefix(script)?.strip_prefix(' ')?.parse().ok()
}

/// Whether the switch has loaded a module.
pub(crate) async fn has_module(connection: &Connection, module: &str) -> Result<bool, Refusal> {
    Ok(connection.api(inert!("module_exists {}", module)).await?.trim() == "true")
}

/// Whether the dialplan has the snippet that fences steps without scripts.
pub(crate) async fn has_snippet(connection: &Connection) -> Result<bool, Refusal> {
    let context = connection.api("xml_locate dialplan context name fipple").await?;
    Ok(context.contains("fipple_run") || context.contains("fipple::step"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_reports_its_version() {
        assert_eq!(version_of("fipple_step", "+OK fipple_step 3\n"), Some(3));
        for answer in ["", "+OK fipple_step", "+OK fipple_fence 3", "-ERR no reply\n"] {
            assert_eq!(version_of("fipple_step", answer), None, "{answer}");
        }
    }
}
