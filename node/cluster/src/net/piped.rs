//! Runs an operator's command as a filter, such as a speech engine.

use std::io::{self, Read, Write};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::sleep;

use super::Locked;

/// How much of the standard error is read. Only its last line is shown.
const ERRORS_MAX_BYTES: u64 = 16 * 1024;

/// A process ends a moment after it has closed its output.
const EXIT_PAUSE: Duration = Duration::from_millis(1);

/// Kills its process when dropped.
struct Running(Arc<Mutex<Child>>);

impl Drop for Running {
    fn drop(&mut self) {
        let child = self.0.clone();
        if child.locked().try_wait().is_ok_and(|status| status.is_none()) {
            let _ = child.locked().kill();
            let _ = on_thread(move || child.locked().wait());
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "this is the seam")]
fn on_thread<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<oneshot::Receiver<io::Result<T>>> {
    let (done, result) = oneshot::channel();
    std::thread::Builder::new().name("fipple-pipe".into()).spawn(move || done.send(work()).ok())?;
    Ok(result)
}

fn read(pipe: Option<impl Read>, max_bytes: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    pipe.ok_or(io::ErrorKind::BrokenPipe)?.take(max_bytes).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Gives a command its input, and returns its output. The caller limits the time, and how many run
/// at once: each takes two threads. Dropping the future kills the command.
///
/// # Errors
/// If it cannot be started, fails, or writes `max_bytes` or more.
pub async fn run(words: &[String], input: Vec<u8>, max_bytes: u64) -> io::Result<Vec<u8>> {
    let (program, arguments) = words.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn()?;
    let (stdin, stdout, stderr) = (child.stdin.take(), child.stdout.take(), child.stderr.take());
    let running = Running(Arc::new(Mutex::new(child)));
    let errors = on_thread(move || {
        // A command that reads nothing explains itself by its status.
        let _ = stdin.map(|mut stdin| stdin.write_all(&input));
        read(stderr, ERRORS_MAX_BYTES)
    })?;
    let output = on_thread(move || read(stdout, max_bytes))?.await.map_err(io::Error::other)??;
    if output.len() as u64 >= max_bytes {
        return Err(io::Error::other("its output is too long"));
    }
    let status = loop {
        if let Some(status) = running.0.locked().try_wait()? {
            break status;
        }
        sleep(EXIT_PAUSE).await;
    };
    if status.success() {
        return Ok(output);
    }
    let errors = errors.await.map_err(io::Error::other)??;
    let errors = String::from_utf8_lossy(&errors);
    let last = errors.lines().rfind(|line| !line.trim().is_empty());
    Err(io::Error::other(last.map_or_else(|| status.to_string(), str::to_owned)))
}

/// Whether a program has this path, or this name on the `PATH`.
pub fn is_installed(program: &str) -> bool {
    let names = [program.to_owned(), format!("{program}{}", std::env::consts::EXE_SUFFIX)];
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|folder| names.iter().any(|it| folder.join(it).is_file()))
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    async fn shell(script: &str) -> Result<Vec<u8>, String> {
        let words = ["sh", "-c", script].map(str::to_owned);
        run(&words, b"hello".to_vec(), 100).await.map_err(|error| error.to_string())
    }

    #[tokio::test]
    async fn a_command_gives_its_output_or_says_why_not() {
        assert_eq!(shell("tr a-z A-Z").await, Ok(b"HELLO".to_vec()));
        let failed = shell("echo loading >&2; echo no voice >&2; exit 1").await;
        assert_eq!(failed, Err("no voice".into()));
        assert_eq!(shell("yes").await, Err("its output is too long".into()));
        assert!(shell("exit 3").await.unwrap_err().contains('3'));
        assert!(is_installed("sh") && !is_installed("no-such-engine"));
    }
}
