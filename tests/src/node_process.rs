//! A real `fipple node` process.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::{Client, eventually};

/// A running `fipple node`; it is killed when dropped.
pub struct NodeProcess {
    killer: Killer,
    data_directory: PathBuf,
    /// A client of its REST.
    pub client: Client,
}

/// Kills a node from wherever the moment is noticed.
#[derive(Clone)]
pub struct Killer(Arc<Mutex<Child>>);

impl Killer {
    /// SIGKILL: no farewell, no flush. When this returns the process is gone.
    pub fn kill(&self) {
        let mut child = self.child();
        child.kill().expect("a child can be killed");
        child.wait().expect("a killed child ends");
    }

    fn child(&self) -> MutexGuard<'_, Child> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What became of a process that ended by itself.
#[derive(Debug)]
pub struct Ended {
    /// Its exit status.
    pub status: i32,
    /// What it has written to standard error: log lines, and why it failed.
    pub said: String,
}

impl NodeProcess {
    /// The program under test, which `cargo test --workspace` has built beside the tests.
    ///
    /// # Panics
    /// If it has not been built.
    pub fn program() -> PathBuf {
        Self::program_named("fipple")
    }

    /// Another program that was built beside the tests, such as `fipple-sim`.
    ///
    /// # Panics
    /// If it has not been built.
    pub fn program_named(name: &str) -> PathBuf {
        let test = std::env::current_exe().expect("a test knows where it is");
        // Tests are up to four folders below target/PROFILE, which has the other programs.
        let folders = test.ancestors().skip(1).take(5);
        let program = folders.map(|folder| folder.join(name)).find(|program| program.is_file());
        program.unwrap_or_else(|| {
            panic!("{name} is missing beside the test: run `cargo build --bin {name}` first")
        })
    }

    /// Runs `fipple` with these arguments to its end.
    ///
    /// # Panics
    /// If it fails.
    pub fn run(data_directory: &Path, arguments: &[&str]) -> String {
        let output = command()
            .args(arguments)
            .arg("--data-dir")
            .arg(data_directory)
            .output()
            .expect("fipple can be started");
        let complaint = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "fipple {arguments:?}: {complaint}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Runs `fipple` with these arguments to its end, whatever it comes to.
    ///
    /// # Panics
    /// If it does not end.
    pub fn attempt(data_directory: &Path, arguments: &[&str]) -> Ended {
        let mut attempt = command();
        attempt.args(arguments).arg("--data-dir").arg(data_directory);
        let mut child = attempt.stderr(Stdio::piped()).spawn().expect("fipple can be started");
        let deadline = Instant::now() + Duration::from_secs(60);
        while matches!(child.try_wait(), Ok(None)) && Instant::now() < deadline {
            sleep(Duration::from_millis(20));
        }
        // A node that runs although it should not is ended too.
        let _ended_already = child.kill();
        let output = child.wait_with_output().expect("a child that has ended can be read");
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        let status = output.status.code();
        Ended {
            status: status.unwrap_or_else(|| panic!("{arguments:?} does not end: {said}")),
            said,
        }
    }

    /// Starts `fipple node` on free ports of loopback where the arguments name no others, and waits
    /// until its REST answers. Its log is in its data directory, `node.log`.
    pub fn start(data_directory: &Path, arguments: &[String]) -> Self {
        let mut node = Self::launch(data_directory, arguments);
        node.wait_until_it_answers();
        node
    }

    /// Waits until the REST of a node answers that was [launched](NodeProcess::launch).
    pub fn wait_until_it_answers(&mut self) {
        self.client = eventually("a node answers", || self.reach());
    }

    /// [`NodeProcess::start`] of a node that may never answer.
    pub fn launch(data_directory: &Path, arguments: &[String]) -> Self {
        Self::launch_by(command(), data_directory, arguments)
    }

    /// [`NodeProcess::start`] of another build of `fipple`, by the words that run it.
    pub fn start_foreign(words: &[String], data_directory: &Path, arguments: &[String]) -> Self {
        let (program, options) = words.split_first().expect("a program has a name");
        let mut foreign = without_settings(Command::new(program));
        foreign.args(options);
        let mut node = Self::launch_by(foreign, data_directory, arguments);
        node.wait_until_it_answers();
        node
    }

    fn launch_by(mut command: Command, data_directory: &Path, arguments: &[String]) -> Self {
        // Left over from an earlier life, it would lead the client to the wrong port.
        let _absent = std::fs::remove_file(data_directory.join("api.json"));
        std::fs::create_dir_all(data_directory).expect("a data directory can be made");
        let log = data_directory.join("node.log");
        let log = std::fs::File::options()
            .create(true)
            .append(true)
            .open(log)
            .expect("a log can be made");
        let free_ports = ["--listen", "--api"]
            .into_iter()
            .filter(|flag| !arguments.iter().any(|one| one == flag));
        let child = command
            .arg("node")
            .args(free_ports.flat_map(|flag| [flag, "127.0.0.1:0"]))
            .arg("--data-dir")
            .arg(data_directory)
            .args(arguments)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .expect("fipple can be started");
        let address = SocketAddr::from(([127, 0, 0, 1], 0));
        let client = Client { address, token: String::new() };
        let killer = Killer(Arc::new(Mutex::new(child)));
        Self { killer, data_directory: data_directory.to_owned(), client }
    }

    /// Waits until it has ended by itself.
    pub fn wait_for_end(&self) -> Ended {
        let status = eventually("the node ends", || match self.killer.child().try_wait() {
            Ok(Some(status)) => Ok(status.code().unwrap_or(-1)),
            other => Err(format!("{other:?}: {}", self.log())),
        });
        Ended { status, said: self.log() }
    }

    fn reach(&mut self) -> Result<Client, String> {
        if let Ok(Some(status)) = self.killer.child().try_wait() {
            panic!("the node ended with {status}:\n{}", self.log());
        }
        let read = |name| {
            std::fs::read_to_string(self.data_directory.join(name))
                .map_err(|error| format!("{name}: {error}"))
        };
        let api: Value =
            serde_json::from_str(&read("api.json")?).map_err(|error| error.to_string())?;
        let address = api["address"].as_str().and_then(|address| address.parse().ok());
        let client = Client {
            address: address.ok_or("api.json holds no address")?,
            token: read("admin.key")?.trim().to_owned(),
        };
        client.get("/health").map(|_| client)
    }

    /// What it has logged.
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.data_directory.join("node.log")).unwrap_or_default()
    }

