//! Work in a process of its own, for files that could exhaust or crash the one that has the calls.

use std::io::{self, Read, Write};
use std::process::{Command, Stdio};

/// What such a process may use: processor seconds, bytes of memory, and bytes of output.
#[cfg(unix)]
const PROCESSOR_MAX_S: u64 = 120;
#[cfg(unix)]
const MEMORY_MAX_BYTES: u64 = 2 << 30;
const OUTPUT_MAX_BYTES: u64 = 32 << 20;

/// Runs this program with one argument, and waits for it. That command has to call [`serve`].
/// Returns its output; none if it has crashed or used too much.
///
/// # Errors
/// If the process cannot be started.
pub fn run(argument: &str, input: &[u8]) -> io::Result<Option<Vec<u8>>> {
    // This one is still there after an upgrade has replaced the file.
    let linux = cfg!(target_os = "linux").then(|| Ok("/proc/self/exe".into()));
    let mut command = Command::new(linux.unwrap_or_else(std::env::current_exe)?);
    command.arg(argument).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    let (mut child, mut output) = (command.spawn()?, Vec::new());
    // It reads everything before it writes.
    let sent = child.stdin.take().map(|mut stdin| stdin.write_all(input));
    let read = child.stdout.take().map(|it| it.take(OUTPUT_MAX_BYTES).read_to_end(&mut output));
    let is_whole = child.wait()?.success() && matches!((sent, read), (Some(Ok(())), Some(Ok(_))));
    Ok((is_whole && (output.len() as u64) < OUTPUT_MAX_BYTES).then_some(output))
}

/// Limits this process, and turns its standard input into its standard output.
///
/// # Errors
/// If one of them is closed.
pub fn serve(work: impl FnOnce(Vec<u8>) -> Vec<u8>) -> io::Result<()> {
    #[cfg(unix)]
    {
        use rustix::process::{Resource, Rlimit, nice, setrlimit};
        let limits = [
            (Resource::Cpu, PROCESSOR_MAX_S),
            (Resource::Data, MEMORY_MAX_BYTES),
            (Resource::Core, 0),
        ];
        for (resource, most) in limits {
            // The limit may be lower already.
            let _ = setrlimit(resource, Rlimit { current: Some(most), maximum: Some(most) });
        }
        let _ = nice(19);
    }
    let mut input = Vec::new();
    io::stdin().read_to_end(&mut input)?;
    let mut stdout = io::stdout();
    stdout.write_all(&work(input)).and(stdout.flush())
}
