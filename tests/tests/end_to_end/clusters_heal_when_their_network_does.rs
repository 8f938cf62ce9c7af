//! Four machines on a real network that breaks in two: each a network namespace, on a bridge that
//! becomes two.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use fipple_tests::{NodeProcess, eventually};
use serde_json::Value;

/// Two bridges in a namespace of their own, and machines that are plugged into one or the other.
struct Network {
    name: String,
    machines: usize,
}

impl Network {
    fn new(machines: usize) -> Self {
        let network = Self { name: format!("fipple{}", std::process::id()), machines };
        let core = network.core();
        assert!(ip(&["netns", "add", &core]), "this test needs root and ip");
        for bridge in ["west", "east"] {
            assert!(
                ip(&["-n", &core, "link", "add", bridge, "type", "bridge"]),
                "a bridge can be made"
            );
            ip(&["-n", &core, "link", "set", bridge, "up"]);
        }
        for number in 1..=machines {
            let (machine, port) = (network.machine(number), format!("port{number}"));
            ip(&["netns", "add", &machine]);
            ip(&["-n", &machine, "link", "set", "lo", "up"]);
            ip(&[
                "-n", &core, "link", "add", &port, "type", "veth", "peer", "name", "eth0", "netns",
                &machine,
            ]);
            ip(&["-n", &machine, "address", "add", &format!("10.77.0.{number}/24"), "dev", "eth0"]);
            ip(&["-n", &machine, "link", "set", "eth0", "up"]);
            ip(&["-n", &core, "link", "set", &port, "up"]);
            network.plug(number, "west");
        }
        network
    }

    fn core(&self) -> String {
        format!("{}-core", self.name)
    }

    fn machine(&self, number: usize) -> String {
        format!("{}-{number}", self.name)
    }

    fn plug(&self, number: usize, bridge: &str) {
        let port = format!("port{number}");
        assert!(
            ip(&["-n", &self.core(), "link", "set", &port, "master", bridge]),
            "a machine can be plugged in"
        );
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        for number in 1..=self.machines {
            ip(&["netns", "delete", &self.machine(number)]);
        }
        ip(&["netns", "delete", &self.core()]);
    }
}

fn ip(arguments: &[&str]) -> bool {
    let done = Command::new("ip").args(arguments).stderr(Stdio::null()).status();
    done.is_ok_and(|status| status.success())
}

/// A machine with a data directory, and perhaps a node that runs.
struct Machine {
    namespace: String,
    data: PathBuf,
    node: Option<Child>,
}

impl Machine {
    fn new(network: &Network, number: usize, directory: &Path) -> Self {
        let data = directory.join(format!("node{number}"));
        std::fs::create_dir_all(&data).expect("a directory can be made");
        Self { namespace: network.machine(number), data, node: None }
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.namespace]).arg(NodeProcess::program());
        command.args(arguments).arg("--data-dir").arg(&self.data);
        command
    }

    fn run(&self, arguments: &[&str]) -> Result<String, String> {
        let output = self.command(arguments).output().map_err(|error| error.to_string())?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
    }

    fn start(&mut self, arguments: &[&str]) {
        let log = File::options().create(true).append(true).open(self.data.join("node.log"));
        let mut node = self.command(&[&["node"], arguments].concat());
        node.stderr(log.expect("a log can be made"));
        self.node = Some(node.spawn().expect("fipple can be started"));
    }

    fn kill(&mut self) {
        if let Some(mut node) = self.node.take() {
            let _already_dead = node.kill();
            let _status = node.wait();
        }
    }

    /// Waits until this node would look for another at this address when it is started again.
    fn remembers(&self, address: &str) {
        eventually("the node keeps where the others are", || {
            let kept = std::fs::read_to_string(self.data.join("members"))
                .map_err(|error| error.to_string())?;
            if kept.lines().any(|line| line == address) { Ok(()) } else { Err(kept) }
        });
    }

    /// Waits until this node lists exactly these as alive.
    fn sees(&self, expected: &[&str]) {
        eventually("the members see each other", || {
            let members: Value = serde_json::from_str(&self.run(&["members", "--json"])?)
                .map_err(|error| error.to_string())?;
            let alive = members
                .as_array()
                .into_iter()
                .flatten()
                .filter(|member| member["state"] == "alive");
            let mut names: Vec<_> = alive.filter_map(|member| member["name"].as_str()).collect();
            names.sort_unstable();
            if names == expected { Ok(()) } else { Err(format!("{names:?}, not {expected:?}")) }
        });
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            let log = std::fs::read_to_string(self.data.join("node.log")).unwrap_or_default();
            eprintln!("--- log in {}:\n{log}", self.data.display());
        }
    }
}

