//! A node as a service: what it reports to the service manager, and how it reloads and stops.
#![cfg(unix)]
#![expect(
    clippy::unwrap_used,
    clippy::disallowed_methods,
    reason = "tests of processes, files and sockets"
)]

use std::fs;
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;
use std::time::{Duration, Instant};

/// How long a test waits for a report: a debug build on a busy machine is slow.
const PATIENCE: Duration = Duration::from_secs(60);

/// A node that runs as a service.
struct Service {
    node: Child,
    /// What the service manager has received.
    reports: mpsc::Receiver<String>,
    directory: PathBuf,
}

impl Service {
    fn start(name: &str, configuration: &str) -> Self {
        let directory =
            std::env::temp_dir().join(format!("fipple-service-{name}-{}", std::process::id()));
        let _absent = fs::remove_dir_all(&directory);
        fs::create_dir_all(&directory).unwrap();
        let socket = directory.join("notify");
        let manager = UnixDatagram::bind(&socket).unwrap();
        // The socket holds only ten reports, so it is read all the time, as by systemd.
        let (received, reports) = mpsc::channel();
        std::thread::spawn(move || {
            let mut report = [0; 1024];
            while let Ok(length) = manager.recv(&mut report)
                && received.send(String::from_utf8_lossy(&report[..length]).into_owned()).is_ok()
            {
            }
        });
        let data = directory.join("data");
        assert!(fipple(&data).args(["init", "--name", "alpha"]).status().unwrap().success());
        fs::write(data.join("fipple.toml"), configuration).unwrap();
        let log = fs::File::create(directory.join("log")).unwrap();
        let node = fipple(&data)
            .args(["node", "--listen", "127.0.0.1:0", "--api", "127.0.0.1:0"])
            .env("NOTIFY_SOCKET", socket)
            .env("WATCHDOG_USEC", "600000")
            .stderr(log)
            .spawn()
            .unwrap();
        Self { node, reports, directory }
    }

    /// Waits until the node has reported this.
    fn hear(&self, expected: &str) {
        let began = Instant::now();
        loop {
            let report = self.reports.recv_timeout(PATIENCE.saturating_sub(began.elapsed()));
            let report = report.unwrap_or_else(|_| panic!("no {expected}: {}", self.log()));
            if report.lines().any(|line| line == expected) {
                return;
            }
        }
    }

    fn signal(&self, signal: &str) {
        let sent = Command::new("kill").args([signal, &self.node.id().to_string()]).status();
        assert!(sent.unwrap().success());
    }

    fn log(&self) -> String {
        fs::read_to_string(self.directory.join("log")).unwrap()
    }

    fn data(&self) -> PathBuf {
        self.directory.join("data")
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        let _ended = self.node.kill();
        let _reaped = self.node.wait();
        let _left_over = fs::remove_dir_all(&self.directory);
    }
}

fn fipple(data: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_fipple"));
    for (name, _) in
        std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("FIPPLE_"))
    {
        command.env_remove(name);
    }
    command.env("FIPPLE_DATA_DIR", data).stdin(Stdio::null()).stdout(Stdio::null());
    command
}

#[test]
fn a_node_reports_that_it_is_ready_alive_and_stopping() {
    let mut service = Service::start("life", "");
    service.hear("READY=1");
    assert!(
        fipple(&service.data()).arg("status").status().unwrap().success(),
        "a node that is ready answers"
    );
    service.hear("WATCHDOG=1");
    service.hear("WATCHDOG=1");
    service.signal("-TERM");
    service.hear("STOPPING=1");
    assert_eq!(service.node.wait().unwrap().code(), Some(0), "{}", service.log());
}

#[test]
fn a_reload_changes_the_log_level_and_the_certificate() {
    let certificate = |directory: &Path| {
        let made = rcgen::generate_simple_self_signed(["node.example".to_owned()]).unwrap();
        fs::write(directory.join("certificate.pem"), made.cert.pem()).unwrap();
        fs::write(directory.join("key.pem"), made.signing_key.serialize_pem()).unwrap();
    };
    let files =
        std::env::temp_dir().join(format!("fipple-service-certificate-{}", std::process::id()));
    fs::create_dir_all(&files).unwrap();
    certificate(&files);
    let tls = format!(
        "api_tls = {{ certificate = {:?}, key = {:?} }}\n",
        files.join("certificate.pem"),
        files.join("key.pem")
    );
    let service = Service::start("reload", &format!("log = {{ level = \"error\" }}\n{tls}"));
    service.hear("READY=1");
    assert_eq!(service.log(), "", "there are no errors");
    let shown = || fs::read_to_string(service.data().join("api.json")).unwrap();
    let before = shown();

    certificate(&files);
    fs::write(
        service.data().join("fipple.toml"),
        format!("weight = 7\nlog = {{ level = \"info\" }}\n{tls}"),
    )
    .unwrap();
    service.signal("-HUP");
    service.hear("READY=1");
    let log = service.log();
    assert!(log.contains("reloaded the configuration. To apply all changes, restart"), "{log}");
    assert_ne!(shown(), before);
    // The command line accepts only the new certificate, so the node uses it.
    assert!(fipple(&service.data()).arg("status").status().unwrap().success());

    fs::write(service.data().join("fipple.toml"), "log = { level = \"loud\" }\n").unwrap();
    service.signal("-HUP");
    service.hear("READY=1");
    assert!(service.log().contains("cannot reload the configuration"), "{}", service.log());
    assert!(fipple(&service.data()).arg("status").status().unwrap().success());
    fs::remove_dir_all(files).unwrap();
}

#[test]
fn lines_for_the_journal_start_with_their_priority() {
    use std::os::unix::fs::MetadataExt;

    let service = Service::start("journal", "");
    service.hear("READY=1");
    assert!(
        service.log().contains("Z") && service.log().contains("INFO"),
        "a text for people: {}",
        service.log()
    );
    // systemd says in this variable where standard error goes.
    let path = service.directory.join("journal");
    let stream = fs::File::create(&path).unwrap();
    let metadata = stream.metadata().unwrap();
    let data = service.directory.join("other");
    assert!(fipple(&data).arg("init").status().unwrap().success());
    let mut node = fipple(&data)
        .args(["node", "--listen", "127.0.0.1:0", "--api", "127.0.0.1:0"])
        .env("JOURNAL_STREAM", format!("{}:{}", metadata.dev(), metadata.ino()))
        .env("NOTIFY_SOCKET", service.directory.join("notify"))
        .stderr(stream)
        .spawn()
        .unwrap();
    service.hear("READY=1");
    let log = fs::read_to_string(path).unwrap();
    node.kill().unwrap();
    node.wait().unwrap();
    assert!(log.lines().all(|line| line.starts_with("<6>fipple")), "{log}");
}
