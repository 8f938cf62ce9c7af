//! Lua errors of fipple's scripts.
//!
//! mod_lua reports them only in the switch's log. The attached node and the keeper listen to that,
//! and store the latest error on the switch, where it outlives them.

use fipple_base::hex::{from_hex, to_hex};
use fipple_protocol::esl::{Command, Frame, LogLevel};
use fipple_protocol::inert;
use fipple_protocol::peer::Refusal;

use super::connection::Connection;

/// In the switch's hash.
const KEY: &str = "fipple_scripts/error";

/// Where mod_lua and `consoleLog` write from. Other lines can quote what a caller has sent.
const SOURCES: [&str; 2] = ["mod_lua.cpp", "switch_cpp.cpp"];

/// Enough for a path and a reason, in the title of a notice.
const SUMMARY_MAX_CHARS: usize = 300;

#[derive(Clone, PartialEq, Eq)]
pub struct ScriptError {
    pub at_ms: u64,
    pub text: String,
}

/// The first line of an error message.
pub fn summary(message: &str) -> String {
    message.chars().take_while(|it| !it.is_control()).take(SUMMARY_MAX_CHARS).collect()
}

/// Has the switch send its errors over this connection.
pub async fn listen(connection: &Connection) -> Result<(), Refusal> {
    let reply = connection.command(Command::Log(LogLevel::Error)).await?;
    if reply.starts_with("+OK") { Ok(()) } else { Err(Refusal::SwitchRefused { reply }) }
}

/// Stores the latest error that this connection has heard of since the last time.
pub async fn store(connection: &Connection) -> Result<(), Refusal> {
    if let Some(ScriptError { at_ms, text }) = connection.take_script_error() {
        connection.api(inert!("hash insert/{}/{}:{}", KEY, at_ms, to_hex(text.as_bytes()))).await?;
    }
    Ok(())
}

/// The latest error since the switch started.
pub async fn latest(connection: &Connection) -> Result<Option<ScriptError>, Refusal> {
    store(connection).await?;
    let stored = connection.api(inert!("hash select/{}", KEY)).await?;
    Ok(stored.trim().split_once(':').and_then(|(at_ms, hex)| {
        let text = String::from_utf8(from_hex(hex)?).ok()?;
        Some(ScriptError { at_ms: at_ms.parse().ok()?, text })
    }))
}

/// Forgets the latest error, because its cause is gone.
pub async fn forget(connection: &Connection) -> Result<(), Refusal> {
    connection.api(inert!("hash delete/{}", KEY)).await.map(drop)
}

/// The error in a `log/data` frame, if it is one of fipple's scripts.
pub(super) fn in_frame(frame: &Frame<'_>) -> Option<String> {
    in_line(&frame.headers().get("Log-File")?.text(), &String::from_utf8_lossy(frame.body()))
}

fn in_line(source: &str, line: &str) -> Option<String> {
    let source = SOURCES.into_iter().find(|it| *it == source)?;
    let (_line_number, message) = line.split_once(source)?.1.split_once(' ')?;
    let is_own = message.split(' ').any(|word| word.contains("fipple_") && word.contains(".lua"));
    // Nodes ask for scripts that an older switch lacks. The self-test reports missing ones.
    let is_missing = message.starts_with("cannot open ") && message.contains("No such file");
    (is_own && !is_missing).then(|| summary(message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_errors_of_our_own_scripts_count() {
        let found = |source: &str, message: &str| {
            in_line(source, &format!("2026-01-01 10:00:00.1 99.00% [ERR] {source}:202 {message}\n"))
        };
        let crash = "disk full\nstack traceback:\n\t/s/fipple_fax.lua:26: in main chunk";
        assert_eq!(found("mod_lua.cpp", crash).unwrap(), "disk full");
        let caught = "fipple_files.lua: cannot list /log";
        assert_eq!(found("switch_cpp.cpp", caught).unwrap(), caught);
        assert_eq!(found("sofia.c", "mod_lua.cpp:1 fipple_step.lua: from a caller"), None);
        assert_eq!(found("mod_lua.cpp", "/s/own.lua:1: fipple_account is nil"), None);
        assert_eq!(found("mod_lua.cpp", "cannot open /s/fipple_fax.lua: No such file"), None);
    }
}