#[test]
#[ignore = "needs root and ip"]
fn what_one_half_decides_holds_in_the_other_once_they_meet() {
    let network = Network::new(5);
    let directory = std::env::temp_dir().join(format!("fipple-test-halves-{}", std::process::id()));
    let mut machines: Vec<_> =
        (1..=5).map(|number| Machine::new(&network, number, &directory)).collect();
    let join = |machine: &mut Machine, name: &str, token: &str| {
        machine.start(&["--name", name, "--seed", "10.77.0.1:7400", "--token", token.trim()]);
    };
    // Nobody says at which address it is: each learns it from the others.
    machines[0].run(&["init", "--name", "node1"]).expect("a cluster can be made");
    machines[0].start(&[]);
    let token =
        eventually("a token is made", || machines[0].run(&["token", "create", "--uses", "4"]));
    for (number, machine) in (2..).zip(&mut machines[1..4]) {
        join(machine, &format!("node{number}"), &token);
    }
    let all = ["node1", "node2", "node3", "node4"];
    machines[..4].iter().for_each(|machine| machine.sees(&all));

    [3, 4].into_iter().for_each(|number| network.plug(number, "east"));
    machines[..2].iter().for_each(|machine| machine.sees(&all[..2]));
    machines[2..4].iter().for_each(|machine| machine.sees(&all[2..]));

    // One half shuts a member of the other out, has a new authority, and lets a new member in; then
    // everybody is started again.
    machines[1].run(&["revoke", "node4"]).expect("a member can be revoked");
    machines[0].run(&["ca", "rotate"]).expect("the authority can be changed");
    let token = machines[0].run(&["token", "create"]).expect("a token can be made");
    machines[2].remembers("10.77.0.4:7400");
    join(&mut machines[4], "node5", &token);
    machines[4].sees(&["node1", "node2", "node5"]);
    for machine in &mut machines {
        machine.kill();
        machine.start(&[]);
    }
    machines[2].sees(&all[2..]);

    let begun = Instant::now();
    [3, 4].into_iter().for_each(|number| network.plug(number, "west"));
    for machine in [0, 1, 2, 4] {
        machines[machine].sees(&["node1", "node2", "node3", "node5"]);
    }
    println!("one cluster again after {} ms", begun.elapsed().as_millis());
    let revoked = machines[3].node.as_mut().expect("it was started");
    let status = eventually("the revoked node stops", || match revoked.try_wait() {
        Ok(Some(status)) => Ok(status.code()),
        other => Err(format!("{other:?}")),
    });
    assert_eq!(status, Some(4));

    // A machine gets another address while its node runs, and hears of it from the next that it
    // meets.
    let moved = network.machine(2);
    assert!(ip(&["-n", &moved, "address", "delete", "10.77.0.2/24", "dev", "eth0"]));
    assert!(ip(&["-n", &moved, "address", "add", "10.77.0.22/24", "dev", "eth0"]));
    machines[2].kill();
    machines[2].start(&[]);
    eventually("the others know where it is", || {
        let members = machines[0].run(&["members"])?;
        if members.contains("10.77.0.22:7400") { Ok(()) } else { Err(members) }
    });
    machines[2].sees(&["node1", "node2", "node3", "node5"]);
    drop(machines);
    std::fs::remove_dir_all(directory).expect("what was made can be removed");
}