    /// The data of `GET path`.
    ///
    /// # Errors
    /// If no answer comes, or not one of success.
    pub fn data(&self, path: &str) -> Result<Value, String> {
        let answer = self.client.get(path)?;
        if answer.status != 200 {
            return Err(format!("{path}: {answer:?}"));
        }
        Ok(answer.body["data"].clone())
    }

    /// The sum of what it counts under a name in `GET /metrics`, where the labels have these words.
    ///
    /// # Panics
    /// If it does not answer.
    pub fn counted(&self, name: &str, words: &[&str]) -> u64 {
        let answer = self.client.get("/metrics").expect("a node answers");
        let text = answer.body.as_str().unwrap_or_default().to_owned();
        let lines = text
            .lines()
            .filter(|line| line.starts_with(name) && words.iter().all(|word| line.contains(word)));
        lines.filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok()).sum()
    }

    /// Stops all its threads, until it may go on.
    pub fn freeze(&self) {
        self.signal("-STOP");
    }

    /// Lets it go on after [`NodeProcess::freeze`].
    pub fn thaw(&self) {
        self.signal("-CONT");
    }

    fn signal(&self, signal: &str) {
        let id = self.process_id().to_string();
        let sent = Command::new("kill").args([signal, &id]).status();
        assert!(sent.expect("there is a program to send signals").success(), "the node is gone");
    }

    /// Asks it to stop, as an upgrade does, and waits until it has.
    pub fn stop(&mut self) {
        self.signal("-TERM");
        self.killer.child().wait().expect("a child ends");
    }

    /// SIGKILL: no farewell, no flush.
    pub fn kill(&mut self) {
        self.killer.kill();
    }

    /// What kills it.
    pub fn killer(&self) -> Killer {
        self.killer.clone()
    }

    /// Its process id.
    pub fn process_id(&self) -> u32 {
        self.killer.child().id()
    }

    /// Where it keeps its data.
    pub fn data_directory(&self) -> &Path {
        &self.data_directory
    }
}

/// `fipple`, as it was built beside the tests.
fn command() -> Command {
    without_settings(Command::new(NodeProcess::program()))
}

/// Removes the `FIPPLE_` variables inherited from the test runner's environment: its settings do
/// not belong to the test, and a variable meant for the test is not a valid setting of the node.
fn without_settings(mut command: Command) -> Command {
    // A benchmark may preload a faster allocator, which is for its emulated switches alone.
    command.env_remove("LD_PRELOAD");
    for (name, _) in
        std::env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"FIPPLE_"))
    {
        command.env_remove(name);
    }
    command
}

impl Drop for NodeProcess {
    fn drop(&mut self) {
        let mut child = self.killer.child();
        let _already_dead = child.kill();
        let _status = child.wait();
        if std::thread::panicking() {
            eprintln!("--- log in {}:\n{}", self.data_directory.display(), self.log());
        }
    }
}
