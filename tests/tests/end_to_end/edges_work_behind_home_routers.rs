//! Real processes behind real routers: two homes with the same private addresses, and address
//! translation that lets only answers in.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use fipple_tests::{NodeProcess, Sites, eventually};
use serde_json::Value;

/// A program in a namespace; it is killed when dropped.
struct Process {
    child: Child,
    log: PathBuf,
}

impl Drop for Process {
    fn drop(&mut self) {
        let _already_dead = self.child.kill();
        let _status = self.child.wait();
        if std::thread::panicking() {
            eprintln!(
                "--- {}:\n{}",
                self.log.display(),
                std::fs::read_to_string(&self.log).unwrap_or_default()
            );
        }
    }
}

/// A machine: its network namespace, and its node's data directory.
struct Machine {
    namespace: String,
    data_directory: PathBuf,
}

impl Machine {
    fn new(namespace: String, directory: &Path, name: &str) -> Self {
        let data_directory = directory.join(name);
        std::fs::create_dir_all(&data_directory).unwrap();
        Self { namespace, data_directory }
    }

    fn command(&self, program: &str) -> Command {
        Sites::command(&self.namespace, &NodeProcess::program_named(program))
    }

    fn start(&self, program: &str, arguments: &[&str]) -> Process {
        let log = self.data_directory.with_extension(format!("{program}.log"));
        let file = std::fs::File::create(&log).unwrap();
        let mut command = self.command(program);
        command.args(arguments).env("FIPPLE_DATA_DIR", &self.data_directory);
        let child =
            command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(file).spawn().unwrap();
        Process { child, log }
    }

    /// What `fipple` prints, run on this machine.
    fn fipple(&self, arguments: &[&str]) -> Result<String, String> {
        let output = self
            .command("fipple")
            .args(arguments)
            .env("FIPPLE_DATA_DIR", &self.data_directory)
            .output();
        let output = output.map_err(|error| error.to_string())?;
        match output.status.success() {
            true => Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned()),
            false => Err(format!("{arguments:?}: {}", String::from_utf8_lossy(&output.stderr))),
        }
    }

    fn list(&self, arguments: &[&str]) -> Result<Value, String> {
        let listed = self.fipple(&[arguments, &["--json"]].concat())?;
        serde_json::from_str(&listed).map_err(|error| format!("{error}: {listed}"))
    }

    /// The member of this name as this machine's node sees it, once all four are alive.
    fn member(&self, name: &str) -> Result<Value, String> {
        let members = self.list(&["members"])?;
        let all = members.as_array().into_iter().flatten();
        let alive: Vec<_> = all.filter(|member| member["state"] == "alive").collect();
        let found = alive.iter().find(|member| member["name"] == name && alive.len() == 4);
        found.map(|member| (*member).clone()).ok_or_else(|| members.to_string())
    }

    /// Asks a switch something, through whatever node it is attached to.
    fn reaches_switch(&self, switch: &str) {
        eventually("a switch answers", || self.fipple(&["api", switch, "status"]));
    }

    /// Waits until this machine's node has a connection with another.
    fn speaks_with(&self, name: &str) {
        eventually("two nodes speak with each other", || {
            let members = self.list(&["members"])?;
            let mut all = members.as_array().into_iter().flatten();
            let is_it =
                |member: &&Value| member["name"] == name && member["round_trip_ms"].is_number();
            let found = all.find(is_it).filter(|member| member["state"] == "alive");
            found.map(drop).ok_or_else(|| members.to_string())
        });
    }
}

#[test]
#[ignore = "needs root, ip and nft"]
fn edges_work_behind_home_routers() {
    let sites = Sites::build(2);
    let directory = std::env::temp_dir().join(format!("fipple-homes-{}", std::process::id()));
    let machine = |namespace: String, name: &str| Machine::new(namespace, &directory, name);
    let first = machine(sites.internet(), "first");
    let second = machine(sites.internet(), "second");
    ["203.0.113.1", "203.0.113.2"].into_iter().for_each(|address| sites.add_address(address));
    first.fipple(&["init", "--name", "first"]).unwrap();
    let node = ["node", "--listen", "203.0.113.1:7400", "--api", "127.0.0.1:8001"];
    let mut full = vec![("first", first.start("fipple", &node))];
    let token = |terms: &[&str]| first.fipple(&[&["token", "create"], terms].concat()).unwrap();
    let seed = ["--seed", "203.0.113.1:7400", "--token"];
    let node =
        ["node", "--name", "second", "--listen", "203.0.113.2:7400", "--api", "127.0.0.1:8002"];
    full.push(("second", second.start("fipple", &[&node[..], &seed, &[&token(&[])]].concat())));

    let homes = [0, 1].map(|home| machine(sites.home(home), ["north", "south"][home]));
    let running = [0, 1].map(|home| {
        let name = ["north", "south"][home];
        let switch = homes[home].start("fipple-sim", &["switch", "--name", name, "--rate", "1"]);
        let token = token(&["--role", "edge", "--zone", name]);
        let attached = format!("{name}=127.0.0.1:8021");
        let node = ["node", "--name", name, "--switch", &attached];
        (switch, homes[home].start("fipple", &[&node[..], &seed, &[&token]].concat()))
    });

    let [north, south] = &homes;
    north.speaks_with("south");
    south.speaks_with("north");
    // An edge has nothing to do with the switches of another site: full members command them.
    ["north", "south"].into_iter().for_each(|switch| first.reaches_switch(switch));
    assert!(north.fipple(&["api", "south", "status"]).is_err());
    let relayed = eventually("the southern edge has two relays", || {
        let member = north.member("south")?;
        let is_relayed =
            member["address"].is_null() && member["via"].as_array().map(Vec::len) == Some(2);
        is_relayed.then_some(member.clone()).ok_or_else(|| member.to_string())
    });
    let shown = north.fipple(&["members"]).unwrap();
    assert!(shown.contains("via first,second") || shown.contains("via second,first"), "{shown}");
    let owner = eventually("a call comes in at the southern switch", || {
        let channels = first.list(&["calls"])?["channels"].clone();
        let is_owned =
            |channel: &&Value| channel["switch"] == "south" && channel["owner"].is_string();
        let owned = channels.as_array().into_iter().flatten().find(is_owned);
        owned.map(|channel| channel["owner"].clone()).ok_or_else(|| channels.to_string())
    });
    assert_eq!(owner, relayed["id"], "it is the only one of its zone");

    // The relay that the southern edge has named first goes without a word.
    let first_id = north.member("first").unwrap()["id"].clone();
    let dead = if relayed["via"][0] == first_id { 0 } else { 1 };
    drop(full.remove(dead));
    let alive = [&second, &first][dead];
    ["north", "south"].into_iter().for_each(|switch| alive.reaches_switch(switch));
    north.speaks_with("south");
    south.speaks_with("north");
    drop(running);
    drop(full);
    let _leftovers = std::fs::remove_dir_all(&directory);
}
